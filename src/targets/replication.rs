//! What INFO says about a master and its replicas outside a cluster, and which of them a failover has promoted.

use std::sync::Arc;
use std::time::Duration;

use super::admin_connection::{Control, Info};
use super::error::TargetError;
use cachebench_loadgen::Access;
use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::server_address::Peer;

/// The time limit for a server that may have left the replication.
const REPLY: Duration = Duration::from_secs(1);

/// Returns the replicas that have the data of the master whose INFO is `info`.
pub fn replicas(info: &Info) -> Vec<Peer> {
    replicas_in(info, |state| state == "online")
}

pub(super) fn replicas_in(info: &Info, is_wanted: fn(&str) -> bool) -> Vec<Peer> {
    let lines = (0..).map(|number| info.text(&format!("slave{number}")));
    let replica = |line: &str| {
        let field = |name: &str| line.split(',').find_map(|field| field.strip_prefix(name));
        field("state=").filter(|state| is_wanted(state))?;
        Some(Peer::announced(
            field("ip=")?,
            field("port=")?.parse().ok()?,
        ))
    };
    lines
        .take_while(|line| !line.is_empty())
        .filter_map(replica)
        .collect()
}

/// Returns the master of the server whose INFO is `info`, if that is a replica.
pub(super) fn master(info: &Info) -> Option<Peer> {
    let port = info.text("master_port").parse().ok()?;
    (info.text("role") == "slave").then(|| Peer::announced(info.text("master_host"), port))
}

/// Returns the replicas in any state and the master of the server whose INFO is `info`.
pub(super) fn neighbours(info: &Info) -> Vec<Peer> {
    let replicas = replicas_in(info, |_| true).into_iter();
    replicas.chain(master(info)).collect()
}

/// Lets the clients of the master `access` read from its replicas.
pub(super) fn use_replicas(access: &mut Access, control: &mut Control) -> Result<(), TargetError> {
    if access.cluster.is_none() {
        let map = Map::of_master(&access.peer, Duration::ZERO);
        let replicas = replicas(&control.info()?).into_iter();
        map.set_replicas(replicas.map(|replica| (replica, access.peer.clone())));
        access.cluster = Some(Arc::new(map));
    }
    let Some(map) = access.cluster.as_ref().filter(|map| !map.is_cluster()) else {
        return Ok(());
    };
    let mut failure =
        "has no replica that is connected to it, or does not list them in INFO; add one".to_owned();
    for (peer, _) in map.replica_list() {
        match Control::open(&access.at(peer)) {
            Ok(_) => return Ok(()),
            Err(error) => {
                failure = format!(
                    "has no replica that can be used from here ({error}). Set replica-announce-ip on them"
                )
            }
        }
    }
    Err(TargetError::NotAllowed(format!(
        "the workload reads from replicas, but {} {failure}, or remove `read_from`",
        access.peer
    )))
}

/// An external master with the replicas that it had at the start of a repetition.
#[derive(Debug, Default)]
pub(super) struct ReplicaSet {
    /// The replication ID of the master. A promoted replica keeps it as its second ID.
    id: String,
    members: Vec<Peer>,
}

impl ReplicaSet {
    pub(super) fn of(access: &Access, info: &Info) -> Self {
        let mut members = replicas_in(info, |_| true);
        members.push(access.peer.clone());
        let is_master = info.text("role") == "master" && !access.is_cluster();
        Self {
            id: info.text("master_replid").to_owned(),
            members: if is_master { members } else { Vec::new() },
        }
    }

    pub(super) fn has_replicas(&self) -> bool {
        self.members.len() > 1 && !self.id.is_empty()
    }

    /// Returns a replica that the master `current`, whose INFO is `info`, has lost, and that cannot be asked whether it was promoted.
    pub(super) fn vanished(&self, current: &Access, info: &Info) -> Option<&Peer> {
        let following = replicas_in(info, |_| true);
        let has_left = |peer: &&Peer| **peer != current.peer && !following.contains(peer);
        let left = self.members.iter().filter(has_left);
        let mut left = left.filter(|_| info.text("role") == "master");
        left.find(|peer| Control::open(&sibling(current, peer)).is_err())
    }

    /// Returns the masters besides `current` that have a copy of the first master's data. `info` is that of `current`, and empty if it
    /// is down.
    pub(super) fn other_masters(&self, current: &Access, info: &Info) -> Vec<(Peer, Control)> {
        let mut left = self.members.clone();
        left.extend(master(info).filter(|master| !self.members.contains(master)));
        let following = replicas_in(info, |_| true);
        left.retain(|peer| {
            *peer != current.peer && (info.text("role") != "master" || !following.contains(peer))
        });
        // A host name may have moved to the new master, which is then the current server under another address.
        let is_current = |other: &Info| {
            info.has_field("run_id")
                && ["run_id", "process_id", "tcp_port"]
                    .iter()
                    .all(|name| other.text(name) == info.text(name))
        };
        let promoted = |peer: Peer| {
            let mut control = Control::open(&sibling(current, &peer)).ok()?;
            let info = control.info().ok()?;
            let has_copy = [info.text("master_replid"), info.text("master_replid2")]
                .contains(&self.id.as_str());
            (info.text("role") == "master" && has_copy && !is_current(&info))
                .then_some((peer, control))
        };
        left.into_iter().filter_map(promoted).collect()
    }
}

/// Returns the settings for a connection to `peer`, which has the login of `server`.
pub(super) fn sibling(server: &Access, peer: &Peer) -> Access {
    Access {
        peer: peer.clone(),
        timeout: server.timeout.min(REPLY),
        ..server.alone()
    }
}
