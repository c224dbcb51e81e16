//! The data model of recordings, schema `cachebench.recording/3`. Times are in seconds and sizes in bytes, unless a
//! name says otherwise.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::application::ApplicationRecord;
use super::cache_timeline::CacheTimeline;
use super::counts::{Bytes, Lag, Portion, Quota, Refills, Transactions};
use super::outages::Outages;
use super::peaks::{Lengths, Peak};
use super::search::SearchRecord;
use super::stalls::Stalls;
use super::warm_start::WarmStart;
use super::warning::Warning;
pub use crate::plan::metric::FigureKind;
use crate::plan::{Directive, Experiment, KeySpace, Plan};

/// The schema version that this program writes.
pub const SCHEMA: &str = "cachebench.recording/3";

/// The results of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Recording {
    /// The version of the data model: `cachebench.recording/3`.
    pub schema: String,
    /// The version of cachebench that wrote the recording.
    pub cachebench: String,
    /// When the run started (RFC 3339, UTC).
    pub started_at: String,
    /// The command line of the run, without passwords.
    pub command: Vec<String>,
    /// How the run ended.
    pub outcome: Outcome,
    /// The workload, including all default values.
    #[serde(rename = "plan")]
    pub experiment: Experiment,
    /// The server under test, or the first of several.
    pub server: Server,
    /// The server of each compared target; `None` for one that the run has not reached. Empty if the run compares no targets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<Option<Server>>,
    /// The machine that ran the load generator.
    pub machine: Machine,
    /// The parts of a run that several processes have run together; empty if one process ran it alone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<PartRecord>,
    /// The recordings that `cachebench merge` has added up to this one; empty for the recording of a run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub merged: Vec<MergedRecord>,
    /// The results of each variant, in the order of the plan.
    #[serde(rename = "cells")]
    pub variants: Vec<VariantRecord>,
    /// The results of the workload's expectations, one per expectation and variant.
    pub expectations: Vec<Verdict>,
    /// Warnings that limit how far the results can be trusted, each with advice.
    pub warnings: Vec<Warning>,
    /// How much the metrics vary between seeds; empty unless a gate has measured that for its verdict.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seed_variation: Vec<SeedVariation>,
}

/// How much a metric of a variant varies between seeds.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SeedVariation {
    /// The index of the variant.
    #[serde(rename = "cell")]
    pub variant: usize,
    /// The metric's name in the result of a gate.
    pub figure: String,
    /// The standard deviation, in the unit of the metric.
    pub standard_deviation: f64,
}

/// How a run ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// All variants and repetitions were measured.
    Complete,
    /// The user stopped the run. The recording contains the results up to then.
    Interrupted,
    /// An error ended the run. The recording contains the results up to then.
    Failed(String),
}

/// The server under test.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Server {
    /// The target without a password: `embedded`, `spawn:redis-server`, `redis://host:port/0`.
    pub target: String,
    /// The name of the server: `cachebench`, `redis`, `valkey` or as given by INFO; `unknown server` if INFO gives
    /// none.
    pub name: String,
    /// The version of the server; empty if unknown.
    pub version: String,
    /// The clock of the server: `virtual` or `real`.
    pub clock: String,
    /// The `run_id` in INFO, which is new at each start of a server; empty if unknown.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub run_id: String,
    /// The directives that influence the evictions or the speed of a cache, as returned by CONFIG GET in the first
    /// variant.
    pub configuration: BTreeMap<String, String>,
}

impl Server {
    /// Returns the name of the server, with its version if that is known.
    #[must_use]
    pub fn product(&self) -> String {
        format!("{} {}", self.name, self.version)
            .trim_end()
            .to_owned()
    }
}

/// The machine that ran the load generator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Machine {
    /// Operating system and kernel version.
    pub system: String,
    /// The model of the processor.
    pub processor: String,
    /// Number of CPU cores available to cachebench.
    pub cores: u32,
    /// Physical memory in bytes.
    pub memory_bytes: u64,
}

impl Machine {
    /// The `processor` of a system that does not name it.
    pub const UNKNOWN_PROCESSOR: &'static str = "unknown";

    /// Whether the system counts how long a thread has waited for a CPU, which is `client_delayed_s` of a phase.
    pub fn counts_delays(&self) -> bool {
        !self.system.starts_with("macos")
    }
}

/// A process that sent a part of a run's requests, usually on a machine of its own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PartRecord {
    /// A random text that all parts of a run have in common; empty if unknown.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub run: String,
    /// The number of the part, counted from 1.
    pub part: u32,
    /// The name of the machine.
    pub host: String,
    /// Number of threads of the load generator.
    pub workers: u64,
    /// Whether the part was lost during the run. Then the recording has only the results of phases that it had completed.
    #[serde(default)]
    pub is_lost: bool,
}

/// What distinguishes a recording in a merged one from others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MergedRecord {
    /// When the run started (RFC 3339, UTC).
    pub started_at: String,
    /// The command line of the run, without passwords.
    pub command: Vec<String>,
    /// The numbers of the parts in the recording.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<u32>,
}

/// The results of a variant, with all its repetitions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VariantRecord {
    /// The label of the variant, as in the plan.
    pub label: String,
    /// The directives in which this variant differs from the others.
    pub directives: Vec<Directive>,
    /// The results of each repetition of the variant.
    pub repetitions: Vec<Repetition>,
}

impl VariantRecord {
    /// The phase that has a steady state, with that state.
    pub fn steady_state(&self) -> Option<(&PhaseRecord, &super::steady_state::SteadyState)> {
        let mut phases = self.repetitions.first()?.phases.iter();
        phases.find_map(|phase| Some((phase, phase.steady_state.as_deref()?)))
    }

    /// The phases of all repetitions.
    pub fn phases(&self) -> impl Iterator<Item = &PhaseRecord> + Clone {
        self.repetitions.iter().flat_map(|one| &one.phases)
    }

    /// The server's statistics, as they were polled during all repetitions.
    pub fn samples(&self) -> impl Iterator<Item = &Sample> {
        self.repetitions.iter().flat_map(|one| &one.samples)
    }

    /// The surviving keys of each repetition that has looked for them.
    pub fn survivals(&self) -> impl Iterator<Item = &SurvivalRecord> {
        self.repetitions.iter().flat_map(|one| &one.survival)
    }

    /// Returns the hits and misses of all phases and repetitions together.
    #[must_use]
    pub fn reads(&self) -> Reads {
        self.reads_in(|_| true)
    }

    /// The same for the phases whose names are `counted`.
    pub fn reads_in(&self, counted: impl Fn(&str) -> bool) -> Reads {
        let phases = self.phases().filter(|phase| counted(&phase.name));
        phases.fold(Reads::default(), |sum, phase| Reads {
            hits: sum.hits.saturating_add(phase.hits),
            misses: sum.misses.saturating_add(phase.misses),
        })
    }
}

/// The results of one repetition of a variant.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Repetition {
    /// When the repetition started, in seconds of real time since the start of the run. This shows the order in which
    /// variants were measured.
    pub started_s: f64,
    /// The `maxmemory` setting in bytes; 0 without a limit.
    pub maxmemory_bytes: u64,
    /// The number of keys for which a simulated cache had room; absent for a server and for a size in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capacity_keys: Option<u64>,
    /// The results of each phase that was started.
    pub phases: Vec<PhaseRecord>,
    /// Counters per time interval, such as replies and hits, phase by phase. The intervals of parallel phases overlap.
    pub timeline: Vec<Interval>,
    /// Events in a cluster, such as failovers, in time order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<EventRecord>,
    /// The times in which clients were not served; absent if nobody has looked for them, as in a simulation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outages: Option<Outages>,
    /// How often masters had to send all their data to a replica; absent if the server does not report that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub full_resyncs: Option<u64>,
    /// The distribution of requests over nodes and hash slots; absent without a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<ClusterLoad>,
    /// Samples of the server's INFO in time order.
    pub samples: Vec<Sample>,
    /// Whether `rss_bytes` of the samples includes the load generator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_shared_rss: bool,
    /// The keys that were present after the last phase; absent if they were not looked up.
    pub survival: Option<SurvivalRecord>,
    /// Why keys are gone, and how long they stayed; absent if they were not followed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fates: Option<Box<super::fates::FateRecord>>,
    /// The result of reading back all acknowledged writes at the end of the repetition; absent if this was not
    /// requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_back: Option<ReadBackRecord>,
    /// Present if `read_back` also covers other writes than plain SET and MSET.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub journal: Option<JournalRecord>,
    /// Present if a simulation was scaled down to this share of the keys. All counts are then estimates for the whole workload, and
    /// there is no data for single keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_share: Option<f64>,
}

/// More about the keys in `read_back` that were checked against a journal of their writes, such as hashes and keys with a TTL.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JournalRecord {
    /// Number of missing keys whose TTL had run out. They are not among the checked keys.
    pub expired: u64,
    /// Whether only some keys were checked, because there were too many writes or a part of the run is missing.
    pub is_partial: bool,
    /// The keys that have lost a write, in the order of their rows.
    pub lost: Vec<LostKey>,
}

/// A key that is missing, or whose content does not follow from its acknowledged writes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LostKey {
    /// Its index in the columns of `losses`, which have the time of its last acknowledged write.
    pub row: usize,
    /// Its name, which a command template may have made.
    pub name: String,
}

impl Recording {
    /// See [`Experiment::first`].
    pub fn first_plan(&self) -> &Plan {
        self.experiment.first()
    }

    /// The value that the workload gives the directive `name` in a variant.
    pub fn directive<'a>(&'a self, variant: &'a VariantRecord, name: &str) -> Option<&'a str> {
        let own = variant
            .directives
            .iter()
            .find(|directive| directive.name == name);
        own.map(|own| own.value.as_str())
            .or(self.plan_of(&variant.label).directive(name))
    }

    /// The plan of the variant with this label.
    pub fn plan_of(&self, label: &str) -> &Plan {
        &self.experiment.variant(label).plan
    }

    /// The repetitions of all variants.
    pub fn repetitions(&self) -> impl Iterator<Item = &Repetition> + Clone {
        self.variants.iter().flat_map(|one| &one.repetitions)
    }

    pub fn repetitions_mut(&mut self) -> impl Iterator<Item = &mut Repetition> {
        let variants = self.variants.iter_mut();
        variants.flat_map(|one| &mut one.repetitions)
    }

    /// The phases of all repetitions.
    pub fn phases(&self) -> impl Iterator<Item = &PhaseRecord> {
        self.repetitions().flat_map(|one| &one.phases)
    }

    pub fn shares_core(&self) -> bool {
        self.any_phase(|one| one.shared_core)
    }

    /// Whether both runs used the same transport (TCP or a Unix socket), and both or neither shared a core with the server.
    pub fn has_path_like(&self, other: &Self) -> bool {
        self.shares_core() == other.shares_core() && self.uses_socket() == other.uses_socket()
    }

    pub fn uses_socket(&self) -> bool {
        self.any_phase(|phase| phase.unix_socket)
    }

    pub fn is_bench(&self) -> bool {
        self.command
            .get(1)
            .is_some_and(|subcommand| subcommand == "bench")
    }

    /// Whether this is the mix of `cachebench bench` on one server.
    pub fn is_plain_bench(&self) -> bool {
        self.is_bench()
            && self.variants.len() == 1
            && self
                .first_plan()
                .phases
                .last()
                .is_some_and(|phase| phase.name == "mix")
    }

    /// Whether more than the first fill of the cache was sent in batches.
    pub fn is_batched(&self) -> bool {
        let fill = self.first_plan().first_fill().map(|phase| &phase.name);
        self.any_phase(|phase| phase.batched && Some(&phase.name) != fill)
    }

    /// Whether a variant has run more than once.
    pub fn is_repeated(&self) -> bool {
        self.variants.iter().any(|one| one.repetitions.len() > 1)
    }

    /// Whether `holds` is true of a phase in any repetition.
    pub fn any_phase(&self, holds: impl Fn(&PhaseRecord) -> bool) -> bool {
        self.phases().any(holds)
    }

    pub fn commands_not_read_back(&self) -> Vec<String> {
        let has_journal = self.repetitions().any(|one| one.journal.is_some());
        self.first_plan().commands_not_read_back(has_journal)
    }
}

impl Repetition {
    /// The samples that tell the resident memory of the server alone.
    pub fn resident_samples(&self) -> impl DoubleEndedIterator<Item = &Sample> {
        self.samples.iter().filter(|sample| {
            sample.rss_bytes > 0 && sample.used_memory_bytes > 0 && !self.has_shared_rss
        })
    }

    /// Returns the events that started during `phase`.
    pub fn events_in(&self, phase: &PhaseRecord) -> impl Iterator<Item = &EventRecord> {
        let times = phase.times_s().start..=phase.times_s().end;
        let events = self.events.iter();
        events.filter(move |event| times.contains(&event.at_s))
    }

    /// Returns the number of keys whose last acknowledged write was lost, and of acknowledged increments that are missing in counters and
    /// lists. `None` if neither was checked.
    #[must_use]
    pub fn lost_writes(&self) -> Option<u64> {
        let found = self.read_back.as_ref()?;
        let counted = self.phases.iter().filter_map(|phase| phase.applied);
        (found.keys > 0 || self.journal.is_some() || counted.clone().next().is_some())
            .then_some(())?;
        // A key whose value could not be read after the run counts as lost.
        let lost = found.lost.saturating_add(found.unread);
        let increments = counted.map(|applied| applied.lost);
        Some(increments.fold(lost, u64::saturating_add))
    }
}

/// The longest recovery from any event of a phase, over all masters, in seconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct LongestRecovery {
    /// Time until requests for the keys of every master succeeded again; `None` if they did not until the end of the phase.
    pub first_success_s: Option<f64>,
    /// Time until every master answered as many requests as before; `None` if this did not happen until the end of the phase.
    pub old_rate_s: Option<f64>,
}

/// An event such as a failover during a cluster run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EventRecord {
    /// When the event started, in seconds since the start of the repetition.
    pub at_s: f64,
    /// When the event ended, in seconds since the start of the repetition; absent for events without a duration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_s: Option<f64>,
    /// A description of the event, such as which node was killed.
    pub what: String,
    /// The cluster nodes that the event stopped or isolated from others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stopped: Vec<String>,
    /// Why the event failed; absent if it succeeded.
    #[serde(default)]
    pub failure: Option<String>,
}

/// The results of one phase in one repetition.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PhaseRecord {
    /// The name of the phase, as in the plan.
    pub name: String,
    /// When the phase started, in seconds of real time since the start of the repetition.
    pub started_s: f64,
    /// How long the phase took, in seconds of real time.
    pub elapsed_s: f64,
    /// Number of replies, including error replies and the writes that follow a miss.
    pub operations: u64,
    /// Number of replies by operation (`get`, `set`, …).
    pub operations_by_kind: BTreeMap<String, u64>,
    /// Latency by operation (`get`, `set`, …), measured like the phase's `latency`; empty if the phase has only one
    /// operation.
    #[serde(default)]
    pub latency_by_kind: BTreeMap<String, Latency>,
    /// The time until a new connection was ready, with TLS and the login; absent without `reconnect_every`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connect: Option<Latency>,
    /// The part of `connect` that the TLS handshake took; absent without TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_handshake: Option<Latency>,
    /// Errors by kind: the error code of the reply (`OOM`, `ERR`, …), `timeout` or `disconnected`. In a cluster also
    /// `node_lost`, `node_unreachable` and `request_timeout`, which `operations` includes like error replies.
    pub errors: BTreeMap<String, u64>,
    /// The full text of the first error with the general code `ERR`, or of the first error of the database; absent if there
    /// was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unspecific_error: Option<String>,
    /// Number of scheduled requests, including the writes that follow a miss. This is the sum of `operations`,
    /// `in_flight`, and the errors `timeout` and `disconnected`.
    pub due: u64,
    /// Scheduled or sent requests without a reply at the end of the phase. Their age at that time is included in
    /// `latency`.
    pub in_flight: u64,
    /// Number of commands such as BLPOP that were still waiting for data at the end of the phase. No other figure includes them.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub blocked: u64,
    /// The times in which requests waited far longer than usual; absent if they were not looked for, as with blocking commands.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stalls: Option<Stalls>,
    /// For each of several servers, the time from when a client had a request for it until its reply, accurate to 1 %. The wait for a
    /// free connection or for another node is not included.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub latency_by_node: BTreeMap<String, Latency>,
    /// Number of reads that found their key.
    pub hits: u64,
    /// Number of reads that did not find their key.
    pub misses: u64,
    /// Hits and misses by key space; none if there is only one key space.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub reads_by_space: BTreeMap<String, Reads>,
    /// The bytes that were sent and received; absent if they were not counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<Bytes>,
    /// The sizes of the values that reads found (`hits`) and did not find (`misses`), in bytes; absent if they are unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_bytes: Option<Reads>,
    /// Reads, memory and keys in the cache's time, on a virtual clock and in a simulation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cache_timeline: Option<CacheTimeline>,
    /// Whether the cache's time is known to be the real one, so that `timeline` of the repetition shows it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_real_clock: bool,
    /// Number of misses that the phases in `parallel` with this one had while it ran.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub parallel_misses: u64,
    /// The second with the most misses, including those of parallel phases; absent without reads, or if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peak_misses: Option<Peak>,
    /// The second with the most failed requests; absent if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peak_errors: Option<Peak>,
    /// The second in which the database answered the most page queries; absent without an application.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peak_queries: Option<Peak>,
    /// The length of the longest collection; absent unless the workload names such a metric.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lengths: Option<Lengths>,
    /// The operations that got nil, or whose replies were counted by value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replies: Vec<super::replies::Replies>,
    /// The replies to EXEC; absent if the phase has no transactions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactions: Option<Transactions>,
    /// The search for the highest rate; absent if the phase has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<SearchRecord>,
    /// Number of fields and members that reads did not find in keys that exist.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub missing_fields: u64,
    /// The commands of a replayed log that were left out; none for other phases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<Portion>,
    /// The refills in the replay of a log; absent if it was sent as it was recorded, and for other phases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refills: Option<Refills>,
    /// What the replay of a log leaves open, if that log began on a server with keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warm_start: Option<WarmStart>,
    /// The keys that events gave to another server; none if the phase had no such event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_keys: Option<Portion>,
    /// How far the replicas were behind their master; absent if that was not measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replica_lag: Option<Lag>,
    /// The result of checking read values against their checksums; absent if values were not verified.
    #[serde(default)]
    pub verified: Option<Verified>,
    /// The delivery of messages sent with PUBLISH; absent if the phase sent no messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fan_out: Option<FanOutRecord>,
    /// What the application and its database did; absent if the phase sent its requests to the cache itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub application: Option<ApplicationRecord>,
    /// How often the server applied the phase's increments and list appends, compared with their replies; absent if this was not
    /// checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<AppliedRecord>,
    /// The number of scheduled requests per second, as a mean if the rate changes; absent for a closed loop.
    pub offered_rate: Option<f64>,
    /// Number of replies per second.
    pub throughput: f64,
    /// Latency, measured from the scheduled time in an open loop and from the send in a closed loop.
    pub latency: Latency,
    /// Latency from the send in an open loop; absent for a closed loop, where `latency` has the same meaning.
    pub service_time: Option<Latency>,
    /// Delay between the scheduled time and the send, if a connection was free; absent for a closed loop. The time that
    /// a request waited for a free connection is only included in `latency`.
    pub lateness: Option<Latency>,
    /// Number of requests that had to wait for a free connection.
    #[serde(default)]
    pub queued: u64,
    /// Number of threads of the load generator; 0 in recordings without this field.
    #[serde(default)]
    pub client_threads: u64,
    /// CPU time of the load generator's threads in seconds.
    pub client_cpu_s: f64,
    /// CPU time in seconds that the load generator's threads spent in a busy-wait for the next scheduled request. It is
    /// part of `client_cpu_s`.
    pub client_spin_s: f64,
    /// Time in seconds in which the load generator's threads were ready, but other threads used their cores; 0 if
    /// unknown. With `shared_core`, the time for which other threads kept it or the server from running.
    #[serde(default)]
    pub client_delayed_s: f64,
    /// An upper bound in nanoseconds for a single one of these waits: the longest time between two turns of a thread, which has one
    /// at least every 100 ms; absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_stall_ns: Option<u64>,
    /// The CPU quota of cachebench; absent without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_quota: Option<Quota>,
    /// The share of other processes in the CPU time that was used on the cores of cachebench, from 0 to 1. It is only recorded for an
    /// application, and only on Linux.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub others_cpu_share: Option<f64>,
    /// Whether the load generator and the server took turns on one core, so that no latency includes the time for waking another.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared_core: bool,
    /// Whether the embedded server got the load through a Unix socket instead of TCP, which lowers every latency.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unix_socket: bool,
    /// The warm cache for this traffic; present if it was asked for, or if a variant was not warm.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steady_state: Option<Box<super::steady_state::SteadyState>>,
    /// Whether the phase ran while the servers of other repetitions were idle in their `settle`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub staggered: bool,
    /// Whether other repetitions ran at the same time, each on its own core.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub concurrent: bool,
    /// Whether a measured phase was sent in batches larger than its `pipeline`: a log or the first fill on the embedded server, or requests to a distant
    /// server. The hits are the same, but a latency is that of a whole batch.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub batched: bool,
    /// The number of requests of each worker thread. Present only if a phase has a bound instead of its optimal hit ratio, which can be
    /// found later with these numbers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests_by_worker: Vec<u64>,
    /// Whether an idle load generator was allowed to wait for further replies of a pipeline, which its latencies include.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub coalesced: bool,
    /// Number of lost connections that were established again. Their unanswered requests are included in `errors`.
    #[serde(default)]
    pub reconnects: u64,
    /// Redirections and requests per node; absent without a cluster and for parallel phases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<ClusterRecord>,
    /// CPU time of the server in seconds, if known; absent for parallel phases.
    pub server_cpu_s: Option<f64>,
    /// The share of the time in which the main thread of the busiest node was working; for memcached, its worker threads on
    /// average. Absent if it is unknown, and for parallel phases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_busy_share: Option<f64>,
    /// The CPU quota of the node that it has stopped for longest; absent unless a server on this machine has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_quota: Option<Quota>,
    /// The way to the server; absent if it was not measured, as on a virtual clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<super::network::Network>,
    /// How requests were distributed over keys; absent for a pause and for an incomplete phase.
    #[serde(default)]
    pub drawn: Option<Drawn>,
}

/// How often the server applied requests such as INCR and RPUSH, compared with their replies. If several phases use a key, the numbers in
/// the replies tell in which phase a request was applied. Requests that were applied after the last reply of a phase with errors and before
/// the first reply of the next one count for the earlier phase. Keys that parallel phases use count for the first of these phases.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AppliedRecord {
    /// Number of counters and lists that the requests used.
    pub keys: u64,
    /// Number of requests that the server acknowledged.
    pub acknowledged: u64,
    /// Number of requests that ended with an error for the client.
    pub failed: u64,
    /// How often the server applied the requests, according to its counters and lists and to the replies. Includes requests that were lost
    /// later.
    pub applied: u64,
    /// How often the server applied requests without acknowledging them, summed over all keys. The client sent a request again after
    /// its reply was lost, or reported an error.
    pub duplicates: u64,
    /// Number of acknowledged requests that are missing in the counters and lists, or whose keys could not be read after the last phase.
    pub lost: u64,
    /// Number of acknowledged requests that are missing in the counters and lists, but possibly because the server evicted the keys.
    #[serde(default)]
    pub undetermined: u64,
}

impl AppliedRecord {
    /// Adds the numbers of another repetition.
    pub fn add(&mut self, other: &Self) {
        // A corrupt recording may contain any number.
        let sum = u64::saturating_add;
        *self = Self {
            keys: sum(self.keys, other.keys),
            acknowledged: sum(self.acknowledged, other.acknowledged),
            failed: sum(self.failed, other.failed),
            applied: sum(self.applied, other.applied),
            duplicates: sum(self.duplicates, other.duplicates),
            lost: sum(self.lost, other.lost),
            undetermined: sum(self.undetermined, other.undetermined),
        };
    }
}

/// Errors of requests that got no reply. [`PhaseRecord::operations`] does not count them.
const ABANDONED: [&str; 2] = ["timeout", "disconnected"];
/// Errors that the client raises in place of a reply. [`PhaseRecord::operations`] counts them, as it does error replies.
const FAILED_BY_CLIENT: [&str; 3] = ["node_lost", "node_unreachable", "request_timeout"];

pub(super) fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl PhaseRecord {
    /// How long the phase took on the cache's clock.
    pub fn cache_elapsed_s(&self) -> f64 {
        self.cache_timeline
            .as_ref()
            .map_or(self.elapsed_s, |timeline| timeline.elapsed_s())
    }

    /// The idle round trip; 0 if it was not measured.
    pub fn round_trip_s(&self) -> f64 {
        self.network.map_or(0.0, |network| network.round_trip_s)
    }

    /// The idle round trip, or the quickest reply if that is less: a core that has been idle takes a moment to wake up for a PING.
    pub fn quickest_round_trip_s(&self) -> f64 {
        // Requests for a lost node have a latency, although they may never have left this machine.
        if self.errors_of(&FAILED_BY_CLIENT) > 0 {
            return self.round_trip_s();
        }
        self.round_trip_s().min(self.latency.min_s)
    }

    /// See [`super::network::Network::batch`].
    pub fn batch(&self) -> Option<u32> {
        self.network?.batch
    }

    pub fn has_full_link(&self) -> bool {
        self.network
            .is_some_and(|network| network.queue_s.is_some())
    }

    /// Returns (sent, received).
    pub fn bytes_per_s(&self) -> Option<(f64, f64)> {
        if self.elapsed_s <= 0.0 {
            return None;
        }
        let bytes = self.bytes?;
        Some((
            bytes.sent as f64 / self.elapsed_s,
            bytes.received as f64 / self.elapsed_s,
        ))
    }

    /// Returns the number of failed requests, with or without an error reply.
    #[must_use]
    pub fn failed(&self) -> u64 {
        let errors = self.errors.values().copied();
        errors.fold(self.in_flight, u64::saturating_add)
    }

    /// The kinds of error replies with their numbers.
    pub fn error_replies(&self) -> impl Iterator<Item = (&String, &u64)> {
        let errors = self.errors.iter();
        errors.filter(|(kind, count)| {
            let kind = kind.as_str();
            **count > 0 && !ABANDONED.contains(&kind) && !FAILED_BY_CLIENT.contains(&kind)
        })
    }

    /// Returns the number of operations that did not fail.
    pub fn succeeded(&self) -> u64 {
        let answered = self
            .operations
            .saturating_sub(self.errors_of(&FAILED_BY_CLIENT));
        self.error_replies()
            .fold(answered, |rest, (_, count)| rest.saturating_sub(*count))
    }

    fn errors_of(&self, kinds: &[&str]) -> u64 {
        let counts = kinds.iter().filter_map(|kind| self.errors.get(*kind));
        counts.copied().fold(0, u64::saturating_add)
    }

    /// Returns the number of requests without a reply: timeouts, lost connections, and requests in flight at the end of
    /// the phase.
    #[must_use]
    pub fn unanswered(&self) -> u64 {
        self.in_flight
            .saturating_add(self.errors_of(&ABANDONED))
            .saturating_add(self.errors_of(&FAILED_BY_CLIENT))
    }
}

/// The delivery of messages that a phase sent with PUBLISH.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FanOutRecord {
    /// Number of messages that the server has acknowledged.
    pub published: u64,
    /// Expected number of deliveries of the acknowledged messages. Each message is expected once by every subscriber of
    /// its channel.
    pub expected: u64,
    /// Number of deliveries according to the server's replies to PUBLISH.
    pub reached: u64,
    /// Number of messages for which PUBLISH got no reply. The server may or may not have received them.
    #[serde(default)]
    pub unanswered: u64,
    /// Expected number of deliveries of the messages without a reply, if the server received all of them.
    #[serde(default)]
    pub doubtful: u64,
    /// Number of deliveries that have arrived at subscribers.
    pub delivered: u64,
    /// Number of missing deliveries of acknowledged messages.
    pub lost: u64,
    /// Number of missing deliveries of messages without a reply. The sum of `expected` and `doubtful` equals the sum of
    /// `delivered`, `lost` and `undetermined`, unless `is_partial` is set.
    #[serde(default)]
    pub undetermined: u64,
    /// Whether the results of some parts of the run are missing. The numbers of missing deliveries are unknown then, and `lost` and
    /// `undetermined` are 0.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
    /// Number of deliveries that arrived after a later message of the same publisher.
    pub out_of_order: u64,
    /// Number of received messages that other clients have published on the same channels.
    pub foreign: u64,
    /// Number of subscribers without a subscription at the end of the phase.
    pub disconnected: u64,
    /// Number of times that a subscriber subscribed again after its subscription had ended.
    #[serde(default)]
    pub resubscribed: u64,
    /// The longest time in seconds that a subscriber needed to subscribe again.
    #[serde(default)]
    pub resubscribe_max_s: f64,
    /// Time from the scheduled publication of a message to each of its deliveries. In a closed loop, time from the
    /// send.
    pub delivery: Latency,
    /// Time from the send of a message to each of its deliveries.
    pub transit: Latency,
    /// The largest error of these times in seconds if several parts of the run published and received the messages, because their
    /// clocks differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_error_s: Option<f64>,
    /// CPU time in seconds of the threads that receive messages. Each process has one for all its subscribers.
    pub listener_cpu_s: f64,
}

impl FanOutRecord {
    /// Computes the numbers of missing deliveries from the other numbers. `is_partial` tells whether the results of some parts of the run
    /// are missing.
    pub fn balance(&mut self, is_partial: bool) {
        self.is_partial = is_partial;
        (self.lost, self.undetermined) = (0, 0);
        if !is_partial {
            let asked = self.expected.saturating_add(self.doubtful);
            self.lost = self.expected.saturating_sub(self.delivered);
            self.undetermined = asked.saturating_sub(self.delivered.saturating_add(self.lost));
        }
    }
}

/// Redirections, requests and CPU time by cluster node during a phase.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterRecord {
    /// Number of MOVED redirections that the clients received.
    pub moved: u64,
    /// Number of ASK redirections that the clients received.
    pub asked: u64,
    /// Number of requests sent to each node. A redirected request counts for both nodes.
    pub requests_by_node: BTreeMap<String, u64>,
    /// CPU time of each node in seconds; only for the embedded cluster.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub cpu_s_by_node: BTreeMap<String, f64>,
}

impl ClusterRecord {
    /// Returns the busiest node's share of the requests, or `None` without requests.
    #[must_use]
    pub fn busiest_share(&self) -> Option<f64> {
        let all = self
            .requests_by_node
            .values()
            .copied()
            .fold(0, u64::saturating_add);
        let most = self.requests_by_node.values().max()?;
        (all > 0).then(|| *most as f64 / all as f64)
    }

    /// Returns the largest CPU time of any node in seconds, if known.
    #[must_use]
    pub fn most_cpu_s(&self) -> Option<f64> {
        let used = self.cpu_s_by_node.values().copied();
        used.reduce(f64::max).filter(|seconds| *seconds > 0.0)
    }
}

/// The distribution of requests over nodes and hash slots.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterLoad {
    /// The names of the nodes, such as `master 1`. A node that was added later is listed with its address.
    pub nodes: Vec<String>,
    /// The time slices for which requests were counted, in time order.
    pub slices: Vec<ClusterSlice>,
    /// Number of hash slots per range. In each time slice, requests are counted per range and not per slot. Sharded servers and a
    /// master with replicas have no hash slots, and a single range of 16384.
    pub slots_per_range: u64,
    /// The number of requests for each time slice and, within it, for each slot range, encoded like `last_access_ranks`
    /// in `survival`.
    pub requests_by_range: String,
    /// Which node served which slots, as seen by the clients: first the initial masters, then all changes in time
    /// order.
    pub owners: Vec<SlotsRecord>,
    /// The slot with the most requests in each phase.
    pub hottest: Vec<HotSlot>,
}

impl ClusterLoad {
    /// Whether the node with the index `node` served any hash slots at the time `at_s`.
    pub(super) fn is_master(&self, node: usize, at_s: f64) -> bool {
        let mut is_own = vec![false; usize::from(u16::MAX) + 1];
        for slots in self.owners.iter().filter(|slots| slots.at_s <= at_s) {
            let range = usize::from(slots.first)..=usize::from(slots.last);
            if let Some(range) = is_own.get_mut(range) {
                range.fill(slots.node == node);
            }
        }
        is_own.contains(&true)
    }

    /// Whether the node with the index `node` got any requests between the times `from_s` and `until_s`.
    pub(super) fn has_requests(&self, node: usize, from_s: f64, until_s: f64) -> bool {
        let slices = self.slices.iter();
        let mut slices =
            slices.filter(|slice| slice.at_s < until_s && slice.at_s + slice.length_s > from_s);
        slices.any(|slice| slice.requests.get(node).is_some_and(|count| *count > 0))
    }
}

/// The requests of `phase` for each node that could have got some: all masters, also idle ones,
/// and the replicas that were used.
pub fn requests_of_serving_nodes<'a>(
    phase: &'a PhaseRecord,
    load: Option<&ClusterLoad>,
) -> Vec<(&'a str, u64)> {
    let counted = phase
        .cluster
        .iter()
        .flat_map(|cluster| &cluster.requests_by_node);
    let (mut used, unused): (Vec<_>, Vec<_>) = counted
        .map(|(address, count)| (address.as_str(), *count))
        .partition(|(_, count)| *count > 0);
    // A simulation takes no real time, and lists only the nodes that could have got requests.
    if load.is_none() && phase.elapsed_s == 0.0 {
        used.extend(&unused);
    }
    // The phase knows nodes by address, and `load` by name, so only their numbers can be matched.
    if let Some(load) = load.filter(|_| !used.is_empty() && !unused.is_empty()) {
        let end_s = phase.started_s + phase.elapsed_s;
        let masters: Vec<_> = (0..load.nodes.len())
            .filter(|node| load.is_master(*node, end_s))
            .collect();
        let silent = masters
            .iter()
            .filter(|node| !load.has_requests(**node, phase.started_s, end_s));
        // A parallel phase can keep a master busy that this phase does not use.
        let idle = silent.count().max(masters.len().saturating_sub(used.len()));
        used.extend(std::iter::repeat_n(
            ("idle master", 0),
            idle.min(unused.len()),
        ));
    }
    used
}

impl ClusterLoad {
    /// Whether the nodes are those of a Redis Cluster.
    pub fn has_hash_slots(&self) -> bool {
        self.slots_per_range != u64::from(crate::plan::SLOTS)
    }
}

/// The number of requests to each cluster node in a time slice.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterSlice {
    /// When the time slice started, in seconds since the start of the repetition.
    pub at_s: f64,
    /// The length of the time slice in seconds.
    pub length_s: f64,
    /// The number of requests to each node, in the order of the list `nodes`. Nodes that were discovered later are
    /// missing.
    pub requests: Vec<u64>,
}

/// A range of hash slots that a node serves from some time on.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SlotsRecord {
    /// When the clients learned that the node serves this range, in seconds since the start of the repetition.
    pub at_s: f64,
    /// The first hash slot of the range.
    pub first: u16,
    /// The last hash slot of the range.
    pub last: u16,
    /// The node that serves the range, as an index into the list `nodes`, counted from 0.
    pub node: usize,
}

/// The hash slot with the most requests in a phase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HotSlot {
    /// Index of the phase in which the requests were counted. For parallel phases, the index of the first one.
    pub phase: usize,
    /// The number of the hash slot.
    pub slot: u16,
    /// Number of requests for keys in this hash slot during the phase.
    pub requests: u64,
    /// Number of requests for keys in all hash slots during the phase.
    pub of: u64,
    /// The phase's most requested key, if it is known and belongs to this hash slot.
    pub key: Option<String>,
}

/// Hits and misses of the reads in one key space.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reads {
    /// Number of reads that found their key.
    pub hits: u64,
    /// Number of reads that did not find their key.
    pub misses: u64,
}

impl Reads {
    /// Returns the hits divided by the reads, or `None` without reads.
    pub fn hit_ratio(self) -> Option<f64> {
        let reads = self.hits as f64 + self.misses as f64;
        (reads > 0.0).then(|| self.hits as f64 / reads)
    }
}

/// The result of checking read values against their checksums.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verified {
    /// Number of values that were read and checked against their checksums.
    pub values: u64,
    /// Number of values with a wrong checksum.
    pub corrupt: u64,
    /// Number of values with a correct checksum that had been written to another key.
    pub foreign: u64,
}

impl Verified {
    /// Adds the counts of checked values from another worker of the load generator.
    pub fn add(&mut self, other: &Self) {
        self.values += other.values;
        self.corrupt += other.corrupt;
        self.foreign += other.foreign;
    }
}

/// How the requests of a phase were distributed over keys. Writes that follow a miss are not included.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Drawn {
    /// Number of requests in the phase.
    pub requests: u64,
    /// How unevenly the requests were distributed; absent if there were too many requests or keys.
    pub census: Option<Census>,
    /// The optimal hit ratio; absent if nothing was read, or if the ratio could not be computed.
    pub ideal: Option<Ideal>,
    /// Why `census` or `ideal` is missing.
    pub left_out: Option<String>,
}

/// How unevenly the requests of a phase were distributed over keys.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Census {
    /// Number of different keys that were requested.
    pub distinct: u64,
    /// Share of the requests for the most requested key.
    pub hottest_share: f64,
    /// Share of the requests for the most requested 1 % of the requested keys, but at least for one key.
    pub hottest_percent_share: f64,
    /// Exponent of the closest Zipf distribution; absent if there were too few requests to estimate it.
    pub exponent: Option<f64>,
}

/// The optimal hit ratio (Belady), an upper bound for every cache of the same size. The optimal cache may start with
/// any keys of earlier phases, and its keys never expire.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Ideal {
    /// Size of the cache in keys: the largest number of keys seen in the server, or the calibrated capacity if that is
    /// larger. For a trace only the former is used, because the sizes of its values vary.
    pub room_keys: u64,
    /// The optimal number of hits divided by the number of reads.
    pub hit_ratio: f64,
}

/// A distribution of latencies.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Latency {
    /// Number of measured latencies.
    pub count: u64,
    /// Mean latency in seconds.
    pub mean_s: f64,
    /// Minimum latency in seconds.
    pub min_s: f64,
    /// Maximum latency in seconds.
    pub max_s: f64,
    /// The percentiles `50`, `90`, `99`, `99.9` and `99.99` of the latencies in seconds.
    pub percentiles_s: BTreeMap<String, f64>,
    /// The complete histogram of latencies in nanoseconds, in uncompressed HdrHistogram V2 format, as base64.
    pub histogram: String,
}

/// The results of a phase in one short time interval, of which the timeline consists.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Interval {
    /// When the interval started, in seconds since the start of the repetition.
    pub at_s: f64,
    /// The length of the interval in seconds.
    pub length_s: f64,
    /// The index of the phase that the interval belongs to.
    pub phase: usize,
    /// Number of replies in the interval.
    pub operations: u64,
    /// Number of reads that found their key.
    pub hits: u64,
    /// Number of reads that did not find their key.
    pub misses: u64,
    /// Number of failed requests in the interval.
    pub errors: u64,
    /// Number of failed requests by kind of error, with the same names as in `errors` of the phase.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub errors_by_kind: BTreeMap<String, u64>,
    /// Median latency in seconds.
    pub p50_s: f64,
    /// 99th percentile of latency in seconds.
    pub p99_s: f64,
    /// Maximum latency in seconds.
    pub max_s: f64,
    /// A coarse latency histogram in rising order. `[k, n]` means that `n` requests had a latency in range `k`. With
    /// `k = 4 * a + b` and `b` from 0 to 3, this range starts at `2^a * (1 + b / 4)` nanoseconds and ends where range
    /// `k + 1` starts. Empty in recordings without this field.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub latencies: Vec<(u16, u64)>,
}

/// Values from the server's INFO at one moment. Counters, such as evicted keys, start at 0 with the repetition.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Sample {
    /// When INFO was read, in seconds since the start of the repetition.
    pub at_s: f64,
    /// Memory that the server has allocated, in bytes (`used_memory`).
    pub used_memory_bytes: u64,
    /// Resident memory of the server in bytes (`used_memory_rss`); 0 if unknown, as for a server in the process of cachebench.
    pub rss_bytes: u64,
    /// Number of keys in all databases.
    pub keys: u64,
    /// Number of keys removed by `maxmemory` (`evicted_keys`).
    pub evicted_keys: u64,
    /// Number of keys removed by their TTL (`expired_keys`).
    pub expired_keys: u64,
    /// Number of reads that found their key (`keyspace_hits`).
    pub hits: u64,
    /// Number of reads that did not find their key (`keyspace_misses`).
    pub misses: u64,
    /// CPU time of the server (user and system) in seconds.
    pub cpu_s: f64,
}

impl Sample {
    pub fn fragmentation(&self) -> f64 {
        self.rss_bytes as f64 / self.used_memory_bytes as f64
    }
}

/// Which keys of the workload were present after the last phase.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SurvivalRecord {
    /// Number of keys that could not be looked up, because their nodes were down. No other number in this record
    /// includes them.
    #[serde(default)]
    pub unread: u64,
    /// Number of keys that were written at least once.
    pub written: u64,
    /// Number of written keys that were present after the last phase.
    pub present: u64,
    /// Agreement with exact LRU: the share of the present keys that are among the `present` keys with the most recent
    /// accesses. 1 if nothing was written.
    pub fidelity: f64,
    /// The survival of each key group of the plan.
    pub groups: Vec<GroupSurvival>,
    /// Survival by key number, in the order in which the keys were first written.
    pub by_insertion: Vec<Bucket>,
    /// Survival by last access, most recent first. Includes keys whose writes were rejected. Exact LRU would keep the
    /// first keys.
    pub by_last_access: Vec<Bucket>,
    /// Survival by number of accesses, with the most accessed keys first.
    pub by_popularity: Vec<Bucket>,
    /// One bit per key, as base64: 1 if the key was present after the last phase. Key 0 is the lowest bit of the first
    /// byte.
    pub present_bits: String,
    /// One bit per key, 1 if the key was ever written, encoded like `present_bits`.
    pub written_bits: String,
    /// The rank of every key by last access: 0 for the most recent access, 4294967295 for a key without any access.
    /// `survival.csv` contains the same ranks as text. Encoding: each number is replaced by its difference to the one
    /// before, equal differences in a row by a pair of the difference (zigzag) and its repeat count, both as LEB128,
    /// and the bytes by base64.
    pub last_access_ranks: String,
    /// The number of accesses to every key, encoded like `last_access_ranks`.
    pub touches: String,
}

/// The result of reading back all acknowledged writes. Only the last acknowledged write of each key is checked. It
/// counts as lost if the key is missing, or has a value that was acknowledged before this write was sent.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReadBackRecord {
    /// Number of acknowledged writes. A request that writes several keys counts once for each.
    pub acknowledged: u64,
    /// Number of keys with an acknowledged write that were checked: the sum of `kept`, `lost`, `undetermined` and
    /// `unread`.
    pub keys: u64,
    /// Number of keys with their last acknowledged value, or with a value that was written at the same time or later.
    pub kept: u64,
    /// Number of keys whose last acknowledged write is lost.
    pub lost: u64,
    /// Number of keys for which it is unknown whether the last acknowledged write is lost: they may have been evicted,
    /// or overwritten by an older write that was delayed and never acknowledged.
    pub undetermined: u64,
    /// Number of keys with an acknowledged write that could not be read at the end.
    pub unread: u64,
    /// Number of keys whose writes were not checked, because commands with an unknown effect have changed them.
    pub left_out: u64,
    /// The lost writes with their keys and times.
    #[serde(default)]
    pub losses: Losses,
}

/// All lost writes in the order of their keys, as columns that are encoded like `last_access_ranks` in `survival`.
/// `lost_writes.csv` contains the same data as text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Losses {
    /// The number of the key of each lost write.
    pub keys: String,
    /// When each lost write was sent, in units of 10 µs since the start of the repetition, plus 1.
    pub written: String,
    /// For each lost write, when the value that its key had at the end was written, in the same unit as `written`; 0
    /// for a missing key, 4294967295 for a value that this run never wrote.
    pub found: String,
}

/// How many keys of a group of the plan were present after the last phase.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GroupSurvival {
    /// The name of the group, as in the plan.
    pub name: String,
    /// Number of keys of the group that were written at least once.
    pub written: u64,
    /// Number of keys of the group whose writes were all rejected.
    #[serde(default)]
    pub refused: u64,
    /// Number of keys of the group that were present after the last phase.
    pub present: u64,
}

impl GroupSurvival {
    /// Returns the survival rate of the group. Keys whose writes were rejected count as missing. `None` if no key was
    /// written.
    #[must_use]
    pub fn share(&self) -> Option<f64> {
        let wanted = self.written.saturating_add(self.refused);
        (wanted > 0).then(|| self.present as f64 / wanted as f64)
    }
}

/// How many of the keys with ranks `from..to` were present after the last phase. The keys are ranked by number, last
/// access or popularity.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Bucket {
    /// The rank of the first key in this range of keys, which are ranked by number, last access or popularity.
    pub from: u64,
    /// The rank of the last key in this range of keys, plus 1.
    pub to: u64,
    /// Number of keys in this range that were written at least once.
    pub written: u64,
    /// Number of keys in this range that were present after the last phase.
    pub present: u64,
}

/// The result of one of the workload's expectations in one variant.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Verdict {
    /// The expectation as written in the workload.
    pub text: String,
    /// The label of the variant for which the expectation was checked.
    #[serde(rename = "cell")]
    pub variant: String,
    /// The measured value on the left side of the expectation; absent if it was not measured.
    pub left: Option<f64>,
    /// The measured or constant value on the right side of the expectation; absent if it was not measured.
    pub right: Option<f64>,
    /// Whether the expectation was met. An expectation with a missing value counts as not met.
    pub held: bool,
}

/// Returns hits and misses for each key space that was read.
pub fn reads_by_space(keys: &KeySpace, reads: &[Reads]) -> BTreeMap<String, Reads> {
    let spaces = keys.spaces.iter().zip(reads);
    let read = spaces.filter(|(_, reads)| **reads != Reads::default());
    read.map(|(space, reads)| (space.name.clone(), *reads))
        .collect()
}
