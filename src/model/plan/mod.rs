//! The plan of a variant: a workload with all defaults filled in, all names resolved and all quantities converted.
//!
//! The load generator, the targets and the reports all work from a [`Plan`]. An [`Experiment`] has those of all variants.

mod application;
pub mod clean_up;
mod client;
mod cluster_event;
mod comparison;
mod cycle;
mod defaults;
mod deployment;
mod deployment_url;
pub mod elements;
mod existing_keys;
pub mod experiment;
pub mod following;
mod key_traffic;
pub(crate) mod keys;
mod labels;
mod load;
mod masked;
pub mod memcached_options;
mod memcached_request;
pub mod metric;
pub mod modes;
pub(crate) mod operation;
mod others_data;
pub mod outside_files;
mod phase_options;
pub(crate) mod question;
pub mod reply_check;
mod scaling;
pub mod search;
pub mod servers;
mod settings;
mod spawn_command;
mod staggering;
mod survival_csv;
pub(crate) mod target;
pub mod text_bytes;
mod time_notation;
mod value_options;

use std::ops::Range;
use std::time::Duration;

use crate::command_table::Write;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use application::{
    Application, ApplicationAction, ApplicationEvent, Balance, CachePlace, Database, LocalCache,
    LocalCapacity, OnWrite, Origin, Protection,
};
pub use client::{Client, ClientLibrary, LostReplies, Resend, Resubscribe, Resubscriptions};
pub use cluster_event::{ClusterAction, Event, Resize, SLOTS};
pub use cluster_event::{ClusterNode, SlotMove};
pub use comparison::Comparison;
pub use cycle::{Cycle, SeparateKeys};
use defaults::is_default;
pub use deployment::{
    Deployment, Hashing, KeyHash, SENTINEL_DIRECTIVES, Sentinels, Servers, Sharding, Wire,
};
pub use deployment_url::{ADDRESSES_MAX, Listed, host_with_port};
pub use existing_keys::{ExistingKeys, KeySearch};
pub use experiment::{ComparedValue, Dimension, Experiment, Variant};
pub use key_traffic::{
    KeyClass, KeyFill, KeyRequest, KeyTraffic, KeyType, Meaning, Members, SpaceTraffic,
};
pub use keys::{
    Contents, GeneratedValues, HistogramBucket, KeySpace, SizeDistribution, Space, Template,
    Values, covers,
};
pub use labels::Labels;
pub use load::{Action, Load, NumberedFormat, Phase, RecordedTrace, TraceColumns, TraceFormat};
pub use load::{
    FanOut, KeyDistribution, NewTtl, PhaseEnd, PopularityShare, Rate, RateStep, ReadFrom, Speed,
    Subscription, TraceContent, TraceOperation, Ttl,
};
pub use masked::{hide_scripts, may_have_passwords, texts_mut};
pub use memcached_request::{Expiry, MemcachedRequest, Store, StoreMode};
use metric::AnyMetric;
pub use metric::{Better, Unit};
pub use operation::parts;
pub use operation::{
    Argument, ArgumentPart, CountingKey, Effect, FollowUp, FollowUpCondition, KeyChoice, Operation,
};
pub use phase_options::{
    ClusterPipeline, CommandOptions, Handling, PhaseOptions, PhaseValues, Preparation,
    TransactionCommand, chain,
};
pub use scaling::Scaling;
pub use settings::{Plan, RateSource};
pub use spawn_command::SpawnCommand;
pub use survival_csv::SurvivalCsv;
pub use target::{
    Address, Authority, ClockKind, Directive, Identity, Protocol, Tls, TlsSettings, Verification,
};
pub use target::{Endpoint, Target};
pub use target::{LRU_TICK, MEMORY_LIKE};
pub use time_notation::TimeNotation;
pub use value_options::{NewEachWrite, RisingSizes, Split, ValueFile, ValueOptions};

impl Plan {
    /// The index of the first phase that floods the cache.
    pub fn first_flood(&self) -> Option<usize> {
        self.phases.iter().position(|phase| phase.is_flood)
    }

    /// The indices of the phase `phase` and of those that run in parallel with it.
    pub fn together_with(&self, phase: usize) -> std::ops::Range<usize> {
        let starts = |index: &usize| self.phases.get(*index).is_none_or(|one| !one.beside);
        let end = self.phases.len();
        (0..=phase).rfind(starts).unwrap_or(0)..(phase + 1..end).find(starts).unwrap_or(end)
    }

    /// The value of the server directive `name`.
    pub fn directive(&self, name: &str) -> Option<&str> {
        let directive = self
            .directives
            .iter()
            .find(|directive| directive.name == name)?;
        Some(&directive.value)
    }

    pub fn has_given_rate(&self) -> bool {
        self.rate_source != RateSource::Assumed
    }

    pub fn phase(&self, name: &str) -> Option<&Phase> {
        self.phases.iter().find(|phase| phase.name == name)
    }

    pub fn traces_mut(&mut self) -> impl Iterator<Item = &mut RecordedTrace> {
        let loads = self.loads_mut();
        loads.filter_map(|load| load.recorded.as_deref_mut())
    }

    pub fn loads_mut(&mut self) -> impl Iterator<Item = &mut Load> {
        self.phases.iter_mut().filter_map(Phase::load_mut)
    }

    pub fn key_fill(&self, index: usize) -> Option<&KeyFill> {
        self.key_traffic.as_ref()?.fill(index)
    }

    pub fn is_traffic_phase(&self, index: usize) -> bool {
        let traffic = self.key_traffic.as_ref();
        traffic.is_some_and(|one| one.requests_before(index).is_some())
    }

    /// Whether the phase with this index only prepares the cache: a warm-up, or a `save` before other requests.
    pub fn is_fill(&self, index: usize) -> bool {
        let [phase, later @ ..] = self.phases.get(index..).unwrap_or_default() else {
            return false;
        };
        phase.is_warm_up
            || !phase.is_flood
                && phase.load().is_some_and(Load::saves_each_key)
                && later
                    .iter()
                    .any(|next| !next.beside && next.load().is_some())
    }

    pub fn is_warm_up(&self, phase: &str) -> bool {
        self.phase(phase).is_some_and(|phase| phase.is_warm_up)
    }

    /// The unit of the throughput of these `phases`. It counts commands, so it exceeds the `rate` where a request has several.
    pub fn throughput_unit(&self, phases: &[Phase]) -> &'static str {
        if self.application.is_none() && phases.iter().any(Phase::has_several_commands_per_request)
        {
            "commands/s"
        } else {
            "requests/s"
        }
    }

    /// Whether the cache has none of the workload's keys when the phase `index` starts.
    pub fn starts_empty(&self, index: usize) -> bool {
        let start = self
            .phases
            .iter()
            .take(index + 1)
            .rposition(|phase| !phase.beside);
        let mut earlier = self
            .phases
            .iter()
            .take(start.unwrap_or(0))
            .filter_map(Phase::load);
        !self.reads_existing_keys()
            && !earlier.any(|load| {
                load.recorded.is_some() || load.operations.iter().any(Operation::may_change_data)
            })
    }

    pub fn answer_metrics(&self) -> impl Iterator<Item = AnyMetric> {
        self.answer.iter().map(|(_, metric)| *metric)
    }

    /// Whether the run must measure something about `topic` for its answer.
    pub fn answers_with(&self, topic: metric::Topic) -> bool {
        let mut metrics = self.answer_metrics();
        metrics.any(|metric| metric.definition().topic == topic)
    }

    /// Returns the commands of the workload whose effects are not read back, such as `EVAL`. Runs of earlier releases had no journal.
    pub(crate) fn commands_not_read_back(&self, has_journal: bool) -> Vec<String> {
        let is_followed = |one: &Operation| {
            !matches!(one.write(), None | Some((_, Write::Alter | Write::Groups)))
        };
        let unchecked = (self.operations())
            .filter(|one| one.needs_journal() && !(has_journal && is_followed(one)));
        let name = |one: &Operation| match one.command().to_uppercase().as_str() {
            "SET" if has_journal => "SET with a date".to_owned(),
            "SET" => "SET with a TTL, options or other values".to_owned(),
            name => name.to_owned(),
        };
        let mut names: Vec<String> = unchecked.map(name).collect();
        names.sort();
        names.dedup();
        names
    }

    /// The keys and values that `load` uses. For a phase that publishes, they are the channels and the messages.
    #[must_use]
    pub fn keys_and_values<'a>(&'a self, load: &'a Load) -> (&'a KeySpace, &'a Values) {
        match &load.fan_out {
            Some(fan_out) => (&fan_out.channels, &fan_out.messages),
            None => (
                &self.keys,
                load.options.values.own.as_ref().unwrap_or(&self.values),
            ),
        }
    }

    /// Whether the phases insert the keys in the order of their numbers. Random draws and misses insert them in another
    /// order.
    #[must_use]
    pub fn inserts_in_order(&self) -> bool {
        let loads = self.loads().filter(|load| load.writes());
        let mut inserted_end = 0;
        for load in loads {
            let is_in_order = load.order == KeyDistribution::Sequential
                && load.recorded.is_none()
                && !load.scattered;
            if load.keys.end > inserted_end && !(is_in_order && load.keys.start >= inserted_end) {
                return false;
            }
            inserted_end = inserted_end.max(load.keys.end);
        }
        true
    }

    /// The [`Load`] of each phase. Pauses are left out.
    pub fn loads(&self) -> impl Iterator<Item = &Load> {
        self.phases.iter().filter_map(Phase::load)
    }

    /// The operations of all phases.
    pub fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.loads().flat_map(|load| &load.operations)
    }

    /// Whether any phase may send reads to replicas.
    #[must_use]
    pub fn reads_from_replicas(&self) -> bool {
        let mut loads = self.loads();
        loads.any(|load| load.read_from != ReadFrom::Masters)
    }

    /// The minimum duration of one repetition: the sum of all phases that end after a fixed time. Of phases that run in
    /// parallel, only the first counts.
    #[must_use]
    pub fn min_duration(&self) -> Duration {
        let in_turn = self.phases.iter().filter(|phase| !phase.beside);
        in_turn
            .map(|phase| match &phase.action {
                Action::Load(Load {
                    until: PhaseEnd::Elapsed(length),
                    ..
                }) => *length,
                // A pause takes no real time on a virtual clock.
                Action::Load(_) | Action::Pause(_) => Duration::ZERO,
            })
            .sum()
    }

    /// Whether the run changes the configuration of the server.
    #[must_use]
    pub fn sets_directives(&self) -> bool {
        self.capacity != Capacity::AsConfigured || !self.directives.is_empty()
    }

    /// The servers that have the keys. An application can need more or fewer than the `target` has.
    #[must_use]
    pub fn cache_target(&self) -> Target {
        match &self.application {
            Some(application) => application.cache_target(self.target.clone()),
            None => self.target.clone(),
        }
    }

    /// The maximum number of connections that are open at the same time. Subscribers count, and so do all phases that
    /// run in parallel.
    #[must_use]
    pub fn max_clients(&self) -> u64 {
        if let Some(application) = &self.application {
            // Each application server has one connection to a cache server, and briefly a second one after a restart.
            return 2 * u64::from(application.servers);
        }
        let (mut now, mut most) = (0, 0);
        for phase in &self.phases {
            let clients = phase.load().map_or(0, |load| {
                let fan_out = load.fan_out.as_ref();
                let subscribers = fan_out.map_or(0, |fan_out| fan_out.subscribers);
                u64::from(load.clients) + u64::from(subscribers)
            });
            now = if phase.beside { now + clients } else { clients };
            most = most.max(now);
        }
        most
    }
}

/// The number of threads of the load generator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Threads {
    /// The number of CPU cores, minus one if the server runs on this machine. With a virtual clock there is one thread.
    #[default]
    Auto,
    /// This number of threads, but at most one per client.
    Fixed(u32),
}

/// Time limits for connecting, for a reply, and for a server that sends no replies at all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Timeouts {
    /// How long a client may take to connect to the server.
    pub connect: Duration,
    /// How long a reply may take. After that the client closes the connection and opens a new one.
    pub request: Duration,
    /// How long the server may send no reply at all while clients reconnect. After that the run fails.
    pub unreachable: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(5),
            request: Duration::from_secs(10),
            unreachable: Duration::from_secs(10),
        }
    }
}

/// The memory limit of the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Capacity {
    /// The `maxmemory` of the server is not changed.
    AsConfigured,
    /// Before the first variant, cachebench finds the `maxmemory` at which this number of keys fits.
    Keys(u64),
    /// `maxmemory` is set to this number of bytes.
    Bytes(u64),
}

/// Whether a run checks which keys survived, and in which groups it reports them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Survival {
    /// Whether the run checks after the last phase which keys are still present.
    pub probe: bool,
    /// The survival groups. They may overlap.
    pub groups: Vec<Group>,
}

impl Survival {
    pub fn group_names(&self) -> Vec<&str> {
        self.groups.iter().map(|one| one.name.as_str()).collect()
    }
}

/// A survival group: a range of keys whose survival rate is reported under one name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Group {
    /// The name of the group in expectations and plots.
    pub name: String,
    /// The numbers of the keys in the group.
    pub keys: Range<u64>,
    /// If present, the group has only those of its `keys` that were read before the first flood (true), or only the others (false).
    #[serde(default, skip_serializing_if = "is_default")]
    pub was_read: Option<bool>,
}

impl Group {
    /// Whether the plan alone shows that `key` belongs to the group.
    pub fn contains(&self, key: u64) -> bool {
        self.was_read.is_none() && self.keys.contains(&key)
    }
}

/// A condition that the results must meet, such as `mix.hit_ratio > 90%`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Expectation {
    /// The condition as the user wrote it.
    pub text: String,
    /// Whether this variant need not meet it, because it names others.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_for_other_variants: bool,
    /// Such as `mix.hit_ratio` and `90%`.
    pub sides: [Side; 2],
    /// The operator between the two sides of the condition, such as `<`.
    pub comparison: Comparison,
}

impl Expectation {
    /// The text without the phase that an objective for all phases has before it, as in `mix: p99 < 2ms`.
    pub fn condition(&self) -> &str {
        self.text
            .split_once(": ")
            .map_or(&self.text, |(_, condition)| condition)
    }

    pub fn metrics(&self) -> impl Iterator<Item = AnyMetric> + use<> {
        self.sides.into_iter().filter_map(Side::metric)
    }
}

/// One side of an expectation.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Side {
    /// A constant in the base unit: seconds, bytes, a ratio from 0 to 1, a count, or a number per second.
    Number(f64),
    /// A measured value, such as the hit ratio of a phase.
    Metric(AnyMetric),
}

impl Side {
    pub fn metric(self) -> Option<AnyMetric> {
        match self {
            Self::Number(_) => None,
            Self::Metric(metric) => Some(metric),
        }
    }
}
