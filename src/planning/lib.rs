//! Reads the sources of `cachebench plan` and `cachebench fit`, and fits a model to them.

pub(crate) mod contents;
pub(crate) mod files;
pub(crate) mod loaded;
pub(crate) mod log;
pub(crate) mod patterns;
pub(crate) mod policy;
mod sizes;
pub(crate) mod stale_logs;
pub(crate) mod steady_workload;
