//! The server, the counters and the results so far of the repetition that is running.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::events::MissedEvent;
use crate::observer::ServersNow;
use crate::slot_load::SlotLoad;
use cachebench_application::Application;
use cachebench_loadgen::by_due_time::ByDueTime;
use cachebench_loadgen::handshakes::Handshakes;
use cachebench_loadgen::moved_address::RunId;
use cachebench_loadgen::outages::{ON_THEIR_WAY_NS, OutageWatch};
use cachebench_loadgen::replay::{Batching, Databases, TraceReplay};
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::silent_servers;
use cachebench_loadgen::{KeyHistory, Share, SubscriberShare};
use cachebench_model::recording::outages::{Affected, Symptom};
use cachebench_model::recording::records::Repetition;
use cachebench_targets::{ClusterControl, RunningTarget};
use cachebench_traffic::Births;

/// The state of the repetition that is running.
pub(crate) struct RepetitionState {
    pub(crate) variant: usize,
    pub(super) number: u32,
    /// The number of the current trial of a search, counted from 1; 0 outside of a search.
    pub(super) trial: u64,
    pub(crate) server: RunningTarget,
    /// The application servers; `None` if the requests go to the cache itself.
    pub(crate) application: Option<Application>,
    /// The start of the repetition, from which all recorded times are counted.
    pub(crate) origin: Instant,
    pub(crate) known: KeyHistory,
    pub(super) following: super::following::Following,
    pub(super) births: Births,
    /// The keys that replays of logs have written.
    pub(super) databases: Arc<Mutex<Databases>>,
    /// For each of the current phases, how many commands of its log were left out, and how many it has.
    pub(super) left_out: VecDeque<Option<(u64, u64)>>,
    /// Whether the server may evict keys, because it has a memory limit.
    pub(super) may_evict: bool,
    /// The number of keys that were evicted during phases that only read.
    pub(super) evicted_by_reads: u64,
    /// For each phase, the number of requests that each worker has sent.
    pub(super) taken: Vec<Vec<u64>>,
    /// Whether a phase has begun whose requests are not all in `taken`, because it is running or has failed.
    pub(super) has_uncounted: bool,
    /// Whether the server may have contained keys before the first request.
    pub(crate) had_keys: bool,
    /// The keys in the server before the first phase, if a phase has `keys_after` and the server tells.
    pub(super) keys_before: Option<u64>,
    /// The first error reply in each of the current phases, with the index of its operation.
    pub(super) first_refusals: BTreeMap<usize, (usize, String)>,
    /// Number of threads that send the requests of a phase, in all processes of the run together.
    pub(crate) workers: u64,
    /// The numbers of the workers in this process; `None` for all of them.
    pub(super) own_workers: Option<Vec<u64>>,
    /// The cores for the thread that reads a trace, if the load generator and the server are pinned to one core.
    pub(super) spare_cores: Vec<usize>,
    /// The common start of the current phase in all parts; `None` without other parts.
    pub(super) start: Option<Instant>,
    /// Which pub/sub subscribers of the current phase connect from this process; `None` if all do.
    pub(super) subscribers: Option<SubscriberShare>,
    /// Counts the requests by cluster node and hash slot; `None` without a cluster.
    pub(super) slot_load: Option<SlotLoad>,
    pub(super) outages: Arc<OutageWatch>,
    /// When the requests of each phase were due, from the first phase with an outage on.
    pub(super) due_times: BTreeMap<String, ByDueTime>,
    pub(super) run_id: RunId,
    /// The events that did not happen, because their phases ended before.
    pub(crate) missed_events: Vec<MissedEvent>,
    /// Whether the recording does not get this repetition, because results of other parts are missing.
    pub(super) is_left_out: bool,
    pub(crate) repetition: Repetition,
    /// `used_memory` in the latest sample of INFO; 0 without one.
    pub(crate) used_bytes: Arc<AtomicU64>,
    /// The idle round trip to the server; `None` if it was not measured.
    pub(super) round_trip: Option<Duration>,
    /// The handshakes beside the latest load; `None` if its speed does not count.
    pub(super) handshakes: Option<Handshakes>,
}

/// Returns the name that workloads use for a node, such as `master 1`, or its address if it was added later.
pub(super) fn node_name(cluster: Option<&ClusterControl>, node: &Peer) -> String {
    let known = cluster.and_then(|cluster| cluster.name(node));
    known.unwrap_or_else(|| node.to_string())
}

impl RepetitionState {
    /// Lets the phases run again from the first one.
    pub(crate) fn forget_phases(&mut self) {
        self.repetition.phases.clear();
        self.repetition.timeline.clear();
        (self.births, self.databases) = Default::default();
    }

    /// `slot_load` is that of the running phase, which has taken it out of the state.
    pub(crate) fn servers_now(&self, slot_load: Option<&SlotLoad>) -> ServersNow {
        let cluster = self.server.cluster_control();
        let nodes = slot_load.into_iter().flat_map(SlotLoad::requests_by_node);
        ServersNow {
            used_bytes: Some(self.used_bytes.load(Ordering::Relaxed)).filter(|bytes| *bytes > 0),
            requests_by_node: nodes
                .map(|(node, requests)| (node_name(cluster.as_ref(), &node), requests))
                .collect(),
        }
    }

    /// Notes that no requests are sent until the next phase, and which servers have been silent since the phase `began`.
    pub(super) fn end_observation(&self, began: Instant) {
        let began_ns = began.saturating_duration_since(self.origin).as_nanos() as u64;
        self.outages.end_phase();
        let nodes = self.nodes();
        let access = self.server.access();
        for gap in self.outages.gaps() {
            let may_be_frozen = matches!(gap.symptom, Symptom::Silence | Symptom::Unreachable)
                && gap.affected == Affected::All;
            let is_long = gap.during_ns.end - gap.during_ns.start > ON_THEIR_WAY_NS;
            // The outage of a shard also ends when a replica takes over, and its old master may still be frozen.
            let may_be_replaced = access.is_cluster() && gap.during_ns.end > began_ns;
            if may_be_frozen && is_long && (!gap.has_ended || may_be_replaced) {
                silent_servers::note(nodes.get(gap.master).unwrap_or(&access.peer));
            }
        }
        access
            .cluster
            .iter()
            .flat_map(|map| map.failing_peers())
            .for_each(|peer| silent_servers::note(&peer));
    }

    /// Tells a replay what it must know about this repetition.
    pub(super) fn prepare(&self, replay: &TraceReplay, is_batched: bool) {
        replay.share(&self.databases);
        replay.read_on(&self.spare_cores);
        if is_batched {
            replay.send_in_batches(Batching {
                may_evict: self.may_evict,
            });
        }
    }

    /// The nodes of a cluster, sharded servers, or a master with its replicas, in the order of their indices.
    pub(super) fn nodes(&self) -> Vec<Peer> {
        let map = self.server.access().cluster.as_ref();
        map.map(|map| map.peers()).unwrap_or_default()
    }

    /// The limit under which the server may evict keys; 0 if it evicts none. One that it hides counts as large.
    pub(super) fn evicting_limit(&self) -> u64 {
        match self.repetition.maxmemory_bytes {
            0 if self.may_evict => u64::MAX,
            bytes => bytes,
        }
    }

    /// Returns which workers of a phase run in this process, and when the phase starts in all parts of the run.
    pub(super) fn share(&self) -> Share<'_> {
        Share {
            workers: self.own_workers.as_deref(),
            start: self.start,
            meet: None,
        }
    }
}
