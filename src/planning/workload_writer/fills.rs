//! How many writes leave today's keys in the cache, and how many more turn them into those of the steady sale.
//!
//! The writes go to random keys of a class, so x of them for each key leave the share exp(-x) absent.

use super::Traffic;
use super::classes::Line;
use super::timing::{Timing, is_evicted};
use cachebench_formulas::{Class, Pattern};
use cachebench_sizing::order::start::past::Past;

/// A class that should be complete lacks this share of its keys.
const ABSENT_MIN: f64 = 1e-4;

/// The writes for each line: before the start, and to skip from its end to the steady state.
pub(super) type Fills = [Vec<u64>; 2];

/// Returns the fills for the `lines` with a `share` of a pattern. It adds a line for the stored keys that the others cannot write.
pub(super) fn of(
    traffic: &Traffic<'_>,
    timing: Timing,
    (pattern, share): (&Pattern, f64),
    lines: &mut Vec<Line>,
) -> Fills {
    let Some(beginning) = traffic.beginning.filter(|_| !pattern.is_preloaded) else {
        return Fills::default();
    };
    let [evicted_s, oldest_s] = beginning.ages_s;
    // Keys that pile up must reach their planned number only at the end of the run.
    let piled_s = (oldest_s - timing.warm_up_s - timing.measured_s).max(1.0);
    let age_s = if is_evicted(traffic, pattern) {
        evicted_s
    } else {
        oldest_s
    };
    let steady = |age_s: f64| state(&beginning.past.steady(age_s), (pattern, share), lines);
    let (today, idle_today) = state(&beginning.past, (pattern, share), lines);
    // An order that is smaller than today's cache would evict the written keys at random.
    let (most, idle_most) = steady(age_s);
    let today = Vec::from_iter(today.into_iter().zip(most).map(|(own, most)| own.min(most)));
    let idle_today = idle_today.min(idle_most);
    let (later, idle_later) = match timing.skips {
        true => steady(age_s.min(piled_s)),
        false => (today.clone(), idle_today),
    };
    let (mut writes, mut idle_of_start) = (Vec::new(), 0.0);
    for (line, (today, later)) in lines.iter().zip(today.into_iter().zip(later)) {
        let (again, once) = match *line {
            Line::Lasting { per_s, .. } => (per_s, 0.0),
            Line::Passing {
                births_per_s,
                per_s,
                ..
            } => (per_s, births_per_s),
            Line::Born { per_s } | Line::Scattered { per_s } => (0.0, per_s),
        };
        writes.push([
            today,
            later - today - again * pattern.usage.stores * timing.start_s,
        ]);
        idle_of_start += once * pattern.usage.first_stores * timing.start_s;
    }
    let idle = [idle_today, idle_today.max(idle_later - idle_of_start)];
    if idle[1] >= 1.0 {
        let keys = 2.0 * idle[1];
        let [today, later] = idle.map(|stored| -keys * (1.0 - stored / keys).ln());
        lines.push(Line::Lasting { keys, per_s: 0.0 });
        writes.push([today, later - today]);
    }
    [0, 1].map(|fill| {
        writes
            .iter()
            .map(|both| both[fill].round() as u64)
            .collect()
    })
}

/// Returns the writes for each line that give an empty cache the keys of a `past`, and the number of stored keys beyond those.
fn state(past: &Past, (pattern, share): (&Pattern, f64), lines: &[Line]) -> (Vec<f64>, f64) {
    let stored = pattern
        .classes
        .iter()
        .map(|class| past.held(pattern, *class).keys);
    let mut idle = share * stored.sum::<f64>();
    let writes = lines.iter().map(|line| {
        let (keys, per_s, deaths_per_s) = match *line {
            Line::Lasting { keys, per_s } => (keys, per_s, 0.0),
            Line::Passing {
                births_per_s,
                lifetime_s,
                per_s,
            } => (births_per_s * lifetime_s, per_s, 1.0 / lifetime_s),
            Line::Born { .. } | Line::Scattered { .. } => return 0.0,
        };
        let absent = past
            .held(
                pattern,
                Class {
                    keys,
                    touches_per_s: per_s / keys,
                    deaths_per_s,
                },
            )
            .absent;
        idle -= keys * (1.0 - absent);
        -keys * absent.max(ABSENT_MIN).ln()
    });
    (writes.collect(), idle.max(0.0))
}
