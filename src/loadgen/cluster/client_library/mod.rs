//! Emulates how client libraries react to failures of a cluster: which requests they send again, after which delays, and when they ask
//! for the new topology.
//!
//! The rest of the load generator sees an ordinary connection ([`LibraryConnection`]), whose replies can take long, and which returns
//! an error reply if the library gives a request up. All callers of a phase share one library, as the threads of an application do, but
//! each worker has its own connections. The settings of the known libraries are in `workload/client_libraries.rs`.

mod call;
mod caller;
mod node;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::time::{Instant, timeout};

pub use caller::LibraryConnection;

use super::node_connection::{SLOTS, access_to_nodes};
use super::slot_map::Map;
use super::topology;
use super::topology::Shard;
use crate::connect::open_connection;
use crate::outages::OutageWatch;
use crate::resp::value::Value;
use crate::server_address::{Access, Peer};
use cachebench_model::plan::{ClientLibrary, LostReplies, ReadFrom, Resubscriptions};
use cachebench_support::threads::locked;
use cachebench_traffic::rng::derive;
use cachebench_traffic::slot;
use node::NodeConnection;

/// Part of the seed for the random numbers that are used after failures, which makes them independent of others.
const FAILURES: u64 = 0x0bac_0ff1;
/// Used instead of a time limit that a library does not have. It is longer than any run.
const FOREVER: Duration = Duration::from_secs(1 << 30);
/// Time limit for a reply with the topology.
const TOPOLOGY_LIMIT: Duration = Duration::from_secs(1);

/// The client library of an application: its settings, its view of the cluster, and its connections.
pub struct Library {
    settings: ClientLibrary,
    lost_replies: LostReplies,
    /// Login and TLS settings for connections to the nodes.
    access: Access,
    /// The topology as far as the library knows it.
    topology: Arc<Map>,
    /// The slot map of the run, which counts requests by node and slot. Other clients may use it too.
    counters: Arc<Map>,
    outages: Arc<OutageWatch>,
    /// Open connections without a request, by the index of their node. They belong to one worker.
    idle: Mutex<BTreeMap<usize, Vec<NodeConnection>>>,
    refresh: Arc<Mutex<Refresh>>,
    /// Counter for distributing read commands and topology queries over several nodes in turn.
    turn: Arc<AtomicUsize>,
    /// Seed for the random numbers that are used after failures, and how many of them were used so far.
    seed: u64,
    random_numbers: Arc<AtomicU64>,
}

impl fmt::Debug for Library {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Library");
        shown
            .field("settings", &self.settings)
            .finish_non_exhaustive()
    }
}

/// The queries for the topology after failures.
#[derive(Debug, Default)]
struct Refresh {
    /// When the next query is due, if the library has noticed a failure.
    due: Option<Instant>,
    last: Option<Instant>,
    /// Index of the node that failed last.
    failed: Option<usize>,
}

/// Why a request got no reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Failure {
    /// The node did not accept a connection, so it has not received the request.
    Unreachable,
    /// The connection was lost before the reply, so the node may have executed the request.
    Lost,
    /// The reply took too long. The node may have executed the request.
    TimedOut,
    /// The request could not be sent within the time limit of the queue.
    Expired,
}

impl Library {
    /// Creates a library with the current topology of the cluster that `access` belongs to. Random delays depend on `seed`. Returns `None`
    /// if the server is not a cluster.
    #[must_use]
    pub fn new(
        settings: &ClientLibrary,
        lost_replies: LostReplies,
        access: &Access,
        seed: u64,
    ) -> Option<Self> {
        let counters = Arc::clone(access.cluster.as_ref()?);
        let owners = counters.owners();
        let slots = (0_u16..).zip(&owners).map(|(slot, owner)| {
            let master = counters.peer(usize::from(*owner));
            master.map(|master| (slot..=slot, master.clone()))
        });
        let topology = Map::new(&slots.collect::<Option<Vec<_>>>()?)?;
        topology.set_replicas(counters.replica_list());
        let mut access = access_to_nodes(access);
        access.timeout = settings.connect_timeout;
        Some(Self {
            settings: settings.clone(),
            lost_replies,
            access,
            topology: Arc::new(topology),
            counters,
            outages: Arc::default(),
            idle: Mutex::default(),
            refresh: Arc::default(),
            turn: Arc::default(),
            seed,
            random_numbers: Arc::default(),
        })
    }

    pub(crate) fn reporting_to(self, outages: &Arc<OutageWatch>) -> Self {
        Self {
            outages: Arc::clone(outages),
            ..self
        }
    }

    /// Returns the same library with connections of its own, for one worker. Connections end with the runtime of the worker that has opened
    /// them, so another worker would lose its requests.
    #[must_use]
    pub(crate) fn for_worker(&self) -> Self {
        Self {
            settings: self.settings.clone(),
            lost_replies: self.lost_replies,
            access: self.access.clone(),
            topology: Arc::clone(&self.topology),
            counters: Arc::clone(&self.counters),
            outages: Arc::clone(&self.outages),
            idle: Mutex::default(),
            refresh: Arc::clone(&self.refresh),
            turn: Arc::clone(&self.turn),
            seed: self.seed,
            random_numbers: Arc::clone(&self.random_numbers),
        }
    }

    /// Returns what the subscribers of the library do when their subscriptions end. `None` if it cannot subscribe.
    #[must_use]
    pub(crate) fn resubscriptions(&self) -> Option<Resubscriptions> {
        self.settings.resubscriptions
    }

    /// Returns the index of a node for a request without a key. If possible, the library is connected to it.
    fn any_node(&self) -> usize {
        let turn = self.turn.fetch_add(1, Relaxed);
        let idle = locked(&self.idle);
        let connected = idle
            .iter()
            .filter(|(_, connections)| !connections.is_empty());
        let connected: Vec<usize> = connected.map(|(node, _)| *node).collect();
        match connected.len() {
            0 => turn % self.topology.peers().len().max(1),
            count => connected.get(turn % count).copied().unwrap_or_default(),
        }
    }

    /// Returns the index of the node that gets a request for a key in `slot`: its master or, for a read command, possibly a replica.
    fn node_for(&self, slot: Option<u16>, reads: bool) -> usize {
        let Some(slot) = slot else {
            return self.any_node();
        };
        let master = self.topology.owner(slot);
        if !reads || self.access.read_from == ReadFrom::Masters {
            return master;
        }
        let mut readers = self
            .topology
            .replicas()
            .get(master)
            .cloned()
            .unwrap_or_default();
        if self.access.read_from == ReadFrom::Any || readers.is_empty() {
            readers.push(master);
        }
        let turn = self.turn.fetch_add(1, Relaxed) % readers.len();
        readers.get(turn).copied().unwrap_or(master)
    }

    /// Sends `request` on an open connection to the node with this index, and returns the reply. `skipped` is the number of commands at
    /// its start whose replies are ignored. Afterwards, the connection can be used again.
    async fn exchange(
        &self,
        (node, mut connection): (usize, NodeConnection),
        request: &[u8],
        skipped: usize,
    ) -> Result<Vec<u8>, Failure> {
        let limit = self.settings.reply_timeout.unwrap_or(FOREVER);
        let reply = timeout(limit, connection.exchange(request, skipped)).await;
        let reply = reply.map_err(|_| Failure::TimedOut)?;
        let reply = reply.map_err(|_| Failure::Lost)?;
        locked(&self.idle).entry(node).or_default().push(connection);
        Ok(reply)
    }

    /// Returns an open connection to the node with the index `node`.
    async fn connect(&self, node: usize) -> Result<NodeConnection, Failure> {
        while let Some(mut connection) = self.take_idle(node) {
            if connection.is_open() {
                return Ok(connection);
            }
        }
        let peer = self.topology.peer(node).ok_or(Failure::Unreachable)?;
        let access = self.access.at(peer.clone());
        // The run protects the keys of others only on the nodes that it knows.
        self.counters.index_of(&access.peer);
        let stream = open_connection(&access).await;
        stream
            .map(NodeConnection::new)
            .map_err(|_| Failure::Unreachable)
    }

    fn take_idle(&self, node: usize) -> Option<NodeConnection> {
        locked(&self.idle).get_mut(&node)?.pop()
    }

    /// Returns the delay after failure number `failures`, counted from 0.
    fn backoff(&self, failures: u32) -> Duration {
        let chance = self.random() as f64 / u64::MAX as f64;
        random_delay(&self.settings, failures, chance)
    }

    fn random(&self) -> u64 {
        let number = self.random_numbers.fetch_add(1, Relaxed);
        derive(self.seed, &[FAILURES, number])
    }

    /// Returns the index of a random master: that of a random hash slot.
    fn random_master(&self) -> usize {
        let slot = self.random() % u64::from(slot::SLOTS);
        self.topology.owner(slot as u16)
    }

    /// Plans a query for the topology after a failure of the node with the index `failed`, unless there is one already.
    fn plan_refresh(&self, failed: usize) {
        let Some(delay) = self.settings.refresh else {
            return;
        };
        let mut state = locked(&self.refresh);
        state.failed = Some(failed);
        let soonest = Instant::now() + delay;
        let allowed = state.last.map(|last| last + self.settings.refresh_interval);
        let due = allowed.map_or(soonest, |allowed| allowed.max(soonest));
        state.due.get_or_insert(due);
    }

    /// Plans a query for the topology before the next attempt, because the node with the index `failed` has told that the cluster is down.
    fn refresh_before_next_attempt(&self, failed: usize) {
        let mut state = locked(&self.refresh);
        state.failed = Some(failed);
        state.due = Some(Instant::now());
    }

    /// Asks for the topology if a planned query is due.
    async fn refresh_if_due(&self) {
        let now = Instant::now();
        let is_due = {
            let mut state = locked(&self.refresh);
            let is_due = state.due.take_if(|due| *due <= now).is_some();
            if is_due {
                state.last = Some(now);
            }
            is_due
        };
        if is_due {
            self.refresh().await;
        }
    }

    /// Asks the nodes in turn for the topology until one answers. The node that failed last is the last one, because it may hang.
    async fn refresh(&self) {
        let peers = self.topology.peers();
        let first = self.turn.fetch_add(1, Relaxed);
        let failed = locked(&self.refresh).failed;
        let in_turn = (0..peers.len()).map(|step| (first + step) % peers.len());
        let others = in_turn.filter(|node| Some(*node) != failed);
        for node in others.chain(failed) {
            let reply = timeout(TOPOLOGY_LIMIT, async {
                let connection = self.connect(node).await?;
                self.exchange((node, connection), SLOTS, 0).await
            });
            if let (Ok(Ok(reply)), Some(peer)) = (reply.await, peers.get(node))
                && self.learn(&reply, peer)
            {
                return;
            }
        }
    }

    /// Updates the topology from the reply of the node `peer` to CLUSTER SLOTS. Returns false for any other reply.
    fn learn(&self, reply: &[u8], peer: &Peer) -> bool {
        let shards = Value::parse(reply).map(|reply| topology::shards(&reply, peer));
        let shards = shards.unwrap_or_default();
        for shard in &shards {
            for map in [&self.topology, &self.counters] {
                map.set_master(shard.slots.clone(), &shard.master);
            }
        }
        let replicas = shards.iter().flat_map(Shard::replicas);
        self.topology.set_replicas(replicas);
        !shards.is_empty()
    }
}

/// Returns the delay after failure number `failures`, counted from 0: a random time between a constant minimum and a maximum that grows
/// with every failure. Delays above `backoff_max` are shortened to it, as in redis-py, so that it is the most frequent delay in the end.
/// `chance` is a random number from 0 to 1.
fn random_delay(settings: &ClientLibrary, failures: u32, chance: f64) -> Duration {
    let factor = settings.backoff_factor.saturating_pow(failures);
    let least = settings.backoff_min;
    let most = settings.backoff.saturating_mul(factor).max(least);
    let delay = least.saturating_add((most - least).mul_f64(chance));
    delay.min(settings.backoff_max.max(least))
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::Client;
    use cachebench_workload as workload;

    /// The mean sum of the ten delays in `ExponentialWithJitterBackoff` of redis-py, with a base of 10 ms and a cap of 1 s.
    #[test]
    fn a_call_of_redis_py_gives_up_after_four_seconds() {
        let yaml = "{ target: embedded-cluster, client: redis-py-8.2, keys: { count: 1 }, phases: [save: { keys: all }] }";
        let plan = workload::parse(yaml).expect("a workload without flaws");
        let Client::Library(settings) = plan.first().client.clone() else {
            panic!("{:?}", plan.first().client);
        };
        let chances = (0..1000).map(|step| (f64::from(step) + 0.5) / 1000.0);
        let delays = chances.flat_map(|chance| (0..10).map(move |failures| (failures, chance)));
        let sum: Duration = delays
            .map(|(failures, chance)| random_delay(&settings, failures, chance))
            .sum();
        let seconds = sum.as_secs_f64() / 1000.0;
        assert!((3.85..3.95).contains(&seconds), "{seconds}");
    }
}
