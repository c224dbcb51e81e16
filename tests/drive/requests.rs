//! Tests transactions, cursors, new connections, byte counts, own values and existing keys against what a real server has seen.

use std::collections::{BTreeMap, BTreeSet};

use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_runner::Event;
use cachebench_simulator::{CacheSize, Policy, simulate, variants};
use cachebench_workload as workload;
use redis::Commands as _;
use serde_json::Value;

use crate::certificates::Certificates;
use crate::cluster::{ask, cluster};
use crate::common::Server;
use crate::common::command_stats::command_stats;
use crate::{assert_closed, phases, redis, run};

/// Runs a workload whose expectations must hold.
fn passes(yaml: &str) -> Recording {
    let plan = workload::parse(yaml).unwrap_or_else(|problems| panic!("{problems}"));
    let recording = run(&plan, |_| ()).expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete);
    phases(&recording).iter().for_each(assert_closed);
    let verdicts = serde_json::to_value(&recording.expectations).expect("JSON");
    assert!(
        recording.expectations.iter().all(|one| one.held),
        "{verdicts:#}"
    );
    recording
}

fn on(server: &Server, yaml: &str) -> Recording {
    let target = format!(
        "{{ endpoint: {{ url: '{}', allow: [flush] }} }}",
        server.url()
    );
    passes(&format!("name: t\ntarget: {target}\n{yaml}"))
}

/// Returns a phase as `recording.json` has it.
fn json(recording: &Recording, phase: usize) -> Value {
    serde_json::to_value(&phases(recording)[phase]).expect("JSON")
}

fn connect(node: std::net::SocketAddr) -> redis::Connection {
    let client = redis::Client::open(format!("redis://{node}"));
    client
        .and_then(|client| client.get_connection())
        .expect("a connection")
}

fn number(value: &Value) -> u64 {
    value.as_u64().expect("a number")
}

fn refusal(yaml: &str) -> String {
    workload::parse(yaml).expect_err("a refusal").to_string()
}

/// A command that fails unless the Lua expression `condition` is true.
fn demand(condition: &str) -> String {
    format!(
        "\"EVAL \\\"if {condition} then return 1 end return redis.error_reply('no')\\\" 1 {{key}}\""
    )
}

#[test]
fn any_byte_and_long_arguments_arrive() {
    let Some(server) = redis(&[]) else { return };
    let long = "x".repeat(100_000);
    let check = demand(
        "redis.call('GET',KEYS[1]) == string.char(255,128,0,7,195,169,48) .. string.rep('x',100000)",
    );
    on(&server, &format!(
        "keys: {{ count: 1 }}\nphases:\n  - save: {{ operations: {{ odd: {{ send: 'SET {{key}} \"\\xff\\x80\\x00\\aé{{i}}{long}\"' }} }} }}
  - read: {{ operations: {{ check: {{ send: {check} }} }} }}\nexpect: [save.errors == 0, read.errors == 0]"));
}

#[test]
fn watched_transactions_abort_as_the_server_says() {
    for protocol in ["resp2", "resp3"] {
        let Some(server) = redis(&[]) else { return };
        let recording = passes(&format!(
            "target: {{ endpoint: {{ url: '{}', protocol: {protocol} }} }}\nthreads: 1\nkeys: {{ count: 2 }}\nphases:
  - mix:
      operations:
        watched: {{ share: 1, send: ['WATCH {{key}}', 'STRLEN {{key}}'], then: [MULTI, 'INCR {{key}}', 'EXISTS {{key}}', EXEC] }}
        plain: {{ share: 1, send: [MULTI, 'DECR {{key}}', EXEC] }}
      keys: uniform
      count: 600
      clients: 4
      pipeline: 4
expect: [mix.errors == 0, mix.transactions == 600, mix.aborts > 0]",
            server.url()
        ));
        let (calls, phase) = (server.all_calls(), &phases(&recording)[0]);
        let aborts = number(&json(&recording, 0)["transactions"]["aborts"]);
        assert_eq!(
            (calls["exec"], calls["watch"] - calls["incr"]),
            (600, aborts)
        );
        assert_eq!(
            calls["decr"], phase.operations_by_kind["plain"],
            "no plain transaction is aborted"
        );
        assert_eq!(phase.hits + phase.misses, calls["strlen"] + calls["exists"]);
    }
}

#[test]
fn reads_within_exec_are_counted_as_the_server_counts_them() {
    let Some(server) = redis(&[]) else { return };
    let mut before = (0, 0);
    let plan = workload::parse(&format!(
        "target: {}\nkeys: {{ count: 200 }}\nvalues: {{ fixed: 30kb, verify: true }}\nphases:\n  - save: {{ keys: 0..100 }}
  - mix:
      operations:
        both: {{ share: 1, send: [MULTI, 'GET {{key}}', 'GET {{key2}}', 'EXISTS {{keys:3}}', EXEC], on_miss: 'DEL {{key}}' }}
        dropped: {{ share: 1, send: [MULTI, 'GET {{key}}', DISCARD] }}
        wrong: {{ share: 1, send: [MULTI, 'GET {{key}}', 'INCRBY {{key}} x', EXEC] }}
      keys: uniform
      count: 300
      pipeline: 8",
        server.url()
    ));
    let counters = || (server.info("keyspace_hits"), server.info("keyspace_misses"));
    let recording = run(&plan.expect("a plan"), |event| {
        if matches!(event, Event::PhaseBegan { .. }) {
            before = counters();
        }
    });
    let recording = recording.expect("a recording");
    let (phase, after) = (&phases(&recording)[1], counters());
    assert_closed(phase);
    assert_eq!(phase.misses, after.1 - before.1);
    // The run also reads its lease.
    assert!(
        (phase.hits..phase.hits + 20).contains(&(after.0 - before.0)),
        "{phase:?}"
    );
    assert_eq!(
        phase.errors,
        [("ERR".to_owned(), phase.operations_by_kind["wrong"])].into()
    );
    let verified = phase.verified.expect("verified values");
    assert!(
        verified.values > 100 && verified.corrupt + verified.foreign == 0,
        "{verified:?}"
    );
}

#[test]
fn in_a_cluster_commands_without_keys_stay_on_their_node() {
    let (cluster, _folder) = cluster(3, 0);
    let recording = passes(&format!(
        "target: redis://{}\nkeys: {{ count: 90 }}\nphases:
  - mix: {{ operations: {{ a: {{ send: 'SET {{key}} 1', then: 'WAIT 0 1' }} }}, count: 90, pipeline: 8 }}
  - mix: {{ operations: {{ b: {{ send: ['SET {{key}} 1', 'WAIT 0 1'] }} }}, count: 90, pipeline: 8 }}
  - mix: {{ operations: {{ c: {{ send: 'WATCH {{key}}', then: [MULTI, 'GET {{key}}', 'INCR {{key}}', EXEC] }} }}, count: 90, pipeline: 8 }}
expect: [mix-3.errors == 0, mix-3.hits == 90, mix-3.aborts == 0]",
        cluster.addresses()[0]
    ));
    assert_eq!(phases(&recording).len(), 3);
    for node in cluster.addresses() {
        let counts = command_stats(&mut connect(node), "calls");
        let calls = |name: &str| counts[name];
        let each = calls("incr");
        assert_eq!(
            ["wait", "watch", "multi", "exec"].map(calls),
            [2 * each, each, each, each]
        );
    }
}

#[test]
fn transactions_follow_their_slot_to_another_node() {
    let (cluster, _folder) = cluster(2, 0);
    let mut nodes = cluster.addresses();
    nodes.sort_by_key(|node| ask(*node, "EXISTS {a}").starts_with("-MOVED"));
    let (from, to) = (nodes[0], nodes[1]);
    let slot = ask(from, "CLUSTER KEYSLOT {a}").replace(':', "");
    let id = |node| -> String {
        redis::cmd("CLUSTER")
            .arg("MYID")
            .query(&mut connect(node))
            .expect("an ID")
    };
    let set_slot = |node, state: &str, other| {
        assert_eq!(
            ask(
                node,
                &format!("CLUSTER SETSLOT {slot} {state} {}", id(other))
            ),
            "+OK"
        )
    };
    let phase = "mix: { operations: { t: { send: 'WATCH {key}', then: [MULTI, 'INCR {key}', 'GET {key}', EXEC] } }, count: 40, pipeline: 8 }";
    let yaml = format!(
        "target: redis://{from}\nkeys: {{ count: 1, name: '{{{{a}}}}{{i}}' }}\nphases: [ {phase}, {phase} ]"
    );
    let recording = run(
        &workload::parse(&yaml).expect("a plan"),
        |event| match event {
            Event::PhaseBegan { phase: 0, .. } => {
                set_slot(to, "IMPORTING", from);
                set_slot(from, "MIGRATING", to);
            }
            Event::PhaseBegan { .. } => [to, from]
                .into_iter()
                .for_each(|node| set_slot(node, "NODE", to)),
            _ => {}
        },
    );
    let recording = recording.expect("a recording");
    for phase in phases(&recording) {
        assert_closed(phase);
        assert_eq!((phase.hits, phase.errors.len()), (40, 0), "{phase:?}");
    }
    let [asked, moved] = [0, 1].map(|phase| {
        phases(&recording)[phase]
            .cluster
            .clone()
            .expect("a cluster")
    });
    assert_eq!((asked.asked, moved.moved), (80, 1));
}

#[test]
fn connections_and_bytes_are_those_that_the_server_counts() {
    let Some(server) = redis(&[]) else { return };
    // `total_connections_received` includes the bare TCP handshakes that probe the link for as long as requests are slow.
    let counters = || {
        let named = server.calls("client|setname");
        assert!(server.info("total_connections_received") > named);
        [
            named,
            server.info("total_net_input_bytes"),
            server.info("total_net_output_bytes"),
        ]
    };
    let before = counters();
    let recording = on(&server, "keys: { count: 10 }\nvalues: { fixed: 20000b }\nphases:
  - mix: { operations: { a: { send: [set, get] } }, count: 600, pipeline: 4, reconnect_every: 3 }
expect: [mix.connections == 199, mix.hits == 600, mix.connect.p50 > 0s, mix.bytes_received_per_second > 0]");
    let (after, phase) = (counters(), json(&recording, 0));
    let ours = [
        199,
        number(&phase["bytes"]["sent"]),
        number(&phase["bytes"]["received"]),
    ];
    // The server also counts the connections and commands with which the run watches it.
    for ((ours, seen), others) in ours
        .into_iter()
        .zip([0, 1, 2].map(|at| after[at] - before[at]))
        .zip([17, 20_000, 600_000])
    {
        assert!((ours..ours + others).contains(&seen), "{ours} and {seen}");
    }
    // Each new connection sends CLIENT SETNAME.
    assert_eq!(
        ours[2],
        600 * ("+OK\r\n$20000\r\n\r\n".len() as u64 + 20_000) + 199 * 5
    );
    assert_eq!(phases(&recording)[0].reconnects, 0);
}

#[test]
fn a_closed_loop_waits_for_its_long_queue_at_the_end() {
    let Some(server) = redis(&[]) else { return };
    // Each request takes 20 ms, so the queue is 2 s long.
    let script = "local function now() local t = redis.call([[TIME]]) return t[1] * 1e6 + t[2] end local e = now() + 2e4 while now() < e do end";
    passes(&format!(
        "target: {{ endpoint: {{ url: '{}', allow: [flush, scripts] }} }}\nkeys: 1\ntimeouts: {{ request: 60s }}
phases: [ mix: {{ operations: {{ slow: {{ send: 'EVAL \"{script}\" 0' }} }}, clients: 100, for: 2500ms }} ]\nexpect: [mix.unanswered == 0]",
        server.url()
    ));
}

#[test]
fn tls_handshakes_are_timed() {
    let Some(certificates) = Certificates::make() else {
        return;
    };
    let Some((_server, port)) = crate::reach::encrypted(&certificates, "no") else {
        return;
    };
    let recording = passes(&format!(
        "target: {{ endpoint: {{ url: 'rediss://127.0.0.1:{port}', tls: {{ verify: none }} }} }}\nkeys: {{ count: 5 }}
phases: [ read: {{ reconnect_every: 1, rate: 100/s }} ]\nexpect: [read.tls_handshake.mean < read.connect.mean, read.misses == 5]"
    ));
    assert_eq!(json(&recording, 0)["tls_handshake"]["count"], 4);
}

#[test]
fn the_byte_miss_ratio_weighs_reads_by_the_size_of_their_values() {
    passes("keys:\n  small: { count: 30, values: { fixed: 10b } }\n  large: { count: 10, values: { fixed: 90b } }
phases:\n  - save: { keys: small }\n  - read: { keys: all }\n  - read: { name: many, operations: mget, count: 4 }
expect: [read.hit_ratio == 75%, read.byte_miss_ratio == 75%, many.byte_miss_ratio == 75%]");
    // The commands that advance the virtual clock are no part of the workload.
    passes(
        "keys: { count: 100, name: 'k{i:02}' }\nphases: [ save: { keys: 0..25 }, read: {} ]
expect: [read.byte_miss_ratio == 75%, read.bytes_sent == 2200b]",
    );
}

#[test]
fn a_cursor_is_followed_to_the_end_of_the_iteration() {
    let Some(server) = redis(&[
        "--slowlog-log-slower-than",
        "0",
        "--slowlog-max-len",
        "10000",
        "--hash-max-ziplist-entries",
        "0",
    ]) else {
        return;
    };
    let mut connection = server.connect();
    for key in 0..200 {
        let () = connection.set(format!("k{key}"), 1).expect("SET");
        let () = connection.hset("h0", key, 1).expect("HSET");
    }
    let mut iteration = |words: &[&str]| {
        let mut cursors = vec!["0".to_owned()];
        loop {
            let mut command = redis::cmd(words[0]);
            let (next, _): (String, Vec<String>) = command
                .arg(&words[1..])
                .arg(cursors.last())
                .query(&mut connection)
                .expect("a page");
            if next == "0" {
                return cursors;
            }
            cursors.push(next);
        }
    };
    let (of_keys, of_hash) = (iteration(&["SCAN"]), iteration(&["HSCAN", "h0"]));
    redis::cmd("SLOWLOG")
        .arg("RESET")
        .exec(&mut connection)
        .expect("SLOWLOG");
    passes(&format!(
        "target: {}\nkeys: {{ existing: true, name: 'h{{i}}', count: 1 }}\nphases:
  - mix: {{ operations: 'SCAN {{cursor}}', count: 50 }}
  - mix: {{ operations: {{ fields: {{ send: 'HSCAN {{key}} {{cursor}}', restart_after: 5 }} }}, count: 12 }}",
        server.url()
    ));
    let log: Vec<(u64, u64, u64, Vec<String>, String, String)> = redis::cmd("SLOWLOG")
        .arg(&["GET", "10000"])
        .query(&mut connection)
        .expect("a log");
    let seen = |name: &str| {
        Vec::from_iter(
            log.iter()
                .rev()
                .filter(|one| one.3[0] == name)
                .filter_map(|one| one.3.last()),
        )
    };
    assert_eq!(
        seen("SCAN"),
        Vec::from_iter(of_keys.iter().cycle().take(50))
    );
    assert_eq!(
        seen("HSCAN"),
        Vec::from_iter(of_hash[..5].iter().cycle().take(12))
    );
}

/// Returns the values of all SET commands for keys of the workload, by key.
fn written(values: &str, count: u64) -> BTreeMap<String, Vec<Vec<u8>>> {
    let server = redis(&[
        "--slowlog-log-slower-than",
        "0",
        "--slowlog-max-len",
        "10000",
    ])
    .expect("a server");
    on(
        &server,
        &format!("keys: {{ count: 4 }}\nvalues: {values}\nphases: [ save: {{ count: {count} }} ]"),
    );
    type Entry = (u64, u64, u64, Vec<Vec<u8>>, String, String);
    let log: Vec<Entry> = redis::cmd("SLOWLOG")
        .arg(&["GET", "10000"])
        .query(&mut server.connect())
        .expect("a log");
    let mut written = BTreeMap::<_, Vec<_>>::new();
    for (.., words, _, _) in log.into_iter().rev().filter(|one| one.3[0] == b"SET") {
        if let Some((_, key)) = String::from_utf8_lossy(&words[1]).split_once(":key-") {
            written
                .entry(key.to_owned())
                .or_default()
                .push(words[2].clone());
        }
    }
    written
}

#[test]
fn values_change_with_each_write_or_come_from_a_file() {
    let Some(_) = redis(&[]) else { return };
    let different = |values: &[Vec<u8>]| {
        (
            BTreeSet::from_iter(values).len(),
            BTreeSet::from_iter(values.iter().map(Vec::len)).len(),
        )
    };
    let sizes = "uniform: { min: 30b, max: 100b }";
    assert_eq!(
        different(&written(&format!("{{ {sizes} }}"), 80)["1"]),
        (1, 1)
    );
    assert_eq!(
        different(&written(&format!("{{ {sizes}, new_each_write: bytes }}"), 80)["1"]),
        (20, 1)
    );
    let (values, lengths) =
        different(&written(&format!("{{ {sizes}, new_each_write: size }}"), 80)["1"]);
    assert!(values == 20 && lengths > 10, "{values} {lengths}");

    let folder = tempfile::tempdir().expect("a folder");
    let from = |bytes: &[u8], settings: &str| {
        let path = folder.path().join("values");
        std::fs::write(&path, bytes).expect("a file");
        written(&format!("{{ file: '{}'{settings} }}", path.display()), 4)
            .into_values()
            .flatten()
            .collect::<Vec<_>>()
    };
    assert_eq!(
        from(b"a\r\n\xff b\n\n#c\n", ""),
        [&b"a"[..], b"\xff b", b"#c", b"a"]
    );
    assert_eq!(
        from(b"\xff\xfea\0\r\0\n\0\xfc\0", ""),
        ["a", "ü", "a", "ü"].map(str::as_bytes)
    );
    assert_eq!(
        from(b"sep=;\nid;body\n1;a,b\n", ", column: body"),
        [b"a,b"; 4]
    );
    assert_eq!(from(b"a\n\0b\n", ", split: none"), [b"a\n\0b\n"; 4]);
    assert_eq!(
        from(b"id,body\n1,\"x,\n\"\"y\"\n2, z\n", ", column: body"),
        [&b"x,\n\"y"[..], b" z", b"x,\n\"y", b" z"]
    );
}

#[test]
fn existing_keys_are_read_and_nothing_is_changed() {
    let Some(server) = redis(&["--save", ""]) else {
        return;
    };
    let mut connection = server.connect();
    for key in 1..=30 {
        let () = connection.set(format!("user:{key}"), 1).expect("SET");
    }
    let () = connection.set(b"user:\xff", 1).expect("SET");
    let () = connection.hset("user:hash", 1, 1).expect("HSET");
    let changes = server.info("rdb_changes_since_last_save");
    on(
        &server,
        "keys: { existing: true, name: 'user:{i}', count: 41 }\nphases: [ read: { keys: 1..41 } ]
expect: [read.hits == 30, read.misses == 10]",
    );
    let found = on(
        &server,
        "keys: { existing: { match: 'user:*', type: string }, count: 1k }
phases: [ read: {}, mix: { operations: { get: 1, mget: 1 }, keys: zipfian, count: 100 } ]
expect: [read.hits == 31, read.distinct == 31, read.errors == 0, mix.misses == 0]",
    );
    assert!(
        !serde_json::to_string(&found)
            .expect("JSON")
            .contains("user:17")
    );
    on(
        &server,
        "keys: { existing: {}, count: 5 }\nphases: [ read: { operations: exists } ]\nexpect: [read.hits == 5]",
    );
    assert_eq!(server.info("rdb_changes_since_last_save"), changes);

    let plan = workload::parse(&format!(
        "target: {}\nkeys: {{ existing: {{ match: 'no*' }}, count: 5 }}\nphases: [ read: {{}} ]",
        server.url()
    ));
    let error = run(&plan.expect("a plan"), |_| ());
    assert!(
        error
            .expect_err("no keys")
            .to_string()
            .contains("has 0 keys that match `no*`")
    );
}

fn assert_refused(start: &str, operation: &str, words: &str) {
    let message = refusal(&format!(
        "{start}\nphases: [ mix: {{ count: 1, operations: {{ a: {{ send: {operation} }} }} }} ]"
    ));
    assert!(message.contains(words), "{operation}: {message}");
}

#[test]
fn incomplete_transactions_are_refused() {
    for (operation, words) in [
        ("MULTI", "`MULTI` is not always followed by EXEC"),
        ("[get, EXEC]", "`EXEC` has no MULTI before it"),
        ("[MULTI, 'WATCH {key}', EXEC]", "`WATCH` cannot be sent"),
        ("['WATCH {key}', get], on_miss: UNWATCH", "`WATCH` is not"),
        ("[]", "`send` is empty"),
        ("'SCAN 0', restart_after: 2", "has no effect"),
    ] {
        assert_refused("keys: { count: 9 }", operation, words);
    }
}

#[test]
fn what_a_cluster_or_a_client_library_cannot_do_is_refused() {
    let start = "target: embedded-cluster\nkeys: { count: 9 }";
    let watched = "'WATCH {key}', then: [MULTI, 'INCR a{key}', EXEC]";
    for operation in ["[MULTI, 'INCR {key}', 'INCR {key2}', EXEC]", watched] {
        assert_refused(start, operation, "same hash slot");
    }
    assert_refused(
        &format!("{start}\nclient: ioredis-6"),
        "[get, set]",
        "client libraries do not support",
    );
}

#[test]
fn writes_to_existing_keys_are_refused() {
    let start = "target: redis://127.0.0.1:1\nkeys: { count: 9, existing: true }";
    for operation in [
        "'GETDEL {key}', effect: read",
        "'GET {key}', on_miss: set",
        "'MY.GET {key}'",
    ] {
        assert_refused(start, operation, "could change the server");
    }
}

#[test]
fn a_simulation_and_a_replay_weigh_the_reads_of_a_trace() {
    let folder = tempfile::tempdir().expect("a folder");
    let trace = folder.path().join("trace.csv");
    std::fs::write(&trace, "key,size\na,10\nb,100\na,10\nc,1000\nb,100\na,10\n").expect("a file");
    let yaml = format!(
        "phases: [ replay: {{ file: '{}', format: csv, columns: {{ key: key, size: size }}, on_miss: set }} ]",
        trace.display()
    );
    let bytes = |recording: &Recording, variant: usize| {
        let phase = serde_json::to_value(&recording.variants[variant].repetitions[0].phases[0])
            .expect("JSON");
        ["hits", "misses"].map(|name| number(&phase["value_bytes"][name]))
    };
    assert_eq!(bytes(&passes(&yaml), 0), [120, 1110]);
    // Four sizes of LRU are computed together, and fewer one by one.
    for sizes in [&[2, 3][..], &[2, 3, 1, 4]] {
        let mut plan = workload::parse(&yaml).expect("a plan");
        let sizes: Vec<_> = sizes.iter().map(|keys| CacheSize::Keys(*keys)).collect();
        let settings = variants::choose(
            &mut plan,
            &Default::default(),
            None,
            &[Policy::named("lru").unwrap()],
            &sizes,
            1.0,
        )
        .expect("settings");
        let recording =
            simulate(&plan, &Default::default(), &settings, 1.0, Vec::new()).expect("a recording");
        let of = |keys| {
            bytes(
                &recording,
                settings
                    .iter()
                    .position(|one| one.size == CacheSize::Keys(keys))
                    .expect("a cache"),
            )
        };
        assert_eq!([of(2), of(3)], [[10, 1220], [120, 1110]]);
    }
}
