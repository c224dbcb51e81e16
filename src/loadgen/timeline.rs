//! Records the counters of a phase over time with constant memory.
//!
//! The first intervals are 10 ms long. Whenever there are [`INTERVALS_MAX`], adjacent ones are merged in pairs, and
//! later ones are twice as long. Latencies are stored in the buckets of [`super::latency_buckets`]: as a complete table
//! for the current interval, and as a list of non-empty buckets for earlier ones.

use std::collections::BTreeMap;

use super::counters::{Counts, by_kind, count_error};
use super::latency_buckets::{BUCKETS, LatencyBuckets, bucket, middle};
use cachebench_model::recording::latency::quarter_of;

/// Length of the first intervals in nanoseconds.
const FIRST_WIDTH_NS: u64 = 10_000_000;
/// Maximum number of intervals. When it is reached, adjacent intervals are merged.
const INTERVALS_MAX: usize = 1_024;

/// Records the counters of one worker for each time interval of a phase.
#[derive(Debug, Clone)]
pub struct Timeline {
    began_ns: u64,
    width_ns: u64,
    closed: Vec<Interval>,
    /// The phase's total counters at the start of the current interval.
    before: Counts,
    /// Histogram of the latencies in all finished intervals.
    past: LatencyBuckets,
    /// Number of latencies in each bucket for the current interval.
    latencies: Box<[u32; BUCKETS]>,
    max_ns: u64,
    /// Number of errors of each kind in the current interval.
    errors: Vec<(Box<[u8]>, u64)>,
    /// End of the current interval in nanoseconds, with the same zero point as the start of the phase.
    ends_ns: u64,
}

/// The counters, latencies and errors of one time interval of a phase.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Interval {
    /// Number of replies, hits, misses and errors in the interval.
    pub counts: Counts,
    /// Maximum latency in the interval in nanoseconds.
    pub max_ns: u64,
    /// Index of each non-empty latency bucket, and the number of latencies in it, in ascending order.
    latencies: Vec<(u16, u32)>,
    errors: Vec<(Box<[u8]>, u64)>,
}

impl Timeline {
    /// Creates the timeline of a phase that starts at the time `now_ns`.
    #[must_use]
    pub fn new(now_ns: u64) -> Self {
        Self {
            began_ns: now_ns,
            width_ns: FIRST_WIDTH_NS,
            closed: Vec::with_capacity(INTERVALS_MAX),
            before: Counts::default(),
            past: LatencyBuckets::default(),
            latencies: Box::new([0; BUCKETS]),
            max_ns: 0,
            errors: Vec::new(),
            ends_ns: now_ns + FIRST_WIDTH_NS,
        }
    }

    /// Records `times` requests with a latency of `ns` nanoseconds each.
    #[inline]
    pub fn record(&mut self, ns: u64, times: u32) {
        if let Some(bucket) = self.latencies.get_mut(bucket(ns)) {
            *bucket = bucket.saturating_add(times);
        }
        self.max_ns = self.max_ns.max(ns);
    }

    /// Counts an error of this `kind` in the current interval.
    #[cold]
    pub fn error(&mut self, kind: &[u8]) {
        count_error(&mut self.errors, kind, 1);
    }

    /// Moves to the time `now_ns`, and ends the intervals before it. `counts` are the phase's total counters so far.
    /// Must be called before events of that time are counted.
    #[inline]
    pub fn advance(&mut self, now_ns: u64, counts: &Counts) {
        if now_ns >= self.ends_ns {
            self.catch_up(now_ns, counts);
        }
    }

    /// Returns the histogram of all latencies since the start of the phase.
    #[must_use]
    pub fn seen(&self) -> LatencyBuckets {
        let mut seen = self.past.clone();
        seen.add_table(&self.latencies);
        seen
    }

    /// Ends the phase at `now_ns` and returns its time intervals. The last interval may be shorter than the others.
    #[must_use]
    pub fn finish(mut self, now_ns: u64, counts: &Counts) -> Intervals {
        self.advance(now_ns, counts);
        self.close(counts);
        Intervals {
            width_ns: self.width_ns,
            list: self.closed,
        }
    }

    #[cold]
    fn catch_up(&mut self, now_ns: u64, counts: &Counts) {
        while now_ns >= self.ends_ns {
            self.close(counts);
            if self.closed.len() >= INTERVALS_MAX {
                halve(&mut self.closed);
                self.width_ns *= 2;
            }
            self.ends_ns = self.began_ns + self.width_ns * (self.closed.len() as u64 + 1);
        }
    }

    fn close(&mut self, counts: &Counts) {
        let hit = self
            .latencies
            .iter()
            .zip(0_u16..)
            .filter(|(times, _)| **times > 0);
        self.closed.push(Interval {
            counts: counts.since(&self.before),
            max_ns: self.max_ns,
            latencies: hit.map(|(times, bucket)| (bucket, *times)).collect(),
            errors: std::mem::take(&mut self.errors),
        });
        self.before = *counts;
        self.past.add_table(&self.latencies);
        self.max_ns = 0;
        self.latencies.fill(0);
    }
}

impl Interval {
    /// Adds the latencies of the interval to `histogram`, accurate to 3 %.
    pub fn add_latencies_to(&self, histogram: &mut hdrhistogram::Histogram<u64>) {
        for (bucket, times) in &self.latencies {
            histogram.saturating_record_n(middle(*bucket), u64::from(*times));
        }
    }
}

/// The time intervals of a finished phase, with the counters of each interval.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Intervals {
    /// Length of each interval in nanoseconds.
    pub width_ns: u64,
    /// The intervals in time order, without gaps.
    pub list: Vec<Interval>,
}

impl Intervals {
    /// Adds the intervals of another worker with the same start time.
    pub fn merge(&mut self, mut other: Self) {
        while self.width_ns < other.width_ns {
            self.widen();
        }
        while other.width_ns < self.width_ns {
            other.widen();
        }
        let length = self.list.len().max(other.list.len());
        self.list.resize_with(length, Interval::default);
        for (mine, theirs) in self.list.iter_mut().zip(&other.list) {
            mine.merge(theirs);
        }
    }

    fn widen(&mut self) {
        halve(&mut self.list);
        self.width_ns *= 2;
    }
}

impl Interval {
    /// Returns a quantile of the latencies in the interval, in nanoseconds and accurate to 3 %; 0 without requests.
    #[must_use]
    pub fn latency_ns(&self, quantile: f64) -> u64 {
        let total: u64 = self
            .latencies
            .iter()
            .map(|(_, times)| u64::from(*times))
            .sum();
        let wanted = (total as f64 * quantile).ceil() as u64;
        let mut seen = 0;
        for (bucket, times) in &self.latencies {
            seen += u64::from(*times);
            if seen >= wanted {
                return middle(*bucket).min(self.max_ns);
            }
        }
        self.max_ns
    }

    /// Returns the number of latencies in each quarter octave ([`quarter_of`]), in ascending order.
    #[must_use]
    pub fn quarters(&self) -> Vec<(u16, u64)> {
        let mut quarters: Vec<(u16, u64)> = Vec::new();
        for (bucket, times) in &self.latencies {
            let (quarter, times) = (quarter_of(middle(*bucket)), u64::from(*times));
            match quarters.last_mut() {
                Some((last, sum)) if *last == quarter => *sum += times,
                _ => quarters.push((quarter, times)),
            }
        }
        quarters
    }

    /// Returns the number of errors of each kind in the interval.
    #[must_use]
    pub fn errors(&self) -> BTreeMap<String, u64> {
        by_kind(&self.errors)
    }

    fn merge(&mut self, other: &Self) {
        self.counts = self.counts.plus(&other.counts);
        self.max_ns = self.max_ns.max(other.max_ns);
        for (kind, count) in &other.errors {
            count_error(&mut self.errors, kind, *count);
        }
        for (bucket, times) in &other.latencies {
            match self.latencies.binary_search_by_key(bucket, |entry| entry.0) {
                Ok(at) => {
                    if let Some(entry) = self.latencies.get_mut(at) {
                        entry.1 = entry.1.saturating_add(*times);
                    }
                }
                Err(at) => self.latencies.insert(at, (*bucket, *times)),
            }
        }
    }
}

/// Merges adjacent time intervals in pairs. If their number is odd, the last interval stays as it is.
fn halve(intervals: &mut Vec<Interval>) {
    let mut wide = Vec::with_capacity(INTERVALS_MAX);
    let mut narrow = intervals.drain(..);
    while let Some(mut interval) = narrow.next() {
        if let Some(neighbour) = narrow.next() {
            interval.merge(&neighbour);
        }
        wide.push(interval);
    }
    drop(narrow);
    *intervals = wide;
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates the timeline of a phase with a reply at each of `times`, each with a latency of `ns`.
    fn phase(times: &[u64], ns: u64) -> Intervals {
        let (mut timeline, mut counts) = (Timeline::new(0), Counts::default());
        for time in times {
            timeline.advance(*time, &counts);
            counts.operations += 1;
            timeline.record(ns, 1);
        }
        timeline.finish(times.last().copied().unwrap_or(0), &counts)
    }

    #[test]
    fn an_hour_takes_no_more_intervals_than_a_minute() {
        let times: Vec<u64> = (0..3_600_000).map(|ms| ms * 1_000_000).collect();
        let intervals = phase(&times, 50_000);
        assert!(intervals.list.len() <= INTERVALS_MAX);
        assert!(intervals.list.len() > INTERVALS_MAX / 2);
        let total: u64 = intervals
            .list
            .iter()
            .map(|interval| interval.counts.operations)
            .sum();
        assert_eq!(total, 3_600_000);
        let per_interval = intervals.width_ns / 1_000_000;
        for interval in intervals.list.iter().rev().skip(1) {
            assert_eq!(interval.counts.operations, per_interval);
            assert!(interval.latency_ns(0.5).abs_diff(50_000) < 2_000);
        }
    }

    #[test]
    fn errors_are_counted_by_kind_and_interval() {
        let (mut timeline, counts) = (Timeline::new(0), Counts::default());
        timeline.error(b"OOM");
        timeline.advance(15_000_000, &counts);
        for kind in [&b"CLUSTERDOWN"[..], b"OOM", b"CLUSTERDOWN"] {
            timeline.error(kind);
        }
        let mut intervals = timeline.finish(15_000_000, &counts);
        let told = |interval: &Interval| {
            let errors = interval.errors();
            ["CLUSTERDOWN", "OOM"].map(|kind| errors.get(kind).copied().unwrap_or(0))
        };
        let each: Vec<_> = intervals.list.iter().map(told).collect();
        assert_eq!(each, [[0, 1], [2, 1]]);
        intervals.widen();
        assert_eq!(told(&intervals.list[0]), [2, 2]);
    }

    #[test]
    fn a_stall_shows_as_intervals_without_requests() {
        let intervals = phase(&[0, 1_000_000, 1_000_000_000], 1_000);
        let counts: Vec<u64> = intervals
            .list
            .iter()
            .map(|interval| interval.counts.operations)
            .collect();
        assert_eq!(
            (counts.len(), counts[0], counts[50], counts[100]),
            (101, 2, 0, 1)
        );
    }

    #[test]
    fn workers_are_merged_at_the_coarser_width() {
        let long: Vec<u64> = (0..20_000).map(|ms| ms * 1_000_000).collect();
        let mut merged = phase(&[0, 15_000_000], 1_000);
        merged.merge(phase(&long, 2_000));
        assert_eq!(merged.width_ns, 2 * FIRST_WIDTH_NS);
        assert_eq!(merged.list[0].counts.operations, 22);
        assert_eq!(merged.list[1].counts.operations, 20);
        assert!(merged.list[0].latency_ns(0.01).abs_diff(1_000) < 40);
        assert!(merged.list[0].latency_ns(0.99).abs_diff(2_000) < 80);
    }
}
