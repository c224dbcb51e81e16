//! The timeline of a phase in the cache's own time, which on a virtual clock and in a simulation is not the real one.

pub mod recorder;
pub mod time_to;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::Repetition;

/// What a cache did during a phase, in seconds of its virtual clock.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CacheTimeline {
    /// When the phase started, in seconds since the start of the cache.
    pub started_s: f64,
    /// In time order and without gaps. They are shorter at the start of the phase.
    pub intervals: Vec<CacheInterval>,
}

/// The requests of a phase in one interval of the cache's time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CacheInterval {
    /// When the interval started, in seconds since the start of the phase.
    pub at_s: f64,
    /// The length of the interval in seconds.
    pub length_s: f64,
    /// Number of requests, counted like `operations` of the phase.
    pub operations: u64,
    /// Number of reads that found their key.
    pub hits: u64,
    /// Number of reads that did not find their key.
    pub misses: u64,
    /// The misses in the worst second of the interval, or in the second to which a shorter interval belongs.
    pub peak_misses: u64,
    /// That second, if the interval is longer than one and has misses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peak_second: Option<PeakSecond>,
    /// The cache at the end of the interval; absent if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<CacheState>,
}

/// The second of an interval with the most misses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PeakSecond {
    /// When it began, in whole seconds since the start of the phase.
    pub at_s: u64,
    /// Number of reads in it; absent if it is unknown.
    pub reads: Option<u64>,
}

/// A cache at one moment. Its counters start at 0 with the repetition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheState {
    /// `used_memory` in bytes; 0 for a simulated cache whose size is a number of keys.
    pub used_memory_bytes: u64,
    /// Number of keys in all databases.
    pub keys: u64,
    /// Number of keys removed by `maxmemory`.
    pub evicted_keys: u64,
    /// Number of keys removed by their TTL.
    pub expired_keys: u64,
}

impl CacheInterval {
    pub fn end_s(&self) -> f64 {
        self.at_s + self.length_s
    }

    pub fn reads(&self) -> u64 {
        self.hits.saturating_add(self.misses)
    }

    /// Adds the counts of a `later` interval, and takes its state.
    pub fn absorb(&mut self, later: &Self) {
        self.operations = self.operations.saturating_add(later.operations);
        self.hits = self.hits.saturating_add(later.hits);
        self.misses = self.misses.saturating_add(later.misses);
        if later.peak_misses >= self.peak_misses.max(1) {
            self.peak_misses = later.peak_misses;
            self.peak_second = later.peak_second;
        }
        self.state = later.state.or(self.state);
    }
}

impl CacheTimeline {
    /// For requests whose times were rounded down to ticks: moves the borders of the intervals to whole ticks, and lets the last tick end,
    /// unless the phase ended at `limit_s`.
    pub fn fit_to_ticks(&mut self, tick_s: f64, limit_s: f64) {
        /// Times are sums of decimal fractions.
        const ROUNDING: f64 = 1e-6;
        let end_s = (((self.elapsed_s() / tick_s + ROUNDING).floor() + 1.0) * tick_s)
            .min(limit_s.max(self.elapsed_s()));
        let tick_from = |at_s: f64| ((at_s / tick_s - ROUNDING).ceil().abs() * tick_s).min(end_s);
        let mut intervals = std::mem::take(&mut self.intervals).into_iter().peekable();
        while let Some(interval) = intervals.next() {
            let at_s = tick_from(interval.at_s);
            let length_s = intervals.peek().map_or(end_s, |next| tick_from(next.at_s)) - at_s;
            match self.intervals.last_mut() {
                Some(before) if length_s <= 0.0 => before.absorb(&interval),
                _ => self.intervals.push(CacheInterval {
                    at_s,
                    length_s,
                    ..interval
                }),
            }
        }
    }

    pub fn elapsed_s(&self) -> f64 {
        self.intervals.last().map_or(0.0, CacheInterval::end_s)
    }

    /// Returns when the phase sent the request after its first `operations`, in seconds since the start of the cache.
    pub fn time_after(&self, operations: u64) -> f64 {
        let mut left = operations;
        for interval in &self.intervals {
            if left < interval.operations {
                return self.started_s
                    + interval.at_s
                    + interval.length_s * left as f64 / interval.operations as f64;
            }
            left -= interval.operations;
        }
        self.started_s + self.elapsed_s()
    }
}

impl Repetition {
    /// The intervals of a phase in the cache's time, on either clock. It is empty if that time is unknown.
    ///
    /// A failed request counts as a miss, because the application then asks its database. A write that a full cache refuses does not.
    pub fn cache_intervals(&self, phase: usize) -> Vec<CacheInterval> {
        let Some(record) = self.phases.get(phase) else {
            return Vec::new();
        };
        if let Some(timeline) = &record.cache_timeline {
            return timeline.intervals.clone();
        }
        let by_second = record
            .peak_misses
            .as_ref()
            .map_or(&[][..], |peak| &peak.by_second);
        let has_reads = record.hits > 0 || record.misses > 0;
        let own = self
            .timeline
            .iter()
            .filter(|interval| record.has_real_clock && interval.phase == phase);
        own.map(|interval| {
            let at_s = interval.at_s - record.started_s;
            let seconds = (0..)
                .zip(by_second)
                .skip(at_s as usize)
                .take(interval.length_s.ceil() as usize);
            let peak = seconds.max_by_key(|(_, misses)| **misses);
            let refused = interval.errors_by_kind.get("OOM").copied().unwrap_or(0);
            let failed = if has_reads {
                interval.errors.saturating_sub(refused)
            } else {
                0
            };
            CacheInterval {
                at_s,
                length_s: interval.length_s,
                operations: interval.operations,
                hits: interval.hits,
                misses: interval.misses.saturating_add(failed),
                peak_misses: peak.map_or(
                    (interval.misses as f64 / interval.length_s.max(1.0)) as u64,
                    |(_, misses)| *misses,
                ),
                peak_second: peak
                    .filter(|_| interval.length_s > 1.0)
                    .map(|(at_s, _)| PeakSecond { at_s, reads: None }),
                state: None,
            }
        })
        .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_with_coarse_times_keeps_its_rate_in_every_interval() {
        for tick_s in [1, 60] {
            let mut recorder = recorder::Recorder::default();
            for tick in 0..120 {
                recorder.add(
                    tick * tick_s * 1000,
                    &CacheInterval {
                        misses: 5 * tick_s,
                        ..CacheInterval::default()
                    },
                );
            }
            let mut timeline = recorder.finish(0);
            timeline.fit_to_ticks(tick_s as f64, f64::INFINITY);
            assert_eq!(timeline.elapsed_s(), 120.0 * tick_s as f64);
            for interval in timeline.intervals {
                assert_eq!(
                    interval.misses as f64 / interval.length_s,
                    5.0,
                    "{interval:?}"
                );
            }
        }
    }
}
