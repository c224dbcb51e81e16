//! Runs workloads on the real memcached, also through twemproxy, and compares the results with what the server itself reports.

mod counts;
mod pages;
mod protocols;
mod refusals;

use cachebench_model::recording::records::{Recording, Repetition};

use crate::common::memcached::Memcached;
use crate::common::program_or_skip;
use crate::tool::Place;

const PROTOCOLS: [&str; 3] = ["meta", "text", "binary"];

/// The flood of `lru_flood`, in which the first 1,000 keys are read `reads` times. `more` are further lines.
fn flood(reads: u32, more: &str) -> String {
    format!(
        "name: f\nkeys: {{ count: 10000 }}\nvalues: {{ fixed: 1000b }}\nsettle: 300ms\nphases:\n  \
         - save: {{ keys: 0..5000, pipeline: 50 }}\n  - read: {{ keys: 0..1000, count: {reads}000, pipeline: 50 }}\n  \
         - flood: {{ keys: 5000..10000, pipeline: 50 }}\n\
         survival: {{ groups: {{ read: 0..1000, unread: 1000..5000, flooded: 5000..10000 }} }}\n{more}"
    )
}

fn run(workload: &str, options: &str) -> Recording {
    let place = Place::with(workload);
    place.must_end(0, &format!("run workload.yaml --quiet --out out {options}"));
    place.recording()
}

fn repetition(recording: &Recording, variant: usize) -> &Repetition {
    &recording.variants[variant].repetitions[0]
}

/// Checks the survival of the read, unread and flooded keys in percent, within two points.
#[track_caller]
fn assert_survival(repetition: &Repetition, expected: [f64; 3]) {
    let groups = &repetition.survival.as_ref().unwrap().groups;
    let found: Vec<f64> = groups
        .iter()
        .map(|group| 100.0 * group.present as f64 / (group.written + group.refused) as f64)
        .collect();
    let is_close = found
        .iter()
        .zip(expected)
        .all(|(found, expected)| (found - expected).abs() <= 2.0);
    assert!(
        is_close && found.len() == 3,
        "{found:?} instead of {expected:?}"
    );
}

/// The expected figures in this file were measured with a client that only sends the commands of memcached.
#[test]
fn a_started_memcached_keeps_a_key_from_its_second_read_on() {
    if program_or_skip("memcached", "survival").is_none() {
        return;
    }
    let target = "target: { spawn: { program: memcached, threads: 1, memory-limit: 7mb } }\n";
    let once = run(
        &flood(
            1,
            &format!("{target}compare: {{ disable-evictions: [false, true] }}"),
        ),
        "",
    );
    assert_survival(repetition(&once, 0), [0.0, 29.9, 100.0]);
    let last = repetition(&once, 0).samples.last().unwrap();
    assert_eq!((last.keys, last.evicted_keys), (6195, 3805));
    assert_eq!(
        (
            once.server.name.as_str(),
            once.server.configuration["protocol"].as_str()
        ),
        ("memcached", "meta")
    );
    assert_survival(repetition(&once, 1), [100.0, 100.0, 23.9]);
    assert_eq!(repetition(&once, 1).phases[2].errors["OOM"], 3805);

    let twice = run(
        &flood(
            2,
            &format!("{target}compare: {{ lru_maintainer: [true, false] }}"),
        ),
        "",
    );
    assert_survival(repetition(&twice, 0), [100.0, 4.9, 100.0]);
    assert_survival(repetition(&twice, 1), [0.0, 29.9, 100.0]);
}

#[test]
fn a_running_memcached_loses_no_page_to_the_lease_and_is_left_empty() {
    let Some(server) = Memcached::start("-m 7") else {
        return;
    };
    let recording = run(&flood(2, ""), &format!("--target {}", server.url()));
    assert_survival(repetition(&recording, 0), [100.0, 4.9, 100.0]);
    assert_eq!(server.stat("curr_items"), 0);
}

#[test]
fn keys_survive_behind_twemproxy_as_on_three_small_servers() {
    let servers: Option<Vec<_>> = (0..3).map(|_| Memcached::start("-m 2")).collect();
    let Some((proxy, servers)) =
        servers.and_then(|servers| Some((Memcached::proxy(&servers)?, servers)))
    else {
        return;
    };
    let target = format!("--target {}", proxy.url());
    let refused =
        Place::with(&flood(1, "")).must_end(2, &format!("run workload.yaml --out out {target}"));
    refused.must_be(2, &["does not report", "--allow evict"]);
    assert_eq!(
        servers
            .iter()
            .map(|server| server.stat("cmd_set"))
            .sum::<u64>(),
        0
    );

    let recording = run(&flood(1, ""), &format!("{target} --allow evict"));
    assert_survival(repetition(&recording, 0), [0.0, 7.8, 100.0]);
    assert_eq!(
        servers
            .iter()
            .map(|server| server.stat("curr_items"))
            .sum::<u64>(),
        0
    );
}

#[test]
fn keys_survive_on_three_sharded_servers_as_behind_twemproxy() {
    let servers: Option<Vec<_>> = (0..3).map(|_| Memcached::start("-m 2")).collect();
    let Some(servers) = servers else {
        return;
    };
    let hosts: Vec<_> = servers
        .iter()
        .map(|server| format!("127.0.0.1:{}", server.port))
        .collect();
    let running = run(
        &flood(1, ""),
        &format!("--target memcached://{}?hashing=modulo", hosts.join(",")),
    );
    assert_survival(repetition(&running, 0), [0.0, 7.8, 100.0]);
    assert!(servers.iter().all(|server| server.stat("curr_items") == 0));
    let target =
        "target: { spawn: { program: memcached, servers: 3, hashing: modulo, memory-limit: 2 } }";
    let started = run(&flood(1, target), "");
    assert_survival(repetition(&started, 0), [0.0, 7.8, 100.0]);
    assert_eq!(
        repetition(&started, 0).samples.last().unwrap().keys,
        3 * 1770
    );
}

/// A running server would also count the reads of the lease, whose number depends on the time.
#[test]
fn the_counts_of_a_mix_equal_the_stats_of_the_server() {
    if program_or_skip("memcached", "counts").is_none() {
        return;
    }
    let workload = "target: spawn:memcached\nkeys: { count: 600 }\nvalues: { uniform: { min: 0b, max: 40kb } }\nphases:\n  \
        - mix: { operations: { get: 50%, mget: 10%, set: 20%, del: 20% }, count: 1500, clients: 3, pipeline: 8, ttl: 40d }\n\
        compare: { protocol: [meta, text, binary] }\n";
    let recording = run(workload, "");
    for (variant, protocol) in PROTOCOLS.into_iter().enumerate() {
        let repetition = repetition(&recording, variant);
        let (phase, stats) = (&repetition.phases[0], repetition.samples.last().unwrap());
        assert!(
            phase.errors.is_empty() && phase.hits > 100,
            "{protocol}: {phase:?}"
        );
        assert_eq!(
            (phase.hits, phase.misses),
            (stats.hits, stats.misses),
            "{protocol}"
        );
    }
}

#[test]
fn a_replay_has_the_hits_of_its_trace_and_spares_other_keys() {
    replay_in("meta");
}

/// The binary protocol cannot list keys.
#[test]
fn the_keys_of_a_replay_are_deleted_by_their_names() {
    replay_in("binary");
}

fn replay_in(protocol: &str) {
    let Some(server) = Memcached::start("-m 64") else {
        return;
    };
    server.ask("set theirs 0 0 1\r\nx\r\n", "STORED");
    let long = "k".repeat(300);
    let commands = [
        "\"SET\" \"a b\" \"1\"".to_owned(),
        format!("\"SETEX\" \"{long}\" \"4000000\" \"2\""),
        "\"HSET\" \"h\" \"f\" \"v\"".to_owned(),
        format!("\"MGET\" \"a b\" \"a_b\" \"{long}\" \"{long}x\" \"theirs\""),
        "\"STRLEN\" \"a b\"".to_owned(),
    ];
    let log: String = commands
        .iter()
        .map(|command| format!("1700000000.000000 [0 127.0.0.1:1] {command}\n"))
        .collect();
    let place = Place::with(
        "name: r\nphases: [ replay: { file: log, format: monitor, on_miss: nothing } ]\n",
    );
    std::fs::write(place.folder().join("log"), log).unwrap();
    place.must_end(
        0,
        &format!(
            "run workload.yaml --quiet --out out --target {}?protocol={protocol}",
            server.url()
        ),
    );
    let recording = place.recording();
    let phase = &repetition(&recording, 0).phases[0];
    assert_eq!((phase.hits, phase.misses, phase.errors.len()), (3, 3, 0));
    let is_about_hset =
        |warning: &String| warning.contains("memcached does not have them (HSET 1)");
    assert!(
        recording.warning_sentences().iter().any(is_about_hset),
        "{:?}",
        recording.warning_sentences()
    );
    assert_eq!(
        (
            server.stat("curr_items"),
            server.ask("get theirs\r\n", "END").len()
        ),
        (1, 2)
    );
}

#[test]
fn memtier_speaks_each_protocol() {
    let each = |protocol| {
        let server = Memcached::start("")?;
        let options = "-t 1 -c 2 -n 100 --ratio 0:1 --hide-histogram";
        Place::with("").must_end(
            0,
            &format!(
                "memtier -s 127.0.0.1 -p {} -P memcache_{protocol} {options}",
                server.port
            ),
        );
        let stats = ["get_misses", "curr_items"].map(|name| server.stat(name));
        assert_eq!(stats, [200, 0], "{protocol}");
        Some(())
    };
    std::thread::scope(|scope| PROTOCOLS.map(|protocol| drop(scope.spawn(move || each(protocol)))));
}

#[test]
fn capacity_says_how_close_the_pages_come() {
    if program_or_skip("memcached", "capacity").is_none() {
        return;
    }
    let place = Place::with(
        "target: spawn:memcached\nkeys: { count: 400 }\nvalues: { fixed: 1000b }\ncapacity: { keys: 200 }\n\
         phases: [ save: { keys: all, pipeline: 50 } ]\n",
    );
    let wide =
        "run workload.yaml --quiet --out out --set keys.count=10000 --set capacity.keys=6000";
    let refused = place.must_end(1, &format!("{wide} --set capacity.tolerance=2%"));
    refused.must_be(1, &["7 MiB", "6,195 keys", "885", "tolerance: 4%"]);
}
