//! A fixed order of operations that each client of a phase repeats, instead of drawing them at random.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::KeyDistribution;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Cycle {
    /// The index of an operation, and how often it is sent in a row.
    pub(crate) steps: Vec<(usize, u64)>,
    /// Operations that do not take the keys of the phase.
    pub(crate) separate: Vec<SeparateKeys>,
    /// Whether each client has a part of the range for its sequential and uniform keys.
    pub(crate) splits_keys: bool,
    /// Whether all clients draw the same random keys.
    pub(crate) has_same_keys: bool,
}

/// The keys of some operations of a cycle.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct SeparateKeys {
    pub(crate) operations: Vec<usize>,
    pub(crate) keys: Range<u64>,
    pub(crate) order: KeyDistribution,
}
