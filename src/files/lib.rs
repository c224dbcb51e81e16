//! Writes result files and tables, without losing an input or a file of the user.

pub mod lost_writes;
pub mod own_files;
#[cfg(test)]
mod recording_tests;
pub mod tables;
pub mod write;
