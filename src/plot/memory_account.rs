//! Plots what the memory of a server is used for.

use cachebench_model::stats::format;

use super::canvas::{self, Canvas, Rect, Text};
use super::svg::Svg;
use super::text_width;
use super::theme::{self, Ink};

pub const NAME: &str = "memory_account";
const ROW_HEIGHT: f64 = 24.0;
/// Width in pixels of the figure behind the longest bar.
const VALUE_ROOM: f64 = 90.0;

#[derive(Debug, Clone)]
pub struct Bar {
    pub name: String,
    pub bytes: u64,
    /// Whether the memory is resident, but not a part of what the server counts.
    pub is_beyond: bool,
}

pub fn draw(bars: &[Bar], total_bytes: u64) -> Option<Svg> {
    let total = format::bytes(total_bytes as f64);
    let how_to_read = match bars.iter().any(|bar| bar.is_beyond) {
        true => format!(
            "The solid bars add up to the {total} that the server counts. Its process also holds the pale ones."
        ),
        false => format!("The bars add up to {total}."),
    };
    (!bars.is_empty()).then(|| {
        canvas::draw("Memory by use", &how_to_read, |canvas| {
            lay_out(canvas, bars)
        })
    })
}

fn lay_out(canvas: &mut Canvas, bars: &[Bar]) -> f64 {
    let (left, width) = (canvas.left(), canvas.right() - canvas.left());
    let largest = bars.iter().map(|bar| bar.bytes).fold(1, u64::max) as f64;
    let names = Vec::from_iter(bars.iter().map(|bar| bar.name.as_str()));
    let (zero, mut y) = (left + 0.36 * width, 4.0 + ROW_HEIGHT / 2.0);
    for (bar, name) in bars.iter().zip(text_width::truncate_distinct(
        &names,
        theme::BODY,
        0.34 * width,
    )) {
        let end = zero + (canvas.right() - zero - VALUE_ROOM) * bar.bytes as f64 / largest;
        canvas.text(Text::body(left, y, name));
        canvas.rect(
            Rect::strip((zero, end), y, 8.0),
            Ink::Shade(2),
            if bar.is_beyond { 0.35 } else { 1.0 },
        );
        canvas.text(Text::body(end + 6.0, y, format::bytes(bar.bytes as f64)));
        y += ROW_HEIGHT;
    }
    y
}
