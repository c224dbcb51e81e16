//! Follows the advice of each refusal on a server with another application's keys. They survive,
//! unless the advice said that they would not.

use super::servers::{self, MIB, Shared};
use crate::common::Kind;
use crate::tool::{Ending, Place};

const OTHERS: u32 = 300;
const RUN: &str = "run workload.yaml --quiet --out out --target URL";
/// Writes a key whose name cachebench cannot know. It has no spaces, so it is one argument.
const SCRIPT: &str = "return(redis.call([[INCR]],KEYS[1]..[[:count]]))";

fn sending(command: &str) -> String {
    format!("keys: 10\nphases: [ mix: {{ count: 20, operations: '{command}' }} ]")
}

/// All that the program has printed, without line breaks.
fn told(ending: &Ending) -> String {
    let both = format!("{} {}", ending.stdout, ending.stderr);
    both.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Runs the refused `line` again with the first permission that its refusal names. Returns that
/// permission, the refusal and the end of the second run.
fn follow(shared: &Shared, place: &Place, line: &str) -> (String, String, Ending) {
    let advice = told(&place.must_end(2, &line.replace("URL", &shared.url())));
    shared.assert_untouched(line);
    let (_, rest) = advice.split_once("--allow ").expect(&advice);
    let permission = rest.split(['.', '`', ' ']).next().unwrap().to_owned();
    let line = line.replace("URL", &format!("{} --allow {permission}", shared.url()));
    (permission, advice, Ending::of(&mut place.command(&line)))
}

fn intact_keys(shared: &Shared) -> usize {
    let names: String = (0..OTHERS).map(|key| format!(" app:{key}")).collect();
    let values: Vec<Option<Vec<u8>>> = shared.nodes[0].ask(&format!("MGET{names}"));
    let written = "x".repeat(servers::VALUE_BYTES).into_bytes();
    values
        .iter()
        .flatten()
        .filter(|value| **value == written)
        .count()
}

#[test]
fn advice_that_names_no_loss_costs_no_key() {
    let Some(shared) = Shared::single(Kind::Redis, OTHERS) else {
        return;
    };
    shared.leave_free(|_| 32 * MIB);
    let compared = sending("set") + "\ncompare: { maxmemory-samples: [3] }";
    let bench_eval = format!("bench URL -q -n 9 -c 1 eval {SCRIPT} 1 app:1");
    for (workload, line, expected) in [
        (sending(&format!("EVAL {SCRIPT} 1 {{key}}")), RUN, "scripts"),
        (sending("SCRIPT LOAD return"), RUN, "scripts"),
        (compared, RUN, "config"),
        (String::new(), &bench_eval, "scripts"),
        (String::new(), "bench URL -q -n 9 -c 1 -t fcall", "scripts"),
    ] {
        let (permission, _, ending) = follow(&shared, &Place::with(&workload), line);
        assert_eq!(permission, expected);
        ending.must_be(0, &[]);
        shared.assert_untouched(line);
        assert_eq!(intact_keys(&shared), OTHERS as usize, "{line}");
    }
    let limited = Place::with(&(sending("set") + "\ncapacity: 2mb"));
    let (_, advice, ending) = follow(&shared, &limited, RUN);
    assert!(advice.contains("needs a server without other"), "{advice}");
    ending.must_be(2, &["use an empty server"]);
    shared.assert_untouched("capacity");
}

#[test]
fn commands_of_modules_cost_no_key() {
    let renamed = ["--rename-command", "INCR", "COUNTER.ADD"];
    let Some(node) = crate::common::Server::start(Kind::Redis, &renamed) else {
        return;
    };
    let shared = Shared::filled(vec![node], OTHERS);
    let (permission, _, ending) = follow(&shared, &Place::with(&sending("COUNTER.ADD {key}")), RUN);
    assert_eq!(permission, "modules");
    ending.must_be(0, &[]);
    shared.assert_untouched("modules");
}

#[test]
fn advice_on_a_cluster_costs_no_key() {
    let Some(shared) = Shared::uneven_cluster(OTHERS) else {
        return;
    };
    let migration = "target: { endpoint: { url: 'redis://a.invalid', cluster: true } }\n\
        keys: 10\nphases: [ read: { count: 100, rate: 100/s } ]\n\
        events: [ { phase: read, at: 0s, migrate-slots: { from: master 1, slots: 0..20, to: master 2 } } ]";
    let script = sending("EVAL redis.call([[INCR]],KEYS[1]) 1 {key}");
    for (workload, expected) in [(script.as_str(), "scripts"), (migration, "cluster")] {
        let (permission, _, ending) = follow(&shared, &Place::with(workload), RUN);
        assert_eq!(permission, expected);
        ending.must_be(0, &[]);
        shared.assert_untouched(expected);
    }
}

#[test]
fn advice_that_costs_keys_says_so() {
    let existing = "keys: { count: 9, existing: true, name: 'app:{i}' }\nphases: [ save ]";
    let flood = "keys: 4000\nvalues: 10kb\nphases: [ save ]";
    for (workload, line, expected, loss) in [
        (
            sending("FLUSHDB").as_str(),
            RUN,
            "flush",
            "empties the database",
        ),
        (&sending("FLUSHALL"), RUN, "flush", "in all databases"),
        (existing, RUN, "overwrite", "lose the values"),
        (
            "",
            "bench URL -q -n 1 -c 1 --no-prefix del app:1",
            "overwrite",
            "lose the values",
        ),
        (flood, RUN, "evict", "lose their keys"),
    ] {
        let Some(shared) = Shared::single(Kind::Redis, OTHERS) else {
            return;
        };
        shared.leave_free(|_| 8 * MIB);
        let (permission, advice, ending) = follow(&shared, &Place::with(workload), line);
        assert_eq!(permission, expected);
        assert!(advice.contains(loss), "{advice}");
        ending.must_be(0, &[]);
        assert!(intact_keys(&shared) < OTHERS as usize, "{advice}");
    }
}

#[test]
fn reads_and_replays_need_no_permission() {
    let Some(shared) = Shared::single(Kind::Redis, OTHERS) else {
        return;
    };
    let place = Place::with(&sending("SCAN {cursor}"));
    let log = r#"1.0 [0 127.0.0.1:1] "EVAL" "script" "1" "app:1"
1.0 [0 lua] "DEL" "app:1"
1.0 [0 127.0.0.1:1] "SET" "app:2" "a"
1.0 [0 127.0.0.1:1] "SCAN" "0"
1.0 [0 127.0.0.1:1] "FLUSHALL"
"#;
    std::fs::write(place.folder().join("app.monitor"), log).unwrap();
    for line in [
        RUN,
        "bench URL -q -n 9 -c 1 scan 0",
        "memtier URL --quiet -n 9 -c 1 -t 1 --command RANDOMKEY",
        "run app.monitor --quiet --out replay --target URL",
    ] {
        place.must_end(0, &line.replace("URL", &shared.url()));
        shared.assert_untouched(line);
    }
}

#[test]
fn flush_is_announced_and_empties_only_its_database() {
    let Some(shared) = Shared::single(Kind::Redis, OTHERS) else {
        return;
    };
    shared.nodes[0].ask::<()>("COPY app:1 app:1 DB 1");
    let place = Place::with(
        "keys: 10\napplication: { servers: 1 }\nphases: [ read: { count: 20, rate: 20/s } ]\n\
         events: [ { phase: read, at: 0s, flush: cache } ]",
    );
    let target = format!("{} --allow flush", shared.url());
    for (line, words) in [
        ("run --help", "`flush` empties the database"),
        ("bench --help", "`flush` empties the database"),
        (
            "check workload.yaml --target URL",
            "`flush` empties the database",
        ),
        (RUN, "deletes the 300 keys"),
    ] {
        let text = told(&place.must_end(0, &line.replace("URL", &target)));
        assert!(text.contains(words), "{text}");
    }
    let databases: String = shared.nodes[0].ask("INFO keyspace");
    assert!(
        !databases.contains("db0") && databases.contains("db1:keys=1"),
        "{databases}"
    );
}
