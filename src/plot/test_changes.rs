//! Plots the change of each of several tests, with its confidence interval.

use super::canvas::{self, Align, Canvas, Rect, Stroke, Text};
use super::svg::Svg;
use super::text_width;
use super::theme::{self, Ink};
use cachebench_model::stats::format;

const ROW_HEIGHT: f64 = 20.0;
/// The scale reaches one of these changes on each side. Tiny ones shall not look large, and a huge one shall not hide the others.
const SCALES: [f64; 5] = [0.05, 0.1, 0.2, 0.5, 1.0];

/// Changes are shares of the baseline's value.
#[derive(Debug, Clone)]
pub struct Row {
    pub test: String,
    pub metric: String,
    pub relative: f64,
    pub interval: Option<[f64; 2]>,
    pub has_failed: bool,
}

/// Returns `None` if there are no rows.
pub fn draw(rows: &[Row]) -> Option<Svg> {
    let how_to_read = "Each mark is the change of a metric from the baseline, and its line the confidence interval. Tests that failed are red. \
                       Changes beyond the scale are drawn at its end.";
    (!rows.is_empty()).then(|| {
        canvas::draw("Changes by test", how_to_read, |canvas| {
            lay_out(canvas, rows)
        })
    })
}

fn lay_out(canvas: &mut Canvas, rows: &[Row]) -> f64 {
    let left = canvas.left();
    let width = canvas.right() - canvas.left();
    let zero = left + 0.77 * width;
    let reach = 0.2 * width;
    let ends = rows
        .iter()
        .flat_map(|row| row.interval.unwrap_or([row.relative; 2]));
    let largest = ends.map(f64::abs).fold(0.0, f64::max);
    let scale = SCALES
        .into_iter()
        .find(|scale| *scale >= largest)
        .unwrap_or(1.0);
    let x = |change: f64| zero + reach * (change / scale).clamp(-1.0, 1.0);
    let bottom = ROW_HEIGHT * (rows.len() + 1) as f64;
    for change in [-scale, 0.0, scale] {
        let (label, ink) = if change == 0.0 {
            ("0".to_owned(), Ink::Axis)
        } else {
            (format::change(change), Ink::Grid)
        };
        canvas.text(
            Text::body(x(change), ROW_HEIGHT / 2.0, label)
                .muted()
                .align(Align::Middle),
        );
        canvas.line(
            vec![(x(change), ROW_HEIGHT), (x(change), bottom)],
            Stroke::new(ink, 1.0),
        );
    }
    let names: Vec<&str> = rows.iter().map(|row| row.test.as_str()).collect();
    let metrics: Vec<&str> = rows.iter().map(|row| row.metric.as_str()).collect();
    let names = text_width::truncate_distinct(&names, theme::BODY, 0.39 * width);
    let metrics = text_width::truncate_distinct(&metrics, theme::BODY, 0.15 * width);
    for (index, ((row, name), metric)) in rows.iter().zip(names).zip(metrics).enumerate() {
        let y = ROW_HEIGHT * (index as f64 + 1.5);
        let ink = if row.has_failed { Ink::Bad } else { Ink::Text };
        canvas.text(Text::body(left, y, name).ink(ink));
        canvas.text(Text::body(left + 0.4 * width, y, metric).muted());
        if let Some([low, high]) = row.interval {
            canvas.line(vec![(x(low), y), (x(high), y)], Stroke::new(ink, 1.5));
        }
        canvas.rect(Rect::around((x(row.relative), y), 2.5, 5.0), ink, 1.0);
    }
    bottom + 12.0
}
