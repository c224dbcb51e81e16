//! The hit ratio of the measured phases and of their key spaces.

use super::draft::Draft;
use super::ranking::{self, contenders, leaders, listing};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{join, quoted};
use super::{balance, phases, speed, survival};
use crate::model::plan::Phase;
use crate::model::plan::metric::PhaseMeasure;

/// The number of phases or key spaces that a sentence lists.
const PARTS_MAX: usize = 4;

/// Returns the hit ratios of the measured phases that have run.
pub(super) fn subjects<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    let reading = phases::reading(run.plan).into_iter();
    let subjects = reading.map(|phase: &'a Phase| run.subject(phase, PhaseMeasure::HitRatio));
    subjects.filter(|one| run.has_measured(one)).collect()
}

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let subjects = subjects(run);
    let Some((last, earlier)) = subjects.split_last() else {
        return;
    };
    if run.is_compared {
        let ranked = ranking::rank(run, last, draft);
        draft.say(ranked);
        draft.say(other_leader(run, last, earlier));
        draft.say(never_full(run));
        draft.add(by_space(run, last));
        return;
    }
    let shown = &subjects[subjects.len().saturating_sub(PARTS_MAX)..];
    let listed = ranking::side_by_side(run, shown, draft);
    draft.say(listed);
    draft.add(by_space(run, last));
    draft.add(survival::of_single(run));
    speed::add_to(run, last.phase, draft);
    draft.add(balance::imbalance(run));
}

/// Names an earlier measured phase in which the winner of the last one was clearly behind.
fn other_leader(run: &Run<'_>, last: &Subject<'_>, earlier: &[Subject<'_>]) -> Option<String> {
    let real = |subject| {
        let mut entries = contenders(run, subject);
        entries.retain(|one| !ranking::is_optimal(one.variant));
        entries
    };
    let winner = real(last).first()?.variant;
    let told = earlier.iter().rev().find_map(|subject| {
        let entries = real(subject);
        let is_behind = leaders(subject, &entries)
            .iter()
            .all(|one| one.variant.label != winner.label);
        let (leader, value) = (entries.first()?, winner.value(subject.selector)?);
        let limit = |variant: Variant<'_>| {
            let first = variant.record.repetitions.first();
            first.map(|one| match run.plan.of_label(variant.label).capacity {
                crate::model::plan::Capacity::Keys(keys) if !run.is_simulated() => (Some(keys), 0),
                _ => (one.capacity_keys, one.maxmemory_bytes),
            })
        };
        (is_behind && limit(leader.variant) == limit(winner)).then(|| {
            format!(
                "In the earlier phase {}, {} was ahead of {}: {} against {}.",
                quoted(subject.phase.unwrap_or_default()),
                leader.variant.label,
                winner.label,
                subject.format(leader.value),
                subject.format(value)
            )
        })
    });
    told.filter(|_| run.is_fair())
}

/// Explains why eviction settings made no difference.
pub(super) fn never_full(run: &Run<'_>) -> Option<String> {
    let had_room = run.variants.iter().all(|one| {
        one.refused() == 0.0 && one.figures.evicted_keys.is_some_and(|keys| keys.max == 0.0)
    });
    let is_wanted = run.varies(|name| name.starts_with("maxmemory")) && run.is_complete();
    (had_room && is_wanted)
        .then(|| "No variant evicted a key, so this run does not test eviction.".to_owned())
}

/// Gives the hit ratios of the key spaces in the phase of `whole`, beginning with the space that loses.
pub(super) fn by_space(run: &Run<'_>, whole: &Subject<'_>) -> Option<String> {
    let phase = whole.phase?;
    let spaces = run.plan.keys.spaces.iter().filter_map(|space| {
        let subject = Subject::of_space(run.plan, phase, &space.name);
        let entries = contenders(run, &subject);
        Some((entries.first()?.value, subject, entries))
    });
    let mut spaces: Vec<_> = spaces.collect();
    spaces.get(1)?;
    spaces.sort_by(|a, b| a.0.total_cmp(&b.0));
    let most = if run.is_compared { 2 } else { PARTS_MAX };
    let lowest = if spaces.len() > most {
        "Lowest by"
    } else {
        "By"
    };
    let told = spaces.iter().take(most).map(|(best, subject, entries)| {
        let say = |value| subject.format(value);
        match run.is_compared {
            true => format!(
                "{} {}",
                subject.part.trim_start_matches(" of "),
                listing(run, entries, say)
            ),
            false => format!("{}{}", say(*best), subject.part),
        }
    });
    let told: Vec<String> = told.collect();
    let told = if run.is_compared {
        told.join("; ")
    } else {
        join(&told)
    };
    Some(format!("{lowest} key space: {told}."))
}
