//! Counts requests by their scheduled time, which tells what became of those that were due during an outage. The timeline cannot,
//! because it counts a request when it ends.

use std::collections::BTreeMap;
use std::ops::Range;

use cachebench_model::recording::outages::DueRequests;
use cachebench_model::recording::stalls::{OCTAVES, SLOW_MIN_NS, SlowLimit, octave_of};

/// The first intervals are 2 to the power of this many nanoseconds long, which is about 1 ms.
const FIRST_WIDTH_BITS: u32 = 20;
/// When there are this many intervals, adjacent ones are merged.
const INTERVALS_MAX: usize = 16_384;

#[derive(Debug, Clone)]
pub struct ByDueTime {
    began_ns: u64,
    width_bits: u32,
    requests: Vec<u64>,
    /// Only the intervals with late or failed requests.
    troubled: BTreeMap<usize, Troubled>,
    last_due_ns: u64,
    /// The scheduled time and the latency of the last slow request. It is counted when it can no longer turn out to have failed.
    last_slow: Option<(u64, u64)>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Troubled {
    failed: u64,
    late: [u64; OCTAVES],
    latest_ns: u64,
}

impl Troubled {
    fn add(&mut self, other: &Self) {
        self.failed += other.failed;
        self.latest_ns = self.latest_ns.max(other.latest_ns);
        for (mine, theirs) in self.late.iter_mut().zip(other.late) {
            *mine += theirs;
        }
    }
}

impl Default for ByDueTime {
    fn default() -> Self {
        Self::new(0)
    }
}

impl ByDueTime {
    pub(super) fn new(began_ns: u64) -> Self {
        Self {
            began_ns,
            width_bits: FIRST_WIDTH_BITS,
            requests: Vec::new(),
            troubled: BTreeMap::new(),
            last_due_ns: began_ns,
            last_slow: None,
        }
    }

    #[inline(always)]
    fn index(&self, due_ns: u64) -> usize {
        (due_ns.saturating_sub(self.began_ns) >> self.width_bits) as usize
    }

    /// Counts a request that has ended at `now_ns`.
    #[inline(always)]
    pub(super) fn count(&mut self, due_ns: u64, now_ns: u64) {
        let index = self.index(due_ns);
        match self.requests.get_mut(index) {
            Some(requests) => *requests += 1,
            None => self.count_in_new_interval(due_ns),
        }
        self.last_due_ns = due_ns;
        if now_ns >= due_ns + SLOW_MIN_NS {
            self.note_slow(Some((due_ns, now_ns - due_ns)));
        }
    }

    #[cold]
    fn count_in_new_interval(&mut self, due_ns: u64) {
        while self.index(due_ns) >= INTERVALS_MAX {
            self.widen();
        }
        let index = self.index(due_ns);
        self.requests.resize(self.requests.len().max(index + 1), 0);
        self.requests[index] += 1;
    }

    #[cold]
    fn note_slow(&mut self, next: Option<(u64, u64)>) {
        if let Some((due_ns, latency_ns)) = std::mem::replace(&mut self.last_slow, next) {
            let troubled = self.troubled.entry(self.index(due_ns)).or_default();
            troubled.late[octave_of(latency_ns)] += 1;
            troubled.latest_ns = troubled.latest_ns.max(latency_ns);
        }
    }

    /// Notes that the request which was counted last has failed.
    #[cold]
    pub(super) fn fail_last(&mut self) {
        let due_ns = self.last_due_ns;
        self.last_slow.take_if(|(slow_ns, _)| *slow_ns == due_ns);
        self.troubled.entry(self.index(due_ns)).or_default().failed += 1;
    }

    pub(super) fn finish(mut self) -> Self {
        self.note_slow(None);
        self
    }

    fn widen(&mut self) {
        self.width_bits += 1;
        self.requests = self
            .requests
            .chunks(2)
            .map(|pair| pair.iter().sum())
            .collect();
        for (index, troubled) in std::mem::take(&mut self.troubled) {
            self.troubled.entry(index / 2).or_default().add(&troubled);
        }
    }

    /// Adds the requests of another worker with the same start time.
    pub(super) fn merge(&mut self, mut other: Self) {
        while self.width_bits < other.width_bits {
            self.widen();
        }
        while other.width_bits < self.width_bits {
            other.widen();
        }
        self.requests
            .resize(self.requests.len().max(other.requests.len()), 0);
        for (mine, theirs) in self.requests.iter_mut().zip(other.requests) {
            *mine += theirs;
        }
        for (index, troubled) in other.troubled {
            self.troubled.entry(index).or_default().add(&troubled);
        }
    }

    /// Returns what became of the requests that were due `during_ns`.
    pub fn during(&self, during_ns: &Range<u64>, limit: SlowLimit) -> DueRequests {
        let first = self.index(during_ns.start);
        let end = self.index(during_ns.end).max(first) + 1;
        let all: u64 = self.requests.iter().take(end).skip(first).sum();
        let mut sum = Troubled::default();
        for (_, troubled) in self.troubled.range(first..end) {
            sum.add(troubled);
        }
        let late = sum.late[limit.octave..].iter().sum();
        DueRequests {
            in_time: all.saturating_sub(late + sum.failed),
            late,
            failed: sum.failed,
            limit_s: limit.seconds(),
            latest_s: if late > 0 {
                sum.latest_ns as f64 / 1e9
            } else {
                0.0
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    /// A request every 100 ms. Those of the fourth second are answered at its end, and those of the fifth fail after 9 s.
    fn worker(seconds: u64) -> ByDueTime {
        let mut counts = ByDueTime::new(0);
        for due_ns in (SECOND / 20..seconds * SECOND).step_by(SECOND as usize / 10) {
            match due_ns / SECOND {
                3 => counts.count(due_ns, 4 * SECOND),
                4 => {
                    counts.count(due_ns, due_ns + 9 * SECOND);
                    counts.fail_last();
                }
                _ => counts.count(due_ns, due_ns + 1000),
            }
        }
        counts.finish()
    }

    #[test]
    fn every_request_is_in_time_late_or_failed() {
        let mut counts = worker(10);
        counts.merge(worker(100));
        let expected = DueRequests {
            in_time: 20,
            late: 20,
            failed: 20,
            limit_s: 0.02,
            latest_s: 0.95,
        };
        assert_eq!(
            counts.during(&(2 * SECOND..5 * SECOND), SlowLimit::above(0.0)),
            expected
        );
        let distant = counts.during(&(2 * SECOND..5 * SECOND), SlowLimit::above(0.03));
        assert_eq!(
            (distant.limit_s, distant.in_time, distant.late),
            (0.32, 26, 14)
        );
    }
}
