//! Plots the curve behind an answer that is about a moment, such as a peak, a dip or a recovery, and marks that moment.

use std::collections::HashSet;
use std::mem::discriminant;
use std::ops::Range as Times;

use super::cited::Cited;
use super::svg::Svg;
use super::theme;
use super::time_rows::{self, Mark, Range, Row, Spot, Subject, between};
use super::timeline::row;
use super::{application, cache_time};
use cachebench_model::plan::Plan;
use cachebench_model::plan::metric::{PhaseMeasure, Topic};
use cachebench_model::recording::cache_timeline::CacheInterval;
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Recording, Repetition};
use cachebench_model::stats::format;

/// To find a dip, a phase is divided into so many parts, unless they would have fewer reads than `PART_READS_MIN`.
const PARTS: u64 = 24;
const PART_READS_MIN: u64 = 100;
/// A dip is at least this deep, beyond what chance explains.
const DIP: f64 = 0.1;
const QUERY_POINTS: usize = 120;
const LENGTH_POINTS_MIN: usize = 20;

/// What a row shows.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Figure {
    HitRatio,
    Misses,
    PeakMisses,
    Length,
    Queries,
    Duplicates,
}

impl Figure {
    fn of(measure: PhaseMeasure) -> Option<Self> {
        Some(match measure {
            PhaseMeasure::HitRatio | PhaseMeasure::TimeToHitRatio(_) => Self::HitRatio,
            PhaseMeasure::TimeToMisses(_) => Self::Misses,
            PhaseMeasure::PeakMisses => Self::PeakMisses,
            PhaseMeasure::PeakQueries => Self::Queries,
            PhaseMeasure::DuplicateQueries => Self::Duplicates,
            _ if measure.topic() == Topic::Length => Self::Length,
            _ => return None,
        })
    }

    fn is_in_cache_time(self) -> bool {
        !matches!(self, Self::Length | Self::Queries | Self::Duplicates)
    }

    /// With more points than the data has, a curve would show steps or noise.
    fn points_max(self, recording: &Recording) -> Option<usize> {
        match self {
            Self::HitRatio => Some(cache_time::points_for_reads(recording)),
            Self::Queries | Self::Duplicates => Some(QUERY_POINTS),
            Self::Length => firsts(recording)
                .map(|first| lengths(first).count().max(LENGTH_POINTS_MIN))
                .max(),
            Self::Misses | Self::PeakMisses => None,
        }
    }

    /// The row leaves out the reads of the phases that run in parallel with `phase`.
    fn row(self, plan: &Plan, phase: usize) -> Row {
        let hidden: Vec<usize> = plan
            .together_with(phase)
            .filter(|other| *other != phase)
            .collect();
        let mut row = match self {
            Self::HitRatio => cache_time::hit_ratio(&hidden),
            Self::Misses => cache_time::misses(&hidden),
            Self::PeakMisses => cache_time::peak_misses(&hidden),
            Self::Queries => row("database queries/s", Range::Number, |repetition, time| {
                application::load(repetition, time, |interval| interval.queries)
            }),
            Self::Duplicates => row("duplicate queries/s", Range::Number, |repetition, time| {
                application::load(repetition, time, |interval| interval.duplicate_queries)
            }),
            Self::Length => row(
                "length of the longest collection",
                Range::Peaks,
                |repetition, time| {
                    let mut points: Vec<_> = lengths(repetition)
                        .map(|(at_s, length)| (time.at(repetition, *at_s), *length as f64))
                        .collect();
                    points.sort_by(|a, b| a.0.total_cmp(&b.0));
                    between(&points)
                },
            ),
        };
        if self.is_in_cache_time() && !hidden.is_empty() {
            row.name += &format!(" in {}", plan.phases[phase].name);
        }
        row
    }
}

/// The first repetition of each variant.
fn firsts(recording: &Recording) -> impl Iterator<Item = &Repetition> {
    recording
        .variants
        .iter()
        .filter_map(|variant| variant.repetitions.first())
}

/// The samples of all phases, each with its time.
fn lengths(repetition: &Repetition) -> impl Iterator<Item = &(f64, u64)> {
    let all = repetition.phases.iter().flat_map(|phase| &phase.lengths);
    all.flat_map(|lengths| &lengths.samples)
}

/// Draws the plot, if one of the first `metrics` is about a moment. A hit ratio is so only if it has a dip, and `with_dips`.
pub fn draw(recording: &Recording, metrics: &[Cited<'_>], with_dips: bool) -> Option<Svg> {
    let asked = metrics.iter().filter_map(|cited| match cited.selector {
        Selector::Requests(scope, measure) if scope.is_whole_phase() => {
            Some((Figure::of(measure)?, cited.phase?, measure, cited))
        }
        _ => None,
    });
    let asked = asked.filter(|(_, phase, measure, _)| {
        *measure != PhaseMeasure::HitRatio || with_dips && has_dip(recording, *phase)
    });
    // Rings for the same measure in other phases would distract from the answer.
    let mut seen = HashSet::new();
    let asked: Vec<_> = asked
        .filter(|(_, _, measure, _)| seen.insert(discriminant(measure)))
        .collect();
    let (first, ..) = *asked
        .first()
        .filter(|_| recording.variants.len() <= theme::SERIES)?;
    let in_cache_time = cache_time::variants(recording).filter(|_| first.is_in_cache_time());
    let mut subject = Subject {
        title: "The answer over time",
        how_to_read: how_to_read(recording, first),
        ..Subject::default()
    };
    let mut figures = Vec::new();
    for (figure, phase, measure, cited) in asked
        .into_iter()
        .filter(|(figure, ..)| figure.is_in_cache_time() == first.is_in_cache_time())
    {
        let row = figures
            .iter()
            .position(|known| *known == figure)
            .unwrap_or_else(|| {
                figures.push(figure);
                subject.rows.push(figure.row(recording.first_plan(), phase));
                figures.len() - 1
            });
        if let Some((unit, goal)) = measure.goal() {
            subject.rows[row].limit =
                Box::new(move |_| Some((goal, format!("goal: {}", unit.format(goal)))));
        }
        let timed = in_cache_time.as_ref().unwrap_or(&recording.variants);
        for (variant, (record, timed)) in recording.variants.iter().zip(timed).enumerate() {
            let found = cited
                .selector
                .value(record)
                .zip(timed.repetitions.first())
                .and_then(|(value, first)| moment(first, phase, measure, value));
            subject
                .marks
                .extend(found.map(|(during_s, spot, label)| Mark {
                    row,
                    variant,
                    during_s,
                    spot,
                    label,
                }));
        }
    }
    subject.in_cache_time = in_cache_time;
    subject.points_max = figures
        .iter()
        .filter_map(|figure| figure.points_max(recording))
        .min();
    time_rows::draw(recording, &subject)
}

fn how_to_read(recording: &Recording, figure: Figure) -> &'static str {
    if figure.is_in_cache_time()
        && recording.any_phase(|phase| phase.has_real_clock && phase.failed() > 0)
    {
        "rings mark peaks, dips and reached goals. Failed requests count as misses."
    } else {
        "rings mark peaks, dips and reached goals."
    }
}

/// Returns where to look for the moment at which a measure has its `value`, and what to write there.
fn moment(
    repetition: &Repetition,
    phase: usize,
    measure: PhaseMeasure,
    value: f64,
) -> Option<(Times<f64>, Spot, Option<String>)> {
    let record = repetition.phases.get(phase)?;
    let during =
        |since_s: Times<f64>| record.started_s + since_s.start..record.started_s + since_s.end;
    Some(match measure {
        PhaseMeasure::HitRatio => (during(dip(repetition, phase)?), Spot::Lowest, None),
        PhaseMeasure::DuplicateQueries => (during(0.0..record.elapsed_s), Spot::Highest, None),
        PhaseMeasure::FinalLength => (
            during(record.elapsed_s..record.elapsed_s),
            Spot::Lowest,
            Some(format::count(value as u64)),
        ),
        _ if measure.goal().is_none() => (
            during(0.0..record.elapsed_s),
            Spot::Highest,
            Some(format::count(value.round() as u64)),
        ),
        _ if value.is_finite() => (
            during(value..value),
            Spot::Highest,
            Some(format!("after {}", format::seconds(value))),
        ),
        _ => return None,
    })
}

/// Divides a phase into parts with about equally many reads.
fn parts(repetition: &Repetition, phase: usize) -> Vec<CacheInterval> {
    let intervals = repetition.cache_intervals(phase);
    let reads_min = PART_READS_MIN.max(
        intervals
            .iter()
            .fold(0_u64, |sum, interval| sum.saturating_add(interval.reads()))
            / PARTS,
    );
    let mut parts: Vec<CacheInterval> = Vec::new();
    for interval in intervals {
        match parts.last_mut().filter(|part| part.reads() < reads_min) {
            Some(part) => {
                part.absorb(&interval);
                part.length_s = interval.end_s() - part.at_s;
            }
            None => parts.push(interval),
        }
    }
    parts.retain(|part| part.reads() >= reads_min);
    parts
}

fn has_dip(recording: &Recording, phase: usize) -> bool {
    firsts(recording).any(|first| dip(first, phase).is_some())
}

/// Returns the seconds of a phase in which its hit ratio is farthest below an earlier one. Neither a cold start is a dip, nor a phase
/// whose hit ratio is lower throughout.
fn dip(repetition: &Repetition, phase: usize) -> Option<Times<f64>> {
    let ratio = |part: &CacheInterval| part.hits as f64 / part.reads() as f64;
    let own = parts(repetition, phase);
    let own_best = own.iter().map(ratio).fold(0.0, f64::max);
    let mut best = (0..phase)
        .flat_map(|earlier| parts(repetition, earlier))
        .map(|part| ratio(&part))
        .fold(0.0, f64::max);
    let depths = own.iter().map(|part| {
        best = best.max(ratio(part));
        // Both ratios can be two standard deviations off, and a share has one of at most half the root of 1 / reads.
        let chance = 2.0 / (part.reads() as f64).sqrt();
        (best.min(own_best) - ratio(part) - chance, part)
    });
    let (depth, part) = depths.max_by(|a, b| a.0.total_cmp(&b.0))?;
    (depth >= DIP).then(|| part.at_s..part.end_s())
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::cache_timeline::CacheTimeline;
    use cachebench_model::recording::records::PhaseRecord;

    /// Each number is the hits among 1,000 reads in one second. Returns the dip of the last phase.
    fn dip_of(phases: &[&[u64]]) -> Option<Times<f64>> {
        let interval = |(second, hits): (u32, &u64)| CacheInterval {
            at_s: second.into(),
            length_s: 1.0,
            hits: *hits,
            misses: 1000 - hits,
            ..CacheInterval::default()
        };
        let phase = |hits: &&[u64]| PhaseRecord {
            cache_timeline: Some(CacheTimeline {
                started_s: 0.0,
                intervals: (0..).zip(*hits).map(interval).collect(),
            }),
            ..PhaseRecord::default()
        };
        dip(
            &Repetition {
                phases: phases.iter().map(phase).collect(),
                ..Repetition::default()
            },
            phases.len() - 1,
        )
    }

    #[test]
    fn a_dip_is_a_fall_and_not_a_cold_start_or_a_lower_level() {
        assert_eq!(dip_of(&[&[100, 800, 400, 700]]), Some(2.0..3.0));
        assert_eq!(dip_of(&[&[800], &[300, 600, 800]]), Some(0.0..1.0));
        assert_eq!(dip_of(&[&[100, 500, 800, 760]]), None);
        assert_eq!(dip_of(&[&[800], &[300, 320, 290]]), None);
    }
}
