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

/// A lookup with its reaction, or writes that follow no lookup of their key. An application sends the same touches to any cache.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Touch {
    pub(crate) found: Found,
    /// Whether the log would look different if the lookup had found something else.
    pub(crate) is_shown: bool,
    /// What a server counts for it.
    pub(crate) lookups: u8,
    pub(crate) misses: u8,
    /// The lookups of other keys that it leads to.
    pub(crate) further: u8,
    /// Whether it stores a missing key, and whether it also writes one that is there.
    pub(crate) stores: bool,
    pub(crate) updates: bool,
    pub(crate) sets_ttl: bool,
    /// Whether the application asks its database.
    pub(crate) is_query: bool,
}

/// The state of a key at the start of a [`Touch`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Found {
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
