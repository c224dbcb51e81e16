//! Collects a [`CacheTimeline`] with constant memory. Times are milliseconds since the start of the phase.
//!
//! The intervals grow with the phase. Early ones stay shorter, so that a warm-up of a minute still shows in a phase of a day.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{CacheInterval, CacheTimeline, PeakSecond};

/// The possible lengths of intervals, from a second on in doublings. Each divides the next, so that intervals can be merged.
const SHORT_MS: [u64; 5] = [10, 20, 100, 200, 1000];
const DOUBLINGS: u32 = 44;
/// A phase is at most this many times as long as its longest interval.
const INTERVALS_MAX: u64 = 256;
/// An interval is no longer than this share of the time before it.
const EARLY_SHARE: u64 = 16;

fn lengths_ms() -> impl Iterator<Item = u64> {
    SHORT_MS
        .into_iter()
        .chain((1..=DOUBLINGS).map(|doublings| 1000 << doublings))
}

/// Returns until when the events from `at_ms` on may be added together. They are then in one interval and in one second.
#[inline]
pub fn step_end_ms(at_ms: u64) -> u64 {
    let step_ms = SHORT_MS
        .into_iter()
        .find(|length_ms| at_ms < INTERVALS_MAX * length_ms)
        .unwrap_or(1000);
    (at_ms - at_ms % step_ms).saturating_add(step_ms)
}

#[derive(Debug, Clone, Default)]
pub struct Recorder {
    /// The counts by the start of their interval.
    counted: BTreeMap<u64, CacheInterval>,
    longest_ms: u64,
    latest_ms: u64,
}

impl Recorder {
    /// Adds the counts and the state in `counts` to the interval that contains `at_ms`.
    pub fn add(&mut self, at_ms: u64, counts: &CacheInterval) {
        self.latest_ms = self.latest_ms.max(at_ms);
        if at_ms / INTERVALS_MAX >= self.longest_ms {
            let longest_ms = lengths_ms().find(|length_ms| at_ms / INTERVALS_MAX < *length_ms);
            self.longest_ms = longest_ms.unwrap_or(u64::MAX);
            for (at_ms, counts) in std::mem::take(&mut self.counted) {
                self.add(at_ms, &counts);
            }
        }
        self.counted
            .entry(self.interval_at(at_ms).start)
            .or_default()
            .absorb(counts);
    }

    /// Notes the `misses` and `reads` of a second, which were also added by themselves. A later call for that second replaces them.
    pub fn add_second(&mut self, second: u64, misses: u64, reads: Option<u64>) {
        self.add(
            second.saturating_mul(1000),
            &CacheInterval {
                peak_misses: misses,
                peak_second: Some(PeakSecond {
                    at_s: second,
                    reads,
                }),
                ..CacheInterval::default()
            },
        );
    }

    pub fn merge(&mut self, other: &Self) {
        self.add(other.latest_ms, &CacheInterval::default());
        for (at_ms, counts) in &other.counted {
            self.add(*at_ms, counts);
        }
    }

    fn interval_at(&self, at_ms: u64) -> Range<u64> {
        let fitting = lengths_ms()
            .take_while(|length_ms| *length_ms <= self.longest_ms.min(at_ms / EARLY_SHARE));
        let length_ms = fitting.last().unwrap_or(SHORT_MS[0]);
        let start_ms = at_ms - at_ms % length_ms;
        start_ms..start_ms.saturating_add(length_ms)
    }

    /// Returns the timeline of a phase that began `started_ms` after the start of the cache.
    pub fn finish(&self, started_ms: u64) -> CacheTimeline {
        let seconds = |ms: u64| ms as f64 / 1000.0;
        let end_ms = self.latest_ms.max(SHORT_MS[0]);
        let mut intervals: Vec<CacheInterval> = Vec::new();
        let mut at_ms = 0;
        while at_ms < end_ms {
            let before = intervals.last().copied().unwrap_or_default();
            let Range { start, end } = self.interval_at(at_ms);
            // A short rest would have a rate that is mostly chance.
            let is_last = end.saturating_add((end - start) / 2) > end_ms;
            at_ms = if is_last { end_ms } else { end };
            let mut interval = CacheInterval {
                at_s: seconds(start),
                length_s: seconds(at_ms - start),
                peak_misses: if start.is_multiple_of(1000) {
                    0
                } else {
                    before.peak_misses
                },
                state: before.state,
                ..CacheInterval::default()
            };
            let own = self
                .counted
                .range(start..)
                .take_while(|(from_ms, _)| is_last || **from_ms < end);
            own.for_each(|(_, counts)| interval.absorb(counts));
            interval.peak_second = interval.peak_second.filter(|_| interval.length_s > 1.0);
            intervals.push(interval);
        }
        CacheTimeline {
            started_s: seconds(started_ms),
            intervals,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hits(hits: u64) -> CacheInterval {
        CacheInterval {
            operations: hits,
            hits,
            ..CacheInterval::default()
        }
    }

    /// One hit per millisecond.
    fn steady(length_ms: u64) -> Recorder {
        let mut recorder = Recorder::default();
        let mut at_ms = 0;
        while at_ms < length_ms {
            let end_ms = step_end_ms(at_ms);
            recorder.add(at_ms, &hits(end_ms - at_ms));
            at_ms = end_ms;
        }
        recorder.add(length_ms, &hits(0));
        recorder
    }

    #[test]
    fn a_day_keeps_its_rate_in_few_intervals_that_are_short_at_first() {
        let timeline = steady(86_400_000).finish(5000);
        assert!(timeline.intervals.len() < 600);
        for interval in &timeline.intervals {
            assert_eq!(
                interval.hits,
                (interval.length_s * 1000.0).round() as u64,
                "{interval:?}"
            );
            assert!(interval.length_s <= 0.01_f64.max(interval.at_s / 10.0));
        }
        assert_eq!(
            (timeline.elapsed_s(), timeline.time_after(7_200_000)),
            (86_400.0, 7205.0)
        );
    }

    #[test]
    fn recorders_of_different_lengths_add_up() {
        let mut both = steady(3000);
        both.merge(&steady(600_000));
        let intervals = both.finish(0).intervals;
        let before = |end_s: f64| {
            intervals
                .iter()
                .filter(|interval| interval.at_s < end_s)
                .map(|interval| interval.hits)
                .sum::<u64>()
        };
        assert_eq!(
            [before(2.0), before(4.0), before(600.0)],
            [4000, 7000, 603_000]
        );
    }

    #[test]
    fn the_worst_second_survives_in_a_long_interval() {
        let mut recorder = steady(3_600_000);
        recorder.add_second(3001, 70, Some(900));
        recorder.add_second(3002, 50, None);
        let intervals = recorder.finish(0).intervals;
        let peaks = intervals.iter().filter(|interval| interval.peak_misses > 0);
        let peaks: Vec<_> = peaks
            .map(|interval| (interval.at_s, interval.peak_misses, interval.peak_second))
            .collect();
        let second = PeakSecond {
            at_s: 3001,
            reads: Some(900),
        };
        assert_eq!(peaks, [(2992.0, 70, Some(second))]);
    }
}
