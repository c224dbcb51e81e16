//! Formats the summary of a run for the terminal. The text contains ANSI styles; the caller removes them if stdout is
//! not a terminal.

use super::document::terminal;
use super::figures::Figures;
use cachebench_model::recording::records::Recording;

pub use super::document::terminal::wrap;

/// Formats the summary of `recording` in lines of at most `columns` characters.
#[must_use]
pub fn summary(recording: &Recording, figures: &Figures, columns: usize) -> String {
    terminal::render(&super::describe(recording, figures, None), columns)
}
