//! The right key for one that users know from other tools, or that they have written in the wrong place.

const TOP: &str = "at the top level of the file";
const PHASE: &str = "in a phase";
const SPACE: &str = "in a key space under `keys`";

/// The guesses, the key with an example, and its place. Of the rows with a guess, the first whose key the map has applies.
#[rustfmt::skip]
const ROWS: [(&str, &str, &str); 25] = [
    ("duration time seconds runtime test_time", "for: 30s", PHASE),
    ("requests request_count num_requests operationcount ops total number num n", "count: 100k", PHASE),
    ("requests", "limit: 100k", PHASE),
    ("maxmemory max_memory memory memory_limit cache_size", "capacity: 20mb", TOP),
    ("value_size valuesize value data_size object_size payload size", "values: 2kb", TOP),
    ("value_size size bytes", "fixed: 2kb", "in `values`"),
    ("maxmemory memory size", "bytes: 20mb", "in `capacity`"),
    ("maxmemory_policy eviction eviction_policy", "policy: allkeys-lru", TOP),
    ("key_count num_keys keyspace keyspaces key_space key_spaces recordcount", "keys: 50000", TOP),
    ("distribution key_distribution requestdistribution popularity zipfian zipf", "order: zipfian", PHASE),
    ("order key_distribution requestdistribution popularity zipfian zipf", "distribution: { zipfian: 0.9 }", SPACE),
    ("fields members items", "elements: 10", "in `keys`"),
    ("data_type datatype", "type: hash", "in `keys`"),
    ("alpha skew theta s", "exponent: 0.8", "in `zipfian`"),
    ("connections concurrency users workers", "clients: 10", PHASE),
    ("qps rps throughput", "rate: 10k/s", PHASE),
    ("ratio read_ratio reads writes get set commands", "operations: { get: 90%, set: 10% }", PHASE),
    ("expire expiry expiration", "ttl: 30s", "in a phase or a key space"),
    ("expire expiry expiration", "ttl: 30s", SPACE),
    ("cache_aside refill", "on_miss: set", PHASE),
    ("warmup", "warm_up: true", PHASE),
    ("server host", "target: redis://localhost:6379", TOP),
    ("steps stages", "phases: [save, read]", TOP),
    ("assert thresholds expectations objectives", "expect: [mix.hit_ratio > 90%]", TOP),
    ("variants matrix policies", "compare: { policy: [allkeys-lru, allkeys-lfu] }", TOP),
];

/// The key that was meant by `found` in a map with the keys `known`, and advice.
pub(super) fn meant(found: &str, known: &[&str]) -> Option<(&'static str, String)> {
    let found = found.to_ascii_lowercase().replace('-', "_");
    let mut rows = ROWS.iter().filter_map(|(guesses, example, place)| {
        let (key, _) = example.split_once(':')?;
        let is_misplaced = key == found && !known.contains(&key);
        (is_misplaced || guesses.split(' ').any(|one| one == found))
            .then_some((key, example, place))
    });
    if let Some((key, example, _)) = rows.clone().find(|(key, ..)| known.contains(key)) {
        return Some((key, format!("did you mean `{key}`, as in {example}?")));
    }
    // Only the top level, phases, `keys` and `values` get this advice. Other maps, such as that of TLS, have nothing to do with it.
    let is_main = ["phases", "count", "lognormal"]
        .iter()
        .any(|key| known.contains(key));
    let is_phase = known.contains(&"clients");
    let (key, example, place) = rows.find(|(.., place)| !(is_phase && place.starts_with(PHASE)))?;
    is_main.then(|| (key, format!("write `{key}` {place}, as in {example}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_data_type_in_values_is_sent_to_keys() {
        let advice = |found| meant(found, &["fixed", "lognormal"]).unwrap().1;
        assert_eq!(advice("type"), "write `type` in `keys`, as in type: hash");
        assert_eq!(
            advice("fields"),
            "write `elements` in `keys`, as in elements: 10"
        );
        assert_eq!(meant("type", &["ca", "cert"]), None);
    }

    #[test]
    fn the_order_of_a_traffic_phase_is_sent_to_its_key_space() {
        let phase = ["count", "clients", "rate"];
        let space = ["count", "rate", "distribution", "ttl"];
        for (found, known, expected) in [
            ("order", &phase[..], "write `distribution` in a key space"),
            ("ttl", &phase, "write `ttl` in a key space"),
            ("order", &space, "did you mean `distribution`"),
            ("zipf", &["phases"], "write `order` in a phase"),
        ] {
            let advice = meant(found, known).unwrap().1;
            assert!(advice.starts_with(expected), "{found}: {advice}");
        }
    }
}
