//! The recording of a run, from which all reports, plots, comparisons and gates are made.
//!
//! The file `recording.json` contains everything. All other result files are made from it, so they can be created again
//! at any time. [`records`] defines the content, and [`latency`] and [`packed_columns`] encode histograms and data per key.

pub mod application;
pub mod bottleneck;
pub mod cache_timeline;
pub mod counts;
pub mod delay;
pub mod estimates;
pub mod fates;
#[cfg(any(test, feature = "fixtures"))]
#[allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "only tests use it"
)]
pub mod fixture;
mod flood;
pub mod latency;
mod masked;
pub mod merge;
pub mod metric;
pub mod network;
pub mod outages;
pub mod packed_columns;
pub mod parallel_misses;
pub mod pauses;
pub mod peaks;
pub mod provenance;
mod read_fates;
pub mod records;
pub mod recovery;
pub mod replies;
pub mod search;
mod servers;
pub mod size_search;
pub mod stalls;
pub mod starved;
pub mod steady_state;
mod sum_up;
pub mod warm_start;
pub mod warning;
