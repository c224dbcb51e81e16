//! Tests `simulate --objective` with traffic whose smallest cache is known.

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use serde_json::Value;

use crate::tool::Place;

fn simulated(place: &Place, code: i32, arguments: &str) -> Value {
    let line = format!("simulate {arguments} --out out --output-format json");
    serde_json::from_str(&place.must_end(code, &line).stdout).unwrap()
}

/// LRU hits nothing in a loop until all of its keys fit.
#[test]
fn a_loop_needs_room_for_all_of_its_keys() {
    let place = Place::with("");
    let keys = Vec::from_iter((0..3650).map(|request| format!("k{}\n", request % 365)));
    std::fs::write(place.folder().join("loop.txt"), keys.concat()).unwrap();
    let found = simulated(
        &place,
        0,
        "loop.txt --policy lru --objective hit_ratio>=80%",
    );
    assert_eq!(found["caches"][0]["capacity_keys"], 370);
    let given = simulated(
        &place,
        0,
        "loop.txt --policy lru --objective hit_ratio>=80% --capacity 100,400,900",
    );
    for (result, size) in [(found, "370 keys"), (given, "400 keys")] {
        let answer = result["answer"].as_str().unwrap();
        assert!(
            answer.starts_with(&format!("For 80% hits you need {size} with exact LRU."))
                && answer.contains("cold start"),
            "{answer}"
        );
    }
    let unreachable = simulated(
        &place,
        3,
        "loop.txt --policy lru --objective hit_ratio>=95%",
    );
    assert_eq!(unreachable["caches"][0]["miss_ratio"], 0.1);
    let answer = unreachable["answer"].as_str().unwrap();
    assert!(
        answer.starts_with("This simulation cannot tell whether a warm cache gives 95% hits")
            && answer.contains("not even an unlimited one"),
        "{answer}"
    );
    place
        .must_end(2, "simulate loop.txt --objective p99<2ms")
        .must_be(2, &["a simulation cannot check"]);
}

#[test]
fn a_search_that_finds_nothing_names_the_objective_that_was_missed() {
    let place = Place::with("");
    let phases = "read: { name: x, keys: 0..900, rate: 100/s, for: 3s }, read: { name: y, keys: 900..1800, rate: 200/s, for: 3s }";
    std::fs::write(
        place.folder().join("w.yaml"),
        format!("keys: 1800\nphases: [ {phases} ]"),
    )
    .unwrap();
    let objectives = "--objective x.misses<=400 --objective y.misses<=400";
    let found = simulated(&place, 3, &format!("w.yaml {objectives}"));
    let answer = found["answer"].as_str().unwrap();
    assert!(answer.contains(" is 600 "), "{answer}");
}

#[test]
fn a_missing_refill_is_named_as_the_cause_of_no_hits() {
    let place = Place::with("");
    std::fs::write(place.folder().join("keys.txt"), "a\nb\n".repeat(50)).unwrap();
    for phase in [
        "replay: { file: keys.txt, format: ids, on_miss: nothing }",
        "read: { count: 100 }",
    ] {
        let workload = format!("keys: 2\nphases: [ {phase} ]");
        std::fs::write(place.folder().join("reads.yaml"), workload).unwrap();
        for (code, option) in [(3, "--objective hit_ratio>=50%"), (0, "--capacity 10")] {
            let result = simulated(&place, code, &format!("reads.yaml {option}"));
            let answer = result["answer"].as_str().unwrap().to_lowercase();
            assert!(answer.contains("nothing refills a key"), "{answer}");
        }
    }
}

#[test]
fn uniform_reads_need_their_share_of_the_memory_after_the_warm_up() {
    let place = Place::with(
        "keys: { count: 1000 }\nvalues: { fixed: 10000b }\nphases:\n\
         - read: { name: first, warm_up: true, keys: uniform, on_miss: set, count: 2k }\n\
         - read: { name: then, keys: uniform, on_miss: set, count: 5k }",
    );
    let found = simulated(
        &place,
        0,
        "workload.yaml --memory-like embedded --objective hit_ratio>=70%",
    );
    let bytes = found["caches"][0]["capacity_bytes"].as_f64().unwrap();
    assert!((6.9e6..7.7e6).contains(&bytes), "{bytes}");
}

#[test]
fn a_cache_that_refuses_writes_meets_no_objective() {
    let place =
        Place::with("policy: noeviction\nkeys: 100\nvalues: 10000b\nphases: [ save, read ]");
    let line = "workload.yaml --memory-like embedded --objective server.evicted_keys==0";
    let bytes = simulated(&place, 0, line)["caches"][0]["capacity_bytes"]
        .as_f64()
        .unwrap();
    assert!((1e6..1.2e6).contains(&bytes), "{bytes}");
    simulated(&place, 3, &format!("{line} --capacity 100kb"));
}

/// Half of 300 values of 10 KiB are 500 KiB on each of three masters.
#[test]
fn a_cluster_without_a_warm_up_gets_the_steady_size_of_each_master() {
    let place = Place::with(
        "keys: 300\nvalues: 10000b\ntarget: embedded-cluster\nphases: [ read: { keys: uniform, on_miss: set, count: 3k } ]",
    );
    let found = simulated(
        &place,
        0,
        "workload.yaml --memory-like embedded --policy allkeys-lru --objective hit_ratio>=50%",
    );
    let kib = found["caches"][0]["capacity_bytes"].as_u64().unwrap() / 3 / 1024;
    assert!((490..560).contains(&kib), "{kib}");
    assert_eq!(
        found["answer"],
        format!(
            "For 50% hits you need {kib} KiB with LRU, on each of the 3 masters. The cache was warmed up until its hit ratio was steady."
        )
    );
}

/// The search gets a warm-up that is far too short. The runs on a server get a long one, which the search has not chosen.
#[test]
fn drawn_workloads_meet_the_objective_at_the_named_size_and_miss_it_with_a_fifth_less() {
    let workloads = (
        proptest::sample::select(vec!["allkeys-lru", "allkeys-lfu", "allkeys-random"]),
        proptest::sample::select(vec!["uniform", "{ zipfian: 0.7 }", "{ zipfian: 0.9 }"]),
        1000..2000,
        200..2000,
        60..95,
    );
    let mut runner = TestRunner::deterministic();
    for seed in 0..4 {
        let (policy, order, keys, bytes, percent) =
            workloads.new_tree(&mut runner).unwrap().current();
        let reads = format!("keys: {order}, on_miss: set, pipeline: 8");
        let place = Place::with(&format!(
            "seed: {seed}\npolicy: {policy}\nkeys: {keys}\nvalues: {bytes}b\nexpect: [ day.hit_ratio >= {percent}% ]\nphases:\n\
             - read: {{ name: warm, warm_up: true, {reads}, count: 200 }}\n\
             - read: {{ name: day, {reads}, count: 10k }}"
        ));
        let found = simulated(
            &place,
            0,
            &format!("workload.yaml --objective hit_ratio>={percent}%"),
        );
        let size = found["caches"][0]["capacity_bytes"].as_u64().unwrap();
        for (code, size) in [(0, size), (3, size * 4 / 5)] {
            place.must_end(
                code,
                &format!(
                    "run workload.yaml --capacity {size}b --set phases.warm.count=20k --out run"
                ),
            );
        }
    }
}
