//! The catalogue of metrics: for each its name, its unit, whether a higher value is better, how repetitions combine, and
//! what it means. `recording::metric` reads the values, and `docs/metrics.md` is generated from the rows below.
//! Recordings name a metric as its row does.

mod any;
#[macro_use]
mod declare;
#[cfg(test)]
mod manual;

pub use any::{AnyMetric, Part};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The unit of a measured value. Values are stored in the base unit, so that a ratio is 0 to 1 and a time is in
/// seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Unit {
    /// A ratio from 0 to 1, which people read as a percentage.
    Share,
    /// A time in seconds.
    Seconds,
    /// A size in bytes.
    Bytes,
    /// A number per second, such as requests per second.
    Rate,
    /// A number without a unit.
    Count,
}

/// Whether a higher or a lower value of a metric is better.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Better {
    /// The higher value is better.
    Higher,
    /// The lower value is better.
    Lower,
    /// Neither value is better: the metric describes the workload itself, so any difference is a fault.
    Neither,
}

impl Better {
    /// How much worse `now` is than `before`, in the unit of the metric. The result is 0 if `now` is as good or better.
    #[must_use]
    pub fn worse_by(self, before: f64, now: f64) -> f64 {
        match self {
            Self::Higher => (before - now).max(0.0),
            Self::Lower => (now - before).max(0.0),
            Self::Neither => (now - before).abs(),
        }
    }
}

/// A kind of metric that a warning can make unreliable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FigureKind {
    /// Metrics that depend on the speed of replies: throughput and latency.
    Speed,
    /// Metrics that depend on which keys exist: hit ratio, survival, evictions and memory.
    Keys,
    /// Metrics that depend on whether requests were answered, such as the number of errors.
    Errors,
}

/// How the repetitions of a variant give one value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Combine {
    /// The mean of the repetitions that have measured the metric.
    Mean,
    /// The largest value of any repetition.
    Max,
    /// The value of the merged histograms. A mean of percentiles would be no percentile.
    Pooled,
}

/// What a metric is about, and so what a workload needs to measure it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    Requests,
    Latency,
    Stalls,
    Reads,
    Values,
    Length,
    KeyFrequency,
    Cluster,
    Recovery,
    Duplicates,
    Application,
    Delivery,
    Survival,
    Fate,
    ReadBack,
    Server,
    ServerCpu,
    Bytes,
    Checks,
    Transactions,
    Connect,
    TlsHandshake,
}

impl Topic {
    /// Whether its metrics say how clients get over failures, so that they are rarely useful without events.
    pub fn is_of_failures(self) -> bool {
        matches!(self, Self::Recovery | Self::Duplicates | Self::ReadBack)
    }
}

/// A row of the catalogue.
#[derive(Debug, Clone, Copy)]
pub struct Definition {
    /// The name in expressions. `N` stands for a percentile, and `GROUP` for a survival group.
    pub name: &'static str,
    /// The name in tables and plots, if it is another one.
    title: Option<&'static str>,
    pub unit: Unit,
    pub better: Better,
    pub combine: Combine,
    pub kind: FigureKind,
    pub topic: Topic,
    /// The doc comment of the row, which begins with a space.
    meaning: &'static str,
}

impl Definition {
    /// What the metric means, in one sentence.
    pub fn meaning(&self) -> &'static str {
        self.meaning.trim_start()
    }

    fn title(&self) -> &'static str {
        self.title.unwrap_or(self.name)
    }
}

catalogue! {
    /// A value that is measured in one phase, such as its hit ratio.
    #[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
    pub enum PhaseMeasure {
        /// The number of replies, including error replies.
        "operations" => Operations, Count, Higher, Mean, Speed, Requests;
        /// The number of replies per second.
        "throughput" as "requests/s" => Throughput, Rate, Higher, Mean, Speed, Requests;
        /// The number of error replies and of requests without a reply.
        "errors" => Errors, Count, Lower, Mean, Errors, Requests;
        /// The number of errors divided by the number of requests.
        "error_rate" => ErrorRate, Share, Lower, Mean, Errors, Requests;
        /// Requests without a reply: the request timed out, its connection was lost, or the phase ended first.
        "unanswered" => Unanswered, Count, Lower, Mean, Errors, Requests;
        /// The number of reads that found their key.
        "hits" => Hits, Count, Higher, Mean, Keys, Reads;
        /// The number of reads that did not find their key.
        "misses" => Misses, Count, Lower, Mean, Keys, Reads;
        /// The number of hits divided by the number of reads.
        "hit_ratio" as "hit ratio" => HitRatio, Share, Higher, Mean, Keys, Reads;
        /// The number of values read that fail their checksum.
        "corrupt" => Corrupt, Count, Lower, Mean, Keys, Values;
        /// The number of values read that were written under another key.
        "foreign" => Foreign, Count, Lower, Mean, Keys, Values;
        /// The number of different keys that were requested.
        "distinct" => Distinct, Count, Neither, Mean, Keys, KeyFrequency;
        /// The share of the requests that went to the most requested key.
        "hottest_share" => HottestShare, Share, Neither, Mean, Keys, KeyFrequency;
        /// The exponent of the Zipf distribution that fits the requested keys best.
        "exponent" => Exponent, Count, Neither, Mean, Keys, KeyFrequency;
        /// The optimal hit ratio (Belady): no cache of the same size can have a higher one.
        "ideal_hit_ratio" as "optimal hit ratio" => IdealHitRatio, Share, Neither, Mean, Keys, Reads;
        /// The mean latency.
        "latency.mean" => LatencyMean, Seconds, Lower, Pooled, Speed, Latency;
        /// The highest latency.
        "latency.max" => LatencyMax, Seconds, Lower, Pooled, Speed, Latency;
        /// The share of the requests that went to the busiest cluster node.
        "busiest_node_share" => BusiestNodeShare, Share, Lower, Mean, Keys, Cluster;
        /// Requests to all nodes, divided by the seconds of CPU time that the busiest node used.
        "busiest_node_rate" => BusiestNodeRate, Rate, Higher, Mean, Speed, Cluster;
        /// The longest outage that the phase has met, with its parts in other phases, for any shard and for reads or writes. It is 0 without one.
        "recovery" => Recovery, Seconds, Lower, Mean, Keys, Recovery;
        /// The time from the start of an outage until as many requests succeed per second as before.
        "recovery.old_rate" => RecoveryOldRate, Seconds, Lower, Mean, Keys, Recovery;
        /// How often the server applied requests such as INCR and RPUSH without acknowledging them.
        "duplicates" => Duplicates, Count, Lower, Mean, Errors, Duplicates;
        /// The number of page queries that the database answered.
        "queries" => Queries, Count, Lower, Mean, Keys, Application;
        /// The number of page queries that the application asked for, including those that never got a connection to the database.
        "asked_queries" => AskedQueries, Count, Lower, Mean, Keys, Application;
        /// The number of redundant page queries, as in a stampede: another request had already asked the same.
        "duplicate_queries" => DuplicateQueries, Count, Lower, Mean, Keys, Application;
        /// The share of the requests that failed, or took longer than the `objective` of the application.
        "slow_share" as "share of slow requests" => SlowShare, Share, Lower, Mean, Speed, Application;
        /// The number of page views that returned an old page.
        "stale_reads" => StaleReads, Count, Lower, Mean, Keys, Application;
        /// The longest time for which an old page was returned after its row had changed.
        "stale_age.max" => StaleAgeMax, Seconds, Lower, Max, Keys, Application;
        /// The memory of all caches at the end of the phase.
        "cache_memory" => CacheMemory, Bytes, Lower, Mean, Keys, Application;
        /// The number of messages that subscribers received.
        "delivered" => Delivered, Count, Higher, Mean, Speed, Delivery;
        /// The number of deliveries that are missing although the server acknowledged the message.
        "lost" => Lost, Count, Lower, Mean, Errors, Delivery;
        /// The number of deliveries that are missing for messages that the server never acknowledged.
        "undetermined" => Undetermined, Count, Lower, Mean, Errors, Delivery;
        /// The number of messages that arrived after a later message of the same publisher.
        "out_of_order" => OutOfOrder, Count, Lower, Mean, Speed, Delivery;
        /// The mean time from the scheduled time of a message to its delivery.
        "delivery.mean" => DeliveryMean, Seconds, Lower, Pooled, Speed, Delivery;
        /// The longest time from the scheduled time of a message to its delivery.
        "delivery.max" => DeliveryMax, Seconds, Lower, Pooled, Speed, Delivery;
        /// The latency at a percentile from 0 to 100, measured from the scheduled time in an open loop and from the send in
        /// a closed loop.
        "latency.pN" as "pN" => LatencyPercentile(at: f64), Seconds, Lower, Pooled, Speed, Latency;
        /// The delivery time at a percentile from 0 to 100, where a lost delivery counts as slower than any other.
        "delivery.pN" => DeliveryPercentile(at: f64), Seconds, Lower, Pooled, Speed, Delivery;
        /// The CPU time (user and system) of the server, or of all nodes of a cluster, divided by the number of replies.
        "cpu_per_request" as "server CPU per request" => CpuPerRequest, Seconds, Lower, Mean, Speed, ServerCpu;
        /// The highest number of scheduled requests per second that meets the objective in `rate: { highest: … }`; 0 if none does.
        "highest_rate" as "highest rate" => HighestRate, Rate, Higher, Mean, Speed, Requests;
        /// The number of stalls, in which requests waited for a server far longer than usual. Those of cachebench itself do not count.
        "stalls" => Stalls, Count, Lower, Max, Speed, Stalls;
        /// The length of the longest stall; 0 without any.
        "stalls.max" as "longest stall" => LongestStall, Seconds, Lower, Max, Speed, Stalls;
        /// The lengths of all stalls together.
        "stalls.total" as "time in stalls" => StalledTime, Seconds, Lower, Max, Speed, Stalls;
        /// The number of commands to the cache server that failed or timed out, so that the application continued without the cache.
        "cache_errors" => CacheErrors, Count, Lower, Mean, Errors, Application;
        /// The highest number of page queries that the database answered in one second of the phase.
        "peak_queries" as "queries in the worst second" => PeakQueries, Count, Lower, Mean, Keys, Application;
        /// The highest number of errors in one second of the phase.
        "peak_errors" as "errors in the worst second" => PeakErrors, Count, Lower, Mean, Errors, Requests;
        /// The mean number of misses per second of the cache's clock, which is the usual load on a database behind the cache. It includes those of phases in `parallel`.
        "misses_per_second" as "misses/s" => MissRate, Rate, Lower, Mean, Keys, Reads;
        /// The highest number of misses in one second of the phase, which is the peak load on a database behind the cache. It includes those of phases in `parallel`.
        "peak_misses" as "misses in the worst second" => PeakMisses, Count, Lower, Mean, Keys, Reads;
        /// The time from which the hit ratio stays at N or above, such as `80%`, until the end of the phase.
        "time_to_hit_ratio(N)" as "time to a hit ratio of N" => TimeToHitRatio(goal: f64), Seconds, Lower, Mean, Keys, Reads;
        /// The time from which the misses stay at N or below, such as `100/s`.
        "time_to_misses(N)" as "time until misses fall to N" => TimeToMisses(goal: f64), Seconds, Lower, Mean, Keys, Reads;
        /// The highest number of elements in any collection that the phase names, such as a queue. It is sampled ten times a second.
        "peak_length" as "peak length" => PeakLength, Count, Lower, Max, Keys, Length;
        /// The number of elements in the longest of these collections, after the phase and those in `parallel` with it.
        "final_length" as "final length" => FinalLength, Count, Lower, Mean, Keys, Length;
        /// The time from which none of these collections has more than N elements.
        "time_to_length(N)" as "time until the length falls to N" => TimeToLength(goal: f64), Seconds, Lower, Mean, Keys, Length;
        /// The number of fields and members that reads did not find in keys that exist. These reads are hits.
        "missing_fields" as "missing fields" => MissingFields, Count, Lower, Mean, Keys, Reads;
        /// The share of the commands in a replayed log that may use keys, but were not replayed.
        "left_out" as "left out of the log" => LeftOut, Share, Lower, Mean, Keys, Requests;
        /// The number of keys that the application of a replayed log writes after a miss or a stale hit.
        "refills" => Refills, Count, Lower, Mean, Keys, Requests;
        /// The share of refills that the replay had to make up, because the log shows none for that key.
        "made_up_refills" as "refills made up" => MadeUpRefills, Share, Lower, Mean, Keys, Requests;
        /// The share of the workload's keys that belong to another server after the events of the phase, such as `add`.
        "moved_keys" as "moved keys" => MovedKeys, Share, Lower, Mean, Keys, Cluster;
        /// The mean time by which a replica was behind its master, in a workload with `read_from` outside a cluster.
        "replica_lag.mean" as "mean lag of the replicas" => ReplicaLagMean, Seconds, Lower, Mean, Speed, Cluster;
        /// The longest time by which a replica was behind its master.
        "replica_lag.max" as "longest lag of a replica" => ReplicaLagMax, Seconds, Lower, Max, Speed, Cluster;
        /// The bytes of all commands that the clients sent, without TLS and TCP overhead.
        "bytes_sent" as "bytes sent" => BytesSent, Bytes, Neither, Mean, Speed, Bytes;
        /// The bytes of all replies that the clients received.
        "bytes_received" as "bytes received" => BytesReceived, Bytes, Neither, Mean, Speed, Bytes;
        /// The bytes that the clients sent in one second.
        "bytes_sent_per_second" as "bytes sent/s" => BytesSentPerSecond, Bytes, Higher, Mean, Speed, Bytes;
        /// The bytes that the clients received in one second.
        "bytes_received_per_second" as "bytes received/s" => BytesReceivedPerSecond, Bytes, Higher, Mean, Speed, Bytes;
        /// The size of the values that GET and MGET did not find, divided by that of all values that they requested.
        "byte_miss_ratio" as "byte miss ratio" => ByteMissRatio, Share, Lower, Mean, Keys, Reads;
        /// The share of the checked replies that passed their `check`. An error reply fails it.
        "checks" as "checks passed" => Checks, Share, Higher, Mean, Keys, Checks;
        /// The number of replies that failed their `check`.
        "failed_checks" as "failed checks" => FailedChecks, Count, Lower, Mean, Keys, Checks;
        /// The number of replies to EXEC.
        "transactions" => Transactions, Count, Higher, Mean, Speed, Transactions;
        /// The number of transactions that were not executed, because a watched key had changed. They do not count as errors.
        "aborts" => Aborts, Count, Lower, Mean, Speed, Transactions;
        /// The number of aborts divided by the number of transactions.
        "abort_ratio" as "abort ratio" => AbortRatio, Share, Lower, Mean, Speed, Transactions;
        /// The number of connections that were opened during the phase, not counting the initial ones.
        "connections" => Connections, Count, Higher, Mean, Speed, Connect;
        /// The mean time until a new connection was ready, with the TLS handshake and the login.
        "connect.mean" => ConnectMean, Seconds, Lower, Pooled, Speed, Connect;
        /// The longest time until a new connection was ready.
        "connect.max" => ConnectMax, Seconds, Lower, Pooled, Speed, Connect;
        /// The time until a new connection was ready, at a percentile from 0 to 100.
        "connect.pN" => ConnectPercentile(at: f64), Seconds, Lower, Pooled, Speed, Connect;
        /// The mean time of a full TLS handshake.
        "tls_handshake.mean" => TlsHandshakeMean, Seconds, Lower, Pooled, Speed, TlsHandshake;
        /// The longest time of a full TLS handshake.
        "tls_handshake.max" => TlsHandshakeMax, Seconds, Lower, Pooled, Speed, TlsHandshake;
        /// The time of a full TLS handshake, at a percentile from 0 to 100.
        "tls_handshake.pN" => TlsHandshakePercentile(at: f64), Seconds, Lower, Pooled, Speed, TlsHandshake;
    }
}

catalogue! {
    /// A value that is measured in a whole repetition. The number is the index of a survival group.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
    pub enum RunMeasure {
        /// The share of a survival group's written keys that are still present after the last phase.
        "survival.GROUP" as "GROUP keys still present" => GroupSurvival(group: usize), Share, Higher, Mean, Keys, Survival;
        /// The share of the surviving keys that exact LRU would have kept too.
        "survival.fidelity" as "agreement with exact LRU" => Fidelity, Share, Higher, Mean, Keys, Survival;
        /// The number of keys that the server evicted.
        "server.evicted_keys" as "evicted keys" => EvictedKeys, Count, Lower, Mean, Keys, Server;
        /// The highest `used_memory` of the server that was sampled. For memcached, these are its pages and its hash table.
        "server.used_memory" as "peak memory" => UsedMemory, Bytes, Lower, Max, Keys, Server;
        /// The highest resident memory of the server that was sampled. It is unknown for an embedded server and in a simulation.
        "server.resident_memory" as "peak resident memory" => ResidentMemory, Bytes, Lower, Max, Keys, Server;
        /// The resident memory of the server at the end, divided by its `used_memory`.
        "server.fragmentation" as "fragmentation ratio" => Fragmentation, Count, Lower, Mean, Keys, Server;
        /// How often masters had to send all their data to a replica (`sync_full` in INFO).
        "server.full_resyncs" as "full resyncs" => FullResyncs, Count, Lower, Mean, Keys, Server;
        /// The number of keys whose last acknowledged write was lost or cannot be read, and of lost increments of counters
        /// and lists.
        "read_back.lost" => LostWrites, Count, Lower, Mean, Keys, ReadBack;
        /// The number of written keys that are still present after the last phase.
        "survivors" => Survivors, Count, Higher, Mean, Keys, Survival;
        /// The number of a survival group's keys that are still present after the last phase.
        "survivors of GROUP" => GroupSurvivors(group: usize), Count, Higher, Mean, Keys, Survival;
        /// The `used_memory` of the server at the end, divided by its number of keys.
        "bytes_per_key" as "bytes per key" => BytesPerKey, Bytes, Lower, Mean, Keys, Server;
        /// The `used_memory` of the server at the end. Unlike the peak, it does not depend on when samples were taken.
        "final_memory" as "memory at the end" => FinalMemory, Bytes, Lower, Mean, Keys, Server;
        /// The share of the written keys that are present after the last phase. Unlike in `survival`, deleted keys count too.
        "fate.GROUP.present" as "share of GROUP keys that are present" => PresentShare(group: Option<usize>), Share, Higher, Mean, Keys, Fate;
        /// The share of the written keys that are gone because the server evicted them.
        "fate.GROUP.evicted" as "share of GROUP keys that were evicted" => EvictedShare(group: Option<usize>), Share, Lower, Mean, Keys, Fate;
        /// The share of the written keys that stayed until their TTL ended.
        "fate.GROUP.expired" as "share of GROUP keys that expired" => ExpiredShare(group: Option<usize>), Share, Neither, Mean, Keys, Fate;
        /// The share of the written keys that a command removed.
        "fate.GROUP.deleted" as "share of GROUP keys that were deleted" => DeletedShare(group: Option<usize>), Share, Neither, Mean, Keys, Fate;
        /// The share of the keys that are missing, and whose last write the server refused.
        "fate.GROUP.refused" as "share of GROUP keys that were refused" => RefusedShare(group: Option<usize>), Share, Lower, Mean, Keys, Fate;
        /// The idle time by which N% of the keys are evicted, for a whole N from 1 to 100. `eviction_age` alone is the median.
        "eviction_age.GROUP.pN" as "pN eviction age of GROUP keys" => EvictionAge(of: AgePercentile), Seconds, Higher, Mean, Keys, Fate;
        /// The share of the misses whose key nobody had written yet.
        "misses.GROUP.first_use" as "share of GROUP misses at first use" => FirstUseMisses(group: Option<usize>), Share, Neither, Mean, Keys, Fate;
        /// The share of the misses whose key was evicted, and would otherwise have been there.
        "misses.GROUP.evicted" as "share of GROUP misses after an eviction" => EvictedMisses(group: Option<usize>), Share, Lower, Mean, Keys, Fate;
        /// The share of the misses whose key's TTL had ended, even if the key was evicted before.
        "misses.GROUP.expired" as "share of GROUP misses after an expiry" => ExpiredMisses(group: Option<usize>), Share, Neither, Mean, Keys, Fate;
        /// The share of the misses whose key was deleted.
        "misses.GROUP.deleted" as "share of GROUP misses after a delete" => DeletedMisses(group: Option<usize>), Share, Neither, Mean, Keys, Fate;
        /// The share of the misses whose key's last write the server had refused.
        "misses.GROUP.refused" as "share of GROUP misses after a refused write" => RefusedMisses(group: Option<usize>), Share, Lower, Mean, Keys, Fate;
    }
}

/// A percentile of the eviction age of a survival group, or without one of all keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AgePercentile {
    /// The index of the survival group.
    pub group: Option<usize>,
    /// The percentile, from 1 to 100.
    pub percent: u8,
}

impl Default for AgePercentile {
    fn default() -> Self {
        Self {
            group: None,
            percent: 50,
        }
    }
}

/// The percentiles that reports and comparisons show. Expectations and trends can name any other.
const PERCENTILES: [f64; 3] = [50.0, 99.0, 99.9];

/// The measures that `cachebench compare` shows for each phase, in the order of its rows.
pub fn compared() -> impl Iterator<Item = PhaseMeasure> {
    use PhaseMeasure::{Duplicates, Errors, Lost, Recovery, RecoveryOldRate, Unanswered};
    [
        PhaseMeasure::HighestRate,
        PhaseMeasure::Throughput,
        PhaseMeasure::HitRatio,
    ]
    .into_iter()
    .chain(PERCENTILES.map(PhaseMeasure::LatencyPercentile))
    .chain([
        PhaseMeasure::CpuPerRequest,
        Errors,
        Unanswered,
        Recovery,
        RecoveryOldRate,
        Duplicates,
        Lost,
    ])
    .chain(PERCENTILES.map(PhaseMeasure::DeliveryPercentile))
    .chain([
        PhaseMeasure::Checks,
        PhaseMeasure::AbortRatio,
        PhaseMeasure::ConnectPercentile(99.0),
        PhaseMeasure::TlsHandshakePercentile(99.0),
    ])
}

/// A Prometheus counter or histogram from which a metric follows.
#[derive(Debug, Clone, Copy)]
pub struct Exported {
    pub name: &'static str,
    pub measure: PhaseMeasure,
    /// How the series differ from the metric.
    detail: &'static str,
}

impl Exported {
    pub const REQUESTS: Self = Self {
        name: "cachebench_requests_total",
        measure: PhaseMeasure::Operations,
        detail: "One series for each `operation`.",
    };
    pub const ERRORS: Self = Self {
        name: "cachebench_errors_total",
        measure: PhaseMeasure::Errors,
        detail: "One series for each `kind`, without the requests that are in flight when the phase ends.",
    };
    pub const READS: Self = Self {
        name: "cachebench_reads_total",
        measure: PhaseMeasure::Hits,
        detail: "Their `outcome` is `hit`, that of all other reads `miss`.",
    };
    pub const LATENCY: Self = Self {
        name: "cachebench_latency_seconds",
        measure: PhaseMeasure::LatencyPercentile(0.0),
        detail: "Use `histogram_quantile`. The sum is accurate to 3 %.",
    };
    pub const DELIVERY: Self = Self {
        name: "cachebench_delivery_seconds",
        measure: PhaseMeasure::DeliveryPercentile(0.0),
        detail: "The buckets have only the deliveries that arrived. The sum is accurate to 3 %.",
    };

    /// The text of the line `# HELP`.
    pub fn help(&self) -> String {
        format!("{} {}", self.measure.definition().meaning(), self.detail)
    }
}

impl RunMeasure {
    /// Whether expressions can name the measure. The others only the gate against a baseline compares.
    pub fn is_in_expressions(self) -> bool {
        self.definition().name.contains('.')
    }

    /// The measures of a run with the survival `groups`, in the order of the catalogue, apart from those [`Self::of_fates`].
    pub fn with_groups(groups: &[&str]) -> Vec<Self> {
        let each = |measure| match measure {
            Self::GroupSurvival(_) => (0..groups.len()).map(Self::GroupSurvival).collect(),
            Self::GroupSurvivors(_) => (0..groups.len()).map(Self::GroupSurvivors).collect(),
            other => vec![other],
        };
        let all = Self::all().filter(|measure| measure.definition().topic != Topic::Fate);
        all.flat_map(each).collect()
    }

    /// The fates, eviction ages and causes of misses, of all keys and of so many groups.
    pub fn of_fates(groups: usize) -> impl Iterator<Item = Self> {
        let of_group = |group| {
            let ages =
                [10, 50, 90].map(|percent| Self::EvictionAge(AgePercentile { group, percent }));
            let shares = Self::all().filter_map(move |measure| measure.share_of_group(group));
            shares.chain(ages)
        };
        std::iter::once(None)
            .chain((0..groups).map(Some))
            .flat_map(of_group)
    }

    /// If this is the share of a fate or of a cause of misses, the same for `group`.
    pub fn share_of_group(self, group: Option<usize>) -> Option<Self> {
        Some(match self {
            Self::PresentShare(_) => Self::PresentShare(group),
            Self::EvictedShare(_) => Self::EvictedShare(group),
            Self::ExpiredShare(_) => Self::ExpiredShare(group),
            Self::DeletedShare(_) => Self::DeletedShare(group),
            Self::RefusedShare(_) => Self::RefusedShare(group),
            Self::FirstUseMisses(_) => Self::FirstUseMisses(group),
            Self::EvictedMisses(_) => Self::EvictedMisses(group),
            Self::ExpiredMisses(_) => Self::ExpiredMisses(group),
            Self::DeletedMisses(_) => Self::DeletedMisses(group),
            Self::RefusedMisses(_) => Self::RefusedMisses(group),
            _ => return None,
        })
    }

    /// The survival group that the measure is about.
    pub fn group(self) -> Option<usize> {
        match self {
            Self::GroupSurvival(group) | Self::GroupSurvivors(group) => Some(group),
            Self::EvictionAge(AgePercentile { group, .. })
            | Self::PresentShare(group)
            | Self::EvictedShare(group)
            | Self::ExpiredShare(group)
            | Self::DeletedShare(group)
            | Self::RefusedShare(group)
            | Self::FirstUseMisses(group)
            | Self::EvictedMisses(group)
            | Self::ExpiredMisses(group)
            | Self::DeletedMisses(group)
            | Self::RefusedMisses(group) => group,
            _ => None,
        }
    }

    /// The name in expressions, such as `survival.read`.
    pub fn name(self, groups: &[&str]) -> String {
        self.with_group(self.definition().name, groups)
    }

    /// The name in tables and plots, such as `read keys still present`.
    pub fn title(self, groups: &[&str]) -> String {
        self.with_group(self.definition().title(), groups)
    }

    fn with_group(self, text: &str, groups: &[&str]) -> String {
        let text = match self {
            Self::EvictionAge(of) => text.replace("pN", &format!("p{}", of.percent)),
            _ => text.to_owned(),
        };
        match self.group() {
            Some(group) => text.replace("GROUP", groups.get(group).copied().unwrap_or("")),
            None => text
                .replace("GROUP.", "")
                .replace(" of GROUP keys", " of all keys")
                .replace("GROUP ", ""),
        }
    }
}

impl PhaseMeasure {
    /// The measures that have a fixed name, such as `hit_ratio`. A percentile is written with its number, as in
    /// `latency.p99`.
    pub fn named() -> impl Iterator<Item = (&'static str, Self)> {
        let named = Self::all().filter(|measure| measure.argument().is_none());
        named.map(|measure| (measure.definition().name, measure))
    }

    /// All measures, with the percentiles that reports show.
    pub fn usual() -> impl Iterator<Item = Self> {
        let named = Self::named().map(|(_, measure)| measure);
        named
            .chain(PERCENTILES.map(Self::LatencyPercentile))
            .chain(PERCENTILES.map(Self::DeliveryPercentile))
            .chain(PERCENTILES.map(Self::ConnectPercentile))
            .chain(PERCENTILES.map(Self::TlsHandshakePercentile))
    }

    /// The name in expressions, such as `latency.p99`.
    pub fn name(self) -> String {
        self.with_argument(self.definition().name)
    }

    /// The name in tables and plots, such as `p99`.
    pub fn title(self) -> String {
        self.with_argument(self.definition().title())
    }

    fn with_argument(self, text: &str) -> String {
        self.argument()
            .map_or_else(|| text.to_owned(), |argument| text.replace('N', &argument))
    }

    /// What stands for `N` in the name.
    fn argument(self) -> Option<String> {
        Some(match self.goal() {
            Some((Unit::Share, goal)) => format!("{}%", (goal * 1e8).round() / 1e6),
            Some((Unit::Rate, goal)) => format!("{goal}/s"),
            Some((_, goal)) => goal.to_string(),
            None => self.percentile()?.to_string(),
        })
    }

    /// For a measure of the time until a figure is reached, that figure with its unit.
    pub fn goal(self) -> Option<(Unit, f64)> {
        match self {
            Self::TimeToHitRatio(goal) => Some((Unit::Share, goal)),
            Self::TimeToMisses(goal) => Some((Unit::Rate, goal)),
            Self::TimeToLength(goal) => Some((Unit::Count, goal)),
            _ => None,
        }
    }

    /// The same measure for another `goal`.
    #[must_use]
    pub fn with_goal(self, goal: f64) -> Self {
        match self {
            Self::TimeToHitRatio(_) => Self::TimeToHitRatio(goal),
            Self::TimeToMisses(_) => Self::TimeToMisses(goal),
            Self::TimeToLength(_) => Self::TimeToLength(goal),
            other => other,
        }
    }

    pub(crate) fn percentile(self) -> Option<f64> {
        match self {
            Self::LatencyPercentile(at)
            | Self::DeliveryPercentile(at)
            | Self::ConnectPercentile(at)
            | Self::TlsHandshakePercentile(at) => Some(at),
            _ => None,
        }
    }

    pub fn topic(self) -> Topic {
        self.definition().topic
    }

    /// Whether a single moment decides the measure. It then scatters more than a total, so gates
    /// and exports have it only on request.
    pub fn is_momentary(self) -> bool {
        matches!(
            self,
            Self::PeakMisses | Self::PeakErrors | Self::PeakQueries
        ) || matches!(self.topic(), Topic::Length | Topic::Stalls)
            || self.goal().is_some()
    }

    /// Whether a single operation has the measure, as in `mix.get.latency.p99`.
    pub fn is_of_operation(self) -> bool {
        self == Self::Operations || matches!(self.topic(), Topic::Latency | Topic::Checks)
    }

    /// Whether a single key space has the measure, as in `mix.sessions.hit_ratio`.
    pub fn is_of_space(self) -> bool {
        matches!(self, Self::Hits | Self::Misses | Self::HitRatio)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_change_for_the_worse_counts() {
        let hit_ratio = PhaseMeasure::HitRatio.definition().better;
        assert_eq!(hit_ratio.worse_by(0.5, 0.9), 0.0);
        assert_eq!(hit_ratio.worse_by(0.75, 0.5), 0.25);
        let evicted_keys = RunMeasure::EvictedKeys.definition().better;
        assert_eq!(evicted_keys.worse_by(10.0, 4.0), 0.0);
        assert_eq!(evicted_keys.worse_by(4.0, 10.0), 6.0);
        let distinct = PhaseMeasure::Distinct.definition().better;
        assert_eq!(distinct.worse_by(4.0, 3.0), 1.0);
        assert_eq!(distinct.worse_by(3.0, 4.0), 1.0);
    }
}
