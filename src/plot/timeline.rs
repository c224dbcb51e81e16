//! Plots throughput, errors, hit ratio, latency and evictions over time.

use super::svg::Svg;
use super::time_axis::LoadTime;
use super::time_rows;
use super::time_rows::{Period, Range, Row, Subject};
use cachebench_model::recording::records::{Interval, Recording, Repetition, Sample};
use cachebench_model::stats::format;

/// Minimum length of a period in seconds. Shorter periods are rounding errors.
const PERIOD_MIN: f64 = 1e-9;

/// Draws the plot. Returns `None` if no phase took any time.
pub(crate) fn draw(recording: &Recording) -> Option<Svg> {
    let mut rows = vec![
        row(
            recording
                .first_plan()
                .throughput_unit(&recording.first_plan().phases),
            Range::Number,
            |one, time| intervals(one, time, &|interval| (interval.operations, None)),
        ),
        row("errors/s", Range::Failures, |one, time| {
            intervals(one, time, &|interval| (interval.errors, None))
        }),
        Row {
            label: |nanoseconds| format::seconds(nanoseconds * 1e-9),
            ..row("p99 latency", Range::Number, |one, time| {
                intervals(one, time, &|interval| {
                    let weighted = interval.p99_s * 1e9 * interval.operations as f64;
                    (weighted as u64, Some(interval.operations))
                })
            })
        },
    ];
    // On a virtual clock, these rows belong to the plot in the cache's time.
    if !super::cache_time::is_recorded(recording) {
        let reads = |interval: &Interval| {
            (
                interval.hits,
                Some(interval.hits.saturating_add(interval.misses)),
            )
        };
        rows.insert(
            2,
            row("hit ratio", Range::Share, move |repetition, time| {
                intervals(repetition, time, &reads)
            }),
        );
        rows.push(row("evictions/s", Range::Number, |repetition, time| {
            removals(repetition, time, |sample| sample.evicted_keys)
        }));
    }
    time_rows::draw(
        recording,
        &Subject {
            title: "Requests over time",
            how_to_read: "the shading separates the phases.",
            rows,
            ..Subject::default()
        },
    )
}

pub(super) fn row(
    name: &str,
    range: Range,
    periods: impl Fn(&Repetition, &LoadTime) -> Vec<Period> + 'static,
) -> Row {
    Row {
        name: name.to_owned(),
        label: if range == Range::Share {
            format::percent
        } else {
            format::short
        },
        range,
        periods: Box::new(periods),
        limit: Box::new(|_| None),
    }
}

/// Returns one period for each interval of the recording. `count` returns the number of events in an interval and, for
/// ratios, the denominator.
pub(super) fn intervals(
    repetition: &Repetition,
    time: &LoadTime,
    count: &dyn Fn(&Interval) -> (u64, Option<u64>),
) -> Vec<Period> {
    let period = |interval: &Interval| {
        let (from, to) = (
            time.at(repetition, interval.at_s),
            time.at(repetition, interval.at_s + interval.length_s),
        );
        let (value, of) = count(interval);
        let rate = |count: u64| count as f64 / interval.length_s;
        Period {
            from,
            to,
            value: rate(value),
            of: of.map_or(1.0, rate),
        }
    };
    let intervals = repetition.timeline.iter();
    let intervals = intervals.filter(|interval| interval.length_s > 0.0);
    let is_share = intervals
        .clone()
        .any(|interval| count(interval).1.is_some());
    added(intervals.map(period).collect(), is_share)
}

/// Adds up the values of phases that ran in parallel, so that periods no longer overlap.
pub(super) fn added(periods: Vec<Period>, is_share: bool) -> Vec<Period> {
    let overlap = |pair: &[Period]| matches!(pair, [a, b] if b.from < a.to - PERIOD_MIN);
    if !periods.windows(2).any(overlap) {
        return periods;
    }
    let mut edges: Vec<(f64, f64, &Period)> = periods
        .iter()
        .flat_map(|one| [(one.from, 1.0, one), (one.to, -1.0, one)])
        .collect();
    edges.sort_by(|a, b| a.0.total_cmp(&b.0));
    let (mut value, mut of, mut under_way, mut from) = (0.0, 0.0, 0.0, 0.0);
    let mut together = Vec::new();
    for (at, sign, period) in edges {
        if under_way > 0.5 && at > from + PERIOD_MIN {
            together.push(Period {
                from,
                to: at,
                value: f64::max(value, 0.0),
                of: if is_share { f64::max(of, 0.0) } else { 1.0 },
            });
        }
        value += sign * period.value;
        of += sign * period.of;
        under_way += sign;
        from = at;
    }
    together
}

/// Returns the growth per second of a `counter` between consecutive samples of the server's INFO.
pub(super) fn removals(
    repetition: &Repetition,
    time: &LoadTime,
    counter: fn(&Sample) -> u64,
) -> Vec<Period> {
    let period = |(a, b): (&Sample, &Sample)| {
        let rate = counter(b).saturating_sub(counter(a)) as f64 / (b.at_s - a.at_s);
        Period {
            from: time.at(repetition, a.at_s),
            to: time.at(repetition, b.at_s),
            value: rate,
            of: 1.0,
        }
    };
    let pairs = repetition
        .samples
        .iter()
        .zip(repetition.samples.iter().skip(1));
    pairs
        .filter(|(a, b)| b.at_s > a.at_s)
        .map(period)
        .filter(|period| period.to > period.from)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn period(from: f64, to: f64, value: f64) -> Period {
        Period {
            from,
            to,
            value,
            of: 2.0 * value,
        }
    }

    fn figures(periods: &[Period]) -> Vec<(f64, f64, f64, f64)> {
        let figures = |one: &Period| (one.from, one.to, one.value, one.of);
        periods.iter().map(figures).collect()
    }

    #[test]
    fn parallel_phases_are_added_up() {
        let streams = || {
            vec![
                period(0.0, 1.0, 10.0),
                period(1.0, 2.0, 20.0),
                period(0.5, 1.5, 4.0),
            ]
        };
        let shares = added(streams(), true);
        let expected = [
            (0.0, 0.5, 10.0, 20.0),
            (0.5, 1.0, 14.0, 28.0),
            (1.0, 1.5, 24.0, 48.0),
            (1.5, 2.0, 20.0, 40.0),
        ];
        assert_eq!(figures(&shares), expected);
        assert_eq!(figures(&added(streams(), false))[1], (0.5, 1.0, 14.0, 1.0));
        let alone = vec![period(0.0, 1.0, 3.0), period(1.0, 2.0, 4.0)];
        assert_eq!(figures(&added(alone, true)).len(), 2);
    }
}
