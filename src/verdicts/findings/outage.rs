//! For how long events in a cluster have kept keys from being served.

use super::{Conclusion, Finding, Value, each_variant, phases};
use cachebench_model::plan::Phase;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::outages::{ShardOutage, longest_recovery_s};
use cachebench_model::recording::records::{EventRecord, Recording, Repetition};

pub fn events(recording: &Recording) -> impl Iterator<Item = &EventRecord> {
    recording
        .repetitions()
        .flat_map(|repetition| &repetition.events)
}

pub fn has_happened(recording: &Recording) -> bool {
    events(recording).next().is_some()
}

/// Returns the phases with events, and those that run in parallel with them.
pub fn eventful(recording: &Recording) -> Vec<&Phase> {
    let plan = recording.first_plan();
    let numbered: Vec<_> = plan.phases.iter().enumerate().collect();
    // Sentinels and external clusters can fail over in a phase without planned events.
    let has_failed_over = |index: usize| {
        recording.repetitions().any(|repetition| {
            let phase = repetition.phases.get(index);
            phase.is_some_and(|phase| repetition.events_in(phase).next().is_some())
        })
    };
    let is_eventful =
        |(index, _): &(usize, &Phase)| phases::has_events(plan, *index) || has_failed_over(*index);
    let steps = numbered.chunk_by(|_, (_, next)| next.beside);
    let steps = steps.filter(|step| step.iter().any(is_eventful));
    steps.flatten().map(|(_, phase)| *phase).collect()
}

/// Returns for each variant the largest value of `measure` in any phase with events.
pub fn largest(recording: &Recording, measure: PhaseMeasure) -> Vec<Value> {
    let phases = eventful(recording);
    each_variant(recording, |variant| {
        let value = |phase: &&Phase| Scope::phase(&phase.name).metric(measure).value(variant);
        phases.iter().filter_map(value).reduce(f64::max)
    })
}

/// An event with the outages that it explains, of which there is at least one.
pub struct Cause<'a> {
    pub event: &'a EventRecord,
    pub outages: Vec<ShardOutage>,
}

impl Cause<'_> {
    pub fn longest_s(&self) -> f64 {
        longest_recovery_s(&self.outages).unwrap_or(0.0)
    }
}

pub fn causes(repetition: &Repetition) -> impl Iterator<Item = Cause<'_>> {
    let all = repetition.events.iter().map(|event| Cause {
        event,
        outages: repetition.outages_after(event),
    });
    all.filter(|cause| !cause.outages.is_empty())
}

/// Has for each variant with a `recovery` the mean of its longest outages after events, the shortest first.
pub fn finding(recording: &Recording) -> Finding {
    let longest_s = |repetition| {
        causes(repetition)
            .map(|cause| cause.longest_s())
            .fold(0.0, f64::max)
    };
    let mut values = largest(recording, PhaseMeasure::Recovery);
    for value in &mut values {
        let repetitions = &recording.variants[value.variant].repetitions;
        value.value = repetitions.iter().map(longest_s).sum::<f64>() / repetitions.len() as f64;
    }
    values.sort_by(|a, b| a.value.total_cmp(&b.value));
    let due = match &recording.variants[..] {
        [only] => only.due_after_events(),
        _ => None,
    };
    let metric = Scope::ALL.metric(PhaseMeasure::Recovery);
    Finding::with(recording, metric, Conclusion::Outage { due }, values)
}
