//! Computes how much cache a shop needs for more traffic, from logs of its requests and from samples of its keys.
//!
//! The stages are [`sample`], [`log`], [`watch`], [`contents`], [`fit`], [`predict`], [`order`] and [`tune`], and each uses only earlier ones.
//! Nothing here uses files, sockets or clocks.

pub mod advice;
pub mod answer;
mod chance;
pub mod contents;
pub mod details;
pub mod error;
pub mod fit;
#[cfg(any(test, feature = "fixtures"))]
#[allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "only tests use it"
)]
pub mod fixture;
pub mod log;
mod miss_curve;
pub mod monitoring;
pub mod order;
mod popularity;
pub mod predict;
pub mod sample;
pub mod tune;
pub mod watch;
pub mod words;
