//! What fills a cache, what grows in it and why its lookups miss: the result of `cachebench report` for a sample, a dump or INFO.
//!
//! Everything here is counted, so it needs no fitted model.

pub(crate) mod leak;

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::Serialize;

use crate::advice::ServerKind;
use crate::chance::ENOUGH;
use crate::contents::leak::{Bound, HISTORY_MIN_S, Leak};
use crate::sample::account::{Account, ReportedMemory};
use crate::sample::calibration::Calibration;
use crate::sample::capture::{Activity, Capture, MasterMemory, WeightedKey};
use crate::sample::idle_clock;
use crate::sample::key_sample::SampledKey;
use crate::sample::watch::record::Lookups;
use crate::watch::census::{Census, Stores};
use cachebench_formulas::day::DAY_S;
use cachebench_formulas::members::{quantile, sorted};
use cachebench_formulas::policy::Policy;
use cachebench_model::stats::format;

/// What MEMORY USAGE leaves out for a key without a TTL, as measured on Redis 7.0.
const TABLE_BYTES: f64 = 18.0;
const HOUR_S: f64 = 3600.0;
/// As many as a reader will look up one by one.
const LARGEST_KEYS: usize = 10;
/// The standard errors on each side of a 95% confidence interval.
const Z_95: f64 = 1.96;

/// What a cache holds. In a cluster, the figures are those of all given masters together.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct Contents {
    /// The number of keys; absent if unknown.
    pub keys: Option<u64>,
    /// Those that never expire; absent if unknown.
    pub keys_without_ttl: Option<u64>,
    /// The keys from which the patterns are estimated; 0 for INFO alone.
    pub sampled_keys: u64,
    /// The memory that counts towards `maxmemory`; for a dump alone, that of the keys and their hash tables. 0 if unknown.
    pub used_bytes: u64,
    /// 0 without a limit; absent if unknown.
    pub maxmemory_bytes: Option<u64>,
    /// Empty if unknown.
    pub maxmemory_policy: String,
    /// The memory of each master; empty if unknown.
    pub masters: Vec<MasterMemory>,
    /// Whether the keys are those of a dump, which misses no large key.
    pub is_of_dump: bool,
    /// What all memory is used for.
    pub account: Account,
    /// The slab classes of memcached; of several servers, those of the one that loses the most items.
    pub slabs: Option<crate::sample::slabs::Slabs>,
    /// What the figures describe if it is not a whole cache: `cluster node` or `replica`.
    pub part: Option<&'static str>,
    /// The hit ratio since the start, if INFO lacks the uptime that `counters` needs.
    pub lifetime_hit_ratio: Option<f64>,
    /// The patterns, those with the most memory first.
    pub patterns: Vec<PatternContents>,
    /// The largest keys of a dump, or the largest sampled keys of a server.
    pub largest_keys: Vec<LargeKey>,
    /// Whether the idle times can show growth. They cannot if they are missing, shorter than an hour, cut off by evictions, or reset.
    pub ages_show_growth: bool,
    /// What to say instead of denying growth, if no pattern has any.
    #[serde(skip)]
    pub open_growth: Option<String>,
    /// Whether a sample has given the memory of all patterns of module values in a dump.
    #[serde(skip)]
    pub has_sampled_modules: bool,
    /// By how many the server's count of keys without a TTL rose per second; absent if it hardly rose or is unknown.
    pub new_without_ttl_per_s: Option<f64>,
    /// The seconds from the sample until the growing patterns have filled the first master; absent without growth or a limit.
    pub full_in_s: Option<f64>,
    /// The date of that time in UTC.
    pub full_on: Option<String>,
    /// What the server has counted; absent for a dump alone.
    pub counters: Option<Counters>,
    /// The usual time in seconds from the last use of a key to its eviction; absent unless the server evicts. Without the idle times of a
    /// sample, this is an upper bound.
    pub eviction_age_s: Option<f64>,
    /// Whether `eviction_age_s` is only that bound.
    pub is_eviction_age_a_bound: bool,
    /// The keys that were stored in the second half of a watch; absent without one.
    pub watched_stores: Option<Stores>,
    /// What a monitoring system, or many outputs of INFO, show over time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub history: Option<crate::monitoring::History>,
    /// What limits these figures, as complete sentences.
    pub notes: Vec<String>,
}

/// The keys with the same pattern.
#[derive(Debug, Serialize, JsonSchema)]
pub struct PatternContents {
    /// Such as `session:*`. The pattern `*` has the keys that fit no other.
    pub pattern: String,
    /// The most frequent reply to TYPE; empty if unknown.
    #[serde(rename = "type")]
    pub value_type: String,
    /// The estimated number of keys.
    pub keys: u64,
    /// The estimated sum of their MEMORY USAGE.
    pub memory_bytes: u64,
    /// Half the width of its 95% confidence interval.
    pub margin_bytes: u64,
    /// Whether the random sample has no key of this pattern, so that only its known large keys count, and the margin does not apply.
    pub is_lower_bound: bool,
    /// The keys that never expire.
    pub keys_without_ttl: u64,
    /// The shortest, the median and the longest remaining TTL in seconds; absent if no key has one.
    pub remaining_ttl_s: Option<[f64; 3]>,
    /// The memory of the keys that have been idle for at least an hour; absent without idle times.
    pub idle_hour_bytes: Option<u64>,
    /// The same for a day.
    pub idle_day_bytes: Option<u64>,
    /// Present if the idle times show that keys without a TTL pile up.
    pub growth: Option<Growth>,
}

/// How the keys without a TTL of a pattern grow.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Growth {
    /// The new keys in a day.
    pub keys_per_day: f64,
    /// Their memory, with their part of the hash tables.
    pub bytes_per_day: f64,
    /// For how many seconds this has been going on.
    pub since_s: f64,
    /// Whether the server counted no new keys while it was watched, although it should have.
    pub is_doubtful: bool,
    /// Whether a watch has counted this growth. Otherwise it is inferred from idle times.
    pub is_observed: bool,
}

/// One of the largest keys.
#[derive(Debug, Serialize, JsonSchema)]
pub struct LargeKey {
    /// Only a dump or a log has names. Their ids are shortened, unless `--show-names` was given.
    pub name: Option<String>,
    /// The pattern to which it belongs.
    pub pattern: String,
    /// Its memory in bytes.
    pub memory_bytes: u64,
    /// Its remaining TTL in seconds; absent without one.
    pub ttl_s: Option<f64>,
}

/// The mean rates of the server's counters.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct Counters {
    /// The time in which they were measured; absent if they are means since the start of the server.
    pub seconds: Option<f64>,
    /// Hits and misses.
    pub lookups_per_s: f64,
    /// From `keyspace_misses`.
    pub misses_per_s: f64,
    /// Keys evicted per second, from `evicted_keys` in INFO; absent if unknown.
    pub evicted_per_s: Option<f64>,
    /// Keys expired per second, from `expired_keys` in INFO; absent if unknown.
    pub expired_per_s: Option<f64>,
}

impl Counters {
    /// The largest shares of the misses that evicted and expired keys explain, and the smallest share of all other keys. A removed
    /// key misses once if it is then stored again, and not at all if nobody asks for it.
    pub fn causes(&self) -> Option<[f64; 3]> {
        let [evicted, expired] = [self.evicted_per_s?, self.expired_per_s?]
            .map(|removed| (removed / self.misses_per_s).min(1.0));
        (self.misses_per_s > 0.0).then_some([evicted, expired, (1.0 - evicted - expired).max(0.0)])
    }

    fn of(capture: &Capture) -> Option<Self> {
        let (activity, lookups_per_s) = (capture.activity.as_ref()?, capture.sample.reads_per_s?);
        let hit_ratio = capture.sample.hit_ratio;
        Some(Self {
            seconds: Some(activity.seconds),
            lookups_per_s: hit_ratio.map_or(0.0, |_| lookups_per_s),
            misses_per_s: hit_ratio.map_or(0.0, |hits| lookups_per_s * (1.0 - hits)),
            evicted_per_s: Some(activity.evicted_per_s),
            expired_per_s: Some(activity.expired_per_s),
        })
    }
}

impl Contents {
    pub fn server_kind(&self) -> ServerKind {
        if self.slabs.is_some() {
            ServerKind::Memcached
        } else {
            ServerKind::Redis
        }
    }

    /// Adds a sample to what INFO has shown, if anything.
    /// If it is a dump, `live` can be a sample of the running server.
    pub fn add_sample(&mut self, capture: &Capture, live: Option<&Capture>) {
        self.add_patterns(capture);
        self.check_idle_times(capture);
        if let Some(live) = live {
            self.add_live(live);
        }
        self.add_activity(capture.activity.as_ref());
        self.add_watch(capture);
        self.add_eviction_age(&live.unwrap_or(capture).sample.sampled);
        self.leave_out_bounded(capture, live);
        self.add_full_date(&capture.sample.taken_at);
    }

    fn add_patterns(&mut self, capture: &Capture) {
        let (sample, activity) = (&capture.sample, capture.activity.as_ref());
        self.keys = Some(sample.keys);
        self.slabs.clone_from(&capture.slabs);
        self.is_of_dump = capture
            .weighted
            .iter()
            .any(|weighted| weighted.name.is_some());
        self.sampled_keys = capture.weighted.len() as u64;
        self.maxmemory_bytes = sample.maxmemory_bytes;
        self.maxmemory_policy.clone_from(&sample.maxmemory_policy);
        self.counters = Counters::of(capture).or(self.counters);
        if self.used_bytes == 0 {
            let other_bytes = activity.map_or(0, |nodes| {
                nodes
                    .other_bytes
                    .saturating_mul(nodes.run_ids.len().max(1) as u64)
            });
            let reported = capture.memory.as_ref().map(|all| {
                all.key_bytes()
                    .saturating_add(all.other_bytes_of_node().saturating_mul(all.nodes))
            });
            self.used_bytes = reported.unwrap_or(sample.dataset_bytes.saturating_add(other_bytes));
        }
        let may_pile_up = !(self.evicts() && Policy(self.maxmemory_policy.clone()).evicts_all());
        self.ages_show_growth = may_pile_up
            && sample
                .sampled
                .iter()
                .any(|key| key.idle_s >= Some(HISTORY_MIN_S));
        let mut by_pattern = BTreeMap::<&str, Vec<&WeightedKey>>::new();
        for weighted in &capture.weighted {
            by_pattern
                .entry(&weighted.key.pattern)
                .or_default()
                .push(weighted);
        }
        for (name, keys) in by_pattern {
            let mut pattern = PatternContents::of(capture, name, &keys);
            pattern.growth = pattern.growth.filter(|_| may_pile_up);
            self.patterns.push(pattern);
        }
        self.limit_memory(sample.dataset_bytes);
        self.patterns
            .sort_by_key(|pattern| std::cmp::Reverse(pattern.memory_bytes));
        self.count_lasting(sample.keys, activity);
        self.largest_keys = largest(capture);
    }

    fn count_lasting(&mut self, keys: u64, activity: Option<&Activity>) {
        let masters = activity
            .map(|activity| &activity.masters)
            .filter(|masters| !masters.is_empty());
        let counted = masters.and_then(|masters| {
            let lasting: f64 = masters
                .iter()
                .map(|master| master.keys_without_ttl)
                .sum::<Option<_>>()?;
            // The masters have counted at another moment than the sample, so only their share holds for `keys`.
            let then: Option<u64> = masters.iter().map(|master| master.keys).sum();
            Some(then.filter(|then| *then > 0).map_or(lasting, |then| {
                (lasting * keys as f64 / then as f64).round()
            }))
        });
        let sum = |count: fn(&PatternContents) -> u64| {
            self.patterns
                .iter()
                .map(|row| count(row) as f64)
                .sum::<f64>()
        };
        let share = sum(|row| row.keys_without_ttl) / sum(|row| row.keys);
        let estimated = share
            .is_finite()
            .then(|| (share * keys as f64).round() as u64);
        // INFO is exact, but includes the hashes that expire with their fields. A dump's estimate is within 1% of the keys.
        let is_too_high =
            |told: &u64| self.is_of_dump && Some(told.saturating_sub(keys / 100)) > estimated;
        self.keys_without_ttl = self
            .keys_without_ttl
            .or(counted.map(|lasting: f64| keys.min(lasting as u64)))
            .filter(|told| !is_too_high(told))
            .or(estimated);
    }

    fn check_idle_times(&mut self, capture: &Capture) {
        let wrapped = idle_clock::wrapped(capture)
            .map(|_| "Some keys are too old for their idle times to show growth.".to_owned());
        let reset = idle_clock::reset_s(capture).map(|idle_s| {
            format!(
                "The idle times cannot rule out growth: many begin {} ago, as after a restart, a replica's sync or a bulk load.",
                format::long_seconds(idle_s)
            )
        });
        self.open_growth = wrapped.or(reset).filter(|_| {
            self.ages_show_growth && capture.watch.is_none() && self.keys_without_ttl != Some(0)
        });
        self.ages_show_growth &=
            self.open_growth.is_none() || self.patterns.iter().any(|row| row.growth.is_some());
    }

    /// Replaces the growth of the patterns that need not leak by a note.
    fn leave_out_bounded(&mut self, capture: &Capture, live: Option<&Capture>) {
        let limit = self
            .maxmemory_bytes
            .filter(|limit| *limit > 0)
            .unwrap_or(u64::MAX);
        let free_bytes = limit.saturating_sub(self.used_bytes) as f64;
        let mut by_reason = BTreeMap::<&str, Vec<String>>::new();
        for row in self.patterns.iter_mut().filter(|row| row.growth.is_some()) {
            let (name, keys) = (&row.pattern, row.keys as f64);
            let bound = |source: &Capture| Bound::of(name, source.kinds.get(name)?, keys);
            let sized = |possible: f64| {
                let bytes = row.memory_bytes as f64 * possible / keys;
                let excess = if bytes - row.memory_bytes as f64 > free_bytes {
                    ", which will not fit"
                } else {
                    ""
                };
                format!(
                    "`{name}` (about {} when complete{excess})",
                    format::bytes(bytes)
                )
            };
            // A dump shows which fields expire.
            let (reason, item) = match bound(capture).or(live
                .and_then(bound)
                .filter(|bound| *bound != Bound::ExpiringFields))
            {
                Some(Bound::Ids(possible)) => (
                    "new keys have ids within the range of the old ones, as in a set that is still filling",
                    sized(possible),
                ),
                Some(Bound::ShortIds) => (
                    "their short ids suggest a set that is still filling, which a dump would show",
                    format!("`{name}`"),
                ),
                Some(Bound::ExpiringFields) => (
                    "INFO counts hashes whose fields expire, and only a dump shows which",
                    format!("`{name}`"),
                ),
                None => continue,
            };
            by_reason.entry(reason).or_default().push(item);
            row.growth = None;
        }
        for (reason, names) in by_reason {
            self.notes.push(format!(
                "The keys {} are not counted as a leak: {reason}.",
                format::list(&names, 4)
            ));
            self.open_growth =
                Some("The only keys that seem to pile up may be bounded in number.".to_owned());
        }
    }

    /// A dump has the better sizes, except for the values of modules, but idle times only under an LRU policy.
    fn add_live(&mut self, live: &Capture) {
        let mut sampled = Self::default();
        sampled.add_patterns(live);
        sampled.check_idle_times(live);
        self.open_growth = self.open_growth.take().or(sampled.open_growth);
        let mut measured = Vec::new();
        for own in self
            .patterns
            .iter_mut()
            .filter(|own| own.is_of_module() && !live.lacks_sizes)
        {
            let row = sampled
                .patterns
                .iter()
                .find(|row| row.pattern == own.pattern && row.keys > 0);
            measured.push(row.is_some());
            if let Some(row) = row {
                // The dump has the exact number of keys.
                let factor = own.keys as f64 / row.keys as f64;
                [own.memory_bytes, own.margin_bytes] = [row.memory_bytes, row.margin_bytes]
                    .map(|bytes| (bytes as f64 * factor) as u64);
                (own.idle_hour_bytes, own.idle_day_bytes) = (None, None);
            }
        }
        self.has_sampled_modules = measured.contains(&true) && !measured.contains(&false);
        self.patterns
            .sort_by_key(|pattern| std::cmp::Reverse(pattern.memory_bytes));
        self.ages_show_growth |= sampled.ages_show_growth;
        for row in sampled.patterns {
            let mut all = self.patterns.iter_mut();
            if let Some(own) =
                all.find(|own| own.pattern == row.pattern && own.idle_hour_bytes.is_none())
            {
                let factor = own.memory_bytes as f64 / row.memory_bytes.max(1) as f64;
                [own.idle_hour_bytes, own.idle_day_bytes] =
                    [row.idle_hour_bytes, row.idle_day_bytes]
                        .map(|idle| Some((idle? as f64 * factor) as u64));
                own.growth = row
                    .growth
                    .filter(|_| own.keys_without_ttl > row.keys_without_ttl / 2);
            }
        }
    }

    /// Draws up the account, after all sources have been added.
    pub fn add_account(&mut self, reported: Option<ReportedMemory>) {
        let patterns = Vec::from_iter(
            self.patterns
                .iter()
                .map(|row| (row.pattern.as_str(), row.memory_bytes)),
        );
        self.account = Account::new(
            reported,
            self.used_bytes,
            self.keys,
            self.keys_without_ttl.unwrap_or(0),
            &patterns,
        );
    }

    /// Replaces what the sample suggests by what a watch has counted.
    fn add_watch(&mut self, capture: &Capture) -> Option<()> {
        let (watch, census) = (
            capture.watch.as_ref()?,
            Census::of(capture).filter(|census| census.reach().is_some())?,
        );
        let lookups = Lookups::of(watch.polls());
        let [evicted_per_s, expired_per_s] = census.removed_per_s().map(Some);
        let counted = Counters {
            seconds: Some(watch.seconds()),
            lookups_per_s: lookups.count() / lookups.seconds,
            misses_per_s: lookups.misses / lookups.seconds,
            evicted_per_s,
            expired_per_s,
        };
        self.counters = (lookups.seconds > 0.0).then_some(counted).or(self.counters);
        (self.watched_stores, self.new_without_ttl_per_s) = (Some(census.late_stores()), None);
        let may_pile_up = !(self.evicts() && Policy(self.maxmemory_policy.clone()).evicts_all());
        // A pattern that began after the sample is among the others.
        if may_pile_up
            && census.gain("*")?.keys_per_s > 0.0
            && self.patterns.iter().all(|row| row.pattern != "*")
        {
            self.patterns.push(PatternContents::of(capture, "*", &[]));
        }
        for pattern in &mut self.patterns {
            let gain = census.gain(&pattern.pattern)?;
            if !may_pile_up {
                pattern.growth = None;
            } else if gain.keys_per_s > 0.0 {
                let bytes_per_s = if capture.lacks_sizes {
                    gain.keys_per_s * pattern.memory_bytes as f64 / pattern.keys.max(1) as f64
                } else {
                    gain.bytes_per_s
                };
                self.notes.extend(gain.slows_down.then(|| {
                    format!(
                        "The keys `{}` grew clearly more slowly in the second half of the watch, so their number may be bounded.",
                        pattern.pattern
                    )
                }));
                pattern.growth = Some(Growth {
                    keys_per_day: gain.keys_per_s * DAY_S,
                    bytes_per_day: (bytes_per_s + gain.keys_per_s * TABLE_BYTES) * DAY_S,
                    since_s: watch.seconds().round(),
                    is_doubtful: false,
                    is_observed: true,
                });
            } else if let Some(growth) = &mut pattern.growth {
                growth.is_doubtful |= growth.keys_per_day > gain.visible_per_s * DAY_S;
            }
        }
        Some(())
    }

    /// The patterns cannot have more memory than all keys. An excess is taken from each in proportion to its variance.
    fn limit_memory(&mut self, all_bytes: u64) {
        let variance = |pattern: &PatternContents| (pattern.margin_bytes as f64).powi(2);
        let variances: f64 = self.patterns.iter().map(variance).sum();
        let estimated: f64 = self
            .patterns
            .iter()
            .map(|pattern| pattern.memory_bytes as f64)
            .sum();
        let excess = estimated - all_bytes as f64;
        for pattern in self
            .patterns
            .iter_mut()
            .filter(|pattern| excess > 0.0 && pattern.margin_bytes > 0)
        {
            let own = (excess * variance(pattern) / variances).min(pattern.margin_bytes as f64);
            let kept = 1.0 - own / pattern.memory_bytes as f64;
            let idle = pattern
                .idle_hour_bytes
                .iter_mut()
                .chain(&mut pattern.idle_day_bytes);
            idle.chain([&mut pattern.memory_bytes])
                .for_each(|bytes| *bytes = (*bytes as f64 * kept) as u64);
        }
    }

    pub fn add_activity(&mut self, activity: Option<&Activity>) {
        if let Some(activity) = activity {
            if self.masters.is_empty() {
                self.masters.clone_from(&activity.masters);
            }
            self.new_without_ttl_per_s = activity
                .new_without_ttl_per_s
                .filter(|per_s| per_s * activity.seconds >= ENOUGH);
        }
    }

    /// Whether the server evicted while it was watched. Evictions since its start may be long ago.
    fn evicts(&self) -> bool {
        self.counters.is_some_and(|counters| {
            counters.seconds.is_some() && counters.evicted_per_s > Some(0.0)
        })
    }

    /// By Little's law, keys wait for their eviction for their number divided by the rate of evictions. That holds for the idlest third
    /// of the `sampled` keys, which is hardly used again. Without idle times, all keys are counted, although popular ones never wait.
    pub fn add_eviction_age(&mut self, sampled: &[SampledKey]) -> Option<()> {
        let evicted_per_s = self.counters?.evicted_per_s.filter(|per_s| *per_s > 0.0)?;
        let policy = Policy(self.maxmemory_policy.clone());
        let spared = if policy.evicts_only_with_ttl() {
            self.keys_without_ttl
        } else {
            None
        };
        let all_wait_s = self.keys?.saturating_sub(spared.unwrap_or(0)) as f64 / evicted_per_s;
        let evictable = sampled
            .iter()
            .filter(|key| spared.is_none() || key.ttl_s.is_some());
        let idle_s = sorted(evictable.filter_map(|key| key.idle_s));
        self.is_eviction_age_a_bound = (idle_s.len() as f64) < ENOUGH || policy.differs_from_lru();
        self.eviction_age_s = Some(if self.is_eviction_age_a_bound {
            all_wait_s
        } else {
            all_wait_s.min(quantile(&idle_s, 2.0 / 3.0) + all_wait_s / 3.0)
        });
        Some(())
    }

    fn add_full_date(&mut self, taken_at: &str) {
        let growths = self
            .patterns
            .iter()
            .filter_map(|pattern| pattern.growth.as_ref());
        let bytes_per_day: f64 = growths.clone().map(|growth| growth.bytes_per_day).sum();
        let piled_keys = growths
            .map(|growth| growth.keys_per_day * growth.since_s / DAY_S)
            .sum();
        let Some(limit) = self
            .maxmemory_bytes
            .filter(|limit| *limit > 0 && bytes_per_day > 0.0)
        else {
            return;
        };
        let free_bytes = if self.evicts() {
            0
        } else {
            limit
                .saturating_sub(self.used_bytes)
                .min(room_for_leak(&self.masters, piled_keys))
        };
        let seconds = free_bytes as f64 / bytes_per_day * DAY_S;
        let full_at = taken_at
            .parse::<Timestamp>()
            .and_then(|at| at.checked_add(SignedDuration::from_secs(seconds as i64)));
        self.full_in_s = Some(seconds);
        self.full_on = full_at.ok().map(|at| at.strftime("%Y-%m-%d").to_string());
    }
}

/// Returns by how many bytes a leak of so many `keys` can grow until the first master is full. A hash tag can put all of it on one
/// master, so the keys without a TTL that a master has beyond the others are taken to belong to the leak.
fn room_for_leak(masters: &[MasterMemory], keys: f64) -> u64 {
    let lasting = masters
        .iter()
        .map(|master| master.keys_without_ttl.unwrap_or(0.0));
    let fewest = lasting.clone().fold(f64::INFINITY, f64::min);
    let uneven: f64 = lasting.clone().map(|own| own - fewest).sum();
    let even = (keys - uneven).max(0.0) / masters.len() as f64;
    let limited = masters
        .iter()
        .zip(lasting)
        .filter(|(master, _)| master.maxmemory_bytes > 0);
    let rooms = limited.map(|(master, own)| {
        let share = (own - fewest + even) / keys.max(uneven);
        (master.maxmemory_bytes.saturating_sub(master.used_bytes) as f64 / share) as u64
    });
    rooms.min().unwrap_or(u64::MAX)
}

impl PatternContents {
    fn is_of_module(&self) -> bool {
        !matches!(
            self.value_type.as_str(),
            "" | "string" | "list" | "set" | "zset" | "hash" | "stream"
        )
    }

    /// Whether the margin is above 5%.
    pub fn is_rough(&self) -> bool {
        self.margin_bytes > self.memory_bytes / 20
    }

    fn of(capture: &Capture, name: &str, keys: &[&WeightedKey]) -> Self {
        let total = |value: &dyn Fn(&SampledKey) -> f64| {
            keys.iter()
                .map(|weighted| weighted.weight * value(&weighted.key))
                .sum::<f64>()
        };
        let has_idle_times = keys.iter().any(|weighted| weighted.key.idle_s.is_some());
        let idle_bytes = |least_s: f64| {
            has_idle_times.then(|| {
                total(&|key| f64::from(key.idle_s >= Some(least_s)) * key.memory_bytes as f64)
                    as u64
            })
        };
        let bytes = total(&|key| key.memory_bytes as f64);
        let lasting = total(&|key| key.ttl_s.is_none().into());
        Self {
            pattern: name.to_owned(),
            value_type: capture
                .kinds
                .get(name)
                .map(|kind| kind.value_type.clone())
                .unwrap_or_default(),
            keys: total(&|_| 1.0).round() as u64,
            memory_bytes: bytes as u64,
            margin_bytes: (Z_95 * variance(capture, keys).max(0.0).sqrt()) as u64,
            is_lower_bound: keys.iter().all(|weighted| is_found(capture, weighted)),
            keys_without_ttl: lasting.round() as u64,
            remaining_ttl_s: remaining_ttls(keys),
            idle_hour_bytes: idle_bytes(HOUR_S),
            idle_day_bytes: idle_bytes(DAY_S),
            growth: growth(capture, name, keys),
        }
    }
}

/// The variance of the estimated memory. A dump gives each key at most once (Horvitz-Thompson), but RANDOMKEY draws with replacement.
fn variance(capture: &Capture, keys: &[&WeightedKey]) -> f64 {
    let keys = Vec::from_iter(keys.iter().filter(|weighted| !is_found(capture, weighted)));
    let bytes: f64 = keys
        .iter()
        .map(|weighted| weighted.weight * weighted.key.memory_bytes as f64)
        .sum();
    let is_dump = capture.slabs.is_some() || keys.iter().any(|weighted| weighted.name.is_some());
    let squares = keys.iter().map(|WeightedKey { key, weight, .. }| {
        weight * (weight - f64::from(is_dump)) * (key.memory_bytes as f64).powi(2)
    });
    squares.sum::<f64>()
        - if is_dump {
            0.0
        } else {
            bytes * bytes / capture.weighted.len() as f64
        }
}

fn is_found(capture: &Capture, weighted: &WeightedKey) -> bool {
    weighted.weight == 1.0
        && capture
            .large_keys
            .iter()
            .any(|found| found.key == weighted.key)
}

fn remaining_ttls(keys: &[&WeightedKey]) -> Option<[f64; 3]> {
    let mut ttls = Vec::from_iter(
        keys.iter()
            .filter_map(|weighted| Some((weighted.key.ttl_s?, weighted.weight))),
    );
    ttls.sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut to_median = ttls.iter().map(|(_, weight)| weight).sum::<f64>() / 2.0;
    let median = ttls.iter().find(|(_, weight)| {
        to_median -= weight;
        to_median <= 0.0
    });
    Some([ttls.first()?.0, median?.0, ttls.last()?.0])
}

fn growth(capture: &Capture, pattern: &str, keys: &[&WeightedKey]) -> Option<Growth> {
    let lasting = keys.iter().filter(|weighted| weighted.key.ttl_s.is_none());
    let count: f64 = lasting.clone().map(|weighted| weighted.weight).sum();
    let bytes: f64 = lasting
        .clone()
        .map(|weighted| weighted.weight * weighted.key.memory_bytes as f64)
        .sum();
    // The rule needs keys that had equal chances. A dump gives all keys of a pattern with few large ones.
    let mut idle_s: Vec<f64> = match lasting.clone().all(|weighted| weighted.weight <= 1.0) {
        true => lasting.filter_map(|weighted| weighted.key.idle_s).collect(),
        false => (capture.sample.sampled.iter())
            .filter(|key| key.ttl_s.is_none() && key.pattern == pattern)
            .filter_map(|key| key.idle_s)
            .collect(),
    };
    idle_s.sort_by(f64::total_cmp);
    let leak = Leak::find(&idle_s, count, capture.activity.as_ref())?;
    Some(Growth {
        keys_per_day: leak.keys_per_s * DAY_S,
        bytes_per_day: leak.keys_per_s * DAY_S * (bytes / count + TABLE_BYTES),
        since_s: leak.since_s,
        is_doubtful: leak.is_doubtful,
        is_observed: false,
    })
}

fn largest(capture: &Capture) -> Vec<LargeKey> {
    let mut keys = Vec::from_iter(capture.weighted.iter().filter(|_| !capture.lacks_sizes));
    keys.sort_by_key(|weighted| std::cmp::Reverse(weighted.key.memory_bytes));
    // RANDOMKEY may have drawn the same key twice.
    keys.dedup_by(|a, b| {
        (&a.name, &a.key.pattern, a.key.memory_bytes)
            == (&b.name, &b.key.pattern, b.key.memory_bytes)
            && !is_found(capture, a)
    });
    let described = keys
        .into_iter()
        .take(LARGEST_KEYS)
        .map(|WeightedKey { key, name, .. }| LargeKey {
            name: name.clone(),
            pattern: key.pattern.clone(),
            memory_bytes: key.memory_bytes,
            ttl_s: key.ttl_s,
        });
    described.collect()
}

/// Returns the keys of a uniform sample, with the memory that MEMORY USAGE has reported.
pub fn equally_weighted(capture: &Capture) -> Vec<WeightedKey> {
    let mut reported = Capture::from(capture.sample.clone());
    let sample = &mut reported.sample;
    sample.sampled.extend_from_slice(&capture.shared_integers);
    for key in &mut sample.sampled {
        key.memory_bytes = capture.reported_bytes(key);
    }
    // A found key that was also drawn must not count twice. It may have grown in between.
    let least = capture
        .large_keys
        .iter()
        .map(|found| found.key.memory_bytes)
        .min()
        .unwrap_or(u64::MAX);
    let is_found = |key: &SampledKey| {
        key.memory_bytes > least / 2
            && capture
                .large_keys
                .iter()
                .filter(|found| ["*", &found.key.pattern].contains(&key.pattern.as_str()))
                .any(|found| {
                    found.key.memory_bytes.abs_diff(key.memory_bytes) < key.memory_bytes / 4
                })
    };
    sample.sampled.retain(|key| !is_found(key));
    sample.keys = sample.keys.saturating_sub(capture.large_keys.len() as u64);
    sample.dataset_bytes = sample
        .dataset_bytes
        .saturating_sub(capture.large_key_bytes());
    let weight = sample.keys as f64 / sample.sampled.len() as f64;
    let calibration = Calibration::of(&reported);
    let weighted = reported.sample.sampled.into_iter().map(|key| WeightedKey {
        weight: weight * calibration.share_of_weight(key.memory_bytes),
        name: None,
        key,
    });
    let found = capture.large_keys.iter().map(|found| WeightedKey {
        key: found.key.clone(),
        weight: 1.0,
        name: None,
    });
    weighted.chain(found).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leak_on_one_master_has_only_the_free_memory_of_that_one() {
        let room = |lasting: [f64; 2]| {
            let master = |keys| MasterMemory {
                used_bytes: 400,
                maxmemory_bytes: 1000,
                keys: None,
                keys_without_ttl: Some(keys),
                refused_writes: 0,
            };
            room_for_leak(&lasting.map(master), 100.0)
        };
        assert_eq!([[550.0, 550.0], [500.0, 600.0]].map(room), [1200, 600]);
    }

    #[test]
    fn the_servers_count_of_keys_without_a_ttl_replaces_the_estimate_from_the_sample() {
        let master = MasterMemory {
            keys_without_ttl: Some(22.0),
            ..MasterMemory::default()
        };
        let activity = Activity {
            masters: vec![master; 2],
            ..Activity::default()
        };
        let mut contents = Contents::default();
        contents.count_lasting(1000, Some(&activity));
        assert_eq!(contents.keys_without_ttl, Some(44));
    }

    #[test]
    fn keys_that_were_deleted_during_a_capture_do_not_seem_to_have_a_ttl() {
        let master = MasterMemory {
            keys: Some(700),
            keys_without_ttl: Some(700.0),
            ..MasterMemory::default()
        };
        let mut contents = Contents::default();
        contents.count_lasting(
            1000,
            Some(&Activity {
                masters: vec![master],
                ..Activity::default()
            }),
        );
        assert_eq!(contents.keys_without_ttl, Some(1000));
    }

    /// Half of the 6,000 keys are in constant use. The others come at 10 a second and are never read, so each stays for 300 s.
    #[test]
    fn idle_times_take_the_popular_keys_out_of_the_eviction_age() {
        let counters = Counters {
            seconds: Some(60.0),
            lookups_per_s: 100.0,
            misses_per_s: 10.0,
            evicted_per_s: Some(10.0),
            expired_per_s: None,
        };
        let mut contents = Contents {
            keys: Some(6000),
            maxmemory_policy: "allkeys-lru".to_owned(),
            counters: Some(counters),
            ..Contents::default()
        };
        contents.add_eviction_age(&[]);
        assert_eq!(
            (contents.eviction_age_s, contents.is_eviction_age_a_bound),
            (Some(600.0), true)
        );
        let key = |idle_s: i32| SampledKey {
            pattern: "page:*".to_owned(),
            idle_s: Some(idle_s.max(0).into()),
            frequency: None,
            memory_bytes: 100,
            ttl_s: None,
        };
        let sampled: Vec<_> = (-300..300).map(key).collect();
        contents.add_eviction_age(&sampled);
        assert!(
            (contents.eviction_age_s.unwrap() - 300.0).abs() < 2.0
                && !contents.is_eviction_age_a_bound
        );
    }

    #[test]
    fn removed_keys_limit_the_misses_that_they_explain() {
        let causes = |misses_per_s| {
            Counters {
                seconds: None,
                lookups_per_s: 1000.0,
                misses_per_s,
                evicted_per_s: Some(50.0),
                expired_per_s: Some(25.0),
            }
            .causes()
        };
        assert_eq!(
            [100.0, 25.0, 0.0].map(causes),
            [Some([0.5, 0.25, 0.25]), Some([1.0, 1.0, 0.0]), None]
        );
    }
}
