//! The command line of cachebench, a benchmark and workload generator for caches.
//!
//! This crate is the program, and has no interface for other programs. `ARCHITECTURE.md` describes the crates that it is made of.
//! To run a cache server inside a test, use the crate `embedded-server`.

mod command_line;

pub use command_line::{Exit, main};
