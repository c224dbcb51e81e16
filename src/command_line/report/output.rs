//! Writes the report of a recording, and prints it.

use std::path::{Path, PathBuf};

use crate::command_line::exit_code::Exit;
use crate::command_line::gate::output::CiFiles;
use crate::command_line::options::output_format::ScreenFormat;
use crate::command_line::options::png_args::PngArgs;
use crate::command_line::publish;
use crate::command_line::publish::{Output, Written, publish};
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
pub(crate) struct OutputArgs {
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

impl OutputArgs {
    pub(crate) fn is_verbose(&self) -> bool {
        self.format.is_verbose()
    }

    pub(crate) fn is_text(&self) -> bool {
        self.format.is_text()
    }

    pub(in crate::command_line) fn publish_tests(
        &self,
        results: &TestResults,
        folder: &Path,
        for_ci: Option<&CiFiles>,
    ) -> anyhow::Result<Exit> {
        publish::publish_tests(
            results,
            folder,
            self.png.wanted(),
            self.format.whole(),
            for_ci,
        )
    }
}

/// Prints the result of a run or of a stored recording.
pub(in crate::command_line) fn publish_recording(
    format: ScreenFormat,
    recording: &Recording,
    tables: Vec<KeyTable>,
    written: Written,
    exit: Exit,
) -> anyhow::Result<Exit> {
    let mut figures = Figures::new(recording);
    figures.files = written.paths();
    let document = report::describe(recording, &figures, None);
    let document = &report::key_patterns::added_to(document, &tables);
    let mut json = WithMetrics::of(recording, figures);
    json.key_patterns = tables;
    publish(
        format,
        Output {
            json: &json,
            document,
            written,
            exit,
        },
    )
}
