//! Tells the phases that a workload measures from those that prepare the cache for them.

use super::{objectives, ranking};
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{Load, Phase, Plan};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::Recording;

/// Returns the phases that send requests and are no warm-up. If the workload marks none, these count as one, unless they are
/// the last or have an objective: a phase that writes each key once, and one whose requests the next phase repeats.
pub fn measured(plan: &Plan) -> Vec<&Phase> {
    let has_marks = plan.phases.iter().any(|phase| plan.is_warm_up(&phase.name));
    let is_measured = |(index, phase): &(usize, &Phase)| {
        let Some(load) = phase.load() else {
            return false;
        };
        let later = plan.phases.iter().skip(index + 1);
        let next = later.skip_while(|one| one.beside).find_map(Phase::load);
        let is_guessed = next.is_some_and(|next| {
            let is_first = plan
                .loads()
                .next()
                .is_some_and(|first| std::ptr::eq(first, load));
            load.saves_each_key() || !has_marks && repeats(load, next, is_first)
        });
        let has_objective =
            objectives::all(plan).any(|(_, metric)| metric.phase() == Some(&phase.name));
        !plan.is_warm_up(&phase.name) && (!is_guessed || has_objective || has_events(plan, *index))
    };
    let phases = plan.phases.iter().enumerate();
    phases.filter(is_measured).map(|(_, one)| one).collect()
}

/// Returns `measure` in each measured phase that has a value of it.
pub fn metrics(recording: &Recording, measure: PhaseMeasure) -> Vec<Selector<'_>> {
    let phases = measured(recording.first_plan()).into_iter();
    let metrics = phases.map(|phase| Scope::phase(&phase.name).metric(measure));
    metrics
        .filter(|metric| ranking::is_measured(recording, *metric))
        .collect()
}

pub(super) fn has_events(plan: &Plan, phase: usize) -> bool {
    let mut of_application = plan.application.iter().flat_map(|one| &one.events);
    plan.events.iter().any(|event| event.phase == phase)
        || of_application.any(|event| event.phase == phase)
}

/// Whether `next` only continues `load`. A first phase finds an empty cache, so its pace and its share of writes do not matter.
fn repeats(load: &Load, next: &Load, is_first: bool) -> bool {
    let continued = Load {
        until: load.until,
        ..next.clone()
    };
    let fills_same_keys = load.reads()
        && load.writes()
        && next.reads()
        && (&load.keys, &load.order) == (&next.keys, &next.order)
        && load.recorded == next.recorded;
    continued == *load || is_first && fills_same_keys
}
