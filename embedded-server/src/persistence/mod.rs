//! Persistence: saving the data set to RDB files and to the append-only file.

pub(crate) mod aof_rewrite;
pub(crate) mod aof_writer;
pub(crate) mod append_only;
pub(crate) mod manifest;
pub(crate) mod rdb_save;
pub(crate) mod snapshot;
mod snapshot_commands;
