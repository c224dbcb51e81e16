//! The recording of a run, from which all reports, plots, comparisons and gates are made.
//!
//! The file `recording.json` contains everything. All other result files are made from it, so they can be created again
//! at any time. [`records`] defines the content, and [`latency`] and [`packed_columns`] encode histograms and data per key.

pub(crate) mod application;
pub(crate) mod counts;
pub(crate) mod delay;
#[cfg(test)]
pub(crate) mod fixture;
mod flood;
pub(crate) mod latency;
mod masked;
pub(crate) mod merge;
pub(crate) mod metric;
pub(crate) mod packed_columns;
pub(crate) mod pauses;
pub(crate) mod provenance;
pub(crate) mod records;
pub(crate) mod search;
mod servers;
pub(crate) mod size_search;
pub(crate) mod starved;
mod sum_up;
pub(crate) mod warm_start;
pub(crate) mod warning;

