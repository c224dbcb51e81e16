//! Writes `timeline.csv`, with one row per time interval: the counters of the load, and the latest values from the
//! server's INFO.

use std::io::{self, Write};

use super::field;
use cachebench_model::recording::records::{Interval, Recording, Repetition, Sample};

const HEADER: &str = "cell,repetition,phase,at_s,length_s,operations,throughput_per_s,hits,misses,errors,\
                      p50_s,p99_s,max_s,used_memory_bytes,rss_bytes,keys,evicted_keys,expired_keys";

/// Writes the timeline of `recording` as a table. Repetitions are counted from 1, and `at_s` from the start of the
/// repetition. The columns with values from INFO are empty before the first sample.
///
/// # Errors
/// When `out` fails.
pub(crate) fn write(recording: &Recording, out: &mut impl Write) -> io::Result<()> {
    writeln!(out, "{HEADER}")?;
    for variant in &recording.variants {
        for (number, repetition) in variant.repetitions.iter().enumerate() {
            for interval in &repetition.timeline {
                write!(out, "{},{},", field(&variant.label), number + 1)?;
                write_row(repetition, interval, out)?;
            }
        }
    }
    Ok(())
}

fn write_row(repetition: &Repetition, interval: &Interval, out: &mut impl Write) -> io::Result<()> {
    let Interval {
        at_s,
        length_s,
        operations,
        hits,
        misses,
        errors,
        p50_s,
        p99_s,
        max_s,
        phase,
        latencies: _,
        errors_by_kind: _,
    } = interval;
    let phase = repetition
        .phases
        .get(*phase)
        .map_or("", |phase| phase.name.as_str());
    let throughput = if *length_s > 0.0 {
        *operations as f64 / length_s
    } else {
        0.0
    };
    write!(
        out,
        "{},{at_s:.6},{length_s:.6},{operations},{throughput:.1},",
        field(phase)
    )?;
    write!(
        out,
        "{hits},{misses},{errors},{p50_s:.9},{p99_s:.9},{max_s:.9},"
    )?;
    match sample_at(&repetition.samples, at_s + length_s) {
        Some(sample) => {
            let Sample {
                used_memory_bytes,
                rss_bytes,
                keys,
                evicted_keys,
                expired_keys,
                ..
            } = sample;
            // A server that does not report its resident memory has 0 in the sample.
            let rss_bytes = match rss_bytes {
                0 => String::new(),
                bytes => bytes.to_string(),
            };
            writeln!(
                out,
                "{used_memory_bytes},{rss_bytes},{keys},{evicted_keys},{expired_keys}"
            )
        }
        None => writeln!(out, ",,,,"),
    }
}

/// Returns the last INFO sample that was taken up to `at_s`.
fn sample_at(samples: &[Sample], at_s: f64) -> Option<&Sample> {
    samples
        .iter()
        .take_while(|sample| sample.at_s <= at_s)
        .last()
}
