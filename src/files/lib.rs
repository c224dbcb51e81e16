//! Plots, reports and tables. They need only results, and never talk to a server.

#[cfg(test)]
mod recording_tests;
pub(crate) mod lost_writes;
pub(crate) mod plot;
pub(crate) mod report;
pub(crate) mod tables;
