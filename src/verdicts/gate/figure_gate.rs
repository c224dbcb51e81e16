//! The result of comparing one metric with a baseline.

use schemars::JsonSchema;
use serde::Serialize;

use super::figures::Figure;
use crate::difference::Difference;
use cachebench_workload::tolerance::Amount;

/// The comparison of one metric in one variant between baseline and candidate.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct ExactGate {
    /// The variant's label.
    #[serde(rename = "cell")]
    pub variant: String,
    /// The metric: its name as in docs/metrics.md, such as `mix.hit_ratio`, `survivors of read` or `server.evicted_keys`.
    pub figure: String,
    /// The mean of the metric over all repetitions of the baseline: a ratio, a count or a number of bytes.
    pub baseline: f64,
    /// The mean of the metric over all repetitions of the candidate; absent if the candidate did not measure it.
    pub candidate: Option<f64>,
    /// The largest difference between a repetition of the baseline and the candidate's repetition with the same number.
    pub difference: f64,
    /// By how much `candidate` is worse than `baseline`; 0 if it is not, or if that is the price of a gain.
    pub worse_by: f64,
    /// The largest regression with which the gate still passes: the tolerance, or the scatter between seeds where that lets it pass.
    pub tolerance: f64,
    /// Whether the candidate passed: its regression is within the tolerance.
    pub held: bool,
}

/// An [`ExactGate`] with what it was decided from.
#[derive(Debug, Clone)]
pub struct FigureGate {
    pub gate: ExactGate,
    pub figure: Figure,
    /// The index of the candidate's variant.
    pub variant: usize,
    pub difference: Difference,
    /// The tolerance without the variation between seeds.
    pub allowed: Amount,
    /// The confidence interval of the candidate's value minus the baseline's, from the differences with each seed.
    pub(super) interval: Option<(f64, f64)>,
    /// Whether the candidate has no value because its time is infinite, as for a goal that it did not reach.
    pub is_never: bool,
}
