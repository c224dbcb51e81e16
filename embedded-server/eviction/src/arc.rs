//! `arc`: ARC (Megiddo and Modha, "ARC: A Self-Tuning, Low Overhead Replacement Cache", FAST 2003).
//!
//! Keys with one access and keys with several accesses are in two LRU lists. The policy remembers evicted keys of both lists. If a
//! remembered key returns, the list from which it was evicted gets more room. ARC has no parameters.

use crate::key_queues::KeyQueues;
use crate::simulated::SimulatedEviction;

/// The list of the keys with one access (T1 in the paper).
const ONCE: usize = 0;
/// The list of the keys with several accesses (T2 in the paper).
const OFTEN: usize = 1;
/// The keys that were evicted from the list [`ONCE`] (B1 in the paper).
const ONCE_GHOSTS: usize = 2;
/// The keys that were evicted from the list [`OFTEN`] (B2 in the paper).
const OFTEN_GHOSTS: usize = 3;

#[derive(Default)]
struct Arc {
    keys: KeyQueues<(), 4>,
    /// The number of keys that the list of keys with one access should have (p in the paper).
    once_target: f64,
    /// The list that remembered the key that will be inserted next, or `None` if the key is not remembered.
    returning: Option<usize>,
}

pub(crate) fn create() -> impl SimulatedEviction {
    Arc::default()
}

impl Arc {
    /// Returns the number of keys in the cache.
    #[inline(always)]
    fn len(&self) -> usize {
        self.keys.len(ONCE) + self.keys.len(OFTEN)
    }

    /// Returns the number of remembered keys that were evicted from each of the two lists.
    #[inline(always)]
    fn ghosts(&self) -> (usize, usize) {
        (self.keys.len(ONCE_GHOSTS), self.keys.len(OFTEN_GHOSTS))
    }

    /// Forgets old keys before a new one is inserted, so that the policy knows at most as many keys with one access as the cache
    /// has keys, and at most twice as many keys in total.
    #[inline(always)]
    fn forget(&mut self) {
        let room = self.len();
        let (once, often) = self.ghosts();
        if self.keys.len(ONCE) + once >= room {
            let kept = room.saturating_sub(self.keys.len(ONCE) + 1);
            self.keys.shrink_to(ONCE_GHOSTS, kept);
        } else if once + often >= room {
            self.keys.shrink_to(OFTEN_GHOSTS, often.saturating_sub(1));
        }
    }

    /// Returns the list from which a key should be evicted, because it has more keys than its target.
    #[inline(always)]
    fn larger_list(&self) -> usize {
        let (len, target) = (self.keys.len(ONCE) as f64, self.once_target);
        match len > target || self.returning == Some(OFTEN_GHOSTS) && len >= target {
            true => ONCE,
            false => OFTEN,
        }
    }
}

impl SimulatedEviction for Arc {
    #[inline(always)]
    fn contains(&self, key: u32) -> bool {
        self.keys.list(key).is_some_and(|list| list < ONCE_GHOSTS)
    }

    #[inline(always)]
    fn prefetch(&self, key: u32) {
        self.keys.prefetch(key);
    }

    #[inline(always)]
    fn on_miss(&mut self, key: u32, _: u64) {
        let (once, often) = self.ghosts();
        let (once, often) = (once as f64, often as f64);
        self.returning = self.keys.remove(key);
        match self.returning {
            Some(ONCE_GHOSTS) => {
                let room = self.len() as f64;
                self.once_target = (self.once_target + (often / once).max(1.0)).min(room);
            }
            Some(_) => self.once_target = (self.once_target - (once / often).max(1.0)).max(0.0),
            None => {}
        }
    }

    #[inline(always)]
    fn insert(&mut self, key: u32) {
        let list = self.returning.take().map_or(ONCE, |_| OFTEN);
        self.keys.push(list, key, ());
    }

    #[inline(always)]
    fn on_access(&mut self, key: u32) {
        self.keys.move_to(OFTEN, key);
    }

    #[inline(always)]
    fn remove(&mut self, key: u32) {
        self.keys.remove(key);
    }

    #[inline(always)]
    fn evict(&mut self) -> Option<u32> {
        let has_one_list = self.keys.len(OFTEN) == 0;
        if self.returning.is_none() {
            // If all keys had one access, the evicted key is not worth remembering.
            if has_one_list {
                return self.keys.remove_oldest(ONCE);
            }
            self.forget();
        }
        let larger = self.larger_list();
        let list = match self.keys.len(larger) {
            0 => 1 - larger,
            _ => larger,
        };
        let key = self.keys.oldest(list)?;
        self.keys.move_to(list + ONCE_GHOSTS, key);
        Some(key)
    }
}
