//! The traffic that key spaces describe for themselves, and that phases of the kind `traffic` send.
//!
//! The [`Load`](super::Load) of such a phase has its commands, its rate and its end. Which key gets which command is decided here.

use std::ops::Range;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{KeyDistribution, Ttl};

/// The traffic of all key spaces.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeyTraffic {
    /// One entry for each key space of the plan, in the same order.
    pub spaces: Vec<SpaceTraffic>,
    /// What the operations mean with which requests begin.
    pub meanings: Vec<Meaning>,
    /// For each phase that sends the traffic, its index and the number of requests in earlier such phases.
    pub phases: Vec<(usize, u64)>,
    /// Those of the phases that only write keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fills: Vec<KeyFill>,
}

/// A phase that writes random living keys, in place of the long traffic that would leave them in the cache.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeyFill {
    /// The index of the phase.
    pub phase: usize,
    /// The place of a class among those of all key spaces, the index of an operation, and how often it is sent.
    pub writes: Vec<(usize, u16, f64)>,
    /// Writes per second of a virtual clock.
    pub nominal_rate: f64,
}

/// The data and the traffic of one key space.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SpaceTraffic {
    /// The data type of the keys.
    pub key_type: KeyType,
    /// The number of values in each key.
    pub elements: u32,
    /// None, one time, or a uniform distribution.
    pub ttl: Ttl,
    /// The share of the reads that restart the TTL.
    pub sliding: f64,
    /// The keys, divided by how they are used.
    pub classes: Vec<KeyClass>,
}

/// Keys of a key space that are used in the same way.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeyClass {
    /// The numbers of all keys that the class has during the run.
    pub keys: Range<u64>,
    /// Which of the keys get requests.
    pub members: Members,
    /// Requests per second for living keys, by the index of their operation.
    pub later: Vec<(u16, f64)>,
    /// First requests of new keys per second, by the index of their operation.
    pub first: Vec<(u16, f64)>,
}

/// Which keys of a class get requests.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub enum Members {
    /// The same keys at all times.
    Lasting {
        /// The distribution of requests over the keys.
        order: KeyDistribution,
        /// Whether the popular keys are spread over the range.
        scattered: bool,
    },
    /// Keys are born in the order of their numbers, and `alive` of them get requests at any time.
    Passing { alive: f64 },
}

/// The request with which an operation begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Meaning {
    /// The index of the operation in the phase.
    pub operation: u16,
    /// The index of the key space.
    pub space: usize,
    /// What the request does with its key.
    pub request: KeyRequest,
    /// Whether a read restarts the TTL.
    pub slides: bool,
    /// Whether a write sets the [`SpaceTraffic::aged_ttl`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_aged: bool,
}

/// What a request of a key space does with its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "key_request", rename_all = "snake_case")]
pub enum KeyRequest {
    /// Reads the key, and writes it after a miss (cache-aside).
    Read,
    /// Reads the key, and writes nothing after a miss.
    Lookup,
    /// Reads the key, and then writes it in any case, which restarts its time to live.
    Modify,
    /// Writes the key and restarts its time to live.
    Write,
    /// Writes the key, and sets a time to live only if it has none.
    Update,
    /// Deletes the key.
    Delete,
}

impl KeyRequest {
    pub const ALL: [Self; 6] = [
        Self::Read,
        Self::Lookup,
        Self::Modify,
        Self::Write,
        Self::Update,
        Self::Delete,
    ];

    /// The word in a workload file.
    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Lookup => "lookup",
            Self::Modify => "modify",
            Self::Write => "write",
            Self::Update => "update",
            Self::Delete => "delete",
        }
    }

    /// Whether `sliding` decides if the request restarts the TTL.
    pub fn may_slide(self) -> bool {
        matches!(self, Self::Read | Self::Lookup)
    }
}

/// The data type of the keys in a key space.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "key_type", rename_all = "snake_case")]
pub enum KeyType {
    /// A value, which SET writes and GET reads.
    #[default]
    String,
    /// A number, which INCR writes and GET reads.
    Counter,
    /// Fields, which HSET writes and HGETALL reads.
    Hash,
    /// Elements, which RPUSH and LTRIM write and LRANGE reads.
    List,
    /// Members, which SADD writes and SMEMBERS reads.
    Set,
    /// Members with scores, which ZADD writes and ZRANGE reads.
    Zset,
}

impl KeyType {
    /// The word in a workload file.
    pub fn name(self) -> &'static str {
        match self {
            Self::String => "string",
            Self::Counter => "counter",
            Self::Hash => "hash",
            Self::List => "list",
            Self::Set => "set",
            Self::Zset => "zset",
        }
    }

    pub fn is_collection(self) -> bool {
        !matches!(self, Self::String | Self::Counter)
    }
}

impl SpaceTraffic {
    pub fn mean_ttl(&self) -> Option<Duration> {
        match self.ttl {
            Ttl::After(time) => Some(time),
            Ttl::Uniform { min, max } => Some((min + max) / 2),
            Ttl::None | Ttl::Lognormal { .. } | Ttl::Exponential { .. } => None,
        }
    }

    /// What is left of the TTL of a key that was written at a random time.
    pub fn aged_ttl(&self) -> Ttl {
        let min = Duration::from_millis(1);
        self.mean_ttl().map_or(Ttl::None, |max| Ttl::Uniform {
            min,
            max: max.max(min),
        })
    }
}

impl KeyClass {
    /// How far back the births of living keys reach, as a multiple of their number. The longest lifetime that is drawn is 5.2 times
    /// the mean.
    const HISTORY: f64 = 5.5;

    /// The number of keys that are born before the run, so that `alive` keys of all ages exist at its start.
    pub fn born_before(alive: f64) -> u64 {
        (alive * Self::HISTORY).ceil() as u64
    }

    /// The number of keys that are in use at a time.
    pub fn living_keys(&self) -> f64 {
        match self.members {
            Members::Lasting { .. } => (self.keys.end - self.keys.start) as f64,
            Members::Passing { alive } => alive,
        }
    }

    /// New keys per second.
    pub fn births(&self) -> f64 {
        self.first.iter().map(|(_, rate)| rate).sum()
    }

    /// Requests per second.
    pub fn rate(&self) -> f64 {
        self.births() + self.later.iter().map(|(_, rate)| rate).sum::<f64>()
    }
}

impl KeyTraffic {
    pub fn fill(&self, phase: usize) -> Option<&KeyFill> {
        self.fills.iter().find(|fill| fill.phase == phase)
    }

    pub fn classes(&self) -> impl Iterator<Item = &KeyClass> {
        self.spaces.iter().flat_map(|space| &space.classes)
    }

    /// Requests per second, without those that follow a reply.
    pub fn rate(&self) -> f64 {
        self.classes().map(KeyClass::rate).sum()
    }

    /// The number of requests before the phase with the index `phase`. It is none if that phase does not send this traffic.
    pub fn requests_before(&self, phase: usize) -> Option<u64> {
        let found = self.phases.iter().find(|(index, _)| *index == phase);
        found.map(|(_, before)| *before)
    }
}
