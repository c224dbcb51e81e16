//! `s3-fifo`: S3-FIFO (Yang, Zhang, Qiu, Yue and Rashmi, "FIFO Queues are All You Need for Cache Eviction", SOSP 2023).
//!
//! New keys enter a small queue with a tenth of all keys. From its end, keys with at least two accesses move to the main queue, and
//! the others are evicted and remembered. A remembered key that returns enters the main queue directly. At the end of the main
//! queue, a key with accesses goes back to the start of this queue, with one access less.
//!
//! Parameters: the small queue has 10 % of the cache's keys, and the ghost queue, which remembers evicted keys, up to 90 % as many.
//! Keys are promoted to the main queue after 2 accesses, and at most 3 accesses of a key are counted. At the first eviction, the
//! oldest tenth of the keys stays in the small queue, and the other keys move to the main queue.
//!
//! The presets for libraries differ in [`Parameters`]. On two real traces at nine sizes, their miss ratios are within 0.2 points of
//! those of foyer-memory with one shard and of `quick_cache::unsync`.

use crate::key_queues::KeyQueues;
use crate::simulated::SimulatedEviction;
use crate::table::{Parameter, TunedPolicy};

pub(crate) const SMALL_SHARE: Parameter = Parameter::share("small", 0.99);
pub(crate) const GHOST_SHARE: Parameter = Parameter::share("ghost", 10.0);
pub(crate) const PROMOTION: Parameter = Parameter::count("promotion", 1, 3);

const SMALL: usize = 0;
const MAIN: usize = 1;
/// The queue of the evicted keys that the policy remembers, from the oldest eviction to the newest.
const GHOSTS: usize = 2;

/// The parameters in which implementations of S3-FIFO differ.
#[derive(Clone, Copy, Debug, Default)]
struct Parameters {
    /// Share of the cache's keys that are in the small queue.
    small: f64,
    /// Maximum number of remembered keys, as a share of the number of keys in the cache.
    ghosts: f64,
    /// Number of accesses after which a key moves from the small to the main queue.
    promotion: u8,
    /// Number by which the access count of a key decreases when the key moves from the small to the main queue.
    promotion_cost: u8,
    /// Maximum number of accesses that count for a key.
    accesses_max: u8,
}

const PAPER: Parameters = Parameters {
    small: 0.1,
    ghosts: 0.9,
    promotion: 2,
    promotion_cost: 3,
    accesses_max: 3,
};

const FOYER: Parameters = Parameters {
    small: 0.1,
    ghosts: 1.0,
    promotion: 1,
    promotion_cost: 0,
    accesses_max: 3,
};

const QUICK_CACHE: Parameters = Parameters {
    small: 0.03,
    ghosts: 0.5,
    promotion: 1,
    promotion_cost: 1,
    accesses_max: 2,
};

#[derive(Default)]
struct S3Fifo {
    parameters: Parameters,
    /// The three queues, with the number of accesses to each key.
    keys: KeyQueues<u8, 3>,
    /// Whether the key that will be inserted next was evicted before and is still remembered.
    is_returning: bool,
    has_evicted: bool,
    rooms: Rooms,
}

/// The sizes of the queues, which are kept because the number of keys in a full cache rarely changes.
#[derive(Default)]
struct Rooms {
    for_keys: usize,
    small: usize,
    ghosts: usize,
}

pub(crate) fn create(tuned: TunedPolicy) -> impl SimulatedEviction {
    with(Parameters {
        small: tuned.value(&SMALL_SHARE).unwrap_or(PAPER.small),
        ghosts: tuned.value(&GHOST_SHARE).unwrap_or(PAPER.ghosts),
        promotion: tuned
            .value(&PROMOTION)
            .map_or(PAPER.promotion, |accesses| accesses as u8),
        ..PAPER
    })
}

/// Creates the S3-FIFO policy of foyer-memory 0.22.
pub(crate) fn create_foyer() -> impl SimulatedEviction {
    with(FOYER)
}

/// Creates the policy of `quick_cache` 0.8.
pub(crate) fn create_quick_cache() -> impl SimulatedEviction {
    with(QUICK_CACHE)
}

fn with(parameters: Parameters) -> S3Fifo {
    S3Fifo {
        parameters,
        ..S3Fifo::default()
    }
}

impl S3Fifo {
    /// Returns the number of keys in the cache.
    #[inline(always)]
    fn len(&self) -> usize {
        self.keys.len(SMALL) + self.keys.len(MAIN)
    }

    fn fit_rooms(&mut self) {
        let keys = self.len();
        self.rooms = Rooms {
            for_keys: keys,
            small: (keys as f64 * self.parameters.small) as usize,
            ghosts: (keys as f64 * self.parameters.ghosts) as usize,
        };
    }

    /// At the first eviction, leaves as many of the oldest keys in the small queue as it has room for, and moves the others to the
    /// main queue.
    fn divide(&mut self) {
        self.has_evicted = true;
        let mut next = self.keys.oldest(SMALL);
        for _ in 0..self.rooms.small {
            next = next.and_then(|number| self.keys.newer(number));
        }
        while let Some(number) = next {
            next = self.keys.newer(number);
            self.keys.move_to(MAIN, number);
        }
    }

    #[inline(always)]
    fn evict_small(&mut self) -> Option<u32> {
        loop {
            let key = self.keys.remove_oldest(SMALL)?;
            let accesses = self.keys.value(key);
            if accesses < self.parameters.promotion {
                self.keys.push(GHOSTS, key, accesses);
                self.keys.shrink_to(GHOSTS, self.rooms.ghosts);
                return Some(key);
            }
            self.keys.push(
                MAIN,
                key,
                accesses.saturating_sub(self.parameters.promotion_cost),
            );
        }
    }

    #[inline(always)]
    fn evict_main(&mut self) -> Option<u32> {
        loop {
            let key = self.keys.remove_oldest(MAIN)?;
            match self.keys.value(key) {
                0 => return Some(key),
                accesses => self.keys.push(MAIN, key, accesses - 1),
            }
        }
    }
}

impl SimulatedEviction for S3Fifo {
    #[inline(always)]
    fn contains(&self, key: u32) -> bool {
        self.keys.list(key).is_some_and(|list| list < GHOSTS)
    }

    #[inline(always)]
    fn prefetch(&self, key: u32) {
        self.keys.prefetch(key);
    }

    #[inline(always)]
    fn on_miss(&mut self, key: u32, _: u64) {
        self.is_returning = self.keys.remove(key).is_some();
    }

    #[inline(always)]
    fn insert(&mut self, key: u32) {
        let list = match std::mem::take(&mut self.is_returning) {
            true => MAIN,
            false => SMALL,
        };
        self.keys.push(list, key, 0);
    }

    #[inline(always)]
    fn on_access(&mut self, key: u32) {
        let accesses = self.keys.value(key);
        self.keys
            .set_value(key, (accesses + 1).min(self.parameters.accesses_max));
    }

    #[inline(always)]
    fn remove(&mut self, key: u32) {
        self.keys.remove(key);
    }

    #[inline(always)]
    fn evict(&mut self) -> Option<u32> {
        if self.rooms.for_keys != self.len() {
            self.fit_rooms();
        }
        if !self.has_evicted {
            self.divide();
        }
        let small = self.keys.len(SMALL);
        let is_small_full = small > 0 && small >= self.rooms.small;
        if is_small_full && let Some(key) = self.evict_small() {
            return Some(key);
        }
        self.evict_main()
    }
}
