//! Settings whose effect the log of one server does not show.

use serde_json::Value;

use crate::tool::Place;

fn planned(workload: &str) -> Value {
    let line = "plan workload.yaml --traffic 2x --out out --output-format json";
    serde_json::from_str(&Place::with(workload).must_end(0, line).stdout).unwrap()
}

#[test]
fn a_mode_names_the_setting_that_it_cannot_follow() {
    let cases = "\
check | application: {}; compare: { pipeline: [1, 2] } | read | `pipeline` in `read`
run | application: {} | save: { ttl: 1s } | `ttl` in `save`
check | application: { cache: distributed }; target: { embedded-cluster: { replicas: 1 } } | read: { read_from: any } | `read_from` in `read`
simulate | seed: 1 | read, mix: { operations: CONFIG SET maxmemory-policy allkeys-lfu, count: 1 } | in `mix`
simulate | target: embedded-cluster; client: ioredis-6 | read: { lost_replies: all } | `lost_replies` in `read`
simulate | target: embedded-cluster; events: [ { phase: read, at: 0s, pause: master 1, for: 1s } ] | read | `pause` and `partition` in `read`
check | application: {}; client: ioredis-6 | read | `client`
check | target: embedded-cluster; events: [ { phase: read, at: 1s, kill: master 1 } ] | read: { rate: { highest: p99 < 1s } } | `events` in `read`
plan --traffic 2x | application: {} | read | an `application`";
    must_name_the_setting(cases, 2, " cannot");
}

#[test]
fn a_plan_says_that_it_takes_only_the_first_variant() {
    let case = "plan --traffic 2x | compare: { ttl: [1s, 1h] } | save, read: { count: 1k } | its first variant";
    must_name_the_setting(case, 0, "");
}

#[test]
fn a_crossed_limit_ends_a_run_and_fails_a_gate() {
    let cases = "\
run | stop_if: [ misses > 5 ] | read: { rate: 100/s, for: 1h } | misses > 5
gate | stop_if: [ misses > 5 ]; expect: [ errors < 1M ] | read: { rate: 100/s, for: 1h } | misses > 5
simulate | stop_if: [ misses > 5 ] | read | misses > 5";
    must_name_the_setting(cases, 3, "");
}

#[test]
fn a_run_and_a_simulation_have_the_same_worst_second() {
    // The 500 keys that are missing take five virtual seconds, however fast the pipeline is.
    let place = Place::with(
        "target: { embedded: { nominal_rate: 100/s } }\nkeys: 1000\n\
         phases: [ save: { keys: 0..500 }, read: { pipeline: 64 } ]",
    );
    for command in ["run", "simulate --capacity 1000"] {
        let ending = place.must_end(0, &format!("{command} workload.yaml --output-format json"));
        let json: Value = serde_json::from_str(&ending.stdout).unwrap();
        let metrics = json["metrics"]
            .as_object()
            .unwrap()
            .values()
            .next()
            .unwrap();
        assert_eq!(metrics["read.peak_misses"], 100.0, "{command}");
    }
}

#[test]
fn large_collections_have_all_elements_under_the_names_of_templates() {
    for (kind, length, lookup) in [
        ("hash", "HLEN", "HEXISTS {key} {field}"),
        ("set", "SCARD", "SISMEMBER {key} {member}"),
        ("zset", "ZCARD", "ZINCRBY {key} 1 {member}"),
        ("list", "LLEN", "TTL {key}"),
    ] {
        Place::with(&format!("keys: {{ count: 3, type: {kind}, elements: 2345, ttl: 1h }}\nexpect: [ mix.checks == 100%, mix.errors == 0 ]\n\
             phases: [ save: {{ count: 6, pipeline: 2 }}, mix: {{ count: 200, operations: {{ \
             length: {{ share: 50%, send: '{length} {{key}}', check: 2345 }}, find: {{ share: 50%, send: '{lookup}', check: '>= 1' }} }} }} ]")).must_end(0, "run workload.yaml");
    }
}

#[test]
fn a_script_runs_once_for_each_request_although_the_server_forgets_it() {
    let place = Place::with(
        "keys: 1\nexpect: [ mix.errors == 0, mix.add.operations == 300, mix.add.failed_checks == 200, read.checks == 100% ]\n\
         phases: [ mix: { count: 300, clients: 3, pipeline: 4, operations: { \
         add: { send: 'EVALSHA {script:add.lua} 1 {key}', check: '<= 100', then: SCRIPT FLUSH } } }, \
         read: { operations: { sum: { send: [MULTI, 'TTL {key}', 'GET {key}', EXEC], check: GET == 300 } } } ]",
    );
    std::fs::write(
        place.folder().join("add.lua"),
        "return { redis.call('INCR', KEYS[1]), 'more' }",
    )
    .unwrap();
    place.must_end(0, "run workload.yaml");
}

/// A case has a command, settings, phases, and words of the output, which `after` follows.
fn must_name_the_setting(cases: &str, code: i32, after: &str) {
    for case in cases.lines() {
        let case: Vec<_> = case.split(" | ").collect();
        let top = case[1].replace("; ", "\n");
        let place = Place::with(&format!(
            "keys: {{ count: 9 }}\n{top}\nphases: [ {} ]",
            case[2]
        ));
        let ending = place.must_end(code, &format!("{} workload.yaml", case[0]));
        let output = ending.stderr + &ending.stdout;
        let words = output.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.contains(&format!("{}{after}", case[3])), "{output}");
    }
}

#[test]
fn a_simulation_leaves_room_for_the_replication_backlog() {
    let hits = |command: &str| {
        let place = Place::with(
            "target: { embedded: { replicas: 1, memory-like: redis-7.0, maxmemory: 5mb, repl-backlog-size: 2mb } }\npolicy: allkeys-lru\nkeys: 400\nvalues: 10kb\n\
             phases: [ save, read: { keys: uniform, on_miss: set, count: 3000 } ]",
        );
        let output = place
            .must_end(
                0,
                &format!("{command} workload.yaml --out out --output-format json"),
            )
            .stdout;
        let output: Value = serde_json::from_str(&output).unwrap();
        output["metrics"]
            .as_object()
            .unwrap()
            .values()
            .next()
            .unwrap()["read.hit_ratio"]
            .as_f64()
            .unwrap()
    };
    let (run, simulated) = (hits("run"), hits("simulate"));
    assert!((run - simulated).abs() < 0.06, "{run} and {simulated}");
}

#[test]
fn a_simulation_has_the_memory_of_all_masters() {
    let hits = |masters: u32| {
        let place = Place::with(&format!(
            "target: {{ embedded-cluster: {{ masters: {masters}, memory-like: none, maxmemory: 2mb, maxmemory-policy: allkeys-lru }} }}\n\
             keys: {{ count: 300 }}\nvalues: {{ fixed: 10kb }}\nrepeat: 2\nphases: [ save, read ]"
        ));
        place.must_end(0, "simulate workload.yaml --out out");
        let recording = place.recording();
        assert_eq!(recording.variants[0].repetitions.len(), 2);
        recording.variants[0].reads().hits / 2
    };
    assert_eq!(hits(3), 300);
    assert!(hits(1) <= 2048 / 10);
}

#[test]
fn a_plan_has_the_policy_of_its_workload_and_each_key_with_a_random_name() {
    let answer = planned(
        "target: { embedded: { maxmemory-policy: allkeys-lfu } }\nkeys: { count: 1 }\n\
         phases: [ mix: { operations: { 'SET a:{number:0..50} {value}': 1, 'GET a:{number:0..50}': 1 }, count: 2k } ]",
    );
    assert_eq!(answer["question"]["policy"], "allkeys-lfu");
    assert_eq!(answer["basis"]["keys"], 50);
}
