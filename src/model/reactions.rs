//! What an application sends after its lookups, as it was learned from a log of commands.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The lookups of one key pattern by one command.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Learned {
    /// The names of the keys with `*` for identifiers.
    pub(crate) pattern: String,
    /// The command that looks them up, such as `GET`.
    pub(crate) command: String,
    /// The number of lookups, without reads that repeat one as a part of its reaction.
    pub(crate) lookups: u64,
    /// Those that have missed on the recorded server. For a log of MONITOR, they are inferred.
    pub(crate) misses: u64,
    /// The lookups about whose outcome the log shows nothing.
    pub(crate) assumed: u64,
    /// What follows a miss, the most frequent first; empty if the log has no miss.
    pub(crate) after_miss: Vec<Reaction>,
    /// What follows a hit of a value that is not stale.
    pub(crate) after_hit: Vec<Reaction>,
    /// What follows a hit of a value that is older than `stale_after_s`.
    pub(crate) after_stale_hit: Vec<Reaction>,
    /// The age in seconds from which the application writes a value again that it has found; absent if it does not.
    pub(crate) stale_after_s: Option<f64>,
}

/// One way in which an application reacts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Reaction {
    /// The commands of one example, with their pattern if they use another key; empty if nothing follows.
    pub(crate) commands: Vec<String>,
    /// The share of the lookups in this state, from 0 to 1.
    pub(crate) share: f64,
}
