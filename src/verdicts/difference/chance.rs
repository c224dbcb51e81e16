//! How much a metric can differ between two runs or variants without a cause in the server.

use super::Evidence;
use crate::problems::failures::REFUSALS;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::{FigureKind, PhaseMeasure, RunMeasure, Topic};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::pauses::{single_pause_s, usual_p99_s};
use cachebench_model::recording::records::VariantRecord;
use cachebench_model::recording::steady_state::Relation;
use cachebench_model::stats::{Summary, welch};

/// A verdict rests on many metrics and variants, so the usual 95% would find a difference between equal ones too often.
pub(crate) const LEVEL: f64 = 0.99;

/// The counting errors by which two results can differ if both got the same requests. The true error is smaller then, so that this is
/// at least two of those.
pub(super) const ERRORS_WITH_SAME_REQUESTS: f64 = 1.5;
/// The same for runs with other seeds, or on a server that makes its own random choices.
pub(crate) const ERRORS_BETWEEN_RUNS: f64 = 4.0;

/// Without repetitions, values differ by more than chance from these factors on.
const TIME_FACTOR: f64 = 2.0;
const RATE_FACTOR: f64 = 1.5;
const AMOUNT_FACTOR: f64 = 1.05;
/// The time to a goal does not depend on speed, but is known only to an interval of the timeline.
const GOAL_FACTOR: f64 = 1.2;
/// A computed steady state is about as exact as a measurement of so many reads, however long its phase is.
const COMPUTED_READS: f64 = 50_000.0;

/// Failed requests are fast and are no misses, so with more than this share of them a variant looks better than it is.
const FAILED_MAX: f64 = 0.01;

/// The values of a metric in two variants of one run, and the evidence for their difference. `None` if one lacks the metric.
pub fn of_variants(
    metric: Selector<'_>,
    variants: [&VariantRecord; 2],
) -> Option<([f64; 2], Evidence)> {
    let summaries = [metric.summary(variants[0])?, metric.summary(variants[1])?];
    let values = summaries.map(|summary| summary.mean);
    let evidence = Evidence::Runs {
        variation: 0.0,
        interval: interval(&summaries),
        chance: if are_apart(metric, variants, &summaries) {
            wide_margin(metric, variants, values, ERRORS_WITH_SAME_REQUESTS)
        } else {
            f64::INFINITY
        },
    };
    Some((values, evidence))
}

/// The confidence interval of the difference. Repetitions that are all equal say nothing about chance.
pub(super) fn interval([first, other]: &[Summary; 2]) -> Option<(f64, f64)> {
    if first.standard_deviation + other.standard_deviation == 0.0 {
        return None;
    }
    welch::difference_interval(first, other, LEVEL)
}

/// Whether each repetition of one variant lies beyond all of the other, and not only because of a single pause.
pub(super) fn are_apart(
    metric: Selector<'_>,
    [one, other]: [&VariantRecord; 2],
    [a, b]: &[Summary; 2],
) -> bool {
    (a.max < b.min || b.max < a.min)
        && deciding_pause_s(metric, one, other).is_none()
        && deciding_pause_s(metric, other, one).is_none()
}

/// The largest difference that chance explains between two single `values`. A share may differ by so many counting `errors`.
pub(super) fn wide_margin(
    metric: Selector<'_>,
    variants: [&VariantRecord; 2],
    values: [f64; 2],
    errors: f64,
) -> f64 {
    let definition = metric.definition();
    let factor = match definition.unit {
        Unit::Share => return errors * counting_error(metric, variants, values).unwrap_or(0.0),
        Unit::Seconds if matches!(metric, Selector::Requests(_, measure) if measure.goal().is_some()) => {
            GOAL_FACTOR
        }
        Unit::Seconds => TIME_FACTOR,
        Unit::Rate => RATE_FACTOR,
        Unit::Count if definition.kind == FigureKind::Speed => RATE_FACTOR,
        Unit::Bytes | Unit::Count => AMOUNT_FACTOR,
    };
    (factor - 1.0) * values[0].min(values[1])
}

/// The standard error of the difference between two shares or counts, if requests and keys were independent. `None` for other units.
pub(super) fn counting_error(
    metric: Selector<'_>,
    variants: [&VariantRecord; 2],
    values: [f64; 2],
) -> Option<f64> {
    let variance: f64 = match metric.definition().unit {
        Unit::Share => {
            let [one, other] = variants.map(|variant| trials(metric, variant));
            let of_share = |share: f64| share * (1.0 - share) / one.min(other).max(1.0);
            values.into_iter().map(of_share).sum()
        }
        Unit::Count => values.into_iter().sum(),
        Unit::Bytes | Unit::Seconds | Unit::Rate => return None,
    };
    Some(variance.max(0.0).sqrt())
}

/// Returns the number of reads, requests or keys in a repetition, of which the metric is a share.
fn trials(metric: Selector<'_>, variant: &VariantRecord) -> f64 {
    let value = |selector: Selector<'_>| selector.value(variant).unwrap_or(0.0);
    match metric {
        Selector::Requests(_, PhaseMeasure::HitRatio)
            if variant
                .steady_state()
                .is_some_and(|(_, state)| state.relation == Relation::Computed) =>
        {
            COMPUTED_READS
        }
        Selector::Requests(scope, PhaseMeasure::HitRatio) => {
            value(scope.metric(PhaseMeasure::Hits)) + value(scope.metric(PhaseMeasure::Misses))
        }
        Selector::Requests(scope, _) => value(scope.metric(PhaseMeasure::Operations)),
        Selector::Run(RunMeasure::GroupSurvival(group)) => {
            let mut records = variant.repetitions.iter();
            let keys = records.find_map(|one| one.survival.as_ref()?.groups.get(group));
            keys.map_or(0.0, |keys| keys.written as f64 + keys.refused as f64)
        }
        Selector::Run(_) => value(Selector::Run(RunMeasure::Survivors)),
    }
}

/// The length of a single pause in `paused`, if it is all that makes its speed clearly worse than that of `other`. A pause of the
/// machine could have hit either.
pub(crate) fn deciding_pause_s(
    metric: Selector<'_>,
    paused: &VariantRecord,
    other: &VariantRecord,
) -> Option<f64> {
    let (phase, Selector::Requests(scope, measure)) = (metric.phase()?, metric) else {
        return None;
    };
    let (own, others) = (metric.value(paused)?, metric.value(other)?);
    let pause_s = single_pause_s(paused, phase)?;
    let is_explained = match measure {
        PhaseMeasure::Throughput | PhaseMeasure::Operations => {
            let elapsed_s = scope.phases(&paused.repetitions).next()?.elapsed_s;
            others > RATE_FACTOR * own
                && others * (elapsed_s - pause_s) <= RATE_FACTOR * own * elapsed_s
        }
        _ if measure.topic() == Topic::Latency => {
            own > TIME_FACTOR * others
                && usual_p99_s(paused, phase)? <= TIME_FACTOR * usual_p99_s(other, phase)?
        }
        _ => false,
    };
    is_explained.then_some(pause_s)
}

/// Returns the number of refused writes per repetition. Those of a warm-up count, because they decide what the cache holds.
pub fn refused_writes(variant: &VariantRecord) -> f64 {
    let errors = variant.phases().flat_map(|phase| &phase.errors);
    let refused = errors.filter(|(kind, _)| REFUSALS.contains(&kind.as_str()));
    refused.map(|(_, count)| *count as f64).sum::<f64>() / variant.repetitions.len().max(1) as f64
}

/// Whether the metric counts failures, or says how clients got over them.
pub(crate) fn is_of_faults(metric: Selector<'_>) -> bool {
    let definition = metric.definition();
    match definition.topic {
        Topic::Requests => definition.kind == FigureKind::Errors,
        Topic::Values | Topic::Recovery | Topic::Duplicates | Topic::ReadBack => true,
        _ => false,
    }
}

/// Whether errors make `metric` look better than it is. With events, failed requests are the result, and are told with it.
pub(crate) fn is_flattered(metric: Selector<'_>, variant: &VariantRecord) -> bool {
    let scope = metric.phase().map_or(Scope::ALL, Scope::phase);
    let value = |measure| scope.metric(measure).value(variant).unwrap_or(0.0);
    // An application hides the errors of its cache from its users.
    let failed = value(PhaseMeasure::ErrorRate)
        .max(value(PhaseMeasure::CacheErrors) / value(PhaseMeasure::Operations).max(1.0));
    let has_events = variant.repetitions.iter().any(|one| !one.events.is_empty());
    let has_failed = !has_events && failed > FAILED_MAX;
    !is_of_faults(metric) && (refused_writes(variant) > 0.0 || has_failed)
}
