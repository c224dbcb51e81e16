//! When numbered keys expire.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The expiration times of keys in milliseconds. A key whose TTL is renewed again and again takes only one place in the queue.
#[derive(Debug, Default)]
pub struct Deadlines {
    keys: Vec<Times>,
    queue: BinaryHeap<Reverse<(u64, u32)>>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Times {
    /// When the key expires, or 0 if it does not.
    deadline_ms: u64,
    /// The earliest time at which the queue contains the key, or 0 if it does not contain the key.
    queued_ms: u64,
}

impl Deadlines {
    /// Returns when a key expires, or 0 if it does not.
    #[inline]
    pub fn of(&self, key: u32) -> u64 {
        let times = self.keys.get(key as usize);
        times.map_or(0, |times| times.deadline_ms)
    }

    /// Sets when a key expires; 0 stands for never.
    #[inline]
    pub fn set(&mut self, key: u32, deadline_ms: u64) {
        let number = key as usize;
        if number >= self.keys.len() && deadline_ms > 0 {
            self.keys.resize(number + 1, Times::default());
        }
        let Some(times) = self.keys.get_mut(number) else {
            return;
        };
        times.deadline_ms = deadline_ms;
        if deadline_ms > 0 && (times.queued_ms == 0 || deadline_ms < times.queued_ms) {
            times.queued_ms = deadline_ms;
            self.queue.push(Reverse((deadline_ms, key)));
        }
    }

    /// Returns a time up to which no key expires.
    pub fn none_until_ms(&self) -> u64 {
        self.queue
            .peek()
            .map_or(u64::MAX, |Reverse((at_ms, _))| *at_ms)
    }

    /// Returns the next key that has expired at `now_ms`, with its expiration time. As in Redis, a key still exists during that
    /// millisecond.
    #[inline]
    pub fn take_expired(&mut self, now_ms: u64) -> Option<(u32, u64)> {
        while let Some(Reverse((at_ms, key))) = self.queue.peek().copied()
            && at_ms < now_ms
        {
            self.queue.pop();
            let times = self.keys.get_mut(key as usize)?;
            if times.queued_ms == at_ms {
                times.queued_ms = 0;
            }
            if times.deadline_ms == at_ms {
                times.deadline_ms = 0;
                return Some((key, at_ms));
            }
            if times.deadline_ms > at_ms && times.queued_ms == 0 {
                times.queued_ms = times.deadline_ms;
                self.queue.push(Reverse((times.deadline_ms, key)));
            }
        }
        None
    }
}
