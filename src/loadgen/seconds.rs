//! Counts misses and errors for each second of a phase. The intervals of the timeline grow too long
//! for that, and they follow the real clock even if keys expire by a virtual one.

use std::collections::{BTreeMap, VecDeque};

use cachebench_model::recording::peaks::Peak;

const SECOND_NS: u64 = 1_000_000_000;

/// Three days of seconds, which take a few megabytes. Beyond them, the quieter half is dropped.
const SECONDS_MAX: usize = 1 << 18;

/// The number of events in each second since the start of a phase.
#[derive(Debug, Clone, Default)]
pub struct BySecond(BTreeMap<u64, u64>);

impl BySecond {
    pub fn add(&mut self, second: u64, count: u64) {
        if count == 0 {
            return;
        }
        if self.0.len() >= SECONDS_MAX {
            let mut all: Vec<_> = std::mem::take(&mut self.0).into_iter().collect();
            all.sort_by_key(|(_, count)| *count);
            self.0.extend(all.into_iter().skip(SECONDS_MAX / 2));
        }
        *self.0.entry(second).or_default() += count;
    }

    pub(super) fn merge(&mut self, other: Self) {
        for (second, count) in other.0 {
            self.add(second, count);
        }
    }

    pub fn peak(&self) -> Peak {
        Peak::of(self.0.iter().map(|(second, count)| (*second, *count)))
    }
}

/// Divides the growing totals of a worker, its misses and its errors, into seconds.
#[derive(Debug, Default)]
pub(super) struct Seconds {
    began_ns: u64,
    current: u64,
    /// When the current second ends; never on a virtual clock.
    ends_ns: u64,
    /// The totals at the start of the current second.
    before: [u64; 2],
    ended: [BySecond; 2],
    /// The virtual seconds that no reply has reached yet, each after the number of earlier replies.
    starts: VecDeque<(u64, u64)>,
    replies: u64,
}

impl Seconds {
    pub(super) fn new(began_ns: u64) -> Self {
        Self {
            began_ns,
            ends_ns: began_ns + SECOND_NS,
            ..Self::default()
        }
    }

    #[inline]
    pub(super) fn advance(&mut self, now_ns: u64, totals: [u64; 2]) {
        if now_ns >= self.ends_ns {
            self.begin((now_ns - self.began_ns) / SECOND_NS, totals);
            self.ends_ns = self.began_ns + (self.current + 1) * SECOND_NS;
        }
    }

    /// Notes that the next request is sent in this virtual `second`, behind `in_flight` others.
    #[inline]
    pub(super) fn send_in(&mut self, second: u64, in_flight: u64) {
        self.ends_ns = u64::MAX;
        if second > self.starts.back().map_or(self.current, |(_, last)| *last) {
            self.starts.push_back((self.replies + in_flight, second));
        }
    }

    /// On a virtual clock, this must precede the counting of each reply.
    #[inline]
    pub(super) fn begin_reply(&mut self, totals: [u64; 2]) {
        while let Some(&(earlier, second)) = self.starts.front()
            && earlier <= self.replies
        {
            self.starts.pop_front();
            self.begin(second, totals);
        }
        self.replies += 1;
    }

    #[cold]
    fn begin(&mut self, second: u64, totals: [u64; 2]) {
        for ((ended, before), total) in self.ended.iter_mut().zip(self.before).zip(totals) {
            ended.add(self.current, total - before);
        }
        (self.current, self.before) = (second, totals);
    }

    pub(super) fn finish(mut self, totals: [u64; 2]) -> [BySecond; 2] {
        self.begin(self.current, totals);
        self.ended
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_count_from_the_start_of_the_phase() {
        let mut seconds = Seconds::new(500);
        seconds.advance(SECOND_NS + 499, [3, 0]);
        seconds.advance(2 * SECOND_NS + 500, [4, 1]);
        let [misses, errors] = seconds.finish([11, 1]).map(|all| all.peak().by_second);
        assert_eq!((misses, errors), (vec![4, 0, 7], vec![1]));
    }

    #[test]
    fn a_pipelined_reply_counts_in_the_virtual_second_of_its_request() {
        let mut seconds = Seconds::new(0);
        for (in_flight, second) in (0..).zip([0, 0, 1, 3, 3, 3]) {
            seconds.send_in(second, in_flight);
        }
        seconds.advance(9 * SECOND_NS, [0, 0]);
        (0..6).for_each(|misses| seconds.begin_reply([misses, 0]));
        assert_eq!(seconds.finish([6, 0])[0].peak().by_second, [2, 1, 0, 3]);
    }

    #[test]
    fn a_very_long_phase_keeps_its_peak() {
        let mut all = BySecond::default();
        all.add(0, 9);
        (1..=SECONDS_MAX as u64).for_each(|second| all.add(second, 1));
        assert_eq!((all.0.len(), all.peak().count), (SECONDS_MAX / 2 + 1, 9));
    }
}
