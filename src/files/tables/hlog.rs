//! Writes `latency.hlog`, an HdrHistogram interval log (format 1.3) for other tools.
//!
//! The first line has no tag and covers all requests of the run, because tools such as Java's `HistogramLogProcessor`
//! read only lines without a tag by default. After it there is one line per variant, repetition and phase with the tag
//! `VARIANT/PHASE/REPETITION`, counted from 1. Values are in nanoseconds, except for the maximum in milliseconds. Times
//! are counted from the start of the run.

use std::io::{self, Write};
use std::time::{Duration, SystemTime};

use hdrhistogram::Histogram;
use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::{IntervalLogWriterBuilder, Tag};

use cachebench_model::recording::records::{PhaseRecord, Recording, Repetition};
use cachebench_model::stats::histograms::pool;
use cachebench_support::mask;

const NANOSECONDS_PER_MILLISECOND: f64 = 1e6;

struct Line<'a> {
    tag: String,
    start_s: f64,
    phase: &'a PhaseRecord,
}

/// Writes the latencies of `recording` as an interval log. Lines are sorted by their start times, as readers of this
/// format expect.
///
/// # Errors
/// When `out` fails or a histogram is corrupt.
pub(crate) fn write<W: Write>(recording: &Recording, out: &mut W) -> io::Result<()> {
    let mut lines = lines(recording);
    lines.sort_by(|a, b| a.start_s.total_cmp(&b.start_s));
    let mut serializer = V2DeflateSerializer::new();
    let mut log = header(recording).begin_log_with(out, &mut serializer)?;
    lines.retain(|line| line.phase.latency.count > 0);
    let mut write = |histogram: &Histogram<u64>, start_s, length_s, tag| {
        log.write_histogram(histogram, duration(start_s), duration(length_s), tag)
            .map_err(|error| io::Error::other(error.to_string()))
    };
    if let Some(first) = lines.first() {
        let ends = lines.iter().map(|line| line.start_s + line.phase.elapsed_s);
        let length_s = ends.fold(0.0, f64::max) - first.start_s;
        let histograms = lines.iter().map(|line| line.phase.latency.histogram());
        let histograms: Result<Vec<_>, _> = histograms.collect();
        let total = pool(histograms.map_err(io::Error::other)?);
        write(&total.ok_or_else(unpooled)?, first.start_s, length_s, None)?;
    }
    for line in &lines {
        let histogram = line.phase.latency.histogram().map_err(io::Error::other)?;
        let tag = Tag::new(&line.tag);
        write(&histogram, line.start_s, line.phase.elapsed_s, tag)?;
    }
    Ok(())
}

fn unpooled() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        "the latency histograms of the phases cannot be merged; run the workload again",
    )
}

fn header(recording: &Recording) -> IntervalLogWriterBuilder {
    let mut header = IntervalLogWriterBuilder::new();
    header
        .add_comment("[Histogram log format version 1.3]")
        .add_comment(&format!(
            "[{} by cachebench {}; nanoseconds]",
            mask::one_line(&recording.first_plan().name),
            mask::one_line(&recording.cachebench)
        ))
        .with_max_value_divisor(NANOSECONDS_PER_MILLISECOND);
    if let Ok(started) = recording.started_at.parse::<jiff::Timestamp>()
        && let Ok(started) = SystemTime::try_from(started)
    {
        header.with_start_time(started).with_base_time(started);
    }
    header
}

fn lines(recording: &Recording) -> Vec<Line<'_>> {
    let mut lines = Vec::new();
    for variant in &recording.variants {
        for (number, repetition) in variant.repetitions.iter().enumerate() {
            lines.extend(
                repetition
                    .phases
                    .iter()
                    .map(|phase| line(&variant.label, number + 1, repetition, phase)),
            );
        }
    }
    lines
}

fn line<'a>(
    variant: &str,
    number: usize,
    repetition: &Repetition,
    phase: &'a PhaseRecord,
) -> Line<'a> {
    let tag = format!("{variant}/{}/{number}", phase.name);
    Line {
        // In an interval log, a comma ends the tag, and readers split lines at spaces.
        tag: tag.replace(
            |letter| matches!(letter, ',' | ' ') || mask::controls(letter),
            "_",
        ),
        start_s: repetition.started_s + phase.started_s,
        phase,
    }
}

fn duration(seconds: f64) -> Duration {
    Duration::try_from_secs_f64(seconds).unwrap_or_default()
}
