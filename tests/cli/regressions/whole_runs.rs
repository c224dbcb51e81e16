//! An A/B test runs the workload as written. No test here judges speed.

use std::sync::Mutex;

use super::{Change, Proxy, TWO_SPACES, Words, equal, failed, gate, loses, refuses, with_outcome};
use crate::tool::Place;

const SHORT: &str = "--metric hit_ratio --slice 1ms --pair 2ms --warm-up 2ms --out ab";

/// LFU keeps the pages through the flood, and LRU none. Reading them once more brings them back.
const FLOODED: &str = "
target: { embedded: { memory-like: none, maxmemory-policy: allkeys-lfu, nominal_rate: 100/s } }
keys: { count: 1200 }
values: { fixed: 1000b }
capacity: { bytes: 300kb }
phases:
  - read: { name: before, keys: { uniform: { range: 0..20 } }, count: 600, on_miss: set, pipeline: 32 }
  - flood: { keys: 20..1200, pipeline: 32 }
  - read: { name: after, keys: 0..20, on_miss: set }
";

#[test]
fn hits_and_survivors_are_those_of_the_workload_whichever_phase_is_timed() {
    let options = format!(
        "workload.yaml --baseline embedded --candidate embedded {SHORT} --candidate-set target.embedded.maxmemory-policy=allkeys-lru"
    );
    let place = Place::with(FLOODED);
    let said = place.must_end(3, &format!("gate {options} --quiet")).stdout;
    assert_eq!(
        said.lines().next(),
        Some("FAILED  after.hit_ratio fell from 100.00% to 0.00%.")
    );
    let result = place.json("ab/gate.json");
    let last_test = result["tests"].as_array().unwrap().last().unwrap();
    let finding = &last_test["judgement"]["candidate"][0];
    assert_eq!(finding["values"], serde_json::json!([1.0, 0.0]));

    let unread = FLOODED.replace("0..20, on_miss: set }", "0..20 }")
        + "survival: { groups: { pages: 0..20 } }";
    let place = Place::with(&unread);
    let options = format!("{options} --phase before");
    assert_eq!(
        failed(&place, &options),
        "after.hit_ratio, survivors of pages"
    );
    let tolerated = format!("{options} --tolerance after.hit_ratio=100% --tolerance survivors=20");
    assert_eq!(failed(&place, &tolerated), "");
}

/// With room for all keys there are no evictions, so with less room they change far more than the hit ratio.
const WARMED: &str = "
target: { embedded: { memory-like: none, maxmemory-policy: allkeys-lru, maxmemory: 10mb } }
keys: { count: 60 }
values: { fixed: 10kb }
phases:
  - read: { name: warm, warm_up: true, keys: uniform, count: 200, on_miss: set, pipeline: 8 }
  - read: { name: day, keys: uniform, count: 200, on_miss: set, pipeline: 8 }
";

#[test]
fn the_hit_ratio_comes_first_and_that_of_a_warm_up_counts_only_by_name() {
    let place = Place::with(WARMED);
    place.must_end(0, "run workload.yaml --out base --quiet");
    let smaller = "target.embedded.maxmemory=200kb";
    let stored = format!("--baseline base --out now --set {smaller}");
    let ab = format!("--baseline embedded --candidate embedded {SHORT} --candidate-set {smaller}");
    for (options, start) in [
        (&*stored, "day.hit_ratio fell"),
        (&*ab, "day.hit_ratio fell"),
        ("--out now --objective hit_ratio==1", "day: hit_ratio"),
    ] {
        let said = place
            .must_end(3, &format!("gate workload.yaml {options} --quiet"))
            .stdout;
        assert!(said.starts_with(&format!("FAILED  {start}")), "{said}");
        assert!(said.contains("`warm` was not judged"), "{said}");
    }
    for (options, expected) in [
        (format!("{stored} --tolerance hit_ratio=0.1%"), false),
        (format!("{stored} --tolerance warm.hit_ratio=0.1%"), true),
        (format!("{ab} --phase warm"), true),
        ("--out now --objective warm.hit_ratio==1".to_owned(), true),
    ] {
        let names = failed(&place, &format!("workload.yaml {options}"));
        assert_eq!(names.contains("warm."), expected, "{options}: {names}");
    }
}

#[test]
fn failures_before_the_timed_phase_fail() {
    let proxy = Proxy::start();
    // Only the external server gets a key prefix, which must not make the two workloads count as different.
    let place = Place::with(&format!(
        "{TWO_SPACES}  - mix: {{ operations: 'GET other:{{key}}', count: 9 }}\nread_back: true"
    ));
    let cases: [(Change, &str); 3] = [
        (equal, ""),
        (refuses, "save.errors"),
        (loses, "read_back.lost, read.misses"),
    ];
    for (change, expected) in cases {
        let candidate = proxy.with(change).replace("--target", "--candidate");
        let options = format!(
            "workload.yaml --baseline embedded {candidate} {SHORT} --tolerance hit_ratio=100%"
        );
        assert_eq!(failed(&place, &options), expected);
    }
}

const SUITE: &str = "
compare: { hz: [10, 20] }
keys: 20
phases:
  - save
  - mix: { name: reads, operations: get, count: 40 }
  - mix: { name: both, operations: { get: 50%, set: 50% }, count: 40 }
";

#[test]
fn every_measured_phase_of_every_variant_is_timed_and_the_others_are_named() {
    let place = Place::with(SUITE);
    let timed = |options: &str| {
        let line =
            format!("workload.yaml --baseline embedded --candidate embedded {SHORT} {options}");
        let result = gate(&place, &line);
        let names = |list: &str, field: &str| -> Vec<String> {
            let entries = result[list].as_array().unwrap().iter();
            entries
                .map(|entry| entry[field].as_str().unwrap().to_owned())
                .collect()
        };
        (
            names("tests", "phase").join(" "),
            names("not_timed", "name").join(", "),
        )
    };
    assert_eq!(
        timed(""),
        ("reads both reads both".to_owned(), "save".to_owned())
    );
    let first = place.json("ab/gate.json")["tests"][0]["cell"]
        .as_str()
        .unwrap()
        .to_owned();
    let line = format!(
        "gate workload.yaml --baseline embedded --candidate embedded {SHORT} --metric memory --tolerance memory=100% --quiet --phase both --phase save --markdown m"
    );
    crate::tool::Ending::of(place.command(&line).args(["--variant", &first])).must_be(0, &[]);
    let verdict = place.text("m");
    for words in ["Not timed: `", "` and `reads`.", "| save |", "| both |"] {
        assert!(verdict.contains(words), "{words} in {verdict}");
    }
}

#[test]
fn a_nil_for_a_stored_key_fails_the_gate_before_any_speed_is_measured() {
    fn misses_one_key(words: &mut Words) {
        if words[0] == b"GET" && words[1].ends_with(b":7") {
            words[1].push(b'x');
        }
    }
    let proxy = Proxy::start();
    let place = Place::with("keys: { name: 'k:{i}', count: 200 }\nphases: [ save, read ]");
    let candidate = proxy
        .with(misses_one_key)
        .replace("--target", "--candidate");
    let options = format!("workload.yaml --baseline embedded {candidate} {SHORT}");
    let result = gate(&place, &options);
    assert_eq!(with_outcome(&result, "failed"), ["read.misses"]);
    assert_eq!(result["tests"][0]["judgement"]["pairs"], 0);
    assert_eq!(
        failed(&place, &format!("{options} --objective read.misses<=1")),
        ""
    );
}

#[test]
fn parallel_phases_are_timed_together_in_their_proportions() {
    static SEEN: Mutex<[f64; 2]> = Mutex::new([0.0; 2]);
    fn count(words: &mut Words) {
        if words.get(1).is_some_and(|key| key.ends_with(b":page")) {
            let mut seen = SEEN.lock().unwrap();
            seen[0] += f64::from(words[0] == b"GET");
            seen[1] += f64::from(words[0] == b"SET");
        }
    }
    let proxy = Proxy::start();
    // With shared keys, the hits would depend on the pace, and the test could restart with further launches.
    let place = Place::with(
        "keys: { name: '{i}:page', count: 20 }
phases:
  - parallel:
      - mix: { name: writers, operations: set, keys: 0..10, count: 10 }
      - mix: { name: readers, operations: get, keys: 10..20, count: 40 }",
    );
    let candidate = proxy.with(count).replace("--target", "--candidate");
    let options = format!("workload.yaml --baseline embedded {candidate} {SHORT}");
    assert_eq!(failed(&place, &options), "");
    let [reads, writes] = *SEEN.lock().unwrap();
    // Each of three launches rounds its writes to the nearest whole number.
    assert!(
        reads >= 340.0 && (reads / 4.0 - writes).abs() <= 1.5,
        "{reads} and {writes}"
    );
}

#[test]
fn a_workload_that_the_time_limit_cuts_short_does_not_pass() {
    let place = Place::with(
        "keys: { count: 9 }\ncapacity: 9mb\nphases: [ mix: { operations: get, for: 1h, rate: 10/s } ]",
    );
    let result = gate(
        &place,
        &format!("workload.yaml --baseline embedded --candidate embedded {SHORT} --time-limit 30s"),
    );
    assert!(
        with_outcome(&result, "cannot_tell").contains(&"whole runs"),
        "{result:#}"
    );
}

#[test]
fn a_tolerance_for_a_metric_that_is_not_judged_is_refused() {
    let line = format!(
        "gate workload.yaml --baseline embedded --candidate embedded {SHORT} --tolerance p99=1ms"
    );
    Place::with(FLOODED)
        .must_end(2, &line)
        .must_be(2, &["add --metric p99"]);
}

const MEMORY: &str =
    "--metric memory --tolerance memory=9mb --slice 1ms --pair 2ms --warm-up 2ms --strict --out ab";

/// The first read ends with nil. The second wraps its empty list in a reply that is not empty.
#[test]
fn a_stream_is_refilled_after_one_pass_beyond_its_end() {
    static READS: Mutex<u64> = Mutex::new(0);
    static PASSES: Mutex<Vec<u64>> = Mutex::new(Vec::new());
    fn count(words: &mut Words) {
        let mut reads = READS.lock().unwrap();
        if words[0] == b"XADD" && *reads > 0 {
            PASSES.lock().unwrap().push(std::mem::take(&mut *reads));
        }
        *reads += u64::from(words[0] == b"XREADGROUP" || words[0] == b"EVAL");
    }
    let read = "XREADGROUP GROUP packers one COUNT 1 STREAMS {key} >";
    let wrapped = r#"EVAL "return {1,redis.call(''XREADGROUP'',''GROUP'',''packers'',''one'',''COUNT'',1,''STREAMS'',KEYS[1],''>'')}" 1 {key}"#;
    for operation in [
        read.to_owned(),
        wrapped.replace("{1,", "{{1,").replace(")}\"", ")}}\""),
    ] {
        let proxy = Proxy::start();
        let place = Place::with(&format!(
            "keys: 1
values: 200b
phases:
  - mix: {{ name: fill, warm_up: true, operations: 'XADD {{key}} * item {{value}}', count: 20, pipeline: 20 }}
  - mix: {{ name: group, warm_up: true, operations: 'XGROUP CREATE {{key}} packers 0', count: 1 }}
  - mix: {{ name: take, operations: '{operation}', count: 20 }}"
        ));
        let candidate = proxy.with(count).replace("--target", "--candidate");
        gate(
            &place,
            &format!("workload.yaml --baseline embedded {candidate} --allow scripts {MEMORY}"),
        );
        let passes = std::mem::take(&mut *PASSES.lock().unwrap());
        let beyond: Vec<&u64> = passes.iter().filter(|reads| **reads > 20).collect();
        assert!(
            passes.len() > 10 && beyond.len() == 1,
            "{operation}: {passes:?}"
        );
        *READS.lock().unwrap() = 0;
    }
}

#[test]
fn a_queue_is_refilled_so_that_no_pop_finds_it_empty() {
    static POPS: Mutex<u64> = Mutex::new(0);
    static PASSES: Mutex<Vec<u64>> = Mutex::new(Vec::new());
    fn count(words: &mut Words) {
        let mut pops = POPS.lock().unwrap();
        if words[0] == b"RPUSH" && *pops > 0 {
            PASSES.lock().unwrap().push(std::mem::take(&mut *pops));
        }
        *pops += u64::from(words[0] == b"LPOP");
    }
    let proxy = Proxy::start();
    let place = Place::with(
        "keys: 1
phases:
  - mix: { name: fill, warm_up: true, operations: 'RPUSH {key} {value}', count: 20, pipeline: 20 }
  - mix: { name: take, operations: 'LPOP {key}', count: 20 }",
    );
    let candidate = proxy.with(count).replace("--target", "--candidate");
    let result = gate(
        &place,
        &format!("workload.yaml --baseline embedded {candidate} {MEMORY}"),
    );
    assert!(
        result["notes"]
            .to_string()
            .contains("restored after every 20 requests"),
        "{result:#}"
    );
    // The whole run comes first, and then the launch that shows the drift.
    let passes = PASSES.lock().unwrap();
    assert!(
        passes.len() > 10 && passes[2..].iter().all(|pops| *pops <= 20),
        "{passes:?}"
    );
}

#[test]
fn setup_and_a_rare_client_are_listed_as_not_timed_and_the_client_still_runs() {
    static REPORTS: Mutex<u64> = Mutex::new(0);
    fn count(words: &mut Words) {
        *REPORTS.lock().unwrap() += u64::from(words[0] == b"XLEN");
    }
    let proxy = Proxy::start();
    let place = Place::with(
        "keys: 4
phases:
  - mix: { name: create, operations: 'XGROUP CREATE {key} workers $ MKSTREAM', keys: sequential, count: 4 }
  - parallel:
    - mix: { name: report, operations: 'XLEN {key}', count: 1 }
    - mix: { name: reads, operations: 'TYPE {key}', count: 20k, pipeline: 10 }",
    );
    let candidate = proxy.with(count).replace("--target", "--candidate");
    let result = gate(
        &place,
        &format!("workload.yaml --baseline embedded {candidate} {MEMORY}"),
    );
    let names = result["not_timed"]
        .as_array()
        .unwrap()
        .iter()
        .map(|test| &test["name"]);
    assert_eq!(Vec::from_iter(names), ["create", "report"]);
    // Once in the whole run, and once in each of three launches.
    assert!(*REPORTS.lock().unwrap() >= 4);
}
