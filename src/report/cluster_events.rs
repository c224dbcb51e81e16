//! Describes the outages of a run and its events, such as failovers: when each started, and how long it took.

use schemars::JsonSchema;
use serde::Serialize;

use super::document::{Cell, Column, Section, TableOf};
use super::figures::Estimate;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::outages::{DueRequests, ShardOutage, Symptom};
use cachebench_model::recording::records::{EventRecord, Recording, Repetition, VariantRecord};
use cachebench_model::stats::format;

/// How long a cluster took to recover from the events of a phase. In each repetition, the slowest master
/// counts.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
pub struct RecoveryFigures {
    /// Time in seconds from the event until requests for the keys of every master succeeded again; absent if
    /// they did not before the end of the phase in at least one repetition.
    pub first_success_s: Option<Estimate>,
    /// Time in seconds from the event until every master answered as many requests per second as before; absent
    /// if this did not happen before the end of the phase in at least one repetition.
    pub old_rate_s: Option<Estimate>,
}

impl RecoveryFigures {
    /// Returns the recovery in the phase called `name`, or `None` if it was not measured.
    pub(super) fn of(recording: &Recording, name: &str, variant: &VariantRecord) -> Option<Self> {
        let plan = recording.first_plan();
        let phases = plan.phases.iter().enumerate();
        let mut phases = phases.filter(|(index, _)| plan.may_have_events_in(*index));
        // A phase that runs in parallel with one with events would only repeat its recovery.
        (phases.any(|(_, phase)| phase.name == name)
            || recording
                .unexplained_outages(variant)
                .iter()
                .any(|found| found.phase.name == name))
        .then_some(())?;
        let metric = |measure| Scope::phase(name).metric(measure);
        metric(PhaseMeasure::Recovery).value(variant)?;
        Some(Self {
            first_success_s: Estimate::of(metric(PhaseMeasure::Recovery), variant),
            old_rate_s: Estimate::of(metric(PhaseMeasure::RecoveryOldRate), variant),
        })
    }
}

/// Returns every repetition with its name.
fn repetitions(recording: &Recording) -> impl Iterator<Item = (String, &Repetition)> {
    recording.variants.iter().flat_map(|variant| {
        let is_repeated = variant.repetitions.len() > 1;
        let repetitions = variant.repetitions.iter().enumerate();
        repetitions.map(move |(index, repetition)| {
            let place = if is_repeated {
                format!("{}, repetition {}", variant.label, index + 1)
            } else {
                variant.label.clone()
            };
            (place, repetition)
        })
    })
}

/// Returns every event with the name of its repetition, and what is to be said of the recovery from it.
fn events(recording: &Recording) -> impl Iterator<Item = (String, &EventRecord, Option<String>)> {
    repetitions(recording).flat_map(|(place, repetition)| {
        let events = repetition.events.iter();
        events.map(move |event| {
            (
                place.clone(),
                event,
                recovery(event, &repetition.outages_after(event)),
            )
        })
    })
}

/// Lists the outages that no event explains. The answer has the longest one.
pub(super) fn outages_section(recording: &Recording) -> Section {
    let outages = repetitions(recording).flat_map(|(place, repetition)| {
        let all = repetition.outages().into_owned().list.into_iter();
        let unexplained =
            all.filter(|outage| outage.event_s.is_none() && outage.symptom != Symptom::Slow);
        unexplained.map(move |outage| (place.clone(), outage))
    });
    let table = TableOf::new(outages)
        .by_variant(|(place, _)| place)
        .column(Column::words("server"), |(_, outage)| outage.shard.clone())
        .column(Column::words("what clients saw"), |(_, outage)| {
            outage.what().to_owned()
        })
        .column("started at", |(_, outage)| format!("{:.1} s", outage.at_s))
        .column("duration", |(_, outage)| outage.length());
    Section::new("Outages without an event")
        .with(table)
        .detail_if(true)
}

/// Returns what became of the requests that were due during the outages after the events, for each variant that has had one.
fn due_requests(recording: &Recording) -> impl Iterator<Item = (&str, DueRequests)> {
    recording
        .variants
        .iter()
        .filter_map(|variant| Some((variant.label.as_str(), variant.due_after_events()?)))
}

/// Accounts for the requests that were due during outages. `is_told` says whether the answer has done that already.
pub(super) fn requests_section(recording: &Recording, is_told: bool) -> Section {
    let table = TableOf::new(due_requests(recording))
        .by_variant(|(label, _)| label)
        .column("in time during outages", |(_, due)| due.in_time)
        .column("within", |(_, due)| format::seconds(due.limit_s))
        .column("late", |(_, due)| due.late)
        .column("latest", |(_, due)| {
            (due.late > 0).then(|| format::seconds(due.latest_s))
        })
        .column("failed", |(_, due)| due.failed);
    Section::new("Requests during outages")
        .with(table)
        .detail_if(is_told)
}

pub(super) fn section(recording: &Recording) -> Section {
    let is_single_run = recording.variants.len() == 1
        && recording
            .variants
            .iter()
            .all(|variant| variant.repetitions.len() == 1);
    let sentence = |(place, event, recovery): &(String, &EventRecord, Option<String>)| {
        let place = match is_single_run {
            true => String::new(),
            false => format!("{place}: "),
        };
        let duration = duration(event).map_or_else(String::new, |took| format!(" (took {took})"));
        let recovery = recovery
            .as_ref()
            .map_or_else(String::new, |text| format!("; {text}"));
        let failure = event.failure.as_ref();
        let failure = failure.map_or_else(String::new, |why| format!(" failed: {why}"));
        Some(format!(
            "{place}{} at {:.1} s{duration}{failure}{recovery}",
            event.what, event.at_s
        ))
    };
    let table = TableOf::new(events(recording))
        .by_variant(|(place, ..)| place)
        .column(Column::words("event"), |(_, event, _)| {
            let failure = event.failure.iter().map(|why| format!("failed: {why}"));
            Cell::from(&event.what).remarks(failure)
        })
        .column("started at", |(_, event, _)| format!("{:.1} s", event.at_s))
        .column("duration", |(_, event, _)| duration(event))
        .column(Column::words("recovery"), |(.., recovery)| recovery.clone())
        .sentences(sentence);
    Section::new("Cluster events").with(table)
}

fn duration(event: &EventRecord) -> Option<String> {
    let ended_s = event.ended_s?;
    Some(format::seconds(ended_s - event.at_s))
}

/// Returns how long after an event the shards with these `outages` were served again, or `None` if there are none.
fn recovery(event: &EventRecord, outages: &[ShardOutage]) -> Option<String> {
    let describe = |outage: &ShardOutage| {
        let keys = outage
            .shard
            .as_ref()
            .map_or_else(|| "keys".to_owned(), |shard| format!("keys of {shard}"));
        if !outage.has_ended {
            return format!("{keys} not served again before the end of the phase");
        }
        let delay_s = outage.at_s - event.at_s;
        let served_s = delay_s + outage.length_s;
        let rate = match outage.old_rate_s {
            Some(rate_s) => format!(
                "at the old rate after {}",
                format::seconds(delay_s + rate_s)
            ),
            None => "but not at the old rate before the end of the phase".to_owned(),
        };
        format!(
            "{keys} served again after {}, {rate}",
            format::seconds(served_s)
        )
    };
    let all: Vec<String> = outages.iter().map(describe).collect();
    (!all.is_empty()).then(|| all.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{Document, html, terminal};
    use cachebench_model::recording::fixture;

    #[test]
    fn a_failed_event_is_listed_with_its_reason() {
        let mut recording = fixture::failover();
        recording.variants.truncate(1);
        recording.variants[0].repetitions.truncate(1);
        recording.variants[0].repetitions[0].outages = None;
        recording.variants[0].repetitions[0].events = vec![EventRecord {
            at_s: 3.0,
            what: "kill master 1".to_owned(),
            stopped: vec!["master 1".to_owned()],
            ended_s: Some(4.5),
            failure: Some("no such node".to_owned()),
        }];
        let document = Document {
            sections: vec![section(&recording)],
            ..Document::default()
        };
        assert_eq!(
            terminal::render(&document, 80),
            "kill master 1 at 3.0 s (took 1.5 s) failed: no such node"
        );
        let page = html::render(&document);
        assert!(page.contains("failed: no such node"), "{page}");
    }
}
