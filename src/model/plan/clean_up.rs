//! When the keys of a workload are deleted from a server that was already running.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// When the keys with the prefix of the workload are deleted from a server that was already running.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema, Serialize)]
#[serde(rename = "clean_up", rename_all = "snake_case")]
pub enum CleanUp {
    /// Before and after each repetition.
    #[default]
    Always,
    /// After each repetition, so that the first one finds the keys that an earlier run has left.
    After,
    /// The keys remain for later runs.
    Never,
}
