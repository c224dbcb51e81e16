//! What the latency of batches says about a limit for single commands.
//!
//! A command alone takes at most as long as its batch, and at least its share of the batch's time. Across a
//! network, batches also multiply the throughput.

use super::expectations::holds;
use super::failed_latency;
use cachebench_model::limits;
use cachebench_model::plan::metric::{AnyMetric, Topic};
use cachebench_model::plan::{Comparison, Expectation, Plan, Side};
use cachebench_model::recording::records::{FigureKind, PhaseRecord, VariantRecord, Verdict};

/// Whether `expectation` is about a speed that batches to a distant server improve, so that meeting it proves nothing.
pub(super) fn is_flattered(expectation: &Expectation, variant: &VariantRecord) -> bool {
    expectation.metrics().any(|metric| {
        let AnyMetric::Phase(index, _, measure) = metric else {
            return false;
        };
        let mut phases = variant
            .repetitions
            .iter()
            .filter_map(|repetition| repetition.phases.get(index));
        metric.definition().kind == FigureKind::Speed
            && measure.topic() != Topic::Latency
            && phases.any(|phase| phase.batch().is_some())
    })
}

/// Whether batches have missed a limit for latency that single commands may have met, or met one that those may have missed.
pub fn is_inconclusive(
    plan: &Plan,
    expectation: &Expectation,
    variant: &VariantRecord,
    verdict: &Verdict,
) -> bool {
    if is_flattered(expectation, variant) {
        let sides = verdict.left.zip(verdict.right);
        return sides.is_some_and(|(left, right)| holds(left, expectation.comparison, right));
    }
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
    let depths = phases.clone().filter_map(PhaseRecord::batch);
    let batch_limit = limit
        * depths
            .max()
            .map_or(limits::BATCH_COMMANDS as f64, f64::from);
    let mut for_batches = expectation.clone();
    for_batches.sides[1 - side] = Side::Number(batch_limit);
    !verdict.held
        && measure.topic() == Topic::Latency
        && phases.any(|phase| phase.batched || phase.batch().is_some())
        && holds(batch, Comparison::AtMost, batch_limit)
        && failed_latency::missed(plan, &for_batches, variant).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::expectations::verdict;
    use cachebench_model::recording::fixture::zipf_read;
    use cachebench_model::recording::network::Network;
    use cachebench_workload::objectives::objective;
    use cachebench_workload::parse;

    #[test]
    fn the_throughput_of_batches_to_a_distant_server_passes_no_limit() {
        let mut recording = zipf_read();
        let plan = &parse("keys: 10\nphases: [ save, read: { name: mix } ]").unwrap();
        let variant = &mut recording.variants[0];
        variant.repetitions[0].phases[1].network = Some(Network {
            batch: Some(100),
            ..Network::default()
        });
        let judged = |text| {
            let limit = objective("", text, plan).unwrap().remove(0);
            let verdict = verdict(plan, &limit, variant);
            (
                verdict.held,
                is_inconclusive(plan, &limit, variant, &verdict),
            )
        };
        assert_eq!(
            [
                "mix.throughput > 1/s",
                "mix.throughput > 1000M/s",
                "mix.latency.p50 < 9s"
            ]
            .map(judged),
            [(false, true), (false, false), (true, false)]
        );
    }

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
