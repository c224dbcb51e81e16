//! What all clusters have in common that cachebench starts: their nodes can be killed, restarted and paused.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::admin_connection::Control;
use super::cluster::read_topology;
use super::cluster_faults::ClusterControl;
use super::error::{TargetError, pause};
use super::rebalance::wait_until_met;
use super::spawned::Spawned;
use cachebench_loadgen::{Access, StopFlag};
use cachebench_support::system::ProcessTree;
use cachebench_support::threads::locked;

/// Time between two queries for the topology.
const LOOK_AGAIN: Duration = Duration::from_millis(100);

/// A function that lets a paused node run again.
pub(super) type Resume = Box<dyn FnOnce()>;

/// The nodes of a cluster that cachebench has started. Each node is named by its index in [`Self::addresses`].
pub(super) trait LocalNodes: Debug + Send {
    /// Returns the addresses on which the nodes accept clients.
    fn addresses(&self) -> Vec<SocketAddr>;

    /// Stops a node without saving, as in a crash.
    fn kill(&mut self, index: usize);

    /// Starts a node again with its old ports and nodes.conf.
    fn restart(&mut self, index: usize) -> Result<(), String>;

    /// Pauses a node. The node stays paused until the returned function is called, which needs no lock on the cluster.
    fn pause(&mut self, index: usize) -> Result<Resume, String>;

    /// Cuts the network links between the nodes in `side` and all other nodes, or restores them if `is_cut` is false.
    fn set_partition(&mut self, side: &[usize], is_cut: bool) -> Result<(), String>;

    /// Returns the CPU time that a node has used since its last start, in seconds. `None` if the node is down.
    fn cpu_s(&self, index: usize) -> Option<f64>;

    /// Returns the processes of each node. Embedded nodes have none.
    fn processes(&self) -> Vec<ProcessTree> {
        Vec::new()
    }

    /// Returns how nodes have ended that no event has killed, with the last lines of their logs. `None` if there are no
    /// such nodes.
    fn post_mortem(&mut self) -> Option<String>;
}

/// A cluster that cachebench has started, shared between the server under test and the threads that apply events.
pub(super) type Shared = Arc<Mutex<dyn LocalNodes>>;

/// A cluster that cachebench has started. Its nodes stop when this value is dropped.
#[derive(Debug)]
pub(super) struct LocalCluster {
    nodes: Shared,
    control: ClusterControl,
    _sentinels: Vec<Spawned>,
}

impl LocalCluster {
    /// Gives `control` the `nodes` that it may kill, restart and pause.
    pub(super) fn of(
        nodes: impl LocalNodes + 'static,
        control: ClusterControl,
        sentinels: Vec<Spawned>,
    ) -> Self {
        let nodes: Shared = Arc::new(Mutex::new(nodes));
        Self {
            control: ClusterControl {
                ours: Some(Arc::clone(&nodes)),
                ..control
            },
            nodes,
            _sentinels: sentinels,
        }
    }

    /// Connects to a cluster whose nodes have just been started. The last `spares` of them are masters without slots, which events add.
    pub(super) fn connect(
        (nodes, spares): (impl LocalNodes + 'static, usize),
        timeout: Duration,
        interrupt: &StopFlag,
    ) -> Result<(Self, Access, Control), TargetError> {
        let addresses = nodes.addresses();
        let first = addresses.first().ok_or(TargetError::NoMasters)?;
        let mut access = Access::plain(*first, timeout);
        let mut control = Control::open(&access)?;
        let mut layout = read_topology(&mut access, &mut control, timeout, interrupt)?;
        // A node may need some time until it reports to which master a replica belongs.
        let has_replicas = addresses.len() > layout.len() + spares;
        let deadline = Instant::now() + timeout;
        while has_replicas
            && layout.iter().any(|(_, replica)| replica.is_none())
            && Instant::now() < deadline
        {
            pause(interrupt, LOOK_AGAIN)?;
            layout = read_topology(&mut access, &mut control, timeout, interrupt)?;
        }
        if let Some(map) = access.cluster.as_ref().filter(|_| spares > 0) {
            let all: Vec<_> = addresses
                .iter()
                .map(|address| Access::plain(*address, timeout))
                .collect();
            wait_until_met(&all, interrupt)?;
            for spare in all.into_iter().skip(addresses.len() - spares) {
                map.index_of(&spare.peer);
                layout.push((spare.peer, None));
            }
        }
        let hand = ClusterControl {
            layout,
            ..ClusterControl::of(&access)
        };
        Ok((Self::of(nodes, hand, Vec::new()), access, control))
    }

    /// Returns the CPU time of each running node in seconds, by address.
    pub(super) fn cpu_s_by_node(&self) -> BTreeMap<String, f64> {
        let nodes = locked(&self.nodes);
        let addresses = nodes.addresses().into_iter().enumerate();
        addresses
            .filter_map(|(index, address)| Some((address.to_string(), nodes.cpu_s(index)?)))
            .collect()
    }

    pub(super) fn cluster_control(&self) -> ClusterControl {
        self.control.clone()
    }

    pub(super) fn processes(&self) -> Vec<ProcessTree> {
        locked(&self.nodes).processes()
    }

    pub(super) fn post_mortem(&self) -> Option<String> {
        locked(&self.nodes).post_mortem()
    }
}
