//! Shortens the earlier tests of a suite where they only prepare the servers for a later one. Otherwise each launch would take as long as
//! the whole workload on three servers, one after the other.

use std::collections::BTreeMap;

use cachebench_model::plan::{Load, Phase, PhaseEnd, Plan, Rate, Ttl};
use cachebench_model::recording::records::PhaseRecord;

/// A phase that takes less time is run as written.
const LENGTH_MIN_S: f64 = 0.1;
/// This many requests for each key reach 99 % of the keys, if all are equally likely.
const REQUESTS_PER_KEY: u64 = 5;
/// Collections need requests to grow, however few their keys are.
const REQUESTS_MIN: u64 = 20_000;
const PIPELINE: std::ops::RangeInclusive<u32> = 32..=1000;

pub(super) const NOTE: &str = "To prepare the servers for a later test, the long tests before it were sent through one pipeline, with at most \
    5 requests for each key, or 20,000. To run them as written, time one test alone with --phase.";

/// Returns the number of requests for each of the `tests` that can be shortened. `records` are those of a whole run.
pub(super) fn shortened(
    plan: &Plan,
    tests: impl Iterator<Item = usize>,
    records: &[PhaseRecord],
) -> BTreeMap<usize, u64> {
    let requests = |index: usize| {
        let load = plan.phases.get(index)?.load()?;
        let record = records.get(index)?;
        // With these, the keys that are left depend on the time or on the connections.
        let is_plain = load.recorded.is_none()
            && load.ttl == Ttl::None
            && !load.has_sequences()
            && !load.operations.iter().any(|operation| operation.blocks())
            && plan.together_with(index).len() == 1
            && plan.search(&record.name).is_none()
            && plan.events.iter().all(|event| event.phase != index);
        let keys = load.keys.end.saturating_sub(load.keys.start);
        let most = keys.saturating_mul(REQUESTS_PER_KEY).max(REQUESTS_MIN);
        let written = load
            .until
            .count()
            .unwrap_or(u64::MAX)
            .min(record.operations);
        (is_plain && record.elapsed_s >= LENGTH_MIN_S).then_some((index, written.clamp(1, most)))
    };
    tests.filter_map(requests).collect()
}

/// `phase` as a closed loop of this many `requests`.
pub(super) fn with_requests(phase: &Phase, requests: u64) -> Phase {
    let mut phase = phase.clone();
    if let Some(load) = phase.load_mut() {
        *load = Load {
            clients: 1,
            pipeline: load
                .clients
                .saturating_mul(load.pipeline)
                .clamp(*PIPELINE.start(), *PIPELINE.end()),
            pace: Rate::Closed,
            until: PhaseEnd::Count(requests),
            ..load.clone()
        };
    }
    phase
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_tests_without_ttls_are_shortened() {
        let plan = cachebench_workload::parse(
            "keys: 10000\nphases:
  - mix: { name: long, operations: set, for: 9s }
  - mix: { name: paced, operations: set, for: 9s, rate: 10/s }
  - mix: { name: short, operations: set, count: 9 }
  - mix: { name: expiring, operations: set, for: 9s, ttl: 1s }",
        )
        .unwrap();
        let records = [(9.0, 900_000), (9.0, 90), (0.01, 9), (9.0, 900_000)].map(
            |(elapsed_s, operations)| PhaseRecord {
                elapsed_s,
                operations,
                ..PhaseRecord::default()
            },
        );
        assert_eq!(
            shortened(plan.first(), 0..4, &records),
            [(0, 50_000), (1, 90)].into()
        );
    }
}
