//! Plots a few metrics over the numbers that `compare` lists, such as the throughput by clients, with a line for each value of the
//! other settings.

use super::axis::{Axis, ends_of};
use super::canvas::{self, Canvas, Rect, Stroke, Text};
use super::cited::{self, Cited};
use super::labels::{self, Entry};
use super::latency_percentiles::latency_axis;
use super::mean_and_band::Curve;
use super::panel::{Panel, draw_x_axis_name};
use super::theme::{self, Ink};
use crate::svg::Svg;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::Unit;
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::stats::format;

const HEAD: f64 = 24.0;
const HEIGHT: f64 = 220.0;
const NARROW_HEIGHT: f64 = 130.0;
/// The horizontal axis is logarithmic if its largest number is at least this multiple of its smallest.
const LOG_FROM: f64 = 8.0;

/// The variants that differ only in the number on the horizontal axis, each with its place on this axis.
pub(super) struct Line<'a> {
    pub(super) name: String,
    pub(super) ink: Ink,
    pub(super) points: Vec<(f64, &'a VariantRecord)>,
}

struct Curves<'a> {
    recording: &'a Recording,
    x: Axis,
    x_name: String,
    chosen: &'a [(usize, String)],
    lines: Vec<Line<'a>>,
}

/// Draws the first of the named `metrics` in which the variants differ. Returns `None` if `compare` has no numbers.
/// `chosen` has the indices and the names of the variants that the answer recommends.
pub fn draw(
    recording: &Recording,
    metrics: &[Cited<'_>],
    chosen: &[(usize, String)],
) -> Option<Svg> {
    let dimensions = load_dimensions(recording);
    let numeric = dimensions.iter().filter(|one| one.numbers.len() > 1);
    let across = numeric
        .rev()
        .max_by_key(|one| (one.is_load(), one.numbers.len()))?;
    let differs = |metric: &&Cited<'_>| {
        let values = || {
            recording
                .variants
                .iter()
                .filter_map(|one| metric.selector.value(one))
        };
        values().zip(values().skip(1)).any(|(a, b)| a != b)
    };
    let metrics = cited::panels(metrics.iter().filter(differs));
    metrics.first()?;
    let (x, places, scale) = axis(across);
    let mut lines = lines(recording, across, &places);
    let left_out = match lines.len().saturating_sub(theme::SERIES) {
        0 => String::new(),
        count => format!(
            " {count} of the {} lines are only in the table.",
            lines.len()
        ),
    };
    lines.truncate(theme::SERIES);
    let how_to_read = format!(
        "{}: each point is one variant.{left_out}{}{}",
        recording.first_plan().name,
        super::repetitions::repeats(recording),
        cited::noise_note(&metrics)
    );
    let name = match across.name.trim_start_matches(Dimension::OF_KEYS) {
        Dimension::VALUES => "value size",
        name => name,
    };
    let curves = Curves {
        recording,
        x,
        x_name: format!("{name}{scale}"),
        chosen,
        lines,
    };
    let lay_out = |canvas: &mut Canvas| curves.lay_out(canvas, &metrics);
    Some(canvas::draw(
        &format!("Results by {name}"),
        &how_to_read,
        lay_out,
    ))
}

/// Returns an axis with a tick at each value, the place of each value, and the words for a logarithmic scale.
fn axis(dimension: &Dimension) -> (Axis, Vec<f64>, &'static str) {
    let (least, most) = ends_of(dimension.numbers.iter().copied());
    let is_log = least > 0.0 && most >= LOG_FROM * least;
    let place = |number: &f64| if is_log { number.log10() } else { *number };
    let places: Vec<f64> = dimension.numbers.iter().map(place).collect();
    let tick = |label: &String| {
        label
            .strip_prefix(dimension.name.trim_start_matches(Dimension::OF_KEYS))
            .unwrap_or(label)
            .trim()
            .to_owned()
    };
    let mut ticks: Vec<_> = places
        .iter()
        .copied()
        .zip(dimension.labels.iter().map(tick))
        .collect();
    ticks.sort_by(|a, b| a.0.total_cmp(&b.0));
    let (from, to) = ends_of(places.iter().copied());
    let margin = 0.06 * (to - from);
    let axis = Axis {
        from: from - margin,
        to: to + margin,
        ticks,
    };
    (axis, places, if is_log { " (log)" } else { "" })
}

/// The entries of `compare`, if it varies the load or the target. Other comparisons have a row for each variant.
pub(super) fn load_dimensions(recording: &Recording) -> Vec<Dimension> {
    if !recording.experiment.compares_loads() {
        return Vec::new();
    }
    recording.experiment.dimensions()
}

pub(super) fn lines<'a>(
    recording: &'a Recording,
    across: &Dimension,
    places: &[f64],
) -> Vec<Line<'a>> {
    let mut lines: Vec<Line<'a>> = Vec::new();
    for (index, variant) in recording.variants.iter().enumerate() {
        let Some(place) = recording
            .experiment
            .value(index, &across.name)
            .and_then(|value| places.get(value))
        else {
            continue;
        };
        let name = recording
            .experiment
            .label(index, |one| one != across && one.labels.len() > 1);
        // Where the variants have colours of their own, lines do not reuse them.
        let ink = match Ink::of_variant(recording, variant) {
            Ink::Series(_) => Ink::Shade(lines.len()),
            _ => Ink::Series(lines.len()),
        };
        match lines.iter_mut().find(|line| line.name == name) {
            Some(line) => line.points.push((*place, variant)),
            None => lines.push(Line {
                name,
                ink,
                points: vec![(*place, variant)],
            }),
        }
    }
    for line in &mut lines {
        line.points.sort_by(|a, b| a.0.total_cmp(&b.0));
    }
    lines
}

impl Curves<'_> {
    fn lay_out(&self, canvas: &mut Canvas, metrics: &[&Cited<'_>]) -> f64 {
        let entries = self
            .lines
            .iter()
            .map(|line| Entry::line(line.ink, &line.name));
        let entries: Vec<Entry> = entries
            .filter(|_| self.lines.len() > 1)
            .chain(cited::goal_entry(metrics))
            .collect();
        let top = labels::legend_if(!entries.is_empty(), canvas, &entries);
        let (columns, height) = match canvas.is_narrow() {
            true => (1, NARROW_HEIGHT),
            false => (metrics.len(), HEIGHT),
        };
        let whole = canvas.panel_area(top, height);
        // Each panel has its own vertical axis.
        let step = (whole.width() + theme::AXIS_ROOM) / columns as f64;
        let mut bottom = top;
        for (index, metric) in metrics.iter().enumerate() {
            let left = whole.left + step * (index % columns) as f64;
            let top = top + HEAD + (HEAD + height + theme::TICK_ROOM) * (index / columns) as f64;
            bottom = top + height;
            let right = left + step - theme::AXIS_ROOM;
            let area = whole.with_x(left, right).with_y(top, bottom);
            self.draw_panel(canvas, area, metric, metrics);
        }
        let whole = Rect { bottom, ..whole };
        draw_x_axis_name(canvas, &whole, &self.x_name)
    }

    fn draw_panel(&self, canvas: &mut Canvas, area: Rect, metric: &Cited<'_>, all: &[&Cited<'_>]) {
        let (name, selector, unit) = (metric.title.as_str(), metric.selector, metric.unit());
        let curves: Vec<Curve> = self
            .lines
            .iter()
            .map(|line| curve(line, selector))
            .collect();
        let panel = Panel {
            area,
            x: self.x.clone(),
            y: y_axis(&self.lines, all, unit, area.height()),
        };
        let title = labels::fit_variant_names([name], area.width()).concat();
        canvas.text(Text::body(area.left, area.top - 11.0, title).bold());
        panel.draw_axes(canvas, true);
        cited::draw_goal(
            canvas,
            &panel,
            metric.goal.and_then(|goal| place(unit, goal)),
        );
        let say = |x: f64, y: f64| {
            let tick = self.x.ticks.iter().find(|(at, _)| *at == x);
            let value = if unit == Unit::Seconds {
                10_f64.powf(y)
            } else {
                y
            };
            (
                tick.map(|(_, label)| label.clone()).unwrap_or_default(),
                unit.format(value),
            )
        };
        for (line, curve) in self.lines.iter().zip(&curves) {
            panel.draw_spread(canvas, &curve.spread, line.ink);
            panel.draw_line(canvas, &curve.mean, Stroke::new(line.ink, theme::LINE));
            let name = if line.name.is_empty() {
                name
            } else {
                &line.name
            };
            panel.read_line(canvas, (line.ink, name), &curve.mean, say);
            for ((x, y), (_, variant)) in curve.mean.iter().zip(&line.points) {
                // The legend tells several lines apart by their markers.
                let ink = match Ink::of_variant(self.recording, variant) {
                    own @ Ink::Series(_) if self.lines.len() == 1 => own,
                    _ => line.ink,
                };
                if let Some(y) = y {
                    labels::marker(canvas, ink, (panel.x(*x), panel.y(*y)));
                }
            }
        }
        let results = self.chosen.iter().filter_map(|(index, name)| {
            let variant = self.recording.variants.get(*index)?;
            let mut points = self.lines.iter().flat_map(|line| &line.points);
            let (x, _) = points.find(|(_, other)| std::ptr::eq(*other, variant))?;
            Some(((*x, place(unit, selector.value(variant)?)?), name.as_str()))
        });
        cited::draw_rings(canvas, &panel, results.filter(|_| metric.goal.is_some()));
    }
}

/// Times are logarithms, because an overloaded server multiplies them.
fn place(unit: Unit, value: f64) -> Option<f64> {
    Some(if unit == Unit::Seconds {
        value.log10()
    } else {
        value
    })
    .filter(|place| place.is_finite())
}

fn curve(line: &Line<'_>, selector: Selector<'_>) -> Curve {
    let place = |value: f64| place(selector.definition().unit, value);
    let mut curve = Curve::default();
    for (x, variant) in &line.points {
        let summary = selector.summary(variant);
        curve
            .mean
            .push((*x, selector.value(variant).and_then(place)));
        if variant.repetitions.len() > 1 {
            curve.spread.push((
                *x,
                summary.and_then(|one| place(one.min).zip(place(one.max))),
            ));
        }
    }
    curve
}

/// Returns the axis that all `metrics` with this `unit` share.
fn y_axis(lines: &[Line<'_>], metrics: &[&Cited<'_>], unit: Unit, room: f64) -> Axis {
    let alike = || metrics.iter().filter(|metric| metric.unit() == unit);
    let curves: Vec<Curve> = alike()
        .flat_map(|metric| lines.iter().map(|line| curve(line, metric.selector)))
        .collect();
    let values: Vec<f64> = curves
        .iter()
        .flat_map(Curve::values)
        .chain(alike().filter_map(|metric| place(unit, metric.goal?)))
        .collect();
    let low = values.iter().copied().reduce(f64::min).unwrap_or(0.0);
    let high = values.iter().copied().reduce(f64::max).unwrap_or(0.0);
    match unit {
        Unit::Seconds => latency_axis(low, high),
        Unit::Share => Axis::shares(room),
        Unit::Bytes => Axis::bytes(high, room),
        Unit::Rate | Unit::Count => Axis::from_zero(high, 1.0, room, format::short),
    }
}
