//! Reads a sample without idle times, as from a server with an LFU policy or without OBJECT. It still shows how many keys of each
//! pattern are stored, and the server has counted how fast they are replaced.

use super::evidence::{Known, Sources};
use super::reading::Reader;
use cachebench_formulas::day::DAY_S;
use cachebench_formulas::effects::Rates;
use cachebench_formulas::grid::Grid;
use cachebench_formulas::rows::Row;

/// A figure that was divided among the patterns by a guess weighs as much as a count of this size, whose error is a tenth.
const GUESSED_COUNT: f64 = 100.0;

impl Sources<'_> {
    /// Whether the sample tells when its keys were last read. A policy that also evicts recently used keys thins out the long idle
    /// times, which would look like a longer tail of rare keys, so a log and the counters are the better source there.
    pub(crate) fn has_idle_times(&self) -> bool {
        let counted = self
            .capture
            .filter(|capture| capture.has_counters() && self.log.is_some());
        let evicts = counted
            .and_then(|capture| capture.activity.as_ref())
            .is_some_and(|activity| activity.evicted_per_s > 0.0);
        let mut keys = self
            .capture
            .iter()
            .flat_map(|capture| &capture.sample.sampled);
        keys.any(|key| key.idle_s.is_some())
            && !self
                .policy()
                .is_some_and(|policy| policy.ignores_reads() || evicts && policy.differs_from_lru())
    }

    /// The mean time for which a key stays stored, by Little's law, if counters have to stand in for idle times.
    pub(crate) fn residence_s(&self) -> Option<f64> {
        let capture = self
            .capture
            .filter(|capture| capture.has_counters() && !self.has_idle_times())?;
        let activity = capture.activity.as_ref()?;
        let stored_per_s =
            activity.evicted_per_s + activity.expired_per_s + self.new_keys() / activity.seconds;
        let longest_s = activity.uptime_s.map_or(DAY_S, |seconds| seconds as f64);
        Some(
            (capture.sample.keys as f64 / stored_per_s.max(f64::MIN_POSITIVE))
                .min(longest_s)
                .max(1.0),
        )
    }
}

impl Reader<'_> {
    /// Returns what the counters say about the popularity of a pattern, in a cache with about this `age`.
    pub(crate) fn counted_rows(&self, pattern: &Known<'_>, grid: &Grid, age: f64) -> Vec<Row> {
        let row = |value: f64, count: f64, per_key: &dyn Fn(Rates) -> f64| {
            (value > 0.0).then(|| Row {
                observed: count,
                per_key: grid
                    .classes
                    .iter()
                    .map(|class| per_key(*class) * count / value)
                    .collect(),
                shows_popularity: true,
            })
        };
        let sampled = pattern.keys * self.sources.sampled_share();
        let keys = row(pattern.keys, sampled, &|class| grid.effect(class, age).keys);
        let turnover = |pattern: &Known<'_>| pattern.keys / pattern.usage.ttl_s.min(age);
        let share = turnover(pattern) / self.patterns.iter().map(turnover).sum::<f64>();
        let (misses_per_s, count) = match self.log {
            Some(log) => self
                .logged_misses(pattern)
                .map_or((0.0, 0.0), |misses| (misses, misses * log.seconds)),
            None => (
                share * self.today.misses_per_s().unwrap_or(0.0),
                GUESSED_COUNT,
            ),
        };
        let misses = row(misses_per_s, count, &|class| {
            grid.effect(class, age).misses_per_s
        });
        let reads = row(share * self.today.reads_per_s, GUESSED_COUNT, &|class| {
            class.touches + class.deaths
        });
        [keys, misses, reads.filter(|_| self.log.is_none())]
            .into_iter()
            .flatten()
            .collect()
    }
}
