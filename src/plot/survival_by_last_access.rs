//! Plots survival by last access, which shows how an eviction policy uses recency.

use super::repetitions::repeats;
use super::survival_curve;
use super::survival_curve::Subject;
use super::svg::Svg;
use cachebench_model::plan::Capacity;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::{Summary, format};

/// Draws the plot. Returns `None` if no key is missing.
pub(crate) fn draw(recording: &Recording) -> Option<Svg> {
    survival_curve::draw(
        recording,
        &Subject {
            title: "Survival by last access",
            how_to_read: format!(
                "{}: the keys that have not expired are ordered by their last access. Exact LRU gives a sharp step, and sampled LRU a rounded one. Even random \
                 eviction gives a slope, because older keys have been through more evictions.{}",
                recording.first_plan().name,
                repeats(recording),
            ),
            x_name: "keys by last access, most recent first",
            order: |survival| &survival.by_last_access,
            mark: edge(recording),
        },
    )
}

/// Returns the rank that separates surviving from evicted keys under exact LRU. This is the number of keys that fit
/// into the server. Returns `None` if the workload sets no capacity, or if this number differs much between
/// repetitions.
fn edge(recording: &Recording) -> Option<(f64, String)> {
    if recording.first_plan().capacity == Capacity::AsConfigured {
        return None;
    }
    let present: Vec<f64> = recording
        .repetitions()
        .filter_map(|one| one.survival.as_ref())
        .map(|survival| survival.present as f64)
        .collect();
    let fit = Summary::of(&present)?;
    let agreed = fit.max - fit.min <= 0.05 * fit.mean;
    agreed.then(|| {
        (
            fit.mean,
            format!(
                "exact LRU has its step here ({} keys fit)",
                format::count(fit.mean.round() as u64)
            ),
        )
    })
}
