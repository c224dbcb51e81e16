//! `w-tinylfu`: W-TinyLFU (Einziger, Friedman and Manes, "TinyLFU: A Highly Efficient Cache Admission Policy", ACM Transactions on
//! Storage 2017).
//!
//! New keys enter a small LRU list, the window. A key that leaves the window and the key that the main part of the cache would
//! evict are compared: the one that was requested less often is evicted. The main part is a segmented LRU list: keys start on
//! probation, and an access makes them protected.
//!
//! Parameters: the window has 1 % of the cache's keys, and up to 80 % of the others are protected. The requests are counted in a
//! sketch, whose counters are halved after ten times as many requests as the cache has keys. There is no doorkeeper. Until the
//! first eviction, all keys are in the window.
//!
//! The presets for libraries differ in [`Parameters`]. On two real traces, their miss ratios are within 1 point of those of the
//! libraries with 14,000 and with 2,600 keys in the cache, and within 1.8 points at seven other sizes. The LFU policy is not
//! foyer's default: that is LRU, for which the policy `lru` stands.

use crate::frequency_sketch::FrequencySketch;
use crate::hill_climber::HillClimber;
use crate::key_queues::KeyQueues;
use crate::simulated::SimulatedEviction;
use crate::table::{Parameter, TunedPolicy};

pub(crate) const WINDOW_SHARE: Parameter = Parameter::share("window", 0.99);
pub(crate) const PROTECTED_SHARE: Parameter = Parameter::share("protected", 1.0);

const WINDOW: usize = 0;
const PROBATION: usize = 1;
const PROTECTED: usize = 2;

/// The parameters in which implementations of TinyLFU differ.
#[derive(Clone, Copy, Debug)]
struct Parameters {
    /// Share of the cache's keys that are in the window.
    window: f64,
    /// Minimum number of keys in the window.
    window_min: usize,
    /// Maximum share of the other keys that are protected.
    protected: f64,
    /// Whether requests for keys whose counters are at their maximum count towards the next halving of all counters.
    counts_all: bool,
    /// Whether the window grows and shrinks with the hit ratio.
    is_adaptive: bool,
}

const PAPER: Parameters = Parameters {
    window: 0.01,
    window_min: 1,
    protected: 0.8,
    counts_all: true,
    is_adaptive: false,
};

const CAFFEINE: Parameters = Parameters {
    counts_all: false,
    is_adaptive: true,
    ..PAPER
};

/// moka has no window, but decides about new keys only after every 64 requests. On usual traces, about a quarter of the requests
/// are misses, so that a new key stays for 8 misses on average.
const MOKA: Parameters = Parameters {
    window: 0.0,
    window_min: 8,
    protected: 0.0,
    counts_all: false,
    ..PAPER
};

/// In foyer, up to 80 % of all keys are protected, those in the window counted.
const FOYER: Parameters = Parameters {
    window: 0.1,
    protected: 0.8 / 0.9,
    ..PAPER
};

struct WTinyLfu {
    /// The lists of the keys in the window, on probation and protected, each in the order of the last access.
    keys: KeyQueues<(), 3>,
    sketch: FrequencySketch,
    parameters: Parameters,
    /// Share of the cache's keys that should be in the window.
    window: f64,
    /// Maximum share of the cache's keys that are protected.
    protected: f64,
    /// Changes the size of the window from the first eviction on; `None` before it, and if the size is fixed.
    climber: Option<HillClimber>,
}

pub(crate) fn create(tuned: TunedPolicy) -> impl SimulatedEviction {
    with(Parameters {
        window: tuned.value(&WINDOW_SHARE).unwrap_or(PAPER.window),
        protected: tuned.value(&PROTECTED_SHARE).unwrap_or(PAPER.protected),
        ..PAPER
    })
}

/// Creates the policy of Caffeine 3.
pub(crate) fn create_caffeine() -> impl SimulatedEviction {
    with(CAFFEINE)
}

/// Creates the policy of moka 0.12.
pub(crate) fn create_moka() -> impl SimulatedEviction {
    with(MOKA)
}

/// Creates the LFU policy of foyer-memory 0.22.
pub(crate) fn create_foyer() -> impl SimulatedEviction {
    with(FOYER)
}

fn with(parameters: Parameters) -> WTinyLfu {
    WTinyLfu {
        keys: KeyQueues::default(),
        sketch: FrequencySketch::new(parameters.counts_all),
        parameters,
        window: parameters.window,
        protected: (1.0 - parameters.window) * parameters.protected,
        climber: None,
    }
}

impl WTinyLfu {
    /// Returns the number of keys in the cache.
    #[inline]
    fn len(&self) -> usize {
        self.keys.len(WINDOW) + self.keys.len(PROBATION) + self.keys.len(PROTECTED)
    }

    /// Moves keys from the end of the window to the main part until the window has room for a new key. Returns the key that was
    /// moved last.
    fn leave_window(&mut self) -> Option<u32> {
        let room = (self.len() as f64 * self.window) as usize;
        let mut candidate = None;
        while self.keys.len(WINDOW) >= room.max(self.parameters.window_min) {
            candidate = self.keys.oldest(WINDOW);
            self.keys.move_to(PROBATION, candidate?);
        }
        candidate
    }

    #[inline]
    fn record(&mut self, is_hit: bool) {
        if let Some(climber) = &mut self.climber {
            climber.record(is_hit);
        }
    }

    /// If the window is adaptive, enlarges it at the expense of the protected keys or the reverse, after every `period` requests.
    fn resize_window(&mut self, period: usize) {
        if self.parameters.is_adaptive {
            let climber = self.climber.get_or_insert_with(HillClimber::new);
            let change = climber.change(period).clamp(-self.window, self.protected);
            self.window += change;
            self.protected -= change;
        }
    }

    /// Returns the key that the main part of the cache would evict.
    fn victim(&mut self) -> Option<u32> {
        let lists = [PROBATION, PROTECTED, WINDOW];
        lists.into_iter().find_map(|list| self.keys.oldest(list))
    }
}

impl SimulatedEviction for WTinyLfu {
    #[inline]
    fn contains(&self, key: u32) -> bool {
        self.keys.list(key).is_some()
    }

    #[inline]
    fn prefetch(&self, key: u32) {
        self.keys.prefetch(key);
        self.sketch.prefetch(key);
    }

    #[inline]
    fn on_miss(&mut self, key: u32, _: u64) {
        self.record(false);
        self.sketch.add(key);
    }

    #[inline]
    fn insert(&mut self, key: u32) {
        self.sketch.fit(self.len() + 1);
        self.keys.push(WINDOW, key, ());
    }

    #[inline]
    fn on_access(&mut self, key: u32) {
        self.record(true);
        self.sketch.add(key);
        if self.keys.list(key) == Some(WINDOW) {
            self.keys.move_to(WINDOW, key);
            return;
        }
        self.keys.move_to(PROTECTED, key);
        if self.keys.len(PROTECTED) as f64 > self.len() as f64 * self.protected
            && let Some(oldest) = self.keys.oldest(PROTECTED)
        {
            self.keys.move_to(PROBATION, oldest);
        }
    }

    #[inline]
    fn remove(&mut self, key: u32) {
        self.keys.remove(key);
    }

    fn evict(&mut self) -> Option<u32> {
        let period = self.len() * 10;
        self.sketch.age(period);
        self.resize_window(period);
        let candidate = self.leave_window();
        let victim = self.victim()?;
        let evicted = match candidate {
            Some(candidate)
                if self.sketch.frequency(candidate) <= self.sketch.frequency(victim) =>
            {
                candidate
            }
            _ => victim,
        };
        self.keys.remove(evicted);
        Some(evicted)
    }
}
