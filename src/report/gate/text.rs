//! Formats the result of a gate for the terminal.

use super::Explained;
use crate::document::terminal;

/// Formats the result of a gate in lines of at most `columns` characters.
#[must_use]
pub fn summary(figures: &Explained, columns: usize) -> String {
    terminal::render(&figures.describe(None), columns)
}
