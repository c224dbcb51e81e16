//! Reads traces and logs, and finds out what their commands did.

pub mod check_traces;
pub mod execution;
pub mod key_numbers;
pub mod key_pattern;
pub mod key_uses;
pub mod new_ttls;
mod numbered_keys;
pub mod reactions;
pub mod reduce;
pub mod stored_keys;
pub mod trace;
pub mod trace_summary;
pub mod traces;
pub mod usage;

pub use traces::Traces;
