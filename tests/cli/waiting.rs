//! Tests what shortens a run or keeps it small: one core for both sides, repetitions during a `settle`, and the limit of a command.

use std::fs;

use serde_json::Value;

use crate::common::program_or_skip;
use crate::tool::Place;

const RUN: &str = "run workload.yaml --out out";

/// The phases of each repetition, with the start of that repetition.
fn repetitions(place: &Place) -> Vec<(f64, Vec<Value>)> {
    let recording = place.json("out/recording.json");
    let all = recording["cells"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|one| one["repetitions"].as_array().unwrap());
    all.map(|one| {
        (
            one["started_s"].as_f64().unwrap(),
            one["phases"].as_array().unwrap().clone(),
        )
    })
    .collect()
}

fn phases_with(place: &Place, field: &str) -> usize {
    repetitions(place)
        .iter()
        .flat_map(|one| &one.1)
        .filter(|phase| phase[field] == true)
        .count()
}

#[test]
#[cfg(target_os = "linux")]
fn a_core_is_shared_only_if_every_variant_takes_turns_with_the_server() {
    for (setting, phases) in [
        ("repeat: 2", 2),
        ("compare: { clients: [1, 2] }", 0),
        ("target: { embedded: { clock: real } }", 0),
    ] {
        let place = Place::with(&format!(
            "keys: 20\nphases: [ save: {{ keys: all }} ]\n{setting}"
        ));
        place.must_end(0, RUN);
        assert_eq!(phases_with(&place, "shared_core"), phases, "{setting}");
        assert_eq!(
            place
                .text("out/report.html")
                .contains("load generator on one core"),
            phases > 0,
            "{setting}"
        );
    }
}

/// A fair scheduler gives three busy threads 60% of the core or more. Other load on the machine only adds to that.
#[test]
#[cfg(target_os = "linux")]
fn other_programs_on_the_shared_core_count_as_a_delay() {
    crate::common::stay_on_one_core();
    let place = Place::with("keys: 20k\nphases: [ save: { keys: all } ]");
    std::thread::scope(|scope| {
        let run = std::sync::Arc::new(scope.spawn(|| place.must_end(0, RUN)));
        for run in std::iter::repeat_n(run, 3) {
            scope.spawn(move || {
                while !run.is_finished() {
                    std::hint::spin_loop()
                }
            });
        }
    });
    let phase = &repetitions(&place)[0].1[0];
    let [delayed_s, elapsed_s] =
        ["client_delayed_s", "elapsed_s"].map(|name| phase[name].as_f64().unwrap());
    assert!(
        (0.4..1.0).contains(&(delayed_s / elapsed_s)),
        "{delayed_s} of {elapsed_s}"
    );
}

#[test]
#[cfg(target_os = "linux")]
fn speeds_with_and_without_a_shared_core_are_not_compared() {
    let place = Place::with("name: a\nkeys: 20\nphases: [ save, read ]");
    for name in ["a", "b", "c"] {
        place.must_end(0, &format!("run workload.yaml --out all/{name}"));
    }
    let mut older = place.json("all/a/recording.json");
    for phase in older["cells"][0]["repetitions"][0]["phases"]
        .as_array_mut()
        .unwrap()
    {
        phase["shared_core"] = false.into();
    }
    fs::write(
        place.folder().join("all/a/recording.json"),
        older.to_string(),
    )
    .unwrap();
    let compared = place
        .must_end(0, "compare all/a all/b --output-format json")
        .stdout;
    let rows = serde_json::from_str::<serde_json::Value>(&compared).unwrap()["rows"].take();
    let median = rows
        .as_array()
        .unwrap()
        .iter()
        .find(|row| row["figure"] == "read: p50");
    assert_eq!(median.unwrap()["differences"][0]["kind"], "not_compared");
    let method_changes = |metric: &str| {
        let line = format!("trend all --metric {metric} --output-format json");
        serde_json::from_str::<serde_json::Value>(&place.must_end(0, &line).stdout).unwrap()["method_changes"].to_string()
    };
    assert_eq!(method_changes("read.p50"), "[1]");
    assert_eq!(method_changes("read.hit_ratio"), "[]");
}

#[test]
#[cfg(target_os = "linux")]
fn the_report_says_when_replies_were_collected() {
    if program_or_skip("memcached", "collected replies").is_none() {
        return;
    }
    for (load, is_said) in [("pipeline: 4", true), ("pipeline: 1", false)] {
        let place = Place::with(&format!(
            "target: spawn:memcached\nkeys: 20\nphases: [ save: {{ keys: all, {load} }} ]"
        ));
        place.must_end(0, RUN);
        assert_eq!(
            place
                .text("out/report.html")
                .contains("replies to a pipeline"),
            is_said,
            "{load}"
        );
    }
}

#[test]
fn repetitions_share_their_pauses_but_never_the_time_of_a_load() {
    if program_or_skip("redis-server", "staggered repetitions").is_none() {
        return;
    }
    // A step must fit into the pause twice, also on a very busy machine.
    let place = Place::with(
        "target: spawn:redis-server\nkeys: 20\nsettle: 15s\nrepeat: 3\nphases: [ save: { keys: 0..10 }, read: { keys: all } ]",
    );
    let ending = place.must_end(0, RUN);
    assert_eq!(phases_with(&place, "staggered"), 2);
    let mut loads = Vec::new();
    for (began_s, phases) in repetitions(&place) {
        let [save, read] = [0, 1].map(|index| {
            let start_s = began_s + phases[index]["started_s"].as_f64().unwrap();
            (
                start_s,
                start_s + phases[index]["elapsed_s"].as_f64().unwrap(),
            )
        });
        assert!(read.0 - save.1 >= 15.0, "{save:?} {read:?}");
        assert_eq!([&phases[1]["hits"], &phases[1]["misses"]], [10, 10]);
        loads.extend([save, read]);
    }
    loads.sort_by(|a, b| a.0.total_cmp(&b.0));
    assert!(
        loads.windows(2).all(|pair| pair[0].1 <= pair[1].0),
        "{loads:?}"
    );
    let told = ending
        .stderr
        .lines()
        .filter(|line| line.contains(" of 3: save ") && line.contains("; read "));
    assert_eq!(told.count(), 3, "{}", ending.stderr);
}

#[test]
fn servers_that_work_during_a_pause_have_it_for_themselves() {
    for (top, save, time) in [
        ("policy: allkeys-lfu", "", "up to 3s"),
        ("", "ttl: 1h", "about 3s"),
        ("compare: { appendonly: [yes] }", "", "about 3s"),
    ] {
        let place = Place::with(&format!(
            "target: spawn:redis-server\nkeys: 20\nsettle: 1s\nrepeat: 3\n{top}\nphases: [ save: {{ keys: all, {save} }}, read: {{ keys: all }} ]"
        ));
        let told = place.must_end(0, "check workload.yaml").stdout;
        assert!(told.contains(time), "{told}");
    }
}

#[test]
fn a_command_with_millions_of_words_is_read() {
    let (place, start) = (Place::with(""), "1700000000.000000 [0 127.0.0.1:5]");
    let log = format!(
        "{start} \"GET\" \"a\"\n{start} \"RPUSH\"{}\n",
        " \"\"".repeat(1 << 21)
    );
    fs::write(place.folder().join("long.log"), log).unwrap();
    let told = place.must_end(0, "check long.log").stdout;
    assert!(told.contains("3 requests"), "{told}");
}
