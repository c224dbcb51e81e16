//! The simulated policies `fifo`, which evicts the key that was added first, and `lru`, which evicts the key with the oldest last
//! access.

use crate::key_queues::{ALL, KeyQueues};
use crate::simulated::SimulatedEviction;

/// All keys in the order in which they were added. If `RENEWS`, an access counts like an addition.
#[derive(Default)]
struct Fifo<const RENEWS: bool>(KeyQueues<()>);

pub(crate) fn create() -> impl SimulatedEviction {
    Fifo::<false>::default()
}

/// Creates the LRU policy. That of a server also knows when each key was accessed, see `exact_lru.rs`.
pub(crate) fn create_lru() -> impl SimulatedEviction {
    Fifo::<true>::default()
}

impl<const RENEWS: bool> SimulatedEviction for Fifo<RENEWS> {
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
        self.0.push(ALL, key, ());
    }

    #[inline(always)]
    fn on_access(&mut self, key: u32) {
        if RENEWS {
            self.0.move_to(ALL, key);
        }
    }

    #[inline(always)]
    fn remove(&mut self, key: u32) {
        self.0.remove(key);
    }

    #[inline(always)]
    fn evict(&mut self) -> Option<u32> {
        self.0.remove_oldest(ALL)
    }
}
