//! Formats a comparison for the terminal.

use super::ComparisonFigures;
use crate::document::terminal;

/// Formats the comparison of recordings in lines of at most `columns` characters.
#[must_use]
pub fn summary(figures: &ComparisonFigures, columns: usize) -> String {
    terminal::render(&figures.describe(&[], &[]), columns)
}
