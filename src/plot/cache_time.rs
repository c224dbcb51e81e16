//! Plots reads and evictions in the cache's time, and has the rows for other plots in that time.

use super::svg::Svg;
use super::time_axis::LoadTime;
use super::time_rows::{self, Period, Range, Row, Subject};
use super::timeline::{added, removals, row};
use cachebench_model::plan::{Action, Plan};
use cachebench_model::recording::cache_timeline::CacheInterval;
use cachebench_model::recording::records::{
    PhaseRecord, Recording, Repetition, Sample, VariantRecord,
};

/// With fewer reads for each point, a curve of the hit ratio shows mostly chance.
const READS_PER_POINT: u64 = 100;
const POINTS_MIN: u64 = 20;

/// Draws the plot. Returns `None` on a real clock, where the plot of the requests has these rows.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let in_cache_time = Some(variants(recording)?);
    let rows = vec![
        hit_ratio(&[]),
        misses(&[]),
        row("evictions/s", Range::Number, |repetition, time| {
            removals(repetition, time, |sample| sample.evicted_keys)
        }),
        row("expired keys/s", Range::Number, |repetition, time| {
            removals(repetition, time, |sample| sample.expired_keys)
        }),
    ];
    let subject = Subject {
        title: "The cache over time",
        how_to_read: "the time is that of the cache, by which its keys expire. The shading separates the phases.",
        rows,
        in_cache_time,
        points_max: Some(points_for_reads(recording)),
        ..Subject::default()
    };
    time_rows::draw(recording, &subject)
}

pub(super) fn is_recorded(recording: &Recording) -> bool {
    recording.any_phase(|phase| phase.cache_timeline.is_some())
}

/// Returns the variants with their phases and samples at the times of the cache, unless those are the real ones.
pub(super) fn variants(recording: &Recording) -> Option<Vec<VariantRecord>> {
    let variant = |(index, variant): (usize, &VariantRecord)| VariantRecord {
        label: variant.label.clone(),
        directives: Vec::new(),
        repetitions: variant
            .repetitions
            .iter()
            .map(|own| repetition(own, recording.experiment.plan(index)))
            .collect(),
    };
    is_recorded(recording).then(|| recording.variants.iter().enumerate().map(variant).collect())
}

fn repetition(real: &Repetition, plan: &Plan) -> Repetition {
    if real.phases.iter().any(|phase| phase.has_real_clock) {
        return Repetition {
            survival: None,
            ..real.clone()
        };
    }
    let mut moved = Repetition {
        maxmemory_bytes: real.maxmemory_bytes,
        ..Repetition::default()
    };
    let mut end_s = 0.0_f64;
    for (record, phase) in real.phases.iter().zip(&plan.phases) {
        let timeline = record.cache_timeline.clone().unwrap_or_default();
        let started_s = match moved.phases.last() {
            Some(before) if phase.beside => before.started_s,
            _ => timeline.started_s.max(end_s),
        };
        let elapsed_s = match phase.action {
            Action::Pause(length) => length.as_secs_f64(),
            Action::Load(_) => timeline.elapsed_s(),
        };
        end_s = end_s.max(started_s + elapsed_s);
        let known_s = moved.samples.last().map_or(0.0, |sample| sample.at_s);
        let samples = timeline
            .intervals
            .iter()
            .filter_map(|interval| sample(started_s, interval));
        moved
            .samples
            .extend(samples.filter(|sample| sample.at_s > known_s));
        moved.phases.push(PhaseRecord {
            name: record.name.clone(),
            started_s,
            elapsed_s,
            cache_timeline: Some(timeline),
            ..PhaseRecord::default()
        });
    }
    moved
}

fn sample(started_s: f64, interval: &CacheInterval) -> Option<Sample> {
    let state = interval.state?;
    Some(Sample {
        at_s: started_s + interval.end_s(),
        used_memory_bytes: state.used_memory_bytes,
        rss_bytes: 0,
        keys: state.keys,
        evicted_keys: state.evicted_keys,
        expired_keys: state.expired_keys,
        hits: 0,
        misses: 0,
        cpu_s: 0.0,
    })
}

pub(super) fn points_for_reads(recording: &Recording) -> usize {
    let reads = recording.variants.iter().map(|variant| {
        let reads = variant.reads();
        reads.hits.saturating_add(reads.misses) / variant.repetitions.len().max(1) as u64
    });
    let points = reads
        .filter(|reads| *reads > 0)
        .min()
        .map_or(u64::MAX, |reads| reads / READS_PER_POINT);
    usize::try_from(points.max(POINTS_MIN)).unwrap_or(usize::MAX)
}

pub(super) fn hit_ratio(hidden: &[usize]) -> Row {
    of_intervals("hit ratio", Range::Share, hidden, |interval| {
        (interval.hits as f64, interval.reads() as f64)
    })
}

pub(super) fn misses(hidden: &[usize]) -> Row {
    of_intervals("misses/s", Range::Number, hidden, |interval| {
        (interval.misses as f64, interval.length_s)
    })
}

pub(super) fn peak_misses(hidden: &[usize]) -> Row {
    of_intervals(
        "misses in the worst second",
        Range::Peaks,
        hidden,
        |interval| {
            (
                interval.peak_misses as f64 * interval.length_s,
                interval.length_s,
            )
        },
    )
}

/// `quotient` gives the numerator and the denominator of an interval's value. Parallel phases are added, except for the `hidden` ones.
fn of_intervals(
    name: &'static str,
    range: Range,
    hidden: &[usize],
    quotient: fn(&CacheInterval) -> (f64, f64),
) -> Row {
    let hidden = hidden.to_vec();
    row(
        name,
        range,
        move |repetition: &Repetition, time: &LoadTime| {
            let mut periods = Vec::new();
            let phases = repetition.phases.iter().enumerate();
            for (index, phase) in phases.filter(|(index, _)| !hidden.contains(index)) {
                let place = |since_s: f64| time.at(repetition, phase.started_s + since_s);
                let intervals = repetition
                    .cache_intervals(index)
                    .into_iter()
                    .filter(|interval| interval.length_s > 0.0);
                periods.extend(intervals.map(|interval| {
                    let (value, of) = quotient(&interval);
                    Period {
                        from: place(interval.at_s),
                        to: place(interval.end_s()),
                        value: value / interval.length_s,
                        of: of / interval.length_s,
                    }
                }));
            }
            added(periods, range == Range::Share)
        },
    )
}
