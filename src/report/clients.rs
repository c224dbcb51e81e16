//! Compares what applications notice of a cluster's failures in each variant, for example with different client libraries: failed
//! requests, the longest request, the recovery, lost writes, and how often the server executed a request whose reply was lost.

use super::document::{self, MISSING, Section, TableOf, either};
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::metric::RunMeasure;
use cachebench_model::plan::{Client, LostReplies, Phase, Plan, Variant};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::{PhaseRecord, Recording, Repetition, VariantRecord};
use cachebench_model::stats::format;

/// The text for requests or messages that did not succeed again before the end of the phase.
const NEVER: &str = "never";

/// A phase in all repetitions of a variant.
type Phases<'a> = [(&'a Repetition, &'a PhaseRecord)];

/// A column of the comparison: its title, and its text for a variant.
struct Column<'a> {
    title: String,
    phase: &'a str,
    text: fn(&Phases<'_>) -> String,
    /// Whether a narrow terminal omits the column.
    is_detail: bool,
}

/// Whether a client library sends the requests in any variant.
fn has_library(plan: &Plan) -> bool {
    let mut variants = plan.variants.iter();
    variants.any(|variant| !plan.client_of(variant).is_plain())
}

/// Whether the report compares the variants: they have client libraries, or several variants had the same events.
fn is_compared(plan: &Plan) -> bool {
    has_library(plan) || (plan.variants.len() > 1 && !plan.events.is_empty())
}

/// Returns the title of the first column.
fn first_title(plan: &Plan) -> &'static str {
    match has_library(plan) {
        true => "client",
        false => "variant",
    }
}

fn columns(plan: &Plan) -> Vec<Column<'_>> {
    let mut columns = Vec::new();
    let has_events = |index: usize| plan.events.iter().any(|event| event.phase == index);
    let with_events = (0..plan.phases.len()).filter(|index| has_events(*index));
    let is_only_one = with_events.count() == 1;
    for (index, phase) in plan.phases.iter().enumerate() {
        let mut add = |title: String, text, is_detail| {
            columns.push(Column {
                title,
                phase: &phase.name,
                text,
                is_detail,
            });
        };
        if loses_replies(phase) {
            add(phase.name.clone(), executions, false);
        } else if phase.publishes() {
            add(phase.name.clone(), subscriptions, false);
        } else if has_events(index) {
            let title = |title: &str| match is_only_one {
                true => title.to_owned(),
                false => format!("{}: {title}", phase.name),
            };
            add(title("failed"), failed, false);
            add(title("longest"), longest, false);
            add(title("recovery"), recovery, false);
            add(title("old rate"), recovery_of_rate, true);
            if counts(phase) {
                add(title("duplicates"), duplicates, true);
            }
        }
    }
    let mut with_events = (0..plan.phases.len()).filter(|index| has_events(*index));
    let with_events = with_events.find_map(|index| plan.phases.get(index));
    columns.extend(with_events.filter(|_| plan.read_back).map(|phase| Column {
        title: "lost writes".to_owned(),
        phase: &phase.name,
        text: lost_writes,
        is_detail: true,
    }));
    columns
}

/// Whether the phase increases counters or lists, which tell how often the server has executed the requests.
fn counts(phase: &Phase) -> bool {
    let mut operations = phase.load().into_iter().flat_map(|load| &load.operations);
    operations.any(|operation| operation.counting_key().is_some())
}

pub(crate) fn loses_replies(phase: &Phase) -> bool {
    phase
        .load()
        .is_some_and(|load| load.lost_replies != LostReplies::None)
}

/// Returns the mean number of requests for which the application got an error.
fn failed(phases: &Phases<'_>) -> String {
    let errors = phases.iter().flat_map(|(_, phase)| phase.errors.values());
    let mean = errors.sum::<u64>() as f64 / phases.len().max(1) as f64;
    format::count(mean.round() as u64)
}

/// Returns the longest time that the application waited for a request.
fn longest(phases: &Phases<'_>) -> String {
    let latencies = phases.iter().map(|(_, phase)| {
        let latency = phase.service_time.as_ref().unwrap_or(&phase.latency);
        latency.max_s
    });
    format::seconds(latencies.fold(0.0, f64::max))
}

/// Returns the mean time until requests succeeded again, or that they never did in a repetition.
fn recovery(phases: &Phases<'_>) -> String {
    time_or_never(mean_recovery_s(phases, PhaseMeasure::Recovery))
}

/// Returns the mean time until as many requests succeeded as before, or that they never did in a repetition.
fn recovery_of_rate(phases: &Phases<'_>) -> String {
    time_or_never(mean_recovery_s(phases, PhaseMeasure::RecoveryOldRate))
}

fn time_or_never(time: Option<Option<f64>>) -> String {
    match time {
        None => MISSING.to_owned(),
        Some(None) => NEVER.to_owned(),
        Some(Some(time)) => format::seconds(time),
    }
}

/// Returns how often the server executed requests without acknowledging them, on average.
fn duplicates(phases: &Phases<'_>) -> String {
    count(value(phases, PhaseMeasure::Duplicates))
}

/// Returns how many acknowledged writes were lost on average, in all phases of a repetition.
fn lost_writes(phases: &Phases<'_>) -> String {
    count(Selector::Run(RunMeasure::LostWrites).over(phases.iter().map(|(one, _)| *one)))
}

fn count(value: Option<f64>) -> String {
    value.map_or_else(|| MISSING.to_owned(), |value| Unit::Count.format(value))
}

fn value(phases: &Phases<'_>, measure: PhaseMeasure) -> Option<f64> {
    let metric = Scope::phase(&phases.first()?.1.name).metric(measure);
    metric.over(phases.iter().map(|(repetition, _)| *repetition))
}

/// Returns the mean `time` of a recovery in seconds. The inner value is none if there was no recovery in a repetition, and the outer one
/// if no event happened.
fn mean_recovery_s(phases: &Phases<'_>, time: PhaseMeasure) -> Option<Option<f64>> {
    value(phases, time).map(|time| time.is_finite().then_some(time))
}

/// Returns whether the subscribers received messages again after the events, for example `after 5.8 s`.
fn subscriptions(phases: &Phases<'_>) -> String {
    let records = || {
        phases
            .iter()
            .filter_map(|(_, phase)| phase.fan_out.as_ref())
    };
    let longest_s = records()
        .map(|one| one.resubscribe_max_s)
        .fold(0.0, f64::max);
    if records().next().is_none() {
        MISSING.to_owned()
    } else if records().any(|one| one.disconnected > 0) {
        NEVER.to_owned()
    } else if records().all(|one| one.resubscribed == 0) {
        "kept".to_owned()
    } else {
        format!("after {}", format::seconds(longest_s))
    }
}

/// Returns how often the server executed each request on average, for example `11×, error`.
fn executions(phases: &Phases<'_>) -> String {
    let (mut requests, mut applied, mut failed) = (0, 0, 0);
    for record in phases.iter().filter_map(|(_, phase)| phase.applied) {
        requests += record.acknowledged + record.failed;
        applied += record.applied;
        failed += record.failed;
    }
    if requests == 0 {
        return MISSING.to_owned();
    }
    let times = applied as f64 / requests as f64;
    let times = match times.fract() == 0.0 {
        true => format!("{times:.0}×"),
        false => format!("{times:.1}×"),
    };
    let failed = if failed > 0 { ", error" } else { "" };
    times + failed
}

/// Returns the phase called `name` in all repetitions of a variant.
fn phases_of<'a>(variant: &'a VariantRecord, name: &str) -> Vec<(&'a Repetition, &'a PhaseRecord)> {
    let repetitions = variant.repetitions.iter();
    let phases = repetitions.filter_map(|repetition| {
        let mut phases = repetition.phases.iter();
        Some((repetition, phases.find(|phase| phase.name == name)?))
    });
    phases.collect()
}

/// Returns the texts of all columns for a variant.
fn cells(variant: &VariantRecord, columns: &[Column<'_>]) -> Vec<String> {
    let cells = columns.iter().map(|column| {
        let phases = phases_of(variant, column.phase);
        match phases.is_empty() {
            true => MISSING.to_owned(),
            false => (column.text)(&phases),
        }
    });
    cells.collect()
}

/// Returns the rows of the comparison: the name of the client or of the variant, and the texts of all columns.
fn rows(recording: &Recording, columns: &[Column<'_>]) -> Vec<(String, Vec<String>)> {
    let plan = &recording.plan;
    let variants = plan.variants.iter().zip(&recording.variants);
    let row = |(planned, variant): (&Variant, &VariantRecord)| {
        let name = match plan.variants.len() {
            1 => plan.client_of(planned).name(),
            _ => &variant.label,
        };
        let mut cells = cells(variant, columns);
        if matches!(plan.client_of(planned), Client::Library(one) if one.resubscriptions.is_none())
        {
            // The library cannot subscribe, so the messages went to plain subscribers.
            let publishes = |name: &str| {
                plan.phases
                    .iter()
                    .any(|phase| phase.name == name && phase.publishes())
            };
            let of_messages = columns
                .iter()
                .zip(&mut cells)
                .filter(|(column, _)| publishes(column.phase));
            of_messages.for_each(|(_, cell)| MISSING.clone_into(cell));
        }
        (name.to_owned(), cells)
    };
    variants.map(row).collect()
}

const CAPTION: &str = "Failed: the number of requests for which the application got an error. Longest: the longest time that \
    it waited for a single request. Recovery: the time from the event until a request for the affected keys succeeded again, \
    or \u{201c}never\u{201d} if none did before the end of the phase. Old rate: the time until as many requests succeeded as \
    before.";

pub(super) fn section(recording: &Recording) -> Section {
    let (plan, columns) = (&recording.plan, columns(&recording.plan));
    if !is_compared(plan) || columns.is_empty() {
        return Section::default();
    }
    let mut table =
        TableOf::new(rows(recording, &columns)).column(first_title(plan), |(name, _)| name.clone());
    for (index, column) in columns.iter().enumerate() {
        let head = document::Column::figures(either(column.title.replace('_', " "), &column.title));
        let head = if column.is_detail {
            head.if_room()
        } else {
            head
        };
        table = table.column(head, |(_, cells)| {
            cells.get(index).cloned().unwrap_or_default()
        });
    }
    let explanations = [
        (true, CAPTION),
        (
            columns.iter().any(|one| one.title.ends_with("duplicates")),
            "Duplicates: how often the server executed a request without acknowledging it.",
        ),
        (
            plan.phases.iter().any(loses_replies),
            "Lost replies: how often the server executed each request, because the client sent it again.",
        ),
        (
            plan.phases.iter().any(Phase::publishes),
            "Messages: when all subscribers had subscribed again.",
        ),
        (
            has_library(plan),
            "The client libraries are emulated with their default settings.",
        ),
    ];
    let needed = explanations.into_iter().filter(|(is_needed, _)| *is_needed);
    let caption: Vec<&str> = needed.map(|(_, sentence)| sentence).collect();
    Section::new("What the application notices")
        .caption(caption.join(" "))
        .with(table)
}

/// Whether the section compares several client libraries. It then has the essence of the sentences about each variant, which would
/// be many.
pub(super) fn compares_libraries(recording: &Recording) -> bool {
    let plan = &recording.plan;
    has_library(plan) && recording.variants.len() != 1 && !columns(plan).is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture;
    use cachebench_model::recording::records::AppliedRecord;

    const YAML: &str = "
target: embedded-cluster
keys: { count: 10 }
phases:
  - save: { keys: 0..5 }
  - mix: { operations: incr, keys: 5..10, for: 30s }
events: [ { phase: mix, at: 10s, kill: master 1 } ]
compare: { replicas: [1, 2] }
";

    #[test]
    fn variants_with_the_same_events_are_compared() {
        let mut recording = fixture::failover();
        recording.plan = cachebench_workload::parse(YAML).unwrap();
        let mut other = recording.variants[0].clone();
        other.label = "other".to_owned();
        let repetition = &mut other.repetitions[0];
        repetition.events[0].recoveries[0].old_rate_s = None;
        repetition.phases[1].applied = Some(AppliedRecord {
            duplicates: 11,
            ..AppliedRecord::default()
        });
        recording.variants.push(other);
        let lines = |width| -> Vec<Vec<String>> {
            let document = document::Document {
                sections: vec![section(&recording)],
                ..document::Document::default()
            };
            let table = document::terminal::render(&document, width);
            let plain = anstream::adapter::strip_str(&table).to_string();
            let cells = |line: &str| {
                line.split("  ")
                    .map(|cell| cell.trim().to_owned())
                    .collect()
            };
            let lines = plain.lines().map(cells);
            let lines =
                lines.map(|cells: Vec<String>| cells.into_iter().filter(|cell| !cell.is_empty()));
            lines.map(Iterator::collect).collect()
        };
        let wide = lines(120);
        let details = ["recovery", "old rate", "duplicates", "lost writes"];
        assert_eq!(wide[0][0], "variant");
        assert_eq!(wide[0][3..], details);
        assert_eq!(wide[1][3..], ["1.9 s", "2.1 s", "–", "3"]);
        assert_eq!(wide[2][3..], ["1.9 s", "never", "11", "3"]);
        assert_eq!(lines(50)[0][3..], ["recovery"]);
    }
}
