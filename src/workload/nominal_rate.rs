//! The requests per second of virtual time that cachebench assumes if a workload gives no `nominal_rate`.
//!
//! A small cache needs a slow rate, so that its keys live through several ticks of the LRU clock. At that rate a large cache
//! would take many minutes to fill, in which LFU counters decay and keys expire, while a real server needs seconds. So the rate
//! grows with the cache, and a workload takes the same virtual time when all of its numbers are multiplied.
//!
//! If keys can expire, all sizes get the slow rate. Otherwise a larger cache would see more requests
//! within a TTL, and have more hits even if nothing is evicted. The same holds if eviction ages are asked for, which would be the same
//! for all sizes.

use super::eviction::written_limit;
use super::ttl;
use cachebench_model::plan::{
    Action, Capacity, Operation, Phase, Plan, Rate, SizeDistribution, Values,
};

/// The rate for caches of up to [`SMALL_KEYS`] keys, which it fills in well under the minute after which LFU counters decay.
const SLOW: f64 = 1000.0;
const SMALL_KEYS: u64 = 20_000;
/// The virtual seconds in which requests can fill a larger cache. This is the time of the example `lru_flood`.
const FILL_S: u64 = 6;
/// Estimated memory for the name of a key and its place in the server's tables.
const KEY_BYTES: f64 = 64.0;

/// The rate for the requests of `plan` and its own cache.
pub fn assumed(plan: &Plan) -> f64 {
    for_cache(plan, written_limit(plan))
}

/// The rate for the requests of `plan` and a cache with this limit.
pub fn for_cache(plan: &Plan, limit: Capacity) -> f64 {
    if can_expire(plan) || plan.asks_for_fates() {
        SLOW
    } else {
        by_size(plan, limit)
    }
}

/// Whether a key can reach the end of its TTL at the slow rate.
pub fn can_expire(plan: &Plan) -> bool {
    expires_at(plan, SLOW)
}

/// Whether a key can reach the end of its TTL if closed loops send `closed_rate` requests per second.
pub(crate) fn expires_at(plan: &Plan, closed_rate: f64) -> bool {
    let length_s = |phase: &Phase| match &phase.action {
        Action::Pause(length) => length.as_secs_f64(),
        Action::Load(load) => match (load.until.count(), &load.pace) {
            (Some(count), Rate::Closed) => count as f64 / closed_rate,
            (Some(count), Rate::Constant(rate) | Rate::Poisson(rate)) => count as f64 / rate,
            _ => f64::INFINITY,
        },
    };
    let total_s: f64 = plan
        .phases
        .iter()
        .map(|phase| length_s(phase) + plan.settle.as_secs_f64())
        .sum();
    plan.loads()
        .filter_map(ttl::shortest)
        .any(|ttl| ttl.as_secs_f64() <= total_s)
}

/// The rate for a cache with this limit if no key expires.
pub fn by_size(plan: &Plan, limit: Capacity) -> f64 {
    // The number and the sizes of the keys in a trace are unknown here.
    if plan.has_trace() {
        return SLOW;
    }
    match keys_in(plan, limit, key_bytes(plan, largest_value(plan))) {
        Some(keys) if keys > SMALL_KEYS => (keys / FILL_S) as f64,
        _ => SLOW,
    }
}

/// Estimates how many of the usual keys of `plan` fit into a cache with this `limit`; `None` if it has none.
pub fn usual_keys_in(plan: &Plan, limit: Capacity) -> Option<u64> {
    let largest = plan
        .keys
        .spaces
        .iter()
        .max_by_key(|space| space.keys.end - space.keys.start);
    let values = largest.map_or(&plan.values, |space| &space.values);
    keys_in(plan, limit, key_bytes(plan, mean_bytes(values)))
}

fn keys_in(plan: &Plan, limit: Capacity, key_bytes: f64) -> Option<u64> {
    let keys = match limit {
        Capacity::AsConfigured => return None,
        Capacity::Keys(keys) => keys,
        Capacity::Bytes(bytes) => (bytes as f64 / key_bytes) as u64,
    };
    Some(keys.min(plan.keys.count))
}

/// The rate errs on the low side, because too high a rate would make LRU random.
fn largest_value(plan: &Plan) -> f64 {
    let of_spaces = plan.keys.spaces.iter().map(|one| mean_bytes(&one.values));
    of_spaces
        .reduce(f64::max)
        .unwrap_or_else(|| mean_bytes(&plan.values))
}

/// A rough estimate of the memory of a key, if each of its values has `value` bytes.
fn key_bytes(plan: &Plan, value: f64) -> f64 {
    let per_key = |operation: &Operation| operation.values() / operation.keys().max(1);
    let values = plan.operations().map(per_key).fold(1, u32::max);
    KEY_BYTES + value * f64::from(values)
}

fn mean_bytes(values: &Values) -> f64 {
    let sizes = match values {
        Values::Template(text) => return (text.before.len() + text.after.len()) as f64,
        Values::Sized(values) => &values.sizes,
    };
    match sizes {
        SizeDistribution::Fixed(size) => *size as f64,
        SizeDistribution::Uniform { min, max } => f64::midpoint(*min as f64, *max as f64),
        SizeDistribution::Lognormal { median, sigma, max } => {
            (*median as f64 * (sigma * sigma / 2.0).exp()).min(*max as f64)
        }
        SizeDistribution::Histogram(buckets) => {
            let weights: f64 = buckets.iter().map(|bucket| bucket.weight).sum();
            let sizes = buckets.iter().map(|one| one.size as f64 * one.weight);
            sizes.sum::<f64>() / weights
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::parse;

    #[test]
    fn each_variant_has_the_rate_of_its_own_size() {
        let experiment =
            parse("{ keys: 6M, values: 936b, phases: [save], compare: { maxmemory: [240m, 1m] } }")
                .unwrap();
        assert_eq!(
            [0, 1].map(|index| experiment.plan(index).nominal_rate),
            [Some(40_000.0), Some(1000.0)]
        );
    }

    #[test]
    fn the_rate_grows_with_the_cache_unless_it_is_given() {
        for (settings, rate) in [
            ("seed: 1", 1000.0),
            ("capacity: { keys: 20k }", 1000.0),
            ("capacity: { keys: 240k }", 40_000.0),
            ("capacity: { keys: 2400k }", 400_000.0),
            ("capacity: { keys: 60M }", 1_000_000.0),
            ("capacity: { bytes: 240m }", 40_000.0),
            ("compare: { maxmemory: [120m, 1g] }", 20_000.0),
            (
                "capacity: { keys: 240k }, target: { embedded: { nominal_rate: 1000/s } }",
                1000.0,
            ),
        ] {
            let yaml = format!(
                "{{ keys: {{ count: 6M }}, values: {{ fixed: 936b }}, phases: [save], {settings} }}"
            );
            assert_eq!(
                parse(&yaml).unwrap().first().nominal_rate,
                Some(rate),
                "{settings}"
            );
        }
    }

    #[test]
    fn the_size_does_not_decide_which_keys_expire() {
        for (writes, rate) in [
            ("set, ttl: 5s", 1000.0),
            ("set, ttl: 30s ± 50%", 1000.0),
            ("'SET {key} 1 EX 5'", 1000.0),
            ("set, ttl: 30s", 40_000.0),
        ] {
            let yaml = format!(
                "{{ keys: 6M, capacity: {{ keys: 240k }}, phases: [mix: {{ count: 20k, operations: {writes} }}] }}"
            );
            assert_eq!(
                parse(&yaml).unwrap().first().nominal_rate,
                Some(rate),
                "{writes}"
            );
        }
    }
}
