//! Small results of a phase. Each knows how to add the result of another process.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::Reads;

/// The bytes of commands and replies, without those that TLS and TCP add.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Bytes {
    /// Number of bytes that the clients sent.
    pub sent: u64,
    /// Number of bytes that the clients received.
    pub received: u64,
}

/// What the CPU quota of a container or service did to cachebench, or to a server.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Quota {
    /// The quota in cores.
    pub cores: f64,
    /// The time in seconds for which it stopped the processes that share it, summed over all cores.
    pub throttled_s: f64,
}

/// The replies to EXEC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Transactions {
    /// Number of all these replies.
    pub count: u64,
    /// Number of transactions that were not executed, because a watched key had changed.
    pub aborts: u64,
}

/// The writes of whole keys after misses and stale hits in the replay of a log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Refills {
    /// Those that were sent where the log has them.
    pub recorded: u64,
    /// Those that the log has for the same key at another time.
    pub moved: u64,
    /// Those for keys of which the log has no refill.
    pub made_up: u64,
    /// Those of the log that were not sent, because their lookups hit.
    pub dropped: u64,
}

impl Refills {
    pub(crate) fn sent(self) -> u64 {
        self.recorded
            .saturating_add(self.moved)
            .saturating_add(self.made_up)
    }

    /// Combines each count with that of `other`.
    pub fn zip(self, other: Self, with: impl Fn(u64, u64) -> u64) -> Self {
        Self {
            recorded: with(self.recorded, other.recorded),
            moved: with(self.moved, other.moved),
            made_up: with(self.made_up, other.made_up),
            dropped: with(self.dropped, other.dropped),
        }
    }
}

/// A count and the total that it is a part of.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Portion {
    /// The count.
    pub some: u64,
    /// The total.
    pub all: u64,
}

impl Portion {
    pub fn of((some, all): (u64, u64)) -> Self {
        Self { some, all }
    }

    pub(crate) fn share(self) -> Option<f64> {
        (self.all > 0).then(|| self.some as f64 / self.all as f64)
    }
}

/// How far the replicas were behind their master.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Lag {
    /// The mean of all samples.
    pub mean: Duration,
    /// The largest sample.
    pub longest: Duration,
    /// The number of processes whose means are in `mean`.
    observers: u32,
}

impl Lag {
    pub fn new(mean: Duration, longest: Duration) -> Self {
        Self {
            mean,
            longest,
            observers: 1,
        }
    }
}

/// Combines the results of two load generators that ran a phase at the same time. Sums saturate, because a file may be corrupt.
pub(super) trait Merge: Copy {
    fn merged(self, other: Self) -> Self;
}

impl Merge for Reads {
    fn merged(self, other: Self) -> Self {
        Self {
            hits: self.hits.saturating_add(other.hits),
            misses: self.misses.saturating_add(other.misses),
        }
    }
}

impl Merge for Bytes {
    fn merged(self, other: Self) -> Self {
        Self {
            sent: self.sent.saturating_add(other.sent),
            received: self.received.saturating_add(other.received),
        }
    }
}

impl Merge for Transactions {
    fn merged(self, other: Self) -> Self {
        Self {
            count: self.count.saturating_add(other.count),
            aborts: self.aborts.saturating_add(other.aborts),
        }
    }
}

impl Merge for Refills {
    fn merged(self, other: Self) -> Self {
        self.zip(other, u64::saturating_add)
    }
}

impl Merge for Portion {
    fn merged(self, other: Self) -> Self {
        Self {
            some: self.some.saturating_add(other.some),
            all: self.all.saturating_add(other.all),
        }
    }
}

/// The processes have watched the same replicas, so their lags do not add up.
impl Merge for Lag {
    fn merged(self, other: Self) -> Self {
        let observers = self.observers.saturating_add(other.observers).max(1);
        let sum = |lag: Self| lag.mean.saturating_mul(lag.observers);
        Self {
            mean: sum(self).saturating_add(sum(other)) / observers,
            longest: self.longest.max(other.longest),
            observers,
        }
    }
}

impl<T: Merge> Merge for Option<T> {
    fn merged(self, other: Self) -> Self {
        self.into_iter().chain(other).reduce(T::merged)
    }
}
