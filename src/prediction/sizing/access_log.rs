//! The requests that a [`UsageProfile`](super::usage_profile::UsageProfile) takes, and how their keys grow with traffic.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How the number of keys in use grows with traffic. The user chooses it for each pattern of key names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum KeyGrowth {
    /// The user did not say how the number of these keys grows. There are answers for [`KeyGrowth::Same`] and for
    /// [`KeyGrowth::PerVisitor`], and the order is for the worse one.
    #[default]
    Unknown,
    /// More traffic requests the same keys more often, and more of the rarely requested ones: a catalogue.
    Same,
    /// Each visitor has keys of his own, as with sessions and carts: the keys grow with the traffic.
    PerVisitor,
    /// More traffic goes to the keys that are already in use: offers on a front page.
    Flash,
}

impl KeyGrowth {
    /// All ways to grow, in the order of their numbers.
    pub const ALL: [Self; 4] = [Self::Unknown, Self::Same, Self::PerVisitor, Self::Flash];
}

/// A read or write of a key.
#[derive(Debug, Clone, Copy)]
pub struct Access {
    /// The number of the key. Keys are numbered from 0 without gaps.
    pub key: u32,
    /// Memory of the key with its value in bytes on the chosen server, without the hash table: see
    /// [`ServerMemory::key_bytes`](crate::model::server_memory::ServerMemory::key_bytes).
    /// 0 if the request does not tell the size of the value.
    pub bytes: u32,
    /// Mean memory of similar keys in bytes, which counts until a request tells the size of the value; 0 if unknown.
    pub similar_bytes: u32,
    /// How the number of such keys grows with traffic.
    pub growth: KeyGrowth,
    /// Whether the request is a read, which reaches the database if the key is not in the cache.
    pub is_read: bool,
}
