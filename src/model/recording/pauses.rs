//! Tells a server that cannot keep up from one that paused once, by the timeline of a phase.
//!
//! After a pause, the latency returns to what it was. With too high a rate, it rises as long as the rate lasts.

use std::ops::Range;

use super::records::{Interval, Repetition, VariantRecord};
use super::stalls::LONG_S;

/// A rate is too high if the server answers less by more than this share.
const DEFICIT: f64 = 0.01;
/// The latency of a distant server may drift by this share without any queue.
const DRIFT: f64 = 0.1;

/// Whether requests were piling up at the end of the period `during`, in seconds since the start of the repetition. That is so if the
/// lowest latency of its last third is above the lowest of all `intervals`, by more than the latency jumps between intervals. `None` if
/// there was no reply in the last third.
pub fn has_backlog<'a>(
    intervals: impl Iterator<Item = &'a Interval>,
    during: Range<f64>,
) -> Option<bool> {
    let answered: Vec<&Interval> = intervals.filter(|one| one.operations > 0).collect();
    // The median would not do, because requests that follow a reply never wait.
    let lowest = |from_s: f64, to_s: f64| {
        let within = answered
            .iter()
            .filter(|one| (from_s..to_s).contains(&one.at_s));
        within.map(|one| one.p99_s).reduce(f64::min)
    };
    let third_s = (during.end - during.start) / 3.0;
    let (usual_s, last_s) = (
        lowest(0.0, during.end)?,
        lowest(during.end - third_s, during.end)?,
    );
    let within = answered.iter().filter(|one| during.contains(&one.at_s));
    let next = within.clone().skip(1);
    let jumps = within.zip(next).map(|(a, b)| (a.p99_s - b.p99_s).abs());
    // A queue grows evenly, and one pause causes few jumps. Many large ones come from a busy machine.
    let jitter_s = quantile(0.75, jumps).unwrap_or(0.0);
    Some(last_s > (1.0 + DRIFT) * usual_s + DEFICIT * 2.0 * third_s + jitter_s)
}

/// The intervals with replies of the phase called `phase`.
fn answered<'a>(
    repetition: &'a Repetition,
    phase: &str,
) -> impl Iterator<Item = &'a Interval> + Clone + use<'a> {
    let index = repetition.phases.iter().position(|one| one.name == phase);
    repetition
        .timeline
        .iter()
        .filter(move |one| Some(one.phase) == index && one.operations > 0)
}

fn quantile(share: f64, values: impl Iterator<Item = f64>) -> Option<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get((values.len() as f64 * share) as usize).copied()
}

/// The p99 latency of a usual interval of the phase, which a pause does not change.
pub fn usual_p99_s(variant: &VariantRecord, phase: &str) -> Option<f64> {
    let intervals = variant
        .repetitions
        .iter()
        .flat_map(|one| answered(one, phase));
    quantile(0.5, intervals.map(|one| one.p99_s))
}

/// The length of the stall in seconds, if the phase ran once, had exactly one long stall in at most a quarter of its time, and no event
/// that explains it.
pub fn single_pause_s(variant: &VariantRecord, phase: &str) -> Option<f64> {
    let [repetition] = variant.repetitions.as_slice() else {
        return None;
    };
    let record = repetition.phases.iter().find(|other| other.name == phase)?;
    let lengths_s = record.listed_stalls().iter().map(|stall| stall.length_s);
    let long_s: Vec<f64> = lengths_s.filter(|length_s| *length_s >= LONG_S).collect();
    match long_s[..] {
        [only_s] if 4.0 * only_s <= record.elapsed_s && repetition.events.is_empty() => {
            Some(only_s)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::fixture::{pausing, served, stalled};

    #[test]
    fn only_too_high_a_rate_leaves_a_backlog() {
        let backlog = |capacity: &dyn Fn(f64) -> f64| {
            has_backlog(served(3.0, |_| 5000.0, capacity).timeline.iter(), 0.0..3.0)
        };
        assert_eq!(backlog(&|_| 5000.0), Some(false));
        assert_eq!(backlog(&|_| 4900.0), Some(true));
        for pause in [0.0..0.8, 1.5..2.3, 2.2..3.0] {
            assert_eq!(backlog(&pausing(std::slice::from_ref(&pause))), Some(false));
        }
    }

    #[test]
    fn a_machine_that_stalls_all_the_time_causes_no_backlog_and_hides_none() {
        for (deficit, is_too_high) in [(0.0, false), (0.1, true)] {
            let mut timeline = served(3.0, |_| 5000.0, |_| 5000.0).timeline;
            timeline.retain(|one| ((one.at_s * 100.0).round() as u32).is_multiple_of(20));
            let stalls_ms = [
                30, 190, 120, 60, 200, 140, 90, 170, 80, 150, 110, 180, 90, 160, 130,
            ];
            for (interval, stall_ms) in timeline.iter_mut().zip(stalls_ms) {
                interval.p99_s = f64::from(stall_ms) / 1000.0 + deficit * interval.at_s;
            }
            assert_eq!(has_backlog(timeline.iter(), 0.0..3.0), Some(is_too_high));
        }
    }

    #[test]
    fn two_pauses_are_no_single_one() {
        let pause_s = |periods: &[Range<f64>]| {
            let variant = VariantRecord {
                label: String::new(),
                directives: Vec::new(),
                repetitions: vec![stalled(periods)],
            };
            single_pause_s(&variant, "mix").map(|seconds| (seconds * 10.0).round())
        };
        let (first, second) = (1.0..1.8, 3.0..3.2);
        assert_eq!(pause_s(&[]), None);
        assert_eq!(pause_s(std::slice::from_ref(&first)), Some(8.0));
        assert_eq!(pause_s(&[first, second]), None);
    }
}
