//! The way between the load generator and the server.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// From this idle round-trip time on, a server counts as remote. On loopback, it is usually below 0.1 ms.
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
