//! Generates the requests of a phase, for the load generator and for simulations.

pub mod batches;
pub mod encode;
mod insert_sequence;
pub mod own_data;
pub mod phase_traffic;
pub mod regenerated_commands;
pub mod reply_rules;
pub mod requested_keys;
pub mod scripts;
pub mod value_file;
