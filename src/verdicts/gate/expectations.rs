//! Evaluates the expectations of a workload, such as `read.hit_ratio > 90%`.

use crate::problems::{self, Problem, warmth};
use crate::verdict::Passage;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::Side;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, Topic};
use cachebench_model::plan::{Comparison, Expectation, Plan};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Recording, VariantRecord, Verdict};
use cachebench_model::recording::warm_start::HitRange;

/// Relative difference up to which two numbers count as equal, because sums have rounding errors.
const TOLERANCE: f64 = 1e-9;

/// Evaluates all expectations of `recording`.
pub fn judge(recording: &mut Recording) {
    recording.expectations = verdicts(&recording.experiment, &recording.variants);
    withdraw_unknown(recording);
}

/// Marks the expectations as not met whose metrics a problem has spoiled. Call this whenever a recording has gained problems.
pub fn withdraw_unknown(recording: &mut Recording) {
    for index in 0..recording.expectations.len() {
        recording.expectations[index].held &=
            spoiler(recording, &recording.expectations[index]).is_none();
    }
}

/// Returns the problem that keeps the expectation of `verdict` from being met, although its measured values compare as it asks.
pub fn spoiler<'a>(recording: &'a Recording, verdict: &Verdict) -> Option<Problem<'a>> {
    let (expectation, variant) = origin(recording, verdict)?;
    let plan = recording.first_plan();
    let measured = [verdict.left?, verdict.right?];
    if !holds(measured[0], expectation.comparison, measured[1]) {
        return None;
    }
    let metrics = expectation
        .sides
        .map(|side| Selector::of(plan, side.metric()?));
    let [left, right] = [0, 1].map(|side| {
        metrics[side]
            .and_then(|metric| warmth::worse_when_warm(variant, metric))
            .unwrap_or(measured[side])
    });
    let index = recording.experiment.index_of(&variant.label)?;
    if !holds(left, expectation.comparison, right)
        && let Some(not_warm) = warmth::problem((index, variant))
    {
        return Some(not_warm);
    }
    metrics
        .into_iter()
        .flatten()
        .find_map(|metric| problems::spoiler(recording, variant, metric))
}

/// An expectation that was not met is inconclusive if another run might meet it.
pub fn passage(recording: &Recording, verdict: &Verdict) -> Passage {
    if verdict.held {
        return Passage::Passed;
    }
    let is_spoiled = matches!(spoiler(recording, verdict), Some(Problem::Warned { .. }));
    Passage::failed_unless(
        is_spoiled || recording.is_inconclusive(verdict) || is_of_batches(recording, verdict),
    )
}

/// Returns for each expectation and variant whether the expectation is met, in the order of the workload.
#[must_use]
pub fn verdicts(experiment: &Experiment, variants: &[VariantRecord]) -> Vec<Verdict> {
    let most = experiment.plans().map(|plan| plan.expect.len()).max();
    let rows = (0..most.unwrap_or(0)).flat_map(|index| {
        let listed = experiment.expected_in(index).into_iter();
        listed.filter_map(move |variant| {
            let plan = experiment.plan(variant);
            Some(verdict(plan, &plan.expect[index], variants.get(variant)?))
        })
    });
    rows.collect()
}

pub fn verdict(plan: &Plan, expectation: &Expectation, variant: &VariantRecord) -> Verdict {
    let side = |side| match side {
        Side::Number(number) => Some(number),
        Side::Metric(metric) => Selector::of(plan, metric)?
            .value(variant)
            .filter(|value| value.is_finite()),
    };
    let [mut left, mut right] = expectation.sides.map(side);
    // An eviction age that is only known to be above a bound can still be high enough.
    let bound = |side| match side {
        Side::Metric(metric) => Selector::of(plan, metric)?.lower_bound(variant),
        Side::Number(_) => None,
    };
    let is_met = |left: Option<f64>, right: Option<f64>| {
        left.zip(right)
            .is_some_and(|(left, right)| holds(left, expectation.comparison, right))
    };
    let [left_bound, right_bound] = expectation.sides.map(bound);
    match expectation.comparison {
        Comparison::AtLeast | Comparison::Greater if is_met(left_bound, right) => {
            left = left.or(left_bound)
        }
        Comparison::AtMost | Comparison::Less if is_met(left, right_bound) => {
            right = right.or(right_bound)
        }
        _ => {}
    }
    let held = is_met(left, right);
    let held = held && super::failed_latency::missed(plan, expectation, variant).is_none();
    let held = held && slowest_recovery(plan, expectation, variant).is_none();
    let held = held && open_range(plan, expectation, variant).is_none();
    let held = held && !super::batched_latency::is_flattered(expectation, variant, [left, right]);
    Verdict {
        text: expectation.text.clone(),
        variant: variant.label.clone(),
        left,
        right,
        held,
    }
}

/// Each outage must meet a limit for the recovery, and not only their mean. Returns the longest recovery if it misses that limit.
pub fn slowest_recovery(
    plan: &Plan,
    expectation: &Expectation,
    variant: &VariantRecord,
) -> Option<f64> {
    let [Side::Metric(metric), Side::Number(limit)] = expectation.sides else {
        return None;
    };
    let is_limit = metric.definition().topic == Topic::Recovery
        && matches!(
            expectation.comparison,
            Comparison::Less | Comparison::AtMost
        );
    if !is_limit {
        return None;
    }
    let selector = Selector::of(plan, metric)?;
    let times = variant
        .repetitions
        .iter()
        .filter_map(|repetition| selector.of_repetition(repetition));
    times
        .reduce(f64::max)
        .filter(|slowest| !holds(*slowest, expectation.comparison, limit))
}

/// Whether the expectation of `verdict` was missed only by whole batches, which says nothing about single commands.
pub fn is_of_batches(recording: &Recording, verdict: &Verdict) -> bool {
    origin(recording, verdict).is_some_and(|(expectation, variant)| {
        super::batched_latency::is_inconclusive(
            recording.first_plan(),
            expectation,
            variant,
            verdict,
        )
    })
}

/// The expectation that a verdict is about, and the variant on which it was checked.
pub fn origin<'a>(
    recording: &'a Recording,
    verdict: &Verdict,
) -> Option<(&'a Expectation, &'a VariantRecord)> {
    let variant = recording
        .variants
        .iter()
        .find(|variant| variant.label == verdict.variant)?;
    let mut expected = recording.plan_of(&variant.label).expect.iter();
    Some((
        expected.find(|expectation| expectation.text == verdict.text)?,
        variant,
    ))
}

/// Whether `expectation` is about the time until a goal that `variant` never reached. A verdict cannot store an infinite time.
pub fn has_missed_goal(plan: &Plan, expectation: &Expectation, variant: &VariantRecord) -> bool {
    let has_goal = |metric: &AnyMetric| matches!(metric, AnyMetric::Phase(_, _, measure) if measure.goal().is_some());
    let mut times = expectation
        .metrics()
        .filter(has_goal)
        .filter_map(|metric| Selector::of(plan, metric)?.value(variant));
    times.any(f64::is_infinite)
}

/// Returns the range of a hit ratio if the replayed log is too short to tell whether it meets `expectation`.
pub fn open_range(
    plan: &Plan,
    expectation: &Expectation,
    variant: &VariantRecord,
) -> Option<HitRange> {
    let phase = expectation.metrics().find_map(|metric| match metric {
        AnyMetric::Phase(index, Part::Whole, PhaseMeasure::HitRatio) => plan.phases.get(index),
        _ => None,
    })?;
    let range = variant.hit_ranges(|name| name == phase.name)?.deciding;
    let holds_at = |ratio| match expectation.sides {
        [Side::Metric(_), Side::Number(limit)] => Some(holds(ratio, expectation.comparison, limit)),
        [Side::Number(limit), Side::Metric(_)] => Some(holds(limit, expectation.comparison, ratio)),
        _ => None,
    };
    (!range.is_precise() && holds_at(range.low) != holds_at(range.high)).then_some(range)
}

pub fn holds(left: f64, comparison: Comparison, right: f64) -> bool {
    let equal = (left - right).abs() <= TOLERANCE * right.abs().max(1.0);
    match comparison {
        Comparison::Less => left < right && !equal,
        Comparison::AtMost => left <= right || equal,
        Comparison::Equal => equal,
        Comparison::NotEqual => !equal,
        Comparison::AtLeast => left >= right || equal,
        Comparison::Greater => left > right && !equal,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::metric::RunMeasure;

    #[test]
    fn equal_servers_have_no_difference_in_any_metric() {
        let (left, right) = (0.1 + 0.2, 0.3);
        let held = [
            Comparison::Less,
            Comparison::AtMost,
            Comparison::Equal,
            Comparison::NotEqual,
            Comparison::AtLeast,
            Comparison::Greater,
        ]
        .map(|comparison| holds(left, comparison, right));
        assert_eq!(held, [false, true, true, false, true, false]);
    }

    #[test]
    fn keys_that_cannot_be_read_count_as_lost() {
        let mut variant = cachebench_model::recording::fixture::zipf_read()
            .variants
            .remove(0);
        variant.repetitions.truncate(1);
        variant.repetitions[0].read_back =
            Some(cachebench_model::recording::records::ReadBackRecord {
                keys: 10,
                kept: 6,
                lost: 1,
                unread: 3,
                ..Default::default()
            });
        let plan = cachebench_model::recording::fixture::zipf_read()
            .first_plan()
            .clone();
        assert_eq!(
            Selector::of(&plan, AnyMetric::Run(RunMeasure::LostWrites))
                .unwrap()
                .value(&variant),
            Some(4.0)
        );
    }
}
