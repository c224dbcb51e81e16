//! Applies cluster events, such as failovers, to the nodes of a cluster.
//!
//! Most events use the commands that an operator would send, such as CLUSTER FAILOVER. Killing, restarting, pausing and
//! isolating nodes works only for clusters that cachebench has started.

use std::sync::{Arc, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use super::admin_connection::Control;
use super::atomic_migration::Commands;
use super::error::TargetError;
use super::local_cluster::{LocalNodes, Shared};
use super::move_slots::{End, Reshard};
use super::sentinel::SentinelClient;
use super::{cluster, rebalance};
use cachebench_loadgen::Access;
use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::plan::{ClusterAction, ClusterNode, Endpoint, Resize, SlotMove};
use cachebench_support::threads::locked;

/// Time limit for moving the hash slots of an added or removed master.
const RESIZE_LIMIT: Duration = Duration::from_secs(600);

/// A function that waits for the given time, and returns false if the phase of the workload ends before that.
pub type Wait<'a> = dyn FnMut(Duration) -> bool + 'a;

/// The masters of the cluster at the start of the run, in the order of their hash slots, each with its first replica.
pub(super) type Layout = Vec<(Peer, Option<Peer>)>;

/// Returns the layout of servers outside a cluster. A master has one entry for each of its replicas. `servers` are all of them with the
/// master first, or empty for those that the map of `access` knows.
pub(super) fn layout_of(access: &Access, servers: &[Peer]) -> Layout {
    let Some(map) = &access.cluster else {
        return Layout::new();
    };
    let Some(master) = map.master() else {
        return map
            .peers()
            .into_iter()
            .map(|server| (server, None))
            .collect();
    };
    let replicas: Vec<Peer> = match servers.get(1..) {
        Some(replicas) => replicas.to_vec(),
        None => map
            .replica_list()
            .into_iter()
            .map(|(replica, _)| replica)
            .collect(),
    };
    let replicas = replicas.into_iter().map(Some).chain([None]);
    replicas.map(|replica| (master.clone(), replica)).collect()
}

/// Applies cluster events, such as failovers, to the nodes of a cluster.
#[derive(Debug, Clone)]
pub struct ClusterControl {
    /// The nodes of a cluster that cachebench has started; `None` if the cluster is external.
    pub(super) ours: Option<Shared>,
    /// Login and TLS settings for connections to the nodes.
    pub(super) access: Access,
    pub(super) layout: Layout,
    /// The authentication options of MIGRATE, with which the source node logs in to the target node.
    pub(super) login: Vec<String>,
    /// The map with which the clients find their servers.
    pub(super) map: Option<Arc<Map>>,
    /// The Sentinels that carry out failovers, if the target is no cluster.
    pub(super) sentinels: Option<Endpoint>,
}

impl ClusterControl {
    /// A control for the external servers of `access`, which knows none of them by its name yet.
    pub(super) fn of(access: &Access) -> Self {
        Self {
            ours: None,
            access: access.alone(),
            layout: Layout::new(),
            login: Vec::new(),
            map: access.cluster.clone(),
            sentinels: None,
        }
    }

    fn sharded(&self) -> Option<&Arc<Map>> {
        self.map.as_ref().filter(|map| map.ring().is_some())
    }

    /// Returns the name that workloads use for a node, such as `master 1`. `None` for a node that was added later.
    #[must_use]
    pub fn name(&self, node: &Peer) -> Option<String> {
        let mut shards = (1..).zip(&self.layout);
        shards.find_map(|(number, (master, replica))| {
            let is_replica = replica.as_ref() == Some(node);
            let role = match self.sharded() {
                Some(_) => "server",
                None if is_replica => "replica",
                None => "master",
            };
            (is_replica || master == node).then(|| format!("{role} {number}"))
        })
    }

    /// Adds or removes a server. In a cluster, all slots move even if the phase ends before, so that the next phase finds the new size.
    fn resize(&self, resize: Resize) -> Result<(), String> {
        if let Some(map) = self.sharded() {
            map.resize(resize);
            return Ok(());
        }
        let node = self.address(ClusterNode::Master(resize.server))?;
        let shards = self
            .control(node.clone())
            .and_then(|mut control| cluster::shards(&node, &mut control));
        let deadline = Instant::now() + RESIZE_LIMIT;
        let mut wait = |length| {
            thread::sleep(length);
            Instant::now() < deadline
        };
        for (from, to, slots) in rebalance::moves(
            &shards.map_err(|error| error.to_string())?,
            &node,
            resize.adds,
        ) {
            let (mut source, mut target) = (self.end(from)?, self.end(to.clone())?);
            match Commands::of(&mut source.control) {
                Some(commands) => commands.migrate(&mut source, &mut target, &slots, &mut wait)?,
                None => Reshard {
                    source,
                    target,
                    login: &self.login,
                }
                .move_by_key(&slots, &mut wait)?,
            }
            // Clients learn only of the slots that they use, but all moved keys are counted.
            self.map
                .iter()
                .for_each(|map| _ = map.set_master(slots.start..=slots.end - 1, &to));
        }
        Ok(())
    }

    fn end(&self, address: Peer) -> Result<End, String> {
        let control = self.control(address.clone());
        control
            .and_then(|control| End::new(address, control))
            .map_err(|error| error.to_string())
    }

    fn failover(&self, node: ClusterNode) -> Result<(), String> {
        let sentinels = self.sentinels.as_ref();
        if let Some(mut client) =
            sentinels.and_then(|endpoint| SentinelClient::of(endpoint, self.access.timeout))
        {
            return client.fail_over().map_err(|error| error.to_string());
        }
        let mut replica = self
            .control(self.address(node)?)
            .map_err(|error| error.to_string())?;
        replica
            .ask(&["CLUSTER", "FAILOVER"])
            .map_err(|error| error.to_string())
    }

    fn migrate(&self, plan: &SlotMove, wait: &mut Wait<'_>) -> Result<(), String> {
        let end = |node: ClusterNode| self.end(self.address(node)?);
        let (mut source, mut target) = (end(plan.from)?, end(plan.to)?);
        // SETSLOT and MIGRATE lose keys in databases other than 0. An external cluster may contain such keys, so atomic
        // slot migration is used if the cluster supports it.
        let atomic = match plan.atomic || self.ours.is_none() {
            true => Commands::of(&mut source.control),
            false => None,
        };
        match atomic {
            Some(commands) => commands.migrate(&mut source, &mut target, &plan.slots, wait),
            None if plan.atomic => Err(
                "the server has no atomic slot migration, or does not allow it for this user; use Valkey 9.0, Redis 8.4 or later, or \
                 remove `atomic: true`"
                    .to_owned(),
            ),
            None => Reshard {
                source,
                target,
                login: &self.login,
            }
            .move_by_key(&plan.slots, wait),
        }
    }

    fn control(&self, peer: Peer) -> Result<Control, TargetError> {
        Control::open(&self.access.at(peer))
    }

    fn local_nodes(&self) -> Result<MutexGuard<'_, dyn LocalNodes + 'static>, String> {
        self.ours.as_deref().map(locked).ok_or_else(|| {
            "cachebench can kill, restart, pause or partition only nodes of a cluster that it has started; remove this event, or write \
             `target: embedded-cluster`"
                .to_owned()
        })
    }

    fn address(&self, node: ClusterNode) -> Result<Peer, String> {
        let shard = |number: u32| self.layout.get((number as usize).checked_sub(1)?);
        let address = match node {
            ClusterNode::Master(number) => shard(number).map(|(master, _)| master.clone()),
            ClusterNode::Replica(number) => shard(number).and_then(|(_, replica)| replica.clone()),
        };
        address.ok_or_else(|| {
            format!(
                "the cluster had no {node} at the start of the run; name another node in `events`, such as master 1"
            )
        })
    }

    /// Returns the index of `node` in the list of the nodes that cachebench has started.
    fn index(&self, node: ClusterNode) -> Result<usize, String> {
        let address = self.address(node)?;
        let nodes = self.local_nodes()?.addresses();
        let index = nodes.iter().position(|other| Peer::Tcp(*other) == address);
        index.ok_or_else(|| {
            format!("cachebench has not started {node}; name another node in `events`")
        })
    }
}

impl ClusterControl {
    /// Applies an event, such as a failover, and returns when the event has ended.
    ///
    /// # Errors
    ///
    /// A message if a node refuses the command, does not start or does not exist.
    pub fn perform(&self, deed: &ClusterAction, wait: &mut Wait<'_>) -> Result<(), String> {
        match deed {
            ClusterAction::Kill(node) => {
                let index = self.index(*node)?;
                self.local_nodes()?.kill(index);
                Ok(())
            }
            ClusterAction::Restart(node) => {
                let index = self.index(*node)?;
                self.local_nodes()?.restart(index)
            }
            ClusterAction::Failover(node) => self.failover(*node),
            ClusterAction::Pause { node, length } => {
                let index = self.index(*node)?;
                let resume = self.local_nodes()?.pause(index)?;
                wait(*length);
                resume();
                Ok(())
            }
            ClusterAction::Partition { nodes, length } => {
                let side = nodes.iter().map(|node| self.index(*node));
                let side = side.collect::<Result<Vec<_>, _>>()?;
                self.local_nodes()?.set_partition(&side, true)?;
                wait(*length);
                self.local_nodes()?.set_partition(&side, false)
            }
            ClusterAction::MigrateSlots(slots) => self.migrate(slots, wait),
            ClusterAction::Resize(resize) => self.resize(*resize),
        }
    }
}
