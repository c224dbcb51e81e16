//! Formats the counters of a run in Prometheus's text format, version 0.0.4.

use std::fmt::Write as _;

use super::{Current, MetricsSnapshot, Series};
use cachebench_model::plan::metric::Exported;
use cachebench_runner::{LatencyBuckets, PhaseProgress};

/// Exponents of the bounds of the latency histogram's buckets, which are powers of two in nanoseconds: from 2^12 ns (4
/// µs) to 2^34 ns (17 s). The buckets in which the load generator counts also have bounds at every power of two, so the
/// counts are exact.
const BUCKET_EXPONENTS: std::ops::RangeInclusive<u32> = 12..=34;

/// Formats all counters and gauges of a run, as the page `/metrics` shows them.
pub(super) fn text(board: &MetricsSnapshot) -> String {
    let totals: Vec<(Labels, PhaseProgress)> = board
        .totals()
        .into_iter()
        .map(|(series, total)| (Labels::of(board, series), total))
        .collect();
    let mut text = String::new();
    build(&mut text);
    counters(&mut text, &totals);
    latency(&mut text, &totals);
    deliveries(&mut text, &totals);
    if let Some(current) = &board.current {
        running_phase(&mut text, board, current);
    }
    text
}

/// The labels of a Prometheus series, as the text between the braces.
struct Labels(String);

impl Labels {
    fn of(board: &MetricsSnapshot, series: &Series) -> Self {
        let mut labels = Self(String::new());
        labels.add("workload", &board.workload);
        labels.add("cell", &series.variant);
        labels.add("phase", &series.phase);
        labels
    }

    fn add(&mut self, name: &str, value: &str) {
        if !self.0.is_empty() {
            self.0.push(',');
        }
        let _ = write!(self.0, "{name}=\"{}\"", escaped(value));
    }

    /// Returns a copy of the labels, with the label `name` added.
    fn with(&self, name: &str, value: &str) -> Self {
        let mut labels = Self(self.0.clone());
        labels.add(name, value);
        labels
    }
}

/// Escapes `\`, `"` and line ends in the value of a label.
fn escaped(value: &str) -> String {
    value
        .replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
}

fn family(text: &mut String, name: &str, kind: &str, help: &str) {
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
}

/// Starts the family of a metric of the catalogue, and returns its name.
fn exported(text: &mut String, metric: Exported, kind: &str) -> &'static str {
    family(text, metric.name, kind, &metric.help());
    metric.name
}

fn sample(text: &mut String, name: &str, labels: &Labels, value: f64) {
    let _ = writeln!(text, "{name}{{{}}} {value}", labels.0);
}

fn build(text: &mut String) {
    let name = "cachebench_build_info";
    family(text, name, "gauge", "Version of cachebench.");
    let mut labels = Labels(String::new());
    labels.add("version", env!("CARGO_PKG_VERSION"));
    sample(text, name, &labels, 1.0);
}

fn counters(text: &mut String, totals: &[(Labels, PhaseProgress)]) {
    let name = "cachebench_due_total";
    let help = "Scheduled requests; in a closed loop, requests sent.";
    family(text, name, "counter", help);
    for (labels, total) in totals {
        sample(text, name, labels, total.due as f64);
    }
    let name = exported(text, Exported::REQUESTS, "counter");
    for (labels, total) in totals {
        for (operation, count) in &total.by_operation {
            sample(
                text,
                name,
                &labels.with("operation", operation),
                *count as f64,
            );
        }
    }
    let name = exported(text, Exported::ERRORS, "counter");
    for (labels, total) in totals {
        for (kind, count) in &total.errors {
            sample(text, name, &labels.with("kind", kind), *count as f64);
        }
    }
    let name = exported(text, Exported::READS, "counter");
    for (labels, total) in totals {
        let counts = total.counts;
        for (outcome, count) in [("hit", counts.hits), ("miss", counts.misses)] {
            sample(text, name, &labels.with("outcome", outcome), count as f64);
        }
    }
}

fn latency(text: &mut String, totals: &[(Labels, PhaseProgress)]) {
    let name = exported(text, Exported::LATENCY, "histogram");
    for (labels, total) in totals {
        histogram(text, name, labels, &total.latencies);
    }
}

/// Writes the histogram of delivery times, for phases that publish messages.
fn deliveries(text: &mut String, totals: &[(Labels, PhaseProgress)]) {
    let has_deliveries = |(_, total): &&(Labels, PhaseProgress)| total.deliveries.count() > 0;
    let mut published = totals.iter().filter(has_deliveries).peekable();
    if published.peek().is_none() {
        return;
    }
    let name = exported(text, Exported::DELIVERY, "histogram");
    for (labels, total) in published {
        histogram(text, name, labels, &total.deliveries);
    }
}

fn histogram(text: &mut String, name: &str, labels: &Labels, spectrum: &LatencyBuckets) {
    let bucket = format!("{name}_bucket");
    for octave in BUCKET_EXPONENTS {
        let bound = labels.with("le", &seconds((1 << octave) - 1).to_string());
        sample(text, &bucket, &bound, spectrum.below_octave(octave) as f64);
    }
    let (count, sum) = (spectrum.count() as f64, spectrum.sum_ns() * 1e-9);
    sample(text, &bucket, &labels.with("le", "+Inf"), count);
    sample(text, &format!("{name}_sum"), labels, sum);
    sample(text, &format!("{name}_count"), labels, count);
}

/// Converts nanoseconds to seconds. A division rounds better than a multiplication by 1e-9, which would add digits.
fn seconds(ns: u64) -> f64 {
    ns as f64 / 1e9
}

/// Writes the gauges about the running phase, such as its current rates.
fn running_phase(text: &mut String, board: &MetricsSnapshot, current: &Current) {
    let labels = Labels::of(board, &current.series);
    let progress = &current.progress;
    let gauges = [
        (
            "phase_repetition",
            "Repetition of the running phase, counted from 1.",
            f64::from(board.repetition) + 1.0,
        ),
        (
            "phase_elapsed_seconds",
            "Time since the running phase started.",
            progress.elapsed_s,
        ),
        (
            "offered_rate",
            "Requests scheduled in the last second.",
            progress.due_rate,
        ),
        (
            "in_flight",
            "Requests sent and not yet answered.",
            progress.so_far.in_flight as f64,
        ),
        (
            "overdue",
            "Scheduled requests that are not sent yet.",
            progress.so_far.owed as f64,
        ),
    ];
    for (name, help, value) in gauges {
        let name = format!("cachebench_{name}");
        family(text, &name, "gauge", help);
        sample(text, &name, &labels, value);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use cachebench_runner::Progress;

    fn board() -> MetricsSnapshot {
        let mut so_far = PhaseProgress {
            due: 70,
            by_operation: BTreeMap::from([("get".to_owned(), 60), ("set".to_owned(), 5)]),
            errors: BTreeMap::from([("OOM".to_owned(), 2)]),
            in_flight: 4,
            ..PhaseProgress::default()
        };
        (so_far.counts.hits, so_far.counts.misses) = (50, 10);
        so_far.deliveries.record(3_000);
        so_far.deliveries.record(5_000);
        let series = Series {
            variant: "a \"b\"\\c\nd".to_owned(),
            phase: "mix".to_owned(),
        };
        let progress = Progress {
            so_far: so_far.clone(),
            ..Progress::default()
        };
        MetricsSnapshot {
            workload: "w".to_owned(),
            ended: BTreeMap::from([(series.clone(), so_far)]),
            current: Some(Current { series, progress }),
            ..MetricsSnapshot::default()
        }
    }

    /// Parses a sample into its name, labels and value. Panics if it violates the grammar of the text format.
    fn parsed(line: &str) -> (String, BTreeMap<String, String>, f64) {
        let (name, rest) = line.split_once('{').unwrap();
        let is_name = |text: &str| {
            let mut bytes = text.bytes();
            bytes
                .next()
                .is_some_and(|byte| byte.is_ascii_alphabetic() || byte == b'_')
                && bytes.all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        };
        assert!(is_name(name), "{line}");
        let (mut labels, mut rest) = (BTreeMap::new(), rest);
        while !rest.starts_with('}') {
            let (label, value) = rest.trim_start_matches(',').split_once("=\"").unwrap();
            assert!(is_name(label), "{line}");
            let mut letters = value.char_indices();
            let mut unescaped = String::new();
            let end = loop {
                match letters.next().unwrap() {
                    (at, '"') => break at,
                    (_, '\\') => unescaped.push(match letters.next().unwrap().1 {
                        'n' => '\n',
                        letter @ ('\\' | '"') => letter,
                        other => panic!("\\{other} in {line}"),
                    }),
                    (_, letter) => unescaped.push(letter),
                }
            };
            assert!(
                labels.insert(label.to_owned(), unescaped).is_none(),
                "{line}"
            );
            rest = &value[end + 1..];
        }
        (name.to_owned(), labels, rest[1..].trim().parse().unwrap())
    }

    #[test]
    fn samples_of_a_metric_follow_its_type() {
        let text = text(&board());
        assert!(text.ends_with('\n'));
        let (mut families, mut family) = (BTreeSet::new(), String::new());
        for line in text.lines() {
            if let Some(kind) = line.strip_prefix("# TYPE ") {
                let (name, kind) = kind.split_once(' ').unwrap();
                assert!(["counter", "gauge", "histogram"].contains(&kind), "{line}");
                assert_eq!(kind == "counter", name.ends_with("_total"), "{line}");
                assert!(families.insert(name.to_owned()), "{line} stands twice");
                family = name.to_owned();
            } else if !line.starts_with("# HELP ") {
                let name = parsed(line).0;
                let rest = name.strip_prefix(&family).unwrap();
                assert!(["", "_bucket", "_sum", "_count"].contains(&rest), "{line}");
            }
        }
    }

    #[test]
    fn counters_add_up_over_repetitions() {
        let text = text(&board());
        let of = |name: &str, label: (&str, &str)| {
            let mut samples = text
                .lines()
                .filter(|line| !line.starts_with('#'))
                .map(parsed);
            let found = samples.find(|(found, labels, _)| {
                found == name && labels.get(label.0).map(String::as_str) == Some(label.1)
            });
            found.map(|(.., value)| value)
        };
        assert_eq!(
            of("cachebench_requests_total", ("operation", "get")),
            Some(120.0)
        );
        assert_eq!(of("cachebench_errors_total", ("kind", "OOM")), Some(4.0));
        assert_eq!(
            of("cachebench_reads_total", ("outcome", "miss")),
            Some(20.0)
        );
        assert_eq!(
            of("cachebench_due_total", ("cell", "a \"b\"\\c\nd")),
            Some(140.0)
        );
        assert_eq!(of("cachebench_in_flight", ("phase", "mix")), Some(4.0));
        assert_eq!(
            of("cachebench_latency_seconds_bucket", ("le", "+Inf")),
            Some(0.0)
        );
        assert_eq!(
            of("cachebench_latency_seconds_bucket", ("le", "0.000004095")),
            Some(0.0)
        );
        assert_eq!(
            of("cachebench_delivery_seconds_bucket", ("le", "0.000004095")),
            Some(2.0)
        );
    }
}
