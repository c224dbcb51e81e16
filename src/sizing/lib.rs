//! Computes how much cache a shop needs for more traffic, from logs of its requests and from samples of its keys.
//!
//! `touches` and `log` read a log, and `evidence` joins it with a sample by pattern of key names. `reading` and `fitted` fit the
//! `model` to that, and check it against `today`. `forecast` computes caches of all sizes from the model, and [`plan::plan`] the
//! [`answer`]. Nothing here uses files, sockets or clocks.

pub mod advice;
pub mod answer;
mod chance;
pub mod contents;
pub mod details;
pub mod error;
mod falling_fit;
pub mod fit;
#[cfg(any(test, feature = "fixtures"))]
#[allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "only tests use it"
)]
pub mod fixture;
pub mod key_growth;
pub mod log;
mod miss_curve;
pub mod model;
pub mod order;
pub mod policy;
mod popularity;
pub mod predict;
pub mod sample;
pub mod scaled_traffic;
pub mod watch;
pub mod words;

pub use error::SizingErrorExt;
pub use key_growth::KeyGrowthExt;
pub use predict::outlook::CurveExt;
