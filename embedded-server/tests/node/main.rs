//! Tests of a single embedded server: the protocol, limits, users, Pub/Sub, time, persistence, shutdown, eviction, and comparisons with
//! real servers.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    reason = "a test ends by panicking; clippy's exemption does not reach a test's helpers"
)]

mod against_redis;
mod append_only;
mod client;
mod documented_api;
mod effects;
mod faults;
mod keyspace_model;
mod limits;
mod listening;
mod memory_like;
mod messages;
mod migrate;
mod protocol;
mod resets;
mod saving;
mod scripting;
mod survival;
mod time;
mod transactions;
mod unix;
mod users;
#[path = "../common/wait.rs"]
mod wait;
