//! What seeds and releases excuse in a comparison with a stored baseline, and what they do not.

use serde_json::Value;

use super::{Proxy, equal, failed, gate, loses};
use crate::tool::Place;

const ZIPFIAN: &str = "
target: { embedded: { memory-like: none, maxmemory-policy: allkeys-lru, nominal_rate: 50/s } }
keys: { count: 2k }
capacity: { bytes: 60kb }
phases: [ mix: { operations: get, keys: zipfian, on_miss: set, count: 3k, pipeline: 16 } ]
";

fn change_baseline(place: &Place, change: impl FnOnce(&mut Value)) {
    let mut baseline = place.json("base/recording.json");
    change(&mut baseline);
    std::fs::write(place.folder().join("changed.json"), baseline.to_string()).unwrap();
}

/// Turns misses of the baseline's first repetition into hits.
fn with_more_hits(place: &Place, more: u64) {
    change_baseline(place, |all| {
        let phase = &mut all["cells"][0]["repetitions"][0]["phases"][0];
        phase["hits"] = (phase["hits"].as_u64().unwrap() + more).into();
        phase["misses"] = (phase["misses"].as_u64().unwrap() - more).into();
    });
}

/// The hits among 3,000 independent reads scatter by about 27.
#[test]
fn a_change_within_the_scatter_between_seeds_is_no_regression() {
    let place = Place::with_baseline(ZIPFIAN, "");
    for (more, expected) in [(5, ""), (100, "mix.hit_ratio")] {
        with_more_hits(&place, more);
        assert_eq!(
            failed(&place, "workload.yaml --baseline changed.json --out new"),
            expected
        );
    }
}

#[test]
fn a_workload_with_several_clients_is_compared_without_a_tolerance() {
    let place = Place::with_baseline(&ZIPFIAN.replace("pipeline: 16", "clients: 4"), "");
    let verdict = |options: &str| {
        let line = format!("workload.yaml --baseline base --out new{options}");
        failed(&place, &line)
    };
    assert_eq!(verdict(""), "");
    assert!(verdict(" --capacity 40kb").contains("mix.hit_ratio"));
}

#[test]
fn a_failed_check_of_a_reply_fails_the_gate_unless_an_objective_allows_it() {
    let place = Place::with(
        "keys: 1\nphases: [ mix: { operations: { limit: { send: 'INCR {key}', check: '<= 10' } }, count: 100 } ]",
    );
    let with = |objective: &str| failed(&place, &format!("workload.yaml --objective {objective}"));
    assert_eq!(with("errors==0"), "mix.failed_checks");
    assert_eq!(with("mix.limit.failed_checks<=90"), "");
    assert_eq!(with("checks>=10%"), "");
}

#[test]
fn the_order_of_a_list_changes_no_result() {
    let place = Place::with(
        "keys: 2000\nvalues: 1kb\nphases: [ read: { keys: zipfian, on_miss: set, count: 2000, pipeline: 16 } ]",
    );
    place.must_end(
        0,
        "run workload.yaml --capacity 1100kb,1200kb --quiet --out base",
    );
    let result = gate(
        &place,
        "workload.yaml --capacity 1200kb,1100kb --baseline base --out new",
    );
    let rows = result["exact"].as_array().unwrap();
    assert!(rows.len() >= 6);
    for row in rows {
        assert_eq!(row["baseline"], row["candidate"], "{row}");
    }
}

#[test]
fn the_mean_of_the_repetitions_is_judged() {
    let place = Place::with_baseline(&format!("{ZIPFIAN}repeat: 4"), "");
    with_more_hits(&place, 60);
    let result = gate(
        &place,
        "base --baseline changed.json --tolerance hit_ratio=0.01",
    );
    let row = &result["exact"][0];
    assert!(
        (row["worse_by"].as_f64().unwrap() - 0.005).abs() < 1e-9,
        "{row}"
    );
    assert_eq!(
        (&row["tolerance"], &result["verdict"]),
        (&0.01.into(), &"passed".into())
    );
}

/// Writes a baseline of another release, in which the same workload had `more` hits.
fn of_other_release(place: &Place, behaviour: u32, more: i64) {
    change_baseline(place, |all| {
        all["behaviour"] = behaviour.into();
        let phase = &mut all["cells"][0]["repetitions"][0]["phases"][0];
        phase["hits"] = (phase["hits"].as_i64().unwrap() + more).into();
        phase["misses"] = (phase["misses"].as_i64().unwrap() - more).into();
    });
}

fn verdict_and_repetition(place: &Place, subject: &str) -> (String, bool) {
    let result = gate(place, &format!("{subject} --baseline changed.json"));
    let is_measured_again = result["other_release"]
        .to_string()
        .contains("was run again");
    (
        result["verdict"].as_str().unwrap().to_owned(),
        is_measured_again,
    )
}

#[test]
fn a_baseline_of_an_earlier_release_is_measured_again() {
    let place = Place::with_baseline(ZIPFIAN, "");
    let smaller = "workload.yaml --out new --set capacity.bytes=40kb --tolerance evicted_keys=9999";
    for (behaviour, more, subject, verdict, is_measured_again) in [
        (8, 0, "workload.yaml --out new", "passed", false),
        (8, 200, "workload.yaml --out new", "passed", true),
        (8, 200, "base", "passed", true),
        (8, 200, smaller, "failed", true),
        // This release has gained more hits than the smaller cache loses.
        (8, -900, smaller, "failed", true),
        // This release cannot give the results of a later one.
        (1000, 200, "base", "cannot_tell", false),
    ] {
        of_other_release(&place, behaviour, more);
        assert_eq!(
            verdict_and_repetition(&place, subject),
            (verdict.to_owned(), is_measured_again),
            "{more} {subject}"
        );
    }
}

#[test]
fn a_simulation_of_an_earlier_release_is_simulated_again() {
    let place = Place::with(ZIPFIAN);
    let simulate = "simulate workload.yaml --policy allkeys-lfu,slru";
    place.must_end(0, &format!("{simulate} --out base"));
    place.must_end(
        0,
        &format!("{simulate} --set capacity.bytes=40kb --out smaller"),
    );
    of_other_release(&place, 8, 200);
    assert_eq!(
        verdict_and_repetition(&place, "base"),
        ("passed".to_owned(), true)
    );
    assert_eq!(
        verdict_and_repetition(&place, "smaller"),
        ("failed".to_owned(), true)
    );
}

/// Stored results can come from a fork's pull request.
#[test]
fn a_baseline_is_not_run_again_with_a_directive_that_the_workload_lacks() {
    let place = Place::with_baseline(ZIPFIAN, "");
    change_baseline(&place, |all| {
        all["behaviour"] = 8.into();
        let directive = serde_json::json!({ "name": "pidfile", "value": "written.pid" });
        all["plan"]["cells"][0]["plan"]["directives"]
            .as_array_mut()
            .unwrap()
            .push(directive);
    });
    let notes =
        gate(&place, "workload.yaml --baseline changed.json --out new")["notes"].to_string();
    assert!(notes.contains("not trusted with `pidfile`"), "{notes}");
}

#[test]
fn a_gate_lists_what_it_has_not_compared() {
    let place = Place::with_baseline(&ZIPFIAN.replace("nominal_rate: 50/s", "clock: real"), "");
    let result = gate(&place, "base --baseline base");
    assert_eq!(result["not_compared"][0]["reason"], "varies");
    let notes = result["notes"].to_string();
    assert!(
        notes.contains("Not compared: `server.evicted_keys` (varies"),
        "{notes}"
    );
    let compared = result["exact"]
        .as_array()
        .unwrap()
        .iter()
        .map(|row| &row["figure"]);
    let groups = result["not_compared"].as_array().unwrap().iter();
    let listed: Vec<&Value> = groups
        .flat_map(|group| group["figures"].as_array().unwrap())
        .chain(compared)
        .collect();
    let report: Value =
        serde_json::from_str(&place.must_end(0, "report base --output-format json").stdout)
            .unwrap();
    for (name, value) in report["metrics"]["run"].as_object().unwrap() {
        assert!(
            value.is_null() || listed.contains(&&name.as_str().into()),
            "{name}"
        );
    }
}

/// Earlier releases left out some commands of a log, but none of this one.
#[test]
fn an_earlier_release_excuses_no_more_than_it_can_explain() {
    let proxy = Proxy::start();
    let place = Place::with(
        "phases: [ replay: { file: app.log, format: monitor, on_miss: nothing, speed: as_fast_as_possible } ]",
    );
    let writes = (1..10).map(|key| format!(r#""SET" "session:{key}" "x""#));
    let log: String = writes
        .chain([r#""GET" "session:1""#.to_owned()])
        .map(|command| format!("1700000000.000000 [0 127.0.0.1:5000] {command}\n"))
        .collect();
    std::fs::write(place.folder().join("app.log"), log).unwrap();
    place.must_end(
        0,
        &format!("run workload.yaml --quiet --out base {}", proxy.with(equal)),
    );
    change_baseline(&place, |all| all["behaviour"] = 3.into());
    let options = format!(
        "workload.yaml --baseline changed.json --tolerance hit_ratio=1% --out new {}",
        proxy.with(loses)
    );
    assert_eq!(failed(&place, &options), "replay.hit_ratio");
}

#[test]
fn another_workload_is_described_in_words() {
    let place = Place::with_baseline(ZIPFIAN, "");
    for (set, words) in [
        (
            "phases.mix.count=4k",
            "(mix: 3,000 requests in the baseline, mix: 4,000 requests now)",
        ),
        (
            "timeouts.request=3s",
            "(request 10s in the baseline, request 3s now)",
        ),
    ] {
        place
            .must_end(
                2,
                &format!("gate workload.yaml --baseline base --set {set}"),
            )
            .must_be(2, &[words]);
    }
}

#[test]
fn the_scatter_hides_no_change_beyond_a_tolerance_that_all_seeds_show() {
    let place = Place::with_baseline(&format!("{ZIPFIAN}repeat: 4"), "");
    change_baseline(&place, |all| {
        for one in all["cells"][0]["repetitions"].as_array_mut().unwrap() {
            let misses = &mut one["phases"][0]["misses"];
            *misses = (misses.as_u64().unwrap() - 6).into();
        }
    });
    assert_eq!(failed(&place, "base --baseline changed.json"), "");
    assert_eq!(
        failed(
            &place,
            "base --baseline changed.json --tolerance hit_ratio=0.01%"
        ),
        "mix.hit_ratio"
    );
}

#[test]
fn the_same_file_of_values_is_the_same_workload() {
    let place =
        Place::with("keys: { count: 4 }\nvalues: { file: values.txt }\nphases: [ save, read ]");
    std::fs::write(place.folder().join("values.txt"), "one\nthree\n").unwrap();
    place.must_end(0, "run workload.yaml --quiet --out base");
    assert_eq!(
        failed(&place, "workload.yaml --baseline base --out new"),
        ""
    );
}

#[test]
fn another_ttl_of_a_key_space_is_judged() {
    let place = Place::with_baseline(
        "keys: { pages: { count: 5, rate: 200/s, ttl: 1h } }\nphases: [ traffic: { for: 1s } ]",
        "",
    );
    let result = gate(
        &place,
        "workload.yaml --baseline base --set keys.pages.ttl=2h --tolerance hit_ratio=100% --out new",
    );
    assert_eq!(result["settings"][0]["what"], "ttl of pages");
}
