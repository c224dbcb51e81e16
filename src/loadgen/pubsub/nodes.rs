//! Chooses the nodes of a cluster on which subscribers subscribe, at first and after their subscriptions have ended.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use super::subscribers::Subscriber;
use crate::cluster::Map;
use crate::job::Job;
use crate::server_address::Access;
use cachebench_model::plan::{Resubscribe, Resubscriptions};

/// Time between two attempts to subscribe again.
const RETRY: Duration = Duration::from_millis(100);

/// The subscription of one subscriber.
pub(super) struct Wanted {
    /// The encoded command that subscribes.
    pub(super) command: Vec<u8>,
    /// The hash slot of a shard channel, whose master must get the command. Any node accepts other subscriptions.
    pub(super) slot: Option<u16>,
    /// The number of the subscriber, by which subscribers are spread over the nodes.
    pub(super) number: usize,
}

/// The nodes on which subscribers can subscribe.
pub(super) struct Nodes {
    /// The single server, or the first node of a cluster.
    seed: Access,
    /// The map from hash slots to nodes, if the server is a cluster.
    map: Option<Arc<Map>>,
    /// What the subscribers of the client library do when their subscriptions end; `None` for plain clients, which do not subscribe again.
    resubscriptions: Option<Resubscriptions>,
}

impl Nodes {
    pub(super) fn of(job: &Job<'_>) -> Self {
        Self {
            seed: job.access.at(job
                .access
                .master()
                .unwrap_or_else(|| job.access.peer.clone())),
            map: job.access.cluster.clone(),
            resubscriptions: job
                .library
                .as_ref()
                .and_then(|library| library.resubscriptions()),
        }
    }

    /// Returns the node on which a subscriber subscribes at first: the master of a shard channel, or any node. Plain clients use one node
    /// for all other subscriptions, because every node of a cluster receives all published messages.
    pub(super) fn first(&self, wanted: &Wanted) -> Access {
        match wanted.slot {
            None if self.resubscriptions.is_none() => self.seed.clone(),
            _ => self.node(wanted, 0),
        }
    }

    /// Returns the master of a shard channel, or another node for each `attempt`.
    fn node(&self, wanted: &Wanted, attempt: usize) -> Access {
        let Some(map) = &self.map else {
            return self.seed.clone();
        };
        let peers = map.peers();
        let place = match wanted.slot {
            Some(slot) => map.owner(slot),
            None => (wanted.number + attempt) % peers.len().max(1),
        };
        let peer = peers.into_iter().nth(place);
        peer.map_or_else(|| self.seed.clone(), |peer| self.seed.at(peer))
    }

    /// Subscribes again after the subscription on the node `lost` has ended, if the client library does that. `was_moved` tells whether
    /// the server has ended it because the slot has moved. Returns the new node and the subscriber.
    pub(super) async fn subscribe_again(
        &self,
        wanted: &Wanted,
        lost: Access,
        was_moved: bool,
    ) -> Option<(Access, Subscriber)> {
        let resubscriptions = self.resubscriptions?;
        let how = match (was_moved, wanted.slot) {
            (true, _) => resubscriptions.slot_moved,
            (false, Some(_)) => resubscriptions.shard_lost,
            (false, None) => resubscriptions.node_lost,
        };
        let delay = match how {
            Resubscribe::Never => return None,
            Resubscribe::OnSameNode => RETRY,
            Resubscribe::After(delay) => delay,
        };
        sleep(delay).await;
        for attempt in 1.. {
            let node = match how {
                Resubscribe::OnSameNode => lost.clone(),
                _ => self.node(wanted, attempt),
            };
            if let Ok(subscriber) = Subscriber::open(&node, &wanted.command).await {
                return Some((node, subscriber));
            }
            sleep(RETRY).await;
        }
        None
    }
}
