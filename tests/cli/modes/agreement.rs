//! Draws ordinary workloads. `simulate` must have the figures of `run`, and `plan` and `--steady` those of a long simulation.

use std::fs;

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use crate::tool::Place;

const PER_S: u32 = 100;

struct Drawn {
    /// All but the phases and the limit.
    head: String,
    saves: bool,
    /// The settings of a `mix`; `None` for `traffic` phases.
    mix: Option<String>,
}

impl Drawn {
    fn new(seed: u64) -> Self {
        let mut random = Random::seed_from_u64(seed);
        let mut any = |choices: &[&'static str]| choices[random.random_range(0..choices.len())];
        let [pages, users] =
            [(); 2].map(|()| match any(&["", "", "hash", "list", "set", "zset"]) {
                "" => format!(
                    "values: {}",
                    any(&["1500b", "{ uniform: { min: 200b, max: 4kb } }"])
                ),
                key_type => format!(
                    "type: {key_type}, elements: 12, values: {}",
                    any(&["60b", "150b"])
                ),
            });
        let ttl = any(&["none", "70s", "40s ± 30%"]);
        let order = any(&["uniform", "{ zipfian: 0.7 }", "hotspot"]);
        let is_traffic = seed.is_multiple_of(2);
        let keys = if is_traffic {
            let uses = any(&[
                "read",
                "{ read: 9, write: 1 }",
                "{ read: 9, delete: 1 }",
                "{ lookup: 2, update: 1 }",
                "{ read: 4, modify: 1 }",
            ]);
            let members = any(&[
                "new: 20/s",
                "new: 5/s, lifetime: 20s, rate: 15/s, sliding: true",
            ]);
            format!(
                "pages: {{ count: 3000, rate: 80/s, distribution: {order}, operations: {uses}, {pages}, ttl: {ttl} }}, users: {{ {members}, {users}, ttl: 1m }}"
            )
        } else {
            format!(
                "pages: {{ count: 2000, weight: 3, {pages}, ttl: {ttl} }}, users: {{ count: 1000, {users} }}"
            )
        };
        let operations = any(&[
            "get: { share: 9, on_miss: set }, set: 2",
            "get: 5, set: 4, del: 1",
            "get: { share: 8, on_miss: set }, set: 1, count: { share: 1, send: 'INCR n:{key}', then: 'EXPIRE n:{key} 20 NX' }",
        ]);
        let policy = any(&["allkeys-lru", "allkeys-lfu", "allkeys-random"]);
        Self {
            head: format!(
                "seed: {seed}\nkey_statistics: false\npolicy: {policy}\nkeys: {{ {keys} }}"
            ),
            saves: !is_traffic && any(&["yes", "no"]) == "yes",
            mix: (!is_traffic).then(|| {
                format!(
                    "operations: {{ {operations} }}, keys: {}",
                    any(&[order, order, "sequential"])
                )
            }),
        }
    }

    /// The warm-up and the measured phase each last for `seconds` of the virtual clock.
    fn yaml(&self, limit_bytes: f64, seconds: u32) -> String {
        let [warm_up, day] =
            ["name: warm, warm_up: true", "name: day"].map(|name| match &self.mix {
                Some(mix) => format!("mix: {{ {name}, {mix}, count: {} }}", seconds * PER_S),
                None => format!("traffic: {{ {name}, rate: closed, for: {seconds}s }}"),
            });
        format!(
            "{}\ntarget: {{ embedded: {{ memory-like: redis-7.0, nominal_rate: {PER_S}/s }} }}\ncapacity: {{ bytes: {limit_bytes:.0}b }}\nphases: [ {}{warm_up}, {day} ]",
            self.head,
            if self.saves { "save, " } else { "" }
        )
    }
}

fn answer(line: &str, yaml: &str) -> Value {
    let place = Place::with("");
    fs::write(place.workload(), yaml).unwrap();
    serde_json::from_str(
        &place
            .must_end(
                0,
                &format!("{line} workload.yaml --out out --output-format json"),
            )
            .stdout,
    )
    .unwrap()
}

/// The hit ratio of the measured phase, the memory and the number of keys.
fn figures(command: &str, yaml: &str) -> [f64; 3] {
    let answer = answer(command, yaml);
    let metrics = answer["metrics"]
        .as_object()
        .unwrap()
        .values()
        .next()
        .unwrap();
    let [hit_ratio, bytes, bytes_per_key] = ["day.hit_ratio", "final_memory", "bytes_per_key"]
        .map(|name| metrics[name].as_f64().unwrap());
    [hit_ratio, bytes, bytes / bytes_per_key]
}

fn compare(seed: u64) {
    let drawn = Drawn::new(seed);
    // A cold key that only updates store takes 450 s on average to get into the cache.
    let [roomy_hit_ratio, all_bytes, all_keys] = figures("simulate", &drawn.yaml(1e9, 1800));
    let yaml = drawn.yaml(0.75 * all_bytes, 60);
    let assert_near = |what: &str, found: f64, truth: f64, tolerance: f64| {
        assert!(
            (found - truth).abs() <= tolerance,
            "{what} is {found} for {truth} in\n{yaml}"
        );
    };
    let run = figures("run", &yaml);
    let simulated = figures("simulate", &yaml);
    assert_near("the simulated hit ratio", simulated[0], run[0], 0.025);
    assert_near(
        "the simulated number of keys",
        simulated[2],
        run[2],
        0.06 * run[2],
    );

    let [tight_hit_ratio, ..] = figures("simulate", &drawn.yaml(0.75 * all_bytes, 1800));
    // Counters have no computed steady state, because `EXPIRE NX` depends on the key.
    if !yaml.contains("INCR") {
        let [steady, ..] = figures("simulate --steady", &yaml);
        assert_near("the steady hit ratio", steady, tight_hit_ratio, 0.01);
    }
    let plan = answer("plan --traffic 1x", &yaml);
    for (cache, truth) in [
        ("order", roomy_hit_ratio),
        ("todays_server", tight_hit_ratio),
    ] {
        assert_near(
            cache,
            plan[cache]["hit_ratio"]["value"].as_f64().unwrap(),
            truth,
            0.015 + 0.1 * (1.0 - truth),
        );
    }
    let keys = plan["patterns"]
        .as_array()
        .unwrap()
        .iter()
        .map(|pattern| pattern["sale"]["keys"].as_f64().unwrap());
    assert_near(
        "the planned number of keys",
        keys.sum(),
        all_keys,
        0.1 * all_keys,
    );
    assert_near(
        "the planned rate",
        plan["basis"]["requests_per_s"].as_f64().unwrap(),
        PER_S.into(),
        1.0,
    );
}

#[test]
fn a_few_workloads_mean_the_same_in_run_simulate_and_plan() {
    (0..2).for_each(compare);
}

#[test]
fn many_workloads_mean_the_same_in_run_simulate_and_plan() {
    (2..16).for_each(compare);
}

#[test]
fn a_command_that_reads_and_deletes_is_one_request_in_a_plan() {
    let yaml = "keys: 500\nphases: [ mix: { operations: { 'GETDEL {key}': 1, set: 1 }, keys: uniform, rate: 100/s, for: 1m } ]";
    let plan = answer("plan --traffic 1x", yaml);
    assert_eq!(
        plan["basis"]["requests_per_s"].as_f64().unwrap().round() as u64,
        100
    );
}
