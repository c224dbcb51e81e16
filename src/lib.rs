//! cachebench: a benchmark and workload generator for caches that speak the Redis protocol.
//!
//! Data flows one way, and the recording is the wall in the middle:
//!
//! ```text
//! YAML -> workload -> traffic + loadgen on targets -> RECORDING -> report, plot -> pictures and verdicts
//! ```
//!
//! `runner` is the only module that knows both sides of the load; `cli` is the only one that knows the
//! terminal, the environment and exit codes. `ARCHITECTURE.md` has the map.

pub mod application;
pub mod capture;
pub mod cli;
pub mod gate;
mod input;
pub mod loadgen;
mod mask;
pub mod origin;
pub mod parts;
pub mod plot;
pub mod recording;
pub mod report;
pub mod runner;
pub mod simulate;
pub mod sizing;
pub mod stats;
pub mod survival;
pub mod targets;
pub mod trace;
pub mod traffic;
mod url;
pub mod workload;

mod old_paths;

#[doc(hidden)]
pub use crate::old_paths::in_root::*;
