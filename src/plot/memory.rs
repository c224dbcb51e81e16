//! Plots the server's memory, its resident memory and its number of keys over time.

use super::svg::Svg;
use super::time_axis::LoadTime;
use super::time_rows;
use super::time_rows::{Period, PeriodsFn, Range, Row, Subject, between};
use super::timeline::row;
use cachebench_model::recording::records::{Recording, Repetition, Sample, VariantRecord};
use cachebench_model::stats::format;

/// Draws the plot. Returns `None` if the recording has no samples of the server's INFO.
pub fn draw(recording: &Recording) -> Option<Svg> {
    time_rows::draw(
        recording,
        &Subject {
            title: "Memory and keys",
            how_to_read: "the memory and the number of keys that the server reports. In a cluster, all values are sums over \
                the nodes.",
            rows: vec![
                of_memory("used memory", used_memory),
                row("keys", Range::Number, keys),
            ],
            in_cache_time: super::cache_time::variants(recording),
            ..Subject::default()
        },
    )
}

/// Returns `None` if the resident memory of no server is known.
pub(super) fn draw_resident(recording: &Recording) -> Option<Svg> {
    let periods = |value: fn(&Sample) -> f64| -> PeriodsFn {
        Box::new(move |repetition, time| {
            let point = |sample: &Sample| (time.at(repetition, sample.at_s), value(sample));
            between(&repetition.resident_samples().map(point).collect::<Vec<_>>())
        })
    };
    let rows = vec![
        of_memory("resident memory", periods(|sample| sample.rss_bytes as f64)),
        Row {
            label: |ratio| format!("{ratio:.2}"),
            ..row(
                "fragmentation ratio",
                Range::Number,
                periods(Sample::fragmentation),
            )
        },
    ];
    let how_to_read = "the memory of the server process (RSS), which must fit in its container, and its ratio to used \
    memory. A nearly empty server has a high ratio, because RSS includes the program itself. In a cluster, memory is the sum \
    over the nodes.";
    time_rows::draw(
        recording,
        &Subject {
            title: "Resident memory",
            how_to_read,
            rows,
            ..Subject::default()
        },
    )
}

/// Returns a row of bytes, with `maxmemory` as its limit.
fn of_memory(name: &str, periods: impl Fn(&Repetition, &LoadTime) -> Vec<Period> + 'static) -> Row {
    Row {
        label: format::bytes,
        limit: Box::new(maxmemory),
        ..row(name, Range::Bytes, periods)
    }
}

/// Returns the variant's `maxmemory` and its label. In a cluster it is multiplied by the number of nodes, because the
/// plot shows the memory of all nodes together.
fn maxmemory(variant: &VariantRecord) -> Option<(f64, String)> {
    let limits = variant.repetitions.iter().map(|repetition| {
        let nodes = repetition
            .cluster
            .as_ref()
            .map_or(1, |cluster| cluster.nodes.len().max(1) as u64);
        (repetition.maxmemory_bytes.saturating_mul(nodes), nodes)
    });
    let peak = variant
        .samples()
        .map(|sample| sample.used_memory_bytes.max(sample.rss_bytes))
        .max()?;
    // A limit far above the memory would flatten its curve.
    let (limit, nodes) = limits
        .max()
        .filter(|(limit, _)| (1..=peak.saturating_mul(5)).contains(limit))?;
    let name = match nodes {
        1 => "maxmemory".to_owned(),
        _ => format!("maxmemory × {nodes}"),
    };
    Some((limit as f64, name))
}

fn used_memory(repetition: &Repetition, time: &LoadTime) -> Vec<Period> {
    sampled(repetition, time, |sample| sample.used_memory_bytes)
}

fn keys(repetition: &Repetition, time: &LoadTime) -> Vec<Period> {
    sampled(repetition, time, |sample| sample.keys)
}

fn sampled(repetition: &Repetition, time: &LoadTime, value: fn(&Sample) -> u64) -> Vec<Period> {
    let point = |sample: &Sample| (time.at(repetition, sample.at_s), value(sample) as f64);
    between(&repetition.samples.iter().map(point).collect::<Vec<_>>())
}
