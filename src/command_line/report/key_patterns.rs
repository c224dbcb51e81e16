//! Reads traces and logs of MONITOR by key pattern, for their reports and for gates.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::command_line::terminal;
use crate::command_line::terminal::long_step::LongStep;
use cachebench_files::own_files::remove_stale;
use cachebench_files::write::write_file;
use cachebench_model::plan::{Load, Plan, RecordedTrace, Speed, TraceFormat};
use cachebench_model::recording::records::Recording;
use cachebench_model::usage::Usage;
use cachebench_sizing::contents::LargeKey;
use cachebench_support::input;
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;
use cachebench_traces::key_pattern::with_short_ids;
use cachebench_traces::reactions::{Reactions, SampledSizes};
use cachebench_traces::trace::recognize;
use cachebench_traces::usage::table::KeyTable;
use cachebench_traces::usage::{self, Log};

/// The file beside a recording with the tables of its traces, so that the report can be made again without them.
const TABLES_FILE: &str = "key_patterns.json";
/// A run or a simulation reads so many commands of a trace for its table, which takes less than a second.
const COMMANDS_IN_RUN_MAX: u64 = 200_000;

#[derive(Serialize, Deserialize)]
struct Tables {
    /// That of the recording. A later run in the same folder may have left the file there.
    started_at: String,
    tables: Vec<KeyTable>,
    /// Earlier releases have stored whole names.
    #[serde(default)]
    has_short_names: bool,
}

/// The option of all subcommands whose results name keys of a trace.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub(crate) struct NameArgs {
    /// Show and store the full names of a trace's hottest and largest keys, which may contain session IDs, and the names of
    /// other clients that cause stalls in this run [default: IDs are shortened, and no client is named]
    #[arg(long)]
    pub(crate) show_names: bool,
}

impl NameArgs {
    /// A name that the `table` of a log shows as a pattern has no id.
    pub(crate) fn apply_to_keys(self, keys: &mut [LargeKey], table: Option<&KeyTable>) {
        let is_pattern = |key: &LargeKey| {
            table
                .iter()
                .flat_map(|table| &table.patterns)
                .any(|row| Some(&row.pattern) == key.name.as_ref())
        };
        for key in keys
            .iter_mut()
            .filter(|key| !self.show_names && !is_pattern(key))
        {
            key.name = key
                .name
                .as_ref()
                .map(|name| with_short_ids(name, &key.pattern));
        }
    }

    pub(crate) fn apply_to_clients(self, recording: &mut Recording) {
        if self.show_names {
            recording.show_client_names();
        }
    }

    /// Shortens the whole names of `table`, unless the user has asked for them.
    pub(crate) fn apply(self, table: &mut KeyTable) {
        if !self.show_names {
            table.shorten_names();
        }
    }
}

/// Whether `file` is a trace of `cachebench record` or a log of MONITOR, going by its content.
pub(crate) fn is_log(file: &Path) -> bool {
    let format = || recognize(&file.display().to_string(), input::open(file).ok()?).ok()?;
    (file.is_file() || input::is_stdin(file)) && format() == Some(TraceFormat::Monitor)
}

/// The name of a trace in titles and names of folders.
pub(crate) fn name(file: &Path) -> String {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    name.split('.')
        .find(|part| !part.is_empty())
        .unwrap_or("trace")
        .to_owned()
}

fn log(files: &[PathBuf]) -> RecordedTrace {
    RecordedTrace {
        files: files.to_vec(),
        format: TraceFormat::Monitor,
        speed: Speed::Unpaced,
        prefix: String::new(),
        content: None,
        learns: true,
        may_learn: false,
        ttls: Vec::new(),
    }
}

/// The table of whole logs, which are merged by time.
pub(crate) fn table(
    files: &[PathBuf],
    sample: Option<&SampledSizes>,
) -> Result<KeyTable, BadInput> {
    let traces = &Traces::default();
    let reactions = analyse(files, traces, sample, false)?;
    let _step = LongStep::begin("reading the commands", false);
    let mut table = table_of(&log(files), traces, &reactions, u64::MAX).map_err(BadInput)?;
    let trace = traces.open(&log(files)).map_err(BadInput)?;
    table.warnings.extend(trace.remark().map(str::to_owned));
    if table.patterns.is_empty() {
        return Err(without_keys(&table.file));
    }
    Ok(table)
}

fn table_of(
    recorded: &RecordedTrace,
    traces: &Traces,
    reactions: &Reactions,
    limit: u64,
) -> Result<KeyTable, String> {
    let log = Log {
        file: recorded.name(),
        open: &|| traces.open(recorded),
        reactions: Some(reactions),
    };
    Ok(KeyTable {
        reactions: reactions.learned().to_vec(),
        ..usage::table(&log, limit)?
    })
}

fn analyse(
    files: &[PathBuf],
    traces: &Traces,
    sample: Option<&SampledSizes>,
    is_quiet: bool,
) -> Result<Reactions, BadInput> {
    let _step = LongStep::begin("learning the reactions", is_quiet);
    traces
        .analyse(&log(files), u64::MAX, sample)
        .map_err(BadInput)
}

/// Reads the baseline and the candidate of a gate. The baseline decides whether both began on a warm server. Otherwise a candidate
/// that no longer fills its cache would seem to hit.
/// The first file is a baseline, the second the candidate, and all others are baselines again.
pub(crate) fn read(files: &[PathBuf], is_quiet: bool) -> Result<Vec<Usage>, BadInput> {
    let (traces, mut reactions) = (&Traces::default(), Vec::new());
    let has_replies = |file: &[PathBuf]| {
        traces
            .open(&log(file))
            .is_ok_and(|trace| trace.is_recorded())
    };
    if !files.chunks(1).all(has_replies) {
        for file in files.chunks(1) {
            let found = analyse(file, traces, None, is_quiet)?;
            if reactions.is_empty() && !found.shows_warm_server() {
                break;
            }
            reactions.push(found);
        }
    }
    count(files, traces, &reactions, is_quiet)
}

/// Reads the only trace of a gate.
pub(crate) fn read_one(file: &Path, is_quiet: bool) -> Result<Usage, BadInput> {
    let (files, traces) = ([file.to_owned()], &Traces::default());
    let reactions =
        Some(analyse(&files, traces, None, is_quiet)?).filter(Reactions::shows_warm_server);
    Ok(count(&files, traces, reactions.as_slice(), is_quiet)?.remove(0))
}

/// Reads whole logs. A log without a command for a key is an error.
fn count(
    files: &[PathBuf],
    traces: &Traces,
    reactions: &[Reactions],
    is_quiet: bool,
) -> Result<Vec<Usage>, BadInput> {
    let open = Vec::from_iter(
        files
            .chunks(1)
            .map(log)
            .map(|recorded| move || traces.open(&recorded)),
    );
    let logs = Vec::from_iter(files.chunks(1).enumerate().map(|(index, file)| Log {
        file: log(file).name(),
        open: &open[index],
        reactions: reactions.get(index),
    }));
    let step = LongStep::begin("reading the commands", is_quiet);
    let all = usage::read(&logs, u64::MAX).map_err(BadInput)?;
    drop(step);
    match all
        .iter()
        .find(|one| one.patterns.iter().all(|pattern| pattern.sent.keys == 0))
    {
        Some(empty) => Err(without_keys(&empty.file)),
        None => Ok(all),
    }
}

pub(crate) fn without_keys(file: &str) -> BadInput {
    BadInput(format!(
        "{file} has no command that uses a key; check that the tests have run, and that the application connects to the address in \
         REDIS_URL, which `cachebench record` sets"
    ))
}

/// The tables of the first commands of the logs in `plan`, for an answer that does not replay them.
pub(crate) fn tables_of(
    plan: Option<&Plan>,
    traces: &Traces,
    sample: Option<&SampledSizes>,
    names: NameArgs,
) -> Vec<KeyTable> {
    let mut all = plan
        .map(|plan| tables(plan, traces, sample, false))
        .unwrap_or_default();
    all.iter_mut().for_each(|table| names.apply(table));
    all
}

/// A log that `is_replayed` with reactions shares the analysis of its replay. No result depends on the tables, so a failure is only a
/// warning.
fn tables(
    plan: &Plan,
    traces: &Traces,
    sample: Option<&SampledSizes>,
    is_replayed: bool,
) -> Vec<KeyTable> {
    let mut logs: Vec<(&RecordedTrace, &Load)> = Vec::new();
    for load in plan.loads() {
        if let Some(log) = load.recorded.as_deref().filter(|one| one.is_log())
            && logs.iter().all(|(known, _)| known.files != log.files)
        {
            logs.push((log, load));
        }
    }
    let table = |(recorded, load): (&RecordedTrace, &Load)| {
        let limit = load
            .until
            .count()
            .unwrap_or(u64::MAX)
            .min(COMMANDS_IN_RUN_MAX);
        let reactions = match is_replayed && load.reacts() {
            true => traces.reactions(load)?,
            false => traces.analyse(recorded, limit, sample)?.into(),
        };
        let mut table = table_of(recorded, traces, &reactions, limit)?;
        if is_replayed && !load.reacts() {
            table.reactions.clear();
        }
        Ok::<_, String>(table)
    };
    // `cachebench merge` may run on a machine without the traces.
    logs.retain(|(log, _)| traces.open(log).is_ok());
    let tables = logs
        .into_iter()
        .filter_map(|log| table(log).inspect_err(|error| warn(error)).ok());
    tables.collect()
}

fn warn(error: &str) {
    terminal::warning(&format!("the table by key pattern is not kept: {error}"));
}

/// Stores the tables of the logs that a run or a simulation has replayed in `folder`.
pub(crate) fn save(
    recording: &Recording,
    traces: &Traces,
    folder: &Path,
    names: NameArgs,
) -> Vec<KeyTable> {
    let mut all = Tables {
        started_at: recording.started_at.clone(),
        tables: tables(recording.first_plan(), traces, None, true),
        has_short_names: !names.show_names,
    };
    all.tables.iter_mut().for_each(|table| names.apply(table));
    if !all.tables.is_empty() {
        let written = write_file(&folder.join(TABLES_FILE), |out| {
            out.write_all(
                cachebench_support::mask::in_json(&serde_json::to_string(&all)?).as_bytes(),
            )
        });
        if let Err(error) = written {
            warn(&error.to_string());
        }
    } else if let Err(error) = remove_stale(&folder.join(TABLES_FILE)) {
        terminal::warning(&error.to_string());
    }
    all.tables
}

/// The tables that [`save`] has stored for `recording` in `folder`.
pub(crate) fn stored(recording: &Recording, folder: &Path, names: NameArgs) -> Vec<KeyTable> {
    const BYTES_MAX: u64 = 16 << 20;
    let file = folder.join(TABLES_FILE);
    let fits = file
        .metadata()
        .is_ok_and(|file| file.is_file() && file.len() <= BYTES_MAX);
    let json = fits.then(|| std::fs::read(&file).ok()).flatten();
    let stored = json.and_then(|json| serde_json::from_slice::<Tables>(&json).ok());
    let Some(mut stored) = stored else {
        return Vec::new();
    };
    if stored.started_at != recording.started_at {
        terminal::warning(&format!(
            "{} is from another run, so it is left out",
            file.display()
        ));
        return Vec::new();
    }
    if !stored.has_short_names {
        (stored.tables.iter_mut()).for_each(|table| names.apply(table));
    } else if names.show_names {
        let whole = tables(recording.first_plan(), &Traces::default(), None, true);
        if whole.len() == stored.tables.len() {
            return whole;
        }
        terminal::warning(
            "the names of keys stay shortened, because only the trace has them; run this where the trace is, or give it to `cachebench \
             report TRACE --show-names`",
        );
    }
    stored.tables
}
