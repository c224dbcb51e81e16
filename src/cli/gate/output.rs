//! Writes the verdict of a gate to the terminal and to JSON, JUnit XML and Markdown files.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use crate::cli::output_format::ReportFormat;
use crate::cli::{exit_code, run, terminal};
use crate::recording::model::Recording;
use crate::recording::write::{GATE_FILE, write_file};
use crate::report;
use crate::report::gate;
use crate::report::gate::{GateFigures, junit, markdown};

/// The options for the files that a gate writes.
#[derive(Debug, clap::Args)]
pub(super) struct Output {
    #[command(flatten)]
    format: ReportFormat,
    /// Write the results of the checks to FILE as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write the results of the checks to FILE as Markdown; in GitHub Actions, they also appear in the job summary without
    /// this option
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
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
            Ok(files) => files
                .iter()
                .map(|file| file.display().to_string())
                .collect(),
            Err(error) => {
                self.failure.get_or_insert(error.into());
                Vec::new()
            }
        }
    }
}

impl Output {
    /// Writes the recording, the report and the verdict, and adds the names of the files to `figures`.
    pub(super) fn keep(
        &self,
        figures: &mut GateFigures,
        recording: Option<&Recording>,
        folder: Option<&Path>,
        is_strict: bool,
    ) -> Kept {
        let mut kept = Kept::default();
        if let Some(folder) = folder {
            let folder = run::folder_for(&figures.outcome, folder);
            let folder = keep_recording(&mut kept, figures, recording, folder);
            kept.folder = Some(keep_gate(&mut kept, figures, folder));
        }
        if let Some(file) = &self.junit {
            let xml = junit::report(figures, is_strict).map_err(anyhow::Error::from);
            let written = xml.and_then(|xml| write_named("--junit", file, &xml));
            kept.note(written);
        }
        let page = markdown::summary(figures);
        if let Some(file) = &self.markdown {
            kept.note(write_named("--markdown", file, &page));
        }
        add_to_job_summary(&page);
        kept
    }

    /// Prints the verdict and the names of the files.
    ///
    /// # Errors
    ///
    /// When stdout cannot be written. A closed pipe is not an error.
    pub(super) fn print(&self, figures: &GateFigures, folder: Option<&Path>) -> anyhow::Result<()> {
        let written =
            folder.map(|folder| format!("Written to {}: gate.html, gate.json", folder.display()));
        exit_code::unless_reader_left(self.format.print(figures, &figures.describe(None), written))
    }
}

/// Writes the recording and its report. Returns their folder, which is a temporary one if `folder` cannot be written.
fn keep_recording(
    kept: &mut Kept,
    figures: &mut GateFigures,
    recording: Option<&Recording>,
    folder: PathBuf,
) -> PathBuf {
    let Some(recording) = recording else {
        return folder;
    };
    let saved = run::save(recording, &folder).map(|saved| {
        kept.is_elsewhere = saved.instead.is_some();
        vec![saved.path]
    });
    let files = kept.note(saved);
    let folder = files
        .first()
        .and_then(|file| Path::new(file).parent())
        .map_or(folder, Path::to_owned);
    figures.files.extend(files);
    figures
        .files
        .extend(kept.note(report::write(recording, &folder)));
    folder
}

/// Writes `gate.html` and `gate.json`. Returns their folder, which is a temporary one if `folder` cannot be written.
fn keep_gate(kept: &mut Kept, figures: &mut GateFigures, folder: PathBuf) -> PathBuf {
    let json = match serde_json::to_string_pretty(figures) {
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
    let fallback = run::fallback_folder(&figures.workload);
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
    figures.files.extend(kept.note(written));
    let drawn = kept.note(gate::write(figures, &folder));
    figures.files.extend(drawn);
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
