//! The share of a phase that this process sends, if several processes run the phase together. The workers of all
//! processes are numbered together, so that they divide the requests as the workers of one process do.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

/// If the connections of a process are open later than the common start by more than this time, the phase starts later in
/// this process. Otherwise all requests of that time would seem to be late.
const PUNCTUAL: Duration = Duration::from_millis(1);

/// The workers of a phase that belong to this process, and the start of the phase in all processes.
#[derive(Clone, Copy, Default)]
pub struct Share<'a> {
    /// The numbers of the workers in this process, in ascending order; `None` for all workers of the phase.
    pub workers: Option<&'a [u64]>,
    /// The common start of the phase; `None` to start as soon as all connections are open.
    pub start: Option<Instant>,
    /// Waits until the other processes have come as far as this one, and returns the moment at which all continue. It is called when the
    /// subscribers of this process have subscribed, and when its messages are published; `None` if the phase has no subscribers.
    pub meet: Option<&'a dyn Fn() -> Option<Instant>>,
}

/// The subscribers of a phase that belong to this process, if several processes run the phase together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SubscriberShare {
    /// A number that all processes know, and that is different in other runs. Messages of this run contain it.
    pub run: u64,
    /// Index of this process, counted from 0.
    pub part: u32,
    /// Number of processes.
    pub parts: u32,
    /// The same moment in all processes, before the first message. The times in messages count from it.
    pub zero: Instant,
}

impl SubscriberShare {
    /// Returns which of `count` subscribers belong to this process. Successive subscribers have different channels, so every process
    /// has subscribers of as many channels as possible.
    pub(super) fn of(&self, count: u32) -> Range<u64> {
        let before = |part| u64::from(count) * part / u64::from(self.parts.max(1));
        before(u64::from(self.part))..before(u64::from(self.part) + 1)
    }
}

impl Share<'_> {
    /// Returns which of the `count` workers of a phase run in this process. There may be none, because a phase has at
    /// most one worker per client.
    pub(super) fn of(&self, count: u64) -> Vec<u64> {
        match self.workers {
            None => (0..count).collect(),
            Some(own) => own
                .iter()
                .copied()
                .filter(|number| *number < count)
                .collect(),
        }
    }

    /// Waits for the start of the phase, and returns the time between `origin` and the start.
    pub(super) fn wait(&self, origin: Instant) -> Duration {
        let Some(start) = self.meet.map_or(self.start, |meet| meet()) else {
            return origin.elapsed();
        };
        thread::sleep(start.saturating_duration_since(Instant::now()));
        if start.elapsed() > PUNCTUAL {
            return origin.elapsed();
        }
        start.saturating_duration_since(origin)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_subscriber_belongs_to_one_process() {
        for (count, parts) in [(10, 4), (3, 4), (0, 2), (u32::MAX, 3)] {
            let mut next = 0;
            for part in 0..parts {
                let share = SubscriberShare {
                    run: 0,
                    part,
                    parts,
                    zero: Instant::now(),
                };
                assert_eq!(share.of(count).start, next);
                next = share.of(count).end;
            }
            assert_eq!(next, u64::from(count));
        }
    }
}
