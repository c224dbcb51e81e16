//! Plots one figure over time: the hit ratio during a watch, and the figures of a history.

use super::curves;
use crate::Plot;
use crate::axis::Axis;
use crate::canvas::{self, Canvas, Stroke};
use crate::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use crate::svg::Svg;
use crate::theme::{self, Ink};
use cachebench_model::stats::format;
use cachebench_sizing::monitoring::{History, series::Metric};
use cachebench_sizing::predict::outlook::Observation;
use cachebench_sizing::words;

const HEIGHT: f64 = 170.0;
/// A longer series is drawn with the highest of several steps in each point.
const POINTS_MAX: usize = 700;
/// The figures of a history, each with the name of its file, its title and its unit.
const FIGURES: [(Metric, &str, &str, &str); 4] = [
    (Metric::Commands, "requests", "Requests", "requests/s"),
    (Metric::Misses, "misses", "Misses", "misses/s"),
    (Metric::UsedBytes, "memory", "Memory", "used memory"),
    (Metric::Evicted, "evictions", "Evictions", "keys/s"),
];

struct Line<'a> {
    name: &'a str,
    /// The seconds since `start`, with the value if there is one.
    points: Vec<(f64, Option<f64>)>,
    start: &'a str,
    y: Axis,
    say: fn(f64) -> String,
}

/// Returns `None` if the server has counted no lookups.
pub fn of_watch(watch: &Observation) -> Option<Svg> {
    let [lowest, highest] = watch.extremes()?;
    let end_s = watch.hit_ratios.last()?.0.max(watch.seconds);
    let how_to_read = format!(
        "Today's server had between {} and {} hits. The results for other sizes are means over this time.",
        words::hit_ratio(lowest),
        words::hit_ratio(highest)
    );
    let line = Line {
        name: "hit ratio",
        points: watch.hit_ratios.clone(),
        start: "the start of the watch",
        y: curves::hit_ratio_axis(lowest, HEIGHT),
        say: words::hit_ratio,
    };
    Some(draw(
        "Hit ratio during the watch",
        &how_to_read,
        end_s,
        &line,
    ))
}

/// Returns a plot for each figure that the history has.
pub fn of_history(history: &History) -> impl Iterator<Item = Plot> {
    FIGURES
        .into_iter()
        .filter_map(|(metric, name, title, unit)| {
            let values = history.column(metric);
            let most = |values: &[f64]| {
                values
                    .iter()
                    .copied()
                    .filter(|value| value.is_finite())
                    .reduce(f64::max)
            };
            let highest = most(values)?;
            let width = values.len().div_ceil(POINTS_MAX);
            let times = (0..).map(|point| f64::from(point) * width as f64 * history.steps.step_s);
            let (y, say): (Axis, fn(f64) -> String) = match metric {
                Metric::UsedBytes => (Axis::bytes(highest, HEIGHT), format::bytes),
                _ => (
                    Axis::from_zero(highest, 1.0, HEIGHT, format::short),
                    format::short,
                ),
            };
            let line = Line {
                name: unit,
                points: times.zip(values.chunks(width).map(most)).collect(),
                start: &history
                    .date(history.steps.from_s)
                    .unwrap_or("the first output".to_owned()),
                y,
                say,
            };
            let peak = history.time(values.iter().position(|value| *value == highest)?);
            let how_to_read = format!(
                "The sum over all nodes. It was highest at {peak}, with {}.",
                say(highest)
            );
            let svg = draw(title, &how_to_read, history.seconds, &line);
            Some(Plot::new(name, svg))
        })
}

fn draw(title: &str, how_to_read: &str, end_s: f64, line: &Line<'_>) -> Svg {
    let (unit_s, unit) = time_unit(end_s);
    let ink = Ink::Series(0);
    let points = Vec::from_iter(
        line.points
            .iter()
            .map(|(at_s, value)| (at_s / unit_s, *value)),
    );
    canvas::draw(title, how_to_read, |canvas: &mut Canvas| {
        let area = canvas.panel_area(18.0, HEIGHT);
        let panel = Panel {
            area,
            x: Axis::with_fitting_labels(0.0, end_s / unit_s, area.width(), format::short),
            y: line.y.clone(),
        };
        panel.draw_axes(canvas, true);
        panel.draw_line(canvas, &points, Stroke::new(ink, theme::LINE));
        panel.read_line(canvas, (ink, line.name), &points, |at, value| {
            (
                format!("after {}", format::long_seconds(at * unit_s)),
                (line.say)(value),
            )
        });
        draw_y_axis_name(canvas, &area, line.name);
        draw_x_axis_name(canvas, &area, &format!("{unit} since {}", line.start))
    })
}

/// The length and the name of the unit for an axis that ends at `end_s`.
fn time_unit(end_s: f64) -> (f64, &'static str) {
    let mut units = [(86_400.0, "days"), (3600.0, "hours"), (60.0, "minutes")].into_iter();
    units
        .find(|(unit_s, _)| end_s > 5.0 * unit_s)
        .unwrap_or((1.0, "seconds"))
}
