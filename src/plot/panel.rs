//! A panel of a plot: a rectangle with two axes, into which data is drawn.

use super::axis::Axis;
use super::canvas::{Align, Canvas, Rect, Role, Stroke, Text};
use super::readings::{Fit, Point};
use super::theme;
use super::theme::Ink;

/// A panel of a plot, with its position and its axes.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Panel {
    pub(super) area: Rect,
    pub(super) x: Axis,
    pub(super) y: Axis,
}

impl Panel {
    /// A panel whose vertical axis has no values.
    pub(super) fn without_y(area: Rect, x: Axis) -> Self {
        let y = Axis::blank();
        Self { area, x, y }
    }

    /// Converts a value of the horizontal axis to pixels. Values outside the axis are moved to its nearer end.
    pub(super) fn x(&self, value: f64) -> f64 {
        self.area.left + share(&self.x, value) * self.area.width()
    }

    /// Converts a value of the vertical axis to pixels. Values outside the axis are moved to its nearer end.
    pub(super) fn y(&self, value: f64) -> f64 {
        self.area.bottom - share(&self.y, value) * self.area.height()
    }

    /// Draws the grid lines and the axes of the panel, and begins its [zone](Canvas::zone).
    pub(super) fn draw_frame(&self, canvas: &mut Canvas) {
        canvas.zone(self.area);
        for (at, _) in &self.x.ticks {
            canvas.vertical(self.x(*at), self.area, Stroke::new(Ink::Grid, 1.0));
        }
        for (at, _) in &self.y.ticks {
            canvas.horizontal(self.y(*at), self.area, Stroke::new(Ink::Grid, 1.0));
        }
        canvas.horizontal(self.area.bottom, self.area, Stroke::new(Ink::Axis, 1.0));
    }

    /// Draws the frame and the ticks. Panels in a row share the labels of the leftmost one's y axis.
    pub(super) fn draw_axes(&self, canvas: &mut Canvas, is_leftmost: bool) {
        self.draw_frame(canvas);
        self.draw_x_ticks(canvas);
        if is_leftmost {
            self.draw_y_ticks(canvas);
        }
    }

    /// Marks a value of the x axis with a line over the whole y axis.
    pub(super) fn mark_x(&self, canvas: &mut Canvas, at: f64, stroke: Stroke) {
        let ends = [(at, Some(self.y.from)), (at, Some(self.y.to))];
        self.draw_line(canvas, &ends, stroke);
    }

    /// Writes the tick labels below the panel.
    pub(super) fn draw_x_ticks(&self, canvas: &mut Canvas) {
        for (at, label) in &self.x.ticks {
            let text = Text::small(self.x(*at), self.area.bottom + 11.0, label.as_str()).muted();
            canvas.text(text.align(Align::Middle).of_tick());
        }
    }

    /// Writes the tick labels at the left of the panel.
    pub(super) fn draw_y_ticks(&self, canvas: &mut Canvas) {
        for (at, label) in &self.y.ticks {
            let text = Text::small(self.area.left - 6.0, self.y(*at), label.as_str()).muted();
            canvas.text(text.align(Align::End).of_tick());
        }
    }

    /// Draws a line through values. It is interrupted where values are missing.
    pub(super) fn draw_line(
        &self,
        canvas: &mut Canvas,
        values: &[(f64, Option<f64>)],
        stroke: Stroke,
    ) {
        for run in split_at_gaps(values) {
            canvas.line(
                run.iter().map(|(x, y)| (self.x(*x), self.y(*y))).collect(),
                stroke,
            );
        }
    }

    /// Lets a page show the `values` of a curve at the pointer. `say` formats both coordinates of a point.
    pub(super) fn read_line(
        &self,
        canvas: &mut Canvas,
        (ink, name): (Ink, &str),
        values: &[(f64, Option<f64>)],
        say: impl Fn(f64, f64) -> (String, String),
    ) {
        let points = values.iter().filter_map(|(x, y)| {
            let (title, value) = say(*x, (*y)?);
            let pixels = (self.x(*x), self.y((*y)?));
            Some(Point {
                pixels,
                title,
                value,
            })
        });
        canvas.read_line(ink, name, points);
        // Values that the whole axis leaves out, such as those of a warm-up, do not count for a part of it either.
        let highest = values
            .iter()
            .filter_map(|(x, y)| Some((*x, (*y)?)))
            .filter(|(_, y)| *y <= self.y.to)
            .max_by(|a, b| a.1.total_cmp(&b.1));
        if let Some((x, y)) = highest {
            canvas.fit_line(self.fit(y, |tick| say(x, tick).1));
        }
    }

    /// The lower part of the vertical axis that holds the value `highest`.
    fn fit(&self, highest: f64, label: impl Fn(f64) -> String) -> Fit {
        let top = (share(&self.y, highest) * 1.1).min(1.0);
        let end = self.y.from + top * (self.y.to - self.y.from);
        let mut ticks = self.y.ticks.clone();
        ticks.retain(|(at, _)| *at <= end);
        if ticks.len() < 2 && top > 0.0 {
            ticks = Axis::linear(self.y.from, end, self.area.height().max(84.0), 28.0, label).ticks;
        }
        Fit {
            top: top as f32,
            ticks: ticks
                .into_iter()
                .map(|(at, label)| (share(&self.y, at) as f32, label))
                .collect(),
        }
    }

    /// Draws the range from the minimum to the maximum over repetitions as a band.
    pub(super) fn draw_spread(
        &self,
        canvas: &mut Canvas,
        values: &[(f64, Option<(f64, f64)>)],
        ink: Ink,
    ) {
        for run in split_at_gaps(values) {
            let low = run.iter().map(|(x, (low, _))| (self.x(*x), self.y(*low)));
            let high = run
                .iter()
                .rev()
                .map(|(x, (_, high))| (self.x(*x), self.y(*high)));
            canvas.area(low.chain(high).collect(), ink, theme::SPREAD);
        }
    }
}

/// Writes the name of the horizontal axis below the tick labels, centred on `area`. Returns the height at which the plot ends.
pub(super) fn draw_x_axis_name(canvas: &mut Canvas, area: &Rect, name: &str) -> f64 {
    let middle = f64::midpoint(area.left, area.right);
    let text = Text::body(middle, area.bottom + theme::TICK_ROOM + 12.0, name);
    canvas.text(text.align(Align::Middle).with_role(Role::Axis));
    area.below_axis()
}

/// Writes the name of the vertical axis at the left edge of the plot, centred on `area`.
pub(super) fn draw_y_axis_name(canvas: &mut Canvas, area: &Rect, name: &str) {
    let middle = f64::midpoint(area.top, area.bottom);
    canvas.text(
        Text::body(canvas.left() + 2.0, middle, name)
            .align(Align::Middle)
            .upwards(),
    );
}

/// Returns the position of a value on an axis, from 0 to 1. NaN gives 0.
fn share(axis: &Axis, value: f64) -> f64 {
    let share = (value - axis.from) / (axis.to - axis.from);
    if share.is_finite() {
        share.clamp(0.0, 1.0)
    } else {
        0.0
    }
}

/// Splits a curve at its missing values.
fn split_at_gaps<T: Copy>(values: &[(f64, Option<T>)]) -> Vec<Vec<(f64, T)>> {
    let mut runs = vec![Vec::new()];
    for (x, value) in values {
        match (value, runs.last_mut()) {
            (Some(value), Some(run)) => run.push((*x, *value)),
            (None, Some(run)) if !run.is_empty() => runs.push(Vec::new()),
            _ => {}
        }
    }
    runs
}
