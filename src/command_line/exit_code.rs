//! The exit codes of cachebench.

use std::io;

use cachebench_support::input::BadInput;
use cachebench_verdicts::verdict::Ending;
use cachebench_workload::Problems;

/// An exit code of cachebench.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    /// The command succeeded and all expectations were met.
    Done = 0,
    /// The command failed, for example because a connection was refused or the disk is full.
    CouldNot = 1,
    /// The arguments or the workload are invalid, and nothing was started; or the work does not fit into memory.
    BadInput = 2,
    /// An expectation or a gate failed.
    ExpectationFailed = 3,
    /// A gate with `--strict` was inconclusive, or an expectation of a run, because the machine was too busy.
    CannotTell = 4,
    /// The run was interrupted; its results are kept.
    Interrupted = 130,
}

/// Returns the exit code for a verdict. `is_strict` says whether an inconclusive one is a failure.
pub(super) fn of_verdict(ending: Ending, is_strict: bool) -> Exit {
    match ending {
        Ending::NotRun => Exit::Interrupted,
        Ending::Failed => Exit::ExpectationFailed,
        Ending::Error | Ending::Skipped => Exit::CouldNot,
        Ending::CannotTell if is_strict => Exit::CannotTell,
        Ending::CannotTell | Ending::Passed => Exit::Done,
    }
}

impl From<Exit> for std::process::ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// Returns the exit code for a command that failed with `error`.
pub(super) fn of(error: &anyhow::Error) -> Exit {
    let is_bad_input = |cause: &(dyn std::error::Error + 'static)| {
        cause.is::<BadInput>() || cause.is::<Problems>()
    };
    if error.chain().any(is_bad_input) {
        Exit::BadInput
    } else {
        Exit::CouldNot
    }
}

/// Whether `error` was caused by a closed pipe, because the program that read the output has ended.
pub(super) fn is_broken_pipe(error: &anyhow::Error) -> bool {
    has_cause(error, |cause| cause.kind() == io::ErrorKind::BrokenPipe)
}

/// Ignores an error of printing if the reader has closed the pipe or the terminal, so that the exit code still reports
/// the verdict.
pub(super) fn unless_reader_left(printed: anyhow::Result<()>) -> anyhow::Result<()> {
    // Writing to a terminal that was closed fails with the error EIO.
    let is_gone = |error| has_cause(error, |cause| cause.raw_os_error() == Some(libc::EIO));
    match printed {
        Err(error) if is_broken_pipe(&error) || is_gone(&error) => Ok(()),
        other => other,
    }
}

fn has_cause(error: &anyhow::Error, is_wanted: impl Fn(&io::Error) -> bool) -> bool {
    error
        .chain()
        .filter_map(|cause| cause.downcast_ref::<io::Error>())
        .any(is_wanted)
}

#[cfg(test)]
mod tests {
    use anyhow::Context;

    use super::*;

    #[test]
    fn the_exit_code_depends_on_the_cause_of_an_error() {
        let bad: anyhow::Result<()> = Err(BadInput("no such policy".into()).into());
        assert_eq!(
            of(&bad.context("reading the workload").unwrap_err()),
            Exit::BadInput
        );
        assert_eq!(of(&anyhow::anyhow!("disk full")), Exit::CouldNot);
    }

    #[test]
    fn a_closed_pipe_is_recognized_below_added_context() {
        let gone = io::Error::from(io::ErrorKind::BrokenPipe);
        assert!(is_broken_pipe(
            &anyhow::Error::new(gone).context("writing the summary")
        ));
        assert!(!is_broken_pipe(
            &io::Error::from(io::ErrorKind::NotFound).into()
        ));
    }
}
