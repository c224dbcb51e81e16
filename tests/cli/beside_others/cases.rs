//! Tests what a run beside the keys of others says and leaves, in cases that drawn workloads do not reach.

use std::process::Stdio;

use cachebench_model::recording::records::Outcome;

use super::servers::{self, MIB, Shared};
use crate::common::memcached::Memcached;
use crate::common::wait::wait_until;
use crate::common::{Kind, Server, wait_while_running};
use crate::tool::{Ending, Place};

/// Returns a Redis with 2,000 keys of others and so many bytes free.
fn redis(free: u64) -> Option<Shared> {
    let shared = Shared::single(Kind::Redis, 2000)?;
    shared.leave_free(|_| free);
    Some(shared)
}

fn run(shared: &Shared) -> String {
    format!(
        "run workload.yaml --quiet --out out --target {}",
        shared.url()
    )
}

#[test]
fn a_run_that_does_not_fit_is_stopped_near_the_limit_and_keeps_its_results() {
    let Some(shared) = redis(8 * MIB) else { return };
    // Redis gives each value 20 KiB, so 409 fill the free memory.
    let place =
        Place::with("keys: { count: 500 }\nvalues: { fixed: 16384b }\nphases: [ save, read ]");
    let words = [
        "stopped in phase `save`",
        "no free memory for the next write",
        "--allow evict",
    ];
    place.must_end(1, &run(&shared)).must_be(1, &words);
    shared.assert_untouched("after the stop");
    let recording = place.recording();
    assert!(matches!(recording.outcome, Outcome::Failed(_)));
    let phases = &recording.variants[0].repetitions[0].phases;
    assert_eq!((phases.len(), phases[0].errors.len()), (1, 0));
    assert!(
        (310..369).contains(&phases[0].operations),
        "{}",
        phases[0].operations
    );
}

#[test]
fn replies_that_do_not_fit_together_are_fetched_in_turn() {
    let Some(shared) = redis(8 * MIB) else { return };
    let place = Place::with(
        "keys: { count: 4 }\nvalues: { fixed: 500kb }\nphases: [ save, read: { keys: uniform, count: 400, clients: 10, pipeline: 20 } ]",
    );
    place.must_end(0, &run(&shared));
    shared.assert_untouched("after 200 replies of 500 KiB in flight");
    let recording = place.recording();
    assert_eq!(recording.variants[0].repetitions[0].phases[1].hits, 400);
    let is_told =
        |text: &String| text.contains("`read`") && text.contains("requests were held back");
    assert!(
        recording.warning_sentences().iter().any(is_told),
        "{:?}",
        recording.warning_sentences()
    );
}

#[test]
fn large_values_of_others_are_read_without_evicting_any() {
    let Some(shared) = Shared::single(Kind::Redis, 2000) else {
        return;
    };
    let server = &shared.nodes[0];
    (0..100).for_each(|key| server.ask::<()>(&format!("SETRANGE large:{key} 150000 x")));
    shared.leave_free(|_| 8 * MIB);
    // The names are read in their order, so all large values come at once, after small ones.
    let by_scan = "keys: { existing: { match: '*' }, count: 5000 }\nphases: [ read: { clients: 20, pipeline: 16 } ]";
    let by_template = "keys: { existing: true, name: '{i}', count: 100 }\nphases:\n  \
        - mix: { name: small, operations: { 'GET app:{key}': 100% }, count: 100 }\n  \
        - mix: { name: large, operations: { 'MGET large:{key} large:1 large:2': 100% }, count: 200, clients: 20, pipeline: 8 }";
    for (workload, requests) in [(by_scan, 2100), (by_template, 200)] {
        let place = Place::with(workload);
        place.must_end(0, &run(&shared));
        let recording = place.recording();
        let last = recording.variants[0].repetitions[0].phases.last().unwrap();
        assert_eq!(
            (last.operations, last.misses, server.info("evicted_keys")),
            (requests, 0, 0)
        );
    }
}

#[test]
fn replies_can_be_larger_than_all_data() {
    for command in [
        "SRANDMEMBER s{key} -10",
        "HMGET h{key} f f f f f f",
        "ECHO {value}",
    ] {
        let Some(shared) = redis(16 * MIB) else {
            return;
        };
        let place = Place::with(&format!(
            "keys: {{ count: 1 }}\nvalues: {{ fixed: 200kb }}\nphases:\n  \
             - mix: {{ name: write, operations: {{ write: {{ share: 100%, send: ['SADD s{{key}} {{value}}', 'HSET h{{key}} f {{value}}'] }} }}, count: 1 }}\n  \
             - mix: {{ operations: {{ '{command}': 100% }}, count: 160, clients: 10, pipeline: 16 }}"
        ));
        place.must_end(0, &run(&shared));
        shared.assert_untouched(command);
    }
}

#[test]
fn one_large_value_may_take_a_quarter_of_the_free_memory() {
    let Some(shared) = redis(8 * MIB) else { return };
    let place = Place::with(
        "keys: { count: 1 }\nphases: [ mix: { operations: { 'SETBIT {key} {number:1..16000000} 1': 100% }, count: 200 } ]",
    );
    place.must_end(0, &run(&shared));
    place.must_end(
        0,
        &format!("bench {} -t set -d 1500000 -n 3 -c 1 -q", shared.url()),
    );
    shared.assert_untouched("after the large values");
}

#[test]
fn a_reply_that_is_larger_than_the_free_memory_is_not_asked_for() {
    let Some(shared) = redis(8 * MIB) else { return };
    let place = Place::with(
        "keys: { count: 1 }\nvalues: { fixed: 4000b }\nphases:\n  - mix: { name: push, operations: { rpush: 100% }, count: 1200, pipeline: 8 }\n  \
         - mix: { name: range, operations: { 'LRANGE {key} 0 9': 100% }, count: 10 }\n  \
         - mix: { name: all, operations: { 'LRANGE {key} 0 -1': 100% }, count: 10 }\n",
    );
    place
        .must_end(1, &run(&shared))
        .must_be(1, &["in phase `all`", "the next reply"]);
    shared.assert_untouched("after the stop");
}

#[test]
fn long_requests_take_memory_although_they_store_nothing() {
    let Some(shared) = redis(8 * MIB) else { return };
    let line = format!(
        "bench {} -q -n 500 -P 8 -d 300000 ping __data__",
        shared.url()
    );
    Place::with("")
        .must_end(1, &line)
        .must_be(1, &["the run was stopped", "fewer clients"]);
    shared.assert_untouched("after the stop");
}

#[test]
fn too_many_clients_are_refused() {
    let Some(shared) = redis(2 * MIB) else { return };
    let place = Place::with("keys: { count: 10 }\nphases: [ read: { count: 1000, clients: 100 } ]");
    place
        .must_end(2, &run(&shared))
        .must_be(2, &["fewer clients"]);
    shared.assert_untouched("after the refusal");
}

#[test]
fn a_full_cache_refuses_before_the_clients_connect() {
    let Some(shared) = Shared::single(Kind::Redis, 60_000) else {
        return;
    };
    let (place, server) = (Place::with(""), &shared.nodes[0]);
    let bench = |options: &str| format!("bench {} -n 500 -q {options}", shared.url());
    for (options, words) in [
        ("-c 200 GET key:__rand_int__", "fewer clients (at most"),
        ("-t incr -c 1", "no free memory"),
    ] {
        shared.leave_free(|_| 300 << 10);
        place.must_end(2, &bench(options)).must_be(2, &[words]);
        assert_eq!(server.calls("set"), 0, "not even a lease is written");
        shared.assert_untouched(options);
    }
    shared.leave_free(|_| 0);
    place.must_end(0, &bench("-c 4 GET key:__rand_int__"));

    // A cache that has evicted before counts as full, although some memory is free.
    shared.leave_free(|_| MIB);
    let evicted = server.info("evicted_keys");
    assert!(evicted > 0);
    place
        .must_end(2, &bench("-c 900 GET key:__rand_int__"))
        .must_be(2, &["fewer clients"]);
    assert_eq!(server.info("evicted_keys"), evicted);
}

fn warnings_with(place: &Place, words: &str) -> Vec<String> {
    let warnings = place.recording().warning_sentences().into_iter();
    warnings.filter(|text| text.contains(words)).collect()
}

#[test]
fn guessed_sizes_are_told() {
    let Some(shared) = redis(8 * MIB) else { return };
    let guesses = |keys: &str, command: &str| {
        let place = Place::with(&format!(
            "keys: {{ {keys} count: 10 }}\nphases: [ mix: {{ operations: {{ '{command}': 100% }}, count: 10 }} ]"
        ));
        place.must_end(0, &run(&shared));
        warnings_with(&place, "guesses").join("\n")
    };
    let existing = "existing: true, name: 'app:{i}',";
    assert_eq!([guesses("", "set"), guesses(existing, "get")], ["", ""]);
    assert_eq!(guesses(existing, "GET {key}0"), "");
    let script = r#"EVAL "return 1" 1 {key}"#;
    let place = Place::with(&format!(
        "keys: {{ count: 1 }}\nphases: [ mix: {{ operations: {{ '{script}': 100% }}, count: 3 }} ]"
    ));
    place.must_end(0, &format!("{} --allow scripts", run(&shared)));
    assert_eq!(warnings_with(&place, "each EVAL needs").len(), 1);
}

#[test]
fn scripts_and_transactions_are_watched_too() {
    let script =
        r#"{ 'EVAL "redis.call(\"SET\", KEYS[1], string.rep(\"x\", 100000))" 1 {key}': 100% }"#;
    let transaction = "{ write: { share: 100%, send: [MULTI, 'SET {key} {value}', 'APPEND {key} {value}', EXEC] } }";
    for operations in [script, transaction] {
        let Some(shared) = redis(8 * MIB) else { return };
        let place = Place::with(&format!(
            "keys: {{ count: 400 }}\nvalues: {{ fixed: 30kb }}\n\
             phases: [ mix: {{ operations: {operations}, order: sequential, count: 400, clients: 4, pipeline: 50 }} ]"
        ));
        let line = format!("{} --allow scripts", run(&shared));
        place.must_end(1, &line).must_be(1, &["the next write"]);
        shared.assert_untouched(operations);
    }
}

#[test]
fn small_timed_runs_and_pings_just_work() {
    let Some(shared) = redis(32 * MIB) else {
        return;
    };
    let (place, url) = (Place::with(""), shared.url());
    place.must_end(
        0,
        &format!("memtier {url} --test-time 1 --rate-limiting 10 --quiet"),
    );
    shared.assert_untouched("after memtier");
    shared.nodes[0].ask::<()>("CONFIG SET maxmemory-policy noeviction");
    place.must_end(0, &format!("bench {url} -t ping_mbulk,get -n 200 -q"));
}

#[test]
fn evictions_by_the_owner_are_the_risk_of_a_run() {
    let Some(shared) = redis(8 * MIB) else { return };
    let server = &shared.nodes[0];
    let place = Place::with("keys: { count: 10 }\nphases: [ read: { rate: 50/s, for: 1h } ]");
    let mut command = place.command(&run(&shared));
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    wait_while_running(&mut child, "the reads begin", || server.calls("get") > 10);
    let mut owner = redis::pipe();
    owner
        .cmd("SETRANGE")
        .arg(("large", 8 * MIB, "x"))
        .ping()
        .del("large");
    owner.exec(&mut server.connect()).unwrap();
    assert!(server.info("evicted_keys") > 0);
    rustix::process::kill_process(
        rustix::process::Pid::from_child(&child),
        rustix::process::Signal::INT,
    )
    .unwrap();
    let ending = Ending::from(child.wait_with_output().unwrap());
    let text = ending
        .stdout
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(text.contains("risk: Keys of others may be lost"), "{text}");
    let evicted = cachebench_model::stats::format::count(server.info("evicted_keys"));
    assert!(
        text.contains(&format!("evicted {evicted} keys during the run")),
        "{text}"
    );
    let gate = Ending::of(&mut place.command("gate out --objective errors==0")).stdout;
    assert!(
        gate.find("The server evicted keys").expect(&gate) < gate.find("interrupted").expect(&gate),
        "{gate}"
    );
}

#[test]
fn kept_keys_are_the_workloads_own_and_outlast_a_refusal() {
    let Some(shared) = Shared::single(Kind::Redis, 0) else {
        return;
    };
    shared.leave_free(|_| 12 * MIB);
    let server = &shared.nodes[0];
    let place = Place::with(
        "name: w\nkeys: { count: 2000 }\nvalues: { fixed: 4000b }\nclean_up: never\nphases: [ save: { pipeline: 16 } ]",
    );
    let kept = || server.ask::<Vec<String>>("KEYS cachebench:w:key-*").len();
    place.must_end(0, &run(&shared));
    place.must_end(
        0,
        &format!("{} --allow config --set capacity.bytes=20mb", run(&shared)),
    );
    server.ask::<()>("SET theirs 1");
    for when in ["after", "always"] {
        let line = format!("{} --set clean_up={when}", run(&shared));
        let refusals = [
            "--set values.fixed=40kb",
            "--allow config --set capacity.bytes=20mb",
            "--clients 10000",
        ];
        for options in refusals {
            place.must_end(2, &format!("{line} {options}"));
            assert_eq!(kept(), 2000, "{when} {options}");
        }
    }
    place.must_end(0, &format!("{} --set clean_up=after", run(&shared)));
    assert_eq!(server.ask::<Vec<String>>("KEYS *"), ["theirs"]);
}

#[test]
fn a_full_memcached_is_read_without_a_lease() {
    let Some(server) = servers::memcached(3) else {
        return;
    };
    let (value, full) = ("x".repeat(100), |server: &Memcached| {
        server.stat("evictions") > 0
    });
    let mut written = 0;
    while !full(&server) {
        let writes: String = (written..written + 500)
            .map(|key| format!("ms more:{key} 100 q\r\n{value}\r\n"))
            .collect();
        server.ask(&format!("{writes}mn\r\n"), "MN");
        written += 500;
    }
    let before = ["evictions", "curr_items"].map(|name| server.stat(name));
    let place =
        Place::with("name: w\nkeys: { count: 100 }\nvalues: { fixed: 95b }\nphases: [ read ]");
    place.must_end(
        0,
        &format!(
            "run workload.yaml --quiet --out out --target {}",
            server.url()
        ),
    );
    assert_eq!(
        ["evictions", "curr_items"].map(|name| server.stat(name)),
        before
    );
}

#[test]
fn the_file_of_extstore_is_not_filled() {
    let place = Place::with(
        "keys: { count: 1M }\nvalues: { fixed: 8000b }\nphases: [ mix: { operations: { set: 1 }, rate: 1k/s, for: 1h } ]",
    );
    let file = place.folder().join("values");
    let options = format!(
        "-m 32 -o ext_page_size=4,ext_wbuf_size=2,ext_item_age=1,ext_path={}:32m",
        file.display()
    );
    let Some(server) = Memcached::start(&options) else {
        return;
    };
    let value = "x".repeat(8000);
    let writes: String = (0..200)
        .map(|key| format!("ms app:{key} 8000 q\r\n{value}\r\n"))
        .collect();
    server.ask(&format!("{writes}mn\r\n"), "MN");
    let line = format!(
        "run workload.yaml --quiet --out out --target {}",
        server.url()
    );
    place
        .must_end(1, &line)
        .must_be(1, &["the run was stopped", "extstore"]);
    let lost = ["evictions", "extstore_page_evictions"].map(|name| server.stat(name));
    assert_eq!(lost, [0, 0]);
}

#[test]
fn a_replica_with_less_room_limits_the_run() {
    let Some(shared) = Shared::single(Kind::Redis, 2000) else {
        return;
    };
    let master = &shared.nodes[0];
    master.ask::<()>("CONFIG SET repl-diskless-sync-delay 0");
    let replica = Server::start(
        Kind::Redis,
        &["--replicaof", "127.0.0.1", &master.port.to_string()],
    )
    .unwrap();
    wait_until("the replica has the keys", || {
        master
            .ask::<String>("INFO replication")
            .contains("state=online")
    });
    wait_until("the replica has loaded them", || {
        replica
            .ask::<String>("INFO replication")
            .contains("master_link_status:up")
    });
    shared.leave_free(|_| 32 * MIB);
    let limit = replica.info("used_memory") + 4 * MIB;
    replica.ask::<()>(&format!("CONFIG SET maxmemory {limit}"));
    let place = Place::with(
        "keys: { count: 2000 }\nvalues: { fixed: 4000b }\nphases: [ save: { pipeline: 16 }, read: { read_from: replicas } ]",
    );
    place
        .must_end(1, &run(&shared))
        .must_be(1, &["stopped in phase `save`"]);
    assert!(replica.info("used_memory_peak") < limit);
    let left_out = format!("replica 127.0.0.1:{} was not checked", replica.port);
    assert_eq!(warnings_with(&place, &left_out), [""; 0]);

    // Without CONFIG, a limit of 0 beside an eviction policy may be a hidden one.
    replica.ask::<()>("CONFIG SET maxmemory 0 maxmemory-policy allkeys-lru");
    replica.ask::<()>("ACL SETUSER default -config");
    place.must_end(0, &format!("{} --set keys.count=10", run(&shared)));
    assert_eq!(warnings_with(&place, &left_out).len(), 1);
    let on_master = Place::with("keys: { count: 10 }\nphases: [ save ]");
    on_master.must_end(0, &run(&shared));
    assert_eq!(warnings_with(&on_master, &left_out).len(), 1);
}
