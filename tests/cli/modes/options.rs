//! An option that could change a figure is applied or refused. Any other option without effect gets a warning.

use std::fs;

use crate::tool::Place;

const WORKLOAD: &str =
    "target: embedded\nkeys: { count: 9 }\nphases: [ save, read: { rate: 1k/s } ]\n";

#[test]
fn a_value_that_no_variant_would_get_is_refused() {
    let place = Place::with(WORKLOAD);
    fs::write(place.folder().join("trace.csv"), "key,size\na,9\n").unwrap();
    let cases = "\
check workload.yaml --target embedded --set target=embedded-cluster | names another server
check workload.yaml --target embedded --set target.embedded.replicas=1 | takes no `replicas`
check workload.yaml --target spawn:memcached --set target.embedded.hz=20 | no such option
check workload.yaml --target spawn:redis-server --memory-like redis-7.4 | counts its own memory
check workload.yaml --trace-format ids | --trace-format is for a trace
simulate workload.yaml --maxmemory 9mb --set keys=5 --set valeus=1kb | `valeus`
simulate trace.csv --capacity 1 --set nothing=1 | `nothing`
simulate trace.csv --capacity 1 --keys 5 | has its own keys
simulate trace.csv --capacity 1 --values 5kb | has the sizes of its values
simulate --keys 9 --set target.embedded.maxmemory-samples=banana | maxmemory-samples";
    for case in cases.lines() {
        let (line, reason) = case.split_once(" | ").unwrap();
        place.must_end(2, line).must_be(2, &[reason]);
    }
}

#[test]
fn one_side_of_an_ab_test_cannot_fix_a_compared_setting() {
    let place = Place::with(&format!(
        "{WORKLOAD}compare: {{ maxmemory-samples: [10, 5] }}"
    ));
    for option in ["--baseline-set", "--candidate-set"] {
        let set = format!("{option} target.embedded.maxmemory-samples");
        let line = format!("gate workload.yaml --baseline embedded --candidate embedded {set}=1");
        place
            .must_end(2, &line)
            .must_be(2, &[option, "same variants"]);
    }
}

#[test]
fn a_value_that_compare_leaves_is_taken() {
    let place = Place::with(&format!(
        "{WORKLOAD}compare: {{ rate: [1k/s], values: [50b], hz: [10, 20] }}"
    ));
    for options in [
        "--set keys.count=9",
        "--set values.verify=true",
        "--set phases.*.rate=5k/s",
        "--set compare.hz=[30]",
        "--set compare.hz= --set target.embedded.hz=30",
    ] {
        place.must_end(0, &format!("check workload.yaml {options}"));
    }
}

#[test]
fn an_option_for_another_kind_of_input_is_named_in_a_warning() {
    let place = Place::with(WORKLOAD);
    fs::write(place.folder().join("trace.txt"), "1\n2\n1\n").unwrap();
    fs::copy(
        "tests/fixtures/22f2b95/server/dump.rdb",
        place.folder().join("dump.rdb"),
    )
    .unwrap();
    for (line, option) in [
        ("run workload.yaml", "--wait 1s"),
        ("run workload.yaml", "--key-prefix team:"),
        (
            "simulate workload.yaml --capacity 5",
            "--memory-like redis-7.0",
        ),
        ("capture dump.rdb", "--for 1s"),
        ("capture dump.rdb", "--monitor"),
        ("record --listen ./socket --for 1s", "--password-env PATH"),
    ] {
        let ending = place.must_end(0, &format!("{line} {option}"));
        ending.must_be(0, &[option.split(' ').next().unwrap(), "is ignored"]);
    }
    place.must_end(
        0,
        "simulate trace.txt --trace-format ids --seed 7 --capacity 1 --out out",
    );
    assert_eq!(place.recording().first_plan().seed, 7);
}
