//! What the replies were: failed checks, counted values, and operations that found nothing.

use cachebench_model::plan::metric::{PhaseMeasure, Topic};
use cachebench_model::plan::{Load, Phase};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::replies::Replies;

use super::draft::Draft;
use super::run::{Run, Variant};
use super::words::quoted;
use super::{phases, ranking};
use crate::replies;

/// With this share of nil, the latency of an operation is that of finding nothing.
const NEARLY_ALL: f64 = 0.95;
/// The section about replies has the values of further operations.
const TOLD_MAX: usize = 3;
/// Fewer replies can all be nil by chance.
const REPLIES_MIN: f64 = 20.0;

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let (mut counted, mut empty) = (Vec::new(), Vec::new());
    for phase in phases::measured(run.plan) {
        for variant in &run.variants {
            for one in replies::of_phase(variant.record, &phase.name) {
                let place = format!(
                    "{}{}{}",
                    quoted(&one.operation),
                    run.in_phase(&phase.name),
                    run.with(&[variant.label])
                );
                empty.extend(
                    hidden_nils(run, *variant, phase, &one).map(|share| (share, place.clone())),
                );
                counted.extend(one.are_examined().then_some((one, place, phase, *variant)));
            }
        }
    }
    let failed = |one: &Replies| {
        one.passed
            .map(|passed| passed.all.saturating_sub(passed.some))
    };
    for (one, place, ..) in counted
        .iter()
        .filter(|(one, ..)| one.passed.is_none())
        .take(TOLD_MAX)
    {
        draft.say(format!("{place} got {}.", replies::values(one)));
    }
    if let Some((one, _, phase, variant)) = counted.iter().max_by_key(|(one, ..)| failed(one)) {
        match failed(one) {
            Some(0) => draft.say("All checks passed.".to_owned()),
            Some(_) => {
                let subject = run.subject(phase, PhaseMeasure::FailedChecks);
                let is_told = draft
                    .series
                    .iter()
                    .any(|series| series.metric == subject.metric);
                if let Some(count) = variant.value(subject.selector).filter(|_| !is_told) {
                    draft.cite(run, &subject);
                    draft.say(format!(
                        "The {}{} was {}{}.",
                        subject.title(),
                        run.with(&[variant.label]),
                        subject.format(count),
                        run.each()
                    ));
                }
            }
            None => {}
        }
    }
    if let Some((share, place)) = empty.first() {
        draft.say(format!("{} replies to {place} were nil, so its figures are those of a command that finds or does nothing. If that is intended, \
            give it `count_replies: true`.", if *share < 1.0 { "Nearly all" } else { "All" }));
    }
}

/// An aborted transaction is no error, so nothing else in the answer shows it.
pub(super) fn tell_aborts(run: &Run<'_>, draft: &mut Draft) {
    let is_told = |draft: &Draft| {
        draft
            .series
            .iter()
            .filter_map(|one| one.metric)
            .any(|one| one.definition().topic == Topic::Transactions)
    };
    for phase in phases::measured(run.plan) {
        let subject = run.subject(phase, PhaseMeasure::AbortRatio);
        if !is_told(draft)
            && run
                .variants
                .iter()
                .any(|one| one.value(subject.selector) > Some(0.0))
        {
            let sentence = ranking::list(run, &subject, draft);
            draft.say(sentence);
        }
    }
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
    let is_known = replies.are_examined()
        || operation.effect.may_miss()
            && (operation.follow.is_some()
                || hit_ratio.is_some_and(|ratio| ratio <= 1.0 - NEARLY_ALL));
    Some(replies.nil as f64 / all)
        .filter(|share| *share >= NEARLY_ALL && all >= REPLIES_MIN && !is_known)
}
