//! Runs servers and clusters within another program, which can control them and read their keys.

pub mod cluster;
pub(crate) mod handle;
pub mod inspect;
mod pid_file;
#[doc(hidden)]
pub mod socketless;
