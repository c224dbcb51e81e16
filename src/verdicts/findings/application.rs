//! Whether an application has held its objective, and for how long an event has slowed it down.

use super::topic::P99;
use super::{Conclusion, Finding, each_variant, phases, ranking};
use cachebench_model::plan::Phase;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::application::OriginInterval;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{PhaseRecord, Recording, Repetition};
use cachebench_model::stats::Summary;

/// The share of failed requests above which no time answers 95% of them.
pub const FAILED_MAX: f64 = 0.05;

/// With fewer new queries for each answered one, the backlog of the database shrinks.
const BACKLOG_STAYS: f64 = 0.97;

/// Whether 95% of the requests were answered within the objective. A failed request was never answered.
pub fn holds(p95_s: f64, failed_share: f64, objective_s: f64) -> bool {
    p95_s <= objective_s && failed_share <= FAILED_MAX
}

/// Whether the database was overloaded to the end of `phase`: during its last fifth, queries always waited for longer than the
/// objective, and their backlog did not shrink.
pub fn never_recovers(phase: &PhaseRecord, objective_s: f64) -> bool {
    let Some(record) = phase
        .application
        .as_ref()
        .filter(|record| record.asked_queries.is_some())
    else {
        return false;
    };
    let last = &record.timeline[record.timeline.len() * 4 / 5..];
    // The requests end before the queries do.
    let last = Vec::from_iter(last.iter().filter(|interval| interval.asked_queries > 0));
    let [asked, answered] = [
        |interval: &OriginInterval| interval.asked_queries,
        |interval: &OriginInterval| interval.queries,
    ]
    .map(|count| {
        last.iter()
            .map(|interval| count(interval) as f64)
            .sum::<f64>()
    });
    let mut waits_s = last
        .iter()
        .filter(|interval| interval.queries > 0)
        .map(|interval| interval.connection_wait_max_s);
    !last.is_empty()
        && asked >= BACKLOG_STAYS * answered
        && waits_s.all(|wait_s| wait_s > objective_s)
        && answered > 0.0
}

/// The findings are about the last phase with events, or else about the last measured one.
pub(super) fn findings(recording: &Recording) -> Vec<Finding> {
    let plan = recording.first_plan();
    let has_run = |phase: &Phase| {
        let mut records = Scope::phase(&phase.name).phases(recording.repetitions());
        records.any(|record| record.application.is_some())
    };
    let eventful = (0..plan.phases.len())
        .rfind(|index| phases::has_events(plan, *index) && has_run(&plan.phases[*index]));
    let last = phases::measured(plan)
        .into_iter()
        .rfind(|phase| has_run(phase));
    let phase = eventful.map(|index| &plan.phases[index]).or(last);
    let slowdown = eventful.and_then(|index| slowdown(recording, index));
    slowdown
        .into_iter()
        .chain(phase.and_then(|phase| objective(recording, phase)))
        .collect()
}

/// A busy machine can only slow an application down, so only a miss is in doubt.
fn objective(recording: &Recording, phase: &Phase) -> Option<Finding> {
    let objective_s = recording
        .first_plan()
        .application
        .as_ref()?
        .objective
        .as_secs_f64();
    let scope = Scope::phase(&phase.name);
    let p95 = scope.metric(PhaseMeasure::LatencyPercentile(95.0));
    let (mut met, mut missed, mut inconclusive) = (Vec::new(), Vec::new(), Vec::new());
    for (index, variant) in recording.variants.iter().enumerate() {
        if scope
            .phases(&variant.repetitions)
            .all(|record| record.application.is_none())
        {
            continue;
        }
        let failed = scope.metric(PhaseMeasure::ErrorRate).value(variant);
        if holds(
            p95.value(variant).unwrap_or(0.0),
            failed.unwrap_or(0.0),
            objective_s,
        ) {
            met.push(index);
        } else if recording.starved(variant, Some(&phase.name)).is_some() {
            inconclusive.push(index);
        } else {
            missed.push(index);
        }
    }
    Some(Finding::concluding(
        recording,
        p95,
        Conclusion::Objective {
            best: cheapest(recording, scope, &met),
            met,
            missed,
            inconclusive,
        },
    ))
}

/// Returns the only one of several `variants` that has clearly no more database queries, stale pages or memory than any other.
fn cheapest(recording: &Recording, scope: Scope<'_>, variants: &[usize]) -> Option<usize> {
    let costs = [
        PhaseMeasure::Queries,
        PhaseMeasure::StaleReads,
        PhaseMeasure::CacheMemory,
    ];
    let mut unbeaten = variants.to_vec();
    for metric in costs.map(|cost| scope.metric(cost)) {
        let mut values = ranking::contenders(recording, metric);
        values.retain(|value| variants.contains(&value.variant));
        values.truncate(ranking::leaders(recording, metric, &values));
        unbeaten.retain(|variant| values.iter().any(|value| value.variant == *variant));
    }
    (variants.len() > 1 && unbeaten.len() == 1).then(|| unbeaten[0])
}

/// Finds for how long users were slowed down after the first event of a phase, which a percentile of the whole phase can hide.
fn slowdown(recording: &Recording, index: usize) -> Option<Finding> {
    let application = recording.first_plan().application.as_ref()?;
    let events = application
        .events
        .iter()
        .filter(|event| event.phase == index);
    let first = events.map(|event| event.at).min()?;
    let slow_s = |repetition: &Repetition| {
        let phase = repetition.phases.get(index)?;
        let from_s = phase.started_s + first.as_secs_f64();
        let end_s = phase.times_s().end;
        let outages = repetition.application_outages(application.objective.as_secs_f64());
        let afterwards_s = outages
            .list
            .iter()
            .map(|outage| (outage.end_s().min(end_s) - outage.at_s.max(from_s)).max(0.0));
        (end_s > from_s).then(|| afterwards_s.sum::<f64>())
    };
    let mut values = each_variant(recording, |variant| {
        let times_s: Vec<f64> = variant.repetitions.iter().filter_map(slow_s).collect();
        Some(Summary::of(&times_s)?.mean)
    });
    values.sort_by(|a, b| a.value.total_cmp(&b.value));
    let metric = Scope::phase(&recording.first_plan().phases[index].name).metric(P99);
    (!values.is_empty()).then(|| Finding::with(recording, metric, Conclusion::Slowdown, values))
}
