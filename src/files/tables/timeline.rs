//! Writes `timeline.csv`, with one row per time interval: the counters of the load, and the latest values from the
//! server's INFO. A simulation has no real time, so its rows are the intervals of the cache's time.

use std::io::{self, Write};

use super::field;
use cachebench_model::recording::cache_timeline::{CacheInterval, CacheState, CacheTimeline};
use cachebench_model::recording::records::{Interval, Recording, Repetition, Sample};
use cachebench_model::stats::per_second;

const HEADER: &str = "cell,repetition,phase,at_s,length_s,operations,throughput_per_s,hits,misses,errors,\
                      p50_s,p99_s,max_s,used_memory_bytes,rss_bytes,keys,evicted_keys,expired_keys,cache_time_s,cache_length_s";

pub(super) fn has_rows(repetition: &Repetition) -> bool {
    !repetition.timeline.is_empty()
        || repetition
            .phases
            .iter()
            .any(|phase| phase.cache_timeline.is_some())
}

/// Writes the timeline of `recording` as a table. Repetitions are counted from 1, and `at_s` from the start of the
/// repetition. The columns with values from INFO are empty before the first sample.
///
/// # Errors
/// When `out` fails.
pub(crate) fn write(recording: &Recording, out: &mut impl Write) -> io::Result<()> {
    writeln!(out, "{HEADER}")?;
    for variant in &recording.variants {
        for (number, repetition) in variant.repetitions.iter().enumerate() {
            let start = format!("{},{}", field(&variant.label), number + 1);
            let mut sent = vec![0; repetition.phases.len()];
            for interval in &repetition.timeline {
                write!(out, "{start},")?;
                write_row(repetition, interval, out)?;
                match cache_times(repetition, interval, &mut sent) {
                    Some((at_s, length_s)) => writeln!(out, ",{at_s:.6},{length_s:.6}")?,
                    None => writeln!(out, ",,")?,
                }
            }
            for phase in repetition
                .phases
                .iter()
                .filter(|_| repetition.timeline.is_empty())
            {
                if let Some(timeline) = &phase.cache_timeline {
                    write_simulated(&format!("{start},{}", field(&phase.name)), timeline, out)?;
                }
            }
        }
    }
    Ok(())
}

/// Returns the start and the length of `interval` in the cache's time. `sent` counts the operations of each phase before it.
fn cache_times(
    repetition: &Repetition,
    interval: &Interval,
    sent: &mut [u64],
) -> Option<(f64, f64)> {
    let phase = repetition.phases.get(interval.phase)?;
    let Some(timeline) = &phase.cache_timeline else {
        return phase
            .has_real_clock
            .then_some((interval.at_s, interval.length_s));
    };
    let sent = sent.get_mut(interval.phase)?;
    let from_s = timeline.time_after(*sent);
    *sent = sent.saturating_add(interval.operations);
    Some((from_s, timeline.time_after(*sent) - from_s))
}

fn write_simulated(start: &str, timeline: &CacheTimeline, out: &mut impl Write) -> io::Result<()> {
    for CacheInterval {
        at_s,
        length_s,
        operations,
        hits,
        misses,
        state,
        ..
    } in &timeline.intervals
    {
        let times = format!("{:.3},{length_s:.3}", timeline.started_s + at_s);
        write!(out, "{start},{times},{operations},,{hits},{misses},,,,,")?;
        match state {
            Some(CacheState {
                used_memory_bytes,
                keys,
                evicted_keys,
                expired_keys,
            }) => {
                writeln!(
                    out,
                    "{},,{keys},{evicted_keys},{expired_keys},{times}",
                    known(*used_memory_bytes)
                )?;
            }
            None => writeln!(out, ",,,,,{times}")?,
        }
    }
    Ok(())
}

/// Memory that is unknown is 0 in a recording, and empty in the table.
fn known(bytes: u64) -> String {
    if bytes == 0 {
        String::new()
    } else {
        bytes.to_string()
    }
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
    let throughput = per_second(*operations, *length_s);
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
            write!(
                out,
                "{used_memory_bytes},{},{keys},{evicted_keys},{expired_keys}",
                known(*rss_bytes)
            )
        }
        None => write!(out, ",,,,"),
    }
}

/// Returns the last INFO sample that was taken up to `at_s`.
fn sample_at(samples: &[Sample], at_s: f64) -> Option<&Sample> {
    samples
        .iter()
        .take_while(|sample| sample.at_s <= at_s)
        .last()
}
