//! What the running command has done to files. Tests of single crates run no command, and nothing is remembered for them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use cachebench_support::input::opened::{self, FileId};
use cachebench_support::threads::locked;

/// The files that a command has changed.
#[derive(Debug, Default)]
pub struct FileChanges {
    pub written: BTreeSet<PathBuf>,
    pub removed: Vec<PathBuf>,
    /// The files that could not be written, or only in part, beginning with the first one.
    pub unwritten: Vec<PathBuf>,
}

struct RunningCommand {
    changes: FileChanges,
    written_ids: BTreeSet<FileId>,
    warnings: BTreeSet<String>,
    warn: fn(&str),
}

static RUNNING: Mutex<Option<RunningCommand>> = Mutex::new(None);

fn with_running<T>(action: impl FnOnce(&mut RunningCommand) -> T) -> Option<T> {
    locked(&RUNNING).as_mut().map(action)
}

/// Begins a command. `warn` is told at once of each kept file, because the command may be killed.
pub fn begin(warn: fn(&str)) {
    opened::begin();
    *locked(&RUNNING) = Some(RunningCommand {
        changes: FileChanges::default(),
        written_ids: BTreeSet::new(),
        warnings: BTreeSet::new(),
        warn,
    });
}

pub fn end() -> FileChanges {
    let running = locked(&RUNNING).take();
    running.map(|command| command.changes).unwrap_or_default()
}

/// Results that the command has only read back to check them are no input.
pub(super) fn is_input(path: &Path) -> bool {
    let is_older = |id| with_running(|command| !command.written_ids.contains(&id)) == Some(true);
    opened::contains(path) && FileId::at(path).is_some_and(is_older)
}

pub(super) fn note_written(path: &Path) {
    with_running(|command| {
        command.written_ids.extend(FileId::at(path));
        command.changes.written.insert(path.to_owned());
        command.changes.unwritten.retain(|other| other != path);
    });
}

/// Makes the command fail at its end, unless it writes `path` after all.
pub fn note_unwritten(path: &Path) {
    with_running(|command| command.changes.unwritten.push(path.to_owned()));
}

pub(super) fn note_removed(path: &Path) {
    with_running(|command| command.changes.removed.push(path.to_owned()));
}

/// Warns once, although several steps of a report may come across the same file.
pub(super) fn warn(text: &str) {
    if let Some(warn) = with_running(|command| {
        command
            .warnings
            .insert(text.to_owned())
            .then_some(command.warn)
    })
    .flatten()
    {
        warn(text);
    }
}
