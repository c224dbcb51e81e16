//! Decides gates from recordings and A/B measurements. The code here does no I/O.
//!
//! [`expectations`] evaluates conditions of the workload and the command line, [`comparable`] decides which recordings
//! can be compared, [`exact`] compares metrics with a baseline, [`failures`] decides which
//! failures count, and [`ab`] decides A/B tests. [`checks`] collects all of them for the verdict.
//!
//! Latency and throughput are compared with a stored run only on request: two identical servers measured one after the other on
//! the same machine differ by 15 % (standard deviation of the log ratio), so a third of such gates would fail without
//! any change.

pub mod ab;
pub(crate) mod ab_result;
mod batched_latency;
pub mod behaviour;
pub mod changes;
pub mod checks;
pub mod comparable;
pub mod coverage;
pub mod exact;
pub mod expectations;
pub mod failed_latency;
pub mod failures;
mod figure_gate;
pub mod figures;
mod in_words;
mod limits;
pub mod same_templates;
pub mod settings;
pub mod side_by_side;
mod side_effects;
pub mod traces;
pub mod warm_up;

pub use ab_result::{AbResult, CacheFigures, Replayed};

use cachebench_model::plan::Expectation;
use cachebench_model::recording::records::Recording;

/// Adds `objectives` from the command line to the expectations of `recording`, and evaluates all of them.
pub fn demand(recording: &mut Recording, objectives: &[Expectation]) {
    for plan in recording.experiment.plans_mut() {
        plan.expect.extend_from_slice(objectives);
    }
    expectations::judge(recording);
}
