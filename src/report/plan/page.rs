//! Formats the answer of `cachebench plan` as a single HTML file without external resources, to be shown to somebody who
//! signs orders.

use crate::output::plot::Plot;
use crate::output::report::document::html;
use crate::prediction::sizing::answer::Answer;
use crate::prediction::sizing::details::Details;

/// Returns the HTML page of an answer with its `plots`.
#[must_use]
pub(crate) fn page(answer: &Answer, plots: &[Plot]) -> String {
    html::render(&super::sections::describe(
        answer,
        &Details::default(),
        plots,
    ))
}
