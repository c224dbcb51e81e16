//! `allkeys-sieve`: SIEVE (Zhang, Yang, Yue, Vigfusson and Rashmi, "SIEVE is Simpler than LRU", NSDI 2024).
//!
//! Keys stay in the order of their insertion. An access marks a key as visited. A pointer, which the paper calls the
//! hand, moves from the oldest key to the newest and then starts again at the oldest. It clears the marks that it
//! passes and evicts the first key without a mark.

use crate::key_list::KeyList;
use crate::key_queues::{ALL, KeyQueues};
use crate::policy::{EvictionPolicy, KeyRef, KeyScope, KeySource, PolicyParameters};
use crate::rng::Rng;
use crate::simulated::SimulatedEviction;

/// `K` stores the keys in the order of their insertion, each with the mark that says whether it was accessed.
#[derive(Default)]
struct Sieve<K> {
    keys: K,
    /// The key at which the search for the next key to evict starts. `None` stands for the oldest key.
    hand: Option<u32>,
}

/// The memory for the keys, which differs between a server and a simulator. A key is given by its metadata or its number.
trait Order {
    fn oldest(&mut self) -> Option<u32>;

    fn newer(&self, key: u32) -> Option<u32>;

    /// Clears the mark of a key, and returns whether the key had one.
    fn take_mark(&mut self, key: u32) -> bool;
}

pub(crate) fn create(_: &PolicyParameters, _: KeyScope) -> Box<dyn EvictionPolicy> {
    Box::new(Sieve::<KeyList<bool>>::default())
}

pub(crate) fn create_simulated() -> impl SimulatedEviction {
    Sieve::<KeyQueues<bool>>::default()
}

impl<K: Order> Sieve<K> {
    /// Moves the hand to the next key to evict, and returns this key.
    #[inline(always)]
    fn advance(&mut self, may_evict: impl Fn(&K, u32) -> bool) -> Option<u32> {
        let mut rounds = 0;
        loop {
            let key = self.hand.or_else(|| self.keys.oldest())?;
            if !self.keys.take_mark(key) && may_evict(&self.keys, key) {
                self.hand = Some(key);
                return Some(key);
            }
            self.hand = self.keys.newer(key);
            // The first round may start in the middle of the list, and the second round clears every mark. If the third
            // round ends without a key, no key may be evicted.
            rounds += u8::from(self.hand.is_none());
            if rounds == 3 {
                return None;
            }
        }
    }

    /// Moves the hand away from a key that will be removed.
    #[inline(always)]
    fn leave(&mut self, key: u32) {
        if self.hand == Some(key) {
            self.hand = self.keys.newer(key);
        }
    }
}

impl EvictionPolicy for Sieve<KeyList<bool>> {
    fn on_insert(&mut self, key: KeyRef) -> u32 {
        self.keys.push(key, false)
    }

    fn on_access(&mut self, metadata: u32, _: &mut Rng) -> u32 {
        self.keys.set_value(metadata, true);
        metadata
    }

    fn on_remove(&mut self, metadata: u32) {
        self.leave(metadata);
        self.keys.remove(metadata);
    }

    fn evict(&mut self, keys: &dyn KeySource, _: &mut Rng) -> Option<KeyRef> {
        let evicted = self.advance(|list, number| keys.contains(list.key(number)))?;
        Some(self.keys.key(evicted))
    }

    fn on_rename(&mut self, metadata: u32, key: KeyRef) {
        self.keys.set_key(metadata, key);
    }

    fn memory_bytes(&self) -> usize {
        self.keys.memory_bytes()
    }
}

impl SimulatedEviction for Sieve<KeyQueues<bool>> {
    #[inline(always)]
    fn contains(&self, key: u32) -> bool {
        self.keys.list(key).is_some()
    }

    #[inline(always)]
    fn prefetch(&self, key: u32) {
        self.keys.prefetch(key);
    }

    #[inline(always)]
    fn insert(&mut self, key: u32) {
        self.keys.push(ALL, key, false);
    }

    #[inline(always)]
    fn on_access(&mut self, key: u32) {
        self.keys.set_value(key, true);
    }

    #[inline(always)]
    fn remove(&mut self, key: u32) {
        self.leave(key);
        self.keys.remove(key);
    }

    #[inline(always)]
    fn evict(&mut self) -> Option<u32> {
        let evicted = self.advance(|_, _| true)?;
        self.remove(evicted);
        Some(evicted)
    }
}

impl Order for KeyList<bool> {
    fn oldest(&mut self) -> Option<u32> {
        KeyList::oldest(self)
    }

    fn newer(&self, key: u32) -> Option<u32> {
        self.newer(key)
    }

    fn take_mark(&mut self, key: u32) -> bool {
        let is_marked = self.value(key);
        self.set_value(key, false);
        is_marked
    }
}

impl Order for KeyQueues<bool> {
    #[inline(always)]
    fn oldest(&mut self) -> Option<u32> {
        self.oldest(ALL)
    }

    #[inline(always)]
    fn newer(&self, key: u32) -> Option<u32> {
        self.newer(key)
    }

    #[inline(always)]
    fn take_mark(&mut self, key: u32) -> bool {
        let is_marked = self.value(key);
        self.set_value(key, false);
        is_marked
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn insert(sieve: &mut Sieve<KeyList<bool>>, id: u64) -> u32 {
        sieve.on_insert(KeyRef { database: 0, id })
    }

    /// Evicts a key other than 99, and returns its ID.
    fn evict(sieve: &mut Sieve<KeyList<bool>>) -> Option<u64> {
        let number = sieve.advance(|keys, number| keys.key(number).id != 99)?;
        let key = sieve.keys.key(number);
        sieve.on_remove(number);
        Some(key.id)
    }

    #[test]
    fn the_hand_continues_where_it_stopped() {
        let mut sieve = Sieve::default();
        let metadata: Vec<u32> = (0..5).map(|id| insert(&mut sieve, id)).collect();
        for accessed in [0, 1, 3] {
            sieve.on_access(metadata[accessed], &mut Rng::new(1));
        }
        // SIEVE's hand clears the marks of the keys 0 and 1, evicts key 2 and stops there.
        assert_eq!(evict(&mut sieve), Some(2));
        insert(&mut sieve, 5);
        // SIEVE's hand clears the mark of key 3 and evicts key 4. The new key 5 comes next.
        assert_eq!([evict(&mut sieve), evict(&mut sieve)], [Some(4), Some(5)]);
        assert_eq!(evict(&mut sieve), Some(0), "round again");
    }

    #[test]
    fn the_search_ends_if_no_key_may_be_evicted() {
        let mut sieve = Sieve::default();
        assert_eq!(evict(&mut sieve), None);
        let metadata = insert(&mut sieve, 99);
        sieve.on_access(metadata, &mut Rng::new(1));
        assert_eq!(evict(&mut sieve), None);
    }
}
