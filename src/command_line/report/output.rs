//! Writes the report of a recording, and prints it.

use std::path::{Path, PathBuf};

use crate::command_line::options::output_format::ScreenFormat;
use crate::command_line::options::png_args::PngArgs;
use crate::command_line::terminal;
use crate::command_line::terminal::long_step::LongStep;
use cachebench_model::recording::records::Recording;
use cachebench_report as report;
use cachebench_report::gate::many::TestResults;
use cachebench_report::metric_values::WithMetrics;
use cachebench_report::plot_files::Pngs;
use cachebench_report::{Figures, ReportError};
use cachebench_traces::usage::table::KeyTable;

/// How the result is printed.
#[derive(Debug, clap::Args)]
pub(crate) struct Output {
    #[command(flatten)]
    pub(crate) png: PngArgs,
    #[command(flatten)]
    pub(crate) format: ScreenFormat,
}

/// Writes the tables, the plots and the page of `recording`, and shows the progress.
pub(crate) fn write_report(
    recording: &Recording,
    tables: &[KeyTable],
    folder: &Path,
    pngs: Pngs,
    is_quiet: bool,
) -> Result<Vec<PathBuf>, ReportError> {
    let step = LongStep::begin("writing the report", is_quiet);
    report::write_with_progress(recording, tables, folder, pngs, &mut |share| {
        step.reached(share)
    })
}

impl Output {
    pub(crate) fn is_verbose(&self) -> bool {
        self.format.is_verbose()
    }

    pub(crate) fn is_text(&self) -> bool {
        self.format.is_text()
    }

    /// Prints the common result of several workloads, whose files are in `folder`.
    pub(crate) fn print_tests(&self, results: &TestResults, folder: &Path) -> anyhow::Result<()> {
        self.format.whole().print_tests(results, folder)
    }

    /// Prints the summary of `recording` and the names of the `files` in `folder`.
    ///
    /// # Errors
    /// When stdout is closed.
    pub(crate) fn print(
        &self,
        recording: &Recording,
        tables: &[KeyTable],
        folder: &Path,
        files: &[PathBuf],
    ) -> anyhow::Result<()> {
        let mut figures = Figures::new(recording);
        let names = files.iter().map(|file| file.display().to_string());
        figures.files = names.collect();
        let report = report::describe(recording, &figures, None);
        let report = report::key_patterns::added_to(report, tables);
        let mut json = WithMetrics::of(recording, figures);
        json.key_patterns = tables.to_vec();
        self.format.print(
            &json,
            &report,
            describe_files(folder, files),
            &folder.join(report::PAGE_FILE),
        )
    }
}

/// Lists the written files with the page first: `Written to reports/x: report.html, recording.json, 5 plots`.
pub(crate) fn describe_files(folder: &Path, files: &[PathBuf]) -> String {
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
        let has_format = |file: &&PathBuf| file.extension().is_some_and(|ending| ending == format);
        let count = files.iter().filter(is_plot).filter(has_format).count();
        if count > 0 {
            names.push(format!("plots/*.{format} ({count})"));
        }
    }
    let text = format!("Written to {}: {}", folder.display(), names.join(", "));
    report::text::wrap(&text, "  ", terminal::columns())
}
