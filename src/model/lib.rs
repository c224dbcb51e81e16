//! Plans and results as data, and the forms in which files store them.

pub(crate) mod command_table;
pub(crate) mod expired_keys;
pub(crate) mod host;
pub(crate) mod key_contents;
pub(crate) mod limits;
pub(crate) mod plan;
pub(crate) mod reactions;
pub(crate) mod recording;
pub(crate) mod server_memory;
pub(crate) mod stats;
pub(crate) mod usage;
