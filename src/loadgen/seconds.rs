//! Counts misses, errors and reads for each second of a phase. The intervals of the timeline grow too long
//! for that, and they follow the real clock even if keys expire by a virtual one. On a virtual clock, this also gives the timeline in the
//! cache's time.

use std::collections::{BTreeMap, VecDeque};

use super::counts::Counts;
use cachebench_model::recording::cache_timeline::CacheInterval;
use cachebench_model::recording::cache_timeline::recorder::{Recorder, step_end_ms};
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

    /// The seconds that have events, each with their number.
    pub fn counts(&self) -> impl Iterator<Item = (u64, u64)> {
        self.0.iter().map(|(second, count)| (*second, *count))
    }

    /// The events of a second; absent if it had none, or was dropped.
    pub fn get(&self, second: u64) -> Option<u64> {
        self.0.get(&second).copied()
    }

    pub fn peak(&self) -> Peak {
        Peak::of(self.counts())
    }
}

/// Divides the growing totals of a worker into seconds, and on a virtual clock into the steps of a [`Recorder`].
#[derive(Debug, Default)]
pub(super) struct Seconds {
    began_ns: u64,
    /// When the current second or step began, in milliseconds since the start of the phase.
    current_ms: u64,
    /// When the current second ends; never on a virtual clock.
    ends_ns: u64,
    /// The totals at `current_ms`.
    before: Counts,
    ended: [BySecond; 3],
    /// The virtual steps that no reply has reached yet, each after the number of earlier replies.
    starts: VecDeque<(u64, u64)>,
    replies: u64,
    /// The virtual time of the last request, and the end of its step.
    sent_ms: u64,
    step_ends_ms: u64,
    /// Present on a virtual clock.
    recorder: Option<Recorder>,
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
    pub(super) fn advance(&mut self, now_ns: u64, totals: &Counts) {
        if now_ns >= self.ends_ns {
            let second = (now_ns - self.began_ns) / SECOND_NS;
            self.begin(second * 1000, totals);
            self.ends_ns = self.began_ns + (second + 1) * SECOND_NS;
        }
    }

    /// Notes that the next request is sent at this virtual time, behind `in_flight` others.
    #[inline]
    pub(super) fn send_at(&mut self, at_ms: u64, in_flight: u64) {
        self.sent_ms = at_ms;
        if at_ms >= self.step_ends_ms {
            self.ends_ns = u64::MAX;
            self.step_ends_ms = step_end_ms(at_ms);
            self.recorder.get_or_insert_default();
            self.starts.push_back((self.replies + in_flight, at_ms));
        }
    }

    /// On a virtual clock, this must precede the counting of each reply.
    #[inline]
    pub(super) fn begin_reply(&mut self, totals: &Counts) {
        while let Some(&(earlier, at_ms)) = self.starts.front()
            && earlier <= self.replies
        {
            self.starts.pop_front();
            self.begin(at_ms, totals);
        }
        self.replies += 1;
    }

    #[cold]
    fn begin(&mut self, at_ms: u64, totals: &Counts) {
        let Counts {
            operations,
            hits,
            misses,
            errors,
        } = totals.since(&self.before);
        for (ended, count) in self.ended.iter_mut().zip([misses, errors, hits + misses]) {
            ended.add(self.current_ms / 1000, count);
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.add(
                self.current_ms,
                &CacheInterval {
                    operations,
                    hits,
                    misses,
                    ..CacheInterval::default()
                },
            );
        }
        self.current_ms = at_ms;
        self.before = *totals;
    }

    /// Returns the misses, the errors and the reads, and on a virtual clock the timeline.
    pub(super) fn finish(mut self, totals: &Counts) -> ([BySecond; 3], Option<Recorder>) {
        self.begin(self.sent_ms, totals);
        // The timeline lasts until the last request.
        self.begin(self.sent_ms, totals);
        (self.ended, self.recorder)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn totals(misses: u64, errors: u64) -> Counts {
        Counts {
            misses,
            errors,
            ..Counts::default()
        }
    }

    #[test]
    fn seconds_count_from_the_start_of_the_phase() {
        let mut seconds = Seconds::new(500);
        seconds.advance(SECOND_NS + 499, &totals(3, 0));
        seconds.advance(2 * SECOND_NS + 500, &totals(4, 1));
        let [misses, errors, _] = seconds
            .finish(&totals(11, 1))
            .0
            .map(|all| all.peak().by_second);
        assert_eq!((misses, errors), (vec![4, 0, 7], vec![1]));
    }

    #[test]
    fn a_pipelined_reply_counts_at_the_virtual_time_of_its_request() {
        let mut seconds = Seconds::new(0);
        for (in_flight, at_ms) in (0..).zip([0, 5, 1000, 3000, 3000, 3500]) {
            seconds.send_at(at_ms, in_flight);
        }
        seconds.advance(9 * SECOND_NS, &totals(0, 0));
        (0..6).for_each(|misses| seconds.begin_reply(&totals(misses, 0)));
        let ([misses, ..], recorder) = seconds.finish(&totals(6, 0));
        assert_eq!(misses.peak().by_second, [2, 1, 0, 3]);
        let intervals = recorder.unwrap().finish(0).intervals.into_iter();
        let missed: Vec<_> = intervals
            .filter(|interval| interval.misses > 0)
            .map(|interval| (interval.at_s, interval.misses))
            .collect();
        assert_eq!(missed, [(0.0, 2), (1.0, 1), (3.0, 2), (3.48, 1)]);
    }

    #[test]
    fn a_very_long_phase_keeps_its_peak() {
        let mut all = BySecond::default();
        all.add(0, 9);
        (1..=SECONDS_MAX as u64).for_each(|second| all.add(second, 1));
        assert_eq!((all.0.len(), all.peak().count), (SECONDS_MAX / 2 + 1, 9));
    }
}
