//! What a server counts when a key is missing. A lookup may be repeated before the key is stored, and some keys are stored without one.

use crate::log::Log;
use crate::log::costs::Costs;
use crate::sample::capture::Capture;
use crate::sample::watch::record::{Lookups, Watch};

#[derive(Debug, Clone)]
pub(crate) struct MissCosts {
    /// For each pattern of the watch, the misses for each key that has to be stored.
    pub(super) misses: Vec<f64>,
    /// The share of these misses that would be no lookups at all if the key was there. Only a log shows it.
    pub(super) extra_lookups: Option<f64>,
}

impl MissCosts {
    pub(super) fn of_log(watch: &Watch, log: &Log) -> Self {
        let misses = |name: &String| {
            let pattern = log.patterns.iter().find(|pattern| pattern.name == *name);
            pattern.map_or(1.0, |pattern| {
                log.costs(pattern).misses * pattern.habits.usage().reads
            })
        };
        let costs = log.patterns.iter().map(|pattern| log.costs(pattern));
        let [repeated, further] = [
            |costs: Costs| costs.more_lookups,
            |costs: Costs| costs.more_further,
        ]
        .map(|more| {
            costs
                .clone()
                .map(|costs| costs.missing_per_s * more(costs))
                .sum::<f64>()
        });
        let read_back = log.per_s(
            log.patterns
                .iter()
                .map(|pattern| pattern.habits.read_back_in_refills())
                .sum(),
        );
        let extra = repeated
            + if read_back > 0.0 {
                further.max(read_back)
            } else {
                further
            };
        let all: f64 = costs.map(|costs| costs.missing_per_s * costs.misses).sum();
        Self {
            misses: watch.patterns.iter().map(misses).collect(),
            extra_lookups: (all > 0.0).then(|| extra / all),
        }
    }

    /// Sets that take less memory than the other keys are taken to be indexes of these, which are written without a lookup.
    pub(super) fn of_sample(watch: &Watch, capture: &Capture) -> Self {
        let is_set = |pattern: &String| {
            capture
                .kinds
                .get(pattern)
                .is_some_and(|kind| kind.value_type == "set")
        };
        let bytes = |of_sets: bool| {
            let keys = capture
                .sample
                .sampled
                .iter()
                .filter(|key| is_set(&key.pattern) == of_sets);
            keys.map(|key| key.memory_bytes as f64).sum::<f64>()
        };
        let are_indexes = bytes(true) < bytes(false);
        Self {
            misses: watch
                .patterns
                .iter()
                .map(|pattern| f64::from(!(are_indexes && is_set(pattern))))
                .collect(),
            extra_lookups: None,
        }
    }
}

/// How many misses come with each refill, of which there are so many per second.
///
/// Repeated lookups rise and fall with the stored keys from poll to poll, and lookups that store nothing with all traffic. A linear
/// regression of the misses on the stored keys and on the hits tells them apart.
pub(super) fn misses_per_refill(polls: &[Lookups], refills_per_s: f64) -> f64 {
    let rates = Vec::from_iter(
        polls
            .iter()
            .map(|poll| [poll.stored, poll.hits, poll.misses].map(|count| count / poll.seconds)),
    );
    let means = [0, 1, 2]
        .map(|figure| rates.iter().map(|rate| rate[figure]).sum::<f64>() / rates.len() as f64);
    let moment = |a: usize, b: usize| {
        rates
            .iter()
            .map(|rate| (rate[a] - means[a]) * (rate[b] - means[b]))
            .sum::<f64>()
    };
    let determinant = moment(0, 0) * moment(1, 1) - moment(0, 1).powi(2);
    let [per_store, per_hit] = [(0, 1), (1, 0)].map(|(own, other)| {
        (moment(own, 2) * moment(other, other) - moment(other, 2) * moment(0, 1)) / determinant
    });
    (per_store * means[0] / refills_per_s - per_hit.max(0.0)).max(1.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_lookups_are_told_from_lookups_that_store_nothing() {
        let found = |misses: fn(f64, f64) -> f64| {
            let polls = (0..35).map(|poll| (f64::from(98 + poll % 5), f64::from(397 + poll % 7)));
            let polls = polls.map(|(stored, hits)| Lookups {
                seconds: 1.0,
                hits,
                misses: misses(stored, hits),
                stored,
            });
            (100.0 * misses_per_refill(&Vec::from_iter(polls), 100.0)).round()
        };
        assert_eq!(found(|stored, _| 2.0 * stored), 200.0);
        assert_eq!(found(|stored, _| stored + 100.0), 100.0);
        assert_eq!(found(|stored, hits| stored + (stored + hits) / 5.0), 100.0);
    }
}
