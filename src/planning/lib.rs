//! Reads the sources of `cachebench plan` and `cachebench fit`, and fits a model to them.

pub mod contents;
mod described;
#[cfg(test)]
mod drawn_servers;
pub mod figures;
pub mod files;
pub mod goal;
#[cfg(test)]
mod law_tests;
pub mod loaded;
pub mod log;
pub mod patterns;
pub mod size_search;
mod sizes;
pub mod stale_logs;
pub mod steady;
pub mod ttl_search;
pub mod tuning;
pub mod workload_writer;
pub mod zipf_keys;

use described::ranks::zipf_share;
