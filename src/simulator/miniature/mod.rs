//! The steady state of a cache of any size, from a miniature that is simulated until its misses stay the same.
//!
//! In a cache with a share of the keys and the same share of the memory, each key stays as long as in the whole one (C. Waldspurger et
//! al., "Cache modeling and optimization using miniature simulations", USENIX ATC 2017). A cache that evicts nothing needs no
//! simulation, because the formulas are exact for it.

mod ages;
mod evicting;
mod requests;
mod scaled;
#[cfg(test)]
mod tests;
pub mod warming;

use crate::lifetimes::Cycle;
use crate::setting::{CacheSetting, CacheSize, Policy};
use cachebench_formulas::Pattern;
use cachebench_formulas::expired::expired_keys;
use cachebench_model::server_memory::ServerMemory;
use cachebench_traffic::fates::Spells;
use evicting::Evicting;
use warming::{FOREVER_S, shortest_s};

/// The usual number of requests for a hit ratio within a quarter of a point, and for one within a point.
pub const EXACT: f64 = 1.5e6;
pub const ROUGH: f64 = 150e3;
/// Keys count as piled up if they take this share of the memory beyond what LRU would give them.
const PILED_SHARE: f64 = 0.1;

/// A cache with its traffic. Patterns that are preloaded get no requests.
pub struct Miniature<'a> {
    pub(crate) patterns: &'a [Pattern],
    /// Its size is the room for keys and their hash tables.
    pub(crate) setting: CacheSetting,
    /// The server whose hash tables count, and its memory without keys.
    pub(crate) server: Option<ServerMemory>,
    pub(crate) empty_bytes: f64,
    pub(crate) cycle: Option<Cycle>,
    /// Whether the eviction ages are wanted.
    pub(crate) follows_ages: bool,
}

/// A warm cache.
#[derive(Debug, Clone, Default)]
pub struct Steady {
    pub patterns: Vec<SteadyPattern>,
    pub keys: f64,
    pub used_bytes: f64,
    pub evicted_per_s: f64,
    pub is_full: bool,
    /// The time that an empty cache takes to get there.
    pub warm_s: f64,
    pub has_settled: bool,
    is_cut_short: bool,
    /// The idle spells of each pattern, if the ages were followed and keys are evicted.
    pub spells: Vec<Spells>,
}

/// The keys of one pattern in a warm cache.
#[derive(Debug, Clone, Copy, Default)]
pub struct SteadyPattern {
    pub misses_per_s: f64,
    /// Two standard errors of the misses; 0 where the formulas give them.
    pub error_per_s: f64,
    pub keys: f64,
    /// Without the hash tables.
    pub bytes: f64,
    /// The time until these keys alone are warm under LRU. It can exceed that of the cache, in which they may count for little.
    pub warm_s: f64,
}

impl Steady {
    pub fn misses_per_s(&self) -> impl Iterator<Item = f64> {
        self.patterns.iter().map(|pattern| pattern.misses_per_s)
    }
}

/// Why a cache has no steady state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NeverSteady {
    /// The keys that it may not evict do not fit.
    RefusesWrites,
    /// It has no limit, and new keys without a TTL pile up.
    Grows,
    /// Its policy must know all requests in advance, or is a script, which may depend on the true number of keys.
    NeedsAllRequests,
}

impl Miniature<'_> {
    fn room(&self) -> f64 {
        match self.setting.size {
            CacheSize::Keys(keys) => keys as f64,
            // An unlimited cache that counts its memory has a petabyte.
            CacheSize::Bytes { bytes, .. } if bytes < crate::setting::UNLIMITED_BYTES / 2 => {
                bytes as f64
            }
            _ => f64::INFINITY,
        }
    }

    fn counts_keys(&self) -> bool {
        matches!(self.setting.size, CacheSize::Keys(_))
    }

    fn is_protected(&self, pattern: &Pattern) -> bool {
        let policy = cachebench_formulas::policy::Policy(self.setting.policy.name().to_owned());
        policy.evicts_nothing()
            || policy.evicts_only_with_ttl() && pattern.usage.ttl_s.is_infinite()
    }

    /// The memory of so many `keys` of each pattern.
    fn bytes(&self, keys: &[f64]) -> f64 {
        let sum = |weight: fn(&Pattern) -> f64| {
            self.patterns
                .iter()
                .zip(keys)
                .map(|(pattern, keys)| weight(pattern) * keys)
                .sum::<f64>()
        };
        let table =
            |server: ServerMemory, keys: f64| server.table_bytes((keys as u64).min(1 << 50)) as f64;
        let tables = self.server.map_or(0.0, |server| match server {
            ServerMemory::Embedded => table(server, sum(|_| 1.0)),
            _ => {
                table(server, sum(|_| 1.0))
                    + table(
                        server,
                        sum(|pattern| pattern.usage.ttl_s.is_finite().into()),
                    )
            }
        });
        sum(|pattern| pattern.shape.memory_bytes) + tables
    }

    fn need(&self, keys: &[f64]) -> f64 {
        if self.counts_keys() {
            keys.iter().sum()
        } else {
            self.bytes(keys)
        }
    }

    /// The keys of each pattern if LRU evicts after `age_s`.
    fn keys(&self, age_s: f64) -> Vec<f64> {
        let keys = |pattern: &Pattern| {
            if self.is_protected(pattern) {
                pattern.stored_keys(FOREVER_S)
            } else if pattern.is_preloaded {
                0.0
            } else {
                pattern.stored_keys(age_s)
            }
        };
        self.patterns.iter().map(keys).collect()
    }

    /// The patterns, of which those that do not `count` have lost their keys.
    fn only(&self, counts: impl Fn(&Pattern) -> bool) -> Vec<Pattern> {
        let mut patterns = self.patterns.to_vec();
        patterns
            .iter_mut()
            .filter(|pattern| pattern.is_preloaded || !counts(pattern))
            .for_each(|pattern| pattern.classes.clear());
        patterns
    }

    /// The idle time at which LRU evicts. If all living keys fit, it is the time within which nearly all of them are used.
    fn age_s(&self) -> f64 {
        let [least, most] = [1e-9, FOREVER_S].map(|age_s| self.need(&self.keys(age_s)));
        let room = self.room().min(least + 0.998 * (most - least));
        // A full cache stays just below the step at which a hash table would double.
        let below = if self.room() < most { 0.999_99 } else { 1.0 };
        shortest_s(|age_s| self.need(&self.keys(age_s)) >= room) * below
    }

    /// The time in which the cache would get warm with LRU. This needs no simulation.
    pub fn warm_with_lru_s(&self) -> f64 {
        let protected = self.only(|pattern| self.is_protected(pattern));
        warming::warm_s(
            &self.only(|pattern| !self.is_protected(pattern)),
            self.age_s(),
        )
        .max(warming::warm_s(&protected, FOREVER_S))
    }

    /// `effort` is [`EXACT`] or [`ROUGH`].
    ///
    /// # Errors
    ///
    /// When the cache has no steady state.
    pub fn steady(&self, effort: f64) -> Result<Steady, NeverSteady> {
        let mut steady = self.settle(effort)?;
        steady.warm_s = steady.warm_s.max(self.warm_with_lru_s());
        let evicted_after_s = self.age_s();
        for (own, pattern) in steady.patterns.iter_mut().zip(self.patterns) {
            let age_s = if self.is_protected(pattern) {
                FOREVER_S
            } else {
                evicted_after_s
            };
            let warm_s = warming::warm_s(std::slice::from_ref(pattern), age_s);
            own.warm_s = own.warm_s.max(warm_s);
            // A policy can keep far more of a pattern than LRU does, and these keys take their time to come.
            if (own.keys - pattern.stored_keys(age_s)) * pattern.shape.memory_bytes
                > PILED_SHARE * steady.used_bytes
            {
                own.warm_s = own.warm_s.max(warming::gathering_s(pattern, own.keys));
                steady.warm_s = steady.warm_s.max(own.warm_s);
            }
        }
        Ok(steady)
    }

    /// Like [`Self::steady`], but the times to get warm lack those of LRU, whose formulas are slow for many classes of keys.
    fn settle(&self, effort: f64) -> Result<Steady, NeverSteady> {
        let Policy::Eviction(policy) = self.setting.policy else {
            return Err(NeverSteady::NeedsAllRequests);
        };
        let room = self.room();
        let mut keys = self.keys_without_eviction();
        let without_eviction = |pattern: &Pattern| SteadyPattern {
            misses_per_s: pattern.misses_per_s(FOREVER_S),
            ..SteadyPattern::default()
        };
        let mut steady = Steady {
            patterns: self.patterns.iter().map(without_eviction).collect(),
            is_full: self.need(&keys) > room,
            has_settled: true,
            ..Steady::default()
        };
        if steady.is_full {
            let patterns = self.only(|pattern| !self.is_protected(pattern));
            let outcome = self
                .evicting(&patterns, policy)
                .ok_or(NeverSteady::RefusesWrites)?
                .run(effort);
            for (place, pattern) in patterns
                .iter()
                .enumerate()
                .filter(|(_, pattern)| !pattern.classes.is_empty())
            {
                keys[place] = outcome.keys[place].max(0.0);
                let own = &mut steady.patterns[place];
                own.misses_per_s = outcome.misses_per_s[place]
                    .min(pattern.reads_per_s())
                    .max(0.0);
                own.error_per_s = outcome.errors_per_s[place];
            }
            steady.evicted_per_s = outcome.evicted_per_s;
            steady.has_settled = outcome.has_settled;
            steady.is_cut_short = outcome.is_cut_short;
            steady.warm_s = outcome.near_s;
            steady.spells = outcome.spells;
        } else if self.patterns.iter().any(|pattern| {
            pattern.stored_keys(FOREVER_S) > 1.9 * pattern.stored_keys(FOREVER_S / 2.0)
                && pattern.classes.iter().any(|class| class.deaths_per_s > 0.0)
        }) {
            return Err(NeverSteady::Grows);
        } else {
            let bytes = self.bytes(&keys);
            for ((own, pattern), keys) in steady.patterns.iter_mut().zip(self.patterns).zip(&keys) {
                own.warm_s = warming::expired_keys_s(pattern, *keys, bytes);
                steady.warm_s = steady.warm_s.max(own.warm_s);
            }
            steady.is_full = self.add_unused(&mut keys);
        }
        for ((own, pattern), keys) in steady.patterns.iter_mut().zip(self.patterns).zip(&keys) {
            (own.keys, own.bytes) = (*keys, keys * pattern.shape.memory_bytes);
        }
        steady.keys = if steady.is_full && self.counts_keys() {
            room
        } else {
            keys.iter().sum()
        };
        steady.used_bytes = self.empty_bytes
            + if steady.is_full && !self.counts_keys() {
                room
            } else {
                self.bytes(&keys)
            };
        Ok(steady)
    }

    /// Like [`Self::steady`], with more effort if the time to get warm needs it. LFU counters take minutes, however fast the cache fills.
    ///
    /// # Errors
    ///
    /// When the cache has no steady state.
    pub fn steady_and_warm_up(&self, effort: f64) -> Result<Steady, NeverSteady> {
        let steady = self.steady(effort)?;
        if steady.is_cut_short && effort < EXACT {
            return self.steady(EXACT);
        }
        Ok(steady)
    }

    /// The same cache with LRU. It is full as soon as one that refuses writes.
    #[must_use]
    pub fn with_lru(mut self) -> Self {
        self.setting.policy = Policy::Eviction(eviction::table::TunedPolicy::ALLKEYS_LRU);
        self
    }

    /// The keys of each pattern that must fit if none is to be evicted or refused.
    fn keys_without_eviction(&self) -> Vec<f64> {
        let mut keys = self.keys(FOREVER_S);
        for ((keys, pattern), expired) in keys
            .iter_mut()
            .zip(self.patterns)
            .zip(expired_keys(self.patterns))
        {
            let has_waves = warming::has_lasting_waves(pattern.usage);
            // A cache that cannot evict must get past the first wave.
            if !pattern.is_preloaded
                && (has_waves || self.is_protected(pattern) && self.room().is_finite())
            {
                *keys = keys.max(warming::first_peak(pattern));
            }
            if self.cycle.is_some() {
                *keys += expired;
            }
            if pattern
                .classes
                .iter()
                .all(|class| class.deaths_per_s == 0.0)
            {
                *keys = keys.min(pattern.classes.iter().map(|class| class.keys).sum());
            }
        }
        keys
    }

    /// Gives the rest of the room to the keys that nobody requests. Returns whether they fill it.
    fn add_unused(&self, keys: &mut [f64]) -> bool {
        let all: Vec<_> = self
            .patterns
            .iter()
            .zip(&*keys)
            .map(|(pattern, keys)| keys.max(pattern.stored_keys(FOREVER_S)))
            .collect();
        let share =
            ((self.room() - self.need(keys)) / (self.need(&all) - self.need(keys))).min(1.0);
        keys.iter_mut()
            .zip(all)
            .for_each(|(keys, all)| *keys += share * (all - *keys));
        share < 1.0
    }

    /// Returns `None` if no key of the evictable `patterns` fits.
    fn evicting<'p>(
        &self,
        patterns: &'p [Pattern],
        policy: eviction::table::TunedPolicy,
    ) -> Option<Evicting<'p>> {
        let age_s = self.age_s();
        let counts_keys = self.counts_keys();
        let size = |pattern: &Pattern| {
            if counts_keys {
                1.0
            } else {
                pattern.shape.memory_bytes
            }
        };
        let own: f64 = patterns
            .iter()
            .map(|pattern| pattern.stored_keys(age_s) * size(pattern))
            .sum();
        let room = self.room() - (self.need(&self.keys(age_s)) - own);
        let smallest = patterns
            .iter()
            .filter(|pattern| !pattern.classes.is_empty())
            .map(size)
            .reduce(f64::min)?;
        (room >= 0.999 * smallest).then(|| Evicting {
            patterns,
            policy,
            parameters: self.setting.parameters,
            cycle: self.cycle,
            room,
            counts_keys,
            age_s,
            fill_s: warming::fill_s(patterns, age_s),
            follows_ages: self.follows_ages,
        })
    }
}

fn fitted<'a>(patterns: &'a [Pattern], policy: &str, bytes: f64) -> Option<Miniature<'a>> {
    let setting = CacheSetting {
        policy: Policy::named(policy).ok()?,
        size: CacheSize::Bytes {
            bytes: bytes as u64,
            server: None,
        },
        parameters: Default::default(),
    };
    Some(Miniature {
        patterns,
        setting,
        server: None,
        empty_bytes: 0.0,
        cycle: Some(Cycle::USUAL),
        follows_ages: false,
    })
}

/// The rough steady state of fitted `patterns` on a server whose keys have so many `bytes`, expired ones included.
pub fn of_patterns(patterns: &[Pattern], policy: &str, bytes: f64) -> Option<Steady> {
    fitted(patterns, policy, bytes)?.steady(ROUGH).ok()
}

/// The misses per second of each pattern in [`of_patterns`], for `plan`.
pub fn misses_per_s(patterns: &[Pattern], policy: &str, bytes: f64) -> Option<Vec<f64>> {
    let steady = fitted(patterns, policy, bytes)?.settle(ROUGH).ok()?;
    Some(steady.misses_per_s().collect())
}
