//! Actions on the nodes of a cluster during a run, such as stopping a master or moving hash slots.

use std::fmt;
use std::ops::Range;
use std::slice;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The number of hash slots in a cluster.
pub const SLOTS: u16 = 16_384;

/// An action on a cluster at a given time in a phase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Event {
    /// The index of the phase in which the action starts. An action that is still in progress at the end of the phase
    /// ends with it.
    pub phase: usize,
    /// The time at which the action starts, counted from the start of the phase.
    pub at: Duration,
    /// The action, such as stopping a master.
    pub deed: ClusterAction,
}

/// An action on the nodes of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ClusterAction {
    /// Stops a node at once, as in a crash.
    Kill(ClusterNode),
    /// Starts a node again at the same address, without data.
    Restart(ClusterNode),
    /// Makes a replica the master by a coordinated failover (CLUSTER FAILOVER).
    Failover(ClusterNode),
    /// Lets a node hang, as after SIGSTOP: the node answers neither clients nor other nodes.
    Pause {
        /// The node that hangs.
        node: ClusterNode,
        /// How long the node hangs.
        length: Duration,
    },
    /// Cuts the network between some nodes and all others. Clients can still reach both sides.
    Partition {
        /// The nodes on one side of the partition.
        nodes: Vec<ClusterNode>,
        /// How long the partition lasts.
        length: Duration,
    },
    /// Moves hash slots with their keys from one master to another.
    MigrateSlots(SlotMove),
    /// Adds a server, or removes one.
    Resize(Resize),
}

/// Hash slots that move from one master to another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SlotMove {
    /// The master that owns the slots.
    pub from: ClusterNode,
    /// The master that receives the slots.
    pub to: ClusterNode,
    /// The hash slots that move. The end of the range is not included.
    pub slots: Range<u16>,
    /// Whether all slots move in one atomic migration. Otherwise they move one after another with MIGRATE, as
    /// `redis-cli --cluster reshard` does it.
    pub atomic: bool,
}

/// A node of a cluster, named by its role at the start of the run. Numbers start at 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ClusterNode {
    /// The master with this number, in the order of the hash slots.
    Master(u32),
    /// The first replica of the master with this number.
    Replica(u32),
}

/// The action that adds a server to those that have keys, or removes one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Resize {
    /// The number of the server, from 1.
    pub server: u32,
    /// Whether the server is added, and not removed.
    pub adds: bool,
}

impl Resize {
    pub fn index(self) -> u16 {
        u16::try_from(self.server.saturating_sub(1)).unwrap_or(u16::MAX)
    }

    /// The numbers of the servers that get no keys at first, because the first of `events` that concerns them adds them.
    pub fn absent_at_start(events: &[Event]) -> impl Iterator<Item = u32> {
        let mut first: Vec<Self> = events
            .iter()
            .filter_map(|event| event.deed.resize())
            .collect();
        first.sort_by_key(|one| one.server);
        first.dedup_by_key(|one| one.server);
        first
            .into_iter()
            .filter(|one| one.adds)
            .map(|one| one.server)
    }
}

impl ClusterAction {
    pub fn resize(&self) -> Option<Resize> {
        match self {
            Self::Resize(resize) => Some(*resize),
            _ => None,
        }
    }

    /// Whether the action lasts for some time, as a partition does. Other actions, such as stopping a node, are
    /// complete at once.
    #[must_use]
    pub fn has_duration(&self) -> bool {
        match self {
            Self::Kill(_) | Self::Restart(_) | Self::Failover(_) => false,
            Self::Pause { .. }
            | Self::Partition { .. }
            | Self::MigrateSlots(_)
            | Self::Resize(_) => true,
        }
    }

    /// Returns the nodes that the action stops or isolates from others.
    #[must_use]
    pub fn stopped(&self) -> &[ClusterNode] {
        match self {
            Self::Kill(node) | Self::Pause { node, .. } => slice::from_ref(node),
            Self::Partition { nodes, .. } => nodes,
            Self::Restart(_) | Self::Failover(_) | Self::MigrateSlots(_) | Self::Resize(_) => &[],
        }
    }
}

impl fmt::Display for ClusterAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill(node) => write!(f, "kill {node}"),
            Self::Restart(node) => write!(f, "restart {node}"),
            Self::Failover(node) => write!(f, "failover {node}"),
            Self::Pause { node, .. } => write!(f, "pause {node}"),
            Self::Partition { nodes, .. } => {
                let names: Vec<String> = nodes.iter().map(ClusterNode::to_string).collect();
                write!(f, "partition {}", names.join(", "))
            }
            Self::MigrateSlots(slots) => slots.fmt(f),
            Self::Resize(Resize { server, adds }) => write!(
                f,
                "{} master {server}",
                if *adds { "add" } else { "remove" }
            ),
        }
    }
}

impl fmt::Display for SlotMove {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Range { start, end } = self.slots;
        let how = if self.atomic { " at once" } else { "" };
        write!(f, "migrate slots {start}..{end} to {}{how}", self.to)
    }
}

impl fmt::Display for ClusterNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Master(number) => write!(f, "master {number}"),
            Self::Replica(number) => write!(f, "replica {number}"),
        }
    }
}
