//! The released items of `cachebench::record`.

pub use cachebench_proxy::trace_of;
