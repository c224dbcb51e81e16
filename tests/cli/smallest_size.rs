//! Tests `simulate --objective` with traffic whose smallest cache is known.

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
    let found = simulated(&place, 0, "loop.txt --objective hit_ratio>=80%");
    assert_eq!(found["caches"][0]["capacity_keys"], 370);
    let given = simulated(
        &place,
        0,
        "loop.txt --objective hit_ratio>=80% --capacity 100,400,900",
    );
    for (result, size) in [(found, "370 keys"), (given, "400 keys")] {
        let answer = result["answer"].as_str().unwrap();
        assert!(
            answer.contains("smallest") && answer.contains(size),
            "{answer}"
        );
    }
    let unreachable = simulated(&place, 3, "loop.txt --objective hit_ratio>=95%");
    assert_eq!(unreachable["caches"][0]["miss_ratio"], 0.1);
    assert!(
        unreachable["answer"]
            .to_string()
            .contains("not even an unlimited one")
    );
    place
        .must_end(2, "simulate loop.txt --objective p99<2ms")
        .must_be(2, &["a simulation cannot check"]);
}

#[test]
fn uniform_reads_need_their_share_of_the_memory_after_the_warm_up() {
    let place = Place::with(
        "keys: { count: 1000 }\nvalues: { fixed: 10000b }\nphases:\n\
         - read: { name: first, warm_up: true, keys: uniform, on_miss: set, count: 2k }\n\
         - read: { name: then, keys: uniform, on_miss: set, count: 5k }",
    );
    let found = simulated(&place, 0, "workload.yaml --objective hit_ratio>=70%");
    let bytes = found["caches"][0]["capacity_bytes"].as_f64().unwrap();
    assert!((6.9e6..7.7e6).contains(&bytes), "{bytes}");
}
