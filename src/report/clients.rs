//! Compares what applications notice of a cluster's failures in each variant, for example with different client libraries: failed
//! requests, the longest request, the recovery, lost writes, and how often the server executed a request whose reply was lost.

use super::document::{Cell, Column, Section, TableOf, either};
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Client, LostReplies, Phase, Plan, Variant};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::{PhaseRecord, Recording, VariantRecord};
use cachebench_model::stats::format;
use cachebench_support::lists::applying;

const CAPTION: &str = "Failed: the number of requests for which the application got an error. Longest: the longest time that \
    it waited for a single request. Recovery: the time from the event until a request for the affected keys succeeded again, \
    or \u{201c}never\u{201d} if none did before the end of the phase. Old rate: the time until as many requests succeeded as \
    before.";

type Table<'a> = TableOf<(&'a Variant, &'a VariantRecord)>;

/// If the library of a variant cannot subscribe, its messages go to plain subscribers, which say nothing about it.
pub(super) fn can_subscribe(plan: &Plan) -> bool {
    !matches!(&plan.client, Client::Library(library) if library.resubscriptions.is_none())
}

/// Whether a client library sends the requests in any variant.
fn has_library(recording: &Recording) -> bool {
    recording
        .experiment
        .plans()
        .any(|plan| !plan.client.is_plain())
}

/// Whether the table would have a column for any phase.
fn has_columns(plan: &Plan) -> bool {
    !plan.events.is_empty()
        || plan
            .phases
            .iter()
            .any(|phase| loses_replies(phase) || phase.publishes())
}

/// Whether the section compares several client libraries. It then has the essence of the sentences about each variant, which would
/// be many.
pub(super) fn compares_libraries(recording: &Recording) -> bool {
    has_library(recording) && recording.variants.len() != 1 && has_columns(recording.first_plan())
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
fn failed(records: &[&PhaseRecord]) -> Option<String> {
    let errors: u64 = records
        .iter()
        .flat_map(|record| record.errors.values())
        .sum();
    (!records.is_empty())
        .then(|| format::count((errors as f64 / records.len() as f64).round() as u64))
}

/// Returns the longest time that the application waited for a request.
fn longest(records: &[&PhaseRecord]) -> Option<String> {
    let times_s = records.iter().map(|record| {
        record
            .service_time
            .as_ref()
            .unwrap_or(&record.latency)
            .max_s
    });
    times_s.reduce(f64::max).map(format::seconds)
}

/// Returns whether the subscribers received messages again after the events, for example `after 5.8 s`.
fn subscriptions(records: &[&PhaseRecord]) -> Option<String> {
    let all = || records.iter().filter_map(|record| record.fan_out.as_ref());
    let longest_s = all()
        .map(|fan_out| fan_out.resubscribe_max_s)
        .reduce(f64::max)?;
    Some(if all().any(|fan_out| fan_out.disconnected > 0) {
        "never".to_owned()
    } else if all().all(|fan_out| fan_out.resubscribed == 0) {
        "kept".to_owned()
    } else {
        format!("after {}", format::seconds(longest_s))
    })
}

/// Returns how often the server executed each request on average, for example `11×, error`.
fn executions(records: &[&PhaseRecord]) -> Option<String> {
    let (mut requests, mut applied, mut failed) = (0, 0, 0);
    for record in records.iter().filter_map(|record| record.applied) {
        requests += record.acknowledged + record.failed;
        applied += record.applied;
        failed += record.failed;
    }
    let times = applied as f64 / requests as f64;
    let (decimals, failed) = (
        usize::from(times.fract() != 0.0),
        if failed > 0 { ", error" } else { "" },
    );
    (requests > 0).then(|| format!("{times:.decimals$}×{failed}"))
}

fn with_metric<'a>(table: Table<'a>, column: Column, metric: Selector<'_>) -> Table<'a> {
    let unit = metric.definition().unit;
    table.column(column, |(_, variant)| {
        metric.value(variant).map(|value| unit.format(value))
    })
}

fn with_phase<'a>(table: Table<'a>, plan: &Plan, index: usize) -> Table<'a> {
    let (phase, scope) = (&plan.phases[index], Scope::phase(&plan.phases[index].name));
    let head = |title: &str| Column::figures(either(title.replace('_', " "), title));
    let with = |table: Table<'a>, column, text: fn(&[&PhaseRecord]) -> Option<String>| {
        table.column(column, |(planned, variant)| {
            let is_own = !phase.publishes() || can_subscribe(&planned.plan);
            let records: Vec<_> = scope.phases(&variant.repetitions).collect();
            Cell::or_missing(if is_own { text(&records) } else { None })
        })
    };
    if loses_replies(phase) {
        return with(table, head(&phase.name), executions);
    } else if phase.publishes() {
        return with(table, head(&phase.name), subscriptions);
    } else if plan.events.iter().all(|event| event.phase != index) {
        return table;
    }
    let is_only_one = plan.events.iter().all(|event| event.phase == index);
    let own = |title: &str| {
        if is_only_one {
            head(title)
        } else {
            head(&format!("{}: {title}", phase.name))
        }
    };
    let table = with(with(table, own("failed"), failed), own("longest"), longest);
    let table = with_metric(table, own("recovery"), scope.metric(PhaseMeasure::Recovery));
    let table = with_metric(
        table,
        own("old rate").if_room(),
        scope.metric(PhaseMeasure::RecoveryOldRate),
    );
    if !counts(phase) {
        return table;
    }
    with_metric(
        table,
        own("duplicates").if_room(),
        scope.metric(PhaseMeasure::Duplicates),
    )
}

/// Compares the variants if they have client libraries, or if several had the same events.
pub(super) fn section(recording: &Recording) -> Section {
    let plan = recording.first_plan();
    let planned = &recording.experiment.variants;
    let has_library = has_library(recording);
    let is_compared = has_library || planned.len() > 1 && !plan.events.is_empty();
    if !is_compared || !has_columns(plan) {
        return Section::default();
    }
    let title = if has_library { "client" } else { "variant" };
    let names =
        TableOf::new(planned.iter().zip(&recording.variants)).column(title, |(_, variant)| {
            match planned.len() {
                1 => plan.client.name().to_owned(),
                _ => variant.label.clone(),
            }
        });
    let mut table =
        (0..plan.phases.len()).fold(names, |table, index| with_phase(table, plan, index));
    if plan.read_back && !plan.events.is_empty() {
        table = with_metric(
            table,
            Column::figures("lost writes").if_room(),
            Selector::Run(RunMeasure::LostWrites),
        );
    }
    let any = |is_wanted: fn(&Phase) -> bool| plan.phases.iter().any(is_wanted);
    let explanations = [
        (
            any(counts),
            " Duplicates: how often the server executed a request without acknowledging it.",
        ),
        (
            any(loses_replies),
            " Lost replies: how often the server executed each request, because the client sent it again.",
        ),
        (
            any(Phase::publishes),
            " Messages: when all subscribers had subscribed again.",
        ),
        (
            has_library,
            " The client libraries are emulated with their default settings.",
        ),
    ];
    let needed = applying(explanations).concat();
    Section::new("What the application notices")
        .caption(format!("{CAPTION}{needed}"))
        .with(table)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document;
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
        recording.experiment = cachebench_workload::parse(YAML).unwrap();
        let mut other = recording.variants[0].clone();
        other.label = "other".to_owned();
        let repetition = &mut other.repetitions[0];
        fixture::recover(repetition, Some(1.9), None);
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
