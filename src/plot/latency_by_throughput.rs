//! Plots the p99 latency over the throughput that compared clients, pipelines, rates or value sizes have reached.

use super::axis::{Axis, ends_of};
use super::canvas::{self, Align, Canvas, Rect, Stroke, Text};
use super::free_place::Labels;
use super::labels::{self, Entry};
use super::latency_percentiles::latency_axis;
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::svg::Svg;
use super::theme;
use super::variant_curves::{Line, lines, load_dimensions};
use cachebench_model::plan::Dimension;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;

const HEIGHT: f64 = 260.0;

struct Point<'a> {
    load: &'a str,
    variant: &'a str,
    throughput: f64,
    p99_s: f64,
}

fn points<'a>(line: &Line<'a>, load: &'a Dimension, phase: &str) -> Vec<Point<'a>> {
    let points = line.points.iter().filter_map(|(index, variant)| {
        let value = |measure| {
            Scope::phase(phase)
                .metric(measure)
                .value(variant)
                .filter(|value| value.is_normal())
        };
        Some(Point {
            load: load.labels.get(*index as usize)?,
            variant: &variant.label,
            throughput: value(PhaseMeasure::Throughput)?,
            p99_s: value(PhaseMeasure::LatencyPercentile(99.0))?,
        })
    });
    points.collect()
}

/// Returns `None` unless `phase` was measured with several loads.
pub fn draw(recording: &Recording, phase: &str) -> Option<Svg> {
    let dimensions = load_dimensions(recording);
    let loads = dimensions.iter().filter(|dimension| dimension.is_load());
    let load = loads.rev().max_by_key(|dimension| dimension.labels.len())?;
    let indices: Vec<f64> = (0..load.labels.len()).map(|index| index as f64).collect();
    let lines = lines(recording, load, &indices);
    let curves: Vec<_> = lines.iter().map(|line| points(line, load, phase)).collect();
    if lines.len() > theme::SERIES || curves.iter().all(|curve| curve.len() < 2) {
        return None;
    }
    let how_to_read = format!(
        "{}, phase {phase}: where a line turns upwards, more load only makes requests wait longer.",
        recording.first_plan().name
    );
    Some(canvas::draw(
        "p99 latency over throughput",
        &how_to_read,
        |canvas| lay_out(canvas, &lines, &curves),
    ))
}

fn lay_out(canvas: &mut Canvas, lines: &[Line<'_>], curves: &[Vec<Point<'_>>]) -> f64 {
    let entries: Vec<Entry> = lines
        .iter()
        .map(|line| Entry::line(line.ink, &line.name))
        .collect();
    let top = labels::legend_if(lines.len() > 1, canvas, &entries);
    let area = canvas.panel_area(top + 12.0, HEIGHT);
    let all = curves.iter().flatten();
    let fastest = all
        .clone()
        .map(|point| point.throughput)
        .fold(0.0, f64::max);
    let (low, high) = ends_of(all.map(|point| point.p99_s.log10()));
    let panel = Panel {
        area,
        x: Axis::with_fitting_labels(0.0, fastest * 1.1, area.width(), format::short),
        y: latency_axis(low, high),
    };
    panel.draw_axes(canvas, true);
    let place = |point: &Point<'_>| (panel.x(point.throughput), panel.y(point.p99_s.log10()));
    let mut names = Labels::default();
    for (line, curve) in lines.iter().zip(curves) {
        canvas.line(
            curve.iter().map(place).collect(),
            Stroke::new(line.ink, theme::LINE),
        );
        for point in curve {
            let (x, y) = place(point);
            labels::marker(canvas, line.ink, (x, y));
            let values = [
                ("requests/s", format::short(point.throughput)),
                ("p99", format::seconds(point.p99_s)),
            ];
            canvas.read_spot(line.ink, Rect::at((x, y)), point.variant, &values);
            let places = [
                (x - 8.0, y - 11.0, Align::End),
                (x + 8.0, y + 12.0, Align::Start),
                (x + 8.0, y - 11.0, Align::Start),
                (x - 8.0, y + 12.0, Align::End),
            ];
            names.write(canvas, area, &Text::small(x, y, point.load), &places);
        }
    }
    draw_x_axis_name(canvas, &area, "throughput (requests/s)");
    draw_y_axis_name(canvas, &area, "p99 latency (log)");
    area.below_axis()
}
