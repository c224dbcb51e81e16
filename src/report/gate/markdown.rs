//! Writes the result of a gate as GitHub Markdown, for the job summary.

use super::Explained;
use crate::document::{Block, Document, Mark, Section, markdown};

/// Formats the result of a gate as Markdown. Names of variants, phases and metrics are escaped,
/// because they come from files.
#[must_use]
pub fn summary(figures: &Explained) -> String {
    markdown::render(&figures.describe(None))
}

/// Says why the gate of `workload` has no result.
pub fn of_error(workload: &str, error: &str) -> String {
    let error = cachebench_support::mask::message(error).into_owned();
    markdown::render(&Document {
        title: "No result".into(),
        verdict: Some((Mark::Failed, workload.to_owned())),
        sections: vec![Section::default().with(Block::Listing(error))],
        ..Document::default()
    })
}
