//! Tells from their names and their content what the given files are. No option changes that, apart from `--trace-format`.

use std::io::BufRead;
use std::path::{Path, PathBuf};

use super::trace_args::ReadingArgs;
use super::workload_source::{begins_like_a_workload, has_ending, is_workload};
use cachebench_model::plan::TraceFormat;
use cachebench_planning::files;
use cachebench_support::input::{self, BadInput};
use cachebench_traces::trace::{decompressed, no_traffic};

/// What a subcommand has been given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Input {
    /// A workload file or an example.
    Workload,
    /// Logs of the commands of one cache.
    Log,
    /// One trace without commands, or a file that is meant as one.
    Trace,
    /// Several traces without commands.
    Traces,
    /// At least one file describes a server: a sample, an RDB file or an output of INFO.
    Capture,
    /// A recording, or a folder.
    Results,
    /// A file that is missing, or that can be read only once. Reading it as what the subcommand expects tells what is wrong.
    Unknown,
}

impl Input {
    pub(crate) fn recognize(first: &Path, more: &[PathBuf], reading: &ReadingArgs) -> Self {
        let files = || std::iter::once(first).chain(more.iter().map(PathBuf::as_path));
        if files().any(describes_server) {
            return Self::Capture;
        }
        if is_workload(first) {
            return Self::Workload;
        }
        if first.is_dir() || open(first).is_some_and(|(begin, _)| is_recording(&begin)) {
            return Self::Results;
        }
        // An empty or broken first log must not turn the others into a study.
        let format = files()
            .filter(|file| can_reread(file))
            .find_map(|file| reading.format(file).ok());
        let tables = [
            "csv", "tsv", "txt", "log", "jsonl", "gz", "zst", "xz", "bz2",
        ];
        match format {
            Some(TraceFormat::Monitor) => Self::Log,
            _ if can_reread(first) && begins_like_a_workload(first) => Self::Workload,
            _ if more.is_empty() && has_ending(first, &["json"]) => Self::Results,
            Some(_) if !more.is_empty() => Self::Traces,
            Some(_) => Self::Trace,
            None if can_reread(first) && (has_ending(first, &tables) || check(first).is_err()) => {
                Self::Trace
            }
            None => Self::Unknown,
        }
    }
}

/// Opening a pipe would take its first bytes.
fn can_reread(path: &Path) -> bool {
    path.is_file() || input::is_stdin(path)
}

fn is_recording(begin: &[u8]) -> bool {
    begin.starts_with(b"{") && String::from_utf8_lossy(begin).contains("\"cachebench.recording/")
}

/// Returns the first bytes of the content, and all of it.
fn open(path: &Path) -> Option<(Vec<u8>, Box<dyn BufRead + Send>)> {
    if !can_reread(path) {
        return None;
    }
    decompressed(input::open(path).ok()?).ok()
}

/// Whether the file is a sample, an RDB file or an output of INFO.
pub(crate) fn describes_server(path: &Path) -> bool {
    open(path).is_some_and(|(begin, file)| files::describes_server(&begin, file))
}

/// Returns an error that says what to bring instead, if the file is a list of keys or a packet capture.
pub(crate) fn check(path: &Path) -> Result<(), BadInput> {
    match open(path).and_then(|(begin, _)| no_traffic::no_traffic(&begin)) {
        Some(what) => Err(BadInput(format!("{}: {what}", path.display()))),
        None => Ok(()),
    }
}
