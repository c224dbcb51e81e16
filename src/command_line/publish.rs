//! The end of every subcommand that has a report: its result is printed even if its files could not be written.

use std::path::{Path, PathBuf};

use serde::Serialize;

use super::exit_code::{Exit, unless_reader_left};
use super::options::output_format::ScreenFormat;
use super::terminal;
use cachebench_files::write::path_texts;
use cachebench_report as report;
use cachebench_report::document::Document;

/// The files of a result, and the error that has kept the others from being written.
pub(super) struct Written {
    pub(super) folder: PathBuf,
    pub(super) files: Vec<PathBuf>,
    error: Option<anyhow::Error>,
}

impl Written {
    pub(super) fn new(
        folder: &Path,
        files: Result<Vec<PathBuf>, impl Into<anyhow::Error>>,
    ) -> Self {
        let nothing = Self {
            folder: folder.to_owned(),
            files: Vec::new(),
            error: None,
        };
        nothing.and(|| files)
    }

    /// Writes further files, unless there has been an error.
    pub(super) fn and<E: Into<anyhow::Error>>(
        mut self,
        write: impl FnOnce() -> Result<Vec<PathBuf>, E>,
    ) -> Self {
        if self.error.is_none() {
            match write() {
                Ok(files) => self.files.extend(files),
                Err(error) => self.error = Some(error.into()),
            }
        }
        self
    }

    /// The paths of the files, as the JSON of a result lists them.
    pub(super) fn paths(&self) -> Vec<String> {
        path_texts(&self.files)
    }

    /// Lists the files with the page first: `Written to reports/x: report.html, recording.json, plots/*.svg (5)`.
    pub(super) fn describe(&self) -> String {
        let Self { folder, files, .. } = self;
        if files.is_empty() {
            return String::new();
        }
        let plots = folder.join("plots");
        let is_plot = |file: &&PathBuf| file.starts_with(&plots);
        let names = files
            .iter()
            .rev()
            .filter(|file| !is_plot(file))
            .filter_map(|file| file.file_name());
        let mut names: Vec<String> = names
            .map(|name| name.to_string_lossy().into_owned())
            .collect();
        for format in ["svg", "png"] {
            let has_format =
                |file: &&PathBuf| file.extension().is_some_and(|ending| ending == format);
            let count = files.iter().filter(is_plot).filter(has_format).count();
            if count > 0 {
                names.push(format!("plots/*.{format} ({count})"));
            }
        }
        let text = format!("Written to {}: {}", folder.display(), names.join(", "));
        report::text::wrap(&text, "  ", terminal::columns())
    }

    /// Returns the error of the files, or else that of printing the result.
    pub(super) fn finish(self, printed: anyhow::Result<()>) -> anyhow::Result<()> {
        self.error.map_or_else(|| unless_reader_left(printed), Err)
    }
}

/// The result of a subcommand.
pub(super) struct Output<'a, J> {
    pub(super) json: &'a J,
    pub(super) document: &'a Document,
    pub(super) written: Written,
    pub(super) exit: Exit,
}

impl<'a, J> Output<'a, J> {
    /// The result of a subcommand that has no verdict.
    pub(super) fn done(json: &'a J, document: &'a Document, written: Written) -> Self {
        Self {
            json,
            document,
            written,
            exit: Exit::Done,
        }
    }
}

/// Prints `output` in the `format` that the user has asked for, and returns its exit code.
///
/// # Errors
///
/// When a file of the result could not be written.
pub(super) fn publish(
    format: ScreenFormat,
    output: Output<impl Serialize>,
) -> anyhow::Result<Exit> {
    let written = &output.written;
    // A page from an earlier result must not be named.
    let page = written
        .files
        .iter()
        .find(|file| file.extension().is_some_and(|ending| ending == "html"));
    let printed = format.print(
        output.json,
        output.document,
        written.describe(),
        page.map(PathBuf::as_path),
    );
    output.written.finish(printed)?;
    Ok(output.exit)
}
