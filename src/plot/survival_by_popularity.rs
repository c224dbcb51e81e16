//! Plots survival by popularity, which shows how an eviction policy uses access frequency.

use super::repetitions::repeats;
use super::survival_curve;
use super::survival_curve::Subject;
use super::svg::Svg;
use cachebench_model::recording::records::Recording;

/// Draws the plot. Returns `None` if no key is missing.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    survival_curve::draw(
        recording,
        &Subject {
            title: "Survival by popularity",
            how_to_read: format!(
                "{}: the keys that have not expired are ordered by their number of accesses. A policy that keeps the most popular keys is high on the left and \
                 low on the right.{}",
                recording.first_plan().name,
                repeats(recording),
            ),
            x_name: "keys by number of accesses, most popular first",
            order: |survival| &survival.by_popularity,
            mark: None,
        },
    )
}
