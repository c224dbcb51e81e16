//! What the expectations and objectives of a run say about a kind of failure.

use cachebench_model::plan::Side;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, Topic};
use cachebench_model::plan::{Better, Comparison, Plan};

/// Later variants take precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stance {
    /// No condition names these failures, so each of them fails a gate.
    Unexpected,
    /// A condition such as `errors > 0` asks for them, but does not say how many are too many.
    Expected,
    /// A condition such as `error_rate < 1%` judges them.
    Limited,
}

/// The measures of a phase with which a user can limit or expect those of `measure`. A limit for unanswered requests says nothing about
/// error replies, but `errors` counts both.
fn limiting(measure: PhaseMeasure) -> Vec<PhaseMeasure> {
    use PhaseMeasure::{
        Checks, Delivered, ErrorRate, Errors, FailedChecks, Lost, PeakErrors, Unanswered,
    };
    match measure {
        Errors | ErrorRate => vec![Errors, ErrorRate, PeakErrors],
        Unanswered => vec![Unanswered, Errors, ErrorRate, PeakErrors],
        Lost => vec![Lost, Delivered],
        FailedChecks => vec![FailedChecks, Checks],
        other => vec![other],
    }
}

/// What `plan` says about the failures that `metric` counts.
pub(super) fn stance(plan: &Plan, metric: AnyMetric) -> Stance {
    let metrics = match metric {
        AnyMetric::Phase(phase, part, measure) => {
            let measures = limiting(measure).into_iter();
            measures
                .map(|one| AnyMetric::Phase(phase, part, one))
                .collect()
        }
        AnyMetric::Run(_) => vec![metric],
    };
    // A check belongs to one operation, so a condition usually names that.
    let of_phase = |metric: AnyMetric| match metric {
        AnyMetric::Phase(phase, _, measure) if measure.topic() == Topic::Checks => {
            AnyMetric::Phase(phase, Part::Whole, measure)
        }
        other => other,
    };
    let stances = conditions(plan)
        .filter(|(one, ..)| metrics.contains(one) || metrics.contains(&of_phase(*one)))
        .map(|(one, comparison, _)| match bounds(one, comparison) {
            true => Stance::Limited,
            false => Stance::Expected,
        });
    stances.max().unwrap_or(Stance::Unexpected)
}

/// The lowest limit that `plan` sets for the `error_rate` of a phase.
pub(super) fn error_rate(plan: &Plan, phase: usize) -> Option<f64> {
    let rate = AnyMetric::Phase(phase, Part::Whole, PhaseMeasure::ErrorRate);
    let limits = conditions(plan).filter_map(|condition| match condition {
        (one, comparison, Side::Number(most)) if one == rate && bounds(one, comparison) => {
            Some(most)
        }
        _ => None,
    });
    limits.reduce(f64::min)
}

/// Each metric in the conditions for a variant, with the comparison as if the metric stood on the left, and the other side.
fn conditions(plan: &Plan) -> impl Iterator<Item = (AnyMetric, Comparison, Side)> {
    let readings = plan.own_expectations().flat_map(|one| {
        let [left, right] = one.sides;
        [
            (left, one.comparison, right),
            (right, mirrored(one.comparison), left),
        ]
    });
    readings.filter_map(|(side, comparison, other)| match side {
        Side::Metric(metric) => Some((metric, comparison, other)),
        Side::Number(_) => None,
    })
}

fn mirrored(comparison: Comparison) -> Comparison {
    match comparison {
        Comparison::Less => Comparison::Greater,
        Comparison::AtMost => Comparison::AtLeast,
        Comparison::AtLeast => Comparison::AtMost,
        Comparison::Greater => Comparison::Less,
        Comparison::Equal | Comparison::NotEqual => comparison,
    }
}

/// Whether the comparison keeps `metric`, on its left, from becoming ever worse.
fn bounds(metric: AnyMetric, comparison: Comparison) -> bool {
    let is_lower_better = metric.definition().better == Better::Lower;
    match comparison {
        Comparison::Less | Comparison::AtMost => is_lower_better,
        Comparison::Greater | Comparison::AtLeast => !is_lower_better,
        Comparison::Equal => true,
        Comparison::NotEqual => false,
    }
}
