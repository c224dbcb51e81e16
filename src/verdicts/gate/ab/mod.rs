//! Judges an interleaved A/B test, in which all servers get the same requests in alternating short time slices.
//!
//! Each change is that of the metric over all measurements together, so rare slow requests count with their whole
//! weight. Disturbances of the machine affect all servers alike, so the confidence interval follows from the
//! differences within each pair of measurements. Bonferroni's correction accounts for all comparisons of all
//! tests. If an interval is too wide for a verdict, more pairs are measured, up to the last of [`LOOKS`].
//! Three looks at level [`ALPHA`] together have a 5 % risk that an interval misses the truth
//! (S. J. Pocock, Group sequential methods in the design and analysis of clinical trials, Biometrika 64:2, 1977). A
//! false alarm is much rarer: the interval must miss on one side, and by more than the tolerance.
//!
//! A second instance of the baseline takes part if cachebench can start one. If the two differ in a metric, the
//! candidate gets no verdict on it.

mod commands;
mod estimate;
pub(crate) mod judgement;
pub(crate) mod metric;
pub mod reply_mix;
pub(crate) mod sample;
mod stalls;
pub mod suite;
#[cfg(test)]
mod tests;
mod verdict;
pub mod whole;
pub mod wrong_nils;

pub use commands::CommandFinding;
pub use judgement::judge_with;
pub use judgement::{Finding, Judgement, judge};
pub use metric::{AbMetric, Amount, Rules};
pub use sample::Latencies;
pub use sample::{Figures, Sample, Samples};
pub(crate) use verdict::ALPHA;
pub use verdict::{Fitness, LOOKS, PAIRS_A_LAUNCH};
