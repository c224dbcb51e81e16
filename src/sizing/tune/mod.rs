//! Finds who loses keys on today's server, and the configuration that mends it: the result of `cachebench tune`.

pub mod answer;
mod losses;
mod remedies;
mod server_model;
pub mod settings;
