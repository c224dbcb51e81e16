//! The types of a plan as files contain it and as programs know it. They never change: see [`super::later`] for newer settings.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use cachebench_model::plan::{
    Address, Application, Capacity, Client, ClockKind, ClusterNode, Comparison, Directive, FanOut,
    KeyDistribution, KeySpace, LostReplies, Metric, Operation, PhaseEnd, Protocol, Rate, ReadFrom,
    SlotMove, Speed, Survival, Threads, Timeouts, Tls, TraceContent, TraceOperation, Ttl, Values,
    Variant,
};

/// Everything that a run needs to know about its workload.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Plan {
    /// The short name of the workload, which appears in file names and titles.
    pub name: String,
    /// The question that the workload answers, in one sentence, or an empty text.
    pub question: String,
    /// The seed of all random choices in a run.
    pub seed: u64,
    /// The server that receives the load.
    pub target: Target,
    /// The number of requests after which the virtual clock advances by one second, if no rate and no trace give the
    /// times of the requests. It is absent if the clock is real. In recordings without it, the virtual clock stood
    /// still during a phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nominal_rate: Option<f64>,
    /// Time limits for connecting, for a reply, and for a server that sends no replies at all.
    #[serde(default)]
    pub timeouts: Timeouts,
    /// The number of threads of the load generator.
    #[serde(default)]
    pub threads: Threads,
    /// The clients that send the requests. It is absent for the load generator's own clients.
    #[serde(default, skip_serializing_if = "Client::is_plain")]
    pub client: Client,
    /// The application servers that answer the requests of all phases. It is absent if the requests go to the cache
    /// itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub application: Option<Box<Application>>,
    /// The server directives that apply to all variants. A variant can override them.
    pub directives: Vec<Directive>,
    /// The memory limit of the server.
    pub capacity: Capacity,
    /// How much the number of keys that fit into the server may differ from the number in `capacity`, as a share of
    /// that number. A run with a larger difference is refused.
    #[serde(default)]
    pub capacity_tolerance: f64,
    /// The keys of the workload.
    pub keys: KeySpace,
    /// The values that are stored under the keys.
    pub values: Values,
    /// The pause between phases. It takes no real time on a virtual clock.
    pub settle: Duration,
    /// The phases in the order of the workload file.
    pub phases: Vec<Phase>,
    /// The actions on cluster nodes during the run, in order of phase and time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<Event>,
    /// Whether all acknowledged writes are read again after the last phase, to find lost ones.
    #[serde(default)]
    pub read_back: bool,
    /// Whether the run checks which keys are still present after the last phase.
    pub survival: Survival,
    /// All variants of the `compare` matrix; there is at least one. Each variant starts with an empty server.
    #[serde(rename = "cells")]
    pub variants: Vec<Variant>,
    /// The number of repetitions of each variant. Repetitions of different variants alternate.
    pub repeat: u32,
    /// The conditions that the results of the run must meet.
    pub expect: Vec<Expectation>,
    /// Warnings about settings of the workload file that have no effect, one sentence each. They also say whether the
    /// user has given `nominal_rate` or the permission `evict`. If `compare` varies the load or the target, this plan is that of the
    /// first variant, and the notes have what each other variant changes in it, and the server of each target.
    #[serde(flatten, with = "super::later")]
    #[schemars(with = "super::later::Fields")]
    pub notes: Vec<String>,
}

/// One step of a workload, which sends requests or pauses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Phase {
    /// The name of the phase in expectations and plots, which is unique in the workload.
    pub name: String,
    /// Whether the phase starts together with the phase before it, as in `parallel`, and not after it.
    #[serde(default)]
    pub beside: bool,
    /// The requests that the phase sends, or the length of its pause.
    pub action: Action,
}

/// What a phase does: it sends requests, or it pauses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// The phase sends requests.
    Load(Load),
    /// The phase sends nothing for this time. On a virtual clock, the clock advances at once.
    Pause(Duration),
}

/// The requests of a phase.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Load {
    /// The operations of the phase. The shares of those that are chosen at random add up to 1. The others have the
    /// share 0, because they follow another operation or come from a trace.
    #[serde(deserialize_with = "super::first_version::operations")]
    pub operations: Vec<Operation>,
    /// The numbers of the keys that requests use.
    pub keys: Range<u64>,
    /// The distribution of requests over the range in `keys`.
    pub order: KeyDistribution,
    /// Whether a permutation spreads the popular keys over the range, so that they are not neighbours. Phases with the
    /// same range use the same permutation.
    #[serde(default)]
    pub scattered: bool,
    /// When the phase ends: after a number of requests, after a time, or both.
    pub until: PhaseEnd,
    /// The number of connections that send requests.
    pub clients: u32,
    /// The maximum number of requests in flight per connection.
    pub pipeline: u32,
    /// When requests are sent: at a given rate, or after earlier replies.
    pub pace: Rate,
    /// The time to live of written keys, for the operations that set one.
    pub ttl: Ttl,
    /// The cluster nodes that receive read-only commands.
    #[serde(default)]
    pub read_from: ReadFrom,
    /// Which replies get lost, as if the network failed after the server had executed the request.
    #[serde(default)]
    pub lost_replies: LostReplies,
    /// The trace that the phase replays. It then determines the requests, and `keys`, `order` and `pace` have no
    /// effect.
    #[serde(default)]
    pub recorded: Option<Box<RecordedTrace>>,
    /// The channels and subscribers of a phase that publishes messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fan_out: Option<Box<FanOut>>,
}

/// A trace that a phase replays.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "TraceSource")]
pub struct RecordedTrace {
    /// The path of the trace file.
    pub file: PathBuf,
    /// The format of the trace file.
    pub format: TraceFormat,
    /// How fast the trace is replayed.
    pub speed: Speed,
    /// The text that is put before every key of the trace.
    pub prefix: String,
    /// The size and hash of the trace file. They are absent in a plan that was not run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<TraceContent>,
}

/// The format of a trace file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TraceFormat {
    /// libCacheSim's oracleGeneral: little-endian records of 24 bytes with the time (u32, seconds), the object ID
    /// (u64), the size (u32, bytes) and the next access (i64).
    OracleGeneral,
    /// libCacheSim's lcs format, versions 1 to 8.
    Lcs,
    /// A text file with one request per line. Columns are separated by commas, semicolons, vertical bars, tabs or
    /// spaces.
    Csv(TraceColumns),
    /// Twitter's cache traces: timestamp (seconds), key, key size, value size, client, operation and TTL (seconds).
    Twitter,
    /// The `kvcache` traces of Meta's CacheLib: key, operation, size, number of requests, key size and TTL (seconds).
    Kvcache,
    /// A text file with one key per line.
    Ids,
    /// The output of `redis-cli MONITOR`.
    Monitor,
}

/// The columns of a CSV trace. Each is given by its name in the first line or by its number, counted from 1. Only the
/// key column is required.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TraceColumns {
    /// The column with the key.
    pub key: String,
    /// The column with the time of the request: a number, which may have decimals, or a date.
    pub time: Option<String>,
    /// The column with the size of the value in bytes.
    pub size: Option<String>,
    /// The column with the operation, which is named as in Redis or memcached.
    pub operation: Option<String>,
    /// The column with the time to live in seconds. The value 0 and an empty field mean that the key does not expire.
    pub ttl: Option<String>,
    /// The column that says how many times the request was made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<String>,
    /// The unit of the time column. If it is absent, it is derived from the first time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_unit: Option<TimeUnit>,
    /// The meaning of words in the operation column. Lines whose word has no operation are skipped.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<(String, Option<TraceOperation>)>,
}

/// The unit of the times in a CSV trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "time_unit", rename_all = "snake_case")]
pub enum TimeUnit {
    /// The times are in seconds.
    S,
    /// The times are in milliseconds.
    Ms,
    /// The times are in microseconds.
    Us,
    /// The times are in nanoseconds.
    Ns,
    /// The times are in units of 100 ns, as in Windows and .NET.
    #[serde(rename = "100ns")]
    Ticks,
}

/// An action on a cluster at a given time in a phase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Event {
    /// The index of the phase in which the action starts. An action that is still in progress at the end of the phase
    /// ends with it.
    pub phase: usize,
    /// The time at which the action starts, counted from the start of the phase.
    pub at: Duration,
    /// The action, such as stopping a master.
    pub deed: ClusterAction,
}

/// An action on the nodes of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Deed")]
#[serde(rename_all = "snake_case")]
pub enum ClusterAction {
    /// Stops a node at once, as in a crash.
    Kill(ClusterNode),
    /// Starts a node again at the same address, without data.
    Restart(ClusterNode),
    /// Makes a replica the master by a coordinated failover (CLUSTER FAILOVER).
    Failover(ClusterNode),
    /// Lets a node hang, as after SIGSTOP: the node answers neither clients nor other nodes.
    Pause {
        /// The node that hangs.
        node: ClusterNode,
        /// How long the node hangs.
        length: Duration,
    },
    /// Cuts the network between some nodes and all others. Clients can still reach both sides.
    Partition {
        /// The nodes on one side of the partition.
        nodes: Vec<ClusterNode>,
        /// How long the partition lasts.
        length: Duration,
    },
    /// Moves hash slots with their keys from one master to another. A move from master 0 adds a server, and one to master 0 removes it.
    MigrateSlots(SlotMove),
}

/// The server that a workload drives.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Target {
    /// The embedded server, which runs in the cachebench process on a free loopback port.
    Embedded {
        /// The clock that TTLs, idle times and the LRU clock of the server follow.
        clock: ClockKind,
    },
    /// A cluster of embedded servers, which run in the cachebench process on free loopback ports.
    EmbeddedCluster {
        /// The number of masters. They share the hash slots evenly.
        masters: u32,
        /// The number of replicas of each master.
        replicas: u32,
    },
    /// A server program that cachebench starts on a free port in a temporary folder, and stops after the run.
    Spawn {
        /// The name of a program on `PATH`, or its path.
        program: PathBuf,
    },
    /// A cluster of server programs that cachebench starts on free ports in temporary folders, and stops after the run.
    SpawnCluster {
        /// The name of a program on `PATH`, or its path. Every node runs this program.
        program: PathBuf,
        /// The number of masters. They share the hash slots evenly.
        masters: u32,
        /// The number of replicas of each master.
        replicas: u32,
    },
    /// A server that is already running.
    Endpoint(Endpoint),
}

/// A running server: its address, how to connect to it, and what cachebench may do there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Endpoint {
    /// The address of the server. For a list of servers, for Sentinels and for memcached, its host is their URL.
    pub address: Address,
    /// The ACL user with which connections log in. An empty name stands for the default user.
    pub user: String,
    /// The password of the server, or an empty text. It is never written to a recording.
    #[serde(skip)]
    pub password: String,
    /// The environment variable that holds the password of the server, or an empty text.
    pub password_env: String,
    /// The number of the database that connections select.
    pub database: u32,
    /// Whether connections use TLS.
    pub tls: Tls,
    /// The version of the Redis protocol that connections use.
    pub protocol: Protocol,
    /// The name that CLIENT LIST shows for every connection. An empty text sets no name.
    pub client_name: String,
    /// Whether cachebench may send FLUSHALL and FLUSHDB.
    pub allow_flush: bool,
    /// Whether cachebench may send CONFIG SET.
    pub allow_config: bool,
    /// Whether cachebench may move hash slots and trigger failovers.
    #[serde(default)]
    pub allow_cluster: bool,
    /// Whether the address belongs to a node of a cluster. The load then goes to all nodes of that cluster.
    #[serde(default)]
    pub cluster: bool,
}

/// A condition that the results must meet, such as `mix.hit_ratio > 90%`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Expectation {
    /// The condition as the user wrote it.
    pub text: String,
    /// The variants that must meet the condition, as indices into [`Plan::variants`].
    #[serde(rename = "cells")]
    pub variants: Vec<usize>,
    /// The left side of the condition, such as `mix.hit_ratio`.
    pub left: Operand,
    /// The operator between the two sides of the condition, such as `<`.
    pub comparison: Comparison,
    /// The right side of the condition, such as `90%`.
    pub right: Operand,
}

/// One side of an expectation: a number or a measured value.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Operand {
    /// A constant in the base unit: seconds, bytes, a ratio from 0 to 1, a count, or a number per second.
    Number(f64),
    /// A measured value, such as the hit ratio of a phase.
    Metric(Metric),
}
