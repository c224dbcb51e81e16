//! Several workloads in one command, including tests in the format of Redis's benchmark suite.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use crate::common::program_or_skip;
use crate::tool::Place;

const WORKLOAD: &str = "keys: { count: 20 }\nphases: [ save, read ]\n";
const WORSE: &str = "keys: { count: 20 }\ncapacity: { keys: 5 }\nphases: [ save, read ]\n";
const REDIS_TEST: &str = r#"
tested-groups: [ set ]
dbconfig:
  check: { keyspacelen: 11 }
  preload_tool: { tool: memtier_benchmark, arguments: --ratio 1:0 --key-pattern P:P -c 1 -t 1 -n allkeys --key-minimum 1 --key-maximum 10 }
  init_commands: [ SADD colours red ]
clientconfig: { tool: memtier_benchmark, arguments: --command "SCARD colours" -c 1 -t 1 -n 20 }
"#;

fn with_tests(files: &[(&str, &str)]) -> Place {
    let place = Place::with(WORKLOAD);
    write(&place, files);
    place
}

fn write(place: &Place, files: &[(&str, &str)]) {
    let folder = place.folder().join("tests");
    fs::create_dir_all(&folder).unwrap();
    for (name, text) in files {
        fs::write(folder.join(name), text).unwrap();
    }
}

/// The name and the ending of each test.
fn endings(place: &Place, folder: &str) -> Vec<String> {
    let results = place.json(&format!("{folder}/tests.json"));
    let tests = results["tests"].as_array().unwrap().iter();
    tests
        .map(|test| format!("{} {}", test["name"], test["ending"]).replace('"', ""))
        .collect()
}

#[test]
fn shards_give_the_verdict_of_the_whole_folder() {
    let place = with_tests(&[("a.yaml", WORKLOAD), ("b.yaml", WORKLOAD)]);
    place.must_end(0, "run tests --out base");
    write(
        &place,
        &[
            ("b.yaml", WORSE),
            ("c.yaml", "keys: {"),
            ("d.yaml", WORKLOAD),
        ],
    );
    place.must_end(
        3,
        "gate tests --baseline base --out whole --junit whole.xml",
    );
    let expected = ["a passed", "b failed", "c error", "d cannot_tell"];
    assert_eq!(endings(&place, "whole"), expected);
    assert_eq!(place.text("whole.xml").matches("<testcase ").count(), 4);

    place.must_end(1, "gate tests --baseline base --shard 1/2 --out odd");
    place.must_end(3, "gate tests --baseline base --shard 2/2 --out even");
    place.must_end(3, "merge even odd --out joined");
    let mut joined = endings(&place, "joined");
    joined.sort();
    assert_eq!(joined, expected);
    place.must_end(
        0,
        "gate tests --baseline base --shard 1/2 --filter a --out few",
    );
    place.must_end(2, "merge few even --out incomplete");
    place.must_end(
        1,
        "gate tests --objective errors==0 --shard 1/2 --out uncompared",
    );
    place.must_end(2, "merge uncompared even --out mixed");
    place.must_end(3, "gate tests/b.yaml --baseline base --out single");
}

#[test]
fn a_test_without_a_baseline_can_still_fail() {
    let place = with_tests(&[("a.yaml", WORKLOAD)]);
    place.must_end(0, "run tests --out base");
    let failing = format!("{WORKLOAD}expect: [ read.hits == 0 ]");
    write(&place, &[("new.yaml", &failing)]);
    place.must_end(
        3,
        "gate tests --baseline base --tolerance hit_ratio=1% --out out",
    );
    assert_eq!(endings(&place, "out"), ["a passed", "new failed"]);
}

#[test]
fn a_failed_run_leaves_the_baseline_usable() {
    let place = with_tests(&[("a.yaml", WORKLOAD)]);
    place.must_end(0, "run tests --out base");
    write(&place, &[("a.yaml", "keys: {")]);
    place.must_end(1, "run tests --out base");
    write(&place, &[("a.yaml", WORSE)]);
    let said = place
        .must_end(3, "gate tests --baseline base --out out")
        .stdout;
    assert!(
        said.contains("latest run for the baseline did not finish"),
        "{said}"
    );
}

#[test]
fn shards_are_a_baseline_for_their_own_jobs_and_together_for_all() {
    let place = with_tests(&[("b.yaml", WORKLOAD), ("c.yaml", WORKLOAD)]);
    place.must_end(0, "run tests --shard 1/2 --out first");
    place.must_end(0, "run tests --shard 2/2 --out second");
    place.must_end(0, "merge first second --out base");
    write(&place, &[("a.yaml", WORKLOAD), ("c.yaml", WORSE)]);
    place.must_end(3, "gate tests --baseline base --out whole");
    assert_eq!(
        endings(&place, "whole"),
        ["a cannot_tell", "b passed", "c failed"]
    );

    place.must_end(0, "gate tests --shard 1/2 --baseline first --out odd");
    place.must_end(3, "gate tests --shard 2/2 --baseline second --out even");
    place.must_end(3, "merge odd even --out joined");
    assert_eq!(endings(&place, "joined"), endings(&place, "whole"));
    place
        .must_end(2, "gate tests --baseline first")
        .must_be(2, &["no results for `c`", "only shard 1/2"]);
}

#[test]
fn tests_of_the_redis_suite_run_or_are_skipped() {
    let place = with_tests(&[
        ("good.yml", REDIS_TEST),
        ("miscounted.yml", &REDIS_TEST.replace("len: 11", "len: 12")),
        ("worker.yml", "clientconfig: { tool: sidekiq }"),
    ]);
    let checked = place.must_end(0, "check tests").stdout;
    assert!(checked.contains("2 of 3 files can run"), "{checked}");
    place.must_end(1, "run tests --target embedded --out out");
    assert_eq!(
        endings(&place, "out"),
        ["good passed", "miscounted error", "worker skipped"]
    );
    let reason = &place.json("out/tests.json")["tests"][1]["reason"];
    assert!(
        reason.to_string().contains("11 keys instead of 12"),
        "{reason}"
    );
}

#[test]
fn the_common_result_is_reported_again_and_must_be_readable_in_a_baseline() {
    let place = with_tests(&[("a.yaml", WORKLOAD), ("b.yaml", WORKLOAD)]);
    let said = place.must_end(2, "gate tests").stderr;
    assert_eq!(said.matches("nothing to check").count(), 1, "{said}");
    place.must_end(0, "run tests --out base");
    place.must_end(0, "report base --out again");
    assert_eq!(
        place.text("again/tests.html"),
        place.text("base/tests.html")
    );
    fs::write(place.folder().join("base/tests.json"), "{").unwrap();
    let said = place.must_end(2, "gate tests --baseline base").stderr;
    assert!(said.contains("the baseline base cannot be used"), "{said}");
}

#[test]
fn a_failed_setup_names_its_command() {
    let place =
        Place::with("keys: 9\nphases: [ setup: { send: [ SET a b, LPUSH a c, SET d e ] }, read ]");
    let said = place.must_end(1, "run workload.yaml --out out").stderr;
    assert!(
        said.contains("command 2 (LPUSH) of `setup` failed with `WRONGTYPE"),
        "{said}"
    );
}

#[test]
fn data_that_is_slow_to_build_is_loaded_again_unless_it_has_ttls() {
    if program_or_skip("redis-server", "the reuse of a test's data").is_none() {
        return;
    }
    for (ttl, is_reused) in [("", true), (", ttl: 1h", false)] {
        let fill =
            format!("mix: {{ name: fill, warm_up: true, operations: set, for: 200ms{ttl} }}");
        let place = Place::with(&format!("keys: 1\nphases: [ {fill}, read ]"));
        let lenient = "--metric cpu_per_request --tolerance cpu_per_request=1s --metric memory --tolerance memory=1gb \
                       --metric resident_memory --tolerance resident_memory=1gb";
        let servers = "--baseline spawn:redis-server --candidate spawn:redis-server";
        place.must_end(0, &format!("gate workload.yaml {servers} {lenient} --slice 1ms --pair 2ms --warm-up 2ms --out ab"));
        let gate = place.json("ab/gate.json");
        assert_eq!(
            gate["notes"].to_string().contains("was reused"),
            is_reused,
            "{ttl}"
        );
        assert_eq!(
            gate["tests"][0]["samples"][29]["candidate"]["hit_ratio"],
            1.0
        );
    }
}

#[test]
fn a_long_queue_is_timed_with_one_round_of_its_clients_in_a_slice() {
    if program_or_skip("redis-server", "the time slices of a long queue").is_none() {
        return;
    }
    let place = Place::with(
        "keys: 9
target: { spawn: { program: redis-server, enable-debug-command: 'yes' } }
phases: [ mix: { operations: DEBUG SLEEP 0.008, clients: 6, count: 6 } ]",
    );
    let servers = "--baseline spawn:redis-server --candidate spawn:redis-server";
    place.must_end(0, &format!("gate workload.yaml {servers} --metric memory --tolerance memory=1gb --pair 2ms --warm-up 2ms --out ab"));
    let gate = place.json("ab/gate.json");
    // A pair needs ten requests, so it has two time slices with one request per client. Three per client would give 18.
    assert_eq!(gate["tests"][0]["samples"][0]["candidate"]["requests"], 12);
    assert!(gate["notes"].to_string().contains("only once"), "{gate}");
}

#[test]
fn a_server_that_refuses_its_data_at_a_later_start_does_not_pass() {
    if program_or_skip("redis-server", "errors while servers are filled").is_none() {
        return;
    }
    let place = Place::with("keys: 9\nphases: [ save, read ]");
    let script = place.folder().join("server");
    let text = r#"#!/bin/sh
mkdir "$0.started" || set -- "$@" --maxmemory 1
exec redis-server "$@"
"#;
    fs::write(&script, text).unwrap();
    fs::set_permissions(&script, PermissionsExt::from_mode(0o755)).unwrap();
    let line =
        "gate workload.yaml --baseline spawn:redis-server --candidate spawn:./server --out ab";
    let said = place.must_end(1, line).stdout;
    assert!(
        said.contains("candidate: 9 requests of `save` failed with OOM"),
        "{said}"
    );
}

#[test]
fn a_test_of_redis_that_reconnects_sends_auth() {
    if crate::common::program_or_skip("redis-server", "a test of AUTH").is_none() {
        return;
    }
    // The script fails unless the server has counted AUTH commands.
    let place = Place::with(
        r#"clientconfig:
  tool: memtier_benchmark
  arguments: -c 1 -t 1 -n 20 --reconnect-interval 1 --command "EVAL \"return assert(redis.call('INFO', 'commandstats'):find('cmdstat_auth'))\" 0"
"#,
    );
    place.must_end(0, "gate workload.yaml --objective errors==0 --out out");
}
