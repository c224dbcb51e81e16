//! `lfu-exact`: the textbook LFU. It evicts the key with the fewest accesses since its insertion, and of several the least recently used.
//! Unlike in Redis's `allkeys-lfu`, counts are exact and never decay.

use std::collections::BTreeMap;

use crate::key_queues::KeyQueues;
use crate::simulated::SimulatedEviction;

/// The keys without an access. Most evictions take one of them, for which a queue is enough.
const NEW: usize = 0;
const ACCESSED: usize = 1;

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    accesses: u64,
    last_access: u64,
}

#[derive(Clone, Copy, Default)]
struct Ranks {
    current: Rank,
    /// The one in [`ExactLfu::ordered`].
    filed: Rank,
}

#[derive(Default)]
struct ExactLfu {
    keys: KeyQueues<Ranks, 2>,
    /// The accessed keys. Ranks only rise, so that of a key is renewed only when it comes first.
    ordered: BTreeMap<Rank, u32>,
    accesses: u64,
}

pub(crate) fn create() -> impl SimulatedEviction {
    ExactLfu::default()
}

impl ExactLfu {
    fn file(&mut self, key: u32, current: Rank) {
        self.ordered.insert(current, key);
        self.keys.set_value(
            key,
            Ranks {
                current,
                filed: current,
            },
        );
    }
}

impl SimulatedEviction for ExactLfu {
    #[inline]
    fn contains(&self, key: u32) -> bool {
        self.keys.list(key).is_some()
    }

    #[inline]
    fn prefetch(&self, key: u32) {
        self.keys.prefetch(key);
    }

    #[inline]
    fn insert(&mut self, key: u32) {
        self.keys.push(NEW, key, Ranks::default());
    }

    #[inline]
    fn on_access(&mut self, key: u32) {
        self.accesses += 1;
        let ranks = self.keys.value(key);
        let current = Rank {
            accesses: ranks.current.accesses + 1,
            last_access: self.accesses,
        };
        if current.accesses == 1 {
            self.keys.move_to(ACCESSED, key);
            self.file(key, current);
        } else {
            self.keys.set_value(key, Ranks { current, ..ranks });
        }
    }

    fn remove(&mut self, key: u32) {
        if self.keys.remove(key) == Some(ACCESSED) {
            self.ordered.remove(&self.keys.value(key).filed);
        }
    }

    #[inline]
    fn evict(&mut self) -> Option<u32> {
        if let Some(key) = self.keys.remove_oldest(NEW) {
            return Some(key);
        }
        loop {
            let (filed, key) = self.ordered.pop_first()?;
            let current = self.keys.value(key).current;
            if current == filed {
                self.keys.remove(key);
                return Some(key);
            }
            self.file(key, current);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fewest_accesses_go_first_and_then_the_oldest() {
        let mut lfu = create();
        (0..5).for_each(|key| lfu.insert(key));
        [0, 1, 1, 0, 4, 2]
            .into_iter()
            .for_each(|key| lfu.on_access(key));
        lfu.remove(4);
        assert_eq!(
            std::iter::from_fn(|| lfu.evict()).collect::<Vec<_>>(),
            [3, 2, 1, 0]
        );
    }
}
