//! Where requests come from: workload files, random traffic and recorded traces.

mod released;
pub(crate) mod check_traces;
pub(crate) mod key_numbers;
pub(crate) mod key_pattern;
pub(crate) mod key_uses;
pub(crate) mod numbered_keys;
pub(crate) mod phase;
pub(crate) mod reactions;
pub(crate) mod trace;
pub(crate) mod traces;
pub(crate) mod traffic;
pub(crate) mod workload;
