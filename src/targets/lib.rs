//! Starts, configures, observes and cleans up the servers under test. The load itself does not pass through this
//! module.
//!
//! The embedded server and spawned programs are started anew for every repetition. On an external server, only the keys
//! of the run are deleted, see [`external`].

mod admin_connection;
mod atomic_migration;
mod attach;
pub mod cache_states;
pub mod calibrate_maxmemory;
mod changed_server;
mod clean_up;
mod cluster;
mod cluster_faults;
mod cluster_view;
mod config_file;
mod cpu_times;
mod delete_keys;
pub mod detect_cluster;
mod embedded;
mod embedded_cluster;
mod error;
mod existing_keys;
pub mod external;
mod failover_watch;
mod fill;
mod flush;
mod flush_warning;
mod free_memory;
mod free_port;
mod guard;
mod held_leases;
mod hidden_figures;
mod info_sampler;
mod key_events;
mod key_list;
mod key_polls;
mod killed_run;
pub mod latency_monitor;
mod lease;
mod local_cluster;
mod local_servers;
mod local_socket;
pub mod login;
pub mod measure_keys;
mod meeting_server;
pub mod memcached;
mod memory_limit;
pub mod memory_overhead;
mod missing_policies;
mod move_slots;
mod other_keys;
pub mod polls;
mod probe_keys;
mod program;
mod rebalance;
mod removals;
mod replica_lag;
mod replica_room;
mod replicas;
pub mod replication;
mod restore_config;
pub mod round_trip;
mod sentinel;
mod shard_map;
mod shards;
pub mod slowlog;
pub mod snapshot;
mod spawned;
mod spawned_cluster;
mod spawned_sentinels;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

pub use admin_connection::{Control, Info};

pub use cachebench_loadgen::key_numbers::KeyNumbers;
pub use cluster_faults::{ClusterControl, Wait};
pub use embedded::ServerSwitch;
pub use embedded::SharedCore;
pub use embedded::directive_support;
pub use error::TargetError;
pub use failover_watch::{Failover, FailoverWatch};
pub use flush_warning::flush_warning;
pub use free_memory::Room;
pub use free_memory::{Shared, Sharing};
pub use guard::output_buffer::BufferAllowance;
pub use guard::{ADMINISTRATION_BYTES, Demand, FULL_BYTES};
pub use info_sampler::{Polled, Sampled};
pub use info_sampler::{Watch, Watched};
pub use key_events::ObservedSince;
pub use key_list::KeyList;
pub use key_polls::KeyPolls;
pub use lease::Reservation;
pub use lease::reserve;
pub use local_socket::LocalSocket;
pub use meeting_server::LocalMeetingServer;
pub use memory_limit::usable_limit;
pub use missing_policies::{is_common_policy, missing_policies};
pub use removals::Removals;
pub use replica_lag::ReplicaLag;
pub use restore_config::restore_all;
pub use restore_config::take_unrestored;
pub use spawned::take_unstopped;

use cachebench_loadgen::cluster::RedirectCounts;
use cachebench_loadgen::{Access, Limits, StopFlag, VirtualTime};
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::{
    Capacity, ClockKind, Directive, Endpoint, KeySpace, MEMORY_LIKE, Plan, Servers, Target,
};
use cachebench_model::recording::records::Server;
use cachebench_model::server_memory::ServerMemory;
use cachebench_support::system::{CpuQuota, ProcessTree};
use cachebench_workload::eviction::default_server;
use cachebench_workload::permission::{GivenIn, leaves_server_as_it_is, refusal_message};
pub use cpu_times::CpuTimes;
use delete_keys::Clearing;
use embedded::Embedded;
use embedded_cluster::EmbeddedNodes;
use external::ExternalServer;
use guard::Guard;
use info_sampler::Resident;
use local_cluster::LocalCluster;
use other_keys::Own;
use program::Program;
use replicas::ReplicaUpdater;
use replication::ReplicaSet;
use shards::Shards;
use spawned::Spawned;
use spawned_cluster::SpawnedNodes;

/// Directives that influence the evictions or the speed of a cache. Their values are stored in the recording.
const DIRECTIVES: [&str; 16] = [
    "maxmemory",
    "maxmemory-policy",
    "maxmemory-samples",
    "maxmemory-eviction-tenacity",
    "maxmemory-clients",
    "lfu-log-factor",
    "lfu-decay-time",
    "lru-clock-resolution",
    "hz",
    "dynamic-hz",
    "activedefrag",
    "active-expire-effort",
    "lazyfree-lazy-eviction",
    "io-threads",
    "appendonly",
    "save",
];

/// The directive that limits the server's memory.
const MAXMEMORY: &str = "maxmemory";
/// Upper bound in bytes for the buffers of the connection that looks up keys after a run.
const LOOKING_BYTES: u64 = 64 << 20;
/// The default value of `maxclients` in Redis.
const DEFAULT_MAXCLIENTS: u64 = 10_000;
/// Maximum number of administrative connections to a server.
const CONTROL_CLIENTS: u64 = 16;

/// A running server under test.
#[derive(Debug)]
pub struct RunningTarget {
    kind: Kind,
    control: Control,
    access: Access,
    limits: Limits,
    keys: KeySpace,
    /// Whether the run's keys have already been deleted from an external server, and its directives restored.
    has_left: bool,
    /// The keys that were written since the start; `None` if any key of the workload may have been.
    written: Option<KeyNumbers>,
    /// Updates the list of a cluster's replicas, if a phase reads from replicas.
    _replica_updater: Option<ReplicaUpdater>,
    /// Each server as a target of its own, if the client shards external servers.
    shards: Shards,
    /// The replicas of an external master, on which a failover would leave the keys of the run.
    replica_set: ReplicaSet,
    guard: Option<Guard>,
    /// Whether the run was refused before its first request, so that it deletes nothing.
    is_refused: bool,
    /// Whether an external server had a memory limit, or hid it, when it was last asked.
    may_have_limit: bool,
    /// The pages of a running memcached at the start.
    pages: Option<memcached::pages::Pages>,
    socket: Option<LocalSocket>,
    is_spawned: bool,
    /// See [`RunningTarget::find_quotas`].
    quotas: Vec<CpuQuota>,
}

#[derive(Debug)]
enum Kind {
    Embedded(Box<Embedded>),
    Cluster(Box<LocalCluster>),
    Spawned(Box<Spawned>),
    External(Box<ExternalServer>, Clearing),
}

impl Kind {
    /// Starts a cluster, with further masters without slots if events add some.
    fn cluster(
        plan: &Plan,
        target: &Target,
        directives: &[Directive],
        interrupt: &StopFlag,
    ) -> Result<(Self, Access, Control), TargetError> {
        let (masters, replicas) = target.cluster_size().unwrap_or_default();
        let (spares, timeout) = (
            (plan.servers_with_added(masters) - masters) as usize,
            plan.timeouts.connect,
        );
        let mut directives = directives.to_vec();
        if plan
            .events
            .iter()
            .any(|event| event.deed.resize().is_some())
        {
            // Otherwise a master becomes a replica when its last slot leaves.
            let (name, value) = (
                "cluster-allow-replica-migration".to_owned(),
                "no".to_owned(),
            );
            directives.push(Directive { name, value });
        }
        let size = (masters, replicas, spares);
        let (cluster, access, control) = match target {
            Target::SpawnCluster { program, .. } => {
                let program = Program::new(program, &plan.spawn_command);
                let nodes = SpawnedNodes::start(&program, size, &directives, timeout, interrupt)?;
                LocalCluster::connect((nodes, spares), timeout, interrupt)?
            }
            _ => LocalCluster::connect(
                (EmbeddedNodes::start(size, &directives)?, spares),
                timeout,
                interrupt,
            )?,
        };
        Ok((Self::Cluster(Box::new(cluster)), access, control))
    }
}

/// Returns messages about all keys and changed directives that would remain on external servers if this process ended
/// now. Does not contact any server.
#[must_use]
pub fn left_behind() -> Vec<String> {
    let mut left = restore_config::left_behind();
    left.extend(lease::left_behind());
    left
}

/// Checks that the workload gives the target the permissions that the plan needs, such as for FLUSHDB.
///
/// # Errors
///
/// [`TargetError::NotAllowed`] if a permission is missing. The message says how to give it.
pub fn permit(plan: &Plan) -> Result<(), TargetError> {
    refusal_message(plan, GivenIn::Workload).map_or(Ok(()), |why| Err(TargetError::NotAllowed(why)))
}

/// Returns the name of the target that is stored in the recording. It contains no password.
#[must_use]
pub fn name(target: &Target) -> String {
    target.name()
}

/// Whether the embedded server of `plan` counts memory as a real one does.
pub fn has_memory_like(plan: &Plan) -> bool {
    match plan.directive(MEMORY_LIKE) {
        Some(server) => server != "none",
        None => default_server(plan) != ServerMemory::Embedded,
    }
}

impl RunningTarget {
    fn prepare(
        &mut self,
        plan: &Plan,
        target: &Target,
        directives: &[Directive],
        interrupt: &StopFlag,
    ) -> Result<(), TargetError> {
        if leaves_server_as_it_is(plan) {
            return self.set_up_for_reading(plan, target);
        }
        if let Target::Endpoint(endpoint) = target {
            (self.set_up_endpoint(plan, endpoint, directives, interrupt))
                .inspect_err(|_| self.refuse())?;
        }
        if matches!(plan.capacity, Capacity::Keys(_))
            && !target.is_embedded()
            && !plan.is_on_memcached()
        {
            memory_overhead::allocate_histograms(&mut self.control, &filler_key(plan))?;
        }
        Ok(())
    }

    /// Deletes the keys of earlier runs from an external server and sets `directives`. The directives are changed only
    /// after all checks have succeeded.
    fn set_up_endpoint(
        &mut self,
        plan: &Plan,
        endpoint: &Endpoint,
        directives: &[Directive],
        interrupt: &StopFlag,
    ) -> Result<(), TargetError> {
        if let Kind::External(_, clearing) = &self.kind {
            if let Some(loss) = lease::loss(&self.access, &clearing.lease) {
                return Err(TargetError::NotAllowed(loss));
            }
            external::check_one_server(&mut self.control, &self.access, endpoint, &clearing.lease)?;
        }
        external::check_config(&mut self.control, endpoint, plan)?;
        external::check_maxclients(&mut self.control, endpoint, plan.max_clients())?;
        external::check_module_commands(&mut self.control, endpoint, plan)?;
        external::check_new_limit((&self.access, &mut self.control), endpoint, plan)?;
        self.replica_set = ReplicaSet::of(&self.access, &self.control.info()?);
        self.note_pages();
        self.clear_before_run(plan, interrupt)?;
        self.return_pages();
        if matches!(plan.capacity, Capacity::Keys(_)) {
            self.idle_memory_info()?;
            memory_overhead::fill_backlog(&mut self.control, &filler_key(plan))?;
        }
        for directive in directives {
            restore_config::change(&self.access, &mut self.control, directive)?;
        }
        Ok(())
    }

    /// Returns a target that is not prepared, and that is not cleaned up when it is dropped.
    fn new(plan: &Plan, kind: Kind, access: Access, control: Control) -> Self {
        Self {
            kind,
            control,
            access,
            limits: Limits::of(&plan.timeouts),
            keys: plan.keys.clone(),
            has_left: true,
            written: None,
            _replica_updater: None,
            shards: Shards::default(),
            replica_set: ReplicaSet::default(),
            guard: None,
            is_refused: false,
            may_have_limit: false,
            pages: None,
            socket: None,
            is_spawned: false,
            quotas: Vec::new(),
        }
    }

    fn embedded(&self) -> Option<&Embedded> {
        match &self.kind {
            Kind::Embedded(server) => Some(server),
            Kind::Cluster(_) | Kind::Spawned(_) | Kind::External(..) => None,
        }
    }

    /// Returns the address and login settings for the connections of the load.
    #[must_use]
    pub fn access(&self) -> &Access {
        &self.access
    }

    /// Returns the connection for INFO, CONFIG and other administrative commands.
    pub fn control(&mut self) -> &mut Control {
        &mut self.control
    }

    /// Whether the server has a virtual clock.
    #[must_use]
    pub fn has_virtual_clock(&self) -> bool {
        matches!(&self.kind, Kind::Embedded(server) if server.clock() == ClockKind::Virtual)
    }

    /// Returns the server's uptime on its virtual clock. `None` for a real clock.
    #[must_use]
    pub fn virtual_age(&self) -> Option<Duration> {
        self.embedded()?.virtual_age()
    }

    /// Advances the server's virtual clock by `length`. Returns false if the server uses the real clock, so that the
    /// caller must wait.
    pub fn advance(&mut self, length: Duration) -> bool {
        self.embedded().is_some_and(|server| server.advance(length))
    }

    /// Returns the server's CPU time in seconds, if it is known.
    pub fn cpu_s(&mut self) -> Option<f64> {
        self.cpu_times().total_s()
    }

    /// Returns the CPU time of each node by address, if the target is a cluster that cachebench has started. Empty for
    /// other targets.
    #[must_use]
    pub fn node_cpu_s(&self) -> BTreeMap<String, f64> {
        match &self.kind {
            Kind::Cluster(nodes) => nodes.cpu_s_by_node(),
            Kind::Embedded(_) | Kind::Spawned(_) | Kind::External(..) => BTreeMap::new(),
        }
    }

    /// Returns a handle that applies cluster events, such as failovers. `None` for a single server.
    #[must_use]
    pub fn cluster_control(&self) -> Option<ClusterControl> {
        match &self.kind {
            Kind::Cluster(nodes) => Some(nodes.cluster_control()),
            Kind::External(lent, _) => lent.cluster_control(),
            Kind::Embedded(_) | Kind::Spawned(_) => None,
        }
    }

    /// Returns a handle that stops and starts the embedded server. `None` for other servers.
    #[must_use]
    pub fn server_switch(&self) -> Option<ServerSwitch> {
        self.embedded().map(Embedded::switch)
    }

    /// Returns the number of redirections that the clients of a cluster have received. `None` for a single server.
    #[must_use]
    pub fn redirect_counts(&self) -> Option<RedirectCounts> {
        self.access
            .cluster
            .as_ref()
            .map(|map| map.redirect_counts())
    }

    /// Waits a short time until all connections of the load are closed, and returns INFO. Otherwise their buffers would
    /// count as used memory.
    ///
    /// # Errors
    ///
    /// When the server does not reply.
    fn idle_memory_info(&mut self) -> Result<Info, TargetError> {
        self.memory_info_with_clients(1)
    }

    /// Like [`Self::idle_memory_info`], while this number of connections stays open.
    fn memory_info_with_clients(&mut self, clients: u64) -> Result<Info, TargetError> {
        let deadline = Instant::now() + self.limits.drain;
        loop {
            let info = self.control.info()?;
            let alone = info.count("connected_clients") <= clients;
            let is_shared = matches!(self.kind, Kind::External(..) | Kind::Cluster(_));
            // Some servers free the memory of deleted keys in the background, so this function waits until no key is
            // pending.
            let is_freed = info.count("lazyfree_pending_objects") == 0;
            if (alone || is_shared) && is_freed || Instant::now() > deadline {
                return Ok(info);
            }
        }
    }

    /// Returns the server's `maxmemory` in bytes: 0 if there is no limit, `None` if the server does not report it.
    ///
    /// # Errors
    ///
    /// When the server does not reply.
    pub fn maxmemory(&mut self) -> Result<Option<u64>, TargetError> {
        let info = self.control.sampled_info()?;
        if matches!(self.kind, Kind::External(..)) {
            let limit = memory_limit::limit(&mut self.control, &info)?;
            self.may_have_limit = limit != Some(0);
            return Ok(limit);
        }
        if info.has_field("maxmemory") {
            return Ok(Some(info.count("maxmemory")));
        }
        // Some servers report `maxmemory` in CONFIG GET, but not in INFO.
        let told = match self.control.configuration("maxmemory") {
            Err(TargetError::Command { .. }) => return Ok(None),
            answer => answer?,
        };
        Ok(told.get("maxmemory").and_then(|text| text.parse().ok()))
    }

    /// Returns a message for the user if the server does not report its memory and evictions in INFO.
    ///
    /// # Errors
    ///
    /// When the server does not reply.
    pub fn missing_data(&mut self) -> Result<Option<String>, TargetError> {
        let info = self.control.sampled_info()?;
        if info.reports_memory() {
            let note = "the server is no process of the spawned command, so its CPU time and resident memory are those that it reports itself";
            return Ok((self.is_spawned && self.processes().is_empty()).then(|| note.to_owned()));
        }
        if self.access.wire().is_memcached() {
            return Ok(Some(memcached::WITHOUT_STATS.to_owned()));
        }
        let missing = if info == Info::default() {
            "does not answer INFO"
        } else {
            "does not report its memory and evictions in INFO"
        };
        let figures = if self.processes().is_empty() {
            "memory, evictions, expired keys and CPU time"
        } else {
            "memory, evictions and expired keys"
        };
        Ok(Some(format!(
            "the server {missing}: {figures} of the server are missing in the results. If you need \
             them, use another server, or allow this user to send INFO"
        )))
    }

    /// Returns INFO of the server, or of each cluster node that answers.
    pub fn info_by_node(&mut self) -> Vec<Info> {
        let ask = |node: &Access| Control::open(node).ok()?.info().ok();
        match self.access.cluster {
            None => self.control.info().into_iter().collect(),
            Some(_) => admin_connection::at_once(&self.access.nodes(), ask)
                .into_iter()
                .flatten()
                .collect(),
        }
    }

    /// Returns the free memory of an external server that has a memory limit and contains keys that cachebench has not
    /// written. `None` for any other server. Keys in the database `given_up`, which the run may empty, do not count.
    /// Call this before the run writes anything.
    ///
    /// # Errors
    ///
    /// When the server does not reply.
    pub fn room(&mut self, given_up: Option<u32>) -> Result<Option<Room>, TargetError> {
        match self.kind {
            Kind::External(..) => {
                let own = given_up.map_or(Own::Nothing, Own::Database);
                let room = Sharing::look(&self.access, &own, false)?.room();
                Ok(room.map(|room| self.shards.usable(room)))
            }
            Kind::Embedded(_) | Kind::Cluster(_) | Kind::Spawned(_) => Ok(None),
        }
    }

    /// Whether the workload may find existing keys, because a server started by cachebench has loaded a snapshot. On
    /// external servers, earlier keys of the workload have been deleted.
    pub fn may_have_keys(&mut self) -> bool {
        // A run that only reads has nothing to clean up, so it has left from the start.
        let is_cleared = matches!(&self.kind, Kind::External(_, clearing) if clearing.when == CleanUp::Always)
            && !self.has_left;
        !is_cleared && self.control.info().is_ok_and(|info| info.keys() > 0)
    }

    /// Starts an INFO sampler for a run of at least `length_min`. The times of samples are relative to `origin`.
    ///
    /// # Errors
    ///
    /// When the server cannot be reached.
    pub fn watch(&self, origin: Instant, length_min: Duration) -> Result<Watch, TargetError> {
        self.watch_with(origin, length_min, false)
    }

    /// Returns how the server ended, such as its exit status, if cachebench started it and it has ended unexpectedly.
    pub fn post_mortem(&mut self) -> Option<String> {
        match &mut self.kind {
            Kind::Spawned(server) => server.post_mortem(),
            Kind::Embedded(server) => server.post_mortem(),
            Kind::Cluster(nodes) => nodes.post_mortem(),
            Kind::External(..) => None,
        }
    }

    /// Returns how nodes of a cluster have ended, if cachebench started them and no event has killed them. The load may
    /// continue without them.
    pub fn lost_nodes(&self) -> Option<String> {
        match &self.kind {
            Kind::Cluster(nodes) => nodes.post_mortem(),
            Kind::Embedded(_) | Kind::Spawned(_) | Kind::External(..) => None,
        }
    }

    /// Raises a memory limit set by this run before keys are looked up. Otherwise the buffers of the connection for the
    /// lookup could cause evictions. Returns whether all servers have room for them now.
    fn raise_limit_for_lookup(&mut self) -> Result<bool, TargetError> {
        if self.has_limit_of_owner() {
            return Ok(false);
        }
        let is_ours = match &self.kind {
            Kind::Embedded(_) | Kind::Spawned(_) => true,
            Kind::Cluster(_) if self.access.is_cluster() => return Ok(false),
            Kind::Cluster(_) => {
                self.access
                    .nodes()
                    .iter()
                    .for_each(local_servers::raise_limit);
                return Ok(true);
            }
            Kind::External(..) if !self.shards.servers.is_empty() => {
                let mut servers = self.shards.servers.iter_mut();
                return servers.try_fold(true, |have_room, server| {
                    Ok(server.raise_limit_for_lookup()? && have_room)
                });
            }
            // The master after a failover has its own limit.
            Kind::External(..)
                if self
                    .access
                    .master()
                    .is_some_and(|master| master != self.access.peer) =>
            {
                return Ok(false);
            }
            Kind::External(..) => restore_config::has_changed(&self.access, MAXMEMORY),
        };
        // In memcached, connection buffers do not count against the memory limit, so connections evict nothing.
        if self.access.wire().is_memcached() {
            return Ok(true);
        }
        let limit = match self.maxmemory()? {
            Some(0) => return Ok(true),
            Some(limit) if is_ours => limit,
            _ => return Ok(false),
        };
        let more = Directive::new(MAXMEMORY, limit.saturating_add(LOOKING_BYTES).to_string());
        match self.kind {
            Kind::External(..) => restore_config::change(&self.access, &mut self.control, &more)?,
            _ => self.control.configure(&more.name, &more.value)?,
        }
        Ok(true)
    }

    fn configuration(&mut self) -> Result<BTreeMap<String, String>, TargetError> {
        if self.access.wire().is_memcached() {
            return Ok(memcached::configuration(&self.control.info()?));
        }
        let mut all = match self.control.configuration("*") {
            // Some hosted servers do not allow CONFIG GET.
            Err(TargetError::Command { .. }) => BTreeMap::new(),
            answer => answer?,
        };
        // The embedded server shows this directive only if it is asked by name.
        let mut like = match all.contains_key("lru-clock-resolution") {
            true => self.control.configuration(MEMORY_LIKE)?,
            false => BTreeMap::new(),
        };
        like.retain(|_, server| server != "none");
        all.retain(|name, _| DIRECTIVES.contains(&name.as_str()));
        all.append(&mut like);
        if !all.contains_key("maxmemory-policy") {
            all.extend(
                self.policy()?
                    .map(|policy| ("maxmemory-policy".to_owned(), policy)),
            );
        }
        Ok(all)
    }
}

impl RunningTarget {
    /// Starts the plan's `target` with `directives`, or clears and configures an external server. The random choices of
    /// the embedded server depend on `seed`.
    ///
    /// # Errors
    ///
    /// When the server does not start, cannot be reached or rejects a command.
    pub fn launch(
        plan: &Plan,
        target: &Target,
        directives: &[Directive],
        seed: u64,
        interrupt: &StopFlag,
    ) -> Result<RunningTarget, TargetError> {
        let timeout = plan.timeouts.connect;
        let mut defaults: Vec<Directive> = room_for_clients(plan).collect();
        let server = default_server(plan);
        if target.is_embedded() && server != ServerMemory::Embedded {
            defaults.push(Directive::new(MEMORY_LIKE, server.name()));
        }
        let directives = match target {
            Target::Endpoint(_) => directives.to_vec(),
            _ => [&defaults, directives].concat(),
        };
        let directives = directives.as_slice();
        let (kind, mut access, mut control) = match target {
            Target::Embedded { clock } => {
                let (server, access, control) = Embedded::start(*clock, seed, directives, timeout)?;
                (Kind::Embedded(Box::new(server)), access.ours(), control)
            }
            Target::EmbeddedCluster { .. } | Target::SpawnCluster { .. } => {
                match plan.deployment().servers {
                    Servers::Plain => Kind::cluster(plan, target, directives, interrupt)?,
                    _ => local_servers::start(plan, target, (directives, seed), interrupt)?,
                }
            }
            Target::Spawn { program } => {
                let program = Program::new(program, &plan.spawn_command);
                let password = plan.spawns_with_password.then(spawned::password);
                let directives = [directives, password.as_slice()].concat();
                let (server, control) = Spawned::start(&program, &directives, timeout)?;
                let access = server.access().clone().ours();
                (Kind::Spawned(Box::new(server)), access, control)
            }
            Target::Endpoint(endpoint) => {
                let timeouts = plan.timeouts_for_outages();
                let (lent, control) = ExternalServer::take(endpoint, &timeouts, interrupt)?;
                let access = lent.access().clone();
                let kind = Kind::External(Box::new(lent), Clearing::of(plan, endpoint));
                (kind, access, control)
            }
        };
        let mut lookout = None;
        if plan.reads_from_replicas() {
            replication::use_replicas(&mut access, &mut control)?;
            lookout = ReplicaUpdater::start(&access)?;
        }
        let shards = Shards::start(plan, (target, &access), directives, interrupt)?;
        let mut running = Self::new(plan, kind, access, control);
        running.has_left = plan.is_on_replica || !shards.servers.is_empty();
        running._replica_updater = lookout;
        running.shards = shards;
        running.is_spawned = target.is_spawned();
        if !running.has_left {
            running.prepare(plan, target, directives, interrupt)?;
        }
        Ok(running)
    }

    /// Returns the name, version and configuration of the server for the recording.
    ///
    /// # Errors
    ///
    /// When the server does not reply.
    pub fn identify(&mut self, target: &Target) -> Result<Server, TargetError> {
        let info = self.control.info()?;
        let (name, version) = product(&info);
        let clock = if self.has_virtual_clock() {
            ClockKind::Virtual.name()
        } else {
            ClockKind::Real.name()
        };
        Ok(Server {
            target: self::name(target),
            name,
            version,
            clock: clock.to_owned(),
            run_id: info.text("run_id").to_owned(),
            configuration: self.configuration()?,
        })
    }

    /// Returns how the requests of a phase that starts now advance the server's virtual clock. `None` for a real clock.
    pub fn virtual_time_of(&self, plan: &Plan) -> Option<VirtualTime> {
        Some(VirtualTime {
            began_us: self.embedded()?.virtual_now_us()?,
            nominal_rate: plan.nominal_rate?,
        })
    }

    /// Begins to record the memory and the keys of a server with a virtual clock.
    pub fn begin_states(&self) {
        if let Kind::Embedded(server) = &self.kind {
            server.begin_states();
        }
    }

    /// Returns what was recorded since [`Self::begin_states`]; `None` for a real clock.
    pub fn end_states(&self, is_responsive: bool) -> Option<cache_states::CacheStates> {
        self.embedded()?.end_states(is_responsive)
    }

    /// Like [`Self::watch`]. If the load `reads_from_replicas`, those are polled for the causes of stalls too.
    pub fn watch_with(
        &self,
        origin: Instant,
        length_min: Duration,
        reads_from_replicas: bool,
    ) -> Result<Watch, TargetError> {
        let resident = match &self.kind {
            Kind::Spawned(server) => server.processes().map_or(Resident::Reported, Resident::Of),
            // Events restart nodes, whose new processes the sampler would not know.
            Kind::Cluster(_) if self.is_spawned => Resident::Reported,
            Kind::Cluster(_) | Kind::Embedded(_) => Resident::Unknown,
            Kind::External(..) => Resident::Reported,
        };
        let settings = info_sampler::Settings {
            resident,
            origin,
            length_min,
            reads_from_replicas,
            has_virtual_clock: self.virtual_age().is_some(),
        };
        Watch::start(&self.access, settings)
    }

    /// Returns the processes of each server that cachebench has started from a program.
    pub fn processes(&self) -> Vec<ProcessTree> {
        match &self.kind {
            Kind::Spawned(server) => Vec::from_iter(server.processes()),
            Kind::Cluster(nodes) => nodes.processes(),
            Kind::Embedded(_) | Kind::External(..) => Vec::new(),
        }
    }
}

impl Drop for RunningTarget {
    /// Deletes the run's keys from an external server and restores its directives, if the caller did not, for example
    /// after a panic.
    fn drop(&mut self) {
        let _ = self.leave();
    }
}

/// Returns the name of a key for preparations, which has the prefix of the workload but is none of its keys.
fn filler_key(plan: &Plan) -> String {
    format!("{}filler", plan.keys.name.before)
}

/// Returns a directive that raises `maxclients` if the plan needs more clients than a server accepts by default.
fn room_for_clients(plan: &Plan) -> impl Iterator<Item = Directive> {
    let needed = plan.max_clients() + CONTROL_CLIENTS;
    let directive = Directive::new("maxclients", needed.to_string());
    let accepted = match plan.is_on_memcached() {
        true => memcached::command_line::DEFAULT_CLIENTS,
        false => DEFAULT_MAXCLIENTS,
    };
    (needed > accepted).then_some(directive).into_iter()
}

/// Returns the name and version of the server from its INFO. Many compatible servers also report a Redis version, so
/// their own name is searched for first.
#[must_use]
pub fn product(info: &Info) -> (String, String) {
    for name in [
        "cachebench",
        "valkey",
        "dragonfly",
        "garnet",
        "kvrocks",
        "keydb",
        "memcached",
    ] {
        let version = info.text(&format!("{name}_version"));
        if !version.is_empty() {
            return (name.to_owned(), version.to_owned());
        }
    }
    let name = match info.text("server_name") {
        "" if info.has_field("redis_version") => "redis",
        "" => "unknown server",
        name => name,
    };
    (name.to_owned(), info.text("redis_version").to_owned())
}
