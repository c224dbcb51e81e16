//! Finds the time from which a figure keeps its goal until the end of a phase.
//!
//! Single intervals miss a goal by chance, so their shortfalls are added up, as in a CUSUM chart (E. S. Page, "Continuous inspection
//! schemes", Biometrika 41, 1954). The sum is highest where the figure crosses its goal.

use crate::plan::metric::PhaseMeasure;
use crate::recording::records::Repetition;

/// A stretch has missed the goal from this many standard deviations on. It is high because every stretch is tried.
const MISSED: f64 = 4.0;
/// The rest of the phase must be better than the goal by this many.
const KEPT: f64 = 2.0;

#[derive(Debug, Clone, Copy)]
struct Span {
    end_s: f64,
    /// Negative if the figure is better than the goal.
    shortfall: f64,
    /// That of `shortfall`, if the figure were exactly at the goal.
    variance: f64,
}

/// Returns the seconds since the start of a phase, which are infinite if the goal is not kept in the end.
pub(crate) fn value(measure: PhaseMeasure, repetition: &Repetition, phase: usize) -> Option<f64> {
    let intervals = repetition.cache_intervals(phase).into_iter();
    let spans: Vec<Span> = match measure {
        PhaseMeasure::TimeToHitRatio(goal) => intervals
            .filter(|interval| interval.reads() > 0)
            .map(|interval| {
                of_reads(
                    interval.end_s(),
                    interval.hits as f64,
                    interval.reads() as f64,
                    goal,
                )
            })
            .collect(),
        PhaseMeasure::TimeToMisses(limit) => intervals
            .map(|interval| Span {
                end_s: interval.end_s(),
                shortfall: interval.misses as f64 - limit * interval.length_s,
                variance: limit * interval.length_s,
            })
            .collect(),
        PhaseMeasure::TimeToLength(limit) => {
            let record = repetition.phases.get(phase)?;
            let samples = &record.lengths.as_ref()?.samples;
            let ends = samples.iter().skip(1).chain(samples.last());
            let span = |((_, length), (end_s, _)): (&(f64, u64), &(f64, u64))| Span {
                end_s: (end_s - record.started_s).max(0.0),
                shortfall: *length as f64 - limit,
                variance: 0.0,
            };
            samples.iter().zip(ends).map(span).collect()
        }
        _ => return None,
    };
    (!spans.is_empty()).then(|| kept_since_s(&spans))
}

fn of_reads(end_s: f64, hits: f64, reads: f64, goal: f64) -> Span {
    Span {
        end_s,
        shortfall: goal * reads - hits,
        variance: reads * goal * (1.0 - goal),
    }
}

fn kept_since_s(mut rest: &[Span]) -> f64 {
    let mut since_s = 0.0;
    while let Some(last) = end_of_first_shortfall(rest) {
        since_s = rest[last].end_s;
        rest = &rest[last + 1..];
    }
    let sum = |figure: fn(&Span) -> f64| rest.iter().map(figure).sum::<f64>();
    let is_kept =
        !rest.is_empty() && -sum(|span| span.shortfall) >= KEPT * sum(|span| span.variance).sqrt();
    if is_kept { since_s } else { f64::INFINITY }
}

/// Returns the last span of the first stretch that misses the goal by more than chance.
fn end_of_first_shortfall(spans: &[Span]) -> Option<usize> {
    let mut found = None;
    let [mut sum, mut variance, mut highest] = [0.0; 3];
    for (place, span) in spans.iter().enumerate() {
        sum += span.shortfall;
        variance += span.variance;
        if sum <= 0.0 && found.is_some() {
            break;
        } else if sum <= 0.0 {
            [sum, variance, highest] = [0.0; 3];
        } else if sum > highest {
            highest = sum;
            found = (found.is_some() || sum > MISSED * variance.sqrt()).then_some(place);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 300 seconds of 1,000 reads, with the usual scatter around `hit_ratio`.
    fn time_to(goal: f64, hit_ratio: impl Fn(f64) -> f64) -> f64 {
        let spans = (0..300).map(|second| {
            let scatter = [0.0, 20.0, -25.0, 10.0, -5.0][second % 5];
            let hits = (1000.0 * hit_ratio(second as f64 + 0.5) + scatter).min(1000.0);
            of_reads(second as f64 + 1.0, hits, 1000.0, goal)
        });
        kept_since_s(&spans.collect::<Vec<_>>())
    }

    #[test]
    fn a_cold_cache_reaches_its_goal_when_the_formula_says() {
        // Equally popular keys hit with 1 - exp(-t / 40), which is 80% after 64.4 s.
        let found = time_to(0.8, |at_s| 1.0 - (-at_s / 40.0).exp());
        assert!((found - 64.4).abs() < 2.0, "{found}");
    }

    #[test]
    fn a_later_dip_counts_but_scatter_does_not() {
        assert_eq!(time_to(0.8, |_| 0.82), 0.0);
        assert_eq!(
            time_to(0.8, |at_s| {
                if at_s < 50.0 || (200.0..204.0).contains(&at_s) {
                    0.3
                } else {
                    0.9
                }
            }),
            204.0
        );
    }

    #[test]
    fn a_goal_that_is_lost_or_only_touched_is_never_reached() {
        assert_eq!(
            time_to(0.8, |at_s| if at_s < 290.0 { 0.9 } else { 0.5 }),
            f64::INFINITY
        );
        assert_eq!(time_to(0.8, |_| 0.797), f64::INFINITY);
    }
}
