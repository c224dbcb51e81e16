//! A fixed order of operations that each client of a phase repeats, instead of drawing them at random.

use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::KeyDistribution;

/// A fixed order of operations that each client repeats.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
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
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SeparateKeys {
    /// The indices of the operations.
    pub operations: Vec<usize>,
    /// The numbers of their keys.
    pub keys: Range<u64>,
    /// The distribution of their requests over these keys.
    pub order: KeyDistribution,
}
