//! All that a program can name, under the paths with which it was released.
//!
//! This folder re-exports items by name. Where the code has outgrown a released type or signature, it has the frozen form, and the
//! code that converts it and that only old callers need. `tests/tidy/api/` compares it with the releases.

#[doc(hidden)]
pub mod application;
#[doc(hidden)]
pub mod capture;
#[doc(hidden)]
pub mod cli;
#[doc(hidden)]
pub mod gate;
#[doc(hidden)]
pub mod loadgen;
#[doc(hidden)]
pub mod origin;
#[doc(hidden)]
pub mod parts;
#[doc(hidden)]
pub mod plot;
#[doc(hidden)]
pub mod record;
pub mod recording;
pub mod report;
pub mod runner;
#[doc(hidden)]
pub mod simulate;
#[doc(hidden)]
pub mod sizing;
#[doc(hidden)]
pub mod stats;
#[doc(hidden)]
pub mod survival;
#[doc(hidden)]
pub mod targets;
#[doc(hidden)]
pub mod trace;
#[doc(hidden)]
pub mod traffic;
pub mod workload;

mod old_paths;

#[doc(hidden)]
pub use old_paths::in_root::*;
