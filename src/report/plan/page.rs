//! Formats the answer of `cachebench plan` as a single HTML file without external resources, to be shown to somebody who
//! signs orders.

use crate::document::html;
use cachebench_plot::Plot;
use cachebench_sizing::answer::Answer;
use cachebench_sizing::details::Details;

/// Returns the HTML page of an answer with its `plots`.
#[must_use]
pub fn page(answer: &Answer, plots: &[Plot]) -> String {
    html::render(&super::sections::describe(
        answer,
        &Details::default(),
        plots,
    ))
}
