//! What the replies were: failed checks, counted values, and operations that found nothing.

use cachebench_model::plan::metric::{PhaseMeasure, Topic};
use cachebench_model::plan::{Load, Phase};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::replies::Replies;
use cachebench_model::stats::format;
use cachebench_verdicts::findings::phases;

use super::run::{Run, Variant};
use super::single::{self, Measured};
use super::subject::Subject;
use super::words::quoted;
use crate::replies;

/// With this share of nil, the latency of an operation is that of finding nothing.
const NEARLY_ALL: f64 = 0.95;
/// The section about replies has the values of further operations.
const TOLD_MAX: usize = 3;
/// Fewer replies can all be nil by chance.
const REPLIES_MIN: f64 = 20.0;

pub(super) fn tell(run: &Run<'_>) -> Vec<String> {
    let mut counted = Vec::new();
    let mut checked = Vec::new();
    let mut empty = None;
    for phase in phases::measured(run.plan) {
        for variant in &run.variants {
            for replies in replies::of_phase(variant.record, &phase.name) {
                let place = format!(
                    "{}{}{}",
                    quoted(&replies.operation),
                    run.in_phase(&phase.name),
                    run.with(&[variant.label])
                );
                if let Some(passed) = replies.passed {
                    checked.push(passed.some == passed.all);
                } else if replies.are_examined() {
                    counted.push(format!("{place} got {}.", replies::values(&replies)));
                } else if let Some(share) = hidden_nils(run, *variant, phase, &replies) {
                    let all = if share < 1.0 { "Nearly all" } else { "All" };
                    empty.get_or_insert(format!("{all} replies to {place} were nil, so its figures are those of a command that finds or does nothing. If that is intended, give it `count_replies: true`."));
                }
            }
        }
    }
    counted.truncate(TOLD_MAX);
    let passed =
        (!checked.is_empty() && !checked.contains(&false)).then(|| "All checks passed.".to_owned());
    let aborts = aborts(run).and_then(|ratio| single::values(run, &[ratio]));
    counted
        .into_iter()
        .chain(passed)
        .chain(empty)
        .chain(aborts)
        .collect()
}

/// The share of passed checks says less than how many have failed.
pub(super) fn of_checks(run: &Run<'_>, alike: &[Measured<'_>]) -> Option<String> {
    let [
        (
            Subject {
                selector: Selector::Requests(scope, PhaseMeasure::Checks),
                ..
            },
            passed,
        ),
    ] = alike
    else {
        return None;
    };
    let subject = Subject::new(run.plan, scope.metric(PhaseMeasure::FailedChecks));
    let failed = run.variants[0]
        .value(subject.selector)
        .filter(|failed| *failed > 0.0)?;
    Some(format!(
        "the {} was {} ({})",
        subject.title(),
        subject.format(failed),
        format::percent(1.0 - passed)
    ))
}

/// The abort ratio, unless it is 0 or asked for. An aborted transaction is no error, so nothing else in the answer shows it.
pub(super) fn aborts<'a>(run: &Run<'a>) -> Option<Subject<'a>> {
    let mut ratios = phases::metrics(run.recording, PhaseMeasure::AbortRatio).into_iter();
    let aborted = ratios.find(|ratio| {
        run.variants
            .iter()
            .any(|variant| variant.value(*ratio) > Some(0.0))
    })?;
    (!run.asks_for(|metric| metric.definition().topic == Topic::Transactions))
        .then(|| Subject::new(run.plan, aborted))
}

/// The share of nil among the replies, if it is nearly all, and neither expected nor plain from the hit ratio.
fn hidden_nils(
    run: &Run<'_>,
    variant: Variant<'_>,
    phase: &Phase,
    replies: &Replies,
) -> Option<f64> {
    let is_written = |load: &&Load| load.recorded.is_none() && run.plan.key_traffic.is_none();
    let operation = phase
        .load()
        .filter(is_written)?
        .operations
        .iter()
        .find(|one| one.name == replies.operation)?;
    let scope = Scope::phase(&phase.name);
    let all: f64 = scope
        .phases(&variant.record.repetitions)
        .filter_map(|one| Some(*one.operations_by_kind.get(&operation.name)? as f64))
        .sum();
    let hit_ratio = variant.value(scope.metric(PhaseMeasure::HitRatio));
    let is_known = operation.effect.may_miss()
        && (operation.follow.is_some() || hit_ratio.is_some_and(|ratio| ratio <= 1.0 - NEARLY_ALL));
    Some(replies.nil as f64 / all)
        .filter(|share| *share >= NEARLY_ALL && all >= REPLIES_MIN && !is_known)
}
