//! Scales traffic down to a few thousand cached keys. The clock stays, because TTLs and the decay of LFU counters depend on it.
//!
//! Requests that no policy needs are saved: hot keys are slowed down, and so are patterns whose TTL is far shorter than the time in
//! which keys are evicted. What that changes in an LRU cache is known from the formulas, and is added back.
//!
//! A small pattern beside a large one keeps more than its share of the keys, or its misses would be the luck of one key. These keys
//! take less room and count for less, so they see the same eviction age without changing it.

use cachebench_formulas::{Class, Pattern, Usage};

/// With fewer cached keys, the 16 candidates of Redis's eviction pool make its choices more exact than on a server.
const CACHED_KEYS: [f64; 3] = [8000.0, 1500.0, 600.0];
/// No policy tells apart keys with more touches than these in an eviction age, in a TTL or a lifetime, and for LFU in a decay time.
const HOT_PER_AGE: f64 = 60.0;
const HOT_PER_LIFE: f64 = 20.0;
const HOT_PER_DECAY: f64 = 6.0;

/// Small patterns are raised until each has this share of the cached keys or of the requests, and all together at most the second.
const RAISED_SHARES: [f64; 2] = [0.12, 0.4];

/// The keys that stand for a class.
#[derive(Debug, Clone, Copy)]
pub(super) struct ScaledClass {
    pub(super) pattern: usize,
    /// It has a whole number of keys, each of which stands for `weight` real ones.
    pub(super) class: Class,
    pub(super) weight: f64,
    /// The real misses for each one of a key in use, beside `weight`. A hot key that no touch stores again misses more often than a
    /// slowed one.
    pub(super) misses_per_miss: f64,
    pub(super) usage: Usage,
    part_of_pass: [f64; 2],
    /// What the real class has beyond these keys with their weight, by the formulas.
    pub(super) more_keys: f64,
    pub(super) more_misses_per_s: f64,
}

impl ScaledClass {
    pub(super) fn events_per_s(&self) -> f64 {
        self.class.keys
            * (self.class.deaths_per_s + self.class.touches_per_s * (1.0 + self.usage.deletes))
    }

    /// When a sequence is due to send the request with this number.
    pub(super) fn due_s(&self, turn: u64) -> f64 {
        let [start, end] = self.part_of_pass;
        let passes = turn as f64 / self.class.keys;
        let pass_s = self.class.keys / self.events_per_s();
        (passes.floor() + start + passes.fract() * (end - start)) * pass_s
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Scale {
    /// The share of the keys.
    pub(super) share: f64,
    pub(super) shortest_ttl_s: f64,
    hot_per_s: f64,
    age_s: f64,
    /// Whether keys can take less room than real ones without being preferred for that.
    may_shrink_keys: bool,
}

impl Scale {
    /// Returns the finest scale at which the `patterns` have at most `per_s` requests per second, or else the coarsest.
    pub(super) fn choose(
        patterns: &[Pattern],
        age_s: f64,
        decay_s: Option<f64>,
        per_s: f64,
        may_shrink_keys: bool,
    ) -> Self {
        let cached: f64 = patterns
            .iter()
            .map(|pattern| pattern.stored_keys(age_s))
            .sum();
        let [most, fewer, fewest] = CACHED_KEYS.map(|keys| (keys / cached).min(1.0));
        let hot_per_s =
            (HOT_PER_AGE / age_s).max(decay_s.map_or(0.0, |decay_s| HOT_PER_DECAY / decay_s));
        let mut scale = Self {
            share: most,
            shortest_ttl_s: age_s / 4096.0,
            hot_per_s,
            age_s,
            may_shrink_keys,
        };
        loop {
            let excess = scale
                .classes(patterns)
                .iter()
                .map(ScaledClass::events_per_s)
                .sum::<f64>()
                / per_s;
            if excess <= 1.0 {
                return scale;
            } else if scale.share > fewer {
                scale.share = fewer.max(0.9 * scale.share / excess);
            } else if scale.shortest_ttl_s < age_s / 16.0 {
                scale.shortest_ttl_s *= 4.0;
            } else if scale.share > fewest {
                scale.share = fewest;
            } else if excess > 4.0 && scale.hot_per_s > 2.0 * HOT_PER_AGE / age_s {
                scale.hot_per_s /= 2.0;
            } else {
                return scale;
            }
        }
    }

    pub(super) fn classes(&self, patterns: &[Pattern]) -> Vec<ScaledClass> {
        let scaled = |place: usize, share: f64| {
            let classes = patterns[place]
                .classes
                .iter()
                .filter(|class| class.all_touches_per_s() > 0.0);
            classes.map(move |class| self.class(place, *class, &patterns[place], share))
        };
        // The cached keys and the requests per second that each pattern has without scaling.
        let amounts = (0..patterns.len()).map(|place| {
            let per_s = scaled(place, 1.0).map(|class| class.events_per_s()).sum();
            [patterns[place].stored_keys(self.age_s), per_s]
        });
        let amounts: Vec<[f64; 2]> = amounts.collect();
        let part = RAISED_SHARES[0].min(RAISED_SHARES[1] / patterns.len() as f64);
        let share = |place: usize| {
            let factor = |kind: usize| {
                part * amounts.iter().map(|one| one[kind]).sum::<f64>() / amounts[place][kind]
            };
            let raised = factor(0).min(factor(1));
            self.share
                * if self.may_shrink_keys && raised > 1.0 {
                    raised
                } else {
                    1.0
                }
        };
        (0..patterns.len())
            .flat_map(|place| scaled(place, share(place)))
            .collect()
    }

    fn class(&self, place: usize, real: Class, pattern: &Pattern, share: f64) -> ScaledClass {
        let real_usage = pattern.usage;
        let slower = (self.shortest_ttl_s / real_usage.ttl_s).max(1.0);
        let usage = Usage {
            ttl_s: real_usage.ttl_s * slower,
            ..real_usage
        };
        let keys = (real.keys * share).round().max(1.0);
        // The rate of new keys is scaled exactly, although the number of keys in use is rounded.
        let (weight, pace) = if real.deaths_per_s > 0.0 {
            (1.0 / share, real.keys * share / keys / slower)
        } else {
            (real.keys / keys, 1.0 / slower)
        };
        let deaths_per_s = real.deaths_per_s * pace;
        let hot_per_s = self
            .hot_per_s
            .max(HOT_PER_LIFE * deaths_per_s.max(1.0 / usage.ttl_s))
            / usage.stores.max(0.25);
        let class = Class {
            keys,
            touches_per_s: hot_per_s.min(real.touches_per_s * pace),
            deaths_per_s,
        };
        let [truth, own] = [(real, real_usage), (class, usage)]
            .map(|(class, usage)| class.keys_and_misses(usage, self.age_s));
        // A missing key misses until a touch stores it, or until it dies.
        let misses_while_missing =
            |touches_per_s: f64| touches_per_s / (touches_per_s * usage.stores + deaths_per_s);
        let misses_per_miss = if deaths_per_s > 0.0 && class.touches_per_s > 0.0 {
            misses_while_missing(real.touches_per_s * pace)
                / misses_while_missing(class.touches_per_s)
        } else {
            1.0
        };
        let first_misses_per_s = keys * deaths_per_s * usage.first_reads;
        let own_misses_per_s = first_misses_per_s + misses_per_miss * (own[1] - first_misses_per_s);
        ScaledClass {
            misses_per_miss,
            pattern: place,
            class,
            weight,
            usage,
            part_of_pass: pattern.part_of_pass,
            more_keys: truth[0] - weight * own[0],
            more_misses_per_s: truth[1] - weight * own_misses_per_s,
        }
    }
}
