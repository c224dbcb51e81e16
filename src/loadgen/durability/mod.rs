//! Compares what a server holds after a run with the writes that it has acknowledged.

pub mod applied_writes;
pub mod journal;
pub mod lost_writes;
pub mod possible;
