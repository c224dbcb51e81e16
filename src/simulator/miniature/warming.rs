//! What counts as a warm cache, and how long an empty one takes to get there. All code that waits for a cache takes its rule from here.

use cachebench_formulas::{Class, Pattern, Usage};

/// A warm cache has its final hit ratio to within this difference, and this share of its final keys.
pub const NEAR: f64 = 0.005;
pub const FILLED: f64 = 0.98;
/// Keys that were stored together expire in waves. After so many TTLs, these have flattened.
pub const TTLS: f64 = 2.3;
/// A warm-up lasts so many times the predicted time, because the prediction has an error.
pub const MARGIN: f64 = 1.25;
/// Longer than any cache runs.
pub(super) const FOREVER_S: f64 = 1e13;

/// Returns the shortest time that `is_enough`, to within a millionth.
pub(super) fn shortest_s(is_enough: impl Fn(f64) -> bool) -> f64 {
    let mut low = 1e-7;
    let mut high = FOREVER_S;
    while high > low * 1.000_001 {
        let middle = (low * high).sqrt();
        *(if is_enough(middle) {
            &mut high
        } else {
            &mut low
        }) = middle;
    }
    high
}

/// Sums a figure of each class.
fn sum(patterns: &[Pattern], figure: impl Fn(&Pattern, Class) -> f64) -> f64 {
    patterns
        .iter()
        .flat_map(|pattern| pattern.classes.iter().map(|class| figure(pattern, *class)))
        .sum()
}

/// The keys and the misses per second of a class, so many seconds after the start of a cache that has evicted nothing.
fn after(class: Class, usage: Usage, seconds: f64) -> [f64; 2] {
    let is_filled_in_one_pass = usage.sequence_jitter.is_some() && usage.stores >= 1.0;
    if class.deaths_per_s > 0.0 || usage.ttl_s < seconds || is_filled_in_one_pass {
        return class.keys_and_misses(usage, seconds);
    }
    // A key forgets the empty start with its first store or delete.
    let changes = (usage.stores + usage.deletes).max(1e-9);
    let present = usage.stores / changes * -(-class.touches_per_s * changes * seconds).exp_m1();
    [
        class.keys * present,
        class.keys * class.touches_per_s * usage.reads * (1.0 - present),
    ]
}

/// Whether the keys are stored in one pass and expire together, again and again.
pub(super) fn has_lasting_waves(usage: Usage) -> bool {
    usage.sequence_jitter == Some(0.0) && usage.stores >= 1.0 && usage.renews + usage.deletes == 0.0
}

/// The keys just before the first of them expires, which are more than in the steady state.
pub fn first_peak(pattern: &Pattern) -> f64 {
    let ttl_s = pattern.usage.ttl_s.min(FOREVER_S);
    let peak = |class: &Class| {
        if has_lasting_waves(pattern.usage) {
            class.keys * (class.touches_per_s * ttl_s).min(1.0)
        } else {
            after(*class, pattern.usage, ttl_s)[0]
        }
    };
    pattern.classes.iter().map(peak).sum()
}

/// The time until a cache has nearly the memory with which LRU evicts after `age_s`.
pub(super) fn fill_s(patterns: &[Pattern], age_s: f64) -> f64 {
    let bytes = sum(patterns, |pattern, class| {
        pattern.shape.memory_bytes
            * class.keys_and_misses(pattern.usage, age_s)[0]
                .min(after(class, pattern.usage, FOREVER_S)[0])
    });
    shortest_s(|seconds| {
        sum(patterns, |pattern, class| {
            pattern.shape.memory_bytes * after(class, pattern.usage, seconds)[0]
        }) >= FILLED * bytes
    })
}

/// The time in which an empty cache that evicts none of them gathers nearly so many `keys` of a pattern.
pub(super) fn gathering_s(pattern: &Pattern, keys: f64) -> f64 {
    let stored = |seconds| {
        sum(std::slice::from_ref(pattern), |pattern, class| {
            after(class, pattern.usage, seconds)[0]
        })
    };
    let wanted = FILLED * keys.min(stored(FOREVER_S));
    shortest_s(|seconds| stored(seconds) >= wanted)
}

/// The time until a pattern has all its `keys`, if so many of them are expired that this matters for a cache of `cache_bytes`; otherwise 0.
/// Expired keys pile up only after the first TTL, about as fast as the living ones did.
pub(super) fn expired_keys_s(pattern: &Pattern, keys: f64, cache_bytes: f64) -> f64 {
    let living = pattern.stored_keys(FOREVER_S);
    if (keys - living) * pattern.shape.memory_bytes > (1.0 - FILLED) * cache_bytes {
        pattern.usage.ttl_s * keys / living
    } else {
        0.0
    }
}

/// The time until an LRU cache that evicts keys after `age_s` idle seconds is full and close to its steady hit ratio. If expiry affects
/// the hit ratio, this includes the first waves of expiry.
pub(super) fn warm_s(patterns: &[Pattern], age_s: f64) -> f64 {
    let near_per_s = NEAR * patterns.iter().map(Pattern::reads_per_s).sum::<f64>();
    let misses_per_s: f64 = patterns
        .iter()
        .map(|pattern| pattern.misses_per_s(age_s))
        .sum();
    let near_s = shortest_s(|seconds| {
        seconds >= age_s
            || sum(patterns, |pattern, class| {
                after(class, pattern.usage, seconds)[1]
            }) <= misses_per_s + near_per_s
    });
    let expiring = patterns.iter().filter(|pattern| {
        let lasting = Pattern {
            usage: Usage {
                ttl_s: f64::INFINITY,
                ..pattern.usage
            },
            ..(*pattern).clone()
        };
        pattern.misses_per_s(age_s) - lasting.misses_per_s(age_s) > near_per_s / 2.0
    });
    expiring
        .map(|pattern| TTLS * pattern.usage.ttl_s)
        .fold(near_s.max(fill_s(patterns, age_s)), f64::max)
}
