//! `gate`, `compare` and `trend` give one verdict on the same results.

use std::fs;

use serde_json::{Value, json};

use crate::tool::Place;

const READS: &str = "
target: { embedded: { memory-like: none, maxmemory-policy: allkeys-lru, maxmemory-samples: 5 } }
keys: 5000
values: 200b
capacity: 300kb
phases:
  - mix: { operations: { get: 95%, set: 5% }, keys: zipfian, on_miss: set, count: 10k, pipeline: 8, ttl: 1h }
";

fn answer(place: &Place, code: i32, line: &str) -> Value {
    let ending = place.must_end(code, &format!("{line} --output-format json"));
    serde_json::from_str(&ending.stdout).unwrap()
}

#[test]
fn a_change_within_the_variation_between_seeds_passes_however_it_is_asked() {
    let place = Place::with(READS);
    place.must_end(0, "run workload.yaml --quiet --out runs/1");
    fs::write(place.workload(), READS.replace("samples: 5", "samples: 4")).unwrap();
    let live = answer(
        &place,
        0,
        "gate workload.yaml --baseline runs/1 --strict --out runs/2",
    );
    assert!(live["exact"][0]["worse_by"].as_f64() > Some(0.0), "{live}");
    place.must_end(0, "run workload.yaml --quiet --out plain");
    assert_eq!(
        place.json("runs/2/recording.json")["seed_variation"][0]["cell"],
        0
    );
    assert_eq!(
        place.json("plain/recording.json")["seed_variation"],
        Value::Null
    );
    for stored in ["runs/2", "plain"] {
        let again = answer(
            &place,
            0,
            &format!("gate {stored} --baseline runs/1 --strict"),
        );
        assert_eq!(again["exact"], live["exact"], "{stored}");
    }
    let compared = answer(&place, 0, "compare runs/1 runs/2");
    assert!(
        compared["answer"]
            .as_str()
            .unwrap()
            .starts_with("B (2) agrees with A (1)"),
        "{compared}"
    );
    assert_eq!(
        answer(&place, 0, "trend runs --metric mix.hit_ratio")["changes"],
        json!([])
    );
}

#[test]
fn a_shorter_ttl_is_a_regression_however_it_is_asked() {
    let place = Place::with(READS);
    place.must_end(0, "run workload.yaml --quiet --out runs/1");
    fs::write(place.workload(), READS.replace("ttl: 1h", "ttl: 1s")).unwrap();
    place.must_end(0, "run workload.yaml --quiet --out runs/2");
    place.must_end(3, "gate runs/2 --baseline runs/1");
    let compared = answer(&place, 0, "compare runs/1 runs/2");
    assert!(
        compared["answer"]
            .as_str()
            .unwrap()
            .starts_with("B (2) is worse than A (1)"),
        "{compared}"
    );
    let trend = answer(&place, 0, "trend runs --metric mix.hit_ratio");
    assert_eq!(trend["changes"][0]["index"], 1);
    assert_eq!(
        trend["changed_at"][0]["difference"],
        json!({ "kind": "worse" })
    );
    let ttl = json!({ "aspect": "workload", "what": "ttl of mix", "first": "1h", "other": "1s" });
    assert_eq!(trend["changed_settings"], json!([[], [ttl]]));
}

#[test]
fn a_flood_is_compared_by_its_survivors_and_not_by_its_speed() {
    let place = Place::with(
        "keys: 2000\nvalues: 500b\ncapacity: { keys: 1200 }\nsettle: 2s\n\
         phases: [ save: { keys: 0..1000 }, read: { keys: 0..200 }, flood: { keys: 1000..2000 } ]",
    );
    for policy in ["lfu", "random"] {
        place.must_end(
            0,
            &format!("run workload.yaml --quiet --policy allkeys-{policy} --out {policy}"),
        );
    }
    let compared = answer(&place, 0, "compare lfu random");
    let start =
        "B (random) is worse than A (lfu): surviving share of the \u{201c}read\u{201d} keys";
    assert!(
        compared["answer"].as_str().unwrap().starts_with(start),
        "{}",
        compared["answer"]
    );
    let mut rows = compared["rows"].as_array().unwrap().iter();
    let speed = rows
        .find(|row| row["figure"] == "flood: requests/s")
        .unwrap();
    assert_eq!(
        speed["differences"],
        json!([{ "kind": "not_compared", "reason": "virtual_clock" }])
    );
}

#[test]
fn a_gate_compares_the_speed_of_stored_runs_once_they_have_repetitions() {
    let place = Place::with("");
    place.must_end(0, "bench embedded -r 10 -c 1 --duration 120ms --out a");
    let gate = "gate a --baseline a --tolerance throughput=10%";
    let refusal = place.must_end(2, gate).stderr;
    let advised = refusal.split('`').nth(1).unwrap();
    assert!(
        advised.starts_with("cachebench bench --repeat 5 embedded"),
        "{refusal}"
    );
    place.must_end(0, advised.trim_start_matches("cachebench "));
    let mut slower = place.json("a/recording.json");
    for repetition in slower["cells"][0]["repetitions"].as_array_mut().unwrap() {
        repetition["phases"][1]["throughput"] = 1.0.into();
    }
    fs::write(place.folder().join("b.json"), slower.to_string()).unwrap();
    answer(&place, 0, gate);
    let faster = answer(
        &place,
        0,
        "gate a --baseline b.json --tolerance throughput=10%",
    );
    let mut compared = faster["exact"].as_array().unwrap().iter();
    assert_eq!(
        compared
            .find(|one| one["figure"] == "mix.throughput")
            .unwrap()["baseline"],
        1.0
    );
}

#[test]
fn a_trace_that_reads_everything_twice_is_worse_however_it_is_asked() {
    let place = Place::with("phases: [ replay: { file: t.txt, format: ids, on_miss: nothing } ]");
    for (run, copies) in [(1, 1), (2, 2)] {
        let keys = (0..200).map(|request| format!("{}\n", request % 50).repeat(copies));
        fs::write(place.folder().join("t.txt"), keys.collect::<String>()).unwrap();
        place.must_end(0, &format!("run workload.yaml --quiet --out runs/{run}"));
    }
    place.must_end(3, "gate runs/2 --baseline runs/1");
    let compared = answer(&place, 0, "compare runs/1 runs/2");
    assert!(
        compared["answer"]
            .as_str()
            .unwrap()
            .starts_with("B (2) is worse than A (1)"),
        "{}",
        compared["answer"]
    );
    let trend = answer(&place, 0, "trend runs --metric operations");
    assert_eq!(
        trend["changed_at"][0]["difference"],
        json!({ "kind": "worse" })
    );
}
