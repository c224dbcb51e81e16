//! The configuration: a table of all directives, and typed fields for those that are read often.
//!
//! Configuration files, command-line arguments and the CONFIG commands all use the same [`Directive`](directives::Directive),
//! so that each default value and limit is defined only once.

pub mod directives;
pub(crate) mod file;
mod reported_version;
pub mod value;

pub use crate::system::text_file::read as read_file;
pub use directives::Directive;
#[doc(hidden)]
pub use file::written;
pub use file::{ConfigTextError, Scope, rewritten};
pub use reported_version::ReportedVersion;
pub use value::{Value, ValueError};

use std::path::PathBuf;

use thiserror::Error;

use crate::acl::{DeclaredUser, RefusedRule, RuleError};
use crate::command_info::{REDIS_VERSION, RenameError, Renames};
use crate::keyspace::Settings;
use crate::keyspace::event_classes::Events;
use crate::memory_model::{Model, Rules};
use crate::types::Limits;

/// The largest output buffer of a client whose class has no hard limit, in bytes.
pub const REPLY_BYTES_MAX: usize = 1 << 30;

/// The smallest value of `repl-backlog-size`. As in Redis, a lower value is accepted and raised.
const BACKLOG_BYTES_MIN: i64 = 16 * 1024;

/// The directive `rename-command`. It is not in the table of directives, since CONFIG GET and SET do not support it.
const RENAME: &str = "rename-command";
/// The directive `user`. It is not in the table of directives, since ACL commands change the users.
const USER: &str = "user";

/// The limits of `client-output-buffer-limit` for one class of clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct OutputLimit {
    /// A client whose output buffer is larger than this is disconnected at once. 0 means no limit.
    pub hard_bytes: u64,
    /// A client whose output buffer is larger than this for [`OutputLimit::soft_seconds`] is disconnected. 0 means no
    /// limit.
    pub soft_bytes: u64,
    /// How many seconds an output buffer may stay larger than [`OutputLimit::soft_bytes`].
    pub soft_seconds: u64,
}

/// The output buffer limits of all classes of clients, in the order of [`ClientClass`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct OutputLimits(pub [OutputLimit; 3]);

impl OutputLimits {
    /// The output buffer limits of one class of clients.
    #[must_use]
    pub fn of(&self, class: ClientClass) -> OutputLimit {
        let [normal, replica, pubsub] = self.0;
        match class {
            ClientClass::Normal => normal,
            ClientClass::Replica => replica,
            ClientClass::PubSub => pubsub,
        }
    }
}

/// Why a configuration directive cannot be changed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ConfigError {
    /// There is no configuration directive with this name.
    #[error("Unknown option or number of arguments for CONFIG SET - '{0}'")]
    Unknown(String),
    /// The new value is invalid, the directive cannot be changed while the server runs, or the client has given it
    /// twice.
    #[error("CONFIG SET failed (possibly related to argument '{name}') - {reason}")]
    Refused {
        /// The name of the directive that cannot be changed, as the client wrote it.
        name: String,
        /// Why the directive cannot be changed, in the words of Redis.
        reason: ValueError,
    },
}

impl ConfigError {
    fn refused(name: &str, reason: impl Into<ValueError>) -> Self {
        let (name, reason) = (name.to_owned(), reason.into());
        Self::Refused { name, reason }
    }
}

macro_rules! hot_fields {
    ($($(#[$doc:meta])* $field:ident: $type:ty = $read:ident($directive:literal);)*) => {
        /// The configuration of a server. Changing a directive also updates the typed fields.
        #[derive(Debug, Clone)]
        pub struct Config {
            /// The value of each directive, in the order of [`directives::DIRECTIVES`].
            values: Vec<Value>,
            /// The commands that `rename-command` has changed.
            pub renames: Renames,
            /// The ACL users that `user` directives have declared.
            pub users: Vec<DeclaredUser>,
            $($(#[$doc])* pub $field: $type,)*
        }

        impl Config {
            fn blank(values: Vec<Value>) -> Self {
                let mut config = Self { values, renames: Renames::default(), users: Vec::new(), $($field: Default::default(),)* };
                config.refresh();
                config
            }

            /// Updates the typed fields from the values of the directives.
            fn refresh(&mut self) {
                $(self.$field = self.$read($directive);)*
            }
        }
    };
}

hot_fields! {
    /// The port on which the server accepts clients. With 0, the operating system chooses a free port.
    port: u16 = number("port");
    /// The port on which the server accepts clients with TLS; 0 if there is none.
    tls_port: u16 = number("tls-port");
    /// Whether this server connects to its master, and to the targets of slot migrations, with TLS.
    tls_replication: bool = boolean("tls-replication");
    /// Whether cluster nodes talk to each other with TLS.
    tls_cluster: bool = boolean("tls-cluster");
    /// How many new connections the operating system queues until the server accepts them.
    backlog: i32 = number("tcp-backlog");
    /// Whether only clients on this machine may connect as long as there is no password.
    protected_mode: bool = boolean("protected-mode");
    /// The number of databases that clients can select.
    databases: u16 = number("databases");
    /// The largest number of clients that may be connected at the same time.
    maxclients: usize = number("maxclients");
    /// Clients that are idle for this number of seconds are disconnected. 0 turns this timeout off.
    timeout_seconds: u64 = number("timeout");
    /// The interval of TCP keepalive probes in seconds; 0 turns them off.
    tcp_keepalive_seconds: u32 = number("tcp-keepalive");
    /// How many times per second the server does background work, such as removing expired keys.
    hz: u32 = number("hz");
    /// The maximum length of an argument or a string value, in bytes.
    proto_max_bulk_len: usize = number("proto-max-bulk-len");
    /// Whether DUMP and RDB files compress long strings.
    rdb_compression: bool = boolean("rdbcompression");
    /// Whether the append-only file says when its commands were executed.
    aof_timestamp_enabled: bool = boolean("aof-timestamp-enabled");
    /// The limits of the output buffers for each class of clients.
    output_limits: OutputLimits = output_limits("client-output-buffer-limit");
    /// The memory limit for all clients together, in bytes. A negative value is a percentage of `maxmemory`, and 0 means no
    /// limit.
    maxmemory_clients: i64 = number("maxmemory-clients");
    /// Whether the server refuses writes after a failed background save.
    stops_writes: bool = boolean("stop-writes-on-bgsave-error");
    /// The largest incomplete command that a client may send, in bytes. Clients that exceed it are disconnected.
    client_query_buffer_limit: usize = number("client-query-buffer-limit");
    /// The settings for memory, eviction and expiry, such as `maxmemory`. After a change, call
    /// [`Keyspace::configure`](crate::keyspace::Keyspace::configure).
    keyspace: Settings = settings("maxmemory");
    /// The largest sizes at which values keep a compact encoding, such as `hash-max-listpack-entries`.
    limits: Limits = limits("hash-max-listpack-entries");
    /// The size from which a HyperLogLog is stored in the dense instead of the sparse encoding, in bytes.
    hll_sparse_max_bytes: usize = number("hll-sparse-max-bytes");
    /// After this number of milliseconds a running script counts as slow, and other clients get a BUSY error. With 0,
    /// no script counts as slow.
    busy_reply_threshold_ms: u64 = number("busy-reply-threshold");
    /// Commands that take longer than this number of microseconds appear in the slow log. A negative value turns the
    /// slow log off.
    slowlog_log_slower_than_us: i64 = number("slowlog-log-slower-than");
    /// Whether the server adds up the load of each hash slot for CLUSTER SLOT-STATS.
    counts_slot_load: bool = boolean("cluster-slot-stats-enabled");
    /// The shortest duration of a command, in microseconds, that the slow log or the load of hash slots needs to know of.
    timing_threshold_us: i64 = timing_threshold("slowlog-log-slower-than");
    /// The largest number of entries in the slow log.
    slowlog_max_len: usize = number("slowlog-max-len");
    /// The largest number of entries in ACL LOG.
    acllog_max_len: usize = number("acllog-max-len");
    /// Events that take at least this number of milliseconds appear in LATENCY LATEST. 0 turns the latency monitor
    /// off.
    latency_monitor_threshold_ms: u64 = number("latency-monitor-threshold");
    /// The classes of keyspace events that are published to clients.
    events: Events = events("notify-keyspace-events");
    /// Whether the server records a latency histogram for each command.
    latency_tracking: bool = boolean("latency-tracking");
    /// The largest number of keys that are tracked for client-side caching; 0 means no limit.
    tracking_table_max_keys: usize = number("tracking-table-max-keys");
    /// A master refuses writes if it has fewer healthy replicas than this number.
    min_replicas_to_write: usize = number("min-replicas-to-write");
    /// A replica counts as healthy if the master has heard from it within this number of seconds.
    min_replicas_max_lag_s: i64 = number("min-replicas-max-lag");
    /// The interval in seconds at which a master sends PING to its replicas.
    repl_ping_period_s: i64 = number("repl-ping-replica-period");
    /// The size of the replication backlog in bytes.
    repl_backlog_bytes: usize = number("repl-backlog-size");
    /// Whether a replica refuses write commands of clients.
    replica_read_only: bool = boolean("replica-read-only");
    /// Whether a replica serves its data while it has no connection to its master.
    replica_serve_stale_data: bool = boolean("replica-serve-stale-data");
    /// The seed of the server's random number generators. With 0, the operating system provides a random seed.
    seed: u64 = number("seed");
}

impl Default for Config {
    fn default() -> Self {
        Self::blank(
            directives::DIRECTIVES
                .iter()
                .map(Directive::default_value)
                .collect(),
        )
    }
}

impl Config {
    /// The value of a directive as CONFIG GET shows it, or `None` if there is no directive with this name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<String> {
        let (index, directive) = directives::find(name)?;
        self.values
            .get(index)
            .map(|value| directive.kind.print(value))
    }

    /// Like [`Config::get`], but keeps the bytes of a text that is not UTF-8, such as a password in Latin-1.
    pub(crate) fn get_raw(&self, name: &str) -> Vec<u8> {
        match self.value(name) {
            Some(Value::Text(text)) => text.clone(),
            _ => self.get(name).unwrap_or_default().into_bytes(),
        }
    }

    /// Changes a directive, even one that cannot change while a server is running.
    ///
    /// # Errors
    /// [`ConfigError`] if the directive does not exist or the value is invalid.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), ConfigError> {
        self.set_raw(name, value.as_bytes())
    }

    /// Like [`Config::set`], for values that need not be UTF-8.
    ///
    /// # Errors
    /// See [`Config::set`].
    pub(crate) fn set_raw(&mut self, name: &str, value: &[u8]) -> Result<(), ConfigError> {
        let (index, directive) =
            directives::find(name).ok_or_else(|| ConfigError::Unknown(name.to_owned()))?;
        self.store(index, directive, name, value)?;
        self.refresh();
        Ok(())
    }

    /// Changes several directives of a running server, as CONFIG SET does. If one of them is invalid, none is changed.
    ///
    /// # Errors
    /// See [`Config::set`]. It is also an error if a directive is given twice or cannot change while the server is running.
    pub fn set_all(&mut self, pairs: &[(&str, &[u8])]) -> Result<(), ConfigError> {
        let mut changed = self.clone();
        let mut seen = Vec::with_capacity(pairs.len());
        for &(name, value) in pairs {
            let (index, directive) =
                directives::find(name).ok_or_else(|| ConfigError::Unknown(name.to_owned()))?;
            let refused = |reason| ConfigError::refused(name, reason);
            if !directive.mutable {
                return Err(refused(ValueError::Immutable));
            }
            if seen.contains(&index) {
                return Err(refused(ValueError::Duplicate));
            }
            seen.push(index);
            changed.store(index, directive, name, value)?;
        }
        changed.refresh();
        *self = changed;
        Ok(())
    }

    /// Renames the command `name`, as `rename-command` does. An empty new name makes it unavailable.
    ///
    /// # Errors
    /// [`ConfigError`] if the command does not exist or the new name belongs to another one.
    pub(crate) fn rename_command(&mut self, name: &[u8], to: &[u8]) -> Result<(), ConfigError> {
        let refused = |reason: RenameError| ConfigError::refused(RENAME, reason);
        self.renames.rename(name, to).map_err(refused)
    }

    /// Adds a user, as the directive `user NAME RULE...` does.
    ///
    /// # Errors
    /// [`ConfigError`] if a rule is invalid or the user has already been added.
    pub fn declare_user(&mut self, name: &[u8], rules: &[Vec<u8>]) -> Result<(), ConfigError> {
        let is_known = self.users.iter().any(|user| user.name() == name);
        let declared = if is_known {
            Err(RefusedRule::new(name, RuleError::Duplicate))
        } else {
            DeclaredUser::new(name, rules)
        };
        let declared = declared.map_err(|refused| ConfigError::refused(USER, refused))?;
        self.users.push(declared);
        Ok(())
    }

    /// The directives that differ from their default value, with their values as CONFIG GET shows them.
    pub fn changed(&self) -> impl Iterator<Item = (&'static Directive, String)> {
        let is_default = |directive: &Directive, value: &str| {
            directive.kind.print(&directive.default_value()) == value
        };
        self.all()
            .filter(move |(directive, value)| !is_default(directive, value))
    }

    /// All directives, with their values as CONFIG GET shows them.
    pub fn all(&self) -> impl Iterator<Item = (&'static Directive, String)> {
        let each = directives::DIRECTIVES.iter().zip(&self.values);
        each.filter(|(directive, _)| directive.alias_of.is_none())
            .map(|(directive, value)| (directive, directive.kind.print(value)))
    }

    /// The version that the server tells clients, from `reported-version`.
    #[must_use]
    pub fn reported_version(&self) -> ReportedVersion {
        let version = ReportedVersion::parse(self.text("reported-version"));
        version.unwrap_or_else(|| ReportedVersion {
            server: "redis",
            number: REDIS_VERSION.to_owned(),
        })
    }

    /// The rules by which the server counts memory, or `None` if `memory-like` names no real server.
    pub(crate) fn memory_rules(&self) -> Option<Rules> {
        let model = Model::named(&self.get("memory-like")?)?;
        let Settings {
            maxmemory, policy, ..
        } = self.keyspace;
        Some(Rules {
            model,
            limits: self.limits.clone(),
            set_max_listpack_entries: self.number("set-max-listpack-entries"),
            set_max_listpack_value: self.number("set-max-listpack-value"),
            shares_integers: maxmemory == 0 || !policy.needs_access_data(),
        })
    }

    /// The value of a directive of type text.
    #[must_use]
    pub fn text(&self, name: &str) -> &[u8] {
        match self.value(name) {
            Some(Value::Text(text)) => text,
            _ => b"",
        }
    }

    /// The text of a directive. Bytes that are not UTF-8 are replaced.
    pub(crate) fn string(&self, name: &str) -> String {
        String::from_utf8_lossy(self.text(name)).into_owned()
    }

    /// The path that a directive names. A relative one starts at `dir`.
    pub(crate) fn path_in_dir(&self, name: &str) -> PathBuf {
        PathBuf::from(self.string("dir")).join(self.string(name))
    }

    fn store(
        &mut self,
        index: usize,
        directive: &Directive,
        name: &str,
        value: &[u8],
    ) -> Result<(), ConfigError> {
        let mut value = directive
            .kind
            .parse(value, self.values.get(index))
            .map_err(|reason| ConfigError::refused(name, reason))?;
        if let Value::Integer(bytes) = &mut value
            && directive.name == "repl-backlog-size"
        {
            *bytes = (*bytes).max(BACKLOG_BYTES_MIN);
        }
        if let Some(place) = self.values.get_mut(index) {
            *place = value;
        }
        Ok(())
    }

    fn value(&self, name: &str) -> Option<&Value> {
        directives::find(name).and_then(|(index, _)| self.values.get(index))
    }

    pub(crate) fn number<T: TryFrom<i64> + Default>(&self, name: &str) -> T {
        match self.value(name) {
            Some(Value::Integer(number)) => T::try_from(*number).unwrap_or_default(),
            _ => T::default(),
        }
    }

    fn timing_threshold(&self, name: &str) -> i64 {
        if self.boolean("cluster-slot-stats-enabled") {
            0
        } else {
            self.number(name)
        }
    }

    fn events(&self, name: &str) -> Events {
        Events::parse(self.text(name)).unwrap_or_default()
    }

    /// The limits of `client-output-buffer-limit`. As in Redis, the limit for replicas is at least the size of the
    /// replication backlog.
    fn output_limits(&self, name: &str) -> OutputLimits {
        let mut limits = match self.value(name) {
            Some(Value::OutputLimits(limits)) => *limits,
            _ => OutputLimits::default(),
        };
        let [_, replica, _] = &mut limits.0;
        if replica.hard_bytes > 0 {
            replica.hard_bytes = replica.hard_bytes.max(self.number("repl-backlog-size"));
        }
        limits
    }

    pub(crate) fn boolean(&self, name: &str) -> bool {
        matches!(self.value(name), Some(Value::Boolean(true)))
    }

    /// The limits for compact encodings. `_first` is not used: this function reads a fixed list of directives.
    fn limits(&self, _first: &str) -> Limits {
        Limits {
            hash_max_listpack_entries: self.number("hash-max-listpack-entries"),
            hash_max_listpack_value: self.number("hash-max-listpack-value"),
            set_max_intset_entries: self.number("set-max-intset-entries"),
            zset_max_listpack_entries: self.number("zset-max-listpack-entries"),
            zset_max_listpack_value: self.number("zset-max-listpack-value"),
            list_max_listpack_size: self.number("list-max-listpack-size"),
            stream_node_max_bytes: self.number("stream-node-max-bytes"),
            stream_node_max_entries: self.number("stream-node-max-entries"),
            // The hash seed stays as it is, since the server chooses it when it starts.
            hash_seed: self.limits.hash_seed,
        }
    }

    /// The settings for memory, eviction and expiry. `_first` is not used: this function reads a fixed list of
    /// directives.
    fn settings(&self, _first: &str) -> Settings {
        Settings {
            maxmemory: self.number("maxmemory"),
            policy: match self.value("maxmemory-policy") {
                Some(Value::Choice(name)) => name.parse().unwrap_or(Settings::default().policy),
                _ => Settings::default().policy,
            },
            samples: self.number("maxmemory-samples"),
            eviction_tenacity: self.number("maxmemory-eviction-tenacity"),
            lfu_log_factor: self.number("lfu-log-factor"),
            lfu_decay_time_min: self.number("lfu-decay-time"),
            lru_clock_resolution_ms: self.number("lru-clock-resolution"),
            active_expire_effort: self.number("active-expire-effort"),
        }
    }
}

/// The classes of clients with separate output limits, in the order in which Redis lists them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientClass {
    /// Clients that are neither replicas nor subscribed to a pub/sub channel.
    Normal,
    /// Clients that are replicas of this server.
    Replica,
    /// Clients with a pub/sub subscription.
    PubSub,
}

#[cfg(test)]
mod tests {
    use super::*;
    use eviction::PolicyName;

    #[test]
    fn defaults_are_those_of_redis() {
        let config = Config::default();
        assert_eq!((config.databases, config.hz), (16, 10));
        assert_eq!(config.keyspace, Settings::default());
        assert_eq!(config.limits, Limits::default());
        assert_eq!(config.get("save").as_deref(), Some(""));
        assert_eq!(config.get("tcp-keepalive").as_deref(), Some("300"));
        assert_eq!(
            config.get("client-output-buffer-limit").as_deref(),
            Some("normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60")
        );
    }

    #[test]
    fn many_are_set_together_or_not_at_all() {
        let mut config = Config::default();
        config
            .set_all(&[("maxmemory", b"2mb"), ("maxmemory-policy", b"ALLKEYS-LRU")])
            .unwrap();
        assert_eq!(config.keyspace.maxmemory, 2 << 20);
        assert_eq!(config.keyspace.policy, PolicyName::AllKeysLru);
        let refused = config
            .set_all(&[("maxmemory", b"1mb"), ("hz", b"soon")])
            .unwrap_err()
            .to_string();
        assert!(
            refused.ends_with("argument couldn't be parsed into an integer"),
            "{refused}"
        );
        assert_eq!(config.keyspace.maxmemory, 2 << 20);
    }

    #[test]
    fn refusals_are_in_redis_words() {
        let mut config = Config::default();
        let mut refusal =
            |name: &str, value: &[u8]| config.set_all(&[(name, value)]).unwrap_err().to_string();
        assert_eq!(
            refusal("nix", b"1"),
            "Unknown option or number of arguments for CONFIG SET - 'nix'"
        );
        let reason = |text: String| text.split_once(" - ").unwrap().1.to_owned();
        assert_eq!(
            reason(refusal("databases", b"1")),
            "can't set immutable config"
        );
        assert_eq!(
            reason(refusal("hz", b"0x")),
            "argument couldn't be parsed into an integer"
        );
        assert_eq!(
            reason(refusal("maxmemory", b"1 gb")),
            "argument must be a memory value"
        );
        assert_eq!(
            reason(refusal("activedefrag", b"1")),
            "argument must be 'yes' or 'no'"
        );
        assert_eq!(
            reason(refusal("maxmemory-samples", b"0")),
            "argument must be between 1 and 2147483647 inclusive"
        );
        let choices = reason(refusal("maxmemory-policy", b"lru"));
        assert!(
            choices.starts_with("argument(s) must be one of the following: volatile-lru, "),
            "{choices}"
        );
    }

    #[test]
    fn aliases_show_and_set_the_same_value() {
        let mut config = Config::default();
        config.set("hash-max-ziplist-entries", "7").unwrap();
        assert_eq!(
            config.get("hash-max-listpack-entries").as_deref(),
            Some("7")
        );
    }
}
