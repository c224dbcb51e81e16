//! Plots one metric over many recordings, with its mean between significant changes.

use super::axis::Axis;
use super::canvas::{self, Align, Canvas, Rect, Stroke, Text};
use super::labels::{self, Entry, Swatch};
use super::panel::{Panel, draw_x_axis_name};
use super::readings::Point;
use super::svg::Svg;
use super::text_width;
use super::theme;
use super::theme::Ink;
use cachebench_model::stats::change_points::ChangePoint;

const HEIGHT: f64 = 300.0;
/// Half the width in pixels of the dot that shows a measurement.
const RADIUS: f64 = 2.5;

/// The data and the texts of the plot.
#[derive(Debug, Clone, Copy)]
pub struct Trend<'a> {
    /// The name of the metric.
    pub title: &'a str,
    /// The explanation of the plot, which is shown below the title.
    pub how_to_read: &'a str,
    /// The measurements of the metric in time order. The time of a recovery that did not happen, or of
    /// a lost delivery, is infinite.
    pub values: &'a [f64],
    /// The changes of the metric that are statistically significant.
    pub changes: &'a [ChangePoint],
}

/// The indices of the runs that get a line before them.
#[derive(Debug, Clone, Copy, Default)]
pub struct Marks<'a> {
    /// The runs that were measured in another way than the one before.
    pub methods: &'a [usize],
    /// The runs with other settings than the one before.
    pub settings: &'a [usize],
}

/// Draws the plot with values formatted by `say`. Returns `None` for fewer than two measurements.
pub fn draw(trend: &Trend<'_>, say: impl Fn(f64) -> String) -> Option<Svg> {
    draw_named(trend, &[], Marks::default(), say)
}

/// Like [`draw`], with the `names` of the runs instead of their numbers, and with `marks`.
pub fn draw_named(
    trend: &Trend<'_>,
    names: &[&str],
    marks: Marks<'_>,
    say: impl Fn(f64) -> String,
) -> Option<Svg> {
    let lay_out = |canvas: &mut Canvas| lay_out(canvas, trend, names, marks, &say);
    (trend.values.len() > 1).then(|| canvas::draw(trend.title, trend.how_to_read, lay_out))
}

/// Returns ticks for the newest run, and for as many others as fit into `room` pixels.
fn named_ticks(names: &[&str], room: f64) -> Vec<(f64, String)> {
    let widths = names
        .iter()
        .map(|name| text_width::width(name, theme::SMALL));
    let widest = widths.fold(0.0, f64::max).min(room / 3.0) + 1.0;
    // A label at an edge is moved inwards by up to half its width.
    let step = (1.5 * (widest + 8.0) * names.len().saturating_sub(1) as f64 / room)
        .ceil()
        .max(1.0);
    let (places, names): (Vec<usize>, Vec<&str>) = names
        .iter()
        .copied()
        .enumerate()
        .rev()
        .step_by(step as usize)
        .rev()
        .unzip();
    places
        .into_iter()
        .map(number)
        .zip(text_width::truncate_distinct(&names, theme::SMALL, widest))
        .collect()
}

fn lay_out(
    canvas: &mut Canvas,
    trend: &Trend<'_>,
    names: &[&str],
    marks: Marks<'_>,
    say: impl Fn(f64) -> String,
) -> f64 {
    let values = trend.values;
    let top = legend(canvas, trend, marks);
    let area = canvas.panel_area(top + 20.0, if canvas.is_narrow() { 220.0 } else { HEIGHT });
    let finite = values.iter().copied().filter(|value| value.is_finite());
    let largest = finite.fold(0.0, f64::max);
    let mut panel = Panel {
        area,
        x: Axis::with_fitting_labels(1.0, values.len() as f64, area.width(), |at| {
            format!("{at:.0}")
        }),
        y: Axis::from_zero(largest, 1.0, area.height(), &say),
    };
    // With few runs, ticks would fall between them and repeat their numbers.
    let ticks = &mut panel.x.ticks;
    ticks.retain(|(at, _)| (at - at.round()).abs() < 1e-9);
    if !names.is_empty() {
        *ticks = named_ticks(names, area.width());
    }
    panel.draw_axes(canvas, true);
    let curve: Vec<(f64, Option<f64>)> = values
        .iter()
        .enumerate()
        .map(|(at, value)| (number(at), Some(*value).filter(|value| value.is_finite())))
        .collect();
    let mut start = 0;
    for end in marks.methods.iter().copied().chain([values.len()]) {
        panel.draw_line(
            canvas,
            &curve[start..end],
            Stroke::new(Ink::Series(0), 1.0).faint(0.6),
        );
        start = end;
    }
    for (at, value) in values.iter().enumerate() {
        let middle = (panel.x(number(at)), y(&panel, *value));
        canvas.rect(Rect::around(middle, RADIUS, RADIUS), Ink::Series(0), 1.0);
    }
    let points = values.iter().enumerate().map(|(at, value)| Point {
        pixels: (panel.x(number(at)), y(&panel, *value)),
        title: names.get(at).map_or_else(
            || format!("run {}", at + 1),
            |name| format!("run {}: {name}", at + 1),
        ),
        value: say(*value),
    });
    canvas.read_line(Ink::Series(0), trend.title, points);
    for x in marks
        .settings
        .iter()
        .map(|index| panel.x(number(*index) - 0.5))
    {
        canvas.vertical(x, area, Stroke::new(Ink::Series(3), theme::LINE));
    }
    levels(canvas, &panel, trend, marks.methods, &say);
    draw_x_axis_name(canvas, &area, "runs, oldest first")
}

/// Returns where the legend ends.
fn legend(canvas: &mut Canvas, trend: &Trend<'_>, marks: Marks<'_>) -> f64 {
    let mut entries = vec![Entry::new(Ink::Series(0), Swatch::Dot, "run")];
    if !trend.changes.is_empty() {
        entries.push(Entry::new(
            Ink::Series(1),
            Swatch::Bare,
            "mean between changes",
        ));
    }
    for (marked, series, name) in [
        (marks.methods, 2, "measured differently from here"),
        (marks.settings, 3, "other settings from here"),
    ] {
        if !marked.is_empty() {
            entries.push(Entry::new(Ink::Series(series), Swatch::Bare, name));
        }
    }
    labels::legend(canvas, 0.0, &entries)
}

/// Returns the position of a recording on the horizontal axis, which counts recordings from 1.
fn number(index: usize) -> f64 {
    index as f64 + 1.0
}

/// Returns the vertical position of a value. Infinite values are at the upper edge of the plot.
fn y(panel: &Panel, value: f64) -> f64 {
    match value.is_finite() {
        true => panel.y(value),
        false => panel.area.top,
    }
}

/// Draws the mean between significant changes as a line, and writes the old and the new mean at
/// each change.
fn levels(
    canvas: &mut Canvas,
    panel: &Panel,
    trend: &Trend<'_>,
    method_changes: &[usize],
    say: impl Fn(f64) -> String,
) {
    let borders = || method_changes.iter().map(|index| number(*index) - 0.5);
    for x in borders().map(|border| panel.x(border)) {
        canvas.vertical(x, panel.area, Stroke::new(Ink::Series(2), theme::LINE));
    }
    let mut from = 1.0;
    for (row, change) in trend.changes.iter().enumerate() {
        let at = number(change.index) - 0.5;
        from = borders().filter(|border| *border < at).fold(from, f64::max);
        let last = borders()
            .find(|border| *border > at)
            .unwrap_or(trend.values.len() as f64);
        level(canvas, panel, (from, at), change.before);
        if trend
            .changes
            .get(row + 1)
            .is_none_or(|next| number(next.index) > last)
        {
            level(canvas, panel, (at, last), change.after);
        }
        let x = panel.x(at);
        canvas.vertical(x, panel.area, Stroke::new(Ink::Muted, 1.0).dashed());
        let text = format!("{} → {}", say(change.before), say(change.after));
        let align = if x > f64::midpoint(panel.area.left, panel.area.right) {
            Align::End
        } else {
            Align::Start
        };
        let y = panel.area.top - 12.0 + 14.0 * (row % 3) as f64;
        canvas.text(Text::small(x, y, text).align(align));
        from = at;
    }
}

fn level(canvas: &mut Canvas, panel: &Panel, (from, to): (f64, f64), value: f64) {
    let y = y(panel, value);
    canvas.line(
        vec![(panel.x(from), y), (panel.x(to), y)],
        Stroke::new(Ink::Series(1), theme::LINE),
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::stats::change_points::change_points;

    #[test]
    fn the_newest_run_is_always_named() {
        let ticks = named_ticks(&["a", "b", "c", "d"], 60.0);
        assert_eq!(ticks, [(2.0, "b".to_owned()), (4.0, "d".to_owned())]);
    }

    #[test]
    fn a_change_is_drawn_with_its_levels() {
        let values: Vec<f64> = (0..40)
            .map(|i| f64::from(i % 3) + if i < 20 { 100.0 } else { 150.0 })
            .collect();
        let changes = change_points(&values);
        let trend = Trend {
            title: "p99",
            how_to_read: "",
            values: &values,
            changes: &changes,
        };
        let svg = draw(&trend, |value| format!("{value:.0}")).unwrap();
        assert!(svg.contains("101 → 151"), "{svg:?}");
        let single = Trend {
            values: &values[..1],
            changes: &[],
            ..trend
        };
        assert!(draw(&single, |value| value.to_string()).is_none());
    }
}
