//! The layout of plots with one row per variant and one panel per metric.

use super::canvas::{Align, Canvas, Rect, Text};
use super::survival_curve::draw_panel_name;
use super::theme::{self, Ink};
use super::{labels, text_width};
use cachebench_model::recording::records::{Recording, VariantRecord};

const HEAD: f64 = 26.0;
const LINE: f64 = 15.0;

pub(super) struct VariantRows<'a> {
    recording: &'a Recording,
    /// The names of the variants, each in one or two lines.
    names: Vec<Vec<String>>,
    panels: usize,
    across: usize,
    left: f64,
    width: f64,
}

impl<'a> VariantRows<'a> {
    pub(super) fn new(canvas: &Canvas, recording: &'a Recording, panels: usize) -> Self {
        let labels: Vec<&str> = recording
            .variants
            .iter()
            .map(|variant| variant.label.as_str())
            .collect();
        let room = if canvas.is_narrow() { 130.0 } else { 210.0 };
        let wrapped = |label: &&str| text_width::wrap(label, theme::BODY, room, 2);
        let mut names: Vec<Vec<String>> = labels.iter().map(wrapped).collect();
        if names.iter().flatten().any(|line| line.ends_with('…')) {
            let short = text_width::truncate_distinct(&labels, theme::BODY, room);
            names = short.into_iter().map(|name| vec![name]).collect();
        }
        let widths = names
            .iter()
            .flatten()
            .map(|name| text_width::width(name, theme::BODY));
        let left = canvas.left() + widths.fold(0.0, f64::max) + 26.0;
        let across = canvas.columns(panels);
        let width = (canvas.right() - left - theme::GAP * (across - 1) as f64) / across as f64;
        Self {
            recording,
            names,
            panels,
            across,
            left,
            width,
        }
    }

    fn row_height(&self) -> f64 {
        if self.names.iter().any(|lines| lines.len() > 1) {
            2.0 * LINE + 6.0
        } else if self.names.len() <= theme::SERIES {
            28.0
        } else {
            20.0
        }
    }

    fn area(&self, index: usize) -> Rect {
        let left = self.left + (index % self.across) as f64 * (self.width + theme::GAP);
        let height = self.row_height() * self.names.len() as f64;
        let top = HEAD + (index / self.across) as f64 * (HEAD + height + theme::TICK_ROOM + 6.0);
        Rect {
            left,
            top,
            right: left + self.width,
            bottom: top + height,
        }
    }

    pub(super) fn bottom(&self) -> f64 {
        self.area(self.panels.saturating_sub(1)).bottom + theme::TICK_ROOM + 8.0
    }

    /// Returns each variant with its colour and its row in the `area` of a panel.
    pub(super) fn rows(&self, area: Rect) -> impl Iterator<Item = (&'a VariantRecord, Ink, Rect)> {
        self.recording
            .variants
            .iter()
            .enumerate()
            .map(move |(row, variant)| {
                let top = area.top + self.row_height() * row as f64;
                let row = area.with_y(top, top + self.row_height());
                (variant, Ink::of_variant(self.recording, variant), row)
            })
    }

    /// Writes the name of a panel, and those of the variants if it is the leftmost. Returns its area.
    pub(super) fn begin_panel(&self, canvas: &mut Canvas, index: usize, name: &str) -> Rect {
        let area = self.area(index);
        let left = if self.across == 1 {
            canvas.left()
        } else {
            area.left
        };
        draw_panel_name(canvas, &Rect { left, ..area }, name);
        if index.is_multiple_of(self.across) {
            for ((_, ink, row), name) in self.rows(area).zip(&self.names) {
                let y = f64::midpoint(row.top, row.bottom);
                let target = row.with_x(canvas.left(), self.left - 4.0);
                canvas.switch(ink, target, |canvas| {
                    labels::marker(canvas, ink, (self.left - 14.0, y));
                    for (at, line) in name.iter().enumerate() {
                        let y = y + LINE * (at as f64 - (name.len() - 1) as f64 / 2.0);
                        canvas.text(Text::body(self.left - 25.0, y, line).align(Align::End));
                    }
                });
            }
        }
        area
    }
}
