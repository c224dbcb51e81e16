//! The sources of workloads.

pub(super) mod file_kind;
pub(super) mod outside_files;
pub(super) mod test_files;
pub(super) mod trace_args;
pub(super) mod trace_workload;
pub(super) mod workload_args;
pub(super) mod workload_source;
pub(super) mod zipf_line;
