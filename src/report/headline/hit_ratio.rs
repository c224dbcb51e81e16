//! The hit ratio of the measured phases and of their key spaces.

use super::draft::Draft;
use super::ranking::{self, contenders, leaders, listing};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{join, quoted};
use super::{balance, objective, phases, speed, survival};
use cachebench_model::plan::Phase;
use cachebench_model::plan::metric::PhaseMeasure;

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
    let has_objective = |subject: &&Subject<'_>| {
        objective::all(run.plan)
            .any(|(_, one)| one.phase == subject.phase && one.topic() == subject.topic())
    };
    let Some(deciding) = subjects.iter().rfind(has_objective).or(subjects.last()) else {
        return;
    };
    if run.is_compared {
        let ranked = ranking::rank(run, deciding, draft);
        draft.say(ranked);
        let other = other_leader(run, deciding, &subjects, draft);
        draft.say(other);

        let spaces = by_space(run, deciding, draft);
        draft.add(spaces);
        return;
    }
    let shown = &subjects[subjects.len().saturating_sub(PARTS_MAX)..];
    let listed = ranking::side_by_side(run, shown, draft);
    draft.say(listed);
    let spaces = by_space(run, deciding, draft);
    draft.add(spaces);
    let present = survival::of_single(run, draft);
    draft.add(present);
    speed::add_to(run, deciding.phase, draft);
    balance::add_imbalance(run, draft);
}

/// Names another measured phase in which the winner of the deciding one was clearly behind.
fn other_leader(
    run: &Run<'_>,
    deciding: &Subject<'_>,
    all: &[Subject<'_>],
    draft: &mut Draft,
) -> Option<String> {
    let real = |subject| {
        let mut entries = contenders(run, subject);
        entries.retain(|one| !ranking::is_optimal(one.variant));
        entries
    };
    let winner = real(deciding).first()?.variant;
    let own = all.iter().position(|one| one.phase == deciding.phase)?;
    let told = all.iter().enumerate().rev().find_map(|(index, subject)| {
        let entries = real(subject);
        let is_behind = leaders(subject, &entries)
            .iter()
            .all(|one| one.variant.label != winner.label);
        let (leader, value) = (entries.first()?, winner.value(subject.selector)?);
        let limit = |variant: Variant<'_>| {
            let first = variant.record.repetitions.first();
            first.map(|one| match run.plan.of_label(variant.label).capacity {
                cachebench_model::plan::Capacity::Keys(keys) if !run.is_simulated() => {
                    (Some(keys), 0)
                }
                _ => (one.capacity_keys, one.maxmemory_bytes),
            })
        };
        (is_behind && limit(leader.variant) == limit(winner)).then(|| {
            draft.cite(run, subject);
            let when = if index < own { "earlier" } else { "later" };
            format!(
                "In the {when} phase {}, {} was ahead of {}: {} against {}.",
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

/// Gives the hit ratios of the key spaces in the phase of `whole`, beginning with the space that loses.
pub(super) fn by_space(run: &Run<'_>, whole: &Subject<'_>, draft: &mut Draft) -> Option<String> {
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
        "Lowest hit ratios by"
    } else {
        "Hit ratio by"
    };
    let told = spaces.iter().take(most).map(|(best, subject, entries)| {
        draft.cite(run, subject);
        let say = |value| subject.format(value);
        match run.is_compared {
            true if entries.len() > 2 => format!(
                "{} at best {}",
                subject.part.trim_start_matches(" of "),
                listing(run, &entries[..1], say)
            ),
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
