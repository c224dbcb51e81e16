//! A fixed order of operations that each client of a phase repeats, instead of drawing them at random.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::KeyDistribution;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Cycle {
    /// The index of an operation, and how often it is sent in a row.
    pub steps: Vec<(usize, u64)>,
    /// Operations that do not take the keys of the phase.
    pub separate: Vec<SeparateKeys>,
    /// Whether each client has a part of the range for its sequential and uniform keys.
    pub splits_keys: bool,
    /// Whether all clients draw the same random keys.
    pub has_same_keys: bool,
}

/// The keys of some operations of a cycle.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SeparateKeys {
    pub operations: Vec<usize>,
    pub keys: Range<u64>,
    pub order: KeyDistribution,
}
