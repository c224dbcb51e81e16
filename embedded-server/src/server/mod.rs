//! The state of one server, as handlers and connections share it. Each server runs on one thread.

pub(crate) mod append_only_state;
pub(crate) mod blocking;
pub(crate) mod busy_script;
pub(crate) mod client;
mod client_memory;
pub(crate) mod cluster_state;
pub(crate) mod context;
mod evict_clients;
mod expire_fields;
pub mod fault_injection;
pub(crate) mod field_expiry;
pub(crate) mod full_sync_state;
pub(crate) mod function_libraries;
mod invalidate;
mod key_observer;
pub(crate) mod latency_histogram;
pub(crate) mod latency_monitor;
pub(crate) mod listen;
mod memory_like;
pub(crate) mod migrate_connection;
mod modelled_clients;
pub(crate) mod nodes_conf_file;
pub(crate) mod output_buffer;
pub(crate) mod pause;
mod pause_clients;
pub(crate) mod pending_reply;
pub(crate) mod persistence_state;
pub(crate) mod propagate;
mod propagation_state;
pub(crate) mod pubsub;
pub(crate) mod replication_state;
#[doc(hidden)]
pub mod script_observer;
pub(crate) mod shutdown_state;
mod skipped_time;
#[doc(hidden)]
pub mod slot_migration_state;
pub(crate) mod slowlog;
pub(crate) mod stats;
pub(crate) mod tls;
pub(crate) mod tracking;
pub(crate) mod transaction;
pub(crate) mod users;
mod writable_replica;

use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::sync::Notify;

#[doc(hidden)]
pub use key_observer::KeyEvent;

use crate::acl::{AclLog, Users};
use crate::clock::{Clock, Stopwatch};
use crate::config::{ClientClass, Config, ConfigError, Directive, REPLY_BYTES_MAX};
use crate::keyspace::event_classes::Events;
use crate::keyspace::{Access, Db, Keyspace, RemovalReason};
use crate::log::{Level, Log};
use crate::resp::{Protocol, Reply};
use crate::scripting::Scripting;
use crate::server::append_only_state::AppendOnly;
use crate::server::blocking::Blocked;
use crate::server::busy_script::BusyScript;
use crate::server::client::{Client, ClientId, Clients, Close};
use crate::server::client_memory::ClientMemory;
use crate::server::cluster_state::ClusterState;
use crate::server::context::Handler;
use crate::server::fault_injection::Faults;
use crate::server::field_expiry::FieldExpiries;
use crate::server::latency_monitor::LatencyMonitor;
use crate::server::listen::Rebind;
use crate::server::migrate_connection::CachedConnection;
use crate::server::pause::Pause;
use crate::server::persistence_state::{Loading, Saving};
use crate::server::pubsub::{PubSub, Topic};
use crate::server::replication_state::Replication;
use crate::server::shutdown_state::Shutdown;
use crate::server::slot_migration_state::Migrations;
use crate::server::slowlog::SlowLog;
use crate::server::stats::Stats;
use crate::server::tracking::TrackingTable;
use crate::server::transaction::Watches;
use crate::system::open_files::clients_within_file_limit;

/// How many buckets of the hash tables one call of the keyspace's background cycle may visit. This takes a few
/// milliseconds at most.
const CRON_BUDGET: usize = 20_000;
/// Maximum number of cycles that remove expired keys in one run of the server's cron.
pub(crate) const CYCLES_MAX: usize = 8;

/// The options with which a server is started.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// The configuration that the server starts with.
    pub config: Config,
    /// The server's clock: the real time, or a virtual time for tests.
    pub clock: Clock,
    /// The path of the configuration file, which CONFIG REWRITE updates.
    pub config_file: Option<PathBuf>,
    /// The destination of the server's log messages.
    pub log: Log,
    /// Whether the server loads the RDB file that `dbfilename` names when it starts, as redis-server does.
    pub restore: bool,
}

impl Options {
    /// Options for tests: a free port on the loopback interface, a virtual clock, and a fixed random seed, so that every run
    /// repeats exactly.
    #[must_use]
    pub fn for_tests() -> Self {
        let mut config = Config::default();
        for (name, value) in [("port", "0"), ("seed", "1")] {
            // Setting `port` and `seed` cannot fail, since both directives exist and the values are valid.
            let _ = config.set(name, value);
        }
        Self {
            config,
            clock: Clock::virtual_clock(),
            ..Self::default()
        }
    }

    /// Sets a configuration directive, such as `maxmemory`.
    ///
    /// # Errors
    /// [`ConfigError`] if there is no such directive or the value is invalid.
    pub fn with(mut self, directive: &str, value: &str) -> Result<Self, ConfigError> {
        self.config.set(directive, value)?;
        Ok(self)
    }
}

impl From<Config> for Options {
    fn from(config: Config) -> Self {
        Self {
            config,
            ..Self::default()
        }
    }
}

/// The data that identify a running server, such as its run ID and its port.
#[derive(Debug)]
pub struct Identity {
    /// A random ID of 40 hexadecimal digits, new at each start; INFO shows it as `run_id`.
    pub run_id: String,
    /// The port on which the server listens.
    pub port: u16,
    /// When the server was started, in milliseconds since the Unix epoch.
    pub started_ms: i64,
    /// The path of the configuration file, if the server was started with one.
    pub config_file: Option<PathBuf>,
}

/// The state of a server.
pub struct Server {
    /// The configuration. Code that changes it must call [`Server::configured`] afterwards.
    pub config: Config,
    /// The databases with their keys and values.
    pub keyspace: Keyspace,
    /// The handler of every command, indexed by the command's ID; empty until the server is started.
    pub(crate) handlers: &'static [Handler],
    /// The server's clock, which is real or virtual.
    pub clock: Clock,
    /// The time that commands see, in microseconds since the Unix epoch. [`Server::read_clock`] updates it.
    pub now_us: u64,
    /// The time that commands see, in milliseconds since the Unix epoch. [`Server::read_clock`] updates it.
    pub now_ms: i64,
    /// The connected clients, except the one whose command is running.
    pub clients: Clients,
    /// The ACL users and their rules.
    pub users: Users,
    /// The failed logins and refused commands that ACL LOG shows.
    pub acl_log: AclLog,
    /// The pub/sub subscriptions of all clients.
    pub pubsub: PubSub,
    /// Clients blocked by commands such as BLPOP and WAIT.
    pub blocked: Blocked,
    /// The keys that clients watch with WATCH.
    pub watches: Watches,
    /// Which clients may have cached which keys, for client-side caching.
    pub tracking: TrackingTable,
    /// The commands that are paused, by CLIENT PAUSE for example.
    pub pause: Pause,
    /// The Lua interpreter and the script cache.
    pub scripting: Scripting,
    /// A script that has run for longer than `busy-reply-threshold` and is not finished.
    pub(crate) busy_script: Option<Box<BusyScript>>,
    /// An index of the hashes that have fields with a time to live.
    pub field_expiries: FieldExpiries,
    /// The number of clients that use MONITOR.
    pub monitors: usize,
    script_observer: Option<script_observer::ScriptObserver>,
    clock_observer: Option<skipped_time::ClockObserver>,
    key_observer: Option<key_observer::KeyObserver>,
    /// The counters that INFO shows.
    pub stats: Stats,
    /// The slow commands that SLOWLOG shows.
    pub slowlog: SlowLog,
    /// The latency spikes that LATENCY shows.
    pub latency: LatencyMonitor,
    /// The state of saving the data set to an RDB file.
    pub saving: Saving,
    /// The state of the append-only file.
    pub append_only: AppendOnly,
    /// Whether RESTORE accepts payloads with a wrong checksum, which DEBUG SET-SKIP-CHECKSUM-VALIDATION can turn on.
    pub skips_checksums: bool,
    /// The progress of loading an RDB file or a master's snapshot; `None` if nothing is being loaded.
    pub loading: Option<Loading>,
    /// The faults that a test injects into commands.
    pub faults: Faults,
    /// The server's run ID, port and start time.
    pub identity: Identity,
    /// The replication stream, the connection to the master, and the replicas.
    pub replication: Replication,
    /// When this master last sent a PING to its replicas, in milliseconds since the Unix epoch.
    pub pinged_ms: i64,
    /// The connection to another server that the last MIGRATE has left open for the next one.
    pub(crate) migrate_connection: Option<CachedConnection>,
    /// A shutdown that was requested and still waits until the replicas have caught up.
    pub(crate) shutdown: Option<Shutdown>,
    /// Atomic slot migrations, which CLUSTER MIGRATESLOTS starts.
    pub migrations: Migrations,
    /// The state of this cluster node; `None` without cluster mode.
    pub cluster: Option<Box<ClusterState>>,
    /// The random number generator for everything except the keyspace, which has its own.
    pub random: StdRng,
    /// The destination of the server's log messages.
    pub log: Log,
    /// When the log last warned about HTTP requests on the client port, in milliseconds since the Unix epoch.
    pub(crate) http_warned_ms: Option<i64>,
    /// The function that moves the listening sockets to another address or port. It is set once the sockets are open.
    pub(crate) rebind: Option<Rebind>,
    stop: Arc<Notify>,
    /// The error that makes the server stop; see [`Server::fail`].
    pub(crate) failure: Option<String>,
    /// The memory of clients that the keyspace already takes into account for `maxmemory`; see [`Server::put_back`].
    pub(crate) applied_client_memory: ClientMemory,
    /// What `memory-like` counts besides the keys.
    overhead: memory_like::Overhead,
    /// Push messages to clients that are taken out of the registry, such as the one whose command is running. Each
    /// message has the client's slot in the registry, and is sent after that client's reply.
    pub(crate) pushes_to_self: Vec<(usize, Vec<u8>)>,
    /// The total size of the messages in `pushes_to_self`, in bytes.
    pushed_bytes: usize,
    /// The client whose command is running, or `None` during background work.
    running: Option<Running>,
}

/// What other code needs to know about the client whose command is running, since that client is not in the registry.
#[derive(Debug, Clone, Copy)]
struct Running {
    slot: usize,
    id: ClientId,
    protocol: Protocol,
    is_master: bool,
}

impl Server {
    /// Creates a server that does not listen yet. `port` is the port that it is going to use.
    #[must_use]
    pub fn new(options: Options, port: u16) -> Self {
        let mut config = options.config;
        let mut random = random_from(config.seed);
        let now_us = options.clock.now_us();
        let now_ms = milliseconds(now_us);
        let identity = Identity {
            run_id: hexadecimal(&mut random),
            port,
            started_ms: now_ms,
            config_file: options.config_file,
        };
        config.limits.hash_seed = random.random();
        let mut server = Self {
            keyspace: Keyspace::new(config.databases, random.random(), config.keyspace.clone()),
            config,
            handlers: &[],
            clock: options.clock,
            now_us,
            now_ms,
            clients: Clients::default(),
            users: Users::default(),
            acl_log: AclLog::default(),
            pubsub: PubSub::default(),
            blocked: Blocked::default(),
            watches: Watches::default(),
            tracking: TrackingTable::default(),
            pause: Pause::default(),
            scripting: Scripting::default(),
            busy_script: None,
            field_expiries: FieldExpiries::default(),
            monitors: 0,
            script_observer: None,
            clock_observer: None,
            key_observer: None,
            stats: Stats::default(),
            slowlog: SlowLog::default(),
            latency: LatencyMonitor::default(),
            saving: Saving::new(now_ms),
            append_only: AppendOnly::default(),
            skips_checksums: false,
            loading: None,
            faults: Faults::default(),
            identity,
            replication: Replication::new(hexadecimal(&mut random)),
            pinged_ms: now_ms,
            migrate_connection: None,
            shutdown: None,
            migrations: Migrations::default(),
            cluster: None,
            random,
            log: options.log,
            http_warned_ms: None,
            rebind: None,
            stop: Arc::new(Notify::new()),
            failure: None,
            applied_client_memory: ClientMemory::default(),
            overhead: memory_like::Overhead::default(),
            pushes_to_self: Vec::new(),
            pushed_bytes: 0,
            running: None,
        };
        server.keyspace.set_now_ms(now_ms);
        server.limit_open_files();
        server.configured();
        server
    }

    /// Lowers `maxclients` if the process cannot open enough files.
    fn limit_open_files(&mut self) {
        let wanted = self.config.maxclients;
        let Some((maxclients, limit)) = clients_within_file_limit(wanted) else {
            return;
        };
        // Setting `maxclients` cannot fail here, since the new value lies between 1 and the old one.
        let _ = self.config.set("maxclients", &maxclients.to_string());
        let message = format!(
            "Current maximum open files is {limit}. maxclients has been reduced from {wanted} to {maxclients} to compensate for \
             low ulimit. If you need higher maxclients increase 'ulimit -n'."
        );
        self.log(Level::Warning, &message);
    }

    /// Warns of each directive for which `is_meant` is true and whose value this server does not follow.
    pub(crate) fn warn_of_directives_without_effect(&self, is_meant: impl Fn(&Directive) -> bool) {
        for (directive, value) in self
            .config
            .changed()
            .filter(|(directive, _)| is_meant(directive))
        {
            let name = directive.name;
            let message = if !directive.has_effect {
                format!("The directive '{name}' has no effect on this server")
            } else if name == "repl-diskless-load" && value == "swapdb" {
                format!("The directive '{name} swapdb' works like 'disabled' on this server")
            } else {
                continue;
            };
            self.log(Level::Warning, &message);
        }
    }

    /// Updates the time that commands see. As in Redis, the time does not change while a command runs.
    #[inline]
    pub fn read_clock(&mut self) {
        self.now_us = self.clock.now_us();
        self.now_ms = milliseconds(self.now_us);
        self.keyspace.set_now_ms(self.now_ms);
    }

    /// Passes a changed configuration on to the parts of the server that depend on it, such as the keyspace and the
    /// cluster node.
    pub fn configured(&mut self) {
        self.follow_memory_like();
        self.keyspace.configure(self.config.keyspace.clone());
        self.log
            .set_level(&self.config.get("loglevel").unwrap_or_default());
        self.replication.backlog_bytes_max = self.config.repl_backlog_bytes;
        self.follow_requirepass();
        self.configure_cluster();
        self.record_removals();
        self.limit_tracked_keys();
        self.evict_clients();
    }

    /// Makes the keyspace record expired and evicted keys only if the server must know them, for example to tell
    /// replicas.
    pub fn record_removals(&mut self) {
        let events = self.config.events;
        let published = events.has(Events::EXPIRED) || events.has(Events::EVICTED);
        let is_copied = self.replication.is_recording() || self.migrations.is_exporting();
        self.keyspace.record_removed_keys(
            published || is_copied || self.needs_removals() || self.observes_keys(),
        );
    }

    /// Whether a client uses WATCH, client-side caching or a blocking command, and therefore needs to know which keys
    /// expire.
    fn needs_removals(&self) -> bool {
        !(self.watches.is_empty() && self.tracking.is_empty() && self.blocked.is_empty())
    }

    /// Stops the server after the current command. New clients are refused from now on.
    pub fn stop(&mut self) {
        self.rebind = None;
        self.stop.notify_one();
    }

    /// Logs an error after which the server cannot go on, and stops the server. The program that has started the server learns of
    /// the first such error, so that it does not end as if all were well.
    pub(crate) fn fail(&mut self, message: &str) {
        self.log(Level::Warning, message);
        self.failure.get_or_insert_with(|| message.to_owned());
        self.stop();
    }

    /// The signal by which [`Server::stop`] tells the server's tasks to end.
    pub(crate) fn stop_signal(&self) -> Arc<Notify> {
        Arc::clone(&self.stop)
    }

    /// Writes a message to the server's log.
    pub fn log(&self, level: Level, message: &str) {
        self.log.write(level, message);
    }
}

/// Methods for the server's background work.
impl Server {
    /// Does the work that is due several times a second: statistics, idle clients, blocked clients, replication and, on a real
    /// clock, expired keys. `elapsed` is the time since the last call. Returns whether more expired keys may be waiting.
    ///
    /// On a virtual clock keys expire only when the clock is moved, so that every run repeats exactly.
    pub fn cron(&mut self, elapsed: Duration) -> bool {
        self.read_clock();
        self.stats
            .read_rates(u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX));
        self.stats.peak_memory = self.stats.peak_memory.max(self.keyspace.used_memory());
        if self.is_busy() {
            return false;
        }
        self.running = None;
        self.measure_full_syncs();
        self.close_idle_clients();
        self.evict_clients();
        if let Some(deadline_us) = self.blocked.waited_deadline_us() {
            self.advance_to(deadline_us);
        }
        self.unblock_due();
        self.end_due_pause();
        self.redirect_blocked();
        self.forget_load_of_moved_slots();
        let now_ms = self.now_ms;
        self.migrate_connection
            .take_if(|kept| kept.until_ms <= now_ms);
        self.replication_cron();
        self.check_saves();
        !self.clock.is_virtual() && self.keyspace_cron()
    }

    /// Runs one background cycle of the keyspace, which removes expired keys. Returns whether there may be more expired
    /// keys.
    pub fn keyspace_cron(&mut self) -> bool {
        // While an append-only file is being loaded, its later commands may need keys that have expired since then.
        if self.pause.is_on() || self.is_busy() || self.loading.is_some() {
            return false;
        }
        let watch = Stopwatch::start();
        self.age_overhead();
        let more = self.keyspace.cron(CRON_BUDGET) | self.expire_fields();
        let threshold_ms = self.config.latency_monitor_threshold_ms;
        let elapsed_ns = watch.elapsed_ns();
        self.stats.expire_cycle_ns += elapsed_ns;
        self.latency
            .note("expire-cycle", elapsed_ns, threshold_ms, self.now_ms);
        self.publish_removals();
        self.serve_blocked();
        self.flush_invalidations();
        more
    }

    /// Does one step of active defragmentation. Returns whether there may be more memory to defragment.
    pub(crate) fn defragment(&mut self) -> bool {
        let watch = Stopwatch::start();
        let more = self.keyspace.defragment();
        let threshold_ms = self.config.latency_monitor_threshold_ms;
        let elapsed_ns = watch.elapsed_ns();
        self.latency
            .note("active-defrag-cycle", elapsed_ns, threshold_ms, self.now_ms);
        more
    }

    fn close_idle_clients(&mut self) {
        let (now_ms, timeout_s) = (self.now_ms, self.config.timeout_seconds);
        let mut over = Vec::new();
        for client in self.clients.iter_mut() {
            let idle_s = now_ms.saturating_sub(client.active_ms).unsigned_abs() / 1000;
            if timeout_s > 0
                && idle_s > timeout_s
                && client.subscriptions() == 0
                && !client.monitor
                && !client.blocked
            {
                client.end(Close::Now);
            }
            if client.end_if_over(&self.config.output_limits, now_ms) {
                over.push(client.id);
            }
        }
        over.into_iter().for_each(|id| self.note_overflow(id));
    }
}

/// Methods for the output limits, transactions and disconnections of clients.
impl Server {
    /// Closes the client whose command is running if its output buffer exceeds `client-output-buffer-limit`.
    #[inline]
    pub fn limit_output(&mut self, client: &mut Client) {
        if client.end_if_over(&self.config.output_limits, self.now_ms) {
            self.note_overflow(client.id);
        }
    }

    /// Counts and logs that a client was closed because of `client-output-buffer-limit`.
    #[cold]
    pub(crate) fn note_overflow(&mut self, id: ClientId) {
        self.stats.output_limit_disconnections += 1;
        let message =
            format!("Client {id} closed: its output buffer exceeds client-output-buffer-limit");
        self.log(Level::Warning, &message);
    }

    /// Sends bytes to a client other than the one whose command is running. The output limit is checked at once, since the
    /// receiving connection may have to wait for the end of a long pipeline.
    pub(crate) fn send_to(&mut self, slot: usize, bytes: &[u8]) {
        let Some(client) = self.clients.get_mut(slot) else {
            return;
        };
        client.send_later(bytes);
        client.wake();
        if client.end_if_over(&self.config.output_limits, self.now_ms) {
            let id = client.id;
            self.note_overflow(id);
        }
    }

    /// Discards a client's transaction and ends its WATCH. Returns whether the client was in a transaction.
    pub(crate) fn discard_transaction(&mut self, client: &mut Client) -> bool {
        let had_transaction = client.transaction.take().is_some();
        if had_transaction {
            self.unwatch(client);
        }
        had_transaction
    }

    /// Ends every WATCH of a client.
    pub(crate) fn unwatch(&mut self, client: &mut Client) {
        if !client.watched.is_empty() {
            self.watches.forget(&client.watched, client.slot);
            client.watched.clear();
            self.record_removals();
        }
    }

    /// Removes a client from every part of the server's state, since it has disconnected.
    pub fn forget(&mut self, client: &Client) {
        for (topic, names) in [
            (Topic::Channel, &client.channels),
            (Topic::Pattern, &client.patterns),
            (Topic::Shard, &client.shards),
        ] {
            for name in names {
                self.pubsub.unsubscribe(topic, name, client.slot);
            }
        }
        self.monitors -= usize::from(client.monitor);
        self.blocked.forget(client.slot);
        self.pause.forget(client.slot);
        self.tracking.forget_client(client.id);
        self.forget_wait(client.slot);
        self.forget_shutdown_client(client.slot);
        self.end_imports_of(client.id);
        self.forget_replica(client);
        self.watches.forget(&client.watched, client.slot);
        // The next client in this slot must not get the messages that a panic or a slow script has left undelivered.
        self.flush_pushes_of(client.slot, &mut Reply::default());
        self.running.take_if(|running| running.id == client.id);
        self.clients.subtract_memory(client);
        self.clients.release(client.slot);
        self.count_lost_client(client.slot);
    }
}

/// Methods for pub/sub, keyspace events and changed keys.
impl Server {
    /// Sets the client whose commands are executed from now on. Push messages to this client are sent after its
    /// replies.
    pub fn enter(&mut self, client: &Client) {
        self.running = Some(Running {
            slot: client.slot,
            id: client.id,
            protocol: client.protocol,
            is_master: client.is_master,
        });
    }

    /// Appends to the reply of the running command the push messages for the client that sent this command.
    #[inline]
    pub fn flush_pushes(&mut self, reply: &mut Reply) {
        if !self.pushes_to_self.is_empty()
            && let Some(running) = self.running
        {
            self.flush_pushes_of(running.slot, reply);
        }
    }

    /// Appends the push messages for the client in `slot` to that client's reply.
    pub(crate) fn flush_pushes_of(&mut self, slot: usize, reply: &mut Reply) {
        self.pushes_to_self.retain(|(to, message)| {
            if *to == slot {
                reply.raw(message);
            }
            *to != slot
        });
        if self.pushed_bytes > self.pushed_bytes_max() {
            reply.set_limit(0);
        }
        let left = self.pushes_to_self.iter();
        self.pushed_bytes = left.map(|(_, message)| message.len()).sum();
    }

    /// The largest total size, in bytes, of the push messages that one command may cause for the client that sent it.
    fn pushed_bytes_max(&self) -> usize {
        let limit = self.config.output_limits.of(ClientClass::PubSub);
        match usize::try_from(limit.hard_bytes) {
            Ok(0) | Err(_) => REPLY_BYTES_MAX,
            Ok(hard_bytes) => hard_bytes,
        }
    }

    /// Publishes a message on a pub/sub channel. Returns the number of subscriptions that received it.
    pub fn publish(&mut self, channel: &[u8], message: &[u8]) -> usize {
        let mut receivers = Vec::new();
        let count = self.pubsub.receivers(channel, |slot, pattern| {
            receivers.push((slot, pattern.map(<[u8]>::to_vec)));
        });
        for (slot, pattern) in receivers {
            self.push_to(slot, |reply| {
                published(reply, pattern.as_deref(), channel, message);
            });
        }
        count
    }

    /// Publishes a message on a shard channel. Returns the number of clients that received it.
    pub fn publish_to_shard(&mut self, channel: &[u8], message: &[u8]) -> usize {
        let receivers = self.pubsub.subscribers(Topic::Shard, channel).to_vec();
        for &slot in &receivers {
            self.push_to(slot, |reply| {
                reply.push(3);
                [&b"smessage"[..], channel, message]
                    .iter()
                    .for_each(|part| reply.bulk(part));
            });
        }
        receivers.len()
    }

    /// Sends a push message to the client in `slot`. `write` writes the message in the protocol version of that client.
    /// The client whose command is running gets it after the reply.
    pub(crate) fn push_to(&mut self, slot: usize, write: impl FnOnce(&mut Reply)) {
        let running = self.running.filter(|running| running.slot == slot);
        match self.clients.get(slot) {
            Some(client) => {
                let mut message = Reply::new(client.protocol);
                write(&mut message);
                self.send_to(slot, message.bytes());
            }
            None => {
                let protocol = running.map_or(Protocol::Resp3, |running| running.protocol);
                let mut message = Reply::new(protocol);
                write(&mut message);
                // Once the push messages exceed this limit, their client is going to be closed, so further messages are
                // dropped.
                if self.pushed_bytes <= self.pushed_bytes_max() {
                    self.pushed_bytes += message.len();
                    self.pushes_to_self.push((slot, message.bytes().to_vec()));
                }
            }
        }
    }

    /// Handles a keyspace event. If it stands for a change of the key, this updates WATCH, blocked clients, client-side
    /// caches and replicas. The event is published if `notify-keyspace-events` includes its class. Keys that expired or
    /// were evicted before are published first.
    #[inline]
    pub fn notify(&mut self, class: Events, event: &str, db: Db, key: &[u8]) {
        self.publish_removals();
        // A `keymiss` event is not a change, and a `new` event always comes with another event for the same change.
        if class != Events::KEY_MISS && class != Events::NEW {
            self.touch(db, key);
        }
        self.publish_if_enabled(class, event, db, key);
    }

    #[inline]
    fn publish_if_enabled(&mut self, class: Events, event: &str, db: Db, key: &[u8]) {
        if self.config.events.has(class) {
            self.publish_event(event, db, key);
        }
    }

    /// Records that a command has changed a key, without publishing an event.
    #[inline]
    pub(crate) fn touch(&mut self, db: Db, key: &[u8]) {
        let by = self.running.map(|running| running.id);
        self.mark_changed(db, key);
        self.changed(db, key, by);
    }

    /// Records a change of a key that no client can see, such as new data about a consumer group. Only replicas, the
    /// RDB file and a slot migration need to know about this change.
    pub(crate) fn touch_silently(&mut self, db: Db, key: &[u8]) {
        self.mark_changed(db, key);
        if self.migrations.is_exporting() {
            self.migrations.touch(key);
        }
    }

    /// Marks a key as changed for replicas and counts the change for the next RDB file.
    #[inline]
    fn mark_changed(&mut self, db: Db, key: &[u8]) {
        self.keyspace.note_modification(db, key);
        if self.replication.is_recording() {
            self.replication.add_changed_key(db, key);
        } else if self.replication.master.is_some() && !self.is_from_master() {
            self.replication.local_expiries.add(&self.keyspace, db, key);
        }
        self.saving.changes += 1;
    }

    #[inline(always)]
    fn changed(&mut self, db: Db, key: &[u8], by: Option<ClientId>) {
        if self.migrations.is_exporting() {
            self.migrations.touch(key);
        }
        if !self.watches.is_empty() {
            self.watches.touch(db, key);
        }
        self.blocked.signal(db, key);
        self.invalidate(key, by);
    }

    /// Whether the running command came from this server's master. The result is also `true` during background work.
    fn is_from_master(&self) -> bool {
        self.running.is_none_or(|running| running.is_master)
    }

    /// Whether the client with this ID is the one whose command is running.
    pub(crate) fn is_running(&self, id: ClientId) -> bool {
        self.running.is_some_and(|running| running.id == id)
    }

    /// Handles FLUSHDB, FLUSHALL and SWAPDB, after which database `other` takes the place of `db`. Each watched key of
    /// `db` counts as changed if it exists in one of the two.
    pub fn touch_database(&mut self, db: Db, other: Db) {
        if self.replication.is_recording() {
            self.replication.replicate_verbatim();
        }
        self.end_flushed_exports();
        let Self {
            watches, keyspace, ..
        } = self;
        let mut exists = |db, key: &[u8]| keyspace.lookup(db, key, Access::Silent).is_some();
        watches.touch_where(db, |key| exists(db, key) || exists(other, key));
        self.blocked.signal_all(db);
    }

    /// Handles the keys that have expired or were evicted since the last call: publishes their events, and tells
    /// replicas, WATCH, blocked clients and client-side caches.
    #[inline]
    pub fn publish_removals(&mut self) {
        if self.keyspace.has_removed_keys() {
            self.publish_removed_keys();
        }
    }

    #[inline(never)]
    fn publish_removed_keys(&mut self) {
        while let Some(removal) = self.keyspace.next_removed_key() {
            let (class, event) = match removal.kind {
                RemovalReason::Expired => (Events::EXPIRED, "expired"),
                RemovalReason::Evicted => (Events::EVICTED, "evicted"),
            };
            if matches!(removal.kind, RemovalReason::Evicted) {
                self.report_eviction(removal.db, &removal.key);
            }
            if self.replication.is_recording() {
                self.propagate_removal(removal.db, &removal.key);
            }
            self.changed(removal.db, &removal.key, None);
            self.publish_if_enabled(class, event, removal.db, &removal.key);
        }
    }

    fn publish_event(&mut self, event: &str, db: Db, key: &[u8]) {
        let events = self.config.events;
        if events.has(Events::KEYSPACE) {
            let channel = [format!("__keyspace@{}__:", db.index()).as_bytes(), key].concat();
            self.publish(&channel, event.as_bytes());
        }
        if events.has(Events::KEYEVENT) {
            let channel = format!("__keyevent@{}__:{event}", db.index());
            self.publish(channel.as_bytes(), key);
        }
    }
}

/// Writes a pub/sub message to a subscriber. `pattern` is the matching pattern if the client used PSUBSCRIBE.
fn published(reply: &mut Reply, pattern: Option<&[u8]>, channel: &[u8], message: &[u8]) {
    match pattern {
        Some(pattern) => {
            reply.push(4);
            reply.bulk(b"pmessage");
            reply.bulk(pattern);
        }
        None => {
            reply.push(3);
            reply.bulk(b"message");
        }
    }
    reply.bulk(channel);
    reply.bulk(message);
}

/// A random number generator for a value of the directive `seed`, in which 0 stands for none.
fn random_from(seed: u64) -> StdRng {
    StdRng::seed_from_u64(if seed == 0 { system_random() } else { seed })
}

/// A random seed from the operating system, which the standard library provides through the keys of its hash maps.
pub(crate) fn system_random() -> u64 {
    RandomState::new().hash_one(0)
}

fn milliseconds(us: u64) -> i64 {
    i64::try_from(us / 1000).unwrap_or(i64::MAX)
}

pub(crate) fn hexadecimal(random: &mut StdRng) -> String {
    (0..40)
        .filter_map(|_| char::from_digit(random.random_range(0..16), 16))
        .collect()
}
