//! Tests every named operation on real servers: the server must execute the command of that name, and count the same
//! hits and misses. Also tests parallel streams of requests.

use std::collections::BTreeMap;

use cachebench_model::recording::records::{PhaseRecord, Recording};

use crate::common::{Kind, Server};
use crate::{Allow, assert_closed, phases, plan_for, run};

/// Maximum number of calls of a command that a short run sends in addition to its operations.
const OWN_CALLS_MAX: u64 = 20;

/// Returns the servers for the comparison: redis-server and the embedded server.
fn servers() -> Vec<Server> {
    let kinds = [Kind::Redis, Kind::Cachebench];
    kinds
        .iter()
        .filter_map(|kind| Server::start(*kind, &[]))
        .collect()
}

fn drive(server: &Server, yaml: &str) -> Recording {
    run(&plan_for(server, yaml, Allow::All), |_| ()).expect("a recording")
}

/// Checks that the server counted as many calls of each command as the recording, and rejected none.
fn assert_counted(server: &Server, phases: &[PhaseRecord]) {
    phases.iter().for_each(assert_closed);
    let mut counted: BTreeMap<String, u64> = BTreeMap::new();
    for phase in phases {
        assert_eq!(phase.errors, BTreeMap::new(), "{}", phase.name);
        for (name, count) in &phase.operations_by_kind {
            let command = name.split('-').next().expect("a name");
            *counted.entry(command.to_owned()).or_default() += count;
        }
    }
    let calls = server.all_calls();
    // PING is not compared, since the functions that start and stop servers also send it.
    counted.remove("ping");
    for (command, count) in counted {
        let seen = calls.get(&command).copied().unwrap_or_default();
        // Every second, the run writes a key with MSET so that other runs notice it. If it is late, it first reads this key with
        // GET. At the end, it deletes the key with DEL.
        let own = match command.as_str() {
            "mset" | "get" | "del" => seen.saturating_sub(count).min(OWN_CALLS_MAX),
            _ => 0,
        };
        assert_eq!(seen, count + own, "{command} on {}", server.kind.name());
    }
}

/// For each data type: an operation that writes half of the keys, operations that read keys, and other operations.
const TYPES: [(&str, &str, &str); 8] = [
    (
        "mset: { keys: 5 }",
        "get strlen mget exists touch",
        "set mset append persist expire pexpire del unlink",
    ),
    ("incr: {}", "get", "incr ping publish"),
    (
        "\"HSET {key} {fields:10}\": {}",
        "hget hgetall hlen",
        "hset hdel",
    ),
    ("hincrby: {}", "hlen", "hincrby"),
    ("rpush: {}", "lrange llen", "lpush rpush lpop rpop"),
    (
        "\"SADD {key} member-0\": {}",
        "smembers scard sismember",
        "sadd srem spop",
    ),
    (
        "\"ZADD {key} 1000001 member-0\": {}",
        "zrange zcard zrangebyscore zscore zrank",
        "zadd zincrby zrem",
    ),
    ("xadd: {}", "xrange xread", "xadd"),
];

#[test]
fn every_named_operation_is_counted_as_the_server_counts_it() {
    for server in servers() {
        for (fill, reads, others) in TYPES {
            reset(&server);
            let yaml = format!("{}{}", filled(fill), mix("reads", reads));
            let recording = drive(&server, &yaml);
            assert_counted(&server, phases(&recording));
            let reads = &phases(&recording)[1];
            assert!(reads.hits > 500 && reads.misses > 500, "{fill}: {reads:#?}");
            let lookups = (server.info("keyspace_hits"), server.info("keyspace_misses"));
            // The run reads its own key with GET if it is late (see `assert_counted`). The server counts this as a hit.
            let sent = reads.operations_by_kind.get("get").copied();
            let seen = server.all_calls().get("get").copied();
            let own = seen.unwrap_or_default() - sent.unwrap_or_default();
            assert_eq!(
                (reads.hits + own, reads.misses),
                lookups,
                "{fill} on {}",
                server.kind.name()
            );
            reset(&server);
            let yaml = format!("{}{}", filled(fill), mix("others", others));
            assert_counted(&server, phases(&drive(&server, &yaml)));
        }
    }
}

#[test]
fn commands_of_a_workload_are_counted_as_the_server_counts_them() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    // For each command, the missing fields of each hit.
    for (command, fields) in [
        ("HMGET {key} field0 other another", 2),
        ("HGET {key} other", 1),
        ("TTL {key}", 0),
        ("EXISTS {keys}", 0),
        ("HSCAN {key} 0", 0),
    ] {
        reset(&server);
        let yaml = format!(
            "{}  - mix: {{ count: 300, keys: uniform, pipeline: 10, operations: {{ \"{command}\": 1 }} }}\n",
            filled("\"HSET {key} {fields:2}\": {}")
        );
        let recording = drive(&server, &yaml);
        let reads = &phases(&recording)[1];
        let own = server.all_calls().get("get").copied().unwrap_or_default();
        let lookups = (server.info("keyspace_hits"), server.info("keyspace_misses"));
        assert_eq!((reads.hits + own, reads.misses), lookups, "{command}");
        let missing = reads.missing_fields;
        assert_eq!(missing, fields * reads.hits, "{command}");
        let timeline = recording.variants[0].repetitions[0].timeline.iter();
        assert_eq!(timeline.map(|one| one.hits).sum::<u64>(), reads.hits);
    }
}

fn reset(server: &Server) {
    let mut connection = server.connect();
    redis::cmd("CONFIG")
        .arg("RESETSTAT")
        .exec(&mut connection)
        .expect("RESETSTAT");
}

fn filled(fill: &str) -> String {
    format!(
        "
name: named
keys: {{ count: 400 }}
phases:
  - save: {{ keys: 0..200, operations: {{ {fill} }}, pipeline: 5 }}
"
    )
}

/// Returns a phase that sends the operations in `names` equally often.
fn mix(phase: &str, names: &str) -> String {
    let names: Vec<&str> = names.split(' ').collect();
    let share = 1.0 / names.len() as f64;
    let shares: Vec<String> = names
        .iter()
        .map(|name| format!("{name}: {share}"))
        .collect();
    let ttl = if names.contains(&"expire") {
        "ttl: 1h, "
    } else {
        ""
    };
    format!(
        "  - mix: {{ name: {phase}, count: 2k, clients: 3, pipeline: 4, keys: uniform, {ttl}operations: {{ {} }} }}\n",
        shares.join(", ")
    )
}

#[test]
fn follow_up_requests_are_sent_after_every_reply() {
    let yaml = "
name: follows
keys: { count: 1000 }
phases:
  - save: { keys: 0..500 }
  - mix: { name: aside, count: 1k, clients: 4, pipeline: 8, keys: uniform, operations: { mget: { keys: 7, on_miss: set } } }
  - mix: { name: modify, count: 1k, keys: uniform, operations: { get: 50%, fetch: { share: 50%, send: 'GET {key}', then: set } } }
";
    for server in servers() {
        let recording = drive(&server, yaml);
        let [_, aside, modify] = phases(&recording) else {
            panic!("three phases")
        };
        assert_closed(aside);
        assert_eq!(
            (aside.operations_by_kind["mget"], aside.hits + aside.misses),
            (1000, 7000)
        );
        assert!(aside.misses > 400);
        assert_eq!(aside.operations_by_kind["set"], aside.misses);
        assert_eq!(
            modify.operations_by_kind["set"],
            modify.operations_by_kind["fetch"]
        );
        assert_eq!(
            (modify.misses, modify.due),
            (0, 1000 + modify.operations_by_kind["set"])
        );
        assert_eq!(
            modify.latency_by_kind["set"].count,
            modify.operations_by_kind["set"]
        );
    }
}

#[test]
fn inserts_create_keys_after_those_of_the_phase() {
    let yaml = "
name: inserts
keys: { count: 3000 }
phases:
  - save: { keys: 0..1000 }
  - mix: { keys: 0..1000, count: 10k, clients: 4, pipeline: 8, operations: { get: 90%, insert: { share: 10%, send: 'SET {key} {value}', key: new } } }
  - mix: { name: other, count: 100, operations: 'SET other:{key} x' }
survival: { groups: { old: 0..1000, new: 1000..3000 } }
";
    for server in servers() {
        let recording = drive(&server, yaml);
        let inserted = phases(&recording)[1].operations_by_kind["insert"];
        assert!((800..1200).contains(&inserted), "{inserted}");
        let survival = recording.variants[0].repetitions[0]
            .survival
            .as_ref()
            .expect("a probe");
        assert_eq!(
            (survival.written, survival.present),
            (1000 + inserted, 1000 + inserted)
        );
        assert_eq!(survival.groups[1].present, inserted);
    }
}

#[test]
fn parallel_streams_are_separate_phases() {
    let yaml = "
name: parallel
keys: { count: 1000 }
phases:
  - save
  - parallel:
      - mix: { name: readers, operations: get, keys: zipfian, count: 2k, rate: 4k/s, clients: 3 }
      - mix: { name: writers, operations: { set: 50%, del: 50% }, count: 500, rate: 1k/s, clients: 2, keys: uniform }
      - flood: { count: 5k, pipeline: 4 }
  - read
expect:
  - readers.operations == 2000
  - writers.operations == 500
  - flood.errors == 0
survival: { groups: { all: 0..1000 } }
";
    for server in servers() {
        let recording = drive(&server, yaml);
        let phases = phases(&recording);
        let names: Vec<&str> = phases.iter().map(|phase| phase.name.as_str()).collect();
        assert_eq!(names, ["save", "readers", "writers", "flood", "read"]);
        assert_counted(&server, phases);
        let begins: Vec<f64> = phases[1..4].iter().map(|phase| phase.started_s).collect();
        assert!(begins.iter().all(|begin| *begin == begins[0]), "{begins:?}");
        assert_eq!(
            (
                phases[1].operations,
                phases[2].operations,
                phases[3].operations
            ),
            (2000, 500, 5000)
        );
        assert!(phases[4].started_s >= begins[0] + phases[1].elapsed_s);
        assert!(
            recording.expectations.iter().all(|verdict| verdict.held),
            "{:?}",
            recording.expectations
        );
        for (index, phase) in phases.iter().enumerate() {
            let timeline = &recording.variants[0].repetitions[0].timeline;
            let own = timeline.iter().filter(|interval| interval.phase == index);
            assert_eq!(
                own.map(|interval| interval.operations).sum::<u64>(),
                phase.operations
            );
        }
        let survival = recording.variants[0].repetitions[0]
            .survival
            .as_ref()
            .expect("a probe");
        assert_eq!(survival.present, phases[4].hits);
    }
}

/// An operation with its own key space draws all its keys from it, whatever the phase's keys are.
#[test]
fn an_operation_uses_its_own_key_space() {
    for server in servers() {
        let recording = drive(
            &server,
            "
keys:
  full: { name: \"cachebench:full:{i}\", count: 1k }
  empty: { name: \"cachebench:empty:{i}\", count: 500 }
phases:
  - save: { keys: full }
  - mix:
      count: 4k
      clients: 3
      keys: empty
      order: uniform
      operations:
        get: 25%
        mget: { share: 25%, keys: 3, keyspace: full }
        exists: { share: 25%, keyspace: full }
        newer: { share: 25%, send: \"GET {key}\", keyspace: empty }
",
        );
        let mix = &phases(&recording)[1];
        assert_counted(&server, &phases(&recording)[..1]);
        let of = |name: &str| mix.operations_by_kind[name];
        let (full, empty) = (mix.reads_by_space["full"], mix.reads_by_space["empty"]);
        assert_eq!((full.hits, full.misses), (3 * of("mget") + of("exists"), 0));
        assert_eq!((empty.hits, empty.misses), (0, of("get") + of("newer")));
        // The keys of both key spaces appear in the access statistics.
        let drawn = mix.drawn.as_ref().and_then(|drawn| drawn.census.as_ref());
        assert!(drawn.expect("a census").distinct > 1_300);
    }
}

/// Follow-up operations are sent one after another, each after the previous reply: SET writes a number, INCR increments
/// it, and EXPIRE gives it a TTL.
#[test]
fn several_operations_follow_one_another() {
    for server in servers() {
        let recording = drive(
            &server,
            r#"
keys: { count: 100 }
phases:
  - mix:
      count: 100
      operations: { set: { send: "SET {key} 1", then: ["EXPIRE {key} 100", "INCR {key}", "TTL {key}"] } }
"#,
        );
        assert_counted(&server, phases(&recording));
        let kinds = &phases(&recording)[0].operations_by_kind;
        let counts = ["set", "expire", "incr", "ttl"].map(|name| kinds.get(name).copied());
        assert_eq!(counts, [Some(100); 4], "{}", server.kind.name());
    }
}
