//! Observes the traffic of an application, and computes what a cache would do with it.

pub(crate) mod capture;
pub(crate) mod execution;
pub(crate) mod planning;
pub(crate) mod record;
pub(crate) mod simulate;
pub(crate) mod sizing;
pub(crate) mod usage;
pub(crate) mod workload_writer;
