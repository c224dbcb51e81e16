//! `cachebench tune` for each kind of source. Its advice is checked with `simulate`, which sends the requests one by one.
use std::fmt::Write as _;

use serde_json::Value;

use crate::tool::Place;

const LOGINS: &str = "{ name: 'session:{i}', count: 20k, values: 500b, ttl: 30m }";
const READ_LOGINS: &str =
    "read: { name: logins, keys: session, order: uniform, on_miss: set, rate: 20/s, for: 2h }";

fn output(place: &Place, line: &str) -> Value {
    let ending = place.must_end(0, &format!("{line} --output-format json"));
    serde_json::from_str(&ending.stdout).unwrap()
}

fn shop(capacity: &str) -> Place {
    Place::with(&format!(
        "keys: {{ session: {LOGINS}, page: {{ name: 'page:{{i}}', count: 20k, values: 5kb, ttl: 1h }} }}
capacity: {capacity}
phases:
  - parallel:
      - {READ_LOGINS}
      - read: {{ name: pages, keys: page, order: {{ zipfian: 0.9 }}, on_miss: set, rate: 30/s, for: 2h }}"
    ))
}

#[test]
fn the_second_server_of_a_split_has_room_for_all_logins_from_its_start() {
    let result = output(&shop("32mb"), "tune workload.yaml --keep session");
    assert_eq!(result["losses"][0]["pattern"], "session:*");
    let remedy = &result["recommended"];
    assert_eq!(
        (&remedy["kind"], &remedy["keeps"]),
        (&"split".into(), &true.into())
    );
    // A key with a read every 1,000 s and a TTL of 1,800 s is missing for 1 of 2.8 reads.
    let misses = remedy["misses_per_second"]["session:*"].as_f64().unwrap();
    assert!((misses - 20.0 / 2.8).abs() < 0.3, "{misses}");

    let bytes: u64 = remedy["servers"][0]["directives"]["maxmemory"]
        .as_str()
        .unwrap()
        .parse()
        .unwrap();
    let refused = |bytes: u64| {
        let alone = Place::with(&format!(
            "keys: {{ session: {LOGINS} }}\ncapacity: {bytes}b\npolicy: noeviction\nphases: [ {READ_LOGINS} ]"
        ));
        let result = output(&alone, "simulate workload.yaml");
        let (_, metrics) = result["metrics"]
            .as_object()
            .unwrap()
            .iter()
            .next()
            .unwrap();
        metrics["logins.errors"].as_f64().unwrap() > 0.0
    };
    assert_eq!([refused(bytes), refused(bytes / 4 * 3)], [false, true]);
}

#[test]
fn an_ample_server_stays_as_it_is() {
    let result = output(&shop("1gb"), "tune workload.yaml --keep session");
    assert_eq!(
        result["answer"],
        "No keys are evicted before their TTL. Change nothing."
    );
    assert_eq!(result["recommended"], result["today"]);
}

/// Every second read is for one of 500 keys in turn, and the others are for keys that never come again. About 800 keys fit, so LRU
/// has always evicted the former just before their turn, whereas LFU can keep them.
#[test]
fn a_trace_gets_the_policy_that_keeps_its_lasting_keys() {
    let place = Place::with("");
    let mut table = "time,key,size\n".to_owned();
    for number in 0..20_000 {
        let second = number / 10;
        writeln!(
            table,
            "{second},menu:{},4000\n{second},search:{number},4000",
            number % 500
        )
        .unwrap();
    }
    std::fs::write(place.folder().join("app.csv"), table).unwrap();
    let result = output(&place, "tune app.csv --maxmemory 4200kb");
    let remedy = &result["recommended"];
    assert_eq!(
        remedy["servers"][0]["directives"]["maxmemory-policy"],
        "allkeys-lfu"
    );
    let misses =
        [&result["today"], remedy].map(|remedy| remedy["misses_per_second"]["*"].as_f64().unwrap());
    assert!(
        misses[0] > 15.0 && (10.0..11.0).contains(&misses[1]),
        "{misses:?}"
    );

    let ending = place.must_end(2, "tune app.csv");
    assert!(
        ending.stderr.contains("--maxmemory 1gb"),
        "{}",
        ending.stderr
    );
}
