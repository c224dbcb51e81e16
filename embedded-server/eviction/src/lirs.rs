//! `lirs`: LIRS (Jiang and Zhang, "LIRS: An Efficient Low Inter-reference Recency Set Replacement Policy to Improve Buffer Cache
//! Performance", SIGMETRICS 2002).
//!
//! Most of the cache holds keys with a short time between their last two accesses (LIR keys). Other keys (HIR keys) pass through a
//! small queue, from whose end keys are evicted. If such a key, or an evicted one, is accessed again before the LIR key with the
//! oldest last access is, the two change places.
//!
//! The paper keeps keys of both kinds in one stack, whose bottom is the LIR key with the oldest last access. This implementation
//! numbers all accesses instead: a HIR key is in the stack if its last access came after that of the bottom.
//!
//! Parameters: 1 % of the keys are HIR keys. The policy remembers as many evicted keys as the cache has; the paper sets no
//! limit. Until the first eviction, all keys are LIR keys.

use crate::key_queues::KeyQueues;
use crate::simulated::SimulatedEviction;

/// The number of the list of LIR keys, which are in the order of their last access.
const LIR: usize = 0;
/// The number of the list of HIR keys in the cache, which is a queue.
const HIR: usize = 1;
/// The number of the list of evicted HIR keys.
const GHOSTS: usize = 2;

#[derive(Default)]
struct Lirs {
    /// The keys, each with the number of its last access.
    keys: KeyQueues<u64, 3>,
    /// Number of accesses so far.
    accesses: u64,
    /// Maximum number of LIR keys.
    lir_room: usize,
    /// Whether the key that will be inserted next was evicted so recently that it becomes a LIR key.
    is_returning: bool,
}

pub(crate) fn create() -> impl SimulatedEviction {
    Lirs {
        lir_room: usize::MAX,
        ..Lirs::default()
    }
}

impl Lirs {
    /// Returns whether a HIR key with this last access is in the stack of the paper: whether the access came after the oldest last
    /// access of all LIR keys.
    #[inline]
    fn is_in_stack(&mut self, access: u64) -> bool {
        let bottom = self.keys.oldest(LIR);
        bottom.is_some_and(|bottom| access > self.keys.value(bottom))
    }

    /// Turns the LIR keys with the oldest last accesses into HIR keys until at most `lir_room` LIR keys are left.
    #[inline]
    fn demote(&mut self) {
        while self.keys.len(LIR) > self.lir_room
            && let Some(bottom) = self.keys.oldest(LIR)
        {
            self.keys.move_to(HIR, bottom);
        }
    }
}

impl SimulatedEviction for Lirs {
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
        self.is_returning =
            self.keys.remove(key).is_some() && self.is_in_stack(self.keys.value(key));
    }

    #[inline]
    fn insert(&mut self, key: u32) {
        self.accesses += 1;
        let is_lir = std::mem::take(&mut self.is_returning) || self.keys.len(LIR) < self.lir_room;
        let list = if is_lir { LIR } else { HIR };
        self.keys.push(list, key, self.accesses);
        self.demote();
    }

    #[inline]
    fn on_access(&mut self, key: u32) {
        self.accesses += 1;
        let is_hir = self.keys.list(key) == Some(HIR);
        let stays = is_hir && !self.is_in_stack(self.keys.value(key));
        self.keys.move_to(if stays { HIR } else { LIR }, key);
        self.keys.set_value(key, self.accesses);
        if is_hir {
            self.demote();
        }
    }

    #[inline]
    fn remove(&mut self, key: u32) {
        self.keys.remove(key);
    }

    #[inline]
    fn evict(&mut self) -> Option<u32> {
        let room = self.keys.len(LIR) + self.keys.len(HIR);
        self.lir_room = room - (room / 100).max(1).min(room);
        self.demote();
        let key = self.keys.oldest(HIR).or_else(|| self.keys.oldest(LIR))?;
        if self.is_in_stack(self.keys.value(key)) {
            self.keys.move_to(GHOSTS, key);
            self.keys.shrink_to(GHOSTS, room);
        } else {
            self.keys.remove(key);
        }
        Some(key)
    }
}
