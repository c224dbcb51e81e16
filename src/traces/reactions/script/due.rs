//! Schedules the commands that a replay adds to a log, such as refills. Those with the same time keep their order.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use super::Added;

/// The position in the queue, packed into one integer so that the heap compares without branches. Most significant first: the time
/// of a command, a 32-bit sequence number, and its index in [`Due::slots`].
type Rank = u128;

#[inline]
fn rank(at_ns: u64, order: u64, slot: u32) -> Rank {
    u128::from(at_ns) << 64 | u128::from(order << 32 | u64::from(slot))
}

#[derive(Debug, Default)]
pub(super) struct Due {
    /// Commands without a delay come in their order, so they need no heap.
    at_once: VecDeque<(Rank, Added)>,
    delayed: BinaryHeap<Reverse<Rank>>,
    slots: Vec<Added>,
    free: Vec<u32>,
}

impl Due {
    /// Neither `now_ns` nor `order` may be lower than in an earlier call.
    #[inline]
    pub(super) fn push(&mut self, (now_ns, order): (u64, u64), delay_ns: u64, added: Added) {
        if delay_ns == 0 {
            return self.at_once.push_back((rank(now_ns, order, 0), added));
        }
        let slot = self.free.pop().unwrap_or(self.slots.len() as u32);
        match self.slots.get_mut(slot as usize) {
            Some(free) => *free = added,
            None => self.slots.push(added),
        }
        self.delayed
            .push(Reverse(rank(now_ns.saturating_add(delay_ns), order, slot)));
    }

    /// Takes the next command with its time, unless that is after `until_ns`.
    #[inline(always)]
    pub(super) fn pop(&mut self, until_ns: u64) -> Option<(u64, Added)> {
        let first = self
            .at_once
            .front()
            .map_or(rank(until_ns, u64::MAX, u32::MAX), |(rank, _)| *rank);
        let (rank, added) = match self.delayed.peek() {
            Some(&Reverse(rank)) if rank < first => {
                self.delayed.pop();
                self.free.push(rank as u32);
                (rank, self.slots[rank as u32 as usize])
            }
            _ => self.at_once.pop_front()?,
        };
        Some(((rank >> 64) as u64, added))
    }
}
