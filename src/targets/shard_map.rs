//! Makes the map with which clients find the server of a key among sharded servers.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::admin_connection::Control;
use super::error::TargetError;
use super::external;
use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::{Access, StopFlag};
use cachebench_model::plan::{
    Address, Endpoint, Event, Resize, Sharding, Timeouts, host_with_port,
};
use cachebench_traffic::ring::Ring;

/// libmemcached and twemproxy leave this port out of the name of a server.
const MEMCACHED_PORT: u16 = 11_211;

/// Connects to every server of `endpoint`. The administrative connection is that to the first.
pub(super) fn reach(
    endpoint: &Endpoint,
    sharding: Sharding,
    timeouts: &Timeouts,
    interrupt: &StopFlag,
) -> Result<(Access, Control), TargetError> {
    let mut reached = Vec::new();
    let mut by_id = BTreeMap::new();
    for server in endpoint.each_server() {
        let (access, mut control, _) = external::reach(&server, timeouts, interrupt)?;
        let id = control.info()?.text("run_id").to_owned();
        if let Some(twin) = by_id
            .insert(id.clone(), access.peer.clone())
            .filter(|_| !id.is_empty())
        {
            return Err(TargetError::NotAllowed(format!(
                "{twin} and {} are the same server; remove one of them from the address",
                access.peer
            )));
        }
        reached.push((access, control));
    }
    let peers: Vec<_> = reached
        .iter()
        .map(|(access, _)| access.peer.clone())
        .collect();
    let ring = Ring::new(sharding, endpoint.addresses().iter().map(name).collect());
    let (mut access, control) = reached.into_iter().next().ok_or(TargetError::NoMasters)?;
    access.cluster = Some(Arc::new(Map::of_shards(&peers, ring)));
    Ok((access, control))
}

/// The name from which the points of a server on a ketama ring follow.
fn name(address: &Address) -> String {
    match address {
        Address::Tcp {
            host,
            port: MEMCACHED_PORT,
        } => host.clone(),
        Address::Tcp { host, port } => format!("{host}:{port}"),
        Address::Unix(_) => host_with_port(address),
    }
}

/// Takes the servers that `events` add later out of the ring of `map`. Returns the ring at the start and after each of them.
pub(super) fn begin_without_added(map: &Map, events: &[Event]) -> Vec<Ring> {
    for server in Resize::absent_at_start(events) {
        map.resize(Resize {
            server,
            adds: false,
        });
    }
    let mut rings: Vec<Ring> = map.ring().iter().map(|ring| Ring::clone(ring)).collect();
    for resize in events.iter().filter_map(|event| event.deed.resize()) {
        let next = rings
            .last()
            .map(|ring| ring.with(resize.index(), resize.adds));
        rings.extend(next);
    }
    rings
}
