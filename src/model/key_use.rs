//! What the commands of a log do with their keys, as the simulator tells it to the planner.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::reactions;

/// What a command does with a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Read,
    Write,
    /// Writes the key only if it is missing.
    Add,
    /// Changes only the TTL.
    Expire,
    Delete,
    /// The key expires or is deleted; the source does not say which.
    Removal,
}

/// What a command of a log does with one of its keys.
#[derive(Debug, Clone, Copy)]
pub struct KeyUse {
    pub at_ms: u64,
    /// Keys are numbered from 0 without gaps.
    pub key: u32,
    /// The place of the key's pattern. Only that of its first use counts.
    pub pattern: u8,
    pub action: Action,
    /// The TTL in seconds that the command sets, which is infinite if it takes the TTL away. For a read, the TTL that the key gets
    /// after a miss.
    pub ttl_s: Option<f64>,
    /// Memory of the key with its value, without the hash tables; 0 if unknown.
    pub bytes: u32,
    /// Absent for a source without commands.
    pub context: Option<Context>,
}

/// What the reactions in a log of commands show about the use of a key.
#[derive(Debug, Clone, Copy, Default)]
pub struct Context {
    /// The touch that it begins.
    pub touch: Option<reactions::Touch>,
    /// For a deletion, whether the key has to be refilled afterwards.
    pub invalidates: bool,
    /// The pattern of another key on whose lookup it depends.
    pub cause: Option<u8>,
    /// Its part of the command and of the reply, and whether that also has a value whose size the log does not show.
    pub network_bytes: u32,
    pub returns_value: bool,
}

impl KeyUse {
    /// Converts a TTL in milliseconds, in which 0 stands for none.
    pub fn ttl_s(ttl_ms: u64) -> f64 {
        match ttl_ms {
            0 => f64::INFINITY,
            ttl_ms => ttl_ms as f64 / 1000.0,
        }
    }
}

/// A key that a log reads often.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct HotKey {
    /// The lowest 16 bits of the XXH3 hash of its name. They find it among the most read keys of the log, but are too few to restore the name.
    pub checksum: u16,
    /// The reply to MEMORY USAGE.
    pub memory_bytes: u64,
}

impl HotKey {
    pub fn checksum(name: &[u8]) -> u16 {
        xxhash_rust::xxh3::xxh3_64(name) as u16
    }
}
