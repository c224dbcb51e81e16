//! Interpolates and draws the curves of `cachebench plan`, which show the hit ratio for each size of memory.

use super::words;
use crate::axis::Axis;
use crate::canvas::{Canvas, Stroke};
use crate::panel::Panel;
use crate::theme;
use crate::theme::Ink;
use cachebench_model::stats::format;
use cachebench_sizing::answer::{Curve, Estimate};

/// Number of positions at which a curve is drawn.
const POSITIONS: u32 = 160;

/// The hit ratios of a curve at regular distances on a logarithmic axis of memory.
pub(super) type Samples = Vec<(f64, Option<Estimate>)>;

/// Returns the hit ratios of `curve` along the whole axis.
pub(super) fn along(curve: &Curve, axis: &Axis) -> Samples {
    let positions = (0..=POSITIONS).map(|place| f64::from(place) / f64::from(POSITIONS));
    let positions = positions.map(|share| axis.from + share * (axis.to - axis.from));
    positions
        .map(|at| (at, curve.hit_ratio(10_f64.powf(at))))
        .collect()
}

/// Draws a curve as a line in a panel.
pub(super) fn draw_line(
    canvas: &mut Canvas,
    panel: &Panel,
    samples: &Samples,
    ink: Ink,
    name: &str,
) {
    let values = samples.iter();
    let values: Vec<_> = values
        .map(|(x, one)| (*x, one.map(|one| one.value)))
        .collect();
    panel.draw_line(canvas, &values, Stroke::new(ink, theme::LINE));
    panel.read_line(canvas, (ink, name), &values, say);
}

/// Formats the logarithm of a memory size, and a hit ratio.
pub(super) fn say(memory: f64, hit_ratio: f64) -> (String, String) {
    (
        format::bytes(10_f64.powf(memory)),
        words::hit_ratio(hit_ratio),
    )
}

/// Draws the interval around a curve as a band in a panel.
pub(super) fn draw_interval(canvas: &mut Canvas, panel: &Panel, samples: &Samples, ink: Ink) {
    let intervals = samples.iter();
    let intervals: Vec<_> = intervals
        .map(|(x, one)| (*x, one.map(|one| (one.low, one.high))))
        .collect();
    panel.draw_spread(canvas, &intervals, ink);
}

/// Creates the vertical axis for hit ratios from `lowest`, rounded down to a multiple of 10%, to 100%.
pub(super) fn hit_ratio_axis(lowest: f64, room: f64) -> Axis {
    let from = (lowest * 10.0 - 1e-9).floor().clamp(0.0, 9.0) / 10.0;
    Axis::linear(from, 1.0, room, 30.0, |share| {
        format!("{:.0}%", share * 100.0)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_sizing::answer::CurvePoint;

    #[test]
    fn hit_ratios_between_points_are_interpolated() {
        let point = |memory_bytes, value| CurvePoint {
            memory_bytes,
            keys: memory_bytes,
            hit_ratio: Estimate {
                value,
                low: value,
                high: value,
            },
        };
        let curve = Curve {
            points: vec![point(10.0, 0.5), point(20.0, 0.7)],
        };
        let at = |memory| {
            curve
                .hit_ratio(memory)
                .map(|one| (one.value * 100.0).round())
        };
        assert_eq!(
            [5.0, 10.0, 15.0, 20.0, 90.0].map(at),
            [None, Some(50.0), Some(60.0), Some(70.0), Some(70.0)]
        );
        assert_eq!(Curve::default().hit_ratio(1.0), None);
    }
}
