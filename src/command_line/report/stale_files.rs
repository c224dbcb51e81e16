//! Tells at the end of a command what became of the earlier results in its folder.

use std::path::PathBuf;

use crate::command_line::terminal;
use cachebench_files::own_files::command::FileChanges;
use cachebench_files::write::{GATE_FILE, INCOMPLETE_FOLDER, RECORDING_FILE};
use cachebench_report::{PAGE_FILE, gate};
use cachebench_support::input::opened;

pub(crate) fn tell(changes: &FileChanges) {
    let list = |paths: &[PathBuf]| {
        let names: Vec<_> = paths
            .iter()
            .map(|path| path.display().to_string())
            .collect();
        names.join(", ")
    };
    if !changes.removed.is_empty() {
        terminal::note(&format!(
            "Removed what only an earlier report had: {}",
            list(&changes.removed)
        ));
    }
    let remaining = unrelated_results(changes);
    if !remaining.is_empty() {
        terminal::note(&format!(
            "Left from earlier, and not part of this report: {}",
            list(&remaining)
        ));
    }
}

/// Results cannot be created again, so they stay beside a report that no longer shows them.
fn unrelated_results(changes: &FileChanges) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for file in &changes.written {
        if file.ends_with(RECORDING_FILE) {
            paths.extend([GATE_FILE, gate::PAGE_FILE].map(|name| file.with_file_name(name)));
            paths.push(file.with_file_name(INCOMPLETE_FOLDER).join(RECORDING_FILE));
        } else if file.ends_with(PAGE_FILE) {
            paths.push(file.with_file_name(RECORDING_FILE));
        }
    }
    paths.retain(|path| {
        path.is_file() && !changes.written.contains(path) && !opened::contains(path)
    });
    paths
}
