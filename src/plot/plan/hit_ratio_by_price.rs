//! Plots the hit ratio of the possible orders by their price.

use super::{curves, goal, selection, words};
use crate::axis::Axis;
use crate::canvas::{self, Align, Canvas, PlotError, Rect, Stroke, Text};
use crate::free_place::Labels;
use crate::labels::{self, Entry};
use crate::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use crate::svg::Svg;
use crate::theme::Ink;
use cachebench_model::stats::format;
use cachebench_sizing::answer::{Answer, Order};

const HEIGHT: f64 = 230.0;
/// Distance in pixels from a point to its label.
const LABEL_DISTANCE: f64 = 10.0;
/// Width in pixels of the line that shows the interval of a hit ratio.
const INTERVAL_WIDTH: f64 = 4.0;

/// An order with its price per month.
type Priced<'a> = (f64, &'a Order);

/// Draws the plot. Returns `None` for fewer than two orders with a price.
///
/// # Errors
/// When the SVG cannot be written, which would be a bug.
pub(super) fn draw(answer: &Answer) -> Result<Option<Svg>, PlotError> {
    let orders: Vec<Priced<'_>> = selection::orders(answer)
        .into_iter()
        .filter_map(priced)
        .collect();
    let (Some((cheapest, _)), Some((dearest, _))) = (orders.first(), orders.last()) else {
        return Ok(None);
    };
    if orders.len() < 2 {
        return Ok(None);
    }
    let how_to_read = format!(
        "Each dot is an available size (masters × memory per node), and its vertical line is the 90% interval of the hit \
     ratio. {}",
        goal::how_to_read(answer)
    );
    let lay_out = |canvas: &mut Canvas| lay_out(canvas, answer, &orders, (cheapest, dearest));
    Ok(Some(canvas::draw(
        "What a better hit ratio costs",
        &how_to_read,
        lay_out,
    )))
}

fn lay_out(
    canvas: &mut Canvas,
    answer: &Answer,
    orders: &[Priced<'_>],
    (cheapest, dearest): (&f64, &f64),
) -> f64 {
    let entries = [
        Entry::line(Ink::Series(0), "available sizes"),
        goal::entry(answer),
    ];
    let top = labels::legend(canvas, 0.0, &entries) + 8.0;
    let area = canvas.panel_area(top, HEIGHT);
    let lowest = orders
        .iter()
        .map(|(_, order)| order.hit_ratio.low)
        .fold(1.0, f64::min);
    let panel = Panel {
        area,
        x: Axis::with_fitting_labels(0.0, dearest * 1.12, area.width(), format::short),
        y: curves::hit_ratio_axis(lowest, HEIGHT),
    };
    goal::shade(canvas, &panel, answer);
    panel.draw_axes(canvas, true);
    let needed = goal::draw(canvas, &panel, answer);
    let all = answer.candidates.iter().filter_map(priced);
    let line = all.filter(|(price, _)| (cheapest..=dearest).contains(&price));
    let line = line.map(|(price, order)| (panel.x(price), panel.y(order.hit_ratio.value)));
    canvas.line(line.collect(), Stroke::new(Ink::Series(0), 1.0).faint(0.5));
    draw_orders(canvas, &panel, orders, answer);
    let mut names = Labels::default();
    if let Some(y) = needed {
        names.keep_free(area.with_y(y - 1.0, y + 1.0));
    }
    name_orders(canvas, &panel, names, orders, answer);
    draw_y_axis_name(canvas, &area, "hit ratio");
    let name = match canvas.is_narrow() {
        true => "price of all nodes per month",
        false => "price of all nodes per month, in the currency of the price list",
    };
    draw_x_axis_name(canvas, &area, name)
}

fn priced(order: &Order) -> Option<Priced<'_>> {
    Some((order.price_per_month?, order))
}

fn draw_orders(canvas: &mut Canvas, panel: &Panel, orders: &[Priced<'_>], answer: &Answer) {
    for (price, order) in orders {
        let at = |hit_ratio: f64| (panel.x(*price), panel.y(hit_ratio));
        let interval = vec![at(order.hit_ratio.low), at(order.hit_ratio.high)];
        canvas.line(
            interval,
            Stroke::new(Ink::Series(0), INTERVAL_WIDTH).faint(0.3),
        );
        let dot = at(order.hit_ratio.value);
        labels::marker(canvas, Ink::Series(0), dot);
        let values = [
            ("price per month", words::price(answer, order)),
            ("hit ratio", words::hit_ratio(order.hit_ratio.value)),
            (
                "90% interval",
                words::percent_interval(order.hit_ratio.low, order.hit_ratio.high),
            ),
        ];
        canvas.read_spot(Ink::Series(0), Rect::at(dot), &words::order(order), &values);
    }
}

/// Writes the size and the price of each order next to its dot. The recommended order is emphasized.
fn name_orders(
    canvas: &mut Canvas,
    panel: &Panel,
    mut names: Labels,
    orders: &[Priced<'_>],
    answer: &Answer,
) {
    for (price, order) in orders {
        let x = panel.x(*price);
        names.keep_free(Rect {
            left: x - INTERVAL_WIDTH / 2.0,
            top: panel.y(order.hit_ratio.high),
            right: x + INTERVAL_WIDTH / 2.0,
            bottom: panel.y(order.hit_ratio.low),
        });
    }
    let (first, others): (Vec<_>, Vec<_>) = orders
        .iter()
        .partition(|(_, order)| **order == answer.order);
    for (price, order) in first.iter().chain(&others) {
        let name = format!("{}: {}", words::masters(order), words::price(answer, order));
        let text = Text::small(0.0, 0.0, name);
        let text = if **order == answer.order {
            text.bold()
        } else {
            text
        };
        let hit_ratio = order.hit_ratio;
        let [value, low, high] =
            [hit_ratio.value, hit_ratio.low, hit_ratio.high].map(|one| panel.y(one));
        let (x, below) = (panel.x(*price), low + LABEL_DISTANCE);
        // The curve rises to the right and flattens, so the space to the lower right of a point is free.
        let places = [
            (x + LABEL_DISTANCE, value + LABEL_DISTANCE, Align::Start),
            (x, below, Align::Middle),
            (x, below + 14.0, Align::Middle),
            (x, high - LABEL_DISTANCE, Align::Middle),
            (x, below + 28.0, Align::Middle),
            (x, high - LABEL_DISTANCE - 14.0, Align::Middle),
            (x - LABEL_DISTANCE, below, Align::End),
        ];
        names.write(canvas, panel.area, &text, &places);
    }
}
