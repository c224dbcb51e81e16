//! Puts together what all sources and options say about each pattern of keys.

use std::collections::BTreeMap;

use super::key_shape::Measured;
use super::sizes_by_use::SizesByUse;
use crate::advice::ServerKind;
use crate::chance::ENOUGH;
use crate::error::SizingError;
use crate::log::sampled_ttls::{Aged, SampledTtls};
use crate::log::{Log, Logged};
use crate::sample::calibration::Calibration;
use crate::sample::capture::{Activity, Capture, CrowdedSlot, KeyKind};
use crate::sample::key_sample::SampledKey;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::sorted;
use cachebench_formulas::policy::Policy;
use cachebench_formulas::rows::PRECISION;
use cachebench_formulas::{Commands, Shape, Usage};
use cachebench_model::server_memory::ServerMemory;

/// The largest share of keys whose size may be unknown. They count with the mean size of the others, which may be far off.
const UNSIZED_MAX: f64 = 0.02;
/// The keys of a pattern with a TTL and those without one are two patterns if the sample has this number of each.
const SPLIT_MIN: usize = 10;
/// What follows the name of the second one.
pub(crate) const WITHOUT_TTL: &str = " without a TTL";
/// Longer idle times and TTLs in seconds count as this one, which is two years.
const TIME_MAX_S: f64 = 63_072_000.0;
/// The length of the names of a pattern beyond the pattern itself, if no source shows it.
const IDENTIFIER_BYTES: u32 = 7;

/// What the user says about the keys of a pattern.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct PatternOptions {
    pub growth: KeyGrowth,
    /// What shows that growth, if the user has not said it.
    pub growth_reason: Option<&'static str>,
    /// The share of their traffic that does not grow.
    pub constant_share: f64,
    /// Whether none of them may be evicted.
    pub is_kept: bool,
    /// Whether their misses reach the database; absent if the user has not said it.
    pub reaches_database: Option<bool>,
    /// Whether the user has confirmed that they cost the queries that the sources suggest.
    pub costs_queries: bool,
    /// The TTL in seconds that they will have in the sale, if that is not today's. Infinite for none.
    pub new_ttl_s: Option<f64>,
}

/// Figures of today that the user has given. They take the place of those in the files.
#[derive(Debug, Clone, Default)]
pub struct Given {
    pub requests_per_s: Option<f64>,
    pub hit_ratio: Option<f64>,
    pub maxmemory_bytes: Option<u64>,
    pub policy: Option<String>,
    /// From `used_memory`.
    pub used_bytes: Option<u64>,
    pub database_per_s: Option<f64>,
    /// The network traffic of all requests in bytes, divided by the reads.
    pub network_bytes_per_read: Option<f64>,
    /// From INFO, the commands per second of each master.
    pub commands_by_master: Vec<f64>,
    /// From a history, the reads per second at the busiest time, and the words for that time.
    pub busiest: Option<(f64, String)>,
    /// Whether the question is about more visitors, so that the keys of a job are kept apart from theirs.
    pub is_for_sale: bool,
    pub unshown: Unshown,
}

/// What a workload says about the keys that its log does not write.
#[derive(Debug, Clone, Default)]
pub struct Unshown {
    /// Equally likely lengths of their values; empty if it gives none.
    pub value_bytes: Vec<u64>,
    pub ttl_s: Option<f64>,
}

/// Where the sizes of a pattern come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SizesFrom {
    Sample,
    Requests,
    Workload,
    OtherKeys,
}

/// Everything that is known about today's traffic. It has a log, a sample or both.
#[derive(Clone)]
pub struct Sources<'a> {
    pub log: Option<&'a Log>,
    pub capture: Option<&'a Capture>,
    /// Whether the sample is that of an RDB file.
    pub is_dump: bool,
    /// A sample of which only the sizes count, because it may be from another time or server.
    pub sizes: Option<&'a Capture>,
    pub given: Given,
    /// The server that will run on the nodes. The sizes in the log are those on this server.
    pub server: ServerMemory,
    /// Returns the memory on the second server of a collection that needs so many bytes on the first. The flag says if it has a TTL.
    pub convert: fn(&KeyKind, bool, f64, [ServerMemory; 2]) -> Option<f64>,
    pub options: &'a dyn Fn(&str) -> PatternOptions,
}

pub fn server_kind(capture: Option<&Capture>, log: Option<&Log>) -> ServerKind {
    if capture.is_some_and(|capture| capture.slabs.is_some()) {
        ServerKind::Memcached
    } else {
        log.map_or(ServerKind::Redis, |log| log.server_kind)
    }
}

impl Sources<'_> {
    pub(crate) fn activity(&self) -> Option<&Activity> {
        self.capture?.activity.as_ref()
    }

    pub fn server_kind(&self) -> ServerKind {
        server_kind(self.sized(), self.log)
    }

    /// The sample that shows the sizes of keys.
    pub(crate) fn sized(&self) -> Option<&Capture> {
        self.capture.or(self.sizes)
    }

    /// The number of today's masters, as far as it is known.
    pub(crate) fn nodes(&self) -> f64 {
        self.activity().map_or(1, |one| one.run_ids.len().max(1)) as f64 / self.coverage()
    }

    /// Today's `maxmemory-policy`, if it is known.
    pub(crate) fn policy(&self) -> Option<Policy> {
        let sampled = self.capture.map(|one| &one.sample.maxmemory_policy);
        let name = self.given.policy.as_ref().or(sampled);
        name.filter(|name| !name.is_empty())
            .map(|name| Policy(name.clone()))
    }

    pub(crate) fn maxmemory_bytes(&self) -> Option<u64> {
        let sampled = self.capture.and_then(|one| one.sample.maxmemory_bytes);
        let sampled = sampled.map(|bytes| (bytes as f64 / self.coverage()) as u64);
        self.given.maxmemory_bytes.or(sampled)
    }

    /// The memory that today's keys have at most, by the user's figures.
    pub(crate) fn given_key_bytes(&self) -> Option<f64> {
        let bytes = self
            .given
            .used_bytes
            .or(self.given.maxmemory_bytes)
            .filter(|bytes| *bytes > 0)?;
        Some(
            bytes
                .saturating_sub(self.server.without_keys_bytes(1))
                .max(bytes / 2) as f64,
        )
    }

    /// The share of the cluster that the sample covers.
    pub(crate) fn coverage(&self) -> f64 {
        let share = self.capture.and_then(|one| one.slot_share);
        share
            .filter(|share| (0.001..1.0).contains(share))
            .unwrap_or(1.0)
    }

    /// Number of keys on today's server in the middle of the sample; 0 without one.
    pub(crate) fn keys(&self) -> f64 {
        let keys = |one: &Capture| one.sample.keys.max(one.sample.sampled.len().min(1) as u64);
        let at_start = self
            .capture
            .map_or(0.0, |one| keys(one) as f64 / self.coverage());
        at_start + (self.new_keys() / 2.0).clamp(-at_start / 2.0, 10.0 * at_start)
    }

    /// By how many the keys have grown while the sample was taken.
    pub(crate) fn new_keys(&self) -> f64 {
        self.activity().and_then(|one| one.new_keys).unwrap_or(0) as f64
    }

    /// Sampled keys for each key on the server.
    pub(crate) fn sampled_share(&self) -> f64 {
        self.capture.map_or(0.0, |one| {
            one.sample.sampled.len() as f64 / self.keys().max(1.0)
        })
    }
}

/// What is known about one pattern.
pub(crate) struct Known<'a> {
    pub(crate) name: String,
    pub(crate) options: PatternOptions,
    pub(crate) logged: Option<&'a Logged>,
    /// The idle times of the sampled keys in ascending order, and their remaining TTLs.
    pub(crate) idle_s: Vec<f64>,
    pub(crate) remaining_s: Vec<f64>,
    pub(crate) sampled_ttls: SampledTtls,
    /// Number of keys on today's server according to the sample, and the mean memory of each there.
    pub(crate) keys: f64,
    pub(crate) bytes_today: f64,
    pub(crate) usage: Usage,
    /// The TTLs in seconds with their shares of the keys.
    pub(crate) ttls: Vec<(f64, f64)>,
    pub(crate) shape: Shape,
    pub(crate) by_use: SizesByUse,
    pub(crate) sizes_from: SizesFrom,
}

/// Returns the patterns of all sources.
pub(crate) fn patterns<'a>(sources: &Sources<'a>) -> Result<Vec<Known<'a>>, SizingError> {
    let mut found = BTreeMap::<&str, (Option<&Logged>, Vec<&SampledKey>)>::new();
    for logged in sources.log.iter().flat_map(|log| &log.patterns) {
        found.entry(&logged.name).or_default().0 = Some(logged);
    }
    for key in sources.capture.iter().flat_map(|one| &one.sample.sampled) {
        found.entry(&key.pattern).or_default().1.push(key);
    }
    let mut patterns = Vec::new();
    for (name, (logged, keys)) in found {
        let (expiring, lasting): (Vec<_>, Vec<_>) =
            keys.iter().partition(|key| key.ttl_s.is_some());
        let all_evicted = sources.policy().is_some_and(|policy| policy.evicts_all());
        // A log does not say to which of the two parts its reads belong, so it is only split if the policy makes a difference.
        if expiring.len().min(lasting.len()) >= SPLIT_MIN && (logged.is_none() || !all_evicted) {
            patterns.push(Known::new(sources, name, logged, &expiring));
            patterns.push(Known {
                name: format!("{name}{WITHOUT_TTL}"),
                ..Known::new(sources, name, None, &lasting)
            });
        } else {
            patterns.push(Known::new(sources, name, logged, &keys));
        }
    }
    if sources.sizes.is_none() {
        guess_sizes(&mut patterns, sources)?;
    }
    Ok(patterns)
}

/// The sizes that the sample of `--sizes` shows for a pattern.
pub(super) fn sampled_shape(sources: &Sources<'_>, name: &str) -> Option<Shape> {
    let known = Known::new(sources, name, None, &[]);
    (known.sizes_from == SizesFrom::Sample).then_some(known.shape)
}

/// Gives the patterns without sizes those of the pattern with the most keys.
fn guess_sizes(patterns: &mut [Known<'_>], sources: &Sources<'_>) -> Result<(), SizingError> {
    let keys = |one: &Known<'_>| one.logged.map_or(0.0, |logged| logged.keys).max(one.keys);
    let without = patterns
        .iter()
        .filter(|one| one.sizes_from == SizesFrom::OtherKeys)
        .map(keys)
        .sum::<f64>();
    let unsized_share = without / patterns.iter().map(keys).sum::<f64>();
    if sources
        .capture
        .is_none_or(|one| one.lacks_sizes && one.sample.dataset_bytes == 0)
        && unsized_share > UNSIZED_MAX
    {
        return Err(SizingError::NoSizes { unsized_share });
    }
    let sized = patterns
        .iter()
        .filter(|one| one.sizes_from != SizesFrom::OtherKeys);
    let largest = sized.max_by(|a, b| keys(a).total_cmp(&keys(b)));
    let (shape, bytes) = largest
        .map(|one| (one.shape.clone(), one.bytes_today))
        .unwrap_or_default();
    for pattern in patterns
        .iter_mut()
        .filter(|one| one.sizes_from == SizesFrom::OtherKeys)
    {
        (pattern.shape, pattern.bytes_today) = (shape.clone(), bytes);
    }
    Ok(())
}

fn plausible(seconds: f64) -> f64 {
    if seconds > 0.0 {
        seconds.min(TIME_MAX_S)
    } else {
        0.0
    }
}

impl Aged {
    pub(crate) fn of(key: &SampledKey) -> Option<Self> {
        let idle_s = plausible(key.idle_s?);
        Some(Self {
            idle_s,
            at_touch_s: idle_s + plausible(key.ttl_s?),
        })
    }
}

impl<'a> Known<'a> {
    fn new(
        sources: &Sources<'a>,
        name: &str,
        logged: Option<&'a Logged>,
        keys: &[&SampledKey],
    ) -> Self {
        let options = (sources.options)(name);
        let remaining_s = sorted(keys.iter().filter_map(|key| key.ttl_s).map(plausible));
        let timed = if sources.has_idle_times() { keys } else { &[] };
        let sampled_ttls = SampledTtls::new(
            timed.iter().copied().filter_map(Aged::of).collect(),
            &remaining_s,
        );

        let mut usage = logged.map_or(Usage::CACHE_ASIDE, |logged| logged.habits.usage());
        let mut ttls = logged.map(Logged::ttls).unwrap_or_default();
        let has_sampled_ttls = ttls.is_empty() && 2 * remaining_s.len() > keys.len();
        if has_sampled_ttls {
            ttls = sampled_ttls.shares();
            // A log would show the commands that restart the TTL.
            usage.renews = f64::from(sampled_ttls.is_sliding() && logged.is_none());
        } else if ttls.is_empty() {
            let stated = sources.given.unshown.ttl_s.filter(|_| keys.is_empty());
            ttls.push((stated.unwrap_or(f64::INFINITY), 1.0));
            usage.renews = 0.0;
        }
        usage.ttl_s = ttls.iter().map(|(ttl_s, _)| *ttl_s).fold(0.0, f64::max);
        // A key that expires within a tick of the log's clock is still there when the log is executed.
        if usage.stale_s.is_finite() && usage.stale_s > (1.0 - PRECISION) * usage.ttl_s {
            (usage.stale_s, usage.renews) = (f64::INFINITY, usage.updates);
        }
        let mut known = Self {
            name: name.to_owned(),
            options,
            logged,
            idle_s: sorted(timed.iter().filter_map(|key| key.idle_s).map(plausible)),
            remaining_s,
            sampled_ttls,
            keys: keys.len() as f64 / sources.sampled_share().max(f64::MIN_POSITIVE),
            bytes_today: 0.0,
            usage,
            ttls,
            shape: Shape::default(),
            by_use: SizesByUse::default(),
            sizes_from: SizesFrom::OtherKeys,
        };
        known.measure(sources, keys);
        let logged_commands = logged.and_then(|logged| logged.habits.commands());
        known.usage.commands = logged_commands.unwrap_or(Commands::implied(
            &known.shape.value_type,
            !known.has_no_ttl(),
        ));
        known.by_use = known.by_use(sources, keys);
        known
    }

    fn by_use(&self, sources: &Sources<'_>, keys: &[&SampledKey]) -> SizesByUse {
        match (self.sizes_from, sources.log.zip(self.logged)) {
            (SizesFrom::Requests, Some((log, logged))) => {
                let at_end = &logged.contents.at_end;
                SizesByUse::new(at_end.clone(), at_end.len() as f64 / log.coverage)
            }
            _ => {
                let sized =
                    |key: &&SampledKey| Some((plausible(key.idle_s?), key.memory_bytes as f64));
                SizesByUse::new(keys.iter().filter_map(sized).collect(), self.keys)
            }
        }
    }

    /// Returns the memory of keys in ascending order. A sample comes first, because a log shows only the keys that are written while
    /// it lasts.
    fn sizes(
        &self,
        sources: &Sources<'_>,
        keys: &[&SampledKey],
        name_bytes: u32,
    ) -> (SizesFrom, Vec<f64>) {
        let calibration = sources.sized().map(Calibration::of);
        let bytes = |key: &SampledKey| {
            calibration
                .filter(|_| key.memory_bytes > 0)
                .map(|calibration| calibration.bytes(key.memory_bytes))
        };
        let for_sizes = sources.sizes.iter().flat_map(|one| &one.sample.sampled);
        let own = for_sizes.clone().filter(|key| key.pattern == self.name);
        let sampled = sorted(own.chain(keys.iter().copied()).filter_map(bytes));
        let logged = self.logged.map_or(&[][..], |one| &one.bytes);
        let enough = self
            .logged
            .map_or(1.0, |one| (one.keys / 2.0).min(SPLIT_MIN as f64));
        let stated = &sources.given.unshown.value_bytes;
        let log_knows_more = logged.len() as f64 >= enough
            && sources.sized().is_some_and(|sample| sample.lacks_sizes);
        if sampled.len() >= logged.len().clamp(1, SPLIT_MIN) && !log_knows_more {
            (SizesFrom::Sample, sampled)
        } else if logged.len() as f64 >= enough {
            (SizesFrom::Requests, logged.to_vec())
        } else if stated.is_empty() {
            (SizesFrom::OtherKeys, sorted(for_sizes.filter_map(bytes)))
        } else {
            let server = sources.server;
            let bytes = |value: &u64| {
                server.key_bytes(name_bytes.into(), *value, !self.has_no_ttl()) as f64
            };
            (SizesFrom::Workload, sorted(stated.iter().map(bytes)))
        }
    }

    fn measure(&mut self, sources: &Sources<'_>, keys: &[&SampledKey]) {
        let kind = sources.sized().and_then(|one| one.kinds.get(&self.name));
        let kinds = kind
            .map(|kind| (kind.name_bytes, &kind.value_type))
            .into_iter();
        let kinds = kinds.chain(self.logged.map(|one| (one.name_bytes, &one.value_type)));
        let name_bytes = kinds
            .clone()
            .map(|(bytes, _)| bytes)
            .find(|bytes| *bytes > 0);
        let value_type = kinds.map(|(_, name)| name).find(|name| !name.is_empty());
        let name_bytes = name_bytes
            .unwrap_or(self.name.len() as u32 + IDENTIFIER_BYTES)
            .min(1 << 16);
        let (from, bytes) = self.sizes(sources, keys, name_bytes);
        let capture = sources
            .sized()
            .filter(|_| matches!(from, SizesFrom::Sample | SizesFrom::OtherKeys));
        let sampled_server = capture.and_then(Capture::server).unwrap_or(sources.server);
        let logged_keys = sources.log.map_or(0, |log| log.keys.len() as u64);
        let measured = Measured {
            server: sampled_server,
            bytes: &bytes,
            includes_tables: capture.is_some(),
            name_bytes,
            has_ttl: !self.has_no_ttl(),
            all_keys: logged_keys.max(sources.keys() as u64),
        };
        self.sizes_from = from;
        self.bytes_today = measured.on(measured.server, String::new()).memory_bytes;
        self.shape = measured.on(sources.server, value_type.cloned().unwrap_or_default());
        if let Some(kind) = kind.filter(|_| sampled_server != sources.server) {
            let servers = [sampled_server, sources.server];
            let [tables, planned_tables] = servers.map(|server| measured.table_bytes(server));
            if let Some(bytes) =
                (sources.convert)(kind, measured.has_ttl, self.bytes_today - tables, servers)
            {
                self.shape.memory_bytes = bytes + planned_tables;
            }
        }
    }

    /// The number of keys in the log, if it is the only source and keeps using the same few, which are too few for a law of popularity.
    pub(crate) fn closed_keys(&self) -> Option<f64> {
        let logged = self
            .logged
            .filter(|one| self.keys == 0.0 && one.keys < ENOUGH)?;
        let habits = &logged.habits;
        (habits.firsts.touches() == 0.0 && habits.all.touches() > ENOUGH * logged.keys)
            .then_some(logged.keys)
    }

    /// A sample has the names of all stored keys, and a log only those of the popular ones.
    pub(crate) fn crowded_slots(&self, sources: &Sources<'_>) -> Vec<CrowdedSlot> {
        let kind = sources.capture.and_then(|one| one.kinds.get(&self.name));
        let sampled = kind
            .map(|kind| &kind.crowded_slots)
            .filter(|slots| !slots.is_empty());
        let logged = self.logged.map(|one| &one.crowded_slots);
        sampled.or(logged).cloned().unwrap_or_default()
    }

    pub(crate) fn has_no_ttl(&self) -> bool {
        self.ttls.iter().all(|(ttl_s, _)| ttl_s.is_infinite())
    }

    /// The longest time in seconds for which the sample shows that a key has been stored.
    pub(crate) fn oldest_s(&self) -> f64 {
        let idle_s = self.idle_s.last().copied().unwrap_or(0.0);
        let soonest = self
            .remaining_s
            .first()
            .filter(|_| self.usage.ttl_s.is_finite());
        soonest.map_or(idle_s, |left_s| idle_s.max(self.usage.ttl_s - left_s))
    }
}
