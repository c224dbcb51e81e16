//! The comparison operators of expectations and checks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The comparison operator of an expectation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Comparison {
    /// The left side must be less than the right side (`<`).
    Less,
    /// The left side must be less than or equal to the right side (`<=`).
    AtMost,
    /// Both sides must be equal (`==`).
    Equal,
    /// The two sides must differ (`!=`).
    NotEqual,
    /// The left side must be greater than or equal to the right side (`>=`).
    AtLeast,
    /// The left side must be greater than the right side (`>`).
    Greater,
}
