//! Plots how each policy's reduction of misses is distributed over the traces of a study.

use super::axis::Axis;
use super::canvas::{self, Canvas, Rect, Stroke, Text};
use super::panel::{Panel, draw_x_axis_name};
use super::theme::{self, Ink};
use super::{Plot, text_width};

const ROW_HEIGHT: f64 = 24.0;

pub struct Row<'a> {
    pub size: &'a str,
    pub policy: &'a str,
    pub series: usize,
    pub mean: f64,
    /// One for each trace.
    pub reductions: &'a [f64],
    pub traces: &'a [String],
}

/// The rows of one size follow each other.
pub fn draw(rows: &[Row<'_>]) -> Plot {
    let how_to_read = "Each coloured mark is a trace, and the tall one their mean. Left of 0, a policy has more misses than FIFO.";
    Plot {
        name: "miss_reductions",
        svg: canvas::draw("Misses saved relative to FIFO", how_to_read, |canvas| {
            lay_out(canvas, rows)
        }),
    }
}

fn percent(share: f64) -> String {
    format!("{}%", (share * 1000.0).round() / 10.0 + 0.0)
}

fn lay_out(canvas: &mut Canvas, rows: &[Row<'_>]) -> f64 {
    let groups = rows.chunk_by(|a, b| a.size == b.size);
    let name_room = 0.3 * (canvas.right() - canvas.left());
    let area = Rect {
        left: canvas.left() + name_room + 12.0,
        top: 0.0,
        right: canvas.right() - 16.0,
        bottom: ROW_HEIGHT * (rows.len() + groups.clone().count()) as f64,
    };
    let all = rows.iter().flat_map(|row| row.reductions).copied();
    let from = all.clone().fold(0.0, f64::min) - 0.01;
    let to = all.fold(0.04, f64::max) + 0.01;
    let x = Axis::with_fitting_labels(from, to, area.width(), percent);
    let panel = Panel::without_y(area, x);
    panel.draw_frame(canvas);
    panel.draw_x_ticks(canvas);
    panel.mark_x(canvas, 0.0, Stroke::new(Ink::Axis, 1.0));
    let mut y = ROW_HEIGHT / 2.0;
    for group in groups {
        canvas.text(Text::body(canvas.left(), y, group[0].size).bold());
        let names = group.iter().map(|row| row.policy).collect::<Vec<_>>();
        for (row, name) in group.iter().zip(text_width::truncate_distinct(
            &names,
            theme::BODY,
            name_room,
        )) {
            y += ROW_HEIGHT;
            let mark = |share: f64, width: f64, height: f64| {
                Rect::around((panel.x(share), y), width / 2.0, height / 2.0)
            };
            canvas.text(Text::body(canvas.left(), y, name));
            // Where many marks overlap, the colour shows their density.
            let opacity = (2.0 / (row.reductions.len() as f64).sqrt()).clamp(0.15, 0.8);
            for (reduction, trace) in row.reductions.iter().zip(row.traces) {
                let (place, ink) = (mark(*reduction, 6.0, 10.0), Ink::Series(row.series));
                canvas.rect(place, ink, opacity);
                canvas.read_spot(ink, place, trace, &[(row.policy, percent(*reduction))]);
            }
            canvas.rect(mark(row.mean, 2.0, 18.0), Ink::Text, 1.0);
        }
        y += ROW_HEIGHT;
    }
    draw_x_axis_name(canvas, &area, "fewer misses than FIFO")
}
