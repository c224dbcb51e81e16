//! Plots what the memory of a node is used for, as one bar.

use crate::canvas::{self, Canvas, PlotError, Rect, Text};
use crate::labels::{self, Entry, Swatch};
use crate::svg::Svg;
use crate::text_width;
use crate::theme;
use crate::theme::Ink;
use cachebench_model::stats::format;
use cachebench_sizing::answer::{Answer, MemoryPart, MemoryPartKind};

/// Parts of the memory that are smaller than this share of it are not shown.
const VISIBLE: f64 = 0.002;
const BAR_HEIGHT: f64 = 26.0;

/// Draws the plot. Returns `None` if the parts of the memory are unknown.
///
/// # Errors
/// When the SVG cannot be written, which would be a bug.
pub(super) fn draw(answer: &Answer) -> Result<Option<Svg>, PlotError> {
    let total: f64 = answer
        .node_memory
        .iter()
        .map(|part| part.bytes as f64)
        .sum();
    let is_visible = |part: &&MemoryPart| part.bytes as f64 > VISIBLE * total;
    let parts: Vec<&MemoryPart> = answer.node_memory.iter().filter(is_visible).collect();
    if parts.is_empty() {
        return Ok(None);
    }
    let title = format!("What the {} of a node are used for", format::bytes(total));
    let how_to_read = "A node needs more memory than its keys and values, so that it survives a save, a new replica and slow \
                       clients at the busiest time.";
    Ok(Some(canvas::draw(&title, how_to_read, |canvas| {
        let whole = Rect {
            left: canvas.left(),
            top: 8.0,
            right: canvas.right(),
            bottom: 8.0 + BAR_HEIGHT,
        };
        canvas.zone(whole);
        let (mut left, mut top) = (whole.left, whole.bottom + 12.0);
        for part in &parts {
            let right = left + part.bytes as f64 / total * whole.width();
            let rect = whole.with_x(left, right);
            canvas.rect(rect, ink(part.kind), 1.0);
            let values = [
                ("memory", format::bytes(part.bytes as f64)),
                ("share", format::percent(part.bytes as f64 / total)),
            ];
            canvas.read_spot(ink(part.kind), rect, part.kind.name(), &values);
            (left, top) = (right, draw_label(canvas, part, top));
        }
        top + 4.0
    })))
}

/// Returns the height at which the label ends.
fn draw_label(canvas: &mut Canvas, part: &MemoryPart, top: f64) -> f64 {
    const EXPLANATION: f64 = 330.0;
    let name = format!("{} {}", format::bytes(part.bytes as f64), part.kind.name());
    let bottom = labels::legend(
        canvas,
        top,
        &[Entry::new(ink(part.kind), Swatch::Square, &name)],
    );
    if canvas.is_narrow() {
        return canvas.sentence(bottom - 4.0, part.kind.explanation(), 3) + 2.0;
    }
    let explained = text_width::truncate(
        part.kind.explanation(),
        theme::BODY,
        canvas.right() - EXPLANATION,
    );
    canvas.text(Text::body(EXPLANATION, top + 9.0, explained).muted());
    bottom
}

fn ink(kind: MemoryPartKind) -> Ink {
    match kind {
        MemoryPartKind::Keys => Ink::Series(0),
        MemoryPartKind::Fragmentation => Ink::Shade(0),
        MemoryPartKind::Buffers => Ink::Shade(1),
        MemoryPartKind::ForkCopies => Ink::Shade(2),
        MemoryPartKind::System => Ink::Shade(3),
        MemoryPartKind::Free => Ink::Shade(4),
    }
}
