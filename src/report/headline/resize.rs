//! What it costs to add or remove a server: moved keys, and the hit ratio and the balance afterwards.

use super::draft::Draft;
use super::ranking;
use super::run::Run;
use super::subject::Subject;
use cachebench_model::plan::Phase;
use cachebench_model::plan::metric::PhaseMeasure;

/// The metrics of the answer. The first is that of the phase with the events, the others those of the first phase that shows their result.
const MEASURES: [PhaseMeasure; 3] = [
    PhaseMeasure::MovedKeys,
    PhaseMeasure::HitRatio,
    PhaseMeasure::BusiestNodeShare,
];

/// Returns the metrics of the answer, or nothing unless all events add or remove servers.
pub(super) fn subjects<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    let [moved, afterwards @ ..] = MEASURES;
    let has = |measure| move |phase: &'a Phase| run.has_measured(&run.subject(phase, measure));
    let phases = &run.plan.phases;
    let is_resized = run
        .plan
        .events
        .iter()
        .all(|event| event.deed.resize().is_some());
    let Some(index) = phases.iter().rposition(has(moved)).filter(|_| is_resized) else {
        return Vec::new();
    };
    let eventful = phases.get(index);
    let reads = has(PhaseMeasure::HitRatio);
    let later = phases
        .iter()
        .skip(index + 1)
        .find(|&phase| reads(phase))
        .or(eventful);
    let afterwards = later
        .into_iter()
        .flat_map(|phase| afterwards.map(|measure| run.subject(phase, measure)));
    eventful
        .map(|phase| run.subject(phase, moved))
        .into_iter()
        .chain(afterwards)
        .collect()
}

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let mut subjects = subjects(run);
    // Fewer moved keys are only a means to more hits.
    subjects.sort_by_key(|subject| run.is_compared && subject.topic() != super::Topic::HitRatio);
    for (index, subject) in subjects.into_iter().enumerate() {
        let sentence = match run.is_compared {
            true if index == 0 => ranking::rank(run, &subject, draft),
            true => ranking::list(run, &subject, draft),
            false => ranking::side_by_side(run, &[subject], draft),
        };
        draft.say(sentence);
    }
}
