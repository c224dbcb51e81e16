//! Writes `report.html`, a single file without external resources.

use super::document::html;
use super::figures::Figures;
use crate::model::recording::records::Recording;
use crate::output::plot::Plot;

/// Returns the HTML page of `recording` with its `figures` and `plots`.
#[must_use]
pub(crate) fn page(recording: &Recording, figures: &Figures, plots: &[Plot]) -> String {
    html::render(&super::describe(recording, figures, Some(plots)))
}
