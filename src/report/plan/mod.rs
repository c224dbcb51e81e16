//! Shows the answer of `cachebench plan`: [`sentence`] says what to order, `steps` what to do next, and `sections` describes the whole
//! answer, for the terminal ([`text`]) and as an HTML page for somebody who signs orders ([`page`]).

mod explanations;
pub mod from_figures;
pub mod mismatch;
pub mod sections;
pub mod sentence;
mod start;
mod steps;
#[cfg(test)]
mod tests;
pub mod text;

use std::io::Write as _;
use std::path::{Path, PathBuf};

use super::ReportError;
use super::document::Document;
use super::plot_files::{self, Pngs};
use cachebench_files::own_files::finish_report;
use cachebench_files::write::write_file;
use cachebench_plot::{self as plot, Plot};
use cachebench_sizing::answer::Answer;
use cachebench_sizing::details::Details;

/// The file name of the HTML page.
pub const PAGE_FILE: &str = "plan.html";

/// Writes the page and the plots into `folder`. Returns the names of the files.
///
/// # Errors
/// When a file cannot be written. Files written before that are kept.
pub fn write(answer: &Answer, folder: &Path) -> Result<Vec<PathBuf>, ReportError> {
    write_detailed(answer, &Details::default(), folder, Pngs::Answer)
}

pub fn write_detailed(
    answer: &Answer,
    details: &Details,
    folder: &Path,
    pngs: Pngs,
) -> Result<Vec<PathBuf>, ReportError> {
    let plots = plot::plan::with_details(answer, details)?;
    write_page(
        &sections::describe(answer, details, &plots),
        &plots,
        folder,
        PAGE_FILE,
        pngs,
    )
}

pub fn write_page(
    document: &Document,
    plots: &[Plot],
    folder: &Path,
    name: &str,
    pngs: Pngs,
) -> Result<Vec<PathBuf>, ReportError> {
    let page = super::document::html::render(document);
    let mut files = vec![write_file(&folder.join(name), |out| {
        out.write_all(page.as_bytes())
    })?];
    for plot in plots {
        files.extend(plot_files::write(&plot.svg, plot.name, folder, pngs)?);
    }
    files.extend(plot_files::write_answer(document, folder)?);
    finish_report(&folder.join(name), &files, &|plot| {
        name == PAGE_FILE && plot::plan::is_plot_name(plot)
    })?;
    Ok(files)
}
