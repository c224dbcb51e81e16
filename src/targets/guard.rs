//! Watches the memory of an external server that has a limit and keys of others, and renews the run's allowance on each of its nodes.

mod grant;
pub(super) mod output_buffer;

use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::Duration;

use super::admin_connection::{Control, Info};
use super::error::TargetError;
use super::replica_room::ReplicaRoom;
use super::{RunningTarget, memory_limit};
use cachebench_loadgen::allowance::{Allowance, Free, Shortage};
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::{Access, Allowances, StopFlag};
use cachebench_support::threads::locked;
pub(super) use grant::readers_max;
pub use grant::{ADMINISTRATION_BYTES, Demand, FULL_BYTES};
use grant::{First, granted};

/// What has happened on the watched nodes so far.
#[derive(Debug, Clone, Default)]
pub struct Watched {
    /// The first node whose allowance has run out, with the memory that was free there at the start.
    pub shortage: Option<(Peer, Shortage, u64)>,
    pub requests: u64,
    /// Whether neither this process nor another part of the run can have sent a request.
    pub is_untouched: bool,
    /// The longest time for which requests have waited for the allowance of one node.
    pub waited: Duration,
}

/// The allowances are enforced until this value is dropped.
pub(super) struct Guard {
    nodes: Arc<Nodes>,
    /// The number of requests that only asked for the sizes of keys.
    questions: u64,
    /// Why the sizes of some keys are unknown.
    unmeasured: Vec<String>,
}

struct Nodes {
    access: Access,
    demand: Demand,
    stop: StopFlag,
    /// Those that the load has connected to. A failover or a new master can add some.
    watched: Arc<Mutex<Vec<Arc<Node>>>>,
}

struct Node {
    peer: Peer,
    allowance: Arc<Allowance>,
    gauge: Mutex<Gauge>,
    /// A copy from the gauge, whose lock is held while the node is slow to answer.
    free_at_start: Mutex<u64>,
}

/// Reads the figures of one node.
struct Gauge {
    access: Access,
    /// Whether the run writes, so that it fills the replicas too.
    minds_replicas: bool,
    /// The replicas whose free memory is unknown, each with the reason.
    left_out: Vec<(Peer, &'static str)>,
    control: Option<Control>,
    first: Option<First>,
    /// The server's own count at the last reading. A restart resets it.
    evictions: u64,
    evicted_since_start: u64,
}

impl RunningTarget {
    /// Keeps all connections that are opened from now on within the free memory of their nodes. If that runs out, `stop` ends the run.
    pub fn guard(&mut self, demand: Demand, stop: &StopFlag) {
        let nodes = Arc::new(Nodes {
            access: self.access.clone(),
            demand,
            stop: stop.clone(),
            watched: Arc::default(),
        });
        self.access
            .enforce(Arc::downgrade(&nodes) as Weak<dyn Allowances>);
        self.guard = Some(Guard {
            nodes,
            questions: 0,
            unmeasured: Vec::new(),
        });
    }

    /// Notes `why` the run may read keys of unknown size.
    pub fn note_unmeasured(&mut self, why: String) {
        if let Some(guard) = &mut self.guard {
            guard.unmeasured.push(why);
        }
    }

    /// Returns a warning for everything that the guard has had to guess or to leave out so far.
    pub fn guard_warnings(&self) -> Vec<String> {
        let Some(guard) = &self.guard else {
            return Vec::new();
        };
        let guess = |what: &str| {
            format!(
                "cachebench guesses {what}. One that is much larger than those before it can fill the server's memory and cost other \
                 applications' keys. If sizes vary widely, use a server without important data"
            )
        };
        let unmeasured = |why| {
            guess(&format!(
                "the sizes of values that it has not written, because {why}"
            ))
        };
        let mut warnings: Vec<String> = guard.unmeasured.iter().map(unmeasured).collect();
        for node in guard.nodes() {
            warnings.extend(node.allowance.usage().guessed.map(|command| match command {
                "" => guess("the memory that each command of a module needs"),
                name => guess(&format!(
                    "the memory that each {} needs",
                    name.to_uppercase().replace('|', " ")
                )),
            }));
            warnings.extend(locked(&node.gauge).left_out.iter().map(|(replica, why)| {
                    format!(
                        "the free memory of the replica {replica} was not checked, because {why}. If it has less than {}, a failover \
                         during a run can evict other applications' keys; make sure that both have the same `maxmemory`",
                        node.peer
                    )
                }));
        }
        warnings
    }

    /// Returns none if the server is not guarded.
    pub fn watched(&self) -> Option<Watched> {
        let (guard, mut all) = (self.guard.as_ref()?, Watched::default());
        for node in guard.nodes() {
            let usage = node.allowance.usage();
            all.requests += usage.requests;
            all.waited = all.waited.max(usage.waited);
            let located = |what| (node.peer.clone(), what, *locked(&node.free_at_start));
            all.shortage = all.shortage.or(node.allowance.shortage().map(located));
        }
        all.requests -= guard.questions;
        all.is_untouched = all.requests == 0 && guard.nodes.demand.sharers == 1;
        Some(all)
    }

    /// Returns each guarded node that has evicted keys since the load connected to it, and their number.
    pub fn evicted_while_guarded(&self) -> Vec<(Peer, u64)> {
        let evicted = |node: Arc<Node>| {
            let mut gauge = locked(&node.gauge);
            // The last figures of a node that is down will do.
            let _ = gauge.control.is_some().then(|| gauge.read());
            (gauge.evicted_since_start > 0).then(|| (node.peer.clone(), gauge.evicted_since_start))
        };
        let nodes = self.guard.iter().flat_map(Guard::nodes);
        nodes.filter_map(evicted).collect()
    }
}

impl Guard {
    /// Notes that all requests so far have only asked for the sizes of keys.
    pub(super) fn end_questions(&mut self) {
        self.questions = self
            .nodes()
            .iter()
            .map(|node| node.allowance.usage().requests)
            .sum();
    }

    fn nodes(&self) -> Vec<Arc<Node>> {
        locked(&self.nodes.watched).clone()
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.nodes().iter().for_each(|node| node.allowance.close());
    }
}

impl std::fmt::Debug for Guard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Guard").finish_non_exhaustive()
    }
}

impl Allowances for Nodes {
    fn of(&self, peer: &Peer) -> Option<Arc<Allowance>> {
        let mut watched = locked(&self.watched);
        if let Some(node) = watched.iter().find(|node| node.peer == *peer) {
            return Some(Arc::clone(&node.allowance));
        }
        let mut map = self.access.cluster.iter();
        if *peer != self.access.peer && !map.any(|map| map.peers().contains(peer)) {
            return None;
        }
        let access = self.access.at(peer.clone());
        let node = Arc::new(Node {
            peer: peer.clone(),
            allowance: Arc::new(Allowance::new(self.demand.knows_values, &self.stop)),
            gauge: Mutex::new(Gauge::of(access, self.demand.stores)),
            free_at_start: Mutex::default(),
        });
        // Each node has a thread, so that one that hangs does not delay the others.
        let (own, demand) = (Arc::clone(&node), self.demand);
        // A cluster passes each message on to all its nodes.
        let mut receivers = Arc::default();
        if demand.publishes && self.access.is_cluster() {
            receivers = Arc::clone(&self.watched);
        }
        let thread = thread::Builder::new().name("guard".to_owned());
        if thread.spawn(move || own.watch(demand, &receivers)).is_err() {
            // Without figures, no request is sent, and the phase fails by its time limit.
            node.allowance.renew(|| None);
        }
        watched.push(Arc::clone(&node));
        Some(Arc::clone(&node.allowance))
    }
}

impl Node {
    /// `receivers` are the nodes that get the messages which are published on this one.
    fn watch(&self, demand: Demand, receivers: &Mutex<Vec<Arc<Self>>>) {
        loop {
            self.allowance.renew(|| {
                let mut free = self.read_free(demand)?;
                let receivers = locked(receivers).clone();
                self.limit_to_receivers(&mut free, &receivers, demand);
                Some(free)
            });
            if !self.allowance.wait() {
                return;
            }
        }
    }

    fn read_free(&self, demand: Demand) -> Option<Free> {
        let (info, first) = locked(&self.gauge).read().ok()?;
        *locked(&self.free_at_start) = first.free;
        granted(&info, first, demand, self.allowance.usage())
    }

    /// Reduces `free`, so that the messages that all nodes admit together fit into each of the `receivers`.
    fn limit_to_receivers(&self, free: &mut Free, receivers: &[Arc<Self>], demand: Demand) {
        let Free::Bytes { bytes, reach, .. } = free else {
            return;
        };
        for other in receivers.iter().filter(|other| other.peer != self.peer) {
            if let Some(Free::Bytes {
                bytes: other_bytes,
                reach: other_reach,
                ..
            }) = other.read_free(demand)
            {
                *bytes = other_bytes.min(*bytes);
                reach.subscribers = reach.subscribers.max(other_reach.subscribers);
            }
        }
        *bytes /= receivers.len().max(1) as u64;
    }
}

impl Gauge {
    fn of(access: Access, minds_replicas: bool) -> Self {
        Self {
            access,
            minds_replicas,
            left_out: Vec::new(),
            control: None,
            first: None,
            evictions: 0,
            evicted_since_start: 0,
        }
    }

    fn read_first(&mut self, control: &mut Control, info: &Info) -> Result<First, TargetError> {
        let mut replicas = ReplicaRoom::default();
        if self.minds_replicas {
            replicas = ReplicaRoom::read(&self.access, info);
        }
        // A node that hides its limit has no keys of others, or the run would have been refused.
        let limit = match memory_limit::limit(control, info)? {
            None | Some(0) => replicas.limit_of_master(info),
            Some(limit) => limit,
        };
        self.left_out = replicas.left_out;
        Ok(First::of(info, limit, replicas.free_bytes))
    }

    fn read(&mut self) -> Result<(Info, First), TargetError> {
        let mut control = match self.control.take() {
            Some(control) => control,
            None => Control::open(&self.access)?,
        };
        let info = control.info()?;
        let evictions = info.count("evicted_keys");
        let first = match self.first {
            Some(first) => {
                self.evicted_since_start += evictions.saturating_sub(self.evictions);
                first
            }
            None => self.read_first(&mut control, &info)?,
        };
        (self.control, self.first, self.evictions) = (Some(control), Some(first), evictions);
        Ok((info, first))
    }
}
