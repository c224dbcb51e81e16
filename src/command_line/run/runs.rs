//! What the subcommands that run a workload share: driving it, and saving its results.

use cachebench_model::plan::Experiment;
use std::borrow::Cow;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::command_line::exit_code::{self, Exit};
use crate::command_line::metrics::Metrics;
use crate::command_line::options::output_format::ScreenFormat;
use crate::command_line::options::password;
use crate::command_line::publish::Written;
use crate::command_line::report::key_patterns::{self, NameArgs};
use crate::command_line::report::output::{publish_recording, write_report};
use crate::command_line::terminal;
use crate::command_line::terminal::long_step::LongStep;
use crate::command_line::terminal::progress::Progress;
use cachebench_files::write;
use cachebench_files::write::Saved;
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_report::plot_files::Pngs;
use cachebench_runner as runner;
use cachebench_runner::{Event, Observer, RunError, StopFlag};
use cachebench_stored::read;
use cachebench_traces::Traces;
use cachebench_traces::usage::table::KeyTable;
use cachebench_verdicts::verdict::Ending;

/// Folder that contains the folders of all runs if `--out` is not given.
pub(crate) const REPORTS_FOLDER: &str = "reports";

/// The observers of a run: the progress display and the metrics server.
pub(crate) struct Observers {
    progress: Progress,
    metrics: Option<Metrics>,
}

impl Observers {
    pub(crate) fn new(
        experiment: &Experiment,
        metrics: Option<&String>,
        is_quiet: bool,
        is_verbose: bool,
    ) -> anyhow::Result<Self> {
        let serve = |address: &String| Metrics::serve(address, experiment.first());
        let served = metrics.map(serve).transpose()?;
        if let Some((_, at)) = &served
            && !is_quiet
        {
            terminal::note(&format!("metrics: http://{at}/metrics"));
        }
        Ok(Self {
            progress: match is_verbose {
                true => Progress::new(experiment, is_quiet),
                false => Progress::passing(experiment, is_quiet),
            },
            metrics: served.map(|(metrics, _)| metrics),
        })
    }
}

impl Observer for Observers {
    fn exports_speed(&self) -> bool {
        self.metrics.is_some()
    }

    fn on_distance(&mut self, round_trip_s: f64, length_s: f64, has_batches: bool) {
        self.progress
            .on_distance(round_trip_s, length_s, has_batches);
    }

    fn on_step(&mut self, name: &str) {
        self.progress.on_step(name);
    }

    fn on_servers(
        &mut self,
        progress: &runner::Progress,
        servers: &dyn Fn() -> runner::ServersNow,
    ) {
        self.progress.on_servers(progress, servers);
    }

    fn on(&mut self, event: Event<'_>) {
        self.progress.on(event);
        if let Some(metrics) = &mut self.metrics {
            metrics.on(event);
        }
    }
}

/// Runs `plan` and passes its events to `observer`.
///
/// # Errors
///
/// See [`runner::run`].
pub(crate) fn drive(
    experiment: &Experiment,
    traces: &Traces,
    observer: &mut dyn Observer,
    interrupt: &StopFlag,
) -> Result<Recording, RunError> {
    runner::run(experiment, traces, own_command(), observer, interrupt)
}

/// A recording with its files.
pub(in crate::command_line) struct SavedResults<'a> {
    pub(crate) recording: Cow<'a, Recording>,
    pub(crate) tables: Vec<KeyTable>,
    pub(crate) written: Written,
    pub(crate) exit: Exit,
}

/// Saves the recording, reads it back and writes the report. Reading it back proves that the file is valid.
pub(in crate::command_line) fn save_all<'a>(
    recording: &'a Recording,
    provenance: &Provenance,
    folder: &Path,
    traces: &Traces,
    names: NameArgs,
    pngs: Pngs,
    is_quiet: bool,
) -> SavedResults<'a> {
    let asked = folder_for(&recording.outcome, folder);
    let saving = LongStep::begin("saving the results", is_quiet);
    let exit = exit_of(recording);
    let mut written = save(recording, provenance, &asked);
    let folder = written.folder.clone();
    let mut recording = Cow::Borrowed(recording);
    if let Some(path) = written.files.first() {
        match read::read(path) {
            Ok(stored) => recording = Cow::Owned(stored),
            // The run is over, and its results must not be lost to a limit for reading.
            Err(error @ read::ReadError::TooLarge { .. }) => {
                terminal::warning(&format!(
                    "other commands cannot read these results: {error}"
                ));
            }
            Err(error) => written.note(Err(error)),
        }
    }
    drop(saving);
    let tables = key_patterns::save(&recording, traces, &folder, names);
    let written = written.and(|| write_report(&recording, &tables, &folder, pngs, is_quiet));
    SavedResults {
        recording,
        tables,
        written,
        exit,
    }
}

impl SavedResults<'_> {
    pub(crate) fn publish(self, format: ScreenFormat) -> anyhow::Result<Exit> {
        let folder = self.written.folder.clone();
        let exit = publish_recording(
            format,
            &self.recording,
            self.tables,
            self.written,
            self.exit,
        )?;
        tell_failure(&self.recording, &folder);
        Ok(exit)
    }

    /// Like [`Self::publish`], after the caller has `printed` the result in its own way.
    pub(crate) fn finish(self, printed: anyhow::Result<()>) -> anyhow::Result<Exit> {
        let folder = self.written.folder.clone();
        let exit = self.written.finish(printed, self.exit)?;
        tell_failure(&self.recording, &folder);
        Ok(exit)
    }
}

fn tell_failure(recording: &Recording, folder: &Path) {
    if let Outcome::Failed(why) = &recording.outcome {
        terminal::error(&anyhow::anyhow!(
            "{why}; the results so far are in {}",
            folder.display()
        ));
    }
}

/// Returns the exit code for the outcome and the expectations of `recording`.
pub(crate) fn exit_of(recording: &Recording) -> Exit {
    exit_code::of_verdict(Ending::of_run(recording), true)
}

/// Returns the folder given with `--out`, or a new default folder.
pub(crate) fn folder(asked: Option<&Path>, name: &str) -> PathBuf {
    asked.map_or_else(|| default_folder(name), Path::to_owned)
}

/// Returns the folder for the results of a run. An incomplete run does not overwrite the results of a complete one.
pub(crate) fn folder_for(outcome: &Outcome, asked: &Path) -> PathBuf {
    let folder = write::folder_for(outcome, asked);
    if folder != asked {
        terminal::warning(&format!(
            "{} contains the results of a complete run and is not overwritten; the results of this incomplete run are in {}",
            asked.display(),
            folder.display()
        ));
    }
    folder
}

/// Saves the recording in `folder`. If that fails, saves it in a temporary folder and warns.
pub(in crate::command_line) fn save(
    recording: &Recording,
    provenance: &Provenance,
    folder: &Path,
) -> Written {
    let fallback = fallback_folder(&recording.first_plan().name);
    let saved = write::save_with_provenance(recording, provenance, folder, &fallback);
    let mut written = Written::at(folder);
    if let Ok(Saved {
        path,
        instead: Some(error),
    }) = &saved
    {
        written.move_to(path.with_file_name("").components().collect(), error);
    }
    written.note(saved.map(|saved| vec![saved.path]));
    written
}

/// Returns the temporary folder that is used when the wanted one cannot be written.
pub(crate) fn fallback_folder(name: &str) -> PathBuf {
    std::env::temp_dir().join(format!("cachebench-{}", folder_name(name)))
}

/// Creates `reports/NAME-TIME`. A number is appended if that folder exists, so that a run never overwrites another one.
fn default_folder(name: &str) -> PathBuf {
    remove_temporary_files(Path::new(REPORTS_FOLDER));
    let stem = folder_name(name);
    let folders = (1_u32..).map(|number| {
        let number = if number == 1 {
            String::new()
        } else {
            format!("-{number}")
        };
        Path::new(REPORTS_FOLDER).join(format!("{stem}{number}"))
    });
    // If the folder cannot be created, the error is reported later, when the recording is saved.
    let is_taken = |folder: &Path| {
        let made =
            std::fs::create_dir_all(REPORTS_FOLDER).and_then(|()| std::fs::create_dir(folder));
        made.is_err_and(|error| error.kind() == ErrorKind::AlreadyExists)
    };
    folders
        .into_iter()
        .find(|folder| !is_taken(folder))
        .unwrap_or_default()
}

/// Removes temporary files that killed runs have left in the folders of `reports`.
fn remove_temporary_files(reports: &Path) {
    // Other programs may name their unfinished files like ours.
    let endings = [
        ".json", ".html", ".svg", ".png", ".hlog", ".yaml", ".csv", ".csv.gz", ".csv.zst",
    ];
    let is_result = |name: &str| endings.iter().any(|ending| name.ends_with(ending));
    // Abandoned temporary files do no harm, so errors are ignored.
    for entry in std::fs::read_dir(reports).into_iter().flatten().flatten() {
        let folder = entry.path();
        write::remove_abandoned(&folder.join("plots"), is_result);
        write::remove_abandoned(&folder, is_result);
    }
}

/// Returns a folder name from the workload's name and the current time, without characters that some file systems
/// forbid.
fn folder_name(name: &str) -> String {
    let is_safe = |character: char| character.is_ascii_alphanumeric() || "-_.".contains(character);
    let name: String = name
        .chars()
        .map(|character| if is_safe(character) { character } else { '_' })
        .take(80)
        .collect();
    format!(
        "{name}-{}",
        jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ")
    )
}

/// Returns the command line of this process without passwords. The report shows it, so that the run can be repeated.
pub(crate) fn own_command() -> Vec<String> {
    let words = std::env::args_os().skip(1);
    let words = words.map(|word| word.to_string_lossy().into_owned());
    let words: Vec<_> = ["cachebench".to_owned()].into_iter().chain(words).collect();
    cachebench_support::mask::arguments(&password::without_misplaced(words))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_in_a_name_are_replaced() {
        let stem = folder_name("../a b/ü");
        assert!(
            stem.starts_with(".._a_b__-") && stem.ends_with('Z'),
            "{stem}"
        );
    }
}
