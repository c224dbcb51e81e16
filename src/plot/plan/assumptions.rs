//! Plots how much memory each node needs if an assumption is wrong, with a bar for each assumption, the longest first
//! (a tornado diagram).

use super::goal::LIMIT;
use super::selection;
use crate::axis::Axis;
use crate::canvas::{self, Align, Canvas, PlotError, Rect, Stroke, Text};
use crate::labels::{self, Entry, Swatch};
use crate::panel::{Panel, draw_x_axis_name};
use crate::svg::Svg;
use crate::text_width;
use crate::theme;
use crate::theme::Ink;
use cachebench_model::stats::format;
use cachebench_sizing::answer::{Answer, Assumption};

const ROW_HEIGHT: f64 = 46.0;
const BAR_HEIGHT: f64 = 16.0;
/// Width in pixels of the names at the left.
const NAMES: f64 = 175.0;
/// Width in pixels of the values next to the ends of bars, on each side of the panel.
const VALUES: f64 = 88.0;
/// Distance in pixels from the end of a bar to its value.
const VALUE_DISTANCE: f64 = 6.0;

/// Draws the plot. Returns `None` if no assumption changes the answer.
///
/// # Errors
/// When the SVG cannot be written, which would be a bug.
pub(super) fn draw(answer: &Answer) -> Result<Option<Svg>, PlotError> {
    if !selection::is_movable(answer) {
        return Ok(None);
    }
    Ok(Some(canvas::draw(
        "What if an assumption is wrong?",
        &how_to_read(answer),
        |canvas| lay_out(canvas, answer),
    )))
}

fn lay_out(canvas: &mut Canvas, answer: &Answer) -> f64 {
    let mut assumptions = answer.assumptions.clone();
    // A bar with the same value at both ends would show nothing but rounding.
    assumptions.retain(|row| row.kind.value(row.low.value) != row.kind.value(row.high.value));
    let entries = [
        (Ink::Series(0), "covered by the recommended size"),
        (LIMIT, "not covered"),
    ]
    .map(|(ink, name)| Entry::new(ink, Swatch::Square, name));
    let top = labels::legend(canvas, 0.0, &entries[..2 - usize::from(covers_all(answer))]) + 24.0;
    // On a phone, the names are above the bars.
    let names = if canvas.is_narrow() { 0.0 } else { NAMES };
    let area = Rect {
        left: canvas.left() + names + VALUES,
        top,
        right: canvas.right() - VALUES,
        bottom: top + ROW_HEIGHT * assumptions.len() as f64,
    };
    let gigabyte = 1024_f64.powi(3);
    let ordered = answer.order.node_bytes as f64;
    let unit = if ordered < gigabyte {
        gigabyte / 1024.0
    } else {
        gigabyte
    };
    let (smallest, largest) = range(&assumptions, ordered);
    let (from, to) = (0.8 * smallest / unit, 1.04 * largest / unit);
    let mut x =
        Axis::with_fitting_labels(from, to, area.width(), |tick| format::bytes(tick * unit));
    (x.from, x.to) = (x.from * unit, x.to * unit);
    x.ticks.iter_mut().for_each(|(at, _)| *at *= unit);
    let panel = Panel::without_y(area, x);
    panel.draw_frame(canvas);
    panel.draw_x_ticks(canvas);
    draw_ordered(canvas, &panel, ordered);
    for (row, assumption) in assumptions.iter().enumerate() {
        let middle = top + ROW_HEIGHT * (row as f64 + 0.5);
        draw_names(canvas, middle, assumption);
        let middle = middle + if canvas.is_narrow() { 8.0 } else { 0.0 };
        draw_bar(canvas, &panel, middle, assumption, ordered);
    }
    draw_x_axis_name(
        canvas,
        &area,
        "memory that each node needs to reach the goal",
    )
}

fn covers_all(answer: &Answer) -> bool {
    let mut cases = answer
        .assumptions
        .iter()
        .flat_map(|one| [one.low, one.high]);
    cases.all(|case| {
        case.node_bytes
            .is_some_and(|bytes| bytes <= answer.order.node_bytes)
    })
}

fn how_to_read(answer: &Answer) -> String {
    let is_impossible =
        |one: &Assumption| one.low.node_bytes.is_none() || one.high.node_bytes.is_none();
    let impossible = match answer.assumptions.iter().any(is_impossible) {
        false => "",
        true => " Where a bar reaches the right edge, perhaps no amount of memory is enough.",
    };
    let covered = if covers_all(answer) {
        "all of them"
    } else {
        "the blue part of the bars, but not the red part"
    };
    format!(
        "Each bar shows the memory that a node needs if one assumption is wrong and all others are right. The recommended \
         size covers {covered}.{impossible}"
    )
}

/// Returns the smallest and the largest memory of a node in all cases, in bytes.
fn range(assumptions: &[Assumption], ordered: f64) -> (f64, f64) {
    let cases = assumptions
        .iter()
        .flat_map(|one| [one.low.node_bytes, one.high.node_bytes]);
    let sizes = cases.flatten().map(|bytes| bytes as f64);
    sizes.fold((ordered, ordered), |(low, high), size| {
        (low.min(size), high.max(size))
    })
}

fn draw_names(canvas: &mut Canvas, middle: f64, assumption: &Assumption) {
    let kind = assumption.kind;
    let assumed = format!("assumed: {}", kind.value(assumption.assumed));
    if canvas.is_narrow() {
        let name = format!("{} ({assumed})", kind.name());
        let name = text_width::truncate(&name, theme::SMALL, canvas.right() - canvas.left());
        return draw_value(canvas, (canvas.left(), middle - 10.0), Align::Start, &name);
    }
    let room = NAMES - 8.0;
    let name = text_width::truncate(kind.name(), theme::BODY, room);
    canvas.text(Text::body(theme::MARGIN, middle - 8.0, name));
    canvas.text(Text::small(theme::MARGIN, middle + 8.0, assumed).muted());
}

/// Draws the bar of an assumption with its lowest and highest value. The part above the ordered memory has another colour.
fn draw_bar(
    canvas: &mut Canvas,
    panel: &Panel,
    middle: f64,
    assumption: &Assumption,
    ordered: f64,
) {
    let end = |bytes: Option<u64>| bytes.map_or(panel.area.right, |bytes| panel.x(bytes as f64));
    let (low, high) = (&assumption.low, &assumption.high);
    let (left, right) = (end(low.node_bytes), end(high.node_bytes));
    let (from, to) = (left.min(right), left.max(right).max(left.min(right) + 2.0));
    let covered = panel.x(ordered).clamp(from, to);
    let part = |left: f64, right: f64| Rect::strip((left, right), middle, BAR_HEIGHT / 2.0);
    canvas.rect(part(from, covered), Ink::Series(0), 1.0);
    canvas.rect(part(covered, to), LIMIT, 1.0);
    let cases = [low, high].map(|case| {
        let needed = case.node_bytes.map(|bytes| format::bytes(bytes as f64));
        (
            format!("at {}", assumption.kind.value(case.value)),
            needed.unwrap_or_else(|| "not enough".to_owned()),
        )
    });
    let values = cases
        .each_ref()
        .map(|(name, value)| (name.as_str(), value.clone()));
    canvas.read_spot(
        Ink::Series(0),
        part(from, to),
        assumption.kind.name(),
        &values,
    );
    draw_value(
        canvas,
        (from - VALUE_DISTANCE, middle),
        Align::End,
        &assumption.kind.value(low.value),
    );
    draw_value(
        canvas,
        (to + VALUE_DISTANCE, middle),
        Align::Start,
        &assumption.kind.value(high.value),
    );
}

/// Writes a value on a background that hides the grid lines and the line of the ordered memory.
fn draw_value(canvas: &mut Canvas, (x, y): (f64, f64), align: Align, value: &str) {
    let width = text_width::width(value, theme::SMALL);
    let left = if align == Align::End { x - width } else { x };
    let half = theme::SMALL / 2.0 + 1.0;
    let background = Rect::strip((left - 1.0, left + width + 1.0), y, half);
    canvas.rect(background, Ink::Paper, 1.0);
    canvas.text(Text::small(x, y, value).align(align));
}

/// Marks the memory of the ordered nodes.
fn draw_ordered(canvas: &mut Canvas, panel: &Panel, ordered: f64) {
    let (x, area) = (panel.x(ordered), panel.area);
    canvas.line(
        vec![(x, area.top - 4.0), (x, area.bottom)],
        Stroke::new(Ink::Text, 1.5),
    );
    let name = format!("recommended: {}", format::bytes(ordered));
    let text = Text::small(x, area.top - 13.0, name);
    canvas.text(text.align(Align::Middle).bold());
}
