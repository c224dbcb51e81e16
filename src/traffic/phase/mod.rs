//! Generates the requests of a phase, for the load generator and for simulations.

pub(crate) mod released;
pub(crate) mod encode;
pub(crate) mod insert_sequence;
pub(crate) mod own_data;
pub(crate) mod phase_traffic;
pub(crate) mod regenerated_commands;
pub(crate) mod reply_rules;
pub(crate) mod requested_keys;
pub(crate) mod value_file;
