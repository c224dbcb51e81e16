//! Requests for a small share of a server's keys. In a cache that is smaller by the same share, each key stays as long as in the whole
//! one (C. Waldspurger et al., "Cache modeling and optimization using miniature simulations", USENIX ATC 2017).

use super::{Commands, Pattern};

/// A lookup with its reaction, or a write alone.
#[derive(Debug, Clone, Copy)]
pub struct Touch {
    pub at_ms: u64,
    pub key: u32,
    /// Its place in [`ScaledTraffic::commands`].
    pub pattern: u16,
    pub bytes: u32,
    /// 0 for none.
    pub ttl_ms: u64,
    /// The index of its pattern, if it is a lookup after the warm-up.
    pub counts_for: Option<u16>,
    pub deletes: bool,
    /// Whether it stores a missing key, and whether it rewrites one that is there and restarts its TTL.
    pub stores: bool,
    pub renews: bool,
}

#[derive(Debug, Default)]
pub struct ScaledTraffic {
    pub touches: Vec<Touch>,
    pub patterns: usize,
    pub commands: Vec<Commands>,
    pub cache_bytes: u64,
}

/// Returns equally likely sizes of keys that have the pattern's mean memory.
pub fn sizes(pattern: &Pattern) -> Vec<u32> {
    let shape = &pattern.shape;
    let values = if shape.value_bytes.is_empty() {
        &[0][..]
    } else {
        &shape.value_bytes
    };
    let mean = values.iter().copied().map(f64::from).sum::<f64>() / values.len() as f64;
    let (factor, rest) = (
        (shape.memory_bytes / mean).min(1.0),
        (shape.memory_bytes - mean).max(1.0),
    );
    values
        .iter()
        .map(|bytes| (f64::from(*bytes) * factor + rest) as u32)
        .collect()
}
