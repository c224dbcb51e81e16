//! Plots the database load over time when a master is lost at the busiest time of the sale.

use super::goal::LIMIT;
use crate::axis::Axis;
use crate::canvas::{self, Canvas, PlotError, Stroke};
use crate::labels;
use crate::labels::{Entry, Swatch};
use crate::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use crate::svg::Svg;
use crate::theme;
use crate::theme::Ink;
use cachebench_model::stats::format;
use cachebench_sizing::answer::{Answer, Goal, LossPoint, NodeLoss};

const HEIGHT: f64 = 210.0;
/// If the plot covers more than this number of seconds, its horizontal axis shows minutes.
const MINUTES_FROM_S: f64 = 300.0;

/// The plot shows at least twice this number of seconds after the loss.
const SHOWN_MIN_S: f64 = 30.0;

/// A way to replace the lost master: the number of its series, its name and its database load.
type Way = (usize, &'static str, fn(&LossPoint) -> f64);

const EMPTY_NODE: Way = (3, "an empty node replaces it at once", |point| {
    point.empty_node_per_s
});
const PROMOTED_REPLICA: Way = (5, "its replica takes over", |point| {
    point.promoted_replica_per_s
});

/// Draws the plot. Returns `None` if the load over time is unknown.
///
/// # Errors
/// When the SVG cannot be written, which would be a bug.
pub(super) fn draw(answer: &Answer) -> Result<Option<Svg>, PlotError> {
    let series = &shown(&answer.node_loss);
    let (Some(first), Some(last)) = (series.first(), series.last()) else {
        return Ok(None);
    };
    let lay_out = |canvas: &mut Canvas| lay_out(canvas, answer, series, (first, last));
    Ok(Some(canvas::draw(
        "If a master is lost at the busiest time",
        &how_to_read(answer),
        lay_out,
    )))
}

fn lay_out(
    canvas: &mut Canvas,
    answer: &Answer,
    series: &[LossPoint],
    (first, last): (&LossPoint, &LossPoint),
) -> f64 {
    let has_replicas = series
        .iter()
        .any(|point| point.promoted_replica_per_s != point.empty_node_per_s);
    let ways = if has_replicas {
        vec![EMPTY_NODE, PROMOTED_REPLICA]
    } else {
        vec![EMPTY_NODE]
    };
    let entry = |(series, name, _): &Way| Entry::line(Ink::Series(*series), name);
    let entries: Vec<Entry> = ways.iter().map(entry).chain(limit_entry(answer)).collect();
    let top = labels::legend(canvas, 0.0, &entries) + 10.0;
    let area = canvas.panel_area(top, HEIGHT);
    let (unit_s, unit) = if last.at_s > MINUTES_FROM_S {
        (60.0, "minutes")
    } else {
        (1.0, "seconds")
    };
    let panel = Panel {
        area,
        x: Axis::with_fitting_labels(
            first.at_s / unit_s,
            last.at_s / unit_s,
            area.width(),
            |at| format!("{at:.0}"),
        ),
        y: Axis::from_zero(largest(answer, &ways), 1.0, HEIGHT, format::short),
    };
    panel.draw_axes(canvas, true);
    draw_limit(canvas, &panel, answer);
    for (number, name, load) in &ways {
        let points: Vec<_> = series
            .iter()
            .map(|point| (point.at_s / unit_s, Some(load(point))))
            .collect();
        panel.draw_line(
            canvas,
            &points,
            Stroke::new(Ink::Series(*number), theme::LINE),
        );
        labels::markers(canvas, &panel, Ink::Series(*number), &points);
        panel.read_line(canvas, (Ink::Series(*number), name), &points, |at, load| {
            let when = if at < 0.0 { "before" } else { "after" };
            let time = format::seconds(at.abs() * unit_s);
            (
                format!("{time} {when} the loss"),
                format!("{}/s", format::estimated_count(load)),
            )
        });
    }
    draw_y_axis_name(canvas, &area, "database requests/s");
    draw_x_axis_name(canvas, &area, &format!("{unit} since the loss"))
}

/// Returns the database load until it has been normal for a while. The load rises at once at 0 s, so a point with the
/// load before the loss is added there.
fn shown(loss: &NodeLoss) -> Vec<LossPoint> {
    let end_s = loss.recovery_s.map_or(f64::INFINITY, |recovery_s| {
        recovery_s.max(SHOWN_MIN_S) * 2.0
    });
    let mut points: Vec<LossPoint> = loss
        .series
        .iter()
        .copied()
        .filter(|point| point.at_s <= end_s)
        .collect();
    let after = points.partition_point(|point| point.at_s < 0.0);
    if let Some(before) = after
        .checked_sub(1)
        .and_then(|last| points.get(last))
        .copied()
    {
        points.insert(
            after,
            LossPoint {
                at_s: 0.0,
                ..before
            },
        );
    }
    points
}

fn how_to_read(answer: &Answer) -> String {
    let loss = &answer.node_loss;
    let peak = format!(
        "The lost master served {} of the requests. At first {} requests/s reach the database.",
        format::percent(loss.request_share),
        format::estimated_count(loss.peak_per_s)
    );
    let stampede = loss.stampede_requests.filter(|requests| *requests >= 2.0).map(|requests| {
        format!(
            " {} requests for the most popular key reach it at the same moment (if the database needs {} to answer), unless the \
             application lets only one request load a key.",
            format::estimated_count(requests),
            format::seconds(loss.database_response_s)
        )
    });
    peak + &stampede.unwrap_or_default()
}

/// Returns the upper end of the vertical axis.
fn largest(answer: &Answer, ways: &[Way]) -> f64 {
    let loads = answer
        .node_loss
        .series
        .iter()
        .flat_map(|point| ways.iter().map(|(_, _, load)| load(point)));
    let load = loads.fold(0.0, f64::max);
    // A limit far above would flatten the lines.
    load.max(
        1.1 * limit(answer)
            .filter(|limit| *limit < 2.0 * load)
            .unwrap_or(0.0),
    )
}

pub fn limit(answer: &Answer) -> Option<f64> {
    match answer.question.goal {
        Goal::DatabaseLimitPerS(limit) => Some(limit),
        Goal::NearBestHitRatio(_) => None,
    }
}

/// Draws the limit of the database if the user gave one.
pub(super) fn draw_limit(canvas: &mut Canvas, panel: &Panel, answer: &Answer) {
    if let Some(limit) = limit(answer).filter(|limit| *limit <= panel.y.to) {
        canvas.horizontal(panel.y(limit), panel.area, Stroke::new(LIMIT, 1.5).dashed());
    }
}

/// Returns the legend entry of the line that [`draw_limit`] draws.
pub(super) fn limit_entry(answer: &Answer) -> Option<Entry> {
    let limit = limit(answer)?;
    let name = format!("limit of the database: {}/s", format::limit(limit));
    Some(Entry::new(LIMIT, Swatch::Dashed, &name))
}
