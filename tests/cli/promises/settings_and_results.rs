//! Stored files keep the settings and results of a run, and none of its passwords.

use cachebench_model::plan::Experiment;
use std::fs;
use std::path::Path;

use cachebench_files::write::write_recording;
use cachebench_loadgen::StopFlag;
use cachebench_model::recording::merge::add_recording;
use cachebench_model::recording::records::Recording;
use cachebench_runner as runner;
use cachebench_runner::NoObserver;
use cachebench_stored::read;
use cachebench_verdicts::gate::comparable::plan_differences;
use cachebench_workload::{Changes, load, parse};
use serde_json::Value;

use super::of_release;
use crate::common::{Kind, Server};
use crate::tool::Place;

fn json(file: &Path) -> Value {
    serde_json::from_slice(&fs::read(file).expect("a file")).expect("JSON")
}

fn run(plan: &Experiment) -> Recording {
    runner::run(
        plan,
        &Default::default(),
        Vec::new(),
        &mut NoObserver,
        &StopFlag::new(),
    )
    .expect("a run")
}

#[test]
fn the_reads_of_all_key_spaces_add_up_to_those_of_the_phase() {
    let plan = parse(
        "keys: { a: { count: 10 }, b: { count: 30 } }\nphases: [ save: { keys: a }, read: {} ]",
    )
    .unwrap();
    let recording = run(&plan);
    let read = &recording.variants[0].repetitions[0].phases[1];
    let entries = read.reads_by_space.values();
    assert_eq!(
        entries.fold((0, 0), |sum, one| (sum.0 + one.hits, sum.1 + one.misses)),
        (10, 30)
    );
    assert!(serde_json::to_value(read).unwrap()["bytes"]["sent"].as_u64() > Some(40));
}

#[test]
fn compared_servers_get_their_passwords_although_no_file_has_them() {
    let secrets = ["first-secret", "second-secret"];
    let servers = secrets.map(|secret| {
        let server = Server::start(Kind::Cachebench, &[]).unwrap();
        server.ask::<()>(&format!("CONFIG SET requirepass {secret}"));
        server
    });
    let [first, second] = [0, 1].map(|index| {
        format!(
            "redis://:{}@127.0.0.1:{}",
            secrets[index], servers[index].port
        )
    });
    let yaml = format!(
        "keys: {{ count: 5 }}\ncompare: {{ target: ['{first}', '{second}'] }}\nrepeat: 1\nphases: [ save: {{}} ]"
    );
    let recording = run(&parse(&yaml).unwrap());
    assert!(
        recording
            .variants
            .iter()
            .map(|one| one.repetitions[0].phases[0].operations)
            .eq([5, 5])
    );
    let folder = tempfile::tempdir().unwrap();
    let text = fs::read_to_string(write_recording(&recording, folder.path()).unwrap()).unwrap();
    assert!(!text.contains("-secret"));
}

#[test]
fn names_of_files_and_columns_are_taken_as_they_are() {
    let folder = tempfile::tempdir().unwrap();
    let inner = folder.path().join("Q3 + Q4");
    fs::create_dir(&inner).unwrap();
    for (name, text) in [
        ("1.log", "1700000000.1 [0 127.0.0.1:5001] \"GET\" \"a\"\n"),
        ("2.log", "1700000000.2 [0 127.0.0.1:5002] \"GET\" \"b\"\n"),
        ("t.csv", "time (in days),key\n1,a\n2,a\n3,a\n"),
    ] {
        fs::write(inner.join(name), text).unwrap();
    }
    let yaml = "phases:
  - replay: { file: [1.log, 2.log], format: monitor, on_miss: nothing }
  - replay: { file: t.csv, format: csv, columns: { key: key, time: time (in days) }, time_unit: ms, on_miss: nothing }";
    let plan = load(
        inner.join("w.yaml").to_str().unwrap(),
        yaml,
        &Changes::default(),
    )
    .unwrap();
    let stored: Experiment = serde_json::from_str(&serde_json::to_string(&plan).unwrap()).unwrap();
    assert_eq!(stored, plan);
    assert!(
        run(&stored).variants[0].repetitions[0]
            .phases
            .iter()
            .map(|one| one.misses)
            .eq([2, 3])
    );
}

#[test]
fn workloads_that_differ_in_a_cycle_cannot_be_compared() {
    let [a, b] = [10, 20].map(|last| {
        let cycle = format!("{{ steps: [ {{ get: 1 }} ], separate: [ {{ operations: [get], keys: 0..{last} }} ] }}");
        parse(&format!("keys: {{ count: 20 }}\nphases: [ mix: {{ operations: {{ get: 1 }}, count: 9, cycle: {cycle} }} ]")).unwrap()
    });
    let found = plan_differences(&a, &b);
    assert!(
        found
            .iter()
            .map(|one| (one.aspect.name(), one.what.as_str()))
            .eq([("workload", "phases")]),
        "{found:?}"
    );
}

#[test]
fn merged_recordings_have_the_mean_and_the_longest_lag_of_the_replicas() {
    let with_lag = |mean: u64, longest: u64| {
        let mut recording = json(&of_release("5480c5a", "recordings/replicas.json"));
        *recording.pointer_mut(LAG).unwrap() =
            serde_json::json!({ "hits": mean, "misses": longest });
        read::parse(recording.to_string().as_bytes(), Path::new("")).unwrap()
    };
    const LAG: &str =
        "/cells/0/repetitions/0/phases/0/reads_by_space/(replica lag in microseconds)";
    let mut whole = with_lag(100, 900);
    add_recording(&mut whole, &with_lag(200, 500)).unwrap();
    add_recording(&mut whole, &with_lag(600, 700)).unwrap();
    let lag = whole.variants[0].repetitions[0].phases[0]
        .replica_lag
        .unwrap();
    assert_eq!([lag.mean.as_micros(), lag.longest.as_micros()], [300, 900]);
}

#[test]
fn a_simulation_of_compared_servers_stores_nothing_about_their_passwords() {
    let place = Place::with(
        "keys: { count: 20 }\nphases: [ save: {}, read: {} ]\ncompare: { target: ['redis://:S3cretPw@127.0.0.1:1', embedded] }",
    );
    place.must_end(0, "simulate workload.yaml --capacity 10 --out out");
    let text = place.text("out/recording.json");
    assert!(text.contains("127.0.0.1") && !text.contains("S3cretPw"));
}

#[test]
fn a_column_with_a_unit_in_its_name_is_that_of_an_earlier_release() {
    let plan = parse("phases: [ replay: { file: t.csv, format: csv, columns: { key: key, time: time (in days) } } ]").unwrap();
    let earlier = parse("phases: [ replay: { file: t.csv, format: csv, columns: { key: key, time: time }, time_unit: days } ]").unwrap();
    assert_eq!(plan_differences(&earlier, &plan), []);
}
