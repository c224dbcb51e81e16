//! Tests of the library that need no server: workload files, stored recordings, real traces, and the fuzz targets.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    reason = "a test ends by panicking; clippy's exemption does not reach a test's helpers"
)]

mod bad_workloads;
mod fuzz_smoke;
mod recordings;
mod shipped_workloads;
mod sizing;
mod traces;
