//! Samples the keys of a production server or of an RDB file, so that the size of a cache can be planned from them.
//!
//! The result is a [`KeySample`](crate::sizing::key_sample::KeySample). A server gets only commands that read, at a steady
//! rate, and none of them changes the idle time of a key: [`server`] lists them. [`monitor`] records the commands of all clients
//! instead, which is a burden for the server and therefore has to be asked for.

mod error;
pub(crate) mod info;
mod key_memory;
pub mod key_pattern;
pub mod key_sizes;
pub mod monitor;
pub(crate) mod names;
mod node;
pub mod rdb;
pub mod server;
pub(crate) mod slowdown;

pub use error::CaptureError;
