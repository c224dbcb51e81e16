//! The figures of a warm-up tell how an empty cache fills, so a gate judges only its failures, unless the user names the phase.

use super::exact::FigureGate;
use super::figures::Figure;
use cachebench_model::plan::metric::{AnyMetric, Topic};
use cachebench_model::plan::{Expectation, Load, Phase, Plan};
use cachebench_workload::tolerance::Allowance;

fn reads(phase: &Phase) -> bool {
    phase.load().is_some_and(Load::reads)
}

/// The phase whose hits or misses `metric` counts.
fn reading_phase(plan: &Plan, metric: AnyMetric) -> Option<&Phase> {
    match metric {
        AnyMetric::Phase(index, _, measure) if measure.topic() == Topic::Reads => {
            plan.phases.get(index)
        }
        _ => None,
    }
}

/// If only warm-ups read, a limit for the hit ratio can only mean them.
fn is_exempt(plan: &Plan, phase: &Phase) -> bool {
    phase.is_warm_up
        && plan
            .phases
            .iter()
            .any(|other| !other.is_warm_up && reads(other))
}

/// Whether an automatic warm-up has changed its length, so that totals of the whole run are not comparable.
pub(super) fn has_other_length(baseline: &Plan, candidate: &Plan) -> bool {
    let length = |phase: &Phase| phase.load().map(|load| load.until);
    baseline
        .phases
        .iter()
        .zip(&candidate.phases)
        .any(|(before, now)| now.lasts_until_steady && length(before) != length(now))
}

/// Whether `figure` stays out of the comparison with a baseline.
pub(super) fn skips_figure(plan: &Plan, figure: &Figure, allowances: &[Allowance]) -> bool {
    let phase = figure
        .metric
        .phase()
        .and_then(|index| plan.phases.get(index));
    phase.is_some_and(|phase| {
        let start = format!("{}.", phase.name);
        let names_it = |allowance: &Allowance| {
            allowance.name.starts_with(&start) && figure.answers_to(allowance)
        };
        let is_left_out = match reading_phase(plan, figure.metric) {
            Some(_) => is_exempt(plan, phase),
            None => phase.is_warm_up && !figure.metric.is_failure(),
        };
        is_left_out && !allowances.iter().any(names_it)
    })
}

/// The warm-ups whose hits were not judged, although a comparison or an objective has judged those of another phase.
pub fn unjudged<'a>(plan: &'a Plan, gates: &[FigureGate]) -> Vec<&'a str> {
    let expected = plan.expect.iter().flat_map(Expectation::metrics);
    let metrics = gates.iter().map(|gate| gate.figure.metric).chain(expected);
    let judged: Vec<_> = metrics
        .filter_map(|metric| Some(&reading_phase(plan, metric)?.name))
        .collect();
    let warm_ups = plan
        .phases
        .iter()
        .filter(|phase| is_exempt(plan, phase) && reads(phase));
    warm_ups
        .filter(|phase| !judged.is_empty() && !judged.contains(&&phase.name))
        .map(|phase| phase.name.as_str())
        .collect()
}
