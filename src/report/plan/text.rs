//! Formats the answer of `cachebench plan` for the terminal. The text contains ANSI styles; the caller removes them if stdout is not
//! a terminal.

use crate::document::terminal;
use cachebench_sizing::answer::Answer;
use cachebench_sizing::details::Details;

/// Formats the answer in lines of at most `columns` characters.
#[must_use]
pub fn summary(answer: &Answer, columns: usize) -> String {
    terminal::render(
        &super::sections::describe(answer, &Details::default(), &[]),
        columns,
    )
}
