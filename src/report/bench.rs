//! The first screen of `cachebench bench`: the server, the load, each command, a histogram, and what limited the throughput.

use super::bottleneck;
use super::document::{Block, Column, Document, Section, TableOf, Text};
use super::figures::{Figures, LatencyFigures, LoadFigures};
use cachebench_model::plan::{GeneratedValues, Load, SizeDistribution, Values};
use cachebench_model::recording::records::{PhaseRecord, Recording};
use cachebench_model::stats::format;
use cachebench_support::words::counted;

/// The histogram has this many bars for each power of ten.
const BARS_PER_DECADE: usize = 10;
/// From empty to full; the histogram is two characters high.
const LEVELS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

type Percentile = fn(LatencyFigures) -> f64;

/// A load from a command line has no question, and its name says nothing.
pub(super) fn title(recording: &Recording, figures: &Figures) -> Option<String> {
    recording
        .is_bench()
        .then(|| format!("Throughput and latency of {}", figures.server))
}

/// Gives the report of a plain `bench` its title and its sections. They take the place of the answer's table in the terminal.
pub(super) fn added_to(mut report: Document, recording: &Recording, figures: &Figures) -> Document {
    let plan = recording.first_plan();
    report.title = format!("{} at {}", figures.server, figures.target).into();
    let record = recording.variants.first().and_then(|variant| {
        variant
            .repetitions
            .first()?
            .phases
            .get(plan.phases.len() - 1)
    });
    let measured = figures
        .variants
        .first()
        .and_then(|variant| variant.phases.last());
    let (Some(load), Some(record), Some(measured)) = (plan.loads().last(), record, measured) else {
        return report;
    };
    if record.search.is_some() {
        return report;
    }
    report.subject = of_load(load, &plan.values, record).into();
    let sections = [
        Section::default()
            .brief(commands(measured, record))
            .on_screen(0),
        histogram(record)
            .map_or_else(Section::default, |lines| {
                Section::default().brief(Block::Listing(lines))
            })
            .on_screen(2),
        Section::default()
            .with(Text::from(bottleneck::of_bench(recording, load, record)))
            .on_screen(0),
    ];
    report.sections.splice(..0, sections);
    report
}

fn of_load(load: &Load, values: &Values, record: &PhaseRecord) -> String {
    let pace = record.offered_rate.map_or_else(
        || "closed loop".to_owned(),
        |rate| format!("{}/s", format::short(rate)),
    );
    let size = match values {
        Values::Sized(GeneratedValues {
            sizes: SizeDistribution::Fixed(bytes),
            ..
        }) => format!(" of {}", format::bytes(*bytes as f64)),
        _ => String::new(),
    };
    format!(
        "{}, pipeline {}, {pace}, {}{size}, {}",
        counted(load.clients.into(), "client"),
        load.pipeline,
        counted(load.keys.end - load.keys.start, "key"),
        format::seconds(record.elapsed_s)
    )
}

type Row = (String, Option<f64>, Option<LatencyFigures>);

fn commands(load: &LoadFigures, record: &PhaseRecord) -> TableOf<Row> {
    let rate = load.throughput.map(|rate| rate.mean);
    let kinds = load.kinds.iter().map(|kind| {
        let share = kind
            .operations
            .zip(load.operations)
            .map(|(own, all)| own.mean / all.mean);
        (
            kind.name.to_uppercase(),
            rate.zip(share).map(|(rate, share)| rate * share),
            kind.latency,
        )
    });
    let all = ("all".to_owned(), rate, load.latency);
    let succeeded = (record.succeeded() < record.operations).then(|| {
        let share = record.succeeded() as f64 / record.operations as f64;
        ("succeeded".to_owned(), rate.map(|rate| rate * share), None)
    });
    let mut table = TableOf::new(kinds.chain([all]).chain(succeeded))
        .column(Column::words("command"), |(name, ..)| name.clone())
        .column("requests/s", |(_, rate, _)| rate.map(format::short));
    let columns: [(_, Percentile); 4] = [
        ("p50", |latency| latency.p50_s),
        ("p99", |latency| latency.p99_s),
        ("p99.9", |latency| latency.p999_s),
        ("max", |latency| latency.max_s),
    ];
    for (title, seconds) in columns {
        table = table.column(title, |(.., latency)| {
            latency.map(seconds).map(format::seconds)
        });
    }
    table
}

/// Draws the latencies on a logarithmic axis. A single request gets a bar too, so that the tail shows.
fn histogram(record: &PhaseRecord) -> Option<String> {
    let histogram = record
        .latency
        .histogram()
        .ok()
        .filter(|histogram| !histogram.is_empty())?;
    let position = |ns: u64| ((ns.max(1000) as f64).log10() * BARS_PER_DECADE as f64) as usize;
    let decades =
        position(histogram.min()) / BARS_PER_DECADE..=position(histogram.max()) / BARS_PER_DECADE;
    let first = decades.start() * BARS_PER_DECADE;
    let mut counts = vec![0.0; position(histogram.max()) + 1 - first];
    for value in histogram.iter_recorded() {
        *counts.get_mut(position(value.value_iterated_to()).checked_sub(first)?)? +=
            value.count_at_value() as f64;
    }
    let most = counts.iter().copied().fold(0.0, f64::max);
    let line = |below: usize| -> String {
        let heights = counts
            .iter()
            .map(|count| (count / most * 16.0).ceil() as usize);
        heights
            .map(|height| LEVELS[height.saturating_sub(below).min(8)])
            .collect()
    };
    let labels =
        decades.map(|decade| format!("└{}", format::seconds(10_f64.powi(decade as i32 - 9))));
    let axis: String = labels
        .map(|label| format!("{label:BARS_PER_DECADE$}"))
        .collect();
    Some(
        [line(8), line(0), axis]
            .map(|line| line.trim_end().to_owned())
            .join("\n"),
    )
}
