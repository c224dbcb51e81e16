//! Writes the verdict of a gate to the terminal and to JSON, JUnit XML and Markdown files.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use super::inputs::Inputs;
use super::link;
use crate::command_line::options::output_format::ReportFormat;
use crate::command_line::options::png_args::PngArgs;
use crate::command_line::run::runs;
use crate::command_line::{exit_code, terminal};
use cachebench_files::write::{GATE_FILE, RECORDING_FILE, path_texts, write_file};
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::Recording;
use cachebench_report as report;
use cachebench_report::gate::many::{self, TestResults};
use cachebench_report::gate::{Explained, junit, markdown};
use cachebench_report::plot_files::Pngs;
use cachebench_report::{document, gate};
use cachebench_support::input::{BadInput, opened};

/// The options for the files that a gate writes.
#[derive(Debug, clap::Args)]
pub(super) struct Output {
    #[command(flatten)]
    png: PngArgs,
    #[command(flatten)]
    format: ReportFormat,
    #[command(flatten)]
    for_ci: CiFiles,
    /// Whether the gate is one of several, whose verdicts are only shown together.
    #[arg(skip)]
    is_one_of_several: bool,
}

/// The options for the files that CI systems read.
#[derive(Debug, Default, clap::Args)]
pub(in crate::command_line) struct CiFiles {
    /// Write the results of the checks to FILE as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write the results of the checks to FILE as Markdown; in GitHub Actions, they also appear in the job summary without
    /// this option
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
    /// URL of the report, for the link in the Markdown [default: the artifacts of the job in GitHub Actions and GitLab, and
    /// elsewhere the path of report.html]
    #[arg(long, value_name = "URL")]
    report_url: Option<String>,
}

/// Where the results of a gate were written, and what went wrong.
#[derive(Debug, Default)]
pub(super) struct Kept {
    /// The folder that contains the files; absent if the gate writes none.
    pub(super) folder: Option<PathBuf>,
    /// Whether the files are in a temporary folder, because the requested one could not be written.
    pub(super) is_elsewhere: bool,
    /// The error of the first file that could not be written anywhere.
    pub(super) failure: Option<anyhow::Error>,
}

impl Kept {
    /// Returns the names of the written files. The first error is stored and reported at the end, so that the verdict
    /// is still printed.
    fn note<E: Into<anyhow::Error>>(&mut self, written: Result<Vec<PathBuf>, E>) -> Vec<String> {
        match written {
            Ok(files) => path_texts(&files),
            Err(error) => {
                self.failure.get_or_insert(error.into());
                Vec::new()
            }
        }
    }
}

impl CiFiles {
    pub(in crate::command_line) fn is_any(&self) -> bool {
        self.junit.is_some() || self.markdown.is_some() || self.report_url.is_some()
    }

    /// Writes the common result of several workloads, whose page is in `folder`.
    pub(in crate::command_line) fn write_tests(
        &self,
        results: &TestResults,
        folder: &Path,
    ) -> anyhow::Result<()> {
        let page = || link::to(&folder.join(many::PAGE_FILE), self.markdown.as_deref());
        let text = results.markdown(self.report_url.clone().unwrap_or_else(page));
        add_to_job_summary(&text);
        let markdown = self
            .markdown
            .as_deref()
            .map(|file| write_named("--markdown", file, &text));
        if let Some(file) = &self.junit {
            write_named("--junit", file, &junit::of_tests(results)?)?;
        }
        markdown.transpose().map(drop)
    }
}

impl Output {
    /// Turns this into the output of each of several gates, and returns the one for all of them.
    pub(super) fn split_off(&mut self) -> Self {
        self.is_one_of_several = true;
        Self {
            png: self.png,
            format: self.format,
            for_ci: std::mem::take(&mut self.for_ci),
            is_one_of_several: false,
        }
    }

    /// Writes and prints the common result of several gates.
    pub(super) fn publish_tests(&self, results: &TestResults, folder: &Path) -> anyhow::Result<()> {
        let written = results.write(folder, self.png.wanted());
        let for_ci = self.for_ci.write_tests(results, folder);
        exit_code::unless_reader_left(self.format.print_tests(results, folder))?;
        written?;
        for_ci
    }

    /// Checks that no file replaces an input, and marks the files as those of an unfinished gate. They stay so if the process is
    /// killed, where otherwise the files of an earlier run would say that it passed.
    pub(super) fn begin(&mut self, inputs: &Inputs<'_>) -> Result<(), BadInput> {
        let mut refusal = Ok(());
        for (option, file) in [
            ("--junit", &mut self.for_ci.junit),
            ("--markdown", &mut self.for_ci.markdown),
        ] {
            if let Some(Err(why)) = file.as_ref().map(|file| inputs.refuse_file(option, file)) {
                (*file, refusal) = (None, Err(why));
            }
        }
        // A pipe or a terminal gets only the final text. A file that cannot be written is reported at the end.
        let is_replaced =
            |file: &&Path| !file.exists() || file.symlink_metadata().is_ok_and(|one| one.is_file());
        let why = "the gate was started, but did not finish";
        if let Some(file) = self.for_ci.junit.as_deref().filter(is_replaced) {
            let _ = write_junit(file, None, false, Some(why));
        }
        if let Some(file) = self.for_ci.markdown.as_deref().filter(is_replaced) {
            let _ = write_named("--markdown", file, &no_result(inputs.subject, why));
        }
        refusal
    }

    /// Writes the recording, the report and the verdict, and adds the names of the files to `verdict`. `stored` is the folder of a
    /// recording that was only read.
    pub(super) fn keep(
        &self,
        verdict: &mut Explained,
        recording: Option<(&Recording, &Provenance)>,
        folder: Option<&Path>,
        stored: Option<&Path>,
    ) -> Kept {
        let mut kept = Kept::default();
        if let Some(folder) = folder {
            let pngs = self.png.wanted();
            let folder = runs::folder_for(&verdict.outcome, folder);
            let folder = keep_recording(&mut kept, verdict, recording, folder, pngs);
            verdict.report = recording.map(|_| report::PAGE_FILE.to_owned());
            kept.folder = Some(keep_gate(&mut kept, verdict, folder, pngs));
        }
        if verdict.traces.is_some() {
            self.png.ignore("a comparison of traces has no plots");
        } else if folder.is_none() {
            self.png.ignore("this gate writes no report; add --out DIR");
        }
        let name = if !verdict.tests.is_empty() || verdict.traces.is_some() {
            gate::PAGE_FILE
        } else {
            report::PAGE_FILE
        };
        let page = kept
            .folder
            .as_deref()
            .or(stored.filter(|_| verdict.traces.is_none()))
            .map(|folder| folder.join(name));
        let page = page.filter(|page| page.is_file());
        let found = || page.map(|page| link::to(&page, self.for_ci.markdown.as_deref()));
        verdict.report = self.for_ci.report_url.clone().or_else(found);
        let text = document::markdown::render(&verdict.describe(None));
        if let Some(file) = &self.for_ci.markdown {
            kept.note(write_named("--markdown", file, &text));
        }
        if !self.is_one_of_several {
            add_to_job_summary(&text);
        }
        kept
    }

    /// Writes the JUnit file, which comes last because it must show every `error`. Without a verdict, the Markdown gets the error too.
    pub(super) fn end(
        &self,
        subject: &Path,
        figures: Option<&Explained>,
        is_strict: bool,
        error: Option<&str>,
    ) -> anyhow::Result<()> {
        if let (None, Some(error)) = (figures, error) {
            let text = no_result(subject, error);
            add_to_job_summary(&text);
            // The user is told of the error that has ended the gate.
            let _ = self
                .for_ci
                .markdown
                .as_ref()
                .map(|file| write_named("--markdown", file, &text));
        }
        let file = self.for_ci.junit.as_deref();
        file.map_or(Ok(()), |file| write_junit(file, figures, is_strict, error))
    }

    /// Prints the verdict and the names of the files.
    ///
    /// # Errors
    ///
    /// When stdout cannot be written. A closed pipe is not an error.
    pub(super) fn print(&self, verdict: &Explained, folder: Option<&Path>) -> anyhow::Result<()> {
        if self.is_one_of_several {
            return Ok(());
        }
        let written =
            folder.map(|folder| format!("Written to {}: gate.html, gate.json", folder.display()));
        let report = verdict.describe(None);
        exit_code::unless_reader_left(self.format.print(verdict, &report, written))
    }
}

fn no_result(subject: &Path, error: &str) -> String {
    markdown::of_error(&subject.display().to_string(), error)
}

pub(super) fn write_junit(
    file: &Path,
    figures: Option<&Explained>,
    is_strict: bool,
    error: Option<&str>,
) -> anyhow::Result<()> {
    let xml = junit::with_error(figures, is_strict, error)?;
    write_named("--junit", file, &xml).map(drop)
}

/// Writes the recording and its report. Returns their folder, which is a temporary one if `folder` cannot be written.
fn keep_recording(
    kept: &mut Kept,
    verdict: &mut Explained,
    recording: Option<(&Recording, &Provenance)>,
    folder: PathBuf,
    pngs: Pngs,
) -> PathBuf {
    let Some((recording, provenance)) = recording else {
        return folder;
    };
    let file = folder.join(RECORDING_FILE);
    // Stored results that are checked in their own folder stay as they are.
    let saved = if opened::contains(&file) {
        Ok(vec![file])
    } else {
        runs::save(recording, provenance, &folder).map(|saved| {
            kept.is_elsewhere = saved.instead.is_some();
            vec![saved.path]
        })
    };
    let files = kept.note(saved);
    let folder = files
        .first()
        .and_then(|file| Path::new(file).parent())
        .map_or(folder, Path::to_owned);
    verdict.files.extend(files);
    let written = report::write_with_progress(recording, &[], &folder, pngs, &mut |_| {});
    verdict.files.extend(kept.note(written));
    folder
}

/// Writes `gate.html` and `gate.json`. Returns their folder, which is a temporary one if `folder` cannot be written.
fn keep_gate(kept: &mut Kept, verdict: &mut Explained, folder: PathBuf, pngs: Pngs) -> PathBuf {
    let json = match serde_json::to_string_pretty(verdict) {
        Ok(json) => json,
        Err(error) => {
            kept.failure.get_or_insert_with(|| {
                anyhow::anyhow!(
                    "cannot format the gate's result as JSON: {error}; {GATE_FILE} and gate.html were not written"
                )
            });
            return folder;
        }
    };
    let fallback = runs::fallback_folder(&verdict.workload);
    let (folder, written) = match write_text(&folder.join(GATE_FILE), &json) {
        Err(error) => match write_text(&fallback.join(GATE_FILE), &json) {
            Ok(written) => {
                terminal::warning(&format!(
                    "{error}; the gate's result was saved in {} instead",
                    fallback.display()
                ));
                kept.is_elsewhere = true;
                (fallback, Ok(written))
            }
            Err(_) => (folder, Err(error)),
        },
        written => (folder, written),
    };
    verdict.files.extend(kept.note(written));
    let drawn = kept.note(gate::write_page(verdict, &folder, pngs));
    // The picture of the gate replaces that of the run.
    verdict.files.retain(|file| !drawn.contains(file));
    verdict.files.extend(drawn);
    folder
}

fn write_text(file: &Path, text: &str) -> anyhow::Result<Vec<PathBuf>> {
    Ok(vec![write_file(file, |out| {
        out.write_all(text.as_bytes())
    })?])
}

/// Writes the file that the user has named with `option`. The error names this option and not `--out`.
fn write_named(option: &str, file: &Path, text: &str) -> anyhow::Result<Vec<PathBuf>> {
    let written = write_file(file, |out| out.write_all(text.as_bytes()));
    let written = written.map_err(|error| {
        anyhow::anyhow!(
            "cannot write {}: {}; choose another path with {option} FILE",
            error.path.display(),
            error.source
        )
    })?;
    Ok(vec![written])
}

/// Adds `page` to the job summary of GitHub Actions. If that fails, the user gets only a warning, because the gate's
/// verdict still stands.
fn add_to_job_summary(page: &str) {
    let Some(file) = std::env::var_os("GITHUB_STEP_SUMMARY") else {
        return;
    };
    let added = OpenOptions::new()
        .append(true)
        .create(true)
        .open(&file)
        .and_then(|mut file| writeln!(file, "{page}"));
    if let Err(error) = added {
        terminal::warning(&format!(
            "cannot add the gate's checks to GitHub's job summary {}: {error}; the verdict is not affected; to get the checks as \
             a file, add --markdown FILE",
            Path::new(&file).display()
        ));
    }
}
