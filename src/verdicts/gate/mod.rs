//! Decides gates from recordings and A/B measurements. The code here does no I/O.
//!
//! [`expectations`] evaluates conditions of the workload and the command line, [`comparable`] decides which recordings
//! can be compared, [`exact`] compares deterministic metrics, [`failures`] and [`unanswered`] check for errors and
//! missing replies, and [`ab`] decides A/B tests.
//!
//! Latency and throughput are never compared with a stored run: two identical servers measured one after the other on
//! the same machine differ by 15 % (standard deviation of the log ratio), so a third of such gates would fail without
//! any change.

pub(crate) mod released;
pub(crate) mod ab;
pub(crate) mod ab_decision;
mod ab_result;
pub(crate) mod batched_latency;
pub(crate) mod behaviour;
pub(crate) mod changes;
pub(crate) mod comparable;
pub(crate) mod exact;
pub(crate) mod expectations;
pub(crate) mod failed_latency;
pub(crate) mod failures;
pub(crate) mod figures;
mod in_words;
mod limits;
pub(crate) mod settings;
pub(crate) mod side_by_side;
pub(crate) mod traces;
pub(crate) mod unanswered;
pub(crate) mod warm_up;

pub use ab_result::{AbResult, CacheFigures, Contested, Replayed};

use crate::model::plan::Expectation;
use crate::model::recording::records::Recording;

/// Adds `objectives` from the command line to the expectations of `recording`, and evaluates all of them.
pub(crate) fn demand(recording: &mut Recording, objectives: &[Expectation]) {
    recording
        .plan
        .change_all(|own| own.expect.extend_from_slice(objectives));
    recording.expectations = expectations::verdicts(&recording.plan, &recording.variants);
}
