//! The phases of a workload: the requests that each phase sends, their keys, their number and their rate.

use serde_json::{Value, json};
use std::ffi::OsStr;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::client::LostReplies;
use super::keys::{KeySpace, Space, Values};
use super::masked::mask_arguments;
use super::operation::{Effect, Operation};
use super::search::Search;
use super::{Cycle, PhaseOptions, TimeNotation, is_default};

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
    /// Whether the answer of a report leaves the phase out.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_warm_up: bool,
    /// Whether it has `warm_up: auto`. Its end is only a limit, until the caches are known.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lasts_until_steady: bool,
    /// Whether its kind is `flood`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_flood: bool,
    /// The search for the highest rate, if the phase has one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub search: Option<Search>,
}

impl Phase {
    pub(super) fn has_several_commands_per_request(&self) -> bool {
        let mut operations = self.load().into_iter().flat_map(|load| &load.operations);
        operations.any(|operation| operation.follow.is_some())
            || self
                .options()
                .commands
                .iter()
                .any(|command| command.joins_next || command.handling.elements.is_some())
    }

    pub fn new(name: String, beside: bool, action: Action) -> Self {
        Self {
            name,
            beside,
            action,
            is_warm_up: false,
            lasts_until_steady: false,
            is_flood: false,
            search: None,
        }
    }

    /// The phase's share of [`Plan::workload`](super::Plan::workload), which names the objective of a search itself.
    pub(super) fn workload(&self) -> Value {
        let Self {
            name,
            beside,
            action,
            is_warm_up: _,
            lasts_until_steady: _,
            is_flood: _,
            search: _,
        } = self;
        let mut action = action.clone();
        if let Action::Load(load) = &mut action {
            load.options.keep_only_compared();
            // Baselines of releases that could not learn from a trace must stay comparable.
            if let Some(trace) = &mut load.recorded {
                trace.learns = false;
            }
        }
        let mut settings = json!({ "name": name, "beside": beside, "action": action });
        // `is_repeated` alone is not compared, so that the results of `memtier` stay comparable with those of releases without it.
        let values = &self.options().values;
        if values.own.is_some() {
            settings["values"] = json!(values);
        }
        settings
    }

    pub(super) fn forget_machine(&mut self) {
        let Self {
            action,
            name: _,
            beside: _,
            is_warm_up: _,
            lasts_until_steady: _,
            is_flood: _,
            search: _,
        } = self;
        if let Action::Load(Load {
            recorded: Some(trace),
            ..
        }) = action
            && trace.content.is_some()
        {
            trace.files.clear();
        }
    }

    pub(super) fn mask(&mut self) {
        let Self {
            action,
            name: _,
            beside: _,
            is_warm_up: _,
            lasts_until_steady: _,
            is_flood: _,
            search: _,
        } = self;
        #[rustfmt::skip]
        let Action::Load(Load {
            operations,
            keys: _, order: _, scattered: _, until: _, clients: _, pipeline: _, pace: _, ttl: _, read_from: _, lost_replies: _,
            recorded: _, fan_out: _, options: _, cycle: _,
        }) = action else { return };
        operations.iter_mut().for_each(mask_arguments);
    }

    /// A pause has the defaults.
    pub fn options(&self) -> &PhaseOptions {
        static NONE: LazyLock<PhaseOptions> = LazyLock::new(PhaseOptions::default);
        self.load().map_or_else(|| &*NONE, |load| &load.options)
    }

    pub fn load_mut(&mut self) -> Option<&mut Load> {
        match &mut self.action {
            Action::Load(load) => Some(load),
            Action::Pause(_) => None,
        }
    }

    /// The settings of the requests that the phase sends. The result is none for a pause.
    #[must_use]
    pub fn load(&self) -> Option<&Load> {
        match &self.action {
            Action::Load(load) => Some(load),
            Action::Pause(_) => None,
        }
    }

    /// Whether the phase publishes messages to subscribers.
    #[must_use]
    pub fn publishes(&self) -> bool {
        self.load().is_some_and(|load| load.fan_out.is_some())
    }
}

/// What a phase does: it sends requests, or it pauses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[expect(clippy::large_enum_variant, reason = "nearly all phases are loads")]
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
    pub recorded: Option<Box<RecordedTrace>>,
    /// The channels and subscribers of a phase that publishes messages.
    pub fan_out: Option<Box<FanOut>>,
    /// How the commands use their connection, and the other settings that few phases have.
    #[serde(default)]
    pub options: PhaseOptions,
    /// The fixed order of the operations, unless they are drawn at random.
    pub cycle: Option<Cycle>,
}

/// The channels, messages and subscribers of a phase that publishes. The channels replace the keys of its load.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FanOut {
    /// The names and the number of the channels.
    pub channels: KeySpace,
    /// The number of connections that subscribe to the channels.
    pub subscribers: u32,
    /// The command by which the subscribers subscribe, such as PSUBSCRIBE.
    pub by: Subscription,
    /// The sizes and contents of the messages. No message is shorter than [`FanOut::HEADER_BYTES`].
    pub messages: Values,
}

/// The command by which a subscriber subscribes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Default)]
#[serde(rename = "subscribe", rename_all = "snake_case")]
pub enum Subscription {
    /// Each subscriber sends SUBSCRIBE for one channel. The subscribers are spread evenly over the channels.
    #[default]
    Channel,
    /// Each subscriber sends SSUBSCRIBE for one shard channel. The subscribers are spread evenly over the channels.
    Shard,
    /// Each subscriber sends PSUBSCRIBE with a pattern that matches all channels.
    Pattern,
}

impl FanOut {
    /// The number of bytes in each message that hold its scheduled time and its number.
    pub const HEADER_BYTES: u64 = 32;

    /// Whether every subscriber receives the messages of all channels.
    #[must_use]
    pub fn is_pattern_subscription(&self) -> bool {
        self.by == Subscription::Pattern
    }
}

impl Load {
    /// Whether the load writes each of its keys once, as fast as it can.
    pub fn saves_each_key(&self) -> bool {
        let each_once = PhaseEnd::Count(self.keys.end.saturating_sub(self.keys.start));
        self.writes()
            && !self.reads()
            && self.recorded.is_none()
            && self.order == KeyDistribution::Sequential
            && self.pace == Rate::Closed
            && self.until == each_once
    }

    /// Whether the load sends a request for each of its keys.
    pub fn takes_each_key(&self) -> bool {
        let keys = self.keys.end.saturating_sub(self.keys.start);
        self.order == KeyDistribution::Sequential
            && self.until.count().is_some_and(|count| count >= keys)
    }

    pub fn reads_each_key(&self) -> bool {
        self.takes_each_key()
            && self
                .operations
                .iter()
                .all(|operation| operation.share == 0.0 || !operation.is_write())
    }

    /// Whether a replay may write a key after its miss although the trace shows no such write.
    pub fn fills(&self) -> bool {
        self.operations
            .first()
            .is_some_and(|read| read.follow.is_some())
    }

    /// Whether it replays a log, and what it sends depends on what its lookups find.
    pub fn reacts(&self) -> bool {
        self.recorded
            .as_ref()
            .is_some_and(|trace| trace.is_log() && self.fills())
    }

    /// A load that requests each of `keys` once in order, over one connection that waits for each reply.
    #[must_use]
    pub fn of(operations: Vec<Operation>, keys: Range<u64>) -> Self {
        Self {
            operations,
            until: PhaseEnd::Count(keys.end.saturating_sub(keys.start)),
            keys,
            order: KeyDistribution::Sequential,
            scattered: false,
            clients: 1,
            pipeline: 1,
            pace: Rate::Closed,
            ttl: Ttl::None,
            read_from: ReadFrom::Masters,
            lost_replies: LostReplies::None,
            recorded: None,
            fan_out: None,
            options: PhaseOptions::default(),
            cycle: None,
        }
    }

    /// Whether an operation of the load creates or changes keys.
    #[must_use]
    pub fn writes(&self) -> bool {
        let mut effects = self.operations.iter().map(|operation| operation.effect);
        effects.any(|effect| effect == Effect::Write)
    }

    /// Whether the load contains an operation that reads keys, so that its replies count as hits or misses.
    #[must_use]
    pub fn reads(&self) -> bool {
        let mut operations = self.operations.iter();
        operations.any(|operation| operation.effect.may_miss() || operation.lookups().is_some())
    }

    /// Whether the load reads whole values that cachebench generated, so that they can be verified.
    #[must_use]
    pub fn reads_values(&self) -> bool {
        self.recorded.is_none() && self.operations.iter().any(Operation::reads_value)
    }

    /// The key spaces from which the load chooses by weight before it draws a key. The result is empty unless the load
    /// draws from all keys at random.
    #[must_use]
    pub fn weighted_spaces<'a>(&self, keys: &'a KeySpace) -> &'a [Space] {
        if self.order != KeyDistribution::Sequential && self.keys == (0..keys.count) {
            &keys.spaces
        } else {
            &[]
        }
    }

    /// Whether requests have scheduled times and are sent without waiting for earlier replies (open loop).
    #[must_use]
    pub fn is_open_loop(&self) -> bool {
        match &self.recorded {
            Some(recorded) => recorded.speed != Speed::Unpaced,
            None => self.pace != Rate::Closed,
        }
    }
}

/// The servers that receive read-only commands that have a key and are not in a transaction. A replica may lag behind its master and return an older value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "read_from", rename_all = "snake_case")]
pub enum ReadFrom {
    /// Reads go to the master of the hash slot.
    #[default]
    Masters,
    /// Reads go to the replicas of the hash slot in turn, or to the master if no replica can be reached.
    Replicas,
    /// Reads go to the master and the replicas of the hash slot in turn.
    Any,
}

/// A trace that a phase replays.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RecordedTrace {
    /// The path of the trace file, or those of several logs that are merged by their times. `-` is the standard input.
    pub files: Vec<PathBuf>,
    /// The format of the trace file.
    pub format: TraceFormat,
    /// How fast the trace is replayed.
    pub speed: Speed,
    /// The text that is put before every key of the trace.
    pub prefix: String,
    /// The size and hash of the trace file. They are absent in a plan that was not run.
    pub content: Option<TraceContent>,
    /// Whether the trace itself decides what follows a miss.
    pub learns: bool,
    /// Whether the workload has no `on_miss`, and `learns` must still be decided from the rows of the table.
    #[serde(skip)]
    pub may_learn: bool,
    /// The TTLs that replace the recorded ones. The first pattern that matches a key counts. Where none does, the `ttl` of the phase
    /// is for the writes that the trace gives no TTL.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ttls: Vec<NewTtl>,
}

/// The TTL that a replay gives to some keys of its trace.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NewTtl {
    /// The pattern of their names, such as `page:*`.
    pub pattern: String,
    /// A fixed time, or none.
    pub ttl: Ttl,
}

impl RecordedTrace {
    /// Whether it is replayed as whole commands.
    pub fn is_log(&self) -> bool {
        self.format == TraceFormat::Monitor || self.learns
    }

    /// Whether it is a table without a column of sizes.
    pub fn lacks_sizes(&self) -> bool {
        matches!(&self.format, TraceFormat::Csv(columns) if columns.size.is_none())
    }

    /// Says why nothing can be learned from it, if that is so.
    pub fn why_unlearnable(&self) -> Option<&'static str> {
        match &self.format {
            TraceFormat::Monitor
            | TraceFormat::Twitter
            | TraceFormat::Kvcache
            | TraceFormat::Lcs => None,
            TraceFormat::Csv(columns) if columns.operation.is_some() => None,
            _ => Some(
                "`learn` needs a log of commands, or a table with a column `operation`; write `set` or `nothing` instead",
            ),
        }
    }

    /// The paths for a message.
    pub fn name(&self) -> String {
        let paths = self.files.iter().map(|file| file.display().to_string());
        paths.collect::<Vec<_>>().join(" + ")
    }

    /// The name of the last file without its folder.
    pub fn file_name(&self) -> &OsStr {
        self.files
            .last()
            .and_then(|file| file.file_name())
            .unwrap_or_default()
    }
}

/// The size and hash of a trace file, by which two runs of the same trace are recognized.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TraceContent {
    /// The size of the file in bytes, before decompression.
    pub bytes: u64,
    /// The 128-bit XXH3 hash of the first GiB of the file. For a shorter file it is what `xxh128sum` prints.
    pub xxh128: String,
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
    /// A format that has only the numbers of keys.
    Numbered(NumberedFormat),
}

/// The formats of public traces that have only the numbers of their keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum NumberedFormat {
    /// The traces of the ARC paper: each line has a first block, a number of blocks and two unused numbers.
    Arc,
    /// The traces of cache2k: big-endian numbers of 32 bits.
    Cache2k,
}

impl TraceFormat {
    /// The format as it is compared. Early baselines cannot tell a column `time (in days)` from the column `time` in days.
    #[must_use]
    pub fn comparable(&self) -> Self {
        let mut format = self.clone();
        if let Self::Csv(columns) = &mut format
            && let Some(time) = &mut columns.time
        {
            let suffix = match columns.time_unit {
                Some(TimeNotation::Days) => " (in days)",
                Some(TimeNotation::DayFirst) => " (day first)",
                Some(TimeNotation::MonthFirst) => " (month first)",
                _ => return format,
            };
            time.push_str(suffix);
            columns.time_unit = None;
        }
        format
    }

    /// Whether the format can record the time of each request.
    #[must_use]
    pub fn has_times(&self) -> bool {
        match self {
            Self::OracleGeneral | Self::Lcs | Self::Twitter | Self::Kvcache | Self::Monitor => true,
            Self::Csv(columns) => columns.time.is_some(),
            Self::Ids | Self::Numbered(_) => false,
        }
    }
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
    pub count: Option<String>,
    /// The unit of the time column. If it is absent, it is derived from the first time.
    pub time_unit: Option<TimeNotation>,
    /// The meaning of words in the operation column. Lines whose word has no operation are skipped.
    #[serde(default)]
    pub operations: Vec<(String, Option<TraceOperation>)>,
}

/// The operation of a request in a trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "trace_operation", rename_all = "snake_case")]
pub enum TraceOperation {
    /// Reads the key (GET). Every request of a trace without operations is a read.
    Get,
    /// Writes the key (SET).
    Set,
    /// Writes the key if it does not exist (SET NX).
    Add,
    /// Writes the key if it exists (SET XX).
    Replace,
    /// Changes the value and keeps its time to live, or creates the key (SET KEEPTTL).
    Append,
    /// Changes the value of an existing key and keeps its time to live (SET XX KEEPTTL), as append and incr do in
    /// memcached.
    Update,
    /// Increments or decrements the key, or creates it (INCR).
    Incr,
    /// Deletes the key (DEL).
    Delete,
    /// Sets the time to live of the key (PEXPIRE).
    Expire,
}

/// How fast a trace is replayed.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Speed {
    /// Requests are sent at their recorded times, this many times faster (open loop).
    Times(f64),
    /// Each connection sends the next request when a reply has arrived (closed loop).
    Unpaced,
}

/// The distribution of requests over a range of keys.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Order")]
#[serde(rename_all = "snake_case")]
pub enum KeyDistribution {
    /// The keys are requested from first to last, again and again.
    Sequential,
    /// Every key is equally likely.
    Uniform,
    /// Zipf's law: the key of rank `r` has a probability proportional to `r^-exponent`. The first key of the range has
    /// rank 1.
    Zipfian {
        /// The exponent of Zipf's law. With 0 every key is equally likely; YCSB uses 0.99.
        exponent: f64,
    },
    /// The `zipfian` distribution of YCSB: a rank is drawn from 10^10 items with the exponent 0.99, and its hash
    /// chooses the key.
    YcsbZipfian,
    /// The first keys of the range get a fixed share of the requests. These keys are equally likely, and so are all
    /// others.
    Hotspot(PopularityShare),
    /// The range is divided into parts, each with its share of the requests. The first part begins with the first key.
    Popularity(Vec<PopularityShare>),
    /// Zipf's law by age: the newest key has rank 1. At first, the last key of the range is the newest.
    Latest {
        /// The exponent of Zipf's law, as for [`KeyDistribution::Zipfian`].
        exponent: f64,
    },
    /// The `exponential` distribution of YCSB: the probability falls by the same factor from each key to the next older
    /// one. The newest keys, whose share is `keys` (`exponential.frac`), get the share `requests` of all requests
    /// (`exponential.percentile`).
    Exponential(PopularityShare),
    /// A normal distribution over the range of keys, cut off at both ends.
    Gaussian {
        /// The position of the most popular key, as a share of the range of keys: 0.5 is the middle.
        mean: f64,
        /// The standard deviation, as a share of the range of keys.
        deviation: f64,
    },
}

/// A share of the keys, and the share of the requests that these keys get.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Piece")]
pub struct PopularityShare {
    /// The share of the keys, which is above 0 and at most 1.
    pub keys: f64,
    /// The share of the requests, from 0 to 1, that go to the given share of the keys.
    pub requests: f64,
}

impl PopularityShare {
    /// A share that contains all keys and all requests.
    pub const ALL: Self = Self {
        keys: 1.0,
        requests: 1.0,
    };

    /// The share that contains all other keys, which get all other requests.
    #[must_use]
    pub fn remainder(self) -> Self {
        Self {
            keys: 1.0 - self.keys,
            requests: 1.0 - self.requests,
        }
    }
}

/// When a phase ends. An operation that follows another one does not count as a request here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Until")]
#[serde(rename_all = "snake_case")]
pub enum PhaseEnd {
    /// The phase ends after this number of requests.
    Count(u64),
    /// The phase ends after this time.
    Elapsed(Duration),
    /// The phase ends after a number of requests or after a time, whichever comes first.
    Either {
        /// The number of requests after which the phase ends.
        count: u64,
        /// The time after which the phase ends.
        elapsed: Duration,
    },
}

impl PhaseEnd {
    /// The number of requests after which the phase ends, if it has one.
    #[must_use]
    pub fn count(self) -> Option<u64> {
        match self {
            Self::Count(count) | Self::Either { count, .. } => Some(count),
            Self::Elapsed(_) => None,
        }
    }

    /// The time after which the phase ends, if it has one.
    #[must_use]
    pub fn elapsed(self) -> Option<Duration> {
        match self {
            Self::Elapsed(elapsed) | Self::Either { elapsed, .. } => Some(elapsed),
            Self::Count(_) => None,
        }
    }
}

/// When requests are sent. With a rate (open loop), each request has a scheduled time, from which its response time is
/// measured.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema, Default)]
#[schemars(rename = "Pace")]
#[serde(rename_all = "snake_case")]
pub enum Rate {
    /// Closed loop: a client sends its next request when a reply has arrived. The latency is the service time.
    #[default]
    Closed,
    /// Open loop with a constant rate, in requests per second over all clients.
    #[serde(rename = "rate")]
    Constant(f64),
    /// Open loop with a Poisson process: requests are independent of each other and have this mean rate per second.
    Poisson(f64),
    /// Open loop with a changing rate. After the last step, the rate stays constant.
    Profile(Vec<RateStep>),
}

/// A period in which the request rate is constant or changes linearly.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Stretch")]
pub struct RateStep {
    /// The rate at the start of the period, in requests per second.
    pub from: f64,
    /// The rate at the end of the period, in requests per second.
    pub to: f64,
    /// How long the period lasts.
    pub length: Duration,
}

/// The time to live of written keys. A new time to live is drawn for every write.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema, Default)]
#[serde(rename_all = "snake_case")]
pub enum Ttl {
    /// Keys do not expire.
    #[default]
    None,
    /// Keys expire after this time.
    After(Duration),
    /// Every time to live from `min` to `max` is equally likely.
    Uniform {
        /// The shortest time to live.
        min: Duration,
        /// The longest time to live.
        max: Duration,
    },
    /// The logarithm of the time to live is normally distributed.
    Lognormal {
        /// Half of the times to live are longer than this time.
        median: Duration,
        /// The standard deviation of the logarithm of the time to live.
        sigma: f64,
        /// The longest time to live. Longer times are reduced to it.
        max: Duration,
    },
    /// The time to live is exponentially distributed.
    Exponential {
        /// The mean of the times to live before they are limited to `max`.
        mean: Duration,
        /// The longest time to live. Longer times are reduced to it.
        max: Duration,
    },
}
