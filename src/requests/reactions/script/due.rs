//! Schedules the commands that a replay adds to a log, such as refills. Those with the same time keep their order.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use super::Added;

/// The time of a command, and how many were added before it.
type Rank = (u64, u64);

#[derive(Debug, Default)]
pub(super) struct Due {
    /// Commands without a delay come in their order, so they need no heap.
    at_once: VecDeque<(Rank, Added)>,
    /// Each has its index in `slots`, which keeps the entries of the heap small.
    delayed: BinaryHeap<Reverse<(Rank, usize)>>,
    slots: Vec<Added>,
    free: Vec<usize>,
}

impl Due {
    /// Neither part of `now` may be lower than in an earlier call.
    #[inline]
    pub(super) fn push(&mut self, now: Rank, delay_ns: u64, added: Added) {
        if delay_ns == 0 {
            return self.at_once.push_back((now, added));
        }
        let slot = self.free.pop().unwrap_or(self.slots.len());
        match self.slots.get_mut(slot) {
            Some(free) => *free = added,
            None => self.slots.push(added),
        }
        self.delayed
            .push(Reverse(((now.0.saturating_add(delay_ns), now.1), slot)));
    }

    /// Takes the next command with its time, unless that is after `until_ns`.
    #[inline]
    pub(super) fn pop(&mut self, until_ns: u64) -> Option<(u64, Added)> {
        let first = self
            .at_once
            .front()
            .map_or((until_ns, u64::MAX), |(rank, _)| *rank);
        match self.delayed.peek() {
            Some(&Reverse((rank, slot))) if rank < first => {
                self.delayed.pop();
                self.free.push(slot);
                Some((rank.0, self.slots[slot]))
            }
            _ => self
                .at_once
                .pop_front()
                .map(|(rank, added)| (rank.0, added)),
        }
    }
}
