//! Finds out whether the address of an external server is that of a cluster node, a replica or a Sentinel.

use super::error::TargetError;
use super::{cluster, external, replication, sentinel};
use cachebench_loadgen::StopFlag;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::plan::{Endpoint, Timeouts};

/// How a server that was given as a single one shares its keys with others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Topology {
    Single,
    /// The server is a replica of this master outside a cluster, and accepts no writes.
    Replica(Peer),
    /// The server is the only master of a cluster. It has all keys, but a command may only use those of one hash slot.
    OnlyMaster,
    /// Other nodes of its cluster serve some or all of the keys.
    Cluster,
}

/// Returns the number of masters in the cluster of `endpoint`.
pub fn masters(endpoint: &Endpoint, timeouts: &Timeouts) -> Result<u64, TargetError> {
    let (access, mut control, _) = external::reach(endpoint, timeouts, &StopFlag::new())?;
    Ok(cluster::masters(&access.peer, &mut control)?.len() as u64)
}

/// Asks the server at `endpoint` about its topology, without changing anything on it.
pub fn topology(
    endpoint: &Endpoint,
    timeouts: &Timeouts,
    interrupt: &StopFlag,
) -> Result<Topology, TargetError> {
    let (access, mut control, _) = external::reach(endpoint, timeouts, interrupt)?;
    let info = control.info()?;
    if [info.text("redis_mode"), info.text("server_mode")].contains(&"sentinel") {
        let names = sentinel::monitored(&info);
        let (peer, name) = (&access.peer, names.first().map_or("NAME", String::as_str));
        let scheme = if access.tls.is_some() {
            "rediss"
        } else {
            "redis"
        };
        return Err(TargetError::NotAllowed(format!(
            "{peer} is a Sentinel, which stores no keys; to use its master, write {scheme}+sentinel://{peer}/{name}"
        )));
    }
    if info.text("cluster_enabled") == "0" {
        let master = replication::master(&info).filter(|_| info.text("slave_read_only") != "0");
        return Ok(master.map_or(Topology::Single, Topology::Replica));
    }
    let is_node = info.is_cluster_node();
    match cluster::masters(&access.peer, &mut control) {
        Ok(masters) if masters.len() == 1 && info.text("role") != "slave" => {
            Ok(Topology::OnlyMaster)
        }
        Ok(_) => Ok(Topology::Cluster),
        // The run then says what this cluster or this user lacks.
        Err(TargetError::NoMasters) if is_node => Ok(Topology::Cluster),
        Err(error) if is_node && error.code() == Some("NOPERM") => Ok(Topology::Cluster),
        // A proxy may pass on the INFO of a node, but routes the commands itself.
        Err(TargetError::NoMasters | TargetError::Command { .. }) => Ok(Topology::Single),
        Err(error) => Err(error),
    }
}
