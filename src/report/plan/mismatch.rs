//! The page of a plan whose model does not reproduce today's server. It has both side by side, and no order.

use std::path::{Path, PathBuf};

use super::explanations;
use crate::ReportError;
use crate::document::{Document, Section, detail, prose};
use crate::plot_files::Pngs;
use cachebench_model::stats::format;
use cachebench_plot::{self as plot, Plot};
use cachebench_sizing::details::{Mismatch, Quantity};

const TITLE: &str = "No recommendation: the sources disagree";

/// Writes the page and its plot into `folder`. Returns the names of the files, that of the page first.
pub fn write(mismatch: &Mismatch, folder: &Path, pngs: Pngs) -> Result<Vec<PathBuf>, ReportError> {
    let plots = plot::plan::of_mismatch(mismatch);
    super::write_page(
        &describe(mismatch, &plots),
        &plots,
        folder,
        super::PAGE_FILE,
        pngs,
    )
}

fn describe(mismatch: &Mismatch, plots: &[Plot]) -> Document {
    let cause = mismatch.cause.map(|(name, quantity, figure)| {
        let shown = match quantity {
            Quantity::Bytes => format::bytes,
            Quantity::PerSecond => explanations::small_rate,
        };
        (name, shown(figure.server), shown(figure.model))
    });
    Document {
        title: detail(TITLE),
        name: TITLE.to_owned(),
        answer: prose(&format!(
            "No size can be recommended, because {}.",
            mismatch.reason
        )),
        sections: vec![
            explanations::today(&mismatch.check, cause),
            Section::plots(plots),
        ],
        ..Document::default()
    }
}
