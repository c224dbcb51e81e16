//! Shutting a server down.

pub(crate) mod shutdown;
