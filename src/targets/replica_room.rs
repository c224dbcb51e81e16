//! Reads how much memory is free on the replicas of a master. They get all its writes, and a full one evicts keys once it is promoted, or at
//! once with `replica-ignore-maxmemory no`.

use super::admin_connection::{Control, Info};
use super::error::TargetError;
use super::{memory_limit, replication};
use cachebench_loadgen::Access;
use cachebench_loadgen::server_address::Peer;

#[derive(Debug, Default)]
pub(super) struct ReplicaRoom {
    /// The free memory of the fullest replica that has a limit.
    pub(super) free_bytes: Option<u64>,
    /// The replicas whose free memory is unknown, each with the reason.
    pub(super) left_out: Vec<(Peer, &'static str)>,
}

impl ReplicaRoom {
    /// Asks the replicas that the `info` of `master` lists.
    pub(super) fn read(master: &Access, info: &Info) -> Self {
        let online = replication::replicas(info);
        let mut room = Self::default();
        for peer in replication::replicas_in(info, |_| true) {
            if !online.contains(&peer) {
                room.left_out.push((peer, "it is still synchronizing"));
                continue;
            }
            match free_bytes(&replication::sibling(master, &peer)) {
                Ok(bytes) => room.free_bytes = room.free_bytes.into_iter().chain(bytes).min(),
                Err(why) => room.left_out.push((peer, why)),
            }
        }
        room
    }

    /// Returns the memory that a master without a limit can use until a replica is full, or 0 if no replica has a limit either.
    pub(super) fn limit_of_master(&self, info: &Info) -> u64 {
        self.free_bytes
            .map_or(0, |free| info.count("used_memory").saturating_add(free))
    }
}

/// Returns the free memory of `replica`, none if it has no limit, or the reason why that is unknown.
fn free_bytes(replica: &Access) -> Result<Option<u64>, &'static str> {
    match read_limit(replica) {
        Ok((Some(0), _)) => Ok(None),
        Ok((Some(limit), info)) if info.has_field("used_memory") => {
            Ok(Some(memory_limit::free_bytes(&info, limit)))
        }
        Ok(_) => Err("it does not report its memory or its limit"),
        Err(_) => Err("it did not answer INFO within a second"),
    }
}

fn read_limit(replica: &Access) -> Result<(Option<u64>, Info), TargetError> {
    let mut control = Control::open(replica)?.with_reply_limit(replica.timeout);
    let info = control.info()?;
    Ok((memory_limit::limit(&mut control, &info)?, info))
}
