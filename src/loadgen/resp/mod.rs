//! Encodes requests, and scans or parses replies in the Redis protocol.

pub mod scan;
pub mod value;
