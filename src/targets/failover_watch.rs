//! Notices the failovers of a cluster, whoever causes them. The redirections that clients get cannot tell a failover from a
//! resharding, so a thread asks the cluster for its masters and replicas.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::cluster_view::ClusterView;
use super::error::start_thread;
use super::{Kind, RunningTarget, TargetError, cluster};
use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::cluster::topology::{self, Shard};
use cachebench_loadgen::server_address::Peer;
use cachebench_support::threads::locked;

/// Time between two questions to the cluster.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// At the end of a phase, up to this many nodes are asked, because the next one may be the master that has failed.
const NODES_TRIED: u32 = 5;

/// A replica has taken over the hash slots of its master.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failover {
    pub old: Peer,
    pub new: Peer,
    /// The last time at which the cluster named the old master.
    pub after: Instant,
    /// The first time at which the cluster named the new master.
    pub seen: Instant,
}

/// Watches a cluster until this value is dropped.
#[derive(Debug)]
pub struct FailoverWatch {
    /// Whether cachebench has started the cluster, so that events of the workload cause its failovers.
    pub is_local: bool,
    watcher: Arc<Mutex<Watcher>>,
    /// Dropping this sender ends the thread.
    _stop: Sender<()>,
}

#[derive(Debug)]
struct Watcher {
    map: Arc<Map>,
    view: ClusterView,
    roles: Roles,
    failovers: Vec<Failover>,
}

/// The roles of the nodes at the time `seen`.
#[derive(Debug)]
struct Roles {
    masters: Vec<Peer>,
    /// The last known master of each replica. Entries stay, because a cluster does not list every replica all the time.
    replicas: BTreeMap<Peer, Peer>,
    seen: Instant,
}

impl RunningTarget {
    /// Starts to watch for failovers. Returns `None` unless the target is a cluster with replicas. A local one is watched only
    /// `with_library`, because cachebench's own clients find the new master as soon as the cluster names it.
    pub fn watch_failovers(
        &self,
        with_library: bool,
    ) -> Result<Option<FailoverWatch>, TargetError> {
        let is_local = !matches!(self.kind, Kind::External(..));
        let is_wanted = |map: &&Arc<Map>| {
            map.is_cluster()
                && if is_local {
                    with_library
                } else {
                    !map.replica_list().is_empty()
                }
        };
        let Some(map) = self.access.cluster.as_ref().filter(is_wanted) else {
            return Ok(None);
        };
        let watcher = Arc::new(Mutex::new(Watcher {
            map: Arc::clone(map),
            view: ClusterView::of(&self.access),
            roles: Roles {
                masters: map.peers(),
                replicas: map.replica_list().into_iter().collect(),
                seen: Instant::now(),
            },
            failovers: Vec::new(),
        }));
        let ((stop, stopped), shared) = (mpsc::channel(), Arc::clone(&watcher));
        let watch = move || {
            while stopped.recv_timeout(LOOK_EVERY) == Err(RecvTimeoutError::Timeout) {
                locked(&shared).look();
            }
        };
        start_thread("failovers", watch)?;
        Ok(Some(FailoverWatch {
            is_local,
            watcher,
            _stop: stop,
        }))
    }
}

impl FailoverWatch {
    /// Returns the failovers since the last call. The cluster is asked once more, because a phase that has waited for a new master can
    /// end right after the failover.
    pub fn take(&self) -> Vec<Failover> {
        let mut watcher = locked(&self.watcher);
        for _ in 0..NODES_TRIED {
            if watcher.look() {
                break;
            }
        }
        std::mem::take(&mut watcher.failovers)
    }
}

impl Watcher {
    /// Returns whether a working node has answered.
    fn look(&mut self) -> bool {
        let told = self.view.ask(&self.map, |node, control| {
            let shards = cluster::shards(&node.peer, control)?;
            let mut replicas: Vec<_> = shards.iter().flat_map(Shard::replicas).collect();
            // CLUSTER SLOTS lacks new replicas, and servers before Redis 7.0 lack CLUSTER SHARDS.
            if let Ok(reply) = control.ask(&["CLUSTER", "SHARDS"]) {
                replicas.extend(topology::replicas(&reply, &node.peer, node.tls.is_some()));
            }
            Ok((shards, replicas))
        });
        let Some((shards, replicas)) = told else {
            return false;
        };
        self.failovers.extend(self.roles.update(&shards, replicas));
        true
    }
}

impl Roles {
    /// Notes the present `shards` and `replicas`, and returns the failovers that have led to them. A node that gets slots by a
    /// resharding was no replica of their master.
    fn update(&mut self, shards: &[Shard], replicas: Vec<(Peer, Peer)>) -> Vec<Failover> {
        let masters: Vec<Peer> = shards.iter().map(|shard| shard.master.clone()).collect();
        let (seen, mut failovers) = (Instant::now(), Vec::new());
        for shard in shards {
            if let Some(old) = self.replicas.remove(&shard.master)
                && self.masters.contains(&old)
                && !masters.contains(&old)
            {
                failovers.push(Failover {
                    old,
                    new: shard.master.clone(),
                    after: self.seen,
                    seen,
                });
            }
        }
        for Failover { old, new, .. } in &failovers {
            // The next failover may come before the cluster lists the replicas of the new master.
            let siblings = self.replicas.values_mut().filter(|master| *master == old);
            siblings.for_each(|master| master.clone_from(new));
            self.replicas.insert(old.clone(), new.clone());
        }
        self.replicas.extend(replicas);
        (self.masters, self.seen) = (masters, seen);
        failovers
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replica_that_replaces_its_master_is_a_failover() {
        let node = |port: u16| Peer::announced("127.0.0.1", port);
        let mut roles = Roles {
            masters: vec![node(1), node(2)],
            replicas: [(node(11), node(1)), (node(12), node(2))].into(),
            seen: Instant::now(),
        };
        let mut step = |masters: &[u16], replicas: &[(u16, u16)]| {
            let shards = (0..).zip(masters).map(|(slot, master)| Shard {
                slots: slot..=slot,
                master: node(*master),
                replicas: Vec::new(),
            });
            let replicas = replicas.iter().map(|(one, of)| (node(*one), node(*of)));
            let failovers = roles.update(&shards.collect::<Vec<_>>(), replicas.collect());
            let pairs = failovers.into_iter().map(|one| (one.old, one.new));
            pairs.collect::<Vec<_>>()
        };
        assert_eq!(step(&[11, 2, 11], &[]), [(node(1), node(11))]);
        assert_eq!(step(&[11, 2, 11], &[]), []);
        assert_eq!(step(&[1, 2, 1], &[]), [(node(11), node(1))]);
        // A master that has given away its last slot becomes a replica of the receiver.
        assert_eq!(step(&[3, 2, 3], &[(1, 3), (11, 3)]), []);
        // A former replica joins as an empty master, and gets the slots of its old master one by one.
        assert_eq!(step(&[3, 2, 12], &[]), []);
        assert_eq!(step(&[3, 12, 12], &[]), []);
    }
}
