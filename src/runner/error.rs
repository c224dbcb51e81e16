//! The errors that end a run before it has measured anything.

use cachebench_loadgen::StopFlag;
use cachebench_targets::TargetError;

/// Why a run gives no recording. Each message says what the user can do.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The workload does not give the external server a permission that the plan needs.
    #[error("{0}")]
    NotAllowed(String),
    /// The server could not be started, reached or configured.
    #[error("{0}")]
    Target(String),
    /// A trace is missing or invalid.
    #[error("{0}")]
    Trace(String),
    /// Another part of the run is lost or has failed. The text names it.
    #[error("{0}")]
    Parts(String),
    /// The user stopped the run before the first measurement.
    #[error("interrupted before anything was measured; nothing was recorded")]
    Interrupted,
}

impl RunError {
    pub(crate) fn of_target(error: TargetError) -> Self {
        match error {
            TargetError::NotAllowed(why) => Self::NotAllowed(why),
            other => Self::Target(other.to_string()),
        }
    }

    /// The error of a target, unless the run was interrupted, which may have caused it.
    pub(crate) fn unless_interrupted(error: TargetError, interrupt: &StopFlag) -> Self {
        match interrupt.is_stopped() {
            true => Self::Interrupted,
            false => Self::of_target(error),
        }
    }
}
