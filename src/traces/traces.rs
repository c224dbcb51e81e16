//! Opens and reads the traces that a plan replays.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Seek as _, Write as _};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

use crate::key_uses::key_uses;
use crate::reactions::{Reactions, SampledSizes};
use crate::trace::survey::{SORTED_BYTES_MAX, Survey};
use crate::trace::{Accept, Action, Kind, LOGS_MAX, Request, Trace};
use cachebench_model::plan::{Load, Phase, Plan, RecordedTrace, TraceFormat};
use cachebench_support::input::{self, is_stdin};
use cachebench_support::threads::locked;
use cachebench_traffic::belady::Use;
use cachebench_workload::examples;

/// Maximum number of requests to read in search of a timestamp that differs from the first.
const TIMES_LOOKED_AT: usize = 1 << 20;

/// Enough timestamps to tell their resolution: it is unlikely that all of them are round numbers by chance.
const TIMES: usize = 8;

/// A file with its format, its size and the time of its last change.
type FileVersion = (PathBuf, String, Option<(u64, Option<SystemTime>)>);

/// A replay with a lower `limit` still learns from so many commands.
const LEARNED_MIN: u64 = 1 << 20;

/// The files of a log and the number of commands to learn from, with the result.
type Analysis = ((Vec<FileVersion>, u64), Arc<Reactions>);

/// Older analyses are dropped, to limit the memory of a command with many logs.
const LEARNED_MAX: usize = 8;

/// What one command has found out about its traces. Its variants, repetitions and tables all use
/// the same survey and analysis of a file. Clones share them too.
#[derive(Clone, Default)]
pub struct Traces {
    surveys: Arc<Mutex<BTreeMap<FileVersion, Arc<Survey>>>>,
    times_ns: Arc<Mutex<BTreeMap<Vec<FileVersion>, Vec<u64>>>>,
    /// The newest first.
    analyses: Arc<Mutex<Vec<Analysis>>>,
}

impl std::fmt::Debug for Traces {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Traces")
    }
}

impl Traces {
    /// Finds the outcome and the size of each use of a key in the first `commands` of a log.
    pub fn analyse(
        &self,
        log: &RecordedTrace,
        commands: u64,
        sample: Option<&SampledSizes>,
    ) -> Result<Reactions, String> {
        Ok(Reactions::learn(self.open(log)?, commands).with_sizes(sample))
    }

    /// Whether a replay without `on_miss` learns what follows a miss. Otherwise it writes the key.
    pub fn usually_learns(&self, trace: &RecordedTrace) -> bool {
        trace.format == TraceFormat::Monitor
            || trace.why_unlearnable().is_none() && self.has_refills(trace)
    }

    /// Whether a table has writes after its misses. An error is reported when the trace is replayed.
    fn has_refills(&self, table: &RecordedTrace) -> bool {
        // So many reads are searched. A bulk load may come before them.
        let mut reads_left = 1_u32 << 16;
        let mut rows = 0;
        let mut has_writes = false;
        if let Ok(mut trace) = self.open(table) {
            while reads_left > 0
                && rows < 4 * LEARNED_MIN
                && let Ok(Some(Request {
                    action: Action::Access(access),
                    ..
                })) = trace.next()
            {
                rows += 1;
                reads_left -= u32::from(access.kind == Kind::Get);
                has_writes |= access.kind != Kind::Get;
            }
        }
        has_writes
            && self
                .analyse(table, rows, None)
                .is_ok_and(|found| found.has_refills())
    }

    /// Returns the reactions in the log that `load` replays; there are none if it is sent as it was recorded.
    pub fn reactions(&self, load: &Load) -> Result<Arc<Reactions>, String> {
        let Some(recorded) = load.recorded.as_deref().filter(|_| load.reacts()) else {
            return Ok(Arc::default());
        };
        // Commands that a replay leaves out do not count towards its limit.
        let commands = load
            .until
            .count()
            .unwrap_or(u64::MAX)
            .saturating_mul(2)
            .max(LEARNED_MIN);
        let lesson = (
            recorded
                .files
                .iter()
                .map(|file| version(file, &recorded.format))
                .collect(),
            commands,
        );
        let known = || locked(&self.analyses);
        if let Some((_, learned)) = known().iter().find(|(known, _)| *known == lesson) {
            return Ok(Arc::clone(learned));
        }
        let learned = Arc::new(self.analyse(recorded, commands, None)?.only_for_replays());
        known().insert(0, (lesson, Arc::clone(&learned)));
        known().truncate(LEARNED_MAX);
        Ok(learned)
    }

    /// Returns the reactions of the phase `index` if it starts with the keys that existed before its log. After a phase that writes, it
    /// starts with what that has left instead.
    pub fn starting_reactions(
        &self,
        plan: &Plan,
        index: usize,
    ) -> Result<Option<Arc<Reactions>>, String> {
        let load = plan.phases.get(index).and_then(Phase::load);
        load.filter(|load| load.reacts() && plan.starts_empty(index))
            .map(|load| self.reactions(load))
            .transpose()
    }

    /// Opens the trace that a phase replays, with its requests in the order of their times.
    pub fn open(&self, recorded: &RecordedTrace) -> Result<Trace, String> {
        let (name, surveys) = (recorded.name(), self.surveys(recorded)?);
        let mut logs = Vec::new();
        for (path, survey) in recorded.files.iter().zip(&surveys) {
            for part in &survey.parts {
                let bytes: Box<dyn Read + Send> = match &survey.sorted {
                    Some(text) => Box::new(io::Cursor::new(Arc::clone(text))),
                    None => bytes(path)?,
                };
                logs.push((bytes, part.clone()));
            }
        }
        let trace = match <[_; 1]>::try_from(logs) {
            Ok([(bytes, _)]) => Trace::new(&name, bytes, &recorded.format),
            Err(logs) => Trace::of_logs(&name, logs),
        };
        let mut trace = trace.map_err(|error| error.to_string())?;
        surveys.iter().for_each(|survey| trace.note(survey));
        Ok(trace.spelled_if(recorded.learns))
    }

    /// Whether a trace is read from the start of [one file](file) to its end.
    pub fn is_one_file(&self, recorded: &RecordedTrace) -> bool {
        !recorded.files.iter().any(|path| is_stdin(path))
            && matches!(self.surveys(recorded).as_deref(), Ok([one]) if one.parts.len() == 1 && one.sorted.is_none())
    }

    /// Returns the survey of each file of a trace.
    fn surveys(&self, recorded: &RecordedTrace) -> Result<Vec<Arc<Survey>>, String> {
        let mut surveys = Vec::new();
        for path in &recorded.files {
            if recorded.format != TraceFormat::Monitor && recorded.files.len() > 1 {
                return Err(format!(
                    "{}: only logs of MONITOR can be merged; join other traces to one file that is sorted by time",
                    recorded.name()
                ));
            }
            surveys.push(self.survey(path, &recorded.format)?);
            if surveys.iter().map(|one| one.parts.len()).sum::<usize>() > LOGS_MAX {
                return Err(format!(
                    "the trace has more than {LOGS_MAX} logs; merge them with `sort -s -n -k 1,1`, and give that file"
                ));
            }
        }
        Ok(surveys)
    }

    fn survey(&self, path: &Path, format: &TraceFormat) -> Result<Arc<Survey>, String> {
        let version = version(path, format);
        let known = || locked(&self.surveys);
        if let Some(survey) = known().get(&version) {
            return Ok(Arc::clone(survey));
        }
        // A missing file gets its own message.
        bytes(path)?;
        let survey = Survey::of(
            &path.display().to_string(),
            &|| bytes(path).map_err(io::Error::other),
            format,
        );
        let survey = Arc::new(survey.map_err(|error| error.to_string())?);
        let mut known = known();
        let texts = known.values().filter_map(|one| one.sorted.as_ref());
        if texts.map(|text| text.len() as u64).sum::<u64>() > 2 * SORTED_BYTES_MAX {
            known.clear();
        }
        known.insert(version, Arc::clone(&survey));
        Ok(survey)
    }

    /// The first few distinct timestamps, in nanoseconds after the first request. They are cached, because finding them can take a long scan.
    fn later_times_ns(&self, recorded: &RecordedTrace) -> Vec<u64> {
        if !recorded.format.has_times() {
            return Vec::new();
        }
        let versions: Vec<_> = recorded
            .files
            .iter()
            .map(|path| version(path, &recorded.format))
            .collect();
        let known = || locked(&self.times_ns);
        if let Some(times_ns) = known().get(&versions) {
            return times_ns.clone();
        }
        let Ok(mut trace) = self.open(recorded) else {
            return Vec::new();
        };
        let mut times = LaterTimes {
            times_ns: Vec::new(),
            left: TIMES_LOOKED_AT,
        };
        // An error is reported when the trace is replayed.
        let _ = trace.for_each(&mut times);
        let times_ns = times.times_ns;
        known().insert(versions, times_ns.clone());
        times_ns
    }

    /// Whether the requests of a trace have different timestamps. In some traces, all have the same.
    pub fn has_times(&self, recorded: &RecordedTrace) -> bool {
        !self.later_times_ns(recorded).is_empty()
    }

    /// The unit to which the times of a trace are rounded, in seconds, if a timeline can show it.
    pub fn tick_s(&self, recorded: &RecordedTrace) -> Option<f64> {
        const TICKS_MS: [u64; 5] = [3_600_000, 60_000, 10_000, 1000, 100];
        let times_ns = self.later_times_ns(recorded);
        let tick_ms = TICKS_MS.into_iter().find(|tick_ms| {
            times_ns
                .iter()
                .all(|at_ns| at_ns.is_multiple_of(tick_ms * 1_000_000))
        })?;
        (!times_ns.is_empty()).then_some(tick_ms as f64 / 1000.0)
    }

    /// Reads the first `requests` requests of a trace. New keys get the next of the `numbers`. Returns `None` if the file can no longer
    /// be opened.
    pub fn uses(
        &self,
        recorded: &RecordedTrace,
        requests: u64,
        numbers: &mut foldhash::HashMap<u64, u32>,
    ) -> Option<Vec<(u32, Option<Use>)>> {
        let mut trace = self.open(recorded).ok()?;
        let (prefix, mut list) = (
            xxhash_rust::xxh3::xxh3_64(recorded.prefix.as_bytes()),
            Vec::new(),
        );
        let mut sent = 0;
        // If the trace is damaged, the run has said so, and has sent the requests before that.
        let _ = trace.for_each_replayed(|request| {
            if sent == requests {
                return ControlFlow::Break(());
            }
            sent += 1;
            key_uses(request, &mut |one| {
                let fresh = u32::try_from(numbers.len()).unwrap_or(u32::MAX);
                list.push((*numbers.entry(one.id ^ prefix).or_insert(fresh), one.used));
            });
            ControlFlow::Continue(())
        });
        Some(list)
    }
}

/// Collects the first different timestamps among the requests that are `left`.
struct LaterTimes {
    times_ns: Vec<u64>,
    left: usize,
}

impl Accept for LaterTimes {
    fn accept(&mut self, request: &Request<'_>) -> ControlFlow<()> {
        if request.at_ns != self.times_ns.last().copied().unwrap_or(0) {
            self.times_ns.push(request.at_ns);
        }
        self.left -= 1;
        if self.left == 0 || self.times_ns.len() == TIMES {
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }
}

fn version(path: &Path, format: &TraceFormat) -> FileVersion {
    let state = fs::metadata(path).map(|file| (file.len(), file.modified().ok()));
    (path.to_owned(), format!("{format:?}"), state.ok())
}

/// Opens one of the files of a trace, which may be compressed.
pub(crate) fn bytes(path: &Path) -> Result<Box<dyn Read + Send>, String> {
    match is_stdin(path) {
        true => input::open(path).map_err(|error| unreadable(path, &error)),
        false => Ok(Box::new(regular_file(path)?)),
    }
}

/// Returns the size in bytes of one of the files of a trace.
pub fn size(path: &Path) -> io::Result<u64> {
    match is_stdin(path) {
        true => io::copy(&mut input::open(path)?, &mut io::sink()),
        false => Ok(regular_file(path)
            .map_err(io::Error::other)?
            .metadata()?
            .len()),
    }
}

/// Opens the file of the trace that a phase replays, which may be compressed.
pub fn file(recorded: &RecordedTrace) -> Result<File, String> {
    match &recorded.files[..] {
        [file] => regular_file(file),
        _ => Err(format!(
            "{} is not a single file; give one of them",
            recorded.name()
        )),
    }
}

fn unreadable(path: &Path, error: &io::Error) -> String {
    format!(
        "cannot read the trace {}: {error}; check the path (relative paths start at the workload's folder) and the file's \
         permissions",
        path.display()
    )
}

fn regular_file(path: &Path) -> Result<File, String> {
    let name = path.display();
    if let Some(built_in) = examples::at(path) {
        return unnamed_file(built_in.text).map_err(|error| {
            format!("cannot copy the trace {name} to a temporary file: {error}; set TMPDIR to a writable folder")
        });
    }
    let refused = |error| unreadable(path, &error);
    let kind = fs::metadata(path).map_err(refused)?.file_type();
    if kind.is_dir() {
        return Err(format!(
            "{name} is a folder; write the path of a trace file after `file:`"
        ));
    }
    if !kind.is_file() {
        return Err(format!(
            "{name} is a pipe or a device, but cachebench reads a trace more than once; save the trace to a file, or send it \
             to stdin and give `-` as its path"
        ));
    }
    input::opened::open_file(path).map_err(refused)
}

/// Returns a file with `text` that has no name, so that nothing is left behind even if the process is killed.
fn unnamed_file(text: &str) -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    file.write_all(text.as_bytes())?;
    file.rewind()?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_trace_has_its_own_times_and_tick() {
        let folder = tempfile::tempdir().unwrap();
        let traces = Traces::default();
        for (name, times, expected) in [
            ("equal", ["60.000000"; 3], (false, None)),
            (
                "minutes",
                ["60.000000", "120.000000", "240.000000"],
                (true, Some(60.0)),
            ),
            (
                "exact",
                ["60.000000", "61.000000", "61.000123"],
                (true, None),
            ),
        ] {
            let path = folder.path().join(name);
            let lines = times.map(|time| format!("{time} [0 127.0.0.1:1] \"GET\" \"a\"\n"));
            fs::write(&path, lines.concat()).unwrap();
            let text = format!(
                "phases: [ replay: {{ file: '{}', format: monitor }} ]",
                path.display()
            );
            let plan = cachebench_workload::parse(&text).unwrap();
            let trace = plan
                .first()
                .loads()
                .find_map(|load| load.recorded.as_deref())
                .unwrap();
            assert_eq!(
                (traces.has_times(trace), traces.tick_s(trace)),
                expected,
                "{name}"
            );
        }
    }
}
