//! `clock`: CLOCK with one bit per key (F. J. Corbato, "A Paging Experiment with the Multics System", 1968).
//!
//! An access sets the bit of a key. To evict a key, the policy looks at the oldest key: if its bit is set, the policy clears the
//! bit and makes the key the newest one, and otherwise it evicts the key.

use crate::key_queues::{ALL, KeyQueues};
use crate::simulated::SimulatedEviction;

/// All keys, each with the bit that says whether it was accessed.
#[derive(Default)]
struct Clock(KeyQueues<bool>);

pub(crate) fn create() -> impl SimulatedEviction {
    Clock::default()
}

impl SimulatedEviction for Clock {
    #[inline(always)]
    fn contains(&self, key: u32) -> bool {
        self.0.list(key).is_some()
    }

    #[inline(always)]
    fn prefetch(&self, key: u32) {
        self.0.prefetch(key);
    }

    #[inline(always)]
    fn insert(&mut self, key: u32) {
        self.0.push(ALL, key, false);
    }

    #[inline(always)]
    fn on_access(&mut self, key: u32) {
        self.0.set_value(key, true);
    }

    #[inline(always)]
    fn remove(&mut self, key: u32) {
        self.0.remove(key);
    }

    #[inline(always)]
    fn evict(&mut self) -> Option<u32> {
        while let Some(key) = self.0.oldest(ALL)
            && self.0.value(key)
        {
            self.0.set_value(key, false);
            self.0.move_to(ALL, key);
        }
        self.0.remove_oldest(ALL)
    }
}
