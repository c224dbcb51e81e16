//! Tests `--ttl` and the default of `on_miss` on logs and tables, in every subcommand that replays or models them.

use std::fmt::Write as _;
use std::fs;

use serde_json::Value;

use crate::tool::Place;

const SECONDS: u64 = 200;

/// Returns a folder with `app.log` and `app.csv`. Both read `page:1`, `cart:1` and `user:1` every 2 s, and store each for an hour after
/// its first miss. The log stores the cart as a hash, and the user without a TTL.
fn place(workload: &str) -> Place {
    let mut log = String::new();
    let mut table = "time,key,op,size,ttl\n".to_owned();
    for second in (0..SECONDS).step_by(2) {
        for (key, read, refill) in [
            ("page:1", "GET KEY", "SETEX KEY 3600 v"),
            ("cart:1", "HGETALL KEY", "HSET KEY f v;EXPIRE KEY 3600"),
            ("user:1", "GET KEY", "SET KEY v"),
        ] {
            let time = 1_790_000_000 + second;
            let refill = if second == 0 { refill } else { "" };
            for command in [read].into_iter().chain(refill.split_terminator(';')) {
                let words = command.replace("KEY", key).replace(' ', "\" \"");
                writeln!(log, "{time}.000000 [0 127.0.0.1:1] \"{words}\"").unwrap();
            }
            writeln!(table, "{time},{key},get,1,0").unwrap();
            if second == 0 {
                writeln!(table, "{time},{key},set,1,3600").unwrap();
            }
        }
    }
    let place = Place::with(workload);
    fs::write(place.folder().join("app.log"), log).unwrap();
    fs::write(place.folder().join("app.csv"), table).unwrap();
    place
}

fn misses(place: &Place, line: &str) -> Vec<u64> {
    place.must_end(0, &format!("{line} --capacity 64mb --out out"));
    let variants = place.recording().variants.into_iter();
    variants
        .map(|variant| variant.repetitions[0].phases[0].misses)
        .collect()
}

/// With a TTL of 9 s, a key misses every 10 s, and with 19 s every 20 s.
#[test]
fn a_key_misses_once_in_each_of_its_new_ttls() {
    let place = place("");
    let each = SECONDS / 10;
    for subcommand in ["simulate", "run"] {
        for (options, expected) in [
            ("app.log", &[3][..]),
            ("app.log --ttl 9s", &[3 * each]),
            ("app.log --ttl 9s --ttl cart:*=none", &[2 * each + 1]),
            ("app.log --ttl cart:*=9s,19s", &[each + 2, each / 2 + 2]),
            ("app.csv --ttl 9s --on-miss learn", &[3 * each]),
            ("app.csv --ttl page:*=9s --on-miss set", &[each + 2]),
        ] {
            let line = format!("{subcommand} {options}");
            assert_eq!(misses(&place, &line), expected, "{line}");
        }
        let line = format!("{subcommand} app.log --ttl pgae:*=9s --out out");
        place.must_end(2, &line).must_be(2, &["matches `pgae:*`"]);
    }
}

#[test]
fn a_replay_phase_has_the_ttls_of_its_setting_and_refills_by_default() {
    let place = place(
        "phases: [ replay: { file: app.log, format: monitor, speed: as_fast_as_possible, ttl: { 'page:*': 9s } } ]",
    );
    for line in ["simulate workload.yaml", "run workload.yaml"] {
        assert_eq!(misses(&place, line), [SECONDS / 10 + 2], "{line}");
    }
}

#[test]
fn the_refills_of_a_table_are_learned_with_or_without_a_workload() {
    let place = Place::with(
        "phases: [ replay: { file: t.csv, format: csv, columns: { key: key, operation: op, size: size } } ]",
    );
    for (second, learns) in [("set", true), ("get", false)] {
        let rows = (0..100).map(|key| format!("k{key},get,9\nk{key},{second},9\nk{key},get,9\n"));
        fs::write(
            place.folder().join("t.csv"),
            format!("key,op,size\n{}", rows.collect::<String>()),
        )
        .unwrap();
        for line in [
            "simulate t.csv",
            "simulate workload.yaml",
            "run t.csv",
            "run workload.yaml",
        ] {
            assert_eq!(misses(&place, line), [100], "{line}");
            let plan = place.recording().first_plan().clone();
            assert!(plan.loads().all(|load| load.reacts() == learns), "{line}");
        }
    }
}

/// The pages may miss 10 times, so they must live for 18 s and a little more.
#[test]
fn the_search_finds_the_ttl_of_a_pattern() {
    let line =
        "simulate app.log --find ttl:page:* --objective misses<=12 --out out --output-format json";
    let found: Value = serde_json::from_str(&place("").must_end(0, line).stdout).unwrap();
    let answer = found["answer"].as_str().unwrap();
    assert!(
        answer.contains("page:*") && answer.contains(" of 18s"),
        "{answer}"
    );
}

#[test]
fn a_plan_from_figures_refuses_what_only_keys_can_answer() {
    let place = Place::with("");
    let figures = "plan --rate 500/s --hit-ratio 95% --maxmemory 568mb --traffic 1x --out out";
    for (option, value) in [
        ("--ttl", "*=28d"),
        ("--keep", "cart:*"),
        ("--policy", "allkeys-lfu"),
        ("--lasts", "6h"),
    ] {
        let ending = place.must_end(2, &format!("{figures} {option} {value}"));
        ending.must_be(2, &[option, "add a capture"]);
    }
}
