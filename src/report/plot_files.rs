//! Writes the plots of a report as SVG and PNG files.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use super::document::Document;
use cachebench_files::own_files::{self, PLOTS_FOLDER};
use cachebench_files::write::{WriteError, write_file};
use cachebench_plot::Svg;

/// The file name of the first plot of a report.
pub const ANSWER_FILE: &str = "answer.png";

/// Which plots are written as PNG files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pngs {
    Answer,
    All,
}

/// Writes `plots/NAME.svg`, and `plots/NAME.png` if it is wanted.
/// The PNG file of an earlier report is renewed, so that it shows no older results.
pub(super) fn write(
    svg: &Svg,
    name: &str,
    folder: &Path,
    pngs: Pngs,
) -> Result<Vec<PathBuf>, WriteError> {
    let path = folder.join(PLOTS_FOLDER).join(format!("{name}.svg"));
    let mut files = vec![write_file(&path, |out| {
        out.write_all(svg.for_file().as_bytes())
    })?];
    let path = path.with_extension("png");
    if pngs == Pngs::All || own_files::is_ours(&path) {
        files.extend(write_png(svg, &path)?);
    }
    Ok(files)
}

/// Writes the first plot of `report` as [`ANSWER_FILE`]. Without a plot, it removes the picture of an earlier report.
pub(super) fn write_answer(
    report: &Document,
    folder: &Path,
) -> Result<Option<PathBuf>, WriteError> {
    let path = folder.join(ANSWER_FILE);
    match report.first_plot() {
        Some(svg) => write_png(svg, &path),
        None => own_files::remove_stale(&path).map(|()| None),
    }
}

pub(super) fn write_png(svg: &Svg, path: &Path) -> Result<Option<PathBuf>, WriteError> {
    let picture = svg.picture.as_ref();
    picture
        .map(|picture| write_file(path, |out| picture.write_png(out)))
        .transpose()
}
