//! Plots the hit ratio by the memory for keys: today, at the sale, and with the other answer to an open question.
//! Vertical lines mark the orders, and a ring marks today's server.

use super::curves::{self, Samples};
use super::{goal, selection, words};
use crate::axis::Axis;
use crate::canvas::{self, Align, Canvas, PlotError, Rect, Stroke, Text};
use crate::free_place::Labels;
use crate::labels;
use crate::labels::Entry;
use crate::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use crate::svg::Svg;
use crate::theme;
use crate::theme::Ink;
use cachebench_model::stats::format;
use cachebench_sizing::answer::{Answer, Order};
use cachebench_sizing::details::{Details, Mismatch, TodayCheck};

pub(super) const HEIGHT: f64 = 290.0;
/// Height in pixels of the two rows of order names above the panel.
const HEAD: f64 = 36.0;
/// Width in pixels of the tick labels and the name of the axis at the right.
const RIGHT_AXIS_ROOM: f64 = 66.0;

/// The hit ratio is nearly the best possible one if it is lower by at most this difference.
const NEAR_BEST: f64 = 0.01;

/// The number of the series for the traffic of the sale.
const SALE: usize = 0;
/// The number of the series for today's traffic.
const TODAY: usize = 2;
/// The number of the series for the sale if many keys belong to one visitor each.
const VISITORS: usize = 1;

/// A curve with the number of its series and its name.
struct Line {
    series: usize,
    name: String,
    samples: Samples,
}

/// Draws the plot. Returns `None` if the answer has no curve or no order of positive size.
///
/// # Errors
/// When the SVG cannot be written, which would be a bug.
pub(super) fn draw(answer: &Answer, details: &Details) -> Result<Option<Svg>, PlotError> {
    let (Some((from, to)), false) = (memory_range(answer, details), answer.sale.points.is_empty())
    else {
        return Ok(None);
    };
    let how_to_read = format!(
        "A higher hit ratio means fewer requests to the database. The blue band is the 90% interval. Each vertical line is \
     the room for keys in an available size (masters × memory per node); the server needs the rest. {}",
        goal::how_to_read(answer)
    );
    let lay_out = |canvas: &mut Canvas| lay_out(canvas, answer, details, (from, to));
    Ok(Some(canvas::draw(
        "How much memory the cache needs",
        &how_to_read,
        lay_out,
    )))
}

fn lay_out(canvas: &mut Canvas, answer: &Answer, details: &Details, (from, to): (f64, f64)) -> f64 {
    // A phone has no room for the second axis.
    let beside = if canvas.is_narrow() {
        0.0
    } else {
        RIGHT_AXIS_ROOM
    };
    let (left, right) = (canvas.left() + theme::AXIS_ROOM, canvas.right() - beside);
    let x = Axis::log_bytes(from, to, right - left);
    let lines = lines(answer, details, &x);
    let top = labels::legend(canvas, 0.0, &entries(answer, &lines)) + HEAD;
    let area = canvas.panel_area(top, HEIGHT).with_x(left, right);
    let y = curves::hit_ratio_axis(
        lowest(&lines)
            .min(
                Some(goal::hit_ratio(answer))
                    .filter(|goal| *goal > 0.0)
                    .unwrap_or(1.0),
            )
            .min(today(&details.today_check).map_or(1.0, |(_, hit_ratio)| hit_ratio)),
        HEIGHT,
    );
    let panel = Panel { area, x, y };
    goal::shade(canvas, &panel, answer);
    panel.draw_axes(canvas, true);
    draw_orders(canvas, &panel, answer);
    draw_lines(canvas, &panel, &lines);
    goal::draw(canvas, &panel, answer);
    draw_today(canvas, &panel, today(&details.today_check));
    if !canvas.is_narrow() {
        draw_database_axis(canvas, &panel, goal::reads_per_s(answer));
    }
    draw_y_axis_name(canvas, &area, "hit ratio");
    let name = match canvas.is_narrow() {
        true => "memory for keys and values (log)",
        false => "memory for keys and values on all masters together (log)",
    };
    draw_x_axis_name(canvas, &area, name)
}

/// Draws only the model's curve for today's traffic, and today's server. Returns `None` if the position of that is unknown.
pub(super) fn draw_mismatch(mismatch: &Mismatch) -> Option<Svg> {
    let (bytes, hit_ratio) = today(&mismatch.check)?;
    let lay_out = |canvas: &mut Canvas| {
        let (left, right) = (canvas.left() + theme::AXIS_ROOM, canvas.right());
        let x = Axis::log_bytes(bytes / 8.0, bytes * 4.0, right - left);
        let lines = [Line {
            series: TODAY,
            name: "the model with today's traffic".to_owned(),
            samples: curves::along(&mismatch.curve, &x),
        }];
        let entry = Entry::line(Ink::Series(TODAY), &lines[0].name);
        let top = labels::legend(canvas, 0.0, &[entry]) + HEAD / 2.0;
        let area = canvas.panel_area(top, HEIGHT);
        let y = curves::hit_ratio_axis(lowest(&lines).min(hit_ratio), HEIGHT);
        let panel = Panel { area, x, y };
        panel.draw_axes(canvas, true);
        draw_lines(canvas, &panel, &lines);
        draw_today(canvas, &panel, today(&mismatch.check));
        draw_y_axis_name(canvas, &area, "hit ratio");
        draw_x_axis_name(canvas, &area, "memory for keys and values (log)")
    };
    let how_to_read = "A model that reproduces today's hit ratio passes through the ring. Do not use this curve to size a cache.";
    Some(canvas::draw(
        "The model and today's server",
        how_to_read,
        lay_out,
    ))
}

/// Returns the range of the horizontal axis in bytes, which shows the selected orders and where the hit ratio stops rising.
fn memory_range(answer: &Answer, details: &Details) -> Option<(f64, f64)> {
    let visitors = answer.if_visitors.iter().map(|case| &case.order);
    let orders = selection::orders(answer).into_iter().chain(visitors);
    let sizes: Vec<f64> = orders
        .map(|order| order.cache_bytes as f64)
        .chain(details.today_check.memory_bytes)
        .chain(answer.needed_cache_bytes)
        .filter(|size| *size > 0.0)
        .collect();
    let smallest = sizes.iter().copied().reduce(f64::min)?;
    let largest = sizes.iter().copied().reduce(f64::max)?;
    // If the smallest node is far larger than necessary, the interesting part of the curve is at smaller sizes.
    let best = answer.sale.points.last()?.hit_ratio.value;
    let mut points = answer.sale.points.iter();
    let saturated = points.find(|point| point.hit_ratio.value >= best - NEAR_BEST)?;
    let smallest = smallest.min(saturated.memory_bytes.max(1.0));
    Some((smallest / 2.0, largest * 1.4))
}

fn lines(answer: &Answer, details: &Details, x: &Axis) -> Vec<Line> {
    let factor = words::traffic_factor(answer.question.traffic_factor);
    let mut lines = vec![Line {
        series: TODAY,
        name: "today".to_owned(),
        samples: curves::along(&answer.today, x),
    }];
    let mut others = details.open_questions.iter().map(|open| &open.answers[1]);
    lines.extend(
        others
            .find(|other| other.sale != answer.sale)
            .map(|other| Line {
                series: VISITORS,
                name: format!("{factor} traffic with {}", other.options),
                samples: curves::along(&other.sale, x),
            }),
    );
    let visitors = answer
        .if_visitors
        .as_ref()
        .filter(|case| lines.len() == 1 && case.sale != answer.sale);
    lines.extend(visitors.map(|case| Line {
        series: VISITORS,
        name: format!(
            "{factor} traffic, if {} of the keys belong to one visitor each",
            format::percent(case.visitor_share)
        ),
        samples: curves::along(&case.sale, x),
    }));
    lines.push(Line {
        series: SALE,
        name: format!("{factor} traffic"),
        samples: curves::along(&answer.sale, x),
    });
    lines
}

fn entries(answer: &Answer, lines: &[Line]) -> Vec<Entry> {
    let entry = |line: &Line| Entry::line(Ink::Series(line.series), &line.name);
    let lines = lines.iter().rev().map(entry);
    lines.chain([goal::entry(answer)]).collect()
}

/// Returns the lowest hit ratio that any line shows.
fn lowest(lines: &[Line]) -> f64 {
    let values = lines.iter().flat_map(|line| &line.samples);
    let values = values.filter_map(|(_, one)| one.map(|one| one.value));
    values.fold(1.0, f64::min)
}

fn draw_lines(canvas: &mut Canvas, panel: &Panel, lines: &[Line]) {
    for line in lines {
        let ink = Ink::Series(line.series);
        if line.series == SALE {
            curves::draw_interval(canvas, panel, &line.samples, ink);
        }
        curves::draw_line(canvas, panel, &line.samples, ink, &line.name);
        let values = line.samples.iter();
        let values: Vec<_> = values
            .map(|(x, one)| (*x, one.map(|one| one.value)))
            .collect();
        labels::markers(canvas, panel, ink, &values);
    }
}

/// Returns the memory and the hit ratio of today's server, if both are known.
fn today(check: &TodayCheck) -> Option<(f64, f64)> {
    Some((
        check.memory_bytes.filter(|bytes| *bytes > 0.0)?,
        check.hit_ratio?.server,
    ))
}

pub(super) fn draw_today(canvas: &mut Canvas, panel: &Panel, today: Option<(f64, f64)>) {
    let ring = today.map(|(bytes, hit_ratio)| ((bytes.log10(), hit_ratio), "today's server"));
    crate::cited::draw_rings(canvas, panel, ring);
}

/// Draws a vertical line for each order, with its name above the panel. The recommended order is emphasized.
fn draw_orders(canvas: &mut Canvas, panel: &Panel, answer: &Answer) {
    let others = selection::orders(answer).into_iter();
    let others = others.filter(|order| **order != answer.order);
    let mut names = Labels::default();
    for order in [&answer.order].into_iter().chain(others) {
        let is_recommended = *order == answer.order;
        draw_order(canvas, panel, &mut names, order, is_recommended);
    }
}

fn draw_order(
    canvas: &mut Canvas,
    panel: &Panel,
    names: &mut Labels,
    order: &Order,
    is_recommended: bool,
) {
    let area = panel.area;
    let x = panel.x((order.cache_bytes as f64).log10());
    let stroke = if is_recommended {
        Stroke::new(Ink::Text, 1.5)
    } else {
        Stroke::new(Ink::Axis, 1.0).faint(0.6).dashed()
    };
    canvas.line(vec![(x, area.top), (x, area.bottom)], stroke);
    let text = Text::small(
        x,
        0.0,
        format!(
            "{} on {}",
            format::bytes(order.cache_bytes as f64),
            words::masters(order)
        ),
    )
    .ink(if is_recommended {
        Ink::Text
    } else {
        Ink::Muted
    });
    let text = if is_recommended { text.bold() } else { text };
    let room = Rect {
        top: area.top - HEAD,
        right: canvas.width(),
        ..area
    };
    let rows = [area.top - 9.0, area.top - 23.0];
    names.write(canvas, room, &text, &rows.map(|y| (x, y, Align::Middle)));
}

/// Writes the requests per second that reach the database next to the hit ratios, at the right of the panel.
fn draw_database_axis(canvas: &mut Canvas, panel: &Panel, reads_per_s: f64) {
    if reads_per_s <= 0.0 {
        return;
    }
    let area = panel.area;
    let most = (1.0 - panel.y.from) * reads_per_s;
    let misses = Axis::linear(0.0, most, HEIGHT, 40.0, format::short);
    for (misses_per_s, label) in misses.ticks {
        let y = panel.y(1.0 - misses_per_s / reads_per_s);
        canvas.line(
            vec![(area.right, y), (area.right + 4.0, y)],
            Stroke::new(Ink::Axis, 1.0),
        );
        canvas.text(Text::small(area.right + 8.0, y, label).muted());
    }
    let middle = f64::midpoint(area.top, area.bottom);
    let name = Text::body(
        canvas.right() - 2.0,
        middle,
        "database requests/s in the sale",
    );
    canvas.text(name.align(Align::Middle).upwards());
}
