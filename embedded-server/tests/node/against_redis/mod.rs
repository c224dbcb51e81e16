//! Compares the embedded server with a real redis-server: both receive the same commands and must return the same replies.
//!
//! Most of these tests need `redis-server` 7.0 in the `PATH`. Without it they print `SKIPPED: redis-server not found` and pass.

mod acl;
mod append_only;
mod blocking;
mod client;
mod collection_memory;
mod compatibility;
mod configuration;
mod differential;
mod embedded;
mod formats;
mod functions;
mod hyperloglog_geo_sort;
mod introspection;
mod lru_precision;
mod peer;
mod scenario;
mod scripting;
mod serialized;
mod streams;
mod templates;
mod tracking;
mod valkey_commands;
