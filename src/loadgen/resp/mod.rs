//! Encodes requests, and scans or parses replies in the Redis protocol.

pub(crate) mod scan;
pub(crate) mod value;
