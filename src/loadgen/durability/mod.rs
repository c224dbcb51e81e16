//! Compares what a server holds after a run with the writes that it has acknowledged.

pub(crate) mod applied_writes;
pub(crate) mod journal;
pub(crate) mod lost_writes;
pub(crate) mod possible;
