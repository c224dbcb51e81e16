//! Merges the timelines of several parts of a run. The intervals of a phase are aligned on its beginning, and are as long as
//! the longest ones. Percentiles are computed again from coarse histograms, with an error of up to 13%.

use std::collections::BTreeMap;

use super::{add, add_counts};
use crate::recording::latency::quarter_s;
use crate::recording::records::{Interval, Repetition};

/// Accepted deviation of an interval's start from a multiple of the width, as a share of the width.
const ROUNDING: f64 = 0.01;

/// Moves the phases of `other` to the times at which they began in `whole`. The times of separate recordings have different
/// starts, and a phase that began later because an earlier one took longer must not look like a long phase.
pub(super) fn aligned(whole: &Repetition, mut other: Repetition) -> Repetition {
    let began: Vec<f64> = other.phases.iter().map(|phase| phase.started_s).collect();
    let both = whole.phases.iter().zip(&began);
    let moves: Vec<f64> = both
        .map(|(mine, began_s)| mine.started_s - began_s)
        .collect();
    // Phases that `whole` lacks follow the last one that it has.
    let last = moves.last().copied().unwrap_or(0.0);
    let of_phase = |index: usize| moves.get(index).copied().unwrap_or(last);
    let at = |at_s: f64| {
        let phase = began.iter().rposition(|began_s| *began_s <= at_s);
        of_phase(phase.unwrap_or(0))
    };
    for (index, phase) in other.phases.iter_mut().enumerate() {
        phase.started_s += of_phase(index);
    }
    for interval in &mut other.timeline {
        interval.at_s += of_phase(interval.phase);
    }
    for event in &mut other.events {
        let by_s = at(event.at_s);
        event.at_s += by_s;
        event.ended_s = event.ended_s.map(|ended_s| ended_s + by_s);
    }
    for outage in other
        .outages
        .iter_mut()
        .flat_map(|outages| &mut outages.list)
    {
        outage.at_s += at(outage.at_s);
        outage.event_s = outage.event_s.map(|event_s| event_s + at(event_s));
    }
    let slices = other.cluster.iter_mut().flat_map(|load| &mut load.slices);
    for slice in slices {
        slice.at_s += at(slice.at_s);
    }
    other
}

/// Merges the timelines of all phases. `began` has the start of each phase, before the phases were merged.
pub(super) fn merged(
    whole: &Repetition,
    other: &Repetition,
    began: &[Vec<f64>; 2],
) -> Vec<Interval> {
    let phases = whole.phases.iter().enumerate();
    let merged = phases.flat_map(|(index, phase)| {
        let of = |timeline: &[Interval]| -> Vec<Interval> {
            let intervals = timeline.iter().filter(|interval| interval.phase == index);
            intervals.cloned().collect()
        };
        let parts = [of(&whole.timeline), of(&other.timeline)];
        let widths = parts.iter().flatten().map(|interval| interval.length_s);
        let width_s = widths.fold(0.0, f64::max);
        let mut slots: BTreeMap<u64, Interval> = BTreeMap::new();
        for (part, began) in parts.into_iter().zip(began) {
            let began_s = began.get(index).copied().unwrap_or_default();
            for interval in part {
                let place = ((interval.at_s - began_s) / width_s + ROUNDING).max(0.0) as u64;
                match slots.get_mut(&place) {
                    Some(sum) => add_interval(sum, &interval),
                    None => {
                        slots.insert(place, interval);
                    }
                }
            }
        }
        let ended_s = phase.started_s + phase.elapsed_s;
        let started_s = phase.started_s;
        slots.into_iter().map(move |(place, interval)| {
            let at_s = started_s + place as f64 * width_s;
            Interval {
                at_s,
                length_s: width_s.min((ended_s - at_s).max(1e-9)),
                ..interval
            }
        })
    });
    merged.collect()
}

fn add_interval(sum: &mut Interval, other: &Interval) {
    add(&mut sum.operations, other.operations);
    add(&mut sum.hits, other.hits);
    add(&mut sum.misses, other.misses);
    add(&mut sum.errors, other.errors);
    add_counts(&mut sum.errors_by_kind, &other.errors_by_kind);
    sum.max_s = sum.max_s.max(other.max_s);
    let mut latencies: BTreeMap<u16, u64> = sum.latencies.iter().copied().collect();
    for (quarter, count) in &other.latencies {
        add(latencies.entry(*quarter).or_default(), *count);
    }
    sum.latencies = latencies.into_iter().collect();
    sum.p50_s = quantile_s(sum, 0.5);
    sum.p99_s = quantile_s(sum, 0.99);
}

/// Returns a quantile of the latencies in `interval`: the middle of the range that contains it.
fn quantile_s(interval: &Interval, quantile: f64) -> f64 {
    let total: u64 = interval
        .latencies
        .iter()
        .fold(0, |sum, (_, count)| sum.saturating_add(*count));
    let wanted = (total as f64 * quantile).ceil() as u64;
    let mut seen = 0_u64;
    let found = interval.latencies.iter().find(|(_, count)| {
        add(&mut seen, *count);
        seen >= wanted
    });
    found.map_or(0.0, |(quarter, _)| {
        let middle_s = f64::midpoint(quarter_s(*quarter), quarter_s(quarter.saturating_add(1)));
        middle_s.min(interval.max_s)
    })
}
