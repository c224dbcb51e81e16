//! Writes the verdict of a gate to the terminal and to JSON, JUnit XML and Markdown files.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use super::inputs::Inputs;
use super::link;
use crate::command_line::exit_code::Exit;
use crate::command_line::options::output_format::ReportFormat;
use crate::command_line::options::png_args::PngArgs;
use crate::command_line::publish::{self, Written};
use crate::command_line::run::runs;
use crate::command_line::{exit_code, terminal};
use cachebench_files::write::{GATE_FILE, RECORDING_FILE, write_file};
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

    pub(super) fn publish_tests(
        &self,
        results: &TestResults,
        folder: &Path,
    ) -> anyhow::Result<Exit> {
        publish::publish_tests(
            results,
            folder,
            self.png.wanted(),
            self.format,
            Some(&self.for_ci),
        )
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
    ) -> Written {
        let mut written = Written::default();
        if let Some(folder) = folder {
            let pngs = self.png.wanted();
            let folder = runs::folder_for(&verdict.outcome, folder);
            written = keep_recording(recording, &folder, pngs);
            verdict.report = recording.map(|_| report::PAGE_FILE.to_owned());
            keep_gate(&mut written, verdict, pngs);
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
        let page = folder
            .map(|_| written.folder.as_path())
            .or(stored.filter(|_| verdict.traces.is_none()))
            .map(|folder| folder.join(name));
        let page = page.filter(|page| page.is_file());
        let found = || page.map(|page| link::to(&page, self.for_ci.markdown.as_deref()));
        verdict.report = self.for_ci.report_url.clone().or_else(found);
        let text = document::markdown::render(&verdict.describe(None));
        if let Some(file) = &self.for_ci.markdown {
            written.note(write_named("--markdown", file, &text).map(|_| Vec::new()));
        }
        if !self.is_one_of_several {
            add_to_job_summary(&text);
        }
        written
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

    /// Prints the verdict, and returns the exit code.
    pub(super) fn publish(
        &self,
        verdict: &Explained,
        written: Written,
        is_strict: bool,
    ) -> anyhow::Result<Exit> {
        let exit = exit_code::of_verdict(verdict.decided.ending, is_strict);
        if self.is_one_of_several {
            return written.finish(Ok(()), exit);
        }
        let output = publish::Output {
            json: verdict,
            document: &verdict.describe(None),
            written,
            exit,
        };
        publish::publish(self.format.into(), output)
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

fn keep_recording(
    recording: Option<(&Recording, &Provenance)>,
    folder: &Path,
    pngs: Pngs,
) -> Written {
    let mut written = Written::at(folder);
    if let Some((recording, provenance)) = recording {
        let file = folder.join(RECORDING_FILE);
        // Stored results that are checked in their own folder stay as they are.
        if opened::contains(&file) {
            written.files.push(file);
        } else {
            written = runs::save(recording, provenance, folder);
        }
        written.note(report::write_with_progress(
            recording,
            &[],
            &written.folder,
            pngs,
            &mut |_| {},
        ));
    }
    written
}

/// Writes `gate.json` and `gate.html`, if need be into a temporary folder.
fn keep_gate(written: &mut Written, verdict: &mut Explained, pngs: Pngs) {
    verdict.files = written.paths();
    let write = |folder: &Path| {
        write_file(&folder.join(GATE_FILE), |out| {
            Ok(serde_json::to_writer_pretty(out, verdict)?)
        })
    };
    let json = write(&written.folder).or_else(|error| {
        let fallback = runs::fallback_folder(&verdict.workload);
        let Ok(file) = write(&fallback) else {
            return Err(error);
        };
        written.move_to(fallback, error);
        Ok(file)
    });
    written.note(json.map(|file| vec![file]));
    verdict.files = written.paths();
    written.note(gate::write_page(verdict, &written.folder, pngs));
    verdict.files = written.paths();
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
