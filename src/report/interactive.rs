//! The interactive charts of `report.html`. The script uPlot draws them from data that is embedded in the page.
//!
//! The page's content security policy allows only this script, by its checksum, and no network access. uPlot is by Leon
//! Sorokin under the MIT licence, see `vendor/`.

use maud::{Markup, PreEscaped, html};
use serde::Serialize;

use crate::recording::model::{Interval, PhaseRecord, Recording, Repetition, Sample};

/// The JavaScript of the page, with the licence of uPlot.
const SCRIPT: &str = concat!(
    "/*\n",
    include_str!("vendor/uPlot.LICENSE"),
    "\n*/\n",
    include_str!("vendor/uPlot.iife.min.js"),
    "\n",
    include_str!("live.js")
);
/// The SHA-256 checksum of [`SCRIPT`] in base64. If it is wrong, a test fails and prints the right one.
const SCRIPT_HASH: &str = "pbLK/xczrw1CRcQYGk66pZIYPNrvZCNTq0oXb0ezEZY=";
/// The style sheet of uPlot.
pub(super) const STYLE: &str = include_str!("vendor/uPlot.min.css");

/// Maximum number of data points in all charts of the page. `timeline.csv` has all data points.
const POINTS_MAX: usize = 20_000;

/// Returns the part of the page's content security policy that allows the script.
pub(super) fn script_source() -> String {
    format!("script-src 'sha256-{SCRIPT_HASH}'")
}

/// The data for the charts, which is embedded in the page as JSON.
#[derive(Serialize)]
struct Recorded<'a> {
    runs: Vec<Run<'a>>,
}

/// The data of a repetition of a variant, or of one of its phases if phases ran in parallel.
#[derive(Serialize)]
struct Run<'a> {
    #[serde(skip)]
    name: String,
    phases: Vec<Phase<'a>>,
    intervals: Intervals,
    samples: Samples,
}

#[derive(Serialize)]
struct Phase<'a> {
    name: &'a str,
    from: f64,
    to: f64,
}

/// The load over time for the charts: one list per metric, with one value per time interval. The lists are empty if
/// there are no intervals.
#[derive(Default, Serialize)]
struct Intervals {
    at: Vec<f64>,
    throughput: Vec<Option<f64>>,
    hit_ratio: Vec<Option<f64>>,
    p50_s: Vec<Option<f64>>,
    p99_s: Vec<Option<f64>>,
    max_s: Vec<Option<f64>>,
}

/// The samples of the server's INFO for the charts: one list per value. The lists are empty if there are no samples.
#[derive(Default, Serialize)]
struct Samples {
    at: Vec<f64>,
    used_memory_bytes: Vec<Option<f64>>,
    evictions: Vec<Option<f64>>,
}

/// Returns the charts, or nothing if the recording has no timeline.
pub(super) fn charts(recording: &Recording) -> Option<Markup> {
    let (runs, left_out) = runs(recording);
    if runs.is_empty() {
        return None;
    }
    let names: Vec<&str> = runs.iter().map(|run| run.name.as_str()).collect();
    Some(html! {
        section #closer hidden {
            h2 { "Details over time" }
            div.card {
                p.caption {
                    "Drag over a chart to zoom in, double-click to zoom out. The numbers below each chart are the values at the pointer."
                    @if left_out > 0 { " " (left_out) " repetitions are omitted to keep the page small; timeline.csv contains all of them." }
                }
                @if names.len() > 1 {
                    p { label { "Repetition: " select #run {
                        @for (index, name) in names.iter().enumerate() { option value=(index) { (name) } }
                    } } }
                }
                div #live {}
            }
        }
        script #recorded type="application/json" { (PreEscaped(json(&Recorded { runs }))) }
        script { (PreEscaped(SCRIPT)) }
    })
}

/// Returns the chart data as JSON that is safe inside a `script` element.
fn json(recorded: &Recorded<'_>) -> String {
    let json = serde_json::to_string(recorded).unwrap_or_else(|_| "{\"runs\":[]}".to_owned());
    json.replace('<', "\\u003c")
}

/// Returns the chart data of as many repetitions as fit into the page, and the number of omitted repetitions.
fn runs(recording: &Recording) -> (Vec<Run<'_>>, usize) {
    let (mut runs, mut points, mut left_out) = (Vec::new(), 0, 0);
    for variant in &recording.variants {
        for (number, repetition) in variant.repetitions.iter().enumerate() {
            let name = match variant.repetitions.len() {
                1 => variant.label.clone(),
                _ => format!("{}, repetition {}", variant.label, number + 1),
            };
            for run in of_repetition(&name, repetition) {
                points += run.intervals.at.len();
                if points <= POINTS_MAX {
                    runs.push(run);
                } else {
                    left_out += 1;
                }
            }
        }
    }
    (runs, left_out)
}

fn of_repetition<'a>(name: &str, repetition: &'a Repetition) -> Vec<Run<'a>> {
    let timeline = &repetition.timeline;
    let run = |name: String, intervals: Vec<&Interval>| Run {
        name,
        phases: repetition.phases.iter().map(phase).collect(),
        intervals: columns(&intervals),
        samples: samples(&repetition.samples),
    };
    if timeline.is_empty() {
        return Vec::new();
    }
    if timeline.windows(2).all(is_in_order) {
        return vec![run(name.to_owned(), timeline.iter().collect())];
    }
    let phases = repetition.phases.iter().enumerate();
    let alone = phases.map(|(index, phase)| {
        let own = timeline.iter().filter(|interval| interval.phase == index);
        run(format!("{name}: {}", phase.name), own.collect())
    });
    alone.filter(|run| !run.intervals.at.is_empty()).collect()
}

fn is_in_order(pair: &[Interval]) -> bool {
    match pair {
        [before, after] => after.at_s >= before.at_s + before.length_s - 1e-6,
        _ => true,
    }
}

fn phase(phase: &PhaseRecord) -> Phase<'_> {
    Phase {
        name: &phase.name,
        from: round_time(phase.started_s),
        to: round_time(phase.started_s + phase.elapsed_s),
    }
}

/// Returns the load over time for the charts, with one list per metric. Each list has an empty value after each phase,
/// so that the chart's lines do not cross pauses.
fn columns(intervals: &[&Interval]) -> Intervals {
    let mut columns = Intervals::default();
    for (place, interval) in intervals.iter().enumerate() {
        columns.push(interval.at_s + interval.length_s / 2.0, Some(interval));
        let next = intervals.get(place + 1);
        if next.is_some_and(|next| next.phase != interval.phase) {
            columns.push(interval.at_s + interval.length_s, None);
        }
    }
    columns
}

impl Intervals {
    fn push(&mut self, at_s: f64, interval: Option<&Interval>) {
        let figure =
            |read: &dyn Fn(&Interval) -> Option<f64>| interval.and_then(read).map(round_value);
        self.at.push(round_time(at_s));
        self.throughput.push(figure(&|one| {
            (one.length_s > 0.0).then(|| one.operations as f64 / one.length_s)
        }));
        self.hit_ratio.push(figure(&|one| {
            let reads = one.hits.saturating_add(one.misses);
            (reads > 0).then(|| one.hits as f64 / reads as f64)
        }));
        let answered = |read: fn(&Interval) -> f64| {
            figure(&move |one| (one.operations > 0).then(|| read(one)))
        };
        self.p50_s.push(answered(|one| one.p50_s));
        self.p99_s.push(answered(|one| one.p99_s));
        self.max_s.push(answered(|one| one.max_s));
    }
}

fn samples(samples: &[Sample]) -> Samples {
    let mut columns = Samples::default();
    let mut before: Option<&Sample> = None;
    for sample in samples {
        let evictions = before
            .filter(|before| sample.at_s > before.at_s)
            .map(|before| {
                let evicted = sample.evicted_keys.saturating_sub(before.evicted_keys);
                evicted as f64 / (sample.at_s - before.at_s)
            });
        columns.at.push(round_time(sample.at_s));
        columns
            .used_memory_bytes
            .push(Some(sample.used_memory_bytes as f64));
        columns.evictions.push(evictions.map(round_value));
        before = Some(sample);
    }
    columns
}

/// Rounds a value to five significant digits, which is more than a chart can show.
fn round_value(value: f64) -> f64 {
    format!("{value:.4e}").parse().unwrap_or(value)
}

/// Rounds a time in seconds to microseconds.
fn round_time(at_s: f64) -> f64 {
    (at_s * 1e6).round() / 1e6
}
