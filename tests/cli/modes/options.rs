//! An option that has no effect gets a warning. It is an error where the verdict would be false.

use std::fs;

use crate::tool::Place;

const WORKLOAD: &str =
    "target: embedded\nkeys: { count: 9 }\nphases: [ save, read: { rate: 1k/s } ]\n";

#[test]
fn a_value_that_no_variant_gets_is_named_in_a_warning() {
    let cases = "\
compare: { maxmemory-samples: [10, 5] } | --set target.embedded.maxmemory-samples=1 | own `maxmemory-samples`
compare: { clients: [1, 2] } | --set phases.read.clients=3 | own `clients`
compare: { rate: [1k/s, 2k/s] } | --set phases.read.rate=3k/s | own `rate`
compare: { values: [1b, 2b] } | --set values.fixed=3b | own `values`
compare: { capacity: [2mb, 3mb] } | --set capacity.bytes=4mb | own `capacity`
compare: { cache: [local, near] } | --set application.cache=global | own `cache`
compare: { target: [embedded, embedded-cluster] } | --set target=embedded | own `target`
 | --clients 2 --set phases.read.clients=3 | --clients replaces
 | --pipeline 2 --set phases.read.pipeline=3 | --pipeline replaces
 | --policy lru --set policy=lfu | --policy replaces
 | --seed 2 --set seed=3 | --seed replaces
 | --target embedded --set target=embedded-cluster | server on the command line
 | --target embedded --set target.embedded.replicas=1 | takes no `replicas`
 | --target spawn:memcached --set target.embedded.hz=20 | no such option";
    for case in cases.lines() {
        let case: Vec<_> = case.split(" | ").collect();
        let place = Place::with(&format!("{WORKLOAD}{}", case[0]));
        let ending = place.must_end(0, &format!("check workload.yaml {}", case[1]));
        ending.must_be(0, &["warning: --set", case[2]]);
    }
}

#[test]
fn a_value_for_one_side_of_an_ab_test_is_refused_under_its_own_name() {
    let place = Place::with(&format!(
        "{WORKLOAD}compare: {{ maxmemory-samples: [10, 5] }}"
    ));
    for option in ["--baseline-set", "--candidate-set"] {
        let set = format!("{option} target.embedded.maxmemory-samples");
        let line = format!("gate workload.yaml --baseline embedded --candidate embedded {set}=1");
        place.must_end(2, &line).must_be(2, &[&set, "no effect"]);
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
    let longer = WORKLOAD.replace("rate:", "count: 1k, rate:");
    fs::write(place.folder().join("longer.yaml"), longer).unwrap();
    fs::write(
        place.folder().join("nodes.csv"),
        "name,memory,price,requests\nsmall,1gb,50,9000\n",
    )
    .unwrap();
    fs::copy(
        "tests/fixtures/22f2b95/server/dump.rdb",
        place.folder().join("dump.rdb"),
    )
    .unwrap();
    for (line, option) in [
        ("run workload.yaml", "--wait 1s"),
        ("run workload.yaml", "--key-prefix team:"),
        ("run workload.yaml", "--trace-format ids"),
        ("simulate trace.txt --capacity 1", "--set nothing=1"),
        (
            "simulate workload.yaml --capacity 5",
            "--memory-like redis-7.0",
        ),
        (
            "simulate workload.yaml --capacity 5",
            "--set capacity.keys=6",
        ),
        (
            "plan longer.yaml --traffic 2x --nodes nodes.csv",
            "--node-rate 1k/s",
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
    assert_eq!(place.recording().plan.seed, 7);
}
