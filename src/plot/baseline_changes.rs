//! Plots how the metrics of a gate have changed since its baseline. No page shows it, because pages have the table.

use super::canvas::{self, Canvas, Rect, Stroke, Text};
use super::svg::Svg;
use super::text_width;
use super::theme::{self, Ink};

const ROWS_MAX: usize = 12;
const ROW_HEIGHT: f64 = 24.0;
/// The scale reaches at least this relative change, so that a tiny one does not look large.
const SCALE_MIN: f64 = 0.1;

/// A metric in the baseline and now.
#[derive(Debug, Clone)]
pub struct Change {
    pub name: String,
    /// Both values as text.
    pub values: String,
    /// The change as a share of the baseline.
    pub relative: f64,
    pub verdict: String,
    pub has_failed: bool,
}

/// Draws the first of the `changes`. Returns `None` if there is none.
pub fn draw(changes: &[Change]) -> Option<Svg> {
    let (shown, others) = changes.split_at(changes.len().min(ROWS_MAX));
    let more = match others.len() {
        0 => String::new(),
        count => format!(" The report has {count} more."),
    };
    let how_to_read = format!(
        "Each bar is the change of a metric in percent of its baseline, up to 100%. A bar to the left is a fall.{more}"
    );
    (!shown.is_empty()).then(|| {
        canvas::draw("Changes since the baseline", &how_to_read, |canvas| {
            lay_out(canvas, shown)
        })
    })
}

fn lay_out(canvas: &mut Canvas, changes: &[Change]) -> f64 {
    let (left, width) = (canvas.left(), canvas.right() - canvas.left());
    let (zero, reach) = (left + 0.71 * width, 0.12 * width);
    let sizes = changes.iter().map(|change| change.relative.abs());
    let scale = sizes.fold(SCALE_MIN, f64::max).min(1.0);
    let names: Vec<&str> = changes.iter().map(|change| change.name.as_str()).collect();
    let names = text_width::truncate_distinct(&names, theme::BODY, 0.34 * width);
    let mut top = 4.0;
    for (change, name) in changes.iter().zip(names) {
        let y = top + ROW_HEIGHT / 2.0;
        let (bar_ink, ink) = if change.has_failed {
            (Ink::Bad, Ink::Bad)
        } else {
            (Ink::Shade(2), Ink::Text)
        };
        for (share, text) in [
            (0.0, &name),
            (0.36, &change.values),
            (0.85, &change.verdict),
        ] {
            canvas.text(Text::body(left + share * width, y, text).ink(ink));
        }
        let end = zero + reach * (change.relative / scale).clamp(-1.0, 1.0);
        let bar = Rect::strip((zero.min(end), zero.max(end)), y, 7.0);
        canvas.rect(bar, bar_ink, 1.0);
        top += ROW_HEIGHT;
    }
    canvas.line(vec![(zero, 4.0), (zero, top)], Stroke::new(Ink::Axis, 1.0));
    top + 12.0
}
