//! Plans and results as data.

pub mod command_table;
pub mod error_reply;
pub mod expired_keys;
pub mod host;
mod implied_survival;
pub mod key_contents;
pub mod key_use;
pub mod limits;
pub mod plan;
pub mod reactions;
pub mod recording;
pub mod server_counters;
pub mod server_memory;
pub mod stats;
pub mod trace_profile;
pub mod usage;

pub use eviction::kind::{Family, PolicyKind};
