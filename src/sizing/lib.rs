//! Computes how much cache a shop needs for more traffic, from logs of its requests and from samples of its keys.
//!
//! `touches` and `log` read a log, and `evidence` joins it with a sample by pattern of key names. `reading` and `fitted` fit the
//! `model` to that, and check it against `today`. `forecast` computes caches of all sizes from the model, and [`plan::plan`] the
//! [`answer`]. Nothing here uses files, sockets or clocks.

pub mod account;
pub mod advice;
mod anchor;
pub mod answer;
mod assumptions;
mod bursts;
mod by_pattern;
mod calibration;
pub mod capture;
mod chance;
mod changes;
mod collections;
mod constant_traffic;
pub mod contents;
mod costs;
mod counted_keys;
pub mod details;
pub mod error;
pub mod evidence;
mod expired;
mod falling_fit;
pub mod fitted;
mod fixed_keys;
#[cfg(any(test, feature = "fixtures"))]
#[allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "only tests use it"
)]
pub mod fixture;
mod footprint;
mod footprint_curve;
mod forecast;
pub mod growth;
mod habits;
pub mod idle_clock;
mod invariants;
pub mod key_growth;
pub mod key_sample;
mod key_shape;
mod leak;
pub mod log;
mod margin;
mod mismatch;
mod miss_curve;
pub mod model;
mod network;
mod node_loss;
mod node_memory;
mod notes;
mod orders;
mod other_policy;
pub mod outlook;
mod pattern_names;
mod pauses;
mod peak;
mod periodic;
pub mod plan;
pub mod policy;
mod policy_rows;
mod popularity;
pub mod price_list;
mod price_units;
mod queries;
mod questions;
mod reading;
mod reference;
mod sale;
pub mod sampled_keys;
mod sampled_ttls;
pub mod scaled_traffic;
mod self_test;
mod situation;
mod sizes_by_use;
pub mod slabs;
mod source_notes;
pub mod start;
mod steady_state;
pub mod today;
mod todays_server;
pub mod touches;
mod traffic_model;
mod uncertainty;
mod unobserved;
mod warming;
pub mod watch;
mod window_counts;
pub mod words;

pub use error::SizingErrorExt;
pub use key_growth::KeyGrowthExt;
pub use outlook::CurveExt;
