//! The end of every subcommand that has a report: its result is printed even if its files could not be written.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use serde::Serialize;

use super::exit_code::{self, Exit, unless_reader_left};
use super::gate::output::CiFiles;
use super::options::output_format::{ReportFormat, ScreenFormat};
use super::terminal;
use cachebench_files::write::path_texts;
use cachebench_report as report;
use cachebench_report::document::Document;
use cachebench_report::gate::many::TestResults;
use cachebench_report::plot_files::Pngs;

/// The files of a result, and the error that has kept the others from being written.
#[derive(Default)]
pub(super) struct Written {
    pub(super) folder: PathBuf,
    pub(super) files: Vec<PathBuf>,
    /// Whether the files are in a temporary folder, because the requested one could not be written.
    is_elsewhere: bool,
    error: Option<anyhow::Error>,
}

impl Written {
    pub(super) fn at(folder: &Path) -> Self {
        Self {
            folder: folder.to_owned(),
            ..Self::default()
        }
    }

    /// Goes on in a temporary `folder`, because the requested one has given this `error`.
    pub(super) fn move_to(&mut self, folder: PathBuf, error: impl Display) {
        terminal::warning(&format!(
            "{error}; the results were saved in {} instead",
            folder.display()
        ));
        self.folder = folder;
        self.is_elsewhere = true;
    }

    /// Writes further files, unless there has been an error.
    pub(super) fn and<E: Into<anyhow::Error>>(
        mut self,
        write: impl FnOnce() -> Result<Vec<PathBuf>, E>,
    ) -> Self {
        if self.error.is_none() {
            self.note(write());
        }
        self
    }

    /// Adds files, or else the error, which is reported after the result has been printed.
    pub(super) fn note(&mut self, files: Result<Vec<PathBuf>, impl Into<anyhow::Error>>) {
        match files {
            Ok(files) => {
                self.files.retain(|file| !files.contains(file));
                self.files.extend(files);
            }
            Err(error) => {
                self.error.get_or_insert(error.into());
            }
        }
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

    /// Returns the error of the files, or else that of printing the result, or else the exit code.
    pub(super) fn finish(self, printed: anyhow::Result<()>, exit: Exit) -> anyhow::Result<Exit> {
        self.error
            .map_or_else(|| unless_reader_left(printed), Err)?;
        Ok(if self.is_elsewhere {
            Exit::CouldNot
        } else {
            exit
        })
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

/// Writes and prints the common result of several workloads.
pub(super) fn publish_tests(
    results: &TestResults,
    folder: &Path,
    pngs: Pngs,
    format: ReportFormat,
    for_ci: Option<&CiFiles>,
) -> anyhow::Result<Exit> {
    let mut written = Written::at(folder).and(|| results.write(folder, pngs));
    if let Some(for_ci) = for_ci {
        written.note(for_ci.write_tests(results, folder).map(|()| Vec::new()));
    }
    let output = Output {
        json: results,
        document: &results.describe(),
        written,
        exit: exit_code::of_verdict(results.ending(), results.is_strict),
    };
    publish(format.into(), output)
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
    output.written.finish(printed, output.exit)
}
