//! What an application sends after its lookups, as it was learned from a log of commands.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The lookups of one key pattern by one command.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Learned {
    /// The names of the keys with `*` for identifiers.
    pub pattern: String,
    /// The command that looks them up, such as `GET`.
    pub command: String,
    /// The number of lookups, without reads that repeat one as a part of its reaction.
    pub lookups: u64,
    /// Those that have missed on the recorded server. For a log of MONITOR, they are inferred.
    pub misses: u64,
    /// The lookups about whose outcome the log shows nothing.
    pub assumed: u64,
    /// What follows a miss, the most frequent first; empty if the log has no miss.
    pub after_miss: Vec<Reaction>,
    /// What follows a hit of a value that is not stale.
    pub after_hit: Vec<Reaction>,
    /// What follows a hit of a value that is older than `stale_after_s`.
    pub after_stale_hit: Vec<Reaction>,
    /// The age in seconds from which the application writes a value again that it has found; absent if it does not.
    pub stale_after_s: Option<f64>,
}

/// One way in which an application reacts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Reaction {
    /// The commands of one example, with their pattern if they use another key; empty if nothing follows.
    pub commands: Vec<String>,
    /// The share of the lookups in this state, from 0 to 1.
    pub share: f64,
}

/// A lookup with its reaction, or writes that follow no lookup of their key. An application sends the same touches to any cache.
#[derive(Debug, Clone, Copy, Default)]
pub struct Touch {
    pub found: Found,
    /// Whether the log would look different if the lookup had found something else.
    pub is_shown: bool,
    /// What a server counts for it.
    pub lookups: u8,
    pub misses: u8,
    /// The lookups of other keys that it leads to.
    pub further: u8,
    /// Whether it stores a missing key, and whether it also writes one that is there.
    pub stores: bool,
    pub updates: bool,
    pub sets_ttl: bool,
    /// Whether the application asks its database.
    pub is_query: bool,
}

/// The state of a key at the start of a [`Touch`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Found {
    /// The touch is a write that is sent in any state.
    #[default]
    Unread,
    Fresh,
    Stale {
        after_ms: u32,
    },
    Missing,
    /// The key is missing in a cache of any size, because nothing stores it or because its refill is under way.
    Absent,
    /// The log has neither written the key nor a reply for it.
    Unknown,
}
