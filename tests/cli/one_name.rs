//! Short forms, hints for guessed keys, and options that mean the same for every input.

use redis::Commands as _;

use crate::common::{Kind, Server};
use crate::tool::Place;

const SHORT: &str = "keys: 50\nvalues: 2kb\nphases: [save, read: { keys: { zipfian: 0.8 } }]\n";
const LONG: &str = "keys: { count: 50 }\nvalues: { fixed: 2kb }\nphases: [save, read: { keys: { zipfian: { exponent: 0.8 } } }]\n";

fn checked(workload: &str, options: &str) -> String {
    Place::with(workload)
        .must_end(0, format!("check workload.yaml {options}").trim())
        .stdout
}

#[test]
fn short_forms_and_options_stand_for_the_long_forms() {
    let one = "capacity: { bytes: 20mb }\ntarget: { embedded: { maxmemory-policy: allkeys-lfu } }";
    let several =
        "capacity: { keys: 30 }\ncompare: { maxmemory-policy: [allkeys-lru, allkeys-s3fifo] }";
    for (short, options, long) in [
        ("capacity: 20mb\npolicy: lfu", "", one),
        (
            "capacity: 1mb\ntarget: { embedded: { policy: lfu } }",
            "--set capacity.bytes=20mb --set keys.count=50",
            one,
        ),
        (
            "capacity: 9\ntarget: { embedded: { policy: lru } }",
            "--capacity 20mb --policy allkeys-lfu",
            one,
        ),
        (
            "capacity: 30\ncompare: { policy: [allkeys-lru, s3-fifo] }",
            "",
            several,
        ),
        (
            "compare: { policy: [lfu] }",
            "--capacity 30 --policy allkeys-lru,s3fifo",
            several,
        ),
    ] {
        assert_eq!(
            checked(&format!("{SHORT}{short}"), options),
            checked(&format!("{LONG}{long}"), ""),
            "{short}"
        );
    }
    Place::with(SHORT)
        .must_end(2, "check workload.yaml --policy lur")
        .must_be(2, &["--policy: unknown"]);
}

#[test]
fn one_policy_replaces_those_that_are_compared() {
    let rest =
        "compare: { policy: [lru, lfu] }\nexpect: [lru: hit_ratio == 0%, lfu: hit_ratio == 100%]";
    let place = Place::with(&format!("{SHORT}{rest}"));
    place.must_end(0, "run workload.yaml --policy lfu --capacity 5mb --out out");
    assert_eq!(place.recording().variants[0].label, "allkeys-lfu");
    assert!(
        place
            .text("out/report.html")
            .contains("leaves this variant out")
    );
}

#[test]
fn usual_guesses_get_the_right_key() {
    let place = Place::with(
        "keys: 5\nvalue_size: 1kb\nmaxmemory: 1mb\nduration: 1s\nphases: [read: { requests: 5 }]",
    );
    let hints = [
        "mean `values`",
        "mean `capacity`",
        "`for` in a phase",
        "mean `count`",
    ];
    place.must_end(2, "check workload.yaml").must_be(2, &hints);
}

#[test]
fn each_key_space_has_its_own_ttl() {
    let keys = "name: t\nclean_up: never\nkeys: { a: { count: 1, ttl: 10h }, b: { count: 1 }, c: { count: 2, ttl: 30h } }";
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    Place::with(&format!("{keys}\nphases: [save]"))
        .must_end(0, &format!("run workload.yaml --target {}", server.url()));
    let seconds: [i64; 3] = ["a", "b", "c"].map(|name| {
        server
            .connect()
            .ttl(format!("cachebench:t:{name}:0"))
            .unwrap()
    });
    assert_eq!(seconds.map(|left| (left + 3599) / 3600), [10, 0, 30]);
    let place = Place::with(&format!(
        "{keys}\nphases: [save, pause: 11h, read]\nexpect: [hit_ratio == 75%]"
    ));
    place.must_end(0, "run workload.yaml");
    place.must_end(0, "simulate workload.yaml");
    Place::with(&format!("{keys}\nphases: [read]"))
        .must_end(2, "check workload.yaml")
        .must_be(2, &["`ttl` has no effect"]);
}

#[test]
fn a_metric_needs_no_phase_if_only_one_has_it() {
    let place = Place::with(SHORT);
    place.must_end(0, "run workload.yaml --out all/a");
    place.must_end(0, "trend all --metric hit_ratio");
    place
        .must_end(2, "trend all --metric p99")
        .must_be(2, &["read.p99"]);
}

#[test]
fn a_simulation_says_which_lru_it_means() {
    let place = Place::with(SHORT);
    place.must_end(
        0,
        "simulate workload.yaml --policy lru,lfu --capacity 20 --out out",
    );
    assert!(place.text("out/report.html").contains("allkeys-lru-exact"));
}

#[test]
fn modes_without_rising_sizes_refuse_them() {
    let place = Place::with(&SHORT.replace("2kb", "{ uniform: { max: 2kb }, rising_over: all }"));
    for line in ["simulate workload.yaml", "plan workload.yaml --traffic 2x"] {
        place
            .must_end(2, line)
            .must_be(2, &["`rising_over` cannot"]);
    }
}
