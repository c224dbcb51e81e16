//! Checks that `run`, `simulate` and real servers count the same hits and misses for the same traffic.

mod applications;
mod generated;
mod log;
