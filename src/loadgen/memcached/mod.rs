//! Lets the load generator and the administrative connection use memcached like a Redis server.
//!
//! A connection to memcached takes requests in RESP and returns replies in RESP, so no other code knows the protocols of memcached.
//! The [`Translator`] between them uses no socket, and allocates nothing for a request of the load.

mod admin;
mod connection;
mod decode;
mod encode;
mod handshake;
mod replies;
mod translator;

pub use admin::{SETTINGS, SLABS, STATS};
pub(super) use connection::MemcachedConnection;
pub use decode::NotMemcached;
pub use encode::Dialect;
pub use encode::stored_key_bytes;
pub(super) use handshake::{Refusal, advice, handshake, is_memcached_error};
pub use translator::Translator;
pub(super) use translator::split;
