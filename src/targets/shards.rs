//! External servers that the client shards. Each of them is checked, configured and cleaned up like a single external server.

use super::error::TargetError;
use super::shard_map::begin_without_added;
use super::{KeyNumbers, Room, RunningTarget};
use cachebench_loadgen::{Access, StopFlag};
use cachebench_model::plan::{Directive, Plan, Target};
use cachebench_model::recording::warning::Warning;
use cachebench_traffic::KeyNames;
use cachebench_traffic::ring::Ring;

/// The servers of a sharded external target.
#[derive(Debug, Default)]
pub(super) struct Shards {
    pub(super) servers: Vec<RunningTarget>,
    /// The ring at the start, and after each event that adds or removes a server.
    rings: Vec<Ring>,
}

impl Shards {
    /// Prepares each server of `target`, which the load reaches with `access`. Does nothing unless they are external and sharded.
    pub(super) fn start(
        plan: &Plan,
        (target, access): (&Target, &Access),
        directives: &[Directive],
        interrupt: &StopFlag,
    ) -> Result<Self, TargetError> {
        let map = access.cluster.as_ref().filter(|map| map.ring().is_some());
        let (Some(endpoint), Some(map)) = (target.endpoint(), map) else {
            return Ok(Self::default());
        };
        let mut shards = Self {
            servers: Vec::new(),
            rings: begin_without_added(map, &plan.events),
        };
        for server in endpoint.each_server() {
            let own = plan.on_one_server(Target::Endpoint(server));
            match RunningTarget::launch(&own, &own.target, directives, 0, interrupt) {
                Ok(server) => shards.servers.push(server),
                Err(error) => {
                    shards.servers.iter_mut().for_each(RunningTarget::refuse);
                    return Err(error);
                }
            }
        }
        Ok(shards)
    }

    /// Reduces `room`, which assumes that all servers get the same share of the keys, to what the server with the largest share allows.
    pub(super) fn usable(&self, room: Room) -> Room {
        let largest = self.rings.iter().map(Ring::largest_share).reduce(f64::max);
        let factor = largest.map_or(1.0, |share| 1.0 / (share * room.masters as f64).max(1.0));
        Room {
            free_bytes: room.free_bytes.map(|bytes| (bytes as f64 * factor) as u64),
            ..room
        }
    }
}

impl RunningTarget {
    /// Cleans up every sharded server. Each deletes only those of the written keys that a ring has given to it.
    pub(super) fn leave_shards(&mut self) -> Vec<Warning> {
        let Shards { mut servers, rings } = std::mem::take(&mut self.shards);
        if let Some(written) = self.written.take() {
            let mut by_server = vec![Vec::new(); servers.len()];
            let (names, mut name) = (KeyNames::new(&self.keys), Vec::new());
            for key in written.iter() {
                name.clear();
                names.append(key, &mut name);
                for ring in &rings {
                    let keys = by_server.get_mut(usize::from(ring.server(&name)));
                    keys.into_iter().for_each(|keys| keys.push(key));
                }
            }
            for (server, keys) in servers.iter_mut().zip(by_server) {
                server.note_written(KeyNumbers::of(&mut keys.into_iter()));
            }
        }
        servers.iter_mut().flat_map(Self::clean_up).collect()
    }
}
