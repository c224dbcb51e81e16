//! Writes the result of a gate as GitHub Markdown, for the job summary.

use super::GateFigures;
use crate::report::document::markdown;

/// Formats the result of a gate as Markdown. Names of variants, phases and metrics are escaped,
/// because they come from files.
#[must_use]
pub fn summary(figures: &GateFigures) -> String {
    markdown::render(&figures.describe(None))
}
