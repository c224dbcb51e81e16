//! Opens and reads the traces that a plan replays.

use std::collections::{BTreeMap, HashMap};
use std::fs::{self, File};
use std::io::{self, Read, Seek as _, Write as _};
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use crate::model::plan::{Load, RecordedTrace, TraceFormat};
use crate::requests::key_uses::key_uses;
use crate::requests::reactions::Reactions;
use crate::requests::trace::{LOGS_MAX, Trace, TraceError, monitor_logs};
use crate::requests::traffic::belady::Use;
use crate::requests::workload::examples;
use crate::support::input::{self, is_stdin};

/// Maximum number of requests to read in search of a timestamp that differs from the first.
const TIMES_LOOKED_AT: u32 = 1 << 20;

/// A file with its size and the time of its last change.
type FileVersion = (PathBuf, Option<(u64, Option<SystemTime>)>);

/// The logs of MONITOR in each file. Finding them reads the whole file, and a run opens its trace many times.
static LOGS: Mutex<BTreeMap<FileVersion, Vec<Range<u64>>>> = Mutex::new(BTreeMap::new());

/// A replay with a lower `limit` still learns from so many commands.
const LEARNED_MIN: u64 = 1 << 20;

/// The files of a log, their format, and the number of commands to learn from.
type Lesson = (Vec<FileVersion>, TraceFormat, u64);

/// What was learned from the last logs. Each variant and repetition replays them again.
static LEARNED: Mutex<Vec<(Lesson, Arc<Reactions>)>> = Mutex::new(Vec::new());
const LEARNED_MAX: usize = 8;

/// Returns the reactions in the log that `load` replays; there are none if it is sent as it was recorded.
pub(crate) fn reactions(load: &Load) -> Result<Arc<Reactions>, String> {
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
        recorded.files.iter().map(|file| version(file)).collect(),
        recorded.format.clone(),
        commands,
    );
    let known = || LEARNED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, learned)) = known().iter().find(|(known, _)| *known == lesson) {
        return Ok(Arc::clone(learned));
    }
    let learned = Arc::new(Reactions::learn(open(recorded)?, commands));
    known().insert(0, (lesson, Arc::clone(&learned)));
    known().truncate(LEARNED_MAX);
    Ok(learned)
}

fn version(path: &Path) -> FileVersion {
    let state = fs::metadata(path).map(|file| (file.len(), file.modified().ok()));
    (path.to_owned(), state.ok())
}

/// Opens the trace that a phase replays.
pub(crate) fn open(recorded: &RecordedTrace) -> Result<Trace, String> {
    let name = recorded.name();
    let trace = match &parts(recorded)?[..] {
        [(path, _)] => Trace::of_format(&name, bytes(path)?, &recorded.format),
        logs => {
            let open = |(path, part): &(&Path, Range<u64>)| Ok((bytes(path)?, part.clone()));
            Trace::of_logs(&name, logs.iter().map(open).collect::<Result<_, String>>()?)
        }
    };
    trace.map_err(|error: TraceError| error.to_string())
}

/// Whether a trace is read from the start of [one file](file) to its end.
pub(crate) fn is_one_file(recorded: &RecordedTrace) -> bool {
    matches!(parts(recorded).as_deref(), Ok([(path, _)]) if !is_stdin(path))
}

/// Returns the byte range of each node's log in the files of a trace. The logs cover the same time, so they are merged by it.
fn parts(recorded: &RecordedTrace) -> Result<Vec<(&Path, Range<u64>)>, String> {
    let (paths, mut parts) = (
        recorded
            .files
            .iter()
            .map(PathBuf::as_path)
            .collect::<Vec<_>>(),
        Vec::new(),
    );
    for path in &paths {
        match recorded.format {
            TraceFormat::Monitor => parts.extend(logs(path)?.into_iter().map(|log| (*path, log))),
            _ if paths.len() == 1 => parts.push((*path, 0..u64::MAX)),
            _ => {
                bytes(path)?;
                return Err(format!(
                    "{}: only logs of MONITOR can be merged; join other traces to one file that is sorted by time",
                    recorded.name()
                ));
            }
        }
        if parts.len() > LOGS_MAX {
            return Err(format!(
                "the trace has more than {LOGS_MAX} logs; merge them with `sort -s -n -k 1,1`, and give that file"
            ));
        }
    }
    Ok(parts)
}

fn logs(path: &Path) -> Result<Vec<Range<u64>>, String> {
    let version = version(path);
    let known = || LOGS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(logs) = known().get(&version) {
        return Ok(logs.clone());
    }
    let logs = monitor_logs(&path.display().to_string(), bytes(path)?);
    let logs = logs.map_err(|error| error.to_string())?;
    known().insert(version, logs.clone());
    Ok(logs)
}

/// Opens one of the files of a trace, which may be compressed.
pub(crate) fn bytes(path: &Path) -> Result<Box<dyn Read + Send>, String> {
    match is_stdin(path) {
        true => input::open(path).map_err(|error| unreadable(path, &error)),
        false => Ok(Box::new(regular_file(path)?)),
    }
}

/// Returns the size in bytes of one of the files of a trace.
pub(crate) fn size(path: &Path) -> io::Result<u64> {
    match is_stdin(path) {
        true => io::copy(&mut input::open(path)?, &mut io::sink()),
        false => Ok(regular_file(path)
            .map_err(io::Error::other)?
            .metadata()?
            .len()),
    }
}

/// Opens the file of the trace that a phase replays, which may be compressed.
pub(crate) fn file(recorded: &RecordedTrace) -> Result<File, String> {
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
    File::open(path).map_err(refused)
}

/// Returns a file with `text` that has no name, so that nothing is left behind even if the process is killed.
fn unnamed_file(text: &str) -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    file.write_all(text.as_bytes())?;
    file.rewind()?;
    Ok(file)
}

/// Whether the requests of a trace have different timestamps. In some traces, all have the same.
pub(crate) fn has_times(recorded: &RecordedTrace) -> bool {
    if !recorded.format.has_times() {
        return false;
    }
    let Ok(mut trace) = open(recorded) else {
        return false;
    };
    for _ in 0..TIMES_LOOKED_AT {
        match trace.next() {
            Ok(Some(request)) if request.at_ns == 0 => {}
            Ok(Some(_)) => return true,
            Ok(None) | Err(_) => return false,
        }
    }
    false
}

/// The requests of a trace, with keys numbered in the order of their first appearance.
pub(crate) struct TraceRequests {
    pub(crate) list: Vec<(u32, Option<Use>)>,
    pub(crate) keys: usize,
}

/// Reads the first `requests` requests of a trace. Returns `None` if the file can no longer be
/// opened.
pub(crate) fn uses(recorded: &RecordedTrace, requests: u64) -> Option<TraceRequests> {
    let mut trace = open(recorded).ok()?;
    let (mut numbers, mut list) = (HashMap::new(), Vec::new());
    let mut sent = 0;
    // If the trace is damaged, the run has said so, and has sent the requests before that.
    let _ = trace.for_each_replayed(|request| {
        if sent == requests {
            return ControlFlow::Break(());
        }
        sent += 1;
        key_uses(request, &mut |one| {
            let fresh = u32::try_from(numbers.len()).unwrap_or(u32::MAX);
            list.push((*numbers.entry(one.id).or_insert(fresh), one.used));
        });
        ControlFlow::Continue(())
    });
    let keys = numbers.len();
    Some(TraceRequests { list, keys })
}
