//! Tells the user the memory and the disk space that a run needs, and warns if this machine has less or the run takes many minutes.

use cachebench_model::plan::Experiment;
use std::path::Path;

use cachebench_model::plan::Plan;
use cachebench_model::stats::format;
use cachebench_runner::long_work;
use cachebench_runner::needs::Needs;
use cachebench_stored::read::SIZE_MAX_BYTES;
use cachebench_support::system::{free_disk_bytes, memory_limit};

use crate::command_line::terminal;

/// The estimate is good enough to tell whether a run fits on this machine, but not to size a server.
const ROUGH_KEYS: &str = "
            The size of the keys is a rough guess that ignores the server's version and encodings.
            To compute it, use `simulate` with `--set answer=server.used_memory`.";

/// Returns the lines `memory` and `disk`, which continue the description of a plan.
pub(crate) fn describe(plan: &Plan, needs: &Needs) -> String {
    let is_external = plan.target.is_external();
    let server = needs.server_bytes.filter(|_| !is_external).unwrap_or(0);
    let parts = [
        (server, "the server's keys"),
        (needs.survival_bytes, "survival"),
    ];
    let memory = with_parts(needs.memory_bytes, &parts);
    let rest = match (needs.server_bytes, is_external) {
        (Some(_), false) => String::new(),
        (Some(bytes), true) => format!(", and {} on the server", about(bytes)),
        (None, _) => ", plus the server's keys, whose size is not known before the run".to_owned(),
    };
    let table = plan.survival_csv.file_name().unwrap_or_default();
    let disk = with_parts(needs.disk_bytes, &[(needs.survival_csv_bytes, table)]);
    let caveat = if needs.server_bytes > Some(0) {
        ROUGH_KEYS
    } else {
        ""
    };
    format!("  memory    {memory}{rest}{caveat}\n  disk      {disk}")
}

/// Formats a size with those of its parts that are worth reducing.
fn with_parts(all: u64, parts: &[(u64, &str)]) -> String {
    let large = parts.iter().filter(|(bytes, _)| *bytes > all / 5);
    let named = |(bytes, name): &(u64, &str)| format!("{} for {name}", size(*bytes));
    match large.map(named).collect::<Vec<_>>().join(", ") {
        parts if parts.is_empty() => about(all),
        parts => format!("{} ({parts})", about(all)),
    }
}

fn about(bytes: u64) -> String {
    format!("about {}", size(bytes))
}

fn size(bytes: u64) -> String {
    format::bytes(bytes as f64)
}

/// Prints the [`warnings`] of a run. `out` is the folder for its results, if the user has named one.
pub(crate) fn warn(experiment: &Experiment, out: Option<&Path>) {
    let folder = out.unwrap_or(Path::new(super::runs::REPORTS_FOLDER));
    terminal::warnings(warnings(experiment, &Needs::of(experiment), folder));
}

/// Returns a warning for each limit that the run would exceed if it wrote its results into `folder`. These are no errors, because
/// the needs are only estimated.
pub(crate) fn warnings(experiment: &Experiment, needs: &Needs, folder: &Path) -> Vec<String> {
    let mut warnings = Vec::from_iter(long_work::of_run(experiment, needs));
    if let Some(limit) = memory_limit().filter(|limit| needs.memory_bytes > *limit) {
        let cure = match needs.survival_bytes > needs.memory_bytes / 5 {
            true => "use fewer keys, or remove `survival` and the expectations that use it",
            false => {
                "use fewer or smaller keys, a lower `capacity`, or a server on another machine"
            }
        };
        let (needed, limit) = (about(needs.memory_bytes), size(limit));
        warnings.push(format!(
            "the run needs {needed} of memory, but can get only {limit} here, and may be refused or killed; {cure}"
        ));
    }
    if let Some(free) = free_disk_bytes(folder).filter(|free| needs.disk_bytes > *free) {
        let table = match needs.survival_csv_bytes > 0 {
            true => ", or leave out the largest table with `survival: { csv: none }`",
            false => "",
        };
        let (needed, free) = (about(needs.disk_bytes), size(free));
        warnings.push(format!(
            "the results need {needed} of disk space, but only {free} are free; choose another folder with --out{table}"
        ));
    }
    if experiment.first().survival.probe && needs.recording_bytes > SIZE_MAX_BYTES {
        let (needed, limit) = (about(needs.recording_bytes), size(SIZE_MAX_BYTES));
        warnings.push(format!(
            "recording.json will have {needed}, but `report`, `compare` and `gate` read at most {limit}; to use them, run fewer keys, \
             variants or repetitions"
        ));
    }
    warnings
}
