//! Tests that a figure is what its name says, and that an unknown one meets no expectation.

use serde_json::Value;

use crate::common::program_or_skip;
use crate::tool::Place;

fn output(workload: &str, subcommand: &str) -> (Place, Value) {
    let place = Place::with(workload);
    let line = format!("{subcommand} workload.yaml --out out --output-format json");
    let output = serde_json::from_str(&place.must_end(0, &line).stdout).unwrap();
    (place, output)
}

fn metric<'a>(output: &'a Value, name: &str) -> &'a Value {
    &output["metrics"]
        .as_object()
        .unwrap()
        .values()
        .next()
        .unwrap()[name]
}

/// Carts of 1 KiB come at 20 a second and stay for an hour, so the warm cache has over 70 MiB.
#[test]
fn a_cache_that_is_still_filling_meets_only_the_limits_that_hold_once_it_is_warm() {
    let place = Place::with(
        "keys: { carts: { new: 20/s, lifetime: 10m, rate: 50/s, values: 1kb, ttl: 1h } }
phases: [ traffic: { name: day, rate: closed, for: 2m, pipeline: 16 } ]
answer: server.used_memory",
    );
    for subcommand in ["run", "gate", "simulate"] {
        let line = format!("{subcommand} workload.yaml --set expect=[server.used_memory<32mb]");
        let told = place.must_end(3, &line).stdout;
        assert!(told.contains("server.used_memory<32mb"), "{told}");
    }
    place
        .must_end(
            2,
            "simulate workload.yaml --objective server.used_memory<32mb",
        )
        .must_be(2, &["under `expect`"]);
    place.must_end(
        0,
        "gate workload.yaml --strict --objective server.used_memory<200mb",
    );
}

#[test]
fn the_read_keys_of_a_flood_are_those_that_were_read() {
    let workload = "keys: 3000
values: 200b
capacity: { keys: 1100 }
policy: allkeys-lfu
phases:
  - save: { keys: 0..1000, pipeline: 16 }
  - read: { keys: 0..1000, order: zipfian, count: 600, pipeline: 16 }
  - flood: { keys: 1000..3000, pipeline: 16 }";
    let (place, output) = output(workload, "run");
    let table = std::fs::read_to_string(place.folder().join("out/survival.csv")).unwrap();
    let mut rows = table
        .lines()
        .map(|line| line.split(',').collect::<Vec<_>>());
    let head = rows.next().unwrap();
    let [key, touches, present] = ["key", "touches", "present"]
        .map(|name| head.iter().position(|title| *title == name).unwrap());
    let saved: Vec<_> = rows
        .filter(|row| row[key].parse::<u32>().unwrap() < 1000)
        .collect();
    for (name, was_read) in [("survival.read", true), ("survival.unread", false)] {
        let group = saved.iter().filter(|row| (row[touches] != "1") == was_read);
        let share =
            group.clone().filter(|row| row[present] == "1").count() as f64 / group.count() as f64;
        assert!(
            (metric(&output, name).as_f64().unwrap() - share).abs() < 1e-9,
            "{name} is not {share}: {output:#}"
        );
    }
}

#[test]
fn the_first_finding_of_an_unsteady_cache_is_about_the_metric_that_was_asked_for() {
    let workload = "keys:
  sessions: { new: 20/s, lifetime: 10s, rate: 40/s, values: 1kb, ttl: 14d, operations: lookup }
  pages: { count: 50k, rate: 500/s, distribution: zipfian, values: 4kb, ttl: 1d }
capacity: 8mb
phases: [ traffic: { name: warm, warm_up: true, for: 30s }, traffic: { name: day, for: 20s } ]
compare: { policy: [volatile-lru, volatile-ttl] }
answer: day.sessions.hit_ratio";
    assert_eq!(
        output(workload, "simulate").1["findings"][0]["metric"],
        "day.sessions.hit_ratio"
    );
}

#[test]
fn a_removed_master_has_no_even_share() {
    let place = Place::with(
        "target: { embedded-cluster: { masters: 4 } }
keys: 200
read_back: false
phases:
  - read: { name: move, keys: uniform, rate: 100/s, for: 3s }
  - read: { name: after, keys: uniform, count: 600, pipeline: 16 }
events: [ { phase: move, at: 100ms, remove: master 4 } ]
answer: after.busiest_node_share",
    );
    let told = place.must_end(0, "run workload.yaml --quiet").stdout;
    let row = told
        .lines()
        .skip_while(|line| !line.contains("even share"))
        .nth(1);
    assert!(row.is_some_and(|row| row.ends_with("33.3%")), "{told}");
}

#[test]
fn a_phase_in_which_a_server_restarts_has_no_cpu_time() {
    if program_or_skip("redis-server", "the CPU time after a restart").is_none() {
        return;
    }
    let workload = "target: { spawn: { program: redis-server, servers: 2 } }
keys: 100
read_back: false
phases: [ read: { name: calm, count: 2000 }, read: { name: day, rate: 200/s, for: 1s } ]
events: [ { phase: day, at: 300ms, kill: server 1 }, { phase: day, at: 400ms, restart: server 1 } ]";
    let (_, output) = output(workload, "run");
    assert!(
        metric(&output, "calm.cpu_per_request").is_number(),
        "{output:#}"
    );
    assert!(
        metric(&output, "day.cpu_per_request").is_null(),
        "{output:#}"
    );
}

/// Each hash gets about 10 fields, so a limit of 32 fields for the compact encoding changes nothing.
#[test]
fn an_ab_test_lets_collections_grow_no_further_than_the_workload_does() {
    if program_or_skip("redis-server", "growing collections in an A/B test").is_none() {
        return;
    }
    let place = Place::with(
        "keys: 200\nphases: [ mix: { operations: \"HSET {key} {score} 1\", keys: uniform, count: 2000, pipeline: 64 } ]",
    );
    let mut gate = place.command("gate workload.yaml --baseline spawn:redis-server --metric memory --time-limit 30s --candidate");
    crate::tool::Ending::of(gate.arg("spawn:redis-server --hash-max-listpack-entries 32"))
        .must_be(0, &[]);
}

const CACHE: &str = "keys: 3k\nvalues: 1kb\ncapacity: { keys: 500 }\nphases: [ read: { keys: zipfian, on_miss: set, count: 5k, pipeline: 16 } ]";

#[test]
fn a_gate_asks_whether_a_name_means_the_workload_or_its_results() {
    let place = Place::with(CACHE);
    place.must_end(0, "simulate workload.yaml --out workload");
    place
        .must_end(2, "gate workload --baseline workload/")
        .must_be(2, &["names both"]);
}

#[test]
fn the_memory_per_key_follows_from_a_smaller_cache_and_is_missed_if_values_change() {
    let place = Place::with(CACHE);
    for line in [
        "--steady --out steady",
        "--steady --capacity 485 --out smaller",
        "--out small",
        "--values 2kb --out large",
    ] {
        place.must_end(0, &format!("simulate workload.yaml {line}"));
    }
    place.must_end(
        0,
        "gate smaller --baseline steady --tolerance hit_ratio=1% --strict",
    );
    place.must_end(4, "gate large --baseline small --strict");
}

#[test]
fn the_arguments_of_a_spawned_server_are_its_directives() {
    let place = Place::with(
        "keys: 9\nphases: [save]\ntarget: 'spawn:redis-server --maxmemory 2mb --hz 20 --maxmemory-policy allkeys-lfu'",
    );
    let checked: Value = serde_json::from_str(
        &place
            .must_end(0, "check workload.yaml --output-format json")
            .stdout,
    )
    .unwrap();
    let plan = &checked["files"][0]["plan"];
    assert_eq!(
        plan["spawn_command"]["args"],
        serde_json::json!(["--hz", "20"])
    );
    assert_eq!(plan["directives"][1]["value"], "allkeys-lfu");
    place.must_end(2, "check workload.yaml --capacity 30mb");
}
