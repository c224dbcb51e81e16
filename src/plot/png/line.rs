//! Finds the pixels that a line covers.
//!
//! plotters rounds a wide line to whole pixels, and has no round joins. Hiding that by drawing larger and scaling down would take
//! four times the pixels.

use super::{Coverage, SCALE};
use crate::canvas::{Rect, Stroke};
use crate::theme;

type Point = (f64, f64);

/// Returns a solid horizontal or vertical line as a rectangle, which is sharper and faster to draw.
pub(super) fn as_rect(points: &[Point], stroke: &Stroke) -> Option<Rect> {
    let &[from, to] = points else { return None };
    let radius = stroke.width * SCALE / 2.0;
    // The round ends of a wider line are visible.
    let is_plain = !stroke.dashed && stroke.width < theme::LINE;
    (is_plain && (from.0 == to.0 || from.1 == to.1)).then(|| Rect {
        left: from.0.min(to.0) - radius,
        top: from.1.min(to.1) - radius,
        right: from.0.max(to.0) + radius,
        bottom: from.1.max(to.1) + radius,
    })
}

/// Collects a whole line before it is painted, so that a faint line is not darker where its segments overlap.
pub(super) struct Mask {
    width: usize,
    height: usize,
    /// For each pixel, from 0 to 255.
    coverage: Vec<u8>,
    covered: Vec<(usize, usize)>,
}

impl Mask {
    pub(super) fn new((width, height): (u32, u32)) -> Self {
        let (width, height) = (width as usize, height as usize);
        Self {
            width,
            height,
            coverage: vec![0; width * height],
            covered: Vec::new(),
        }
    }

    pub(super) fn pixels(&mut self, points: &[Point], stroke: &Stroke) -> Vec<Coverage> {
        let dash = theme::DASH * SCALE;
        let mut start = 0.0;
        for (from, to) in points.iter().zip(points.iter().skip(1)) {
            let length = (to.0 - from.0).hypot(to.1 - from.1).max(f64::EPSILON);
            let end_of = |dashes: u32| {
                let share = ((f64::from(dashes) * dash - start) / length).clamp(0.0, 1.0);
                (
                    from.0 + share * (to.0 - from.0),
                    from.1 + share * (to.1 - from.1),
                )
            };
            // A solid line is cut into pieces too, because the box around a long diagonal is mostly empty.
            for piece in (start / dash) as u32..=((start + length) / dash) as u32 {
                if !stroke.dashed || piece.is_multiple_of(2) {
                    self.cover(end_of(piece), end_of(piece + 1), stroke.width * SCALE / 2.0);
                }
            }
            start += length;
        }
        let pixels = self.covered.drain(..).map(|(x, y)| {
            let coverage = std::mem::take(&mut self.coverage[y * self.width + x]);
            ((x as i32, y as i32), f64::from(coverage) / 255.0)
        });
        pixels.collect()
    }

    /// Covers all pixels within `radius` of a segment, which gives round ends and joins.
    fn cover(&mut self, from: Point, to: Point, radius: f64) {
        let around = |from: f64, to: f64, end: usize| {
            (from.min(to) - radius) as usize..((from.max(to) + radius) as usize + 1).min(end)
        };
        let (dx, dy) = (to.0 - from.0, to.1 - from.1);
        let squared_length = (dx * dx + dy * dy).max(f64::EPSILON);
        for row in around(from.1, to.1, self.height) {
            for column in around(from.0, to.0, self.width) {
                let (x, y) = (column as f64 + 0.5 - from.0, row as f64 + 0.5 - from.1);
                let along = ((x * dx + y * dy) / squared_length).clamp(0.0, 1.0);
                let (x, y) = (x - along * dx, y - along * dy);
                let coverage = ((radius + 0.5 - (x * x + y * y).sqrt()) * 255.0) as u8;
                let known = &mut self.coverage[row * self.width + column];
                if coverage > *known && std::mem::replace(known, coverage) == 0 {
                    self.covered.push((column, row));
                }
            }
        }
    }
}
