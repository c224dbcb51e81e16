//! Tests the setting `capacity`: the wanted number of keys must fit into the server, whatever else uses memory.

use std::fs;

use cachebench_model::recording::records::Recording;
use cachebench_runner::Event;
use cachebench_workload as workload;
use cachebench_workload::{Changes, load};

use crate::common::wait::wait_until;
use crate::common::{Kind, Server};
use crate::{Allow, plan_for, run};

/// Returns the number of keys on the server at the end of the last phase of the first repetition.
fn keys(recording: &Recording) -> u64 {
    let samples = &recording.variants[0].repetitions[0].samples;
    samples.last().expect("sampled").keys
}

/// Replays a trace with 900 keys on a server with room for `capacity` keys. Returns the recording and the number of keys
/// that fit according to the calibration.
fn replayed(capacity: u64) -> (Recording, u64) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut trace = String::from("id,size\n");
    // The trace has 900 keys with values of 1,000 bytes or more, each requested twice in a row. The setting `values`
    // alone would give values of 100 bytes.
    for key in 0..900 {
        let line = format!("a-name-that-is-long-{key},{}\n", 1000 + key % 7);
        trace.push_str(&line.repeat(2));
    }
    fs::write(folder.path().join("trace"), trace).expect("room");
    let yaml = format!(
        "
keys: {{ count: 900 }}
target: {{ embedded: {{ maxmemory-policy: allkeys-lru }} }}
capacity: {{ keys: {capacity} }}
phases: [ replay: {{ file: trace, format: csv, columns: {{ key: id, size: size }}, on_miss: set }} ]
"
    );
    let file = folder.path().join("workload.yaml").display().to_string();
    let plan = load(&file, &yaml, &Changes::default()).expect("a workload without flaws");
    let mut fitting = 0;
    let recording = run(&plan, |event| {
        if let Event::Calibrated { fitting_keys, .. } = event {
            fitting = fitting_keys;
        }
    })
    .expect("a recording");
    (recording, fitting)
}

#[test]
fn keys_of_a_trace_have_the_names_and_sizes_of_the_trace() {
    let (recording, _) = replayed(300);
    assert!(keys(&recording).abs_diff(300) <= 3, "{}", keys(&recording));
}

#[test]
fn a_capacity_above_the_number_of_keys_is_reported_as_written() {
    let (recording, fitting) = replayed(2000);
    assert_eq!(keys(&recording), 900);
    assert!(fitting.abs_diff(2000) <= 9, "{fitting}");
    assert!(
        !recording
            .warning_sentences()
            .iter()
            .any(|text| text.contains("capacity")),
        "{:?}",
        recording.warning_sentences()
    );
}

const FLOOD: &str = "
keys: { count: 6000 }
values: { fixed: 1000b }
capacity: { keys: 3000 }
phases: [ save: { pipeline: 20 } ]
survival: {}
compare: { maxmemory-policy: [allkeys-lru] }
";

/// Starts a server with a synchronized replica.
fn with_replica(kind: Kind) -> Option<(Server, Server)> {
    let eager = [
        "--repl-diskless-sync-delay",
        "0",
        "--repl-backlog-size",
        "4mb",
    ];
    let (master, replica) = (Server::start(kind, &eager)?, Server::start(kind, &eager)?);
    let mut connection = replica.connect();
    redis::cmd("REPLICAOF")
        .arg("127.0.0.1")
        .arg(master.port)
        .exec(&mut connection)
        .expect("REPLICAOF");
    let is_linked = || {
        let info: String = redis::cmd("INFO")
            .arg("replication")
            .query(&mut connection)
            .expect("INFO");
        info.contains("master_link_status:up")
    };
    wait_until("the replica is linked", is_linked);
    Some((master, replica))
}

/// The replication backlog counts towards `maxmemory` and grows to 4 MiB during the run, which is as much memory as all
/// 3,000 keys need. The server must still have room for 3,000 keys.
#[test]
fn the_replication_backlog_reduces_the_memory_for_keys() {
    for kind in [Kind::Redis, Kind::Valkey] {
        let Some((master, _replica)) = with_replica(kind) else {
            continue;
        };
        let recording = run(&plan_for(&master, FLOOD, Allow::All), |_| ()).expect("a recording");
        let survival = recording.variants[0].repetitions[0].survival.as_ref();
        let present = survival.map_or(0, |survival| survival.present);
        assert!(present.abs_diff(3000) <= 150, "{}: {present}", kind.name());
    }
}

/// A hash with twenty fields needs many times the memory of a string. So the memory limit for a `capacity` in keys must
/// be determined with the commands that the workload sends.
#[test]
fn capacity_refers_to_the_values_that_the_workload_writes() {
    let half_hashes = "{ 'HSET {key} {fields:20}': 50%, 'SET {key} {value}': 50% }";
    for operation in [
        "'HSET {key} {fields:20}'",
        "'RPUSH {key} a b c d {value}'",
        half_hashes,
    ] {
        let yaml = format!(
            "
keys: {{ count: 5000 }}
values: {{ fixed: 20b }}
target: {{ embedded: {{ maxmemory-policy: allkeys-lru }} }}
capacity: {{ keys: 2000 }}
phases: [ mix: {{ keys: {{ sequential: {{ range: all }} }}, count: 5000, pipeline: 10, operations: {operation} }} ]
"
        );
        let plan = workload::parse(&yaml).unwrap_or_else(|error| panic!("{error}"));
        let recording = run(&plan, |_| ()).expect("a recording");
        let keys = keys(&recording);
        assert!(keys.abs_diff(2000) <= 100, "{operation}: {keys}");
    }
}

/// Pages need ten times the memory of users, and each kind is written by its own command after a miss.
#[test]
fn capacity_refers_to_the_mix_of_values_in_the_full_cache() {
    for (pages, users) in [(50, 50), (10, 90)] {
        let yaml = format!(
            "
target: {{ embedded: {{ maxmemory-policy: allkeys-lru }} }}
keys:
  pages: {{ count: 2k, values: {{ fixed: 2kb }} }}
  users: {{ count: 2k, values: {{ fixed: 20b }} }}
capacity: {{ keys: 800 }}
phases:
  - mix:
      count: 5k
      keys: uniform
      pipeline: 16
      operations:
        page: {{ share: {pages}%, send: 'GET {{key}}', keyspace: pages, on_miss: set }}
        user: {{ share: {users}%, send: 'HGETALL {{key}}', keyspace: users, on_miss: 'HSET {{key}} {{fields:10}}' }}
"
        );
        let recording = run(&workload::parse(&yaml).expect("a workload"), |_| ());
        let keys = keys(&recording.expect("a recording"));
        assert!(keys.abs_diff(800) <= 40, "{pages}% pages: {keys}");
    }
}

#[test]
fn capacity_refers_to_later_phases_to_templates_and_to_the_written_key_space() {
    for phases in [
        "save: { keys: 0..100 }, mix: { keys: uniform, count: 4k, pipeline: 16, operations: 'HSET {key} {fields:20}' }",
        "mix: { keys: uniform, count: 4k, pipeline: 16, operations: 'SET page:{key} {value}{value}{value}' }",
        "save: { keys: large, pipeline: 16 }",
    ] {
        let yaml = format!(
            "
target: {{ embedded: {{ maxmemory-policy: allkeys-lru }} }}
keys: {{ small: {{ count: 2k, values: {{ fixed: 50b }} }}, large: {{ count: 2k, values: {{ fixed: 200b }} }} }}
capacity: {{ keys: 800 }}
phases: [ {phases} ]
"
        );
        let recording = run(&workload::parse(&yaml).expect("a workload"), |_| ());
        let keys = keys(&recording.expect("a recording"));
        assert!(keys.abs_diff(800) <= 40, "{phases}: {keys}");
    }
}

/// The latency histograms of the eight commands that read take the room of 700 of these keys. The buffers of the connections, which
/// shrink whenever a client is idle, are worth up to 150. The second repetition has a new server.
#[test]
fn the_wanted_number_of_small_keys_fits_into_real_servers() {
    let reads = "GET STRLEN TTL PTTL TYPE EXPIRETIME BITCOUNT DUMP".split(' ');
    let reads: Vec<_> = reads
        .map(|name| format!("'{name} {{key}}': 12.5%"))
        .collect();
    let reads = reads.join(", ");
    for program in [Kind::Redis, Kind::Valkey]
        .map(Kind::program)
        .iter()
        .flatten()
    {
        let yaml = format!(
            "
target: {{ spawn: {{ program: '{}', maxmemory-policy: allkeys-lru }} }}
keys: {{ count: 10000 }}
values: {{ fixed: 200b }}
capacity: {{ keys: 6000 }}
phases:
  - save: {{ keys: 0..5000 }}
  - mix: {{ keys: uniform, count: 800, operations: {{ {reads} }} }}
  - flood: {{ keys: 5000..10000, count: 10k }}
survival: {{}}
repeat: 2
",
            program.display()
        );
        let recording = run(&workload::parse(&yaml).expect("a workload"), |_| ());
        for repetition in &recording.expect("a recording").variants[0].repetitions {
            let present = repetition.survival.as_ref().expect("a probe").present;
            assert!(present.abs_diff(6000) <= 300, "{program:?}: {present}");
        }
    }
}

/// The limit is calibrated with the start of the trace, whose values are small.
#[test]
fn a_variant_that_keeps_another_number_of_keys_than_wanted_causes_a_warning() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let trace = folder.path().join("trace");
    let rows = (0..900).map(|key| format!("k{key},{}\n", if key < 600 { 1000 } else { 3000 }));
    fs::write(&trace, rows.collect::<String>()).expect("room");
    let yaml = format!(
        "
capacity: {{ keys: 300 }}
phases: [ replay: {{ file: {trace:?}, format: csv, columns: {{ key: 1, size: 2 }}, on_miss: set }} ]
compare: {{ maxmemory-policy: [noeviction, allkeys-lru] }}
"
    );
    let recording = run(&workload::parse(&yaml).expect("a workload"), |_| ()).expect("a recording");
    let told: Vec<_> = recording
        .warning_sentences()
        .into_iter()
        .filter(|text| text.contains("but `capacity` asks for"))
        .collect();
    assert!(
        told.len() == 1 && told[0].starts_with("`allkeys-lru`"),
        "{told:?}"
    );
}

/// LFU keeps the small values that were read, and exact LRU needs more memory for each key.
#[test]
fn every_variant_has_room_for_the_wanted_keys() {
    let yaml = "
keys: { small: { count: 1000, values: { fixed: 20b } }, large: { count: 4000, values: { fixed: 1kb } } }
capacity: { keys: 1000 }
phases: [ save: { keys: small, pipeline: 16 }, read: { keys: small, pipeline: 16 }, flood: { keys: large, pipeline: 16 } ]
compare: { maxmemory-policy: [allkeys-lru-exact, allkeys-lfu, allkeys-lru] }
";
    let recording = run(&workload::parse(yaml).expect("a workload"), |_| ()).expect("a recording");
    for variant in &recording.variants {
        let kept = variant.repetitions[0].samples.last().expect("sampled").keys;
        assert!(kept.abs_diff(1000) <= 50, "{}: {kept}", variant.label);
    }
}

#[test]
fn capacity_refers_to_the_key_spaces_and_ttls_of_the_keys_that_stay() {
    for traffic in [
        "keys: { a: { count: 2k, weight: 90%, values: { fixed: 200b } }, b: { count: 2k, weight: 10%, values: { fixed: 1kb } } }
phases: [ mix: { operations: { set: 100% }, keys: uniform, count: 2k, pipeline: 16 } ]",
        "keys: { count: 2k }
values: { fixed: 10b }
phases: [ save: { ttl: 1h, pipeline: 16 }, mix: { name: lasting, operations: { set: 100% }, count: 4k, pipeline: 16 } ]",
    ] {
        let yaml = format!(
            "target: {{ embedded: {{ maxmemory-policy: allkeys-lru }} }}\ncapacity: {{ keys: 500 }}\n{traffic}"
        );
        let plan = workload::parse(&yaml).expect("a workload without flaws");
        let kept = keys(&run(&plan, |_| ()).expect("a recording"));
        assert!(kept.abs_diff(500) <= 25, "{kept} keys with {traffic}");
    }
}
