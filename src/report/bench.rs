//! The first screen of `cachebench bench`: the server, the load, each command, a histogram, and what limited the throughput.

use super::document::{Block, Cell, Column, Document, Section, TableOf, Text};
use super::figures::{Figures, LatencyFigures, LoadFigures};
use cachebench_model::plan::{GeneratedValues, Load, SizeDistribution, Values};
use cachebench_model::recording::records::{PhaseRecord, Recording};
use cachebench_model::recording::starved::BUSY;
use cachebench_model::stats::format;
use cachebench_support::words::counted;

/// The histogram has this many bars for each power of ten.
const BARS_PER_DECADE: usize = 10;
/// From empty to full; the histogram is two characters high.
const LEVELS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
/// A process with one busy thread shows a little more than one core, because of its background threads.
const ONE_CORE_MAX: f64 = 1.1;

type Percentile = fn(LatencyFigures) -> f64;

/// Gives the report of a plain `bench` its title and its sections. They take the place of the answer's table in the terminal.
pub(super) fn added_to(mut report: Document, recording: &Recording, figures: &Figures) -> Document {
    let plan = &recording.plan;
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
        Section::default().brief(commands(measured)).on_screen(0),
        histogram(record)
            .map_or_else(Section::default, |lines| {
                Section::default().brief(Block::Listing(lines))
            })
            .on_screen(2),
        Section::default()
            .with(Text::from(cpu(recording, record)))
            .on_screen(1),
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

fn commands(load: &LoadFigures) -> TableOf<Row> {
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
    let mut table = TableOf::new(kinds.chain([("all".to_owned(), rate, load.latency)]))
        .column(Column::words("command"), |(name, ..)| name.clone())
        .column("requests/s", |(_, rate, _)| {
            Cell::or_missing(rate.map(format::short))
        });
    let columns: [(_, Percentile); 4] = [
        ("p50", |latency| latency.p50_s),
        ("p99", |latency| latency.p99_s),
        ("p99.9", |latency| latency.p999_s),
        ("max", |latency| latency.max_s),
    ];
    for (title, seconds) in columns {
        table = table.column(title, |(.., latency)| {
            Cell::or_missing(latency.map(seconds).map(format::seconds))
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

/// Says how busy the server and cachebench were, and what follows from that.
fn cpu(recording: &Recording, record: &PhaseRecord) -> String {
    let own = record.client_busy_share();
    let server = record.server_cpu_s.map(|cpu_s| cpu_s / record.elapsed_s);
    let has_one_core = recording.plan.has_one_address()
        && record.cluster.is_none()
        && !recording.plan.is_on_memcached();
    let core = server.filter(|cores| has_one_core && *cores <= ONE_CORE_MAX);
    let of_server = match (core, server) {
        (Some(share), _) => format!("The server's core was {:.0}% busy", 100.0 * share.min(1.0)),
        (None, Some(cores)) => format!("The server used {cores:.2} cores"),
        (None, None) => "The server does not report its CPU time".to_owned(),
    };
    let variant = recording.variants.first();
    let is_starved =
        variant.is_some_and(|variant| recording.starved(variant, Some(&record.name)).is_some());
    let stalled_s = record
        .stalls
        .as_ref()
        .map_or(0.0, |stalls| stalls.total().length_s);
    // Stalls and a busy machine lower both shares, and other clients raise that of the server.
    let limit = match (core.map(|share| share > BUSY), own > BUSY) {
        _ if record.offered_rate.is_some()
            || is_starved
            || stalled_s > (1.0 - BUSY) * record.elapsed_s =>
        {
            ""
        }
        (Some(true), true) => " Both were at their limit.",
        (Some(true), false) => " The server was the limit.",
        (_, true) => " cachebench was the limit; try --threads.",
        _ if own
            + record.client_delayed_s / record.elapsed_s / record.client_threads.max(1) as f64
            > BUSY =>
        {
            " cachebench waited for a core; give it one of its own."
        }
        (Some(false), false) => " Neither was the limit; try more clients (-c) or a pipeline (-P).",
        (None, false) => "",
    };
    format!(
        "{of_server}, and cachebench was {:.0}% busy.{limit}",
        100.0 * own.min(1.0)
    )
}
