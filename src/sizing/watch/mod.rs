//! What a watch of a slice of the keys shows about other caches.
//!
//! The slice is a hash sample, so a cache that is smaller by the same share keeps its keys as long as the whole cache would.
//! [`census`] counts what happened in it. `traffic` turns it into requests, and `observed` replays
//! these at other sizes and under other policies.

pub mod census;
pub(crate) mod commands;
mod miss_costs;
pub(crate) mod observed;
mod traffic;
pub(crate) mod watched;
