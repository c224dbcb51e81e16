//! Plots what the users of an application and its database see over time.

use super::svg::Svg;
use super::time_axis::LoadTime;
use super::time_rows::{Period, Range, Row, Subject};
use super::{time_rows, timeline};
use cachebench_model::recording::application::OriginInterval;
use cachebench_model::recording::latency::quarter_s;
use cachebench_model::recording::records::{Interval, Recording, Repetition};
use cachebench_model::stats::format;

/// Time in seconds over which response times are summarized. In shorter periods, a percentile would be the maximum of a
/// few requests.
const WINDOW_S: f64 = 0.25;

/// Response times above this multiple of the objective are drawn at the upper edge, so that shorter ones stay visible.
const CUT: f64 = 4.0;

/// Draws the plot. Returns `None` if the requests did not go to an application.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let application = recording.first_plan().application.as_ref()?;
    let objective_s = application.objective.as_secs_f64();
    let row = |name: &str, count: fn(&OriginInterval) -> u64| {
        timeline::row(name, Range::Number, move |one, time| load(one, time, count))
    };
    time_rows::draw(
        recording,
        &Subject {
            title: "Response time and database load",
            how_to_read: "the first row shows the p95 response time. Times above \
                four times the objective are cut off. A query is a duplicate if the database already returned the same, unchanged page \
                within the TTL.",
            rows: vec![
                Row {
                    label: format::seconds,
                    limit: Box::new(move |_| {
                        Some((
                            objective_s,
                            format!("objective {}", format::seconds(objective_s)),
                        ))
                    }),
                    ..timeline::row(
                        "response p95",
                        Range::UpTo(objective_s * CUT),
                        response_times,
                    )
                },
                row("queries asked/s", |interval| interval.asked_queries),
                row("queries answered/s", |interval| interval.queries),
                row("duplicates/s", |interval| interval.duplicate_queries),
                row("stale reads/s", |interval| interval.stale_reads),
            ],
            ..Subject::default()
        },
    )
}

/// Returns the 95th percentile of the response times in each window.
fn response_times(repetition: &Repetition, time: &LoadTime) -> Vec<Period> {
    let mut periods = Vec::new();
    let mut window: Vec<&Interval> = Vec::new();
    let mut intervals = repetition.timeline.iter().peekable();
    while let Some(interval) = intervals.next() {
        window.push(interval);
        let end_s = interval.at_s + interval.length_s;
        let from_s = window.first().map_or(end_s, |first| first.at_s);
        let is_last = intervals
            .peek()
            .is_none_or(|next| next.phase != interval.phase);
        if end_s - from_s < WINDOW_S && !is_last {
            continue;
        }
        periods.extend(percentile(&window, 0.95).map(|value_s| Period {
            from: time.at(repetition, from_s),
            to: time.at(repetition, end_s),
            value: value_s,
            of: 1.0,
        }));
        window.clear();
    }
    periods
}

/// Returns the upper bound of the histogram range that contains a quantile of the latencies in `intervals`.
fn percentile(intervals: &[&Interval], quantile: f64) -> Option<f64> {
    let mut ranges: Vec<(u16, u64)> = intervals
        .iter()
        .flat_map(|interval| interval.latencies.iter().copied())
        .collect();
    ranges.sort_unstable();
    let total: u64 = ranges.iter().map(|(_, count)| count).sum();
    let wanted = (total as f64 * quantile).ceil() as u64;
    let mut seen = 0;
    let range = ranges.into_iter().find(|(_, count)| {
        seen += count;
        seen >= wanted
    });
    range.map(|(range, _)| quarter_s(range.saturating_add(1)))
}

pub(super) fn load(
    repetition: &Repetition,
    time: &LoadTime,
    count: fn(&OriginInterval) -> u64,
) -> Vec<Period> {
    let phases = repetition.phases.iter();
    let intervals = phases.filter_map(|phase| phase.application.as_ref());
    let intervals = intervals.flat_map(|one| &one.timeline);
    let period = |interval: &OriginInterval| Period {
        from: time.at(repetition, interval.at_s),
        to: time.at(repetition, interval.at_s + interval.length_s),
        value: count(interval) as f64 / interval.length_s,
        of: 1.0,
    };
    let intervals = intervals.filter(|interval| interval.length_s > 0.0);
    intervals.map(period).collect()
}
