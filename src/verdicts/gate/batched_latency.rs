//! What the latency of batches says about a limit for single commands.
//!
//! A command alone takes at most as long as its batch, and at least its share of the batch's time.

use super::expectations::holds;
use super::failed_latency;
use cachebench_model::limits;
use cachebench_model::plan::metric::{AnyMetric, Topic};
use cachebench_model::plan::{Comparison, Expectation, Plan, Side};
use cachebench_model::recording::records::{VariantRecord, Verdict};

/// Whether batches have missed a limit for latency that single commands may have met.
pub fn is_inconclusive(
    plan: &Plan,
    expectation: &Expectation,
    variant: &VariantRecord,
    verdict: &Verdict,
) -> bool {
    let (side, batch, limit) = match expectation.comparison {
        Comparison::Less | Comparison::AtMost => (0, verdict.left, verdict.right),
        Comparison::Greater | Comparison::AtLeast => (1, verdict.right, verdict.left),
        Comparison::Equal | Comparison::NotEqual => return false,
    };
    let (Side::Metric(AnyMetric::Phase(index, _, measure)), Some(batch), Some(limit)) =
        (expectation.sides[side], batch, limit)
    else {
        return false;
    };
    let mut phases = variant
        .repetitions
        .iter()
        .filter_map(|repetition| repetition.phases.get(index));
    let depths = phases.clone().filter_map(|phase| phase.network?.batch);
    let batch_limit = limit
        * depths
            .max()
            .map_or(limits::BATCH_COMMANDS as f64, f64::from);
    let mut for_batches = expectation.clone();
    for_batches.sides[1 - side] = Side::Number(batch_limit);
    !verdict.held
        && measure.topic() == Topic::Latency
        && phases.any(|phase| phase.batched)
        && holds(batch, Comparison::AtMost, batch_limit)
        && failed_latency::missed(plan, &for_batches, variant).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::expectations::verdict;
    use cachebench_model::recording::fixture::zipf_read;
    use cachebench_workload::objectives::objective;
    use cachebench_workload::parse;

    #[test]
    fn only_a_limit_between_a_batch_and_a_share_of_it_is_inconclusive() {
        let mut recording = zipf_read();
        let plan = &parse("keys: 10\nphases: [ save, read: { name: mix } ]").unwrap();
        let variant = &mut recording.variants[0];
        let mut limit = objective("", "mix.latency.p50 < 1s", plan)
            .unwrap()
            .remove(0);
        let measured = verdict(plan, &limit, variant).left.unwrap();
        for (is_batched, factor, expected) in [
            (true, 2.0, false),
            (true, 0.5, true),
            (true, 0.01, false),
            (false, 0.5, false),
        ] {
            for phase in &mut variant.repetitions[0].phases {
                phase.batched = is_batched;
            }
            limit.sides[1] = Side::Number(measured * factor);
            let verdict = verdict(plan, &limit, variant);
            assert_eq!(
                is_inconclusive(plan, &limit, variant, &verdict),
                expected,
                "{is_batched} {factor}"
            );
        }
    }
}
