//! A sample of keys with what its server tells about itself. This is the file of `cachebench capture`.

use std::collections::BTreeMap;
use std::ops::Add;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::account::ReportedMemory;
use super::key_sample::{KeySample, SampledKey};
use super::watch::record::{Lookups, Watch};
use crate::chance::FIGURE_ERROR_MAX;
use cachebench_formulas::policy::Policy;
use cachebench_model::key_use::HotKey;
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;

/// Maximum number of patterns with a model of their own, apart from those that options name.
pub(crate) const PATTERNS_MAX: usize = 10;
/// Chance and the errors of MEMORY USAGE explain up to this factor between the mean memory of the sampled keys and that of all keys. A
/// larger one is due to a few large keys.
pub const CHANCE_MAX: f64 = 1.3;

/// A sample of the keys of a server.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Capture {
    #[serde(flatten)]
    pub sample: KeySample,
    /// What the server did while the sample was taken. Absent for an RDB file, and in the files of older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub activity: Option<Activity>,
    /// For each pattern of key names, what kind of keys it has.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub kinds: BTreeMap<String, KeyKind>,
    /// The share of the hash slots of a cluster to which the keys belong. Absent unless they are only those of some of its nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slot_share: Option<f64>,
    /// The replicas whose reads are missing, each with the reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreached_replicas: Vec<String>,
    /// What happened on the servers during the logs of `--with-log`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_cost: Option<LogCost>,
    /// The logs of `--with-log`. Absent for an RDB file, and in the files of older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logs: Option<Vec<CapturedLog>>,
    /// What `--watch` has seen after the sample.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watch: Option<Watch>,
    /// Whether the server has rejected MEMORY USAGE. Each key then has the mean memory of all keys, or 0 if that is hidden too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_sizes: bool,
    /// The bytes per second between the clients and all servers, in both directions, without those of replication and of the capture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network_bytes_per_s: Option<f64>,
    /// The commands of the clients per second, including writes; absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commands_per_s: Option<f64>,
    /// The keys that the logs of `--with-log` read most often. A log does not show their sizes, and a sample seldom contains them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hot_keys: Vec<HotKey>,
    /// Keys that are too large and too rare for a sample. Each was found in a log or by a search, and stands only for itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub large_keys: Vec<FoundKey>,
    /// What the masters used their memory for at the start. Absent for an RDB file, and in the files of older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory: Option<ReportedMemory>,
    /// Present for memcached. Of several servers, these are the classes of the one that loses the most items.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slabs: Option<super::slabs::Slabs>,
    /// Hashes of the sampled names of an RDB file, which show whether two files contain the same keys. They are never written.
    #[serde(skip)]
    pub name_hashes: Vec<u64>,
    /// The bytes that were added to the MEMORY USAGE of each sampled key, and the factor that was then applied, to agree with INFO.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_correction: Option<[f64; 2]>,
    /// The keys that `sampled` leaves out, because their values are small integers that share one idle time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shared_integers: Vec<SampledKey>,
    /// The keys from which `cachebench report` adds up memory; empty for other commands. They are never written.
    #[serde(skip)]
    pub weighted: Vec<WeightedKey>,
}

/// A log that was recorded together with a sample.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CapturedLog {
    /// The name under which the log was saved, without its folder.
    pub file: String,
    /// The time of its first command in microseconds since the Unix epoch, which identifies it.
    pub started_us: u64,
}

/// A sampled key that stands for `weight` keys of the server. Its memory is counted like MEMORY USAGE.
#[derive(Debug, Clone, PartialEq)]
pub struct WeightedKey {
    pub key: SampledKey,
    pub weight: f64,
    /// Only an RDB file has names.
    pub name: Option<String>,
}

/// A large key without its name.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FoundKey {
    #[serde(flatten)]
    pub key: SampledKey,
    /// Like the checksum of a hot key.
    pub checksum: u16,
}

/// What a server, or all masters of a cluster together, did while a sample was taken.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Activity {
    /// The time during which the rates were measured.
    pub seconds: f64,
    /// Keys that were evicted per second.
    pub evicted_per_s: f64,
    /// Keys that expired per second.
    pub expired_per_s: f64,
    /// By how many the keys without a TTL grew per second; absent if unknown.
    pub new_without_ttl_per_s: Option<f64>,
    /// By how many all keys grew from the start of the sample to its end; absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_keys: Option<i64>,
    /// The share of their commands that the clients still sent, if the log of the capture has overloaded a server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slowed_to: Option<f64>,
    /// The reads in each second, which show bursts; empty if unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reads_by_second: Vec<u32>,
    /// Seconds since the start of the youngest node; absent if unknown.
    pub uptime_s: Option<u64>,
    /// The memory of one node that counts towards `maxmemory` but belongs to no key, in bytes.
    pub other_bytes: u64,
    /// By how many bytes the memory of the keys rose above that at the start of the sample, at most; absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rise_bytes: Option<u64>,
    /// The connections of the node that has the most; absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<u64>,
    /// The `run_id` of each node, which changes with every start.
    pub run_ids: Vec<String>,
    /// The state of each master at the end; empty in the files of older versions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub masters: Vec<MasterMemory>,
    /// The commands of the clients per second on each master; empty if unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub commands_by_master: Vec<f64>,
}

/// How full a master is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MasterMemory {
    /// The memory that counts towards `maxmemory`.
    pub used_bytes: u64,
    /// 0 without a limit, and if it is hidden.
    pub maxmemory_bytes: u64,
    /// The number of keys at the moment of `keys_without_ttl`; absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<u64>,
    /// Absent if unknown.
    pub keys_without_ttl: Option<f64>,
    /// The commands that it has refused for lack of memory since its start.
    pub refused_writes: u64,
}

impl MasterMemory {
    /// Whether the master has replied OOM and is still near `maxmemory`. With an `allkeys-*` policy, OOM only means that one write was too large.
    pub fn refuses_writes(&self, policy: &str) -> bool {
        let is_full = self.maxmemory_bytes > 0 && self.used_bytes >= self.maxmemory_bytes / 10 * 9;
        self.refused_writes > 0 && is_full && !Policy(policy.to_owned()).evicts_all()
    }
}

/// What happened on one server, or on several together, while MONITOR ran.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LogCost {
    /// For how long it ran.
    pub seconds: f64,
    /// An estimate of the most bytes that one server had logged and that had not arrived yet.
    pub backlog_bytes: u64,
    /// The keys that were evicted; absent if unknown.
    pub evicted_keys: Option<u64>,
    /// The keys that would have been evicted at the rate before the log.
    pub usually_evicted_keys: u64,
    /// The writes that were refused for lack of memory; absent if no server has ever counted one.
    pub refused_writes: Option<u64>,
    /// The share of their usual commands that the clients sent during the log, if it was ended for slowing them down.
    pub slowed_to: Option<f64>,
    /// The same share, whatever has changed it; for several servers the lowest. Absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throughput_share: Option<f64>,
}

impl LogCost {
    /// Adds another server.
    pub fn with(self, other: Self) -> Self {
        Self {
            seconds: self.seconds.max(other.seconds),
            backlog_bytes: self.backlog_bytes.max(other.backlog_bytes),
            evicted_keys: both(self.evicted_keys, other.evicted_keys, u64::saturating_add),
            usually_evicted_keys: self
                .usually_evicted_keys
                .saturating_add(other.usually_evicted_keys),
            refused_writes: either(
                self.refused_writes,
                other.refused_writes,
                u64::saturating_add,
            ),
            slowed_to: either(self.slowed_to, other.slowed_to, lower),
            throughput_share: either(self.throughput_share, other.throughput_share, lower),
        }
    }

    /// Says how much the log has slowed the clients down, if its rates are not the usual ones.
    pub fn slowdown(&self) -> Option<String> {
        let share = self
            .slowed_to
            .filter(|share| *share < 1.0 - FIGURE_ERROR_MAX)?;
        Some(format!(
            "slowed the clients down to {} of their usual traffic",
            format::percent(share)
        ))
    }
}

/// Returns the warning that precedes every answer from a capture that lacks these replicas.
pub fn unreached_replicas(replicas: &[String]) -> Option<String> {
    let more = match replicas.len().checked_sub(1)? {
        0 => String::new(),
        others => format!(", and {others} more"),
    };
    Some(format!(
        "A replica could not be captured: {}{more}. If clients read from replicas, those reads are missing, and the rates, the hit \
         ratio and the database's load are wrong; capture from a machine that reaches all servers.",
        replicas.first()?
    ))
}

/// The keys with the same pattern.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeyKind {
    /// The most frequent reply to TYPE; empty if unknown.
    #[serde(rename = "type")]
    pub value_type: String,
    /// Mean length of the names in bytes.
    pub name_bytes: u32,
    /// The most frequent reply to OBJECT ENCODING for a collection; empty if unknown.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub encoding: String,
    /// Mean number of elements of a collection; 0 if unknown. Asking a running server for it would change idle times.
    #[serde(default)]
    pub elements: u32,
    /// How many names the range of their ids allows; 0 if the names show no bound. Absent in the files of older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub possible_keys: Option<u64>,
    /// Whether INFO counts enough hashes with expiring fields for most of these keys. Asking a key would change its idle time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fields_may_expire: bool,
    /// The hash slots that have far more of these keys than chance gives them, because the keys share a hash tag.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub crowded_slots: Vec<CrowdedSlot>,
}

/// A hash slot with many keys of one pattern.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CrowdedSlot {
    /// The number of the slot.
    pub slot: u16,
    /// The share of the pattern's keys that are in it.
    pub share: f64,
}

impl From<KeySample> for Capture {
    fn from(sample: KeySample) -> Self {
        Self {
            sample,
            activity: None,
            kinds: BTreeMap::new(),
            slot_share: None,
            unreached_replicas: Vec::new(),
            log_cost: None,
            logs: None,
            watch: None,
            lacks_sizes: false,
            network_bytes_per_s: None,
            commands_per_s: None,
            hot_keys: Vec::new(),
            large_keys: Vec::new(),
            memory: None,
            slabs: None,
            name_hashes: Vec::new(),
            memory_correction: None,
            shared_integers: Vec::new(),
            weighted: Vec::new(),
        }
    }
}

impl Capture {
    /// How long the server was sampled. It is 0 for a dump.
    pub fn seconds(&self) -> f64 {
        self.activity.as_ref().map_or(0.0, |one| one.seconds)
    }

    /// Whether the keys are those of an RDB file, which contains neither a limit nor a rate.
    pub fn is_dump(&self) -> bool {
        self.sample.maxmemory_bytes.is_none()
            && self.sample.reads_per_s.is_none()
            && !self.lacks_sizes
    }

    /// The memory of one node that counts towards `maxmemory` but belongs to no key.
    pub(crate) fn other_bytes_of_node(&self) -> Option<u64> {
        if self.slabs.is_some() {
            // The limit of memcached covers only its pages, whose waste the sample charges to the keys.
            return Some(0);
        }
        self.activity.as_ref().map(|one| one.other_bytes).or(self
            .memory
            .as_ref()
            .map(ReportedMemory::other_bytes_of_node))
    }

    pub fn large_key_bytes(&self) -> u64 {
        self.large_keys
            .iter()
            .fold(0, |sum, found| sum.saturating_add(found.key.memory_bytes))
    }

    /// The MEMORY USAGE of a sampled key, without the correction.
    pub fn reported_bytes(&self, key: &SampledKey) -> u64 {
        let [added_bytes, factor] = self.memory_correction.unwrap_or([0.0, 1.0]);
        (key.memory_bytes as f64 / factor - added_bytes).round() as u64
    }

    /// Takes the lookups of the watch if the sample has counted none.
    pub(crate) fn with_watched_rates(mut self) -> Self {
        let lookups = Lookups::of(self.watch.iter().flat_map(Watch::polls));
        if self.sample.hit_ratio.is_none() && lookups.count() > 0.0 {
            (self.sample.hit_ratio, self.sample.reads_per_s) =
                (lookups.hit_ratio(), Some(lookups.count() / lookups.seconds));
        }
        self
    }

    /// The time in which the server would evict as many keys as it has, if it has evicted any during the sample.
    pub fn turnover_s(&self) -> Option<f64> {
        Some(self.sample.keys as f64 / self.activity.as_ref()?.evicted_per_s)
            .filter(|seconds| seconds.is_finite())
    }

    /// Whether the server has counted its hits, evictions and expiries during the sample.
    pub(crate) fn has_counters(&self) -> bool {
        self.activity.is_some()
            && self.sample.hit_ratio.is_some()
            && !self.sample.sampled.is_empty()
    }

    /// The server whose memory per key is most similar to that of the sampled one; absent if that is unknown.
    pub fn server(&self) -> Option<ServerMemory> {
        match self.sample.server.split_once(' ')? {
            ("cachebench", _) => Some(ServerMemory::Embedded),
            (name, version) => Some(ServerMemory::closest(name, version)),
        }
    }

    /// Returns the share of each pattern, which is the mean of its shares of the keys and of the memory.
    pub fn shares(&self) -> BTreeMap<String, f64> {
        let keys = &self.sample.sampled;
        let bytes: f64 = keys.iter().map(|key| key.memory_bytes as f64).sum();
        let mut shares = BTreeMap::<&str, f64>::new();
        for key in keys {
            let share = f64::midpoint(
                1.0 / keys.len() as f64,
                key.memory_bytes as f64 / bytes.max(1.0),
            );
            *shares.entry(&key.pattern).or_default() += share;
        }
        shares
            .into_iter()
            .map(|(name, share)| (name.to_owned(), share))
            .collect()
    }

    /// Gives the keys other patterns, to join small ones.
    pub fn rename(&mut self, name: impl Fn(&str) -> String) {
        let names: BTreeMap<String, String> = self
            .shares()
            .into_keys()
            .map(|old| (old.clone(), name(&old)))
            .collect();
        for pattern in self.watch.iter_mut().flat_map(|watch| &mut watch.patterns) {
            *pattern = name(pattern);
        }
        for key in &mut self.sample.sampled {
            if let Some(new) = names.get(&key.pattern).filter(|new| **new != key.pattern) {
                key.pattern.clone_from(new);
            }
        }
    }

    /// Joins the samples of several nodes to that of their cluster.
    pub fn joined(mut parts: Vec<Self>) -> Option<Self> {
        // Each key of the cluster must have the same chance to be in the sample.
        let share = |part: &Self| part.sample.sampled.len() as f64 / part.sample.keys.max(1) as f64;
        let least = parts.iter().map(share).fold(f64::INFINITY, f64::min);
        for part in &mut parts {
            let (kept, mut credit) = (least / share(part), 0.5);
            part.sample.sampled.retain(|_| {
                credit += kept;
                let stays = credit >= 1.0;
                credit -= f64::from(stays);
                stays
            });
        }
        parts.into_iter().reduce(Self::with)
    }

    fn with(mut self, other: Self) -> Self {
        let (own, more) = (&mut self.sample, other.sample);
        let reads = own.reads_per_s.zip(more.reads_per_s);
        own.hit_ratio =
            reads
                .zip(own.hit_ratio.zip(more.hit_ratio))
                .and_then(|((a, b), (of_a, of_b))| {
                    (a + b > 0.0).then(|| (a * of_a + b * of_b) / (a + b))
                });
        own.reads_per_s = reads.map(|(a, b)| a + b);
        let limits = own.maxmemory_bytes.zip(more.maxmemory_bytes);
        own.maxmemory_bytes = limits.map(|(a, b)| {
            if a.min(b) == 0 {
                0
            } else {
                a.saturating_add(b)
            }
        });
        own.keys = own.keys.saturating_add(more.keys);
        own.dataset_bytes = own.dataset_bytes.saturating_add(more.dataset_bytes);
        own.sampled.extend(more.sampled);
        own.unsized_values = own.unsized_values.take().or(more.unsized_values);
        own.is_after_lfu |= more.is_after_lfu;
        for remark in more.remarks {
            if !own.remarks.contains(&remark) {
                own.remarks.push(remark);
            }
        }
        if self.watch.take().or(other.watch).is_some() {
            own.remarks.push("The watch is not used, because the watches of several files cannot be joined. Give one file at a time, or watch all servers with one command.".to_owned());
        }
        self.lacks_sizes |= other.lacks_sizes;
        self.commands_per_s = both(self.commands_per_s, other.commands_per_s, f64::add);
        self.network_bytes_per_s = both(
            self.network_bytes_per_s,
            other.network_bytes_per_s,
            f64::add,
        );
        self.hot_keys.extend(other.hot_keys);
        self.large_keys.extend(other.large_keys);
        self.memory = both(self.memory, other.memory, ReportedMemory::with);
        self.kinds.extend(other.kinds);
        self.slabs = self
            .slabs
            .into_iter()
            .chain(other.slabs)
            .max_by_key(|slabs| slabs.sum(super::slabs::SlabClass::lost));
        self.weighted.extend(other.weighted);
        self.unreached_replicas.extend(other.unreached_replicas);
        self.log_cost = either(self.log_cost, other.log_cost, LogCost::with);
        self.slot_share = both(self.slot_share, other.slot_share, f64::add);
        self.activity = both(self.activity, other.activity, Activity::with);
        self
    }
}

impl Activity {
    /// Adds another node.
    pub fn with(mut self, other: Self) -> Self {
        self.run_ids.extend(other.run_ids);
        self.masters.extend(other.masters);
        self.commands_by_master.extend(other.commands_by_master);
        let new_keys = self.new_without_ttl_per_s.zip(other.new_without_ttl_per_s);
        Self {
            seconds: self.seconds.min(other.seconds),
            evicted_per_s: self.evicted_per_s + other.evicted_per_s,
            expired_per_s: self.expired_per_s + other.expired_per_s,
            new_without_ttl_per_s: new_keys.map(|(a, b)| a + b),
            new_keys: both(self.new_keys, other.new_keys, i64::saturating_add),
            slowed_to: either(self.slowed_to, other.slowed_to, lower),
            reads_by_second: (self.reads_by_second.iter().zip(other.reads_by_second))
                .map(|(a, b)| a.saturating_add(b))
                .collect(),
            uptime_s: both(self.uptime_s, other.uptime_s, u64::min),
            other_bytes: self.other_bytes.max(other.other_bytes),
            rise_bytes: either(self.rise_bytes, other.rise_bytes, u64::saturating_add),
            clients: self.clients.max(other.clients),
            ..self
        }
    }
}

/// Returns the [`PATTERNS_MAX`] patterns with the largest shares.
pub fn largest(shares: &BTreeMap<String, f64>) -> Vec<String> {
    let mut patterns: Vec<(&String, &f64)> = shares.iter().collect();
    patterns.sort_by(|a, b| b.1.total_cmp(a.1));
    let largest = patterns.into_iter().take(PATTERNS_MAX);
    largest.map(|(name, _)| name.clone()).collect()
}

/// Combines two figures, and is unknown unless both are known.
fn both<T>(a: Option<T>, b: Option<T>, combine: impl FnOnce(T, T) -> T) -> Option<T> {
    Some(combine(a?, b?))
}

/// Combines two figures, or returns the one that is known.
fn either<T>(a: Option<T>, b: Option<T>, combine: impl FnMut(T, T) -> T) -> Option<T> {
    a.into_iter().chain(b).reduce(combine)
}

fn lower(a: f64, b: f64) -> f64 {
    std::cmp::min_by(a, b, f64::total_cmp)
}
