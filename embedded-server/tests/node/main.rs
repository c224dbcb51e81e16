//! Tests of a single embedded server through real sockets: the protocol, limits, users, Pub/Sub, time, persistence and shutdown.

// Tests may panic, and so may the helper functions that only tests use.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod append_only;
mod client;
mod effects;
mod faults;
mod limits;
mod listening;
mod messages;
mod migrate;
mod old_paths;
mod protocol;
mod resets;
mod saving;
mod scripting;
mod time;
mod transactions;
mod unix;
mod users;
