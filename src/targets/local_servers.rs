//! Starts several servers that are no cluster: servers that the client shards, or a master with replicas and Sentinels.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::admin_connection::Control;
use super::cluster_faults::{ClusterControl, layout_of};
use super::embedded::Embedded;
use super::error::{TargetError, pause};
use super::local_cluster::{LocalCluster, LocalNodes, Resume};
use super::program::Program;
use super::spawned::Spawned;
use super::spawned_cluster::{SYNC_DELAY, SpawnedNodes};
use super::{Kind, LOOKING_BYTES, MAXMEMORY, external, replication, shard_map, spawned_sentinels};
use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::{Access, StopFlag};
use cachebench_model::plan::{
    ClockKind, Directive, Plan, SENTINEL_DIRECTIVES, Servers, Sharding, Target,
};
use cachebench_support::child_process::START_LIMIT;
use cachebench_traffic::ring::Ring;
use cachebench_traffic::rng::derive;

/// Time between two checks whether the replicas have the data of their master.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// Starts servers one after another, from a program or embedded.
struct Starter<'a> {
    program: Option<&'a Program>,
    seed: u64,
    timeout: Duration,
    spawned: Vec<Spawned>,
    embedded: EmbeddedServers,
}

/// Starts the servers of `target`, whose numbers of masters and replicas are those of its servers.
pub(super) fn start(
    plan: &Plan,
    target: &Target,
    (directives, seed): (&[Directive], u64),
    interrupt: &StopFlag,
) -> Result<(Kind, Access, Control), TargetError> {
    let (servers, replicas) = target.cluster_size().unwrap_or((1, 0));
    let program = match target {
        Target::SpawnCluster { program, .. } => Some(Program::new(program, &plan.spawn_command)),
        _ => None,
    };
    let mut starter = Starter {
        program: program.as_ref(),
        seed,
        timeout: plan.timeouts.connect,
        spawned: Vec::new(),
        embedded: EmbeddedServers::default(),
    };
    // With `dir`, all servers would use the same files.
    let (for_sentinels, directives): (Vec<_>, Vec<_>) =
        (directives.iter().filter(|one| one.name != "dir").cloned())
            .partition(|one| SENTINEL_DIRECTIVES.contains(&one.name.as_str()));
    let (mut sentinels, mut monitor) = (Vec::new(), None);
    let (mut access, peers) = match plan.deployment().servers {
        Servers::Sharded(sharding) => starter.shards(plan, (servers, sharding), &directives)?,
        _ => starter.replicated(plan, replicas, &directives, interrupt)?,
    };
    if let Servers::Replicated {
        sentinels: count @ 1..,
    } = plan.deployment().servers
        && let Some(program) = starter.program
    {
        let waits = (starter.timeout, interrupt);
        let endpoint;
        (sentinels, endpoint) =
            spawned_sentinels::start(program, (count, &peers), &for_sentinels, waits)?;
        (access, _, _) = external::reach(&endpoint, &plan.timeouts_for_outages(), interrupt)?;
        monitor = Some(endpoint);
    }
    let control = match access.master() {
        Some(_) => Control::open(&access)?,
        None => Control::open(&access.alone())?,
    };
    let hand = ClusterControl {
        layout: layout_of(&access, &peers),
        sentinels: monitor,
        ..ClusterControl::of(&access)
    };
    let cluster = match starter.program {
        Some(_) => LocalCluster::of(SpawnedNodes::of(starter.spawned), hand, sentinels),
        None => LocalCluster::of(starter.embedded, hand, sentinels),
    };
    Ok((Kind::Cluster(Box::new(cluster)), access, control))
}

impl Starter<'_> {
    fn one(&mut self, directives: &[Directive]) -> Result<(Access, Control), TargetError> {
        if let Some(program) = self.program {
            let (server, control) = Spawned::start(program, directives, self.timeout)?;
            let access = server.access().clone();
            self.spawned.push(server);
            return Ok((access, control));
        }
        let seed = derive(self.seed, &[self.embedded.0.len() as u64]);
        let (server, access, control) =
            Embedded::start(ClockKind::Real, seed, directives, self.timeout)?;
        self.embedded.0.push(server);
        Ok((access, control))
    }

    /// Starts `count` servers, and those that events add later.
    fn shards(
        &mut self,
        plan: &Plan,
        (count, sharding): (u32, Sharding),
        directives: &[Directive],
    ) -> Result<(Access, Vec<Peer>), TargetError> {
        let count = plan.servers_with_added(count);
        let (mut access, _) = self.one(directives)?;
        let mut peers = vec![access.peer.clone()];
        for _ in 1..count {
            peers.push(self.one(directives)?.0.peer);
        }
        // The ports differ from run to run, and the ring must not.
        let names = (1..=count).map(|number| format!("server{number}"));
        let map = Map::of_shards(&peers, Ring::new(sharding, names.collect()));
        shard_map::begin_without_added(&map, &plan.events);
        access.cluster = Some(Arc::new(map));
        Ok((access, peers))
    }

    /// Starts a master and waits until its `replicas` have its data. The master is the first of the returned addresses.
    fn replicated(
        &mut self,
        plan: &Plan,
        replicas: u32,
        directives: &[Directive],
        interrupt: &StopFlag,
    ) -> Result<(Access, Vec<Peer>), TargetError> {
        let directive = |(name, value): (&str, String)| Directive::new(name, value);
        // A server restarts without data, so a replica must not keep the RDB file that it has got from its master.
        let common = [(SYNC_DELAY.0, "0"), ("rdb-del-sync-files", "yes")];
        let common = common.map(|(name, value)| directive((name, value.to_owned())));
        let common = [&common, directives].concat();
        let (mut access, mut control) = self.one(&common)?;
        let (host, port) = access.peer.host_and_port().unwrap_or_default();
        let mut peers = vec![access.peer.clone()];
        let mut links = Vec::new();
        for number in 1..=replicas {
            // Sentinels promote the replica with the lowest priority.
            let own = [
                ("replicaof", format!("{host} {port}")),
                ("replica-priority", number.to_string()),
            ];
            let (replica, control) =
                self.one(&[&own.map(directive), common.as_slice()].concat())?;
            peers.push(replica.peer);
            links.push(control);
        }
        let deadline = Instant::now() + START_LIMIT;
        while replication::replicas(&control.info()?).len() < links.len()
            || links.iter_mut().any(|link| {
                !link
                    .info()
                    .is_ok_and(|info| info.text("master_link_status") == "up")
            })
        {
            pause(interrupt, LOOK_AGAIN)?;
            if Instant::now() >= deadline {
                let why = format!("its replicas were not connected within {START_LIMIT:?}");
                return Err(self
                    .spawned
                    .first()
                    .map_or(TargetError::Embedded(why.clone()), |master| {
                        master.not_up(why)
                    }));
            }
        }
        let map = Map::of_master(&access.peer, plan.timeouts_for_outages().unreachable);
        map.set_replicas(
            peers
                .iter()
                .skip(1)
                .map(|replica| (replica.clone(), access.peer.clone())),
        );
        access.cluster = Some(Arc::new(map));
        Ok((access, peers))
    }
}

/// Embedded servers that know nothing of a cluster.
#[derive(Debug, Default)]
struct EmbeddedServers(Vec<Embedded>);

impl EmbeddedServers {
    fn server(&self, index: usize) -> Result<&Embedded, String> {
        self.0
            .get(index)
            .ok_or_else(|| "the target has no such server".to_owned())
    }
}

impl LocalNodes for EmbeddedServers {
    fn addresses(&self) -> Vec<SocketAddr> {
        self.0.iter().map(Embedded::address).collect()
    }

    fn kill(&mut self, index: usize) {
        if let Ok(server) = self.server(index) {
            server.switch().stop();
        }
    }

    fn restart(&mut self, index: usize) -> Result<(), String> {
        self.server(index)?.switch().start()
    }

    fn pause(&mut self, index: usize) -> Result<Resume, String> {
        self.server(index)?.pause()
    }

    fn set_partition(&mut self, _side: &[usize], _is_cut: bool) -> Result<(), String> {
        Err(
            "cachebench can cut the links only in a cluster; write `target: embedded-cluster`"
                .to_owned(),
        )
    }

    fn cpu_s(&self, index: usize) -> Option<f64> {
        self.0.get(index)?.cpu_s()
    }

    fn post_mortem(&mut self) -> Option<String> {
        None
    }
}

/// Raises the memory limit of a server, if it has one and is not down, so that the connection which looks up keys evicts none.
pub(super) fn raise_limit(server: &Access) {
    let _ = Control::open(server).and_then(|mut control| {
        match control.sampled_info()?.count(MAXMEMORY) {
            0 => Ok(()),
            limit => control.configure(MAXMEMORY, &limit.saturating_add(LOOKING_BYTES).to_string()),
        }
    });
}
