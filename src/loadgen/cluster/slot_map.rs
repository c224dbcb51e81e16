//! Stores which cluster node serves which slot, and counts requests and redirections. Shared by all connections of a
//! run.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU32, AtomicU64};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::master_outage::{MasterOutage, NextFailover};
use super::router::Router;
use super::topology::Shard;
use crate::outages::Topology;
use crate::server_address::Peer;
use cachebench_model::plan::Resize;
use cachebench_support::threads::locked;
use cachebench_traffic::ring::Ring;
use cachebench_traffic::slot;

/// Maximum number of cluster nodes in the map.
const NODES_MAX: usize = 1024;
/// Minimum time between two queries for the topology by any client. While slots are migrated one by one, nearly every
/// MOVED contains new information. It is also the most that cachebench adds to a measured recovery.
const ASK_EVERY_MS: u64 = 100;

/// The map from hash slots to cluster nodes. Clients share it without locks: they only read and write single integers.
#[derive(Debug)]
pub struct Map {
    /// For each hash slot, the index of its master in `nodes`.
    owners: Box<[AtomicU16]>,
    /// For each node, the number of hash slots that it serves.
    slot_counts: Box<[AtomicU32]>,
    /// The cluster nodes in the order of their discovery, followed by unset elements for nodes that are found later.
    nodes: Box<[OnceLock<Node>]>,
    /// Number of requests for keys in each hash slot.
    wanted: Box<[AtomicU64]>,
    /// Each replica with its master, sorted. Clients read this list only when `changes` has increased.
    replicas: Mutex<Vec<(Peer, Peer)>>,
    /// Clients copy it when `changes` has increased.
    router: Mutex<Router>,
    /// How often the list of replicas or the router has changed, or a query for the topology has shown other masters.
    changes: AtomicU64,
    outage: MasterOutage,
    /// The address of the Sentinels that name the master. Unlike that of the master, it stays the same.
    sentinels: Option<String>,
    /// When Sentinels have named a new master.
    failovers: watch::Sender<Vec<Instant>>,
    /// The sharded servers that were removed, and when.
    removals: Mutex<Vec<(usize, Instant)>>,
    moved: AtomicU64,
    asked: AtomicU64,
    began: Instant,
    /// Earliest time at which a client may ask for the topology again, in milliseconds since the slot map was created.
    may_ask_ms: AtomicU64,
}

#[derive(Debug)]
struct Node {
    peer: Peer,
    requests: AtomicU64,
    /// Whether a client has found the node failing since its last successful reply.
    is_failing: AtomicBool,
}

/// Number of MOVED and ASK redirections, and of requests to each cluster node.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RedirectCounts {
    /// Number of MOVED redirections.
    pub moved: u64,
    /// Number of ASK redirections.
    pub asked: u64,
    /// Number of requests sent to each node.
    pub requests: BTreeMap<Peer, u64>,
}

impl RedirectCounts {
    /// Returns the numbers of redirections and requests since the earlier state `before`.
    #[must_use]
    pub fn since(mut self, before: &Self) -> Self {
        self.moved -= before.moved;
        self.asked -= before.asked;
        for (node, requests) in &mut self.requests {
            *requests -= before.requests.get(node).copied().unwrap_or_default();
        }
        self
    }
}

impl Map {
    /// Creates a slot map from ranges of hash slots and their masters. Returns `None` if there are no masters.
    #[must_use]
    pub fn new<N: Clone + Into<Peer>>(shards: &[(RangeInclusive<u16>, N)]) -> Option<Self> {
        let map = Self::empty(Router::HashSlots);
        for (slots, peer) in shards {
            map.set_master(slots.clone(), &peer.clone().into())?;
        }
        map.peer(0).is_some().then_some(map)
    }

    fn empty(router: Router) -> Self {
        Self {
            owners: (0..slot::SLOTS).map(|_| AtomicU16::new(0)).collect(),
            slot_counts: (0..NODES_MAX)
                .map(|node| AtomicU32::new(if node == 0 { slot::SLOTS.into() } else { 0 }))
                .collect(),
            nodes: (0..NODES_MAX).map(|_| OnceLock::new()).collect(),
            wanted: (0..slot::SLOTS).map(|_| AtomicU64::new(0)).collect(),
            replicas: Mutex::default(),
            router: Mutex::new(router),
            changes: AtomicU64::new(0),
            outage: MasterOutage::default(),
            sentinels: None,
            failovers: watch::Sender::new(Vec::new()),
            removals: Mutex::default(),
            moved: AtomicU64::new(0),
            asked: AtomicU64::new(0),
            began: Instant::now(),
            may_ask_ms: AtomicU64::new(0),
        }
    }

    /// Returns `None` unless Sentinels can replace the master.
    pub(super) fn next_failover(&self) -> Option<NextFailover> {
        let is_possible = self.sentinels.is_some();
        is_possible.then(|| NextFailover::of(self.failovers.subscribe()))
    }

    pub(super) fn outage(&self) -> &MasterOutage {
        &self.outage
    }

    /// Replaces the list of replicas. Each replica is given with its master.
    pub fn set_replicas(&self, replicas: impl IntoIterator<Item = (Peer, Peer)>) {
        let mut replicas: Vec<_> = replicas.into_iter().collect();
        // A master with several slot ranges reports its replicas once for each.
        replicas.sort_unstable();
        replicas.dedup();
        let mut known = locked(&self.replicas);
        if *known != replicas {
            *known = replicas;
            self.changes.fetch_add(1, Relaxed);
        }
    }

    /// Returns how often the replica list has changed.
    #[inline]
    pub(crate) fn changes(&self) -> u64 {
        self.changes.load(Relaxed)
    }

    /// Returns for each master the indices of its replicas.
    pub(super) fn replicas(&self) -> Vec<Vec<usize>> {
        let mut by_master: Vec<Vec<usize>> = Vec::new();
        let replicas = locked(&self.replicas);
        for (replica, master) in &*replicas {
            let (Some(replica), Some(master)) = (self.index_of(replica), self.index_of(master))
            else {
                continue;
            };
            by_master.resize(by_master.len().max(master + 1), Vec::new());
            if let Some(replicas) = by_master.get_mut(master) {
                replicas.push(replica);
            }
        }
        by_master
    }

    /// Returns the index of the master that serves the hash slot `slot`.
    #[inline]
    #[must_use]
    pub fn owner(&self, slot: u16) -> usize {
        let owner = self.owners.get(usize::from(slot));
        owner.map_or(0, |owner| usize::from(owner.load(Relaxed)))
    }

    /// Assigns a hash slot to the node with the index `node`.
    pub(super) fn set_owner(&self, slot: u16, node: usize) {
        let (Some(owner), Ok(new)) = (self.owners.get(usize::from(slot)), u16::try_from(node))
        else {
            return;
        };
        let old = usize::from(owner.swap(new, Relaxed));
        if let (Some(old), Some(new)) = (self.slot_counts.get(old), self.slot_counts.get(node)) {
            old.fetch_sub(1, Relaxed);
            new.fetch_add(1, Relaxed);
        }
    }

    /// Whether the node with the index `node` is the master of any hash slot.
    pub(super) fn has_slots(&self, node: usize) -> bool {
        let count = self.slot_counts.get(node);
        count.is_some_and(|count| count.load(Relaxed) > 0)
    }

    /// Takes over the masters that a node has named. A master that is cut off goes on naming itself, so a failing node gets no slots
    /// from a working one.
    pub(super) fn learn(&self, shards: &[Shard]) {
        let mut has_changed = false;
        for shard in shards {
            let Some(node) = self.index_of(&shard.master) else {
                continue;
            };
            for slot in shard.slots.clone() {
                let owner = self.owner(slot);
                if owner != node && (self.is_failing(owner) || !self.is_failing(node)) {
                    self.set_owner(slot, node);
                    has_changed = true;
                }
            }
        }
        self.changes.fetch_add(has_changed.into(), Relaxed);
    }

    #[inline]
    pub(super) fn is_failing(&self, node: usize) -> bool {
        let node = self.nodes.get(node).and_then(OnceLock::get);
        node.is_some_and(|node| node.is_failing.load(Relaxed))
    }

    #[inline]
    pub(super) fn set_failing(&self, node: usize, is_failing: bool) {
        // Every reply comes here, and a store would take the cache line from the other threads.
        if self.is_failing(node) != is_failing
            && let Some(node) = self.nodes.get(node).and_then(OnceLock::get)
        {
            node.is_failing.store(is_failing, Relaxed);
        }
    }

    /// Whether the calling client should ask a node for the topology. False if another client has done so recently.
    pub(super) fn claim_topology_query(&self) -> bool {
        let now_ms = u64::try_from(self.began.elapsed().as_millis()).unwrap_or(u64::MAX);
        let may_ask_ms = self.may_ask_ms.load(Relaxed);
        let next_ms = now_ms.saturating_add(ASK_EVERY_MS);
        let claim = || {
            self.may_ask_ms
                .compare_exchange(may_ask_ms, next_ms, Relaxed, Relaxed)
        };
        self.is_cluster() && now_ms >= may_ask_ms && claim().is_ok()
    }

    /// Returns the address of the cluster node with the index `node`.
    pub(super) fn peer(&self, node: usize) -> Option<&Peer> {
        Some(&self.nodes.get(node)?.get()?.peer)
    }

    /// Returns the addresses of all known cluster nodes.
    #[must_use]
    pub fn peers(&self) -> Vec<Peer> {
        let known = self.nodes.iter().map_while(OnceLock::get);
        known.map(|node| node.peer.clone()).collect()
    }

    #[inline]
    pub(super) fn count_requests(&self, node: usize, requests: u64) {
        if requests > 0
            && let Some(node) = self.nodes.get(node).and_then(OnceLock::get)
        {
            node.requests.fetch_add(requests, Relaxed);
        }
    }

    #[inline]
    pub(crate) fn count_wanted(&self, slot: u16, requests: u64) {
        if let Some(wanted) = self.wanted.get(usize::from(slot)) {
            wanted.fetch_add(requests, Relaxed);
        }
    }

    /// Returns the number of requests for keys in each slot. Redirected requests count once.
    #[must_use]
    pub fn requests_by_slot(&self) -> Vec<u64> {
        self.wanted.iter().map(|one| one.load(Relaxed)).collect()
    }

    /// Returns the number of requests sent to each cluster node, in the order of the node indices.
    #[must_use]
    pub fn requests_by_node(&self) -> Vec<u64> {
        let known = self.nodes.iter().map_while(OnceLock::get);
        known.map(|node| node.requests.load(Relaxed)).collect()
    }

    /// Returns for each hash slot the index of its master.
    #[must_use]
    pub fn owners(&self) -> Vec<u16> {
        self.owners
            .iter()
            .map(|owner| owner.load(Relaxed))
            .collect()
    }

    pub(super) fn count_moved(&self) {
        self.moved.fetch_add(1, Relaxed);
    }

    pub(super) fn count_asked(&self) {
        self.asked.fetch_add(1, Relaxed);
    }

    /// Returns the numbers of redirections and requests since the slot map was created.
    #[must_use]
    pub fn redirect_counts(&self) -> RedirectCounts {
        let known = self.nodes.iter().map_while(OnceLock::get);
        RedirectCounts {
            moved: self.moved.load(Relaxed),
            asked: self.asked.load(Relaxed),
            requests: known
                .map(|node| (node.peer.clone(), node.requests.load(Relaxed)))
                .collect(),
        }
    }
}

impl Map {
    /// Creates the map of sharded `servers`, which are in the order of `ring`.
    pub fn of_shards(servers: &[Peer], ring: Ring) -> Self {
        let map = Self::empty(Router::Sharded(Arc::new(ring)));
        for (slot, server) in (0..).zip(servers) {
            map.set_master(slot..=slot, server);
        }
        map
    }

    /// Creates the map of a master with replicas. If it is down, clients wait up to `patience` for a failover.
    pub fn of_master(master: &Peer, patience: Duration) -> Self {
        let map = Self {
            outage: MasterOutage::new(patience),
            ..Self::empty(Router::OneMaster)
        };
        map.index_of(master);
        map
    }

    /// Notes that the Sentinels at `address` name the master.
    pub fn with_sentinels(self, address: String) -> Self {
        Self {
            sentinels: Some(address),
            ..self
        }
    }

    /// Returns the number of nodes that have slots.
    pub fn master_count(&self) -> usize {
        (0..NODES_MAX).filter(|node| self.has_slots(*node)).count()
    }

    /// Returns the nodes that a client has found failing since their last reply.
    pub fn failing_peers(&self) -> Vec<Peer> {
        let known = self.nodes.iter().map_while(OnceLock::get);
        known
            .filter(|node| node.is_failing.load(Relaxed))
            .map(|node| node.peer.clone())
            .collect()
    }

    /// Whether clients take the node `peer` for the master of any slot.
    pub fn is_master(&self, peer: &Peer) -> bool {
        let mut known = self.nodes.iter().map_while(OnceLock::get);
        known
            .position(|node| node.peer == *peer)
            .is_some_and(|node| self.has_slots(node))
    }

    pub fn sentinels(&self) -> Option<&str> {
        self.sentinels.as_deref()
    }

    pub fn router(&self) -> Router {
        locked(&self.router).clone()
    }

    /// Whether the nodes are those of a Redis Cluster.
    pub fn is_cluster(&self) -> bool {
        matches!(*locked(&self.router), Router::HashSlots)
    }

    /// Returns the ring, if the client shards the servers.
    pub fn ring(&self) -> Option<Arc<Ring>> {
        match self.router() {
            Router::Sharded(ring) => Some(ring),
            Router::HashSlots | Router::OneMaster => None,
        }
    }

    /// Adds a sharded server to the ring, or removes it.
    pub fn resize(&self, resize: Resize) {
        if let Router::Sharded(ring) = &mut *locked(&self.router) {
            *ring = Arc::new(ring.with(resize.index(), resize.adds));
        }
        self.changes.fetch_add(1, Relaxed);
        if !resize.adds {
            // If the server was down, others serve its keys from now on.
            locked(&self.removals).push((resize.index().into(), Instant::now()));
        }
    }

    /// Returns the master, if there is only one and no cluster.
    pub fn master(&self) -> Option<Peer> {
        let has_one = matches!(*locked(&self.router), Router::OneMaster);
        self.peer(self.owner(0)).filter(|_| has_one).cloned()
    }

    /// Replaces the only master after a failover.
    pub fn change_master(&self, master: &Peer) {
        // Clients use the new master at once. A later time could lie after the end of their outage, and would not explain it.
        let seen = Instant::now();
        self.set_replicas([]);
        self.set_master(0..=slot::SLOTS - 1, master);
        self.outage.end();
        self.failovers.send_modify(|times| times.push(seen));
    }

    /// Returns the times at which the only master was replaced.
    pub fn failovers(&self) -> Vec<Instant> {
        self.failovers.borrow().clone()
    }

    /// Returns how long a failover of the only master may take.
    pub fn failover_time(&self) -> Duration {
        self.outage.patience()
    }

    /// Returns each replica with its master.
    pub fn replica_list(&self) -> Vec<(Peer, Peer)> {
        locked(&self.replicas).clone()
    }

    /// Assigns a range of hash slots to the node `master`. Returns `None` if there are too many nodes.
    pub fn set_master(&self, slots: RangeInclusive<u16>, master: &Peer) -> Option<()> {
        let node = self.index_of(master)?;
        slots.for_each(|slot| self.set_owner(slot, node));
        Some(())
    }

    /// Returns the index of the node `peer`, which is added to the map if it is new. `None` if there are too many
    /// nodes.
    pub fn index_of(&self, peer: &Peer) -> Option<usize> {
        let new = || Node {
            peer: peer.clone(),
            requests: AtomicU64::new(0),
            is_failing: AtomicBool::new(false),
        };
        self.nodes
            .iter()
            .position(|node| node.get_or_init(new).peer == *peer)
    }
}

impl Topology for Map {
    fn nodes_max(&self) -> usize {
        NODES_MAX
    }

    fn masters(&self) -> Vec<u16> {
        self.owners()
    }

    fn is_serving(&self, node: usize) -> bool {
        self.has_slots(node)
    }

    fn removals(&self) -> Vec<(usize, Instant)> {
        locked(&self.removals).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn learned_slot_owners_are_kept() {
        let node = |port: u16| Peer::announced("127.0.0.1", port);
        assert!(Map::new::<Peer>(&[]).is_none());
        let map = Map::new(&[(0..=99, node(1)), (100..=16_383, node(2))]).unwrap();
        assert_eq!((map.owner(99), map.owner(100)), (0, 1));
        assert_eq!(map.index_of(&node(3)), Some(2));
        map.set_owner(99, 2);
        assert_eq!((map.owner(98), map.owner(99)), (0, 2));
        assert_eq!(map.peers(), [node(1), node(2), node(3)]);
        map.set_master(0..=98, &node(2));
        assert_eq!((map.owner(98), map.owner(99)), (1, 2));
        assert!(map.claim_topology_query() && !map.claim_topology_query());
        let replicas = [(node(5), node(2)), (node(4), node(2)), (node(4), node(2))];
        map.set_replicas(replicas.clone());
        assert_eq!(map.changes(), 1);
        map.set_replicas(replicas);
        assert_eq!(map.changes(), 1, "they are the same");
        assert_eq!(map.peers().len(), 3, "only who reads from them needs them");
        assert_eq!(map.replicas(), [vec![], vec![3, 4]]);
        let before = map.redirect_counts();
        map.count_requests(1, 1);
        map.count_moved();
        let counts = map.redirect_counts().since(&before);
        assert_eq!((counts.moved, counts.asked), (1, 0));
        let requests: Vec<u64> = counts.requests.into_values().collect();
        assert_eq!(requests, [0, 1, 0, 0, 0]);
    }

    #[test]
    fn a_master_that_is_cut_off_does_not_get_its_slots_back() {
        let node = |port: u16| Peer::announced("127.0.0.1", port);
        let map = Map::new(&[(0..=99, node(1)), (100..=16_383, node(2))]).unwrap();
        let owner_after = |port| {
            map.learn(&[Shard {
                slots: 0..=99,
                master: node(port),
                replicas: Vec::new(),
            }]);
            (map.owner(0), map.has_slots(0))
        };
        map.set_failing(0, true);
        assert_eq!(owner_after(3), (2, false));
        assert_eq!(owner_after(1), (2, false));
        // The new master fails too, and the old one is promoted.
        map.set_failing(2, true);
        assert_eq!(owner_after(1), (0, true));
    }
}
