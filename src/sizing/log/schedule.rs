//! Finds the writes that a job makes on a schedule, as a cache warmer does. They do not grow with the visitors, and say nothing about
//! how often their keys are read.

use super::touches::TouchCollector;
use crate::chance::ENOUGH;
use cachebench_formulas::members::{quantile, sorted};

/// A guess of the share by which the pauses of a job differ. Among random pauses, 4% are as close to their median.
const JITTER: f64 = 0.05;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Schedule {
    pub(crate) period_s: f64,
    /// Whether the job writes most keys of its pattern. Otherwise its writes are left out of the touches.
    pub(crate) covers_pattern: bool,
}

impl Schedule {
    /// The touches per second of each key of the pattern that do not grow.
    pub(crate) fn constant_per_s(self) -> f64 {
        if self.covers_pattern {
            1.0 / self.period_s
        } else {
            0.0
        }
    }

    /// Finds the job of the pattern at a place, and takes its writes out of the log if it writes only some of the keys.
    pub(super) fn extract(log: &mut TouchCollector, place: u8) -> Option<Self> {
        let writes = |log: &TouchCollector| -> Vec<(u32, f64)> {
            let writes = log.touches.iter().filter(|touch| !touch.is_read);
            let own = writes.filter(|touch| log.keys[touch.key as usize].pattern == place);
            own.map(|touch| (touch.key, touch.at)).collect()
        };
        let (period_ms, keys) = periodic_keys(writes(log))?;
        let all = (0..).zip(&log.keys).filter(|(number, key)| {
            key.pattern == place && key.touches > 0 && log.is_sampled(*number)
        });
        let covers_pattern = 2 * keys.len() > all.count();
        if !covers_pattern {
            let before = writes(log).len() as f64;
            log.touches
                .retain(|touch| touch.is_read || keys.binary_search(&touch.key).is_err());
            let left = writes(log).len() as f64 / before;
            log.patterns[usize::from(place)].keep_unread(left);
        }
        Some(Self {
            period_s: period_ms / 1000.0,
            covers_pattern,
        })
    }
}

/// Returns the period of most `writes`, which are keys with times in milliseconds, and its keys in ascending order.
fn periodic_keys(mut writes: Vec<(u32, f64)>) -> Option<(f64, Vec<u32>)> {
    writes.sort_by_key(|(key, _)| *key);
    let pairs = writes.windows(2).filter(|pair| pair[0].0 == pair[1].0);
    let pauses = sorted(pairs.clone().map(|pair| pair[1].1 - pair[0].1));
    let period_ms = quantile(&pauses, 0.5);
    let is_regular =
        |pair: &[(u32, f64)]| (pair[1].1 - pair[0].1 - period_ms).abs() < JITTER * period_ms;
    let regular = pairs.filter(|pair| is_regular(pair)).count();
    let periodic = writes
        .chunk_by(|a, b| a.0 == b.0)
        .filter(|key| key.windows(2).any(is_regular));
    let keys: Vec<u32> = periodic.clone().map(|key| key[0].0).collect();
    // The heartbeats of visitors are as regular, but keep beginning.
    let late = periodic
        .filter(|key| key[0].1 > (1.0 + JITTER) * period_ms)
        .count();
    (period_ms >= 1000.0
        && keys.len() as f64 >= ENOUGH
        && 2 * regular > pauses.len()
        && 5 * late < keys.len())
    .then_some((period_ms, keys))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::popularity::scattered;

    fn period(time: fn(u32, u32) -> u64) -> Option<f64> {
        let mut writes: Vec<_> = (0..100)
            .flat_map(|key| (0..4).map(move |round| (key, time(key, round) as f64)))
            .collect();
        writes.sort_by(|a, b| a.1.total_cmp(&b.1));
        periodic_keys(writes).map(|(period_ms, _)| period_ms)
    }

    #[test]
    fn a_job_is_told_from_random_writes_and_from_heartbeats() {
        assert_eq!(
            period(|key, round| u64::from(15_000 * round + 100 * key)),
            Some(15_000.0)
        );
        assert_eq!(
            period(|key, round| scattered(u64::from(4 * key + round)) % 60_000),
            None
        );
        assert_eq!(
            period(|key, round| u64::from(5000 * round + 400 * key)),
            None
        );
    }
}
