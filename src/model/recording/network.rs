//! The way between the load generator and the server.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::PhaseRecord;

/// A server with a longer idle round trip is across a network. One on the same machine answers several times as fast.
pub const DISTANT_S: f64 = 0.0004;

/// What a phase has seen of the network.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Network {
    /// The shortest time for a PING before the run, in seconds. Of several servers, the first one is asked.
    pub round_trip_s: f64,
    /// The pipeline depth that replaced the one in the plan, to save round trips; absent if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<u32>,
    /// For how long TCP handshakes waited in the queue of a link, in seconds; absent unless that explains half of the requests'
    /// waiting, during most of the phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue_s: Option<f64>,
}

impl Network {
    /// Each process has its own way to the server, and the worst one counts.
    pub(super) fn worse(self, other: Self) -> Self {
        Self {
            round_trip_s: self.round_trip_s.max(other.round_trip_s),
            batch: self.batch.max(other.batch),
            queue_s: self
                .queue_s
                .into_iter()
                .chain(other.queue_s)
                .reduce(f64::max),
        }
    }
}

impl PhaseRecord {
    /// The idle round trip; 0 if it was not measured.
    pub fn round_trip_s(&self) -> f64 {
        self.network.map_or(0.0, |network| network.round_trip_s)
    }

    /// See [`Network::batch`].
    pub fn batch(&self) -> Option<u32> {
        self.network?.batch
    }

    pub fn has_full_link(&self) -> bool {
        self.network
            .is_some_and(|network| network.queue_s.is_some())
    }

    /// The bytes per second that were sent and received.
    pub fn bytes_per_s(&self) -> Option<(f64, f64)> {
        let bytes = self.bytes.filter(|_| self.elapsed_s > 0.0)?;
        Some((
            bytes.sent as f64 / self.elapsed_s,
            bytes.received as f64 / self.elapsed_s,
        ))
    }
}
