//! Plots how well the method predicts: today's hit ratios as predicted from a part of the requests, next to the true
//! ones.

use super::{curves, words};
use crate::axis::Axis;
use crate::canvas::{self, Canvas, PlotError, Stroke};
use crate::labels;
use crate::labels::Entry;
use crate::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use crate::svg::Svg;
use crate::theme;
use crate::theme::Ink;
use cachebench_sizing::answer::{Answer, SelfTestPoint};

const HEIGHT: f64 = 190.0;

/// The true hit ratios are today's, and have their colour.
const ACTUAL: (Ink, &str) = (Ink::Series(2), "true");
const PREDICTED: (Ink, &str) = (Ink::Shade(0), "predicted");

/// Draws the plot. Returns `None` if the answer has fewer than two predictions.
///
/// # Errors
/// When the SVG cannot be written, which would be a bug.
pub(super) fn draw(answer: &Answer) -> Result<Option<Svg>, PlotError> {
    let points = &answer.self_test;
    let (Some(first), Some(last)) = (points.first(), points.last()) else {
        return Ok(None);
    };
    if !(first.memory_bytes > 0.0 && last.memory_bytes > first.memory_bytes) {
        return Ok(None);
    }
    let lay_out = |canvas: &mut Canvas| lay_out(canvas, points, (first, last));
    Ok(Some(canvas::draw(
        "How well the method predicts",
        &how_to_read(points),
        lay_out,
    )))
}

fn lay_out(
    canvas: &mut Canvas,
    points: &[SelfTestPoint],
    (first, last): (&SelfTestPoint, &SelfTestPoint),
) -> f64 {
    let entries = [PREDICTED, ACTUAL].map(|(ink, name)| Entry::line(ink, name));
    let top = labels::legend(canvas, 0.0, &entries) + 8.0;
    let area = canvas.panel_area(top, HEIGHT);
    let lowest = points
        .iter()
        .map(|point| point.predicted.min(point.actual))
        .fold(1.0, f64::min);
    let panel = Panel {
        area,
        x: Axis::log_bytes(
            first.memory_bytes / 1.2,
            last.memory_bytes * 1.2,
            area.width(),
        ),
        y: curves::hit_ratio_axis(lowest, HEIGHT),
    };
    panel.draw_axes(canvas, true);
    draw_line(canvas, &panel, ACTUAL, points, |point| point.actual);
    draw_line(canvas, &panel, PREDICTED, points, |point| point.predicted);
    draw_y_axis_name(canvas, &area, "hit ratio today");
    draw_x_axis_name(canvas, &area, "memory for keys and values (log)")
}

fn draw_line(
    canvas: &mut Canvas,
    panel: &Panel,
    (ink, name): (Ink, &str),
    points: &[SelfTestPoint],
    hit_ratio: fn(&SelfTestPoint) -> f64,
) {
    let values = points
        .iter()
        .map(|point| (point.memory_bytes.log10(), Some(hit_ratio(point))));
    let values: Vec<_> = values.collect();
    panel.draw_line(canvas, &values, Stroke::new(ink, theme::LINE));
    panel.read_line(canvas, (ink, name), &values, curves::say);
    labels::mark_each(canvas, panel, ink, &values);
}

fn how_to_read(points: &[SelfTestPoint]) -> String {
    let errors = points
        .iter()
        .map(|point| (point.predicted - point.actual).abs());
    let mean = errors.sum::<f64>() / points.len() as f64;
    format!(
        "The same method predicted today's hit ratios from a small part of today's requests. On average, the predictions were {} \
         off. The intervals of the answer take this into account.",
        words::points(mean)
    )
}
