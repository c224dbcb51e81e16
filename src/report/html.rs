//! Writes `report.html`, a single file without external resources.

use super::document::html;
use super::figures::Figures;
use cachebench_model::recording::records::Recording;
use cachebench_plot::Plot;

/// Returns the HTML page of `recording` with its `figures` and `plots`.
#[must_use]
pub fn page(recording: &Recording, figures: &Figures, plots: &[Plot]) -> String {
    html::render(&super::describe(recording, figures, Some(plots)))
}
