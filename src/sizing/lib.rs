//! Computes how much cache a shop needs for more traffic, from logs of its requests and from samples of its keys.
//!
//! `touches` and `log` read a log, and `evidence` joins it with a sample by pattern of key names. `reading` and `fitted` fit the
//! `model` to that, and check it against `today`. `forecast` computes caches of all sizes from the model, and [`plan::plan`] the
//! [`answer`]. Nothing here uses files, sockets or clocks.

mod anchor;
pub(crate) mod answer;
mod assumptions;
mod bursts;
mod by_pattern;
mod calibration;
pub(crate) mod capture;
mod chance;
mod changes;
mod collections;
mod constant_traffic;
pub(crate) mod contents;
mod costs;
mod counted_keys;
pub(crate) mod details;
pub(crate) mod error;
pub(crate) mod evidence;
mod expired;
mod falling_fit;
pub(crate) mod fitted;
#[cfg(test)]
pub(crate) mod fixture;
mod footprint;
mod footprint_curve;
mod forecast;
pub(crate) mod growth;
mod habits;
pub(crate) mod key_growth;
pub(crate) mod key_sample;
mod key_shape;
mod leak;
pub(crate) mod log;
mod margin;
mod mismatch;
mod miss_curve;
pub(crate) mod model;
mod network;
mod node_loss;
mod node_memory;
mod notes;
mod orders;
mod other_policy;
pub(crate) mod outlook;
mod pattern_names;
mod pauses;
mod peak;
mod periodic;
pub(crate) mod plan;
pub(crate) mod policy;
mod policy_rows;
mod popularity;
pub(crate) mod price_list;
mod price_units;
mod queries;
mod questions;
mod reading;
mod sale;
pub(crate) mod sampled_keys;
mod sampled_ttls;
pub(crate) mod scaled_traffic;
mod self_test;
mod situation;
mod sizes_by_use;
mod source_notes;
pub(crate) mod start;
mod steady_state;
pub(crate) mod today;
pub(crate) mod touches;
mod traffic_model;
mod uncertainty;
mod warming;
mod window_counts;
