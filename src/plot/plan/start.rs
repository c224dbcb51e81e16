//! Plots the database load from the start of the sale on.

use super::NEGLIGIBLE_PER_S;
use super::node_loss::{draw_limit, limit, limit_entry};
use crate::axis::Axis;
use crate::canvas::{self, Canvas, Stroke};
use crate::labels::{self, Entry};
use crate::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use crate::svg::Svg;
use crate::theme::{self, Ink};
use cachebench_model::stats::format;
use cachebench_sizing::answer::Answer;
use cachebench_sizing::details::{Start, StartPoint};

const HEIGHT: f64 = 210.0;
/// The load has settled when it stays within this share of the peak from its last value.
const SETTLED: f64 = 0.02;
const SHOWN_MIN_S: f64 = 60.0;
/// The axis of time is logarithmic, because a peak of seconds would be a hairline beside hours. It begins here, with today's load.
const FIRST_S: f64 = 0.3;
const LOAD: (Ink, &str) = (Ink::Series(0), "starting from today's keys");
const STEADY: (Ink, &str) = (Ink::Series(2), "steady state");

pub(super) fn draw(answer: &Answer, start: &Start) -> Svg {
    let [peak, steady] = [start.peak_per_s, answer.order.database_per_s.value].map(|per_s| {
        if per_s < NEGLIGIBLE_PER_S {
            "almost no".to_owned()
        } else {
            format::estimated_count(per_s)
        }
    });
    let how_to_read = format!(
        "At the peak, {peak} requests/s reach the database, and {steady} requests/s once the cache has adapted to the sale's traffic."
    );
    canvas::draw(
        "Database load from the start of the sale",
        &how_to_read,
        |canvas: &mut Canvas| lay_out(canvas, answer, start),
    )
}

/// Returns the load until it has been settled for a while.
fn shown(start: &Start) -> &[StartPoint] {
    let (series, last) = (
        &start.series,
        start.series.last().map_or(0.0, |last| last.database_per_s),
    );
    let unsettled = series
        .iter()
        .rfind(|point| (point.database_per_s - last).abs() > SETTLED * start.peak_per_s);
    let end_s = (2.0 * unsettled.map_or(0.0, |point| point.at_s)).max(SHOWN_MIN_S);
    &series[..series.partition_point(|point| point.at_s <= end_s)]
}

fn lay_out(canvas: &mut Canvas, answer: &Answer, start: &Start) -> f64 {
    let (series, steady) = (shown(start), answer.order.database_per_s.value);
    let end_s = series.last().map_or(0.0, |last| last.at_s).max(SHOWN_MIN_S);
    let entries = [LOAD, STEADY].map(|(ink, name)| Entry::line(ink, name));
    let entries: Vec<Entry> = entries.into_iter().chain(limit_entry(answer)).collect();
    let top = labels::legend(canvas, 0.0, &entries) + 10.0;
    let area = canvas.panel_area(top, HEIGHT);
    let panel = Panel {
        area,
        x: Axis::log_seconds(FIRST_S, end_s, area.width()),
        y: Axis::from_zero(
            start
                .peak_per_s
                .max(steady)
                .max(1.1 * limit(answer).unwrap_or(0.0)),
            1.0,
            HEIGHT,
            format::short,
        ),
    };
    panel.draw_axes(canvas, true);
    let level = [panel.x.from, panel.x.to].map(|at| (at, Some(steady)));
    panel.draw_line(canvas, &level, Stroke::new(STEADY.0, 1.0));
    draw_limit(canvas, &panel, answer);
    let place = |point: &StartPoint| (point.at_s.max(FIRST_S).log10(), Some(point.database_per_s));
    let mut points: Vec<_> = series.iter().map(place).collect();
    points.extend(points.last().map(|(_, load)| (panel.x.to, *load)));
    panel.draw_line(canvas, &points, Stroke::new(LOAD.0, theme::LINE));
    panel.read_line(canvas, LOAD, &points, |at, load| {
        let when = if at > panel.x.from {
            format!("after {}", format::long_seconds(10_f64.powf(at)))
        } else {
            "today".to_owned()
        };
        (when, format!("{}/s", format::estimated_count(load)))
    });
    draw_y_axis_name(canvas, &area, "database requests/s");
    draw_x_axis_name(canvas, &area, "time since the start of the sale (log)")
}
