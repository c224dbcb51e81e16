//! Tells the watch for outages what becomes of the requests of a connection.

use std::time::Instant;

use super::{ClusterConnection, ForwardedRequest, Outcome};
use crate::outages::{Demand, KeyAccess};

/// So many of the requests that wait for a node are enough to find both its reads and its writes.
const WAITS_MAX: usize = 32;

impl ClusterConnection {
    /// Returns `None` for a request without a key, and for one that a replaced master has got.
    #[inline]
    fn demand(&self, request: &ForwardedRequest) -> Option<Demand> {
        let slot = request.slot?;
        let master = self.map.owner(slot);
        let access = KeyAccess::of(request.reads, request.may_use_replica);
        // A node to which a slot is migrating answers for it before it is its master.
        let is_served_there = request.node == master
            || request.may_use_replica
            || self.map.has_slots(request.node)
            || !self.map.is_failing(request.node);
        is_served_there.then_some(Demand {
            master,
            slot,
            access,
        })
    }

    pub(super) fn report(&self, request: &ForwardedRequest, outcome: Outcome) {
        let (Some(outages), Some(demand)) = (&self.outages, self.demand(request)) else {
            return;
        };
        if let Outcome::NotReady(symptom) = outcome {
            let now_ns = outages.time_ns(Instant::now());
            outages.note_trouble(demand, symptom, now_ns..now_ns);
        } else if let Some(node) = self.connections.get(request.node) {
            outages.note_success(demand, outages.time_ns(node.heard_at()));
        }
    }

    /// Whether every success must be reported, and not only one for each read from a node.
    #[inline]
    pub(super) fn reports_all(&self) -> bool {
        self.outages
            .as_ref()
            .is_some_and(|outages| outages.has_trouble())
    }

    /// Returns the oldest requests of each kind that wait for a node, with the time since which they have heard nothing of it.
    pub(crate) fn waits(&mut self) -> Vec<(Demand, Instant)> {
        let mut all = Vec::new();
        for node in 0..self.connections.len() {
            let waiting: Vec<_> = self.connections[node].waits().take(WAITS_MAX).collect();
            let first = all.len();
            for (id, since) in waiting {
                let request = self.pending_request(id).map(|request| *request);
                if let Some(demand) = request.and_then(|request| self.demand(&request))
                    && !all[first..]
                        .iter()
                        .any(|(other, _): &(Demand, _)| other.access == demand.access)
                {
                    all.push((demand, since));
                }
            }
        }
        all
    }
}
