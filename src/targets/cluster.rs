//! Reads the topology of a cluster.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use super::admin_connection::{Control, Info, at_once};
use super::cluster_faults::Layout;
use super::error::TargetError;
use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::cluster::topology;
use cachebench_loadgen::cluster::topology::Shard;
use cachebench_loadgen::resp::value::Value;
use cachebench_loadgen::server_address::{Access, Peer};
use cachebench_loadgen::{LoadError, StopFlag};

/// Time between two checks whether a cluster, or a new replica, is ready.
const LOOK_AGAIN: Duration = Duration::from_millis(100);

/// Reads from a cluster which node serves which slots, and stores the result in `access`. If the cluster is not ready,
/// this function tries again until the time `patience` has passed.
pub(super) fn read_topology(
    access: &mut Access,
    control: &mut Control,
    patience: Duration,
    interrupt: &StopFlag,
) -> Result<Layout, TargetError> {
    let deadline = Instant::now() + patience;
    loop {
        let found = shards(&access.peer, control).and_then(|shards| {
            check_cluster_state(access, &shards, patience)?;
            Ok(shards)
        });
        match found {
            Ok(mut shards) => {
                add_fresh_replicas(access, control, &mut shards, patience);
                let masters = shards.iter();
                let masters = masters.map(|shard| (shard.slots.clone(), shard.master.clone()));
                let map = Map::new(&masters.collect::<Vec<_>>()).ok_or(TargetError::NoMasters)?;
                map.set_replicas(shards.iter().flat_map(Shard::replicas));
                access.cluster = Some(Arc::new(map));
                return Ok(layout(&shards));
            }
            Err(error) if !may_pass(&error) || Instant::now() >= deadline => return Err(error),
            Err(_) if interrupt.is_stopped() => return Err(LoadError::Cancelled.into()),
            Err(_) => thread::sleep(LOOK_AGAIN),
        }
    }
}

/// Whether the cluster may recover from this error without intervention, for example because it is still starting.
fn may_pass(error: &TargetError) -> bool {
    matches!(
        error,
        TargetError::NoMasters | TargetError::NotServing { .. } | TargetError::Announced { .. }
    )
}

/// Returns the masters of a cluster with their slots and replicas, as reported by the node at address `seed`.
pub(super) fn shards(seed: &Peer, control: &mut Control) -> Result<Vec<Shard>, TargetError> {
    let reply: Value = control.ask(&["CLUSTER", "SLOTS"])?;
    let shards = topology::shards(&reply, seed);
    if shards.is_empty() {
        return Err(TargetError::NoMasters);
    }
    Ok(shards)
}

/// Adds replicas that CLUSTER SLOTS does not list yet because they have not been synchronized, as in a new cluster.
/// Waits up to `patience` until these replicas are connected to their masters.
fn add_fresh_replicas(
    access: &Access,
    control: &mut Control,
    shards: &mut [Shard],
    patience: Duration,
) {
    // Servers before Redis 7.0 do not know CLUSTER SHARDS.
    let Ok(reply) = control.ask::<Value>(&["CLUSTER", "SHARDS"]) else {
        return;
    };
    let deadline = Instant::now() + patience;
    for (replica, master) in topology::replicas(&reply, &access.peer, access.tls.is_some()) {
        let lacks_it =
            |shard: &&mut Shard| shard.master == master && !shard.replicas.contains(&replica);
        let mut lacking = shards.iter_mut().filter(lacks_it).peekable();
        if lacking.peek().is_some() && is_linked(access, &replica, deadline) {
            lacking.for_each(|shard| shard.replicas.push(replica.clone()));
        }
    }
}

/// Waits until `deadline` for a replica to be connected to its master. Returns whether the replica is connected.
fn is_linked(access: &Access, replica: &Peer, deadline: Instant) -> bool {
    let node = access.at(replica.clone());
    let Ok(mut control) = Control::open(&node) else {
        return false;
    };
    loop {
        match control.info() {
            Err(_) => return false,
            // If the user may not send INFO, the replica is assumed to be connected.
            Ok(info) if matches!(info.text("master_link_status"), "up" | "") => return true,
            Ok(_) if Instant::now() >= deadline => return false,
            Ok(_) => thread::sleep(LOOK_AGAIN),
        }
    }
}

/// Returns all masters with slots, as reported by the node at address `seed`.
pub(super) fn masters(seed: &Peer, control: &mut Control) -> Result<Vec<Peer>, TargetError> {
    let shards = shards(seed, control)?;
    Ok(layout(&shards)
        .into_iter()
        .map(|(master, _)| master)
        .collect())
}

/// Returns all replicas of a cluster, each with its master, as reported by one node.
pub(super) fn replicas(
    access: &Access,
    control: &mut Control,
) -> Result<Vec<(Peer, Peer)>, TargetError> {
    let mut shards = shards(&access.peer, control)?;
    add_fresh_replicas(access, control, &mut shards, Duration::ZERO);
    Ok(shards.iter().flat_map(Shard::replicas).collect())
}

/// Checks that every master is reachable at its announced address and does not report `cluster_state:fail`. Every
/// master is asked, because each node determines this state for itself.
fn check_cluster_state(
    access: &Access,
    shards: &[Shard],
    patience: Duration,
) -> Result<(), TargetError> {
    let masters = layout(shards).into_iter().map(|(peer, _)| access.at(peer));
    let check = |master: &Access| {
        let told = match open_announced(master)?.ask::<String>(&["CLUSTER", "INFO"]) {
            // The server may not know CLUSTER INFO, or may not allow it for this user.
            Err(TargetError::Command { .. }) => return Ok(()),
            answer => Info::parse(&answer?),
        };
        if told.text("cluster_state") == "fail" {
            return Err(TargetError::NotServing {
                node: master.peer.to_string(),
                slots: told.count("cluster_slots_ok"),
                within: patience,
            });
        }
        Ok(())
    };
    at_once(&masters.collect::<Vec<_>>(), check)
        .into_iter()
        .collect()
}

/// Connects to a node at the address that the cluster announces.
pub(super) fn open_announced(node: &Access) -> Result<Control, TargetError> {
    let announced = |why| TargetError::Announced {
        node: node.peer.to_string(),
        why,
    };
    Control::open(node).map_err(|error| match error {
        TargetError::Drive(LoadError::Connect { source, .. }) => announced(source.to_string()),
        TargetError::Drive(LoadError::Slow { within, .. }) => {
            announced(format!("no answer within {within:?}"))
        }
        other => other,
    })
}

/// Returns the masters in the order of their first slots, each with its first replica.
fn layout(shards: &[Shard]) -> Layout {
    let mut layout = Layout::new();
    for Shard {
        master, replicas, ..
    } in shards
    {
        if !layout.iter().any(|(known, _)| known == master) {
            layout.push((master.clone(), replicas.first().cloned()));
        }
    }
    layout
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn masters_are_numbered_by_their_first_slots() {
        let node = |port| Peer::announced("127.0.0.1", port);
        let shard = |first, master, replicas: &[u16]| Shard {
            slots: first..=first + 99,
            master: node(master),
            replicas: replicas.iter().map(|port| node(*port)).collect(),
        };
        let shards = [
            shard(0, 7001, &[7002, 7005]),
            shard(200, 7001, &[7002, 7005]),
            shard(300, 7003, &[]),
        ];
        let expected = [(node(7001), Some(node(7002))), (node(7003), None)];
        assert_eq!(layout(&shards), expected);
    }
}
