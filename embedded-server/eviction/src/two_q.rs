//! `2q`: the full version of 2Q (Johnson and Shasha, "2Q: A Low Overhead High Performance Buffer Management Replacement Algorithm",
//! VLDB 1994).
//!
//! New keys enter a FIFO queue. The policy remembers the keys that are evicted from the end of this queue, and a remembered key
//! that returns enters an LRU list. Accesses to a key in the queue change nothing, since they often follow the first one at once.
//!
//! Parameters: the FIFO queue has 25 % of the cache's keys, and the policy remembers up to 50 % as many keys as the cache has.

use crate::key_queues::KeyQueues;
use crate::simulated::SimulatedEviction;
use crate::table::{Parameter, TunedPolicy};

pub(crate) const NEW_SHARE: Parameter = Parameter::share("in", 0.99);
pub(crate) const GHOST_SHARE: Parameter = Parameter::share("ghost", 10.0);

/// The FIFO queue of new keys (A1in in the paper).
const NEW: usize = 0;
/// The LRU list of keys that returned after their eviction (Am in the paper).
const RETURNED: usize = 1;
/// The keys that were evicted from the queue of new keys (A1out in the paper).
const GHOSTS: usize = 2;

#[derive(Default)]
struct TwoQ {
    new_share: f64,
    ghost_share: f64,
    keys: KeyQueues<(), 3>,
    /// Whether the key that will be inserted next was evicted before and is still remembered.
    is_returning: bool,
}

pub(crate) fn create(tuned: TunedPolicy) -> impl SimulatedEviction {
    TwoQ {
        new_share: tuned.value(&NEW_SHARE).unwrap_or(0.25),
        ghost_share: tuned.value(&GHOST_SHARE).unwrap_or(0.5),
        ..TwoQ::default()
    }
}

impl SimulatedEviction for TwoQ {
    #[inline]
    fn contains(&self, key: u32) -> bool {
        self.keys.list(key).is_some_and(|list| list < GHOSTS)
    }

    #[inline]
    fn prefetch(&self, key: u32) {
        self.keys.prefetch(key);
    }

    #[inline]
    fn on_miss(&mut self, key: u32, _: u64) {
        self.is_returning = self.keys.remove(key).is_some();
    }

    #[inline]
    fn insert(&mut self, key: u32) {
        let list = match std::mem::take(&mut self.is_returning) {
            true => RETURNED,
            false => NEW,
        };
        self.keys.push(list, key, ());
    }

    #[inline]
    fn on_access(&mut self, key: u32) {
        if self.keys.list(key) == Some(RETURNED) {
            self.keys.move_to(RETURNED, key);
        }
    }

    #[inline]
    fn remove(&mut self, key: u32) {
        self.keys.remove(key);
    }

    #[inline]
    fn evict(&mut self) -> Option<u32> {
        let room = f64::from((self.keys.len(NEW) + self.keys.len(RETURNED)) as u32);
        if self.keys.len(NEW) <= (room * self.new_share) as usize
            && let Some(key) = self.keys.remove_oldest(RETURNED)
        {
            return Some(key);
        }
        let key = self.keys.oldest(NEW)?;
        self.keys.move_to(GHOSTS, key);
        self.keys
            .shrink_to(GHOSTS, (room * self.ghost_share) as usize);
        Some(key)
    }
}
