//! `cachebench record --show`: prints a trace, so that its owner can see what it contains before sharing it.

use std::path::Path;

use crate::command_line::exit_code::Exit;
use crate::command_line::terminal;
use cachebench_support::input::BadInput;
use cachebench_support::{input, mask};
use cachebench_traces::trace::json_line::json_line;
use cachebench_traces::trace::{Format, Trace};

/// Prints a line of JSON for each command.
pub(crate) fn run(path: &Path) -> anyhow::Result<Exit> {
    let name = path.display().to_string();
    let file = input::open(path).map_err(|error| {
        BadInput(format!(
            "cannot read {name}: {error}; give the path of a trace of cachebench record"
        ))
    })?;
    let bad = |error: cachebench_traces::trace::TraceError| BadInput(error.to_string());
    let mut trace = Trace::new(&name, file, &Format::Monitor).map_err(bad)?;
    while let Some((request, exchange)) = trace.next_exchange().map_err(bad)? {
        terminal::result(&mask::in_json(&json_line(&request, &exchange)))?;
    }
    terminal::warnings(trace.gaps());
    Ok(Exit::Done)
}
