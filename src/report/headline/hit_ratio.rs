//! The hit ratio of the measured phases and of their key spaces.

use super::draft::Draft;
use super::ranking::{self, contenders};
use super::run::Run;
use super::subject::Subject;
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
        let other = ranking::trade_off(run, &subjects, draft);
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

/// Names the key spaces with the lowest and the highest hit ratio in the phase of `whole`.
pub(super) fn by_space(run: &Run<'_>, whole: &Subject<'_>, draft: &mut Draft) -> Option<String> {
    let phase = whole.phase?;
    let spaces = run.plan.keys.spaces.iter().filter_map(|space| {
        let subject = Subject::of_space(run.plan, phase, &space.name);
        Some((*contenders(run, &subject).first()?, subject))
    });
    let mut spaces: Vec<_> = spaces.collect();
    spaces.sort_by(|a, b| a.0.value.total_cmp(&b.0.value));
    let [lowest, .., highest] = spaces.as_slice() else {
        return None;
    };
    let shown = spaces.iter().take(PARTS_MAX - 1).chain([highest]);
    shown.for_each(|(_, subject)| draft.cite(run, subject));
    let [low, high] = [lowest, highest].map(|(best, subject)| subject.format(best.value));
    let at_best = if run.is_compared { "at best " } else { "" };
    Some(match low == high {
        true => format!("It is {at_best}{low} in each key space."),
        false => format!(
            "The hit ratio is lowest{} ({at_best}{low}), and highest{} ({high}).",
            lowest.1.whom(),
            highest.1.whom()
        ),
    })
}
