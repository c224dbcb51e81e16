//! `cachebench trend`: shows one metric over many recordings.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::options::output_format::ReportFormat;
use super::options::png_args::PngArgs;
use super::options::shared::{Metrics, Out, Variants};
use super::publish::{Output, Written, publish};
use super::{exit_code::Exit, terminal};
use cachebench_files::write::RECORDING_FILE;
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::Recording;
use cachebench_report::trend::{History, Question, describe, write_history};
use cachebench_stored::read;
use cachebench_support::input::BadInput;
use cachebench_support::shell;
use cachebench_support::words;
use cachebench_workload::objectives;

/// Maximum number of recordings in a trend.
const RECORDINGS_MAX: usize = 1000;

#[derive(Debug, clap::Args)]
#[command(mut_arg("metric", |option| option.required(true).action(clap::ArgAction::Set)))]
#[command(mut_arg("variant", |option| option.action(clap::ArgAction::Set)))]
pub(super) struct Arguments {
    /// A folder with results files, or with one subfolder per run
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    #[command(flatten)]
    metric: Metrics,
    #[command(flatten)]
    variant: Variants,
    /// Use only the results from this branch
    #[arg(long, value_name = "NAME")]
    branch: Option<String>,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    png: PngArgs,
    #[command(flatten)]
    format: ReportFormat,
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let branch = arguments.branch.as_deref();
    let mut provenances = BTreeMap::new();
    let recordings = recordings(&arguments.folder, branch, &mut provenances)?;
    if let (Some(branch), []) = (branch, recordings.as_slice()) {
        let known: BTreeSet<&str> = provenances
            .values()
            .filter_map(|one| one.branch.as_deref())
            .collect();
        let message = words::unknown("branch", branch, &Vec::from_iter(known));
        return Err(BadInput(format!("--branch: {message}")).into());
    }
    let Some((_, newest)) = recordings.last() else {
        let message = format!(
            "there are no results in {}; create some with `cachebench run WORKLOAD.yaml --out {}`",
            arguments.folder.display(),
            shell::path(arguments.folder.join("NAME"))
        );
        return Err(BadInput(message).into());
    };
    let question = Question {
        metric: objectives::any_metric("--metric", &arguments.metric[0], newest.first_plan())?,
        text: &arguments.metric[0],
        variant: variant(arguments.variant.first().map(String::as_str), newest)?,
    };
    let Some(mut history) = History::of(&recordings, &question, |path| {
        provenances.get(path).cloned()
    }) else {
        return Ok(Exit::Done);
    };
    let file = arguments
        .out
        .clone()
        .unwrap_or_else(|| arguments.folder.join("trend.svg"));
    let files = write_history(&history, &file, arguments.png.wanted());
    if files.as_ref().is_ok_and(Vec::is_empty) {
        arguments
            .png
            .ignore("a plot needs at least two measurements");
    }
    let folder = file
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty());
    let written = Written::at(folder.unwrap_or(Path::new("."))).and(|| files);
    history.files = written.paths();
    let document = &describe(&history, None);
    publish(
        arguments.format.into(),
        Output::done(&history, document, written),
    )
}

fn variant(asked: Option<&str>, newest: &Recording) -> anyhow::Result<usize> {
    let Some(asked) = asked else { return Ok(0) };
    let labels: Vec<&str> = newest
        .variants
        .iter()
        .map(|variant| variant.label.as_str())
        .collect();
    let place = labels.iter().position(|label| *label == asked);
    Ok(place.ok_or_else(|| {
        BadInput(format!(
            "--variant: {}",
            words::unknown("variant", asked, &labels)
        ))
    })?)
}

/// Reads the newest recordings in `folder` and its subfolders, oldest first. Unreadable files are skipped with a warning, and other
/// results of cachebench, such as `gate.json`, without one. `provenances` gets those of all recordings by their paths, also if they
/// are not of `branch`.
fn recordings(
    folder: &Path,
    branch: Option<&str>,
    provenances: &mut BTreeMap<String, Provenance>,
) -> anyhow::Result<Vec<(String, Recording)>> {
    let entries = std::fs::read_dir(folder).map_err(|error| {
        BadInput(format!(
            "cannot read {}: {error}; name a folder with results",
            folder.display()
        ))
    })?;
    let (mut recordings, mut older) = (Vec::<(String, Recording)>::new(), 0);
    for entry in entries {
        let path = entry?.path();
        let is_recording = path.join(RECORDING_FILE).is_file()
            || path.extension().is_some_and(|ending| ending == "json");
        if !is_recording {
            continue;
        }
        match read::with_provenance(&path) {
            Ok((recording, provenance)) => {
                let is_wanted = branch.is_none() || branch == provenance.branch.as_deref();
                provenances.insert(path.display().to_string(), provenance);
                if !is_wanted {
                    continue;
                }
                let place = recordings
                    .partition_point(|(_, other)| other.started_at <= recording.started_at);
                recordings.insert(place, (path.display().to_string(), recording));
            }
            Err(error) if error.is_other_result() => {}
            Err(error) => terminal::warning(&format!("a file was skipped: {error}")),
        }
        if recordings.len() > RECORDINGS_MAX {
            recordings.remove(0);
            older += 1;
        }
    }
    if older > 0 {
        terminal::warning(&format!(
            "the trend shows the newest {RECORDINGS_MAX} of the {} runs in {}; to see older ones, move them to another folder",
            RECORDINGS_MAX + older,
            folder.display()
        ));
    }
    Ok(recordings)
}
