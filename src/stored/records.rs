//! The types of a recording as programs know them.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::mem::take;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};

use super::convert::converted;
use crate::plan::frozen::Plan;
use crate::recording::StoredRecording;
use crate::warnings::Doubt;
use crate::{entries, warnings};
use cachebench_model::plan::Directive;
use cachebench_model::plan::metric::FigureKind;
use cachebench_model::recording::application::ApplicationRecord;
use cachebench_model::recording::records as own;
use cachebench_model::recording::records::{
    AppliedRecord, ClusterLoad, ClusterRecord, Drawn, EventRecord, FanOutRecord, Interval, Latency,
    LongestRecovery, Machine, MergedRecord, Outcome, PartRecord, ReadBackRecord, Reads, Sample,
    Server, SurvivalRecord, Verdict, Verified,
};
use cachebench_support::json;

/// The results of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Recording {
    /// The version of the data model: `cachebench.recording/1`.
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
    pub plan: Plan,
    /// The server under test.
    pub server: Server,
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
    pub warnings: Vec<String>,
    /// The metrics that each warning concerns. A warning without an entry here concerns all metrics.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub doubts: Vec<Doubt>,
}

impl Recording {
    /// Returns the indices of the warnings that concern this kind of metric in a variant and, if given, in a phase.
    #[must_use]
    pub fn warnings_about(
        &self,
        variant: &str,
        phase: Option<&str>,
        kind: FigureKind,
    ) -> Vec<usize> {
        let all = warnings::read(&self.warnings, &self.doubts, Vec::new(), &[])
            .into_iter()
            .enumerate();
        all.filter(|(_, one)| one.is_about(variant, phase, kind))
            .map(|(index, _)| index)
            .collect()
    }
}

/// The kinds of the warnings have no place here. They are read from the sentences again, as for the files of earlier releases.
impl From<&own::Recording> for Recording {
    fn from(recording: &own::Recording) -> Self {
        #[rustfmt::skip]
        let StoredRecording {
            schema, cachebench, started_at, command, outcome, plan, server, machine, parts, merged, variants, expectations, warnings,
            doubts, warning_details: _, seed_variation: _,
        } = recording.into();
        Self {
            variants: converted(&variants),
            schema,
            cachebench,
            started_at,
            command,
            outcome,
            plan,
            server,
            machine,
            parts,
            merged,
            expectations,
            warnings,
            doubts,
        }
    }
}

impl From<&Recording> for own::Recording {
    fn from(old: &Recording) -> Self {
        Self::from(StoredRecording {
            schema: old.schema.clone(),
            cachebench: old.cachebench.clone(),
            started_at: old.started_at.clone(),
            command: old.command.clone(),
            outcome: old.outcome.clone(),
            plan: old.plan.clone(),
            server: old.server.clone(),
            machine: old.machine.clone(),
            parts: old.parts.clone(),
            merged: old.merged.clone(),
            expectations: old.expectations.clone(),
            warnings: old.warnings.clone(),
            doubts: old.doubts.clone(),
            variants: Cow::Owned(converted(&old.variants)),
            warning_details: Vec::new(),
            seed_variation: Vec::new(),
        })
    }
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
    /// Returns the hits and misses of all phases and repetitions together.
    #[must_use]
    pub fn reads(&self) -> Reads {
        own::VariantRecord::from(self).reads()
    }

    /// Returns why there is no time for the recovery in the phase with the name `phase`.
    #[must_use]
    pub fn why_no_recovery(&self, phase: &str) -> &'static str {
        own::VariantRecord::from(self).why_no_recovery(phase)
    }
}

impl From<&own::VariantRecord> for VariantRecord {
    fn from(other: &own::VariantRecord) -> Self {
        let own::VariantRecord {
            label,
            directives,
            repetitions,
        } = other;
        Self {
            label: label.clone(),
            directives: directives.clone(),
            repetitions: converted(repetitions),
        }
    }
}

impl From<&VariantRecord> for own::VariantRecord {
    fn from(other: &VariantRecord) -> Self {
        Self {
            label: other.label.clone(),
            directives: other.directives.clone(),
            repetitions: converted(&other.repetitions),
        }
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
    /// The distribution of requests over nodes and hash slots; absent without a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<ClusterLoad>,
    /// Samples of the server's INFO in time order.
    pub samples: Vec<Sample>,
    /// The keys that were present after the last phase; absent if they were not looked up.
    pub survival: Option<SurvivalRecord>,
    /// The result of reading back all acknowledged writes at the end of the repetition; absent if this was not
    /// requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_back: Option<ReadBackRecord>,
}

impl Repetition {
    /// Returns the longest recovery from the events during `phase`: 0 if no event interrupted the requests. `None` without events, if an
    /// event stopped a master to which the phase sent no requests, and for published messages, which belong to no hash slot and therefore
    /// to no master.
    #[must_use]
    pub fn recovery_in(&self, phase: &PhaseRecord) -> Option<LongestRecovery> {
        own::Repetition::from(self).recovery_in(&phase.into())
    }

    /// Returns the number of keys whose last acknowledged write was lost, and of acknowledged increments that are missing in counters and
    /// lists. `None` if neither was checked.
    #[must_use]
    pub fn lost_writes(&self) -> Option<u64> {
        own::Repetition::from(self).lost_writes()
    }
}

/// Like [`OTHERS`], for what the released [`Repetition`] lacks. Its first phase has the entries.
const OF_REPETITION: &str = "(other results of the repetition)";
const FATES: &str = "(fates of the keys)";

impl From<&own::Repetition> for Repetition {
    fn from(other: &own::Repetition) -> Self {
        let own::Repetition {
            started_s,
            maxmemory_bytes,
            capacity_keys,
            phases,
            timeline,
            events,
            cluster,
            samples,
            survival,
            fates,
            read_back,
            journal,
            has_shared_rss: _,
            key_share: _,
            // `events` and `phases` have the outages in their released form.
            outages: _,
            full_resyncs: _,
        } = other;
        let mut phases: Vec<PhaseRecord> = converted(phases);
        if let (Some(first), Some(journal)) = (phases.first_mut(), journal) {
            let name = format!("{OF_REPETITION}{}", serde_json::json!(journal));
            first.reads_by_space.insert(name, Reads::default());
        }
        if let (Some(first), Some(fates)) = (phases.first_mut(), fates) {
            let name = format!("{FATES}{}", serde_json::json!(fates));
            first.reads_by_space.insert(name, Reads::default());
        }
        Self {
            started_s: *started_s,
            maxmemory_bytes: *maxmemory_bytes,
            capacity_keys: *capacity_keys,
            phases,
            timeline: timeline.clone(),
            events: events.clone(),
            cluster: cluster.clone(),
            samples: samples.clone(),
            survival: survival.clone(),
            read_back: read_back.clone(),
        }
    }
}

impl From<&Repetition> for own::Repetition {
    fn from(other: &Repetition) -> Self {
        let (mut phases, mut journal): (Vec<own::PhaseRecord>, _) =
            (converted(&other.phases), None);
        let mut fates = None;
        for phase in &mut phases {
            phase.reads_by_space.retain(|name, _| {
                let json = name.strip_prefix(FATES);
                json.map(|json| fates = json::from_str(json).ok()).is_none()
            });
            phase.reads_by_space.retain(|name, _| {
                let json = name.strip_prefix(OF_REPETITION);
                json.map(|json| journal = json::from_str(json).ok())
                    .is_none()
            });
        }
        Self {
            started_s: other.started_s,
            maxmemory_bytes: other.maxmemory_bytes,
            capacity_keys: other.capacity_keys,
            phases,
            timeline: other.timeline.clone(),
            events: other.events.clone(),
            cluster: other.cluster.clone(),
            samples: other.samples.clone(),
            survival: other.survival.clone(),
            read_back: other.read_back.clone(),
            fates,
            journal,
            has_shared_rss: false,
            key_share: None,
            outages: None,
            full_resyncs: None,
        }
    }
}

/// The results of one phase in one repetition.
#[derive(Debug, Clone, Default, PartialEq)]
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
    pub latency_by_kind: BTreeMap<String, Latency>,
    /// Errors by kind: the error code of the reply (`OOM`, `ERR`, …), `timeout` or `disconnected`. In a cluster also
    /// `node_lost`, `node_unreachable` and `request_timeout`, which `operations` includes like error replies.
    pub errors: BTreeMap<String, u64>,
    /// The full text of the first error with the general code `ERR`, or of the first error of the database; absent if there
    /// was none.
    pub unspecific_error: Option<String>,
    /// Number of scheduled requests, including the writes that follow a miss. This is the sum of `operations`,
    /// `in_flight`, and the errors `timeout` and `disconnected`.
    pub due: u64,
    /// Scheduled or sent requests without a reply at the end of the phase. Their age at that time is included in
    /// `latency`.
    pub in_flight: u64,
    /// Number of reads that found their key.
    pub hits: u64,
    /// Number of reads that did not find their key.
    pub misses: u64,
    /// Hits and misses by key space; none if there is only one key space. Names in parentheses are no key spaces: the
    /// misses of `(fields)` are the fields that reads did not find, and those of `(log)` the commands of a log that were left out.
    /// One further entry without hits and misses carries all results that this type has no field for.
    pub reads_by_space: BTreeMap<String, Reads>,
    /// The result of checking read values against their checksums; absent if values were not verified.
    pub verified: Option<Verified>,
    /// The delivery of messages sent with PUBLISH; absent if the phase sent no messages.
    pub fan_out: Option<FanOutRecord>,
    /// What the application and its database did; absent if the phase sent its requests to the cache itself.
    pub application: Option<ApplicationRecord>,
    /// How often the server applied the phase's increments and list appends, compared with their replies; absent if this was not
    /// checked.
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
    pub queued: u64,
    /// Number of threads of the load generator; 0 in recordings without this field.
    pub client_threads: u64,
    /// CPU time of the load generator's threads in seconds.
    pub client_cpu_s: f64,
    /// CPU time in seconds that the load generator's threads spent in a busy-wait for the next scheduled request. It is
    /// part of `client_cpu_s`.
    pub client_spin_s: f64,
    /// Time in seconds in which the load generator's threads were ready, but other threads used their cores; 0 if
    /// unknown.
    pub client_delayed_s: f64,
    /// Number of lost connections that were established again. Their unanswered requests are included in `errors`.
    pub reconnects: u64,
    /// Redirections and requests per node; absent without a cluster and for parallel phases.
    pub cluster: Option<ClusterRecord>,
    /// CPU time of the server in seconds, if known; absent for parallel phases.
    pub server_cpu_s: Option<f64>,
    /// How requests were distributed over keys; absent for a pause and for an incomplete phase.
    pub drawn: Option<Drawn>,
}

impl PhaseRecord {
    /// Returns the number of failed requests, with or without an error reply.
    #[must_use]
    pub fn failed(&self) -> u64 {
        own::PhaseRecord::from(self).failed()
    }

    /// Returns the number of requests without a reply: timeouts, lost connections, and requests in flight at the end of
    /// the phase.
    #[must_use]
    pub fn unanswered(&self) -> u64 {
        own::PhaseRecord::from(self).unanswered()
    }
}

/// Moves the fields of the released [`PhaseRecord`] from one record to another, and leaves their defaults behind.
macro_rules! move_fields {
    ($from:ident => $to:ident) => {
        move_fields!($from => $to: name, started_s, elapsed_s, operations, operations_by_kind, latency_by_kind, errors, unspecific_error, due, in_flight, hits,
            misses, reads_by_space, verified, fan_out, application, applied, offered_rate, throughput, latency, service_time, lateness,
            queued, client_threads, client_cpu_s, client_spin_s, client_delayed_s, reconnects, cluster, server_cpu_s, drawn)
    };
    ($from:ident => $to:ident: $($field:ident),*) => {
        $($to.$field = take(&mut $from.$field);)*
    };
}

/// The name of the entry with all other results is this text and their JSON. So a new result needs no change here.
const OTHERS: &str = "(other results)";

fn fields(phase: &own::PhaseRecord) -> Map<String, Value> {
    match json::to_value(phase) {
        Ok(Value::Object(fields)) => fields,
        _ => Map::new(),
    }
}

impl From<&own::PhaseRecord> for PhaseRecord {
    fn from(own: &own::PhaseRecord) -> Self {
        let (mut rest, mut old) = (own.clone(), Self::default());
        entries::put_documented(&mut rest);
        move_fields!(rest => old);
        let (mut others, defaults) = (fields(&rest), fields(&own::PhaseRecord::default()));
        others.retain(|name, value| defaults.get(name) != Some(value));
        if !others.is_empty() {
            (old.reads_by_space).insert(
                format!("{OTHERS}{}", Value::Object(others)),
                Reads::default(),
            );
        }
        old
    }
}

impl From<&PhaseRecord> for own::PhaseRecord {
    fn from(old: &PhaseRecord) -> Self {
        let (mut old, mut all) = (old.clone(), fields(&Self::default()));
        old.reads_by_space.retain(|name, _| {
            let others = name
                .strip_prefix(OTHERS)
                .and_then(|json| serde_json::from_str::<Map<_, _>>(json).ok());
            others.map(|others| all.extend(others)).is_none()
        });
        let mut own: Self = json::from_value(&Value::Object(all)).unwrap_or_default();
        move_fields!(old => own);
        entries::take_all(&mut own);
        own
    }
}

impl Serialize for PhaseRecord {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut own = self.into();
        entries::put_all(&mut own);
        own.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for PhaseRecord {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut own = own::PhaseRecord::deserialize(deserializer)?;
        entries::take_all(&mut own);
        Ok((&own).into())
    }
}

impl JsonSchema for PhaseRecord {
    fn schema_name() -> Cow<'static, str> {
        own::PhaseRecord::schema_name()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        own::PhaseRecord::json_schema(generator)
    }
}
