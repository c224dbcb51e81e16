//! What the latency of batches says about a limit for single commands.
//!
//! A command alone takes at most as long as its batch, and at least its share of the batch's time. Across a
//! network, batches also multiply the throughput, at most by their depth.

use super::expectations::holds;
use super::failed_latency;
use cachebench_model::limits;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, Topic};
use cachebench_model::plan::{Comparison, Expectation, Plan, Side};
use cachebench_model::recording::records::{FigureKind, PhaseRecord, VariantRecord, Verdict};

/// The deepest batch that the phase `index` has sent to a distant server.
fn depth(variant: &VariantRecord, index: usize) -> Option<u32> {
    records(variant, index).filter_map(PhaseRecord::batch).max()
}

/// The records of one phase in all repetitions.
fn records(variant: &VariantRecord, index: usize) -> impl Iterator<Item = &PhaseRecord> {
    let repetitions = variant.repetitions.iter();
    repetitions.filter_map(move |one| one.phases.get(index))
}

/// Whether `expectation`, whose sides have these `values`, may only be met because batches to a distant server improve a speed.
pub(super) fn is_flattered(
    expectation: &Expectation,
    variant: &VariantRecord,
    values: [Option<f64>; 2],
) -> bool {
    // The lowest and the highest value that each side can have with single commands.
    let range = |side: usize| {
        let value = values[side]?;
        let Side::Metric(metric @ AnyMetric::Phase(index, _, measure)) = expectation.sides[side]
        else {
            return Some([value; 2]);
        };
        let is_improved =
            metric.definition().kind == FigureKind::Speed && measure.topic() != Topic::Latency;
        match depth(variant, index) {
            Some(depth) if measure == PhaseMeasure::Throughput => {
                Some([value / f64::from(depth), value])
            }
            Some(_) if is_improved => None,
            _ => Some([value; 2]),
        }
    };
    let (Some(lefts), Some(rights)) = (range(0), range(1)) else {
        return true;
    };
    let fails_with = |left| {
        rights
            .iter()
            .any(|right| !holds(left, expectation.comparison, *right))
    };
    lefts.into_iter().any(fails_with)
}

/// Whether batches have missed a limit for latency that single commands may have met, or met one that those may have missed.
pub(crate) fn is_inconclusive(
    plan: &Plan,
    expectation: &Expectation,
    variant: &VariantRecord,
    verdict: &Verdict,
) -> bool {
    let sides = verdict.left.zip(verdict.right);
    if sides.is_some_and(|(left, right)| holds(left, expectation.comparison, right))
        && is_flattered(expectation, variant, [verdict.left, verdict.right])
    {
        return true;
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
    let batch_limit =
        limit * depth(variant, index).map_or(limits::BATCH_COMMANDS as f64, f64::from);
    let mut for_batches = expectation.clone();
    for_batches.sides[1 - side] = Side::Number(batch_limit);
    !verdict.held
        && measure.topic() == Topic::Latency
        && records(variant, index).any(|phase| phase.batched || phase.batch().is_some())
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
    fn the_throughput_of_batches_to_a_distant_server_passes_only_limits_that_single_commands_meet()
    {
        let mut recording = zipf_read();
        let plan = &parse("keys: 10\nphases: [ save, read: { name: mix } ]").unwrap();
        let variant = &mut recording.variants[0];
        variant.repetitions[0].phases[1].network = Some(Network {
            batch: Some(100),
            ..Network::default()
        });
        let judged = |text: &str| {
            let limit = objective("", text, plan.first()).unwrap().remove(0);
            verdict(plan.first(), &limit, variant)
        };
        let batched = judged("mix.throughput > 1/s").left.unwrap();
        let outcomes = [0.009, 0.011, 1.1].map(|share| {
            let text = format!("mix.throughput > {:.0}/s", share * batched);
            let limit = objective("", &text, plan.first()).unwrap().remove(0);
            let verdict = judged(&text);
            (
                verdict.held,
                is_inconclusive(plan.first(), &limit, variant, &verdict),
            )
        });
        assert_eq!(outcomes, [(true, false), (false, true), (false, false)]);
        assert!(judged("mix.latency.p50 < 9s").held);
        assert!(!judged("mix.bytes_sent_per_second > 1b").held);
    }

    #[test]
    fn only_a_limit_between_a_batch_and_a_share_of_it_is_inconclusive() {
        let mut recording = zipf_read();
        let plan = &parse("keys: 10\nphases: [ save, read: { name: mix } ]").unwrap();
        let variant = &mut recording.variants[0];
        let mut limit = objective("", "mix.latency.p50 < 1s", plan.first())
            .unwrap()
            .remove(0);
        let measured = verdict(plan.first(), &limit, variant).left.unwrap();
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
            let verdict = verdict(plan.first(), &limit, variant);
            assert_eq!(
                is_inconclusive(plan.first(), &limit, variant, &verdict),
                expected,
                "{is_batched} {factor}"
            );
        }
    }
}
