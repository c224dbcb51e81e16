//! Finds for how long traffic must warm an empty cache, and for how long it must then be measured.

use super::Traffic;
use cachebench_formulas::Pattern;
use cachebench_simulator::miniature::{self, warming};

/// A real server evicts the oldest of a few keys, so some keys stay this much longer than the usual idle time.
pub(super) const SLOW_EVICTION: f64 = 2.0;
/// The warm-up waits at most this many TTLs for the keys from before the run to go out of use.
const REPLACED_TTLS: f64 = 4.0;
/// A pattern with a smaller share of the memory and of the requests does not lengthen the warm-up.
const SHARE_MIN: f64 = 0.01;
/// So many requests give a hit ratio to about 0.3 points.
pub(super) const MEASURED_REQUESTS: f64 = 20_000.0;
/// Each phase has several ticks of the LRU clock.
const PHASE_MIN_S: f64 = 5.0;
/// The measurement takes half as long as the warm-up, but only a fixed TTL makes it longer than this.
const MEASURED_S: f64 = 600.0;
/// A sale that needs a longer time to reach its steady state skips the rest.
const WAITED_S: f64 = 600.0;

/// The lengths of the phases in seconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Timing {
    /// The start of a sale, which takes the place of the first half of the warm-up; 0 for today's traffic.
    pub(super) start_s: f64,
    /// Whether the keys of the steady state are written after the start.
    pub(super) skips: bool,
    pub(super) warm_up_s: f64,
    pub(super) measured_s: f64,
    /// Whether keys still pile up at the end, because they neither expire nor are evicted in the time that the traffic lasts.
    pub(super) is_cut_short: bool,
}

impl Timing {
    pub(super) fn of(traffic: &Traffic<'_>) -> Self {
        let (patterns, length_s) = (&traffic.model.patterns, traffic.length_s);
        let age_s = eviction_age_s(traffic);
        let all_bytes = memory(traffic, age_s);
        let matters = |one: &&Pattern| {
            let is_large = bytes(traffic, one, age_s) >= SHARE_MIN * all_bytes;
            is_large || super::requests_per_s(one) >= SHARE_MIN * traffic.requests_per_s()
        };
        let room = traffic
            .cache_bytes
            .map_or(f64::INFINITY, |bytes| bytes as f64);
        // Keys that pile up for ever, or that the cache refuses in the end, have no steady state.
        let steady = miniature::of_patterns(patterns, &traffic.policy.replayed().0, room);
        let (mut steady_s, mut period_s) = (
            steady.map_or(f64::INFINITY, |steady| steady.warm_s),
            0.0_f64,
        );
        for pattern in patterns
            .iter()
            .filter(|one| !one.is_preloaded)
            .filter(matters)
        {
            steady_s = steady_s.max(replaced_s(pattern, length_s));
            let (ttl_s, is_sliding) = (pattern.usage.ttl_s, pattern.usage.renews > 0.9);
            let is_evicted_first = is_evicted(traffic, pattern) && SLOW_EVICTION * age_s <= ttl_s;
            if !is_sliding && !is_evicted_first && warming::TTLS * ttl_s < length_s {
                period_s = period_s.max(ttl_s);
            }
        }
        let mut warm_up_s = (warming::MARGIN * steady_s).min(length_s);
        let skips = traffic.beginning.is_some() && warm_up_s > WAITED_S;
        if skips {
            // The written keys do not expire together.
            (warm_up_s, period_s) = (WAITED_S, 0.0);
        }
        let counted_s = MEASURED_REQUESTS / traffic.requests_per_s();
        let measured_s = (warm_up_s / 2.0).max(counted_s).min(MEASURED_S);
        let measured_s = round_up(measured_s.max(period_s));
        let all_s = match traffic.rejects_writes && warm_up_s + measured_s > length_s {
            true => (length_s - measured_s).floor().max(PHASE_MIN_S),
            false => round_up(warm_up_s),
        };
        let start_s = traffic.beginning.map_or(0.0, |_| (all_s / 2.0).ceil());
        Self {
            start_s,
            skips,
            warm_up_s: all_s - start_s,
            measured_s,
            is_cut_short: steady_s > length_s,
        }
    }

    /// The time of the traffic whose keys the cache can have in the end.
    pub(super) fn remembered_s(self, traffic: &Traffic<'_>) -> f64 {
        let skipped = traffic.beginning.filter(|_| self.skips);
        self.total_s().max(skipped.map_or(0.0, |one| one.ages_s[1]))
    }

    pub(super) fn total_s(self) -> f64 {
        self.start_s + self.warm_up_s + self.measured_s
    }
}

/// Returns the idle time after which the full cache evicts a key, or the length of the traffic if the cache is not full by then.
pub(super) fn eviction_age_s(traffic: &Traffic<'_>) -> f64 {
    let room = traffic
        .cache_bytes
        .map_or(f64::INFINITY, |bytes| bytes as f64);
    let mut ages = doublings().take_while(|age_s| *age_s < traffic.length_s);
    ages.find(|age_s| memory(traffic, *age_s) >= room)
        .unwrap_or(traffic.length_s)
}

/// Returns the time after which nearly all keys that are in use were created during the run. Older ones were never written, so every
/// read of them misses if reads do not refill them.
fn replaced_s(pattern: &Pattern, length_s: f64) -> f64 {
    let touches = |time_s: f64| {
        let dying = pattern.classes.iter().filter(|one| one.deaths_per_s > 0.0);
        dying
            .map(|one| one.keys * one.touches_per_s * (-one.deaths_per_s * time_s).exp())
            .sum::<f64>()
    };
    let is_early = |time_s: &f64| {
        pattern.usage.stores < 0.5
            && *time_s < length_s
            && touches(*time_s) > SHARE_MIN * touches(0.0)
    };
    let longest_s = REPLACED_TTLS * pattern.usage.ttl_s;
    doublings()
        .take_while(is_early)
        .last()
        .map_or(0.0, |time_s| time_s.min(longest_s))
}

/// Times from one second upwards, four for each doubling.
fn doublings() -> impl Iterator<Item = f64> {
    (0..).map(|quarter| (f64::from(quarter) / 4.0).exp2())
}

fn memory(traffic: &Traffic<'_>, age_s: f64) -> f64 {
    let patterns = traffic.model.patterns.iter();
    patterns.map(|one| bytes(traffic, one, age_s)).sum()
}

fn bytes(traffic: &Traffic<'_>, pattern: &Pattern, age_s: f64) -> f64 {
    let age_s = match is_evicted(traffic, pattern) {
        true => age_s,
        false => traffic.length_s,
    };
    pattern.stored_keys(age_s) * pattern.shape.memory_bytes
}

pub(super) fn is_evicted(traffic: &Traffic<'_>, pattern: &Pattern) -> bool {
    let policy = &traffic.policy;
    policy.evicts_all() || policy.evicts_only_with_ttl() && pattern.usage.ttl_s.is_finite()
}

/// Rounds up to a time that is easy to read.
fn round_up(seconds: f64) -> f64 {
    let step = match seconds {
        ..=30.0 => 1.0,
        ..=180.0 => 10.0,
        ..=10_800.0 => 60.0,
        _ => 3600.0,
    };
    (seconds.max(PHASE_MIN_S) / step).ceil() * step
}
