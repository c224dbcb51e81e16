//! Computes what caches of all sizes do with some traffic, from the model and from what a watch has observed.

pub(crate) mod anchor;
pub(crate) mod collections;
pub mod expired;
pub(crate) mod forecast;
pub(crate) mod invariants;
pub(crate) mod mismatch;
pub(crate) mod other_policy;
pub mod outlook;
pub(crate) mod peak;
pub(crate) mod policy_rows;
pub mod predictor;
pub(crate) mod queries;
pub(crate) mod reference;
pub(crate) mod self_test;
pub(crate) mod steady_state;
pub(crate) mod traffic_model;
mod unknown_commands;
pub(crate) mod unobserved;
pub mod watch_alone;
