//! Statistics and number formatting. All code here is pure.
//!
//! [`summary`] describes repeated measurements, [`student_t`] gives confidence intervals of a mean and [`welch`] of a
//! difference, [`histograms`] merges histograms and reads percentiles, [`change_points`] finds changes over time, and [`format`] formats numbers.

pub mod change_points;
pub mod counts;
pub mod format;
pub mod histograms;
pub mod short_names;
pub mod student_t;
pub mod summary;
mod unit;
pub mod welch;

pub use histograms::{percentile_s, pool};
pub use summary::Summary;

/// The rate of `count` events in `elapsed_s`, or 0 if no time has passed.
pub fn per_second(count: u64, elapsed_s: f64) -> f64 {
    if elapsed_s > 0.0 {
        count as f64 / elapsed_s
    } else {
        0.0
    }
}
