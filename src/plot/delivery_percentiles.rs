//! Plots by percentile how long published messages took to reach their subscribers.

use super::latency_percentiles::draw_times;
use super::svg::Svg;
use cachebench_model::recording::records::Recording;

/// Draws the plot. Returns `None` if no message was delivered.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let how_to_read = format!(
        "{}: the time until a subscriber received a message. Lost deliveries are not part of the curves.",
        recording.first_plan().name
    );
    draw_times(
        recording,
        "Delivery time by percentile",
        &how_to_read,
        |phase| Some(&phase.fan_out.as_ref()?.delivery),
    )
}
