//! The released items of `cachebench::record`.

pub use crate::prediction::record::trace_of;
