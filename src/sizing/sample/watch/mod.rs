//! The stored form of a watch, and how long it must last.

pub mod length;
pub mod record;
