//! Samples the keys of a production server or of an RDB file, so that the size of a cache can be planned from them.
//!
//! The result is a [`KeySample`](cachebench_sizing::sample::key_sample::KeySample). A server gets only commands that read, at a steady
//! rate, and none of them changes the idle time of a key: [`server`] lists them. [`monitor`] records the commands of all clients
//! instead, which is a burden for the server and therefore has to be asked for.

mod bandwidth;
mod error;
pub mod hot_keys;
mod id_range;
mod info;
mod key_memory;
pub mod large_keys;
pub mod memcached;
pub mod monitor;
pub mod monitoring;
pub mod names;
mod node;
pub mod pasted;
pub mod rdb;
mod read_counts;
mod replica;
mod reported_memory;
pub mod saved;
pub mod server;
pub mod topology;
pub mod watch;

pub use error::CaptureError;
