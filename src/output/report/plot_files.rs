//! Writes the plots of a report as SVG and PNG files.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use super::document::Document;
use crate::output::plot::Svg;
use crate::stored::write::{WriteError, write_file};

/// The file name of the first plot of a report.
pub(crate) const ANSWER_FILE: &str = "answer.png";

/// Which plots are written as PNG files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pngs {
    Answer,
    All,
}

/// Writes `plots/NAME.svg`, and `plots/NAME.png` if it is wanted. A PNG file that exists is renewed, so that it shows no older results.
pub(super) fn write(
    svg: &Svg,
    name: &str,
    folder: &Path,
    pngs: Pngs,
) -> Result<Vec<PathBuf>, WriteError> {
    let path = svg_path(name, folder);
    let mut files = vec![write_file(&path, |out| {
        out.write_all(svg.for_file().as_bytes())
    })?];
    let path = path.with_extension("png");
    if pngs == Pngs::All || path.is_file() {
        files.extend(write_png(svg, &path)?);
    }
    Ok(files)
}

/// Removes the files of a plot that only an earlier report in `folder` had, because they would pass for current results.
/// A user's own files with the same name stay.
pub(super) fn remove(name: &str, folder: &Path) -> Result<(), WriteError> {
    let path = svg_path(name, folder);
    if !std::fs::read_to_string(&path).is_ok_and(|text| Svg::is_ours(&text)) {
        return Ok(());
    }
    remove_picture(path.with_extension("png"))?;
    remove_picture(path)
}

fn svg_path(name: &str, folder: &Path) -> PathBuf {
    folder.join("plots").join(format!("{name}.svg"))
}

fn remove_picture(path: PathBuf) -> Result<(), WriteError> {
    if !path.is_file() {
        return Ok(());
    }
    std::fs::remove_file(&path).map_err(|source| WriteError { path, source })
}

/// Writes the first plot of `report` as [`ANSWER_FILE`]. Without a plot, it removes the picture of an earlier report.
pub(super) fn write_answer(
    report: &Document,
    folder: &Path,
) -> Result<Option<PathBuf>, WriteError> {
    let path = folder.join(ANSWER_FILE);
    match report.first_plot() {
        Some(svg) => write_png(svg, &path),
        None => remove_picture(path).map(|()| None),
    }
}

pub(super) fn write_png(svg: &Svg, path: &Path) -> Result<Option<PathBuf>, WriteError> {
    let picture = svg.picture.as_ref();
    picture
        .map(|picture| write_file(path, |out| picture.write_png(out)))
        .transpose()
}
