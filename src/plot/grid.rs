//! Arranges the panels of a plot, which have equal sizes, in rows of at most three.

use super::canvas::{Canvas, Rect};
use super::theme;

/// The positions of panels that are arranged in rows and columns.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Grid {
    columns: usize,
    count: usize,
    /// The area of the first panel, without its heading.
    first: Rect,
    /// Distance in pixels between the tops of two adjacent rows of panels.
    row_height: f64,
}

impl Grid {
    /// Creates a grid of `count` panels that starts at `top`. Each panel has a heading of height `head` above it, the
    /// given `height`, and tick labels below it.
    pub(super) fn new(canvas: &Canvas, count: usize, top: f64, head: f64, height: f64) -> Self {
        let columns = canvas.columns(count);
        let whole = canvas.panel_area(top, height);
        let left = whole.left;
        let width = (whole.width() - theme::GAP * (columns - 1) as f64) / columns as f64;
        let first = canvas
            .panel_area(top + head, height)
            .with_x(left, left + width);
        Self {
            columns,
            count,
            first,
            row_height: head + height + theme::TICK_ROOM,
        }
    }

    /// Returns the area of the panel with this index, without its heading.
    pub(super) fn area(&self, index: usize) -> Rect {
        let right = (index % self.columns) as f64 * (self.first.width() + theme::GAP);
        let down = (index / self.columns) as f64 * self.row_height;
        Rect {
            left: self.first.left + right,
            top: self.first.top + down,
            right: self.first.right + right,
            bottom: self.first.bottom + down,
        }
    }

    /// Whether the panel with this index is in the first column.
    pub(super) fn is_leftmost(&self, index: usize) -> bool {
        index.is_multiple_of(self.columns)
    }

    /// Returns the area of the whole grid.
    pub(super) fn whole(&self) -> Rect {
        let rows = self.count.div_ceil(self.columns).max(1);
        let down = (rows - 1) as f64 * self.row_height;
        let last = self.area(self.columns - 1);
        Rect {
            right: last.right,
            bottom: self.first.bottom + down,
            ..self.first
        }
    }
}
