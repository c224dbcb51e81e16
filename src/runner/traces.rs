//! Opens and reads the traces that a plan replays.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Seek as _, Write as _};

use crate::loadgen::replay::key_uses;
use crate::trace::{Trace, TraceError};
use crate::traffic::belady::Use;
use crate::workload::examples;
use crate::workload::plan::RecordedTrace;

/// Maximum number of requests to read in search of a timestamp that differs from the first.
const TIMES_LOOKED_AT: u32 = 1 << 20;

/// Opens the trace that a phase replays.
pub fn open(recorded: &RecordedTrace) -> Result<Trace, String> {
    let name = recorded.file.display().to_string();
    let trace = Trace::new(&name, file(recorded)?, &recorded.format);
    trace.map_err(|error: TraceError| error.to_string())
}

/// Opens the file of the trace that a phase replays, which may be compressed.
pub fn file(recorded: &RecordedTrace) -> Result<File, String> {
    let name = recorded.file.display().to_string();
    if let Some(built_in) = examples::at(&recorded.file) {
        return unnamed_file(built_in.text).map_err(|error| {
            format!("cannot copy the trace {name} to a temporary file: {error}; set TMPDIR to a writable folder")
        });
    }
    let refused = |error: std::io::Error| {
        format!(
            "cannot read the trace {name}: {error}; check the path (relative paths start at the workload's folder) and the file's \
             permissions"
        )
    };
    let kind = fs::metadata(&recorded.file).map_err(refused)?.file_type();
    if kind.is_dir() {
        return Err(format!(
            "{name} is a folder; write the path of a trace file after `file:`"
        ));
    }
    if !kind.is_file() {
        return Err(format!(
            "{name} is a pipe or a device, but cachebench reads a trace more than once; save the trace to a file, and write the \
             path of that file after `file:`"
        ));
    }
    File::open(&recorded.file).map_err(refused)
}

/// Returns a file with `text` that has no name, so that nothing is left behind even if the process is killed.
fn unnamed_file(text: &str) -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    file.write_all(text.as_bytes())?;
    file.rewind()?;
    Ok(file)
}

/// Whether the requests of a trace have different timestamps. In some traces, all have the same.
pub fn has_times(recorded: &RecordedTrace) -> bool {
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
pub(super) struct TraceRequests {
    pub(super) list: Vec<(u32, Option<Use>)>,
    pub(super) keys: usize,
}

/// Reads the first `requests` requests of a trace. Returns `None` if the file can no longer be
/// opened.
pub(super) fn uses(recorded: &RecordedTrace, requests: u64) -> Option<TraceRequests> {
    let mut trace = open(recorded).ok()?;
    let (mut numbers, mut list) = (HashMap::new(), Vec::new());
    let mut sent = 0;
    while sent < requests
        && let Ok(Some(request)) = trace.next()
    {
        let before = list.len();
        key_uses(&request, &mut |one| {
            let fresh = u32::try_from(numbers.len()).unwrap_or(u32::MAX);
            list.push((*numbers.entry(one.id).or_insert(fresh), one.used));
        });
        sent += u64::from(list.len() > before);
    }
    let keys = numbers.len();
    Some(TraceRequests { list, keys })
}
