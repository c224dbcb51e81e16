//! Tests the replay of traces: every request is sent as recorded, and the hit ratio is compared with the optimal one.

use std::fs;
use std::io::Write as _;

use cachebench_loadgen::StopFlag;
use cachebench_model::recording::records::{Outcome, PhaseRecord, Recording};
use cachebench_runner::{Event, RunError};
use cachebench_workload::{Changes, load};
use tempfile::TempDir;

use crate::common::{Kind, Server};
use crate::{Each, assert_closed, phases, run};

/// Creates a folder that contains a trace file.
fn folder(trace: &[u8]) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder");
    fs::write(folder.path().join("trace"), trace).expect("room");
    folder
}

/// Lets a replay send only the requests of its trace, unless its `settings` say what follows a miss.
fn as_recorded(settings: &str) -> String {
    if settings.contains("on_miss") {
        settings.to_owned()
    } else {
        format!("on_miss: nothing, {settings}")
    }
}

/// Replays the trace in `folder` with `settings`, on an embedded server with room for 200 keys.
fn replayed(folder: &TempDir, settings: &str) -> Result<Recording, RunError> {
    let settings = as_recorded(settings);
    let yaml = format!(
        "
keys: {{ name: \"object:{{i}}\", count: 1000 }}
target: {{ embedded: {{ maxmemory-policy: allkeys-lru-exact }} }}
capacity: {{ keys: 200 }}
phases: [ replay: {{ file: trace, {settings} }} ]
"
    );
    let file = folder.path().join("workload.yaml").display().to_string();
    let plan = load(&file, &yaml, &Changes::default()).unwrap_or_else(|error| panic!("{error}"));
    run(&plan, |_| ())
}

fn recorded(folder: &TempDir, settings: &str) -> Recording {
    replayed(folder, settings).unwrap_or_else(|error| panic!("{error}"))
}

fn only(recording: &Recording) -> &PhaseRecord {
    assert_eq!(recording.outcome, Outcome::Complete);
    let [phase] = phases(recording) else {
        panic!("one phase")
    };
    assert_closed(phase);
    phase
}

/// Generates a trace of `count` requests at `per_second` requests per second, in which keys recur.
fn oracle(count: u32, per_second: u32) -> Vec<u8> {
    let mut state = 1_u64;
    let record = |number| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        // The minimum of two random numbers makes low keys more frequent.
        let id = ((state >> 33) % 800).min((state >> 13) % 800);
        let time: u32 = 1_000 + number / per_second;
        [
            &time.to_le_bytes()[..],
            &id.to_le_bytes(),
            &100_u32.to_le_bytes(),
            &(-1_i64).to_le_bytes(),
        ]
        .concat()
    };
    (0..count).flat_map(record).collect()
}

#[test]
fn a_trace_is_replayed_completely_below_the_optimal_hit_ratio() {
    let folder = folder(&zstd::encode_all(&oracle(20_000, 1000)[..], 3).expect("packed"));
    let settings =
        "format: oracle_general, speed: as_fast_as_possible, on_miss: set, clients: 3, pipeline: 5";
    let recording = recorded(&folder, settings);
    let phase = only(&recording);
    let kinds = &phase.operations_by_kind;
    assert_eq!((kinds["get"], kinds["set"]), (20_000, phase.misses));
    assert_eq!(
        (phase.hits + phase.misses, phase.lateness.as_ref()),
        (20_000, None)
    );
    let drawn = phase.drawn.as_ref().expect("worked out");
    let (census, ideal) = (
        drawn.census.expect("counted"),
        drawn.ideal.expect("worked out"),
    );
    assert_eq!(drawn.requests, 20_000);
    assert!((700..=800).contains(&census.distinct), "{census:?}");
    let measured = phase.hits as f64 / 20_000.0;
    assert!(
        measured < ideal.hit_ratio && ideal.hit_ratio < 1.0,
        "{measured} of {ideal:?}"
    );
    // The keys of the trace are numbers. The replay generates names for them, and writes values with the sizes in the
    // trace.
    let keys = recording.variants[0].repetitions[0]
        .samples
        .last()
        .expect("sampled")
        .keys;
    assert!((190..=210).contains(&keys), "{keys}");
}

#[test]
fn a_trace_with_times_is_an_open_loop_and_seconds_are_spread() {
    let folder = folder(&oracle(2_000, 500));
    let recording = recorded(
        &folder,
        "format: oracle_general, speed: 2x, clients: 4, for: 1m",
    );
    let phase = only(&recording);
    assert_eq!((phase.due, phase.in_flight), (2_000, 0));
    // Four seconds of the trace take two seconds at speed 2x. The requests within a second must not be sent in one burst, for which a
    // few intervals would be enough. Most of them may be missing, because the machine can pause.
    assert!(phase.elapsed_s > 1.9, "{}", phase.elapsed_s);
    assert!(phase.lateness.is_some() && phase.service_time.is_some());
    let busy = recording.variants[0].repetitions[0].timeline.iter();
    let busy = busy.filter(|interval| interval.operations > 0).count();
    assert!(busy > 50, "{busy} intervals of 10 ms");
}

/// A key is written with a TTL of 2 s and read after 1, 5 and 6 s. At any speed of the replay, only the first read
/// hits.
const EXPIRING: &str = "time,id,ttl,op\n0,a,2,set\n1,a,,get\n5,a,,get\n6,a,,get\n";

#[test]
fn keys_expire_when_they_did_in_the_trace() {
    let folder = folder(EXPIRING.as_bytes());
    let columns = "columns: { key: id, time: time, ttl: ttl, operation: op }";
    for speed in ["as_fast_as_possible", "1000x"] {
        let yaml = format!(
            "keys: {{ count: 10 }}\ntarget: {{ embedded: {{ clock: virtual }} }}\nphases: [ replay: {{ on_miss: nothing, file: trace, format: \
             csv, {columns}, speed: {speed} }} ]\n"
        );
        let file = folder.path().join("workload.yaml").display().to_string();
        let plan = load(&file, &yaml, &Changes::default()).expect("a workload without flaws");
        let recording = run(&plan, |_| ()).expect("a recording");
        let phase = only(&recording);
        assert_eq!((phase.hits, phase.misses), (1, 2), "{speed}");
    }
}

#[test]
fn a_fast_replay_with_ttls_on_a_real_clock_causes_a_warning() {
    let folder = folder(EXPIRING.as_bytes());
    let warnings = |ttl: &str| {
        let yaml = format!(
            "keys: {{ count: 10 }}\ntarget: {{ embedded: {{ clock: real }} }}\nphases: [ replay: {{ file: trace, format: csv, on_miss: nothing, \
             columns: {{ key: id, time: time, operation: op{ttl} }}, speed: as_fast_as_possible }} ]\n"
        );
        let file = folder.path().join("workload.yaml").display().to_string();
        let plan = load(&file, &yaml, &Changes::default()).expect("a workload without flaws");
        run(&plan, |_| ())
            .expect("a recording")
            .warning_sentences()
            .join("\n")
    };
    assert!(warnings(", ttl: ttl").contains("the hit ratio may be too high"));
    assert!(!warnings("").contains("the hit ratio may be too high"));
}

#[test]
fn a_trace_with_a_single_timestamp_is_replayed_at_the_nominal_rate() {
    let mut trace = String::from("time,id,ttl,op\n7,a,2,set\n");
    (0..3000).for_each(|_| trace.push_str("7,a,,get\n"));
    let recording = recorded(
        &folder(trace.as_bytes()),
        "format: csv, columns: { key: id, time: time, ttl: ttl, operation: op }, speed: as_fast_as_possible",
    );
    let phase = only(&recording);
    // At the nominal rate of 1,000 requests per second, a TTL of 2 s lasts for 2,000 requests. Expiry has a resolution
    // of 10 ms.
    assert!(phase.hits.abs_diff(2000) <= 10, "{}", phase.hits);
    let is_told = |text: &String| text.contains("1000 requests");
    assert!(
        recording.warning_sentences().iter().any(is_told),
        "{:?}",
        recording.warning_sentences()
    );
}

#[test]
fn limits_end_a_replay() {
    let folder = folder(&oracle(5_000, 1));
    let recording = recorded(
        &folder,
        "format: oracle_general, speed: as_fast_as_possible, limit: 1234",
    );
    assert_eq!(only(&recording).operations, 1234);
    let recording = recorded(&folder, "format: oracle_general, for: 300ms");
    let phase = only(&recording);
    assert!(phase.due <= 2, "a request a second: {}", phase.due);
}

#[test]
fn a_monitor_log_is_replayed_without_dangerous_commands() {
    let mut trace = Vec::new();
    for line in [
        r#""SET" "a" "1" "EX" "100""#,
        r#""FLUSHALL""#,
        r#""get" "a""#,
        r#""CONFIG" "SET" "maxmemory" "1""#,
        r#""MSET" "b" "2" "c" "3""#,
        r#""SHUTDOWN" "NOSAVE""#,
        r#""GET" "nothing""#,
        r#""DEL" "b" "c""#,
    ] {
        writeln!(trace, "1339518083.107412 [0 127.0.0.1:60866] {line}").expect("room");
    }
    let recording = recorded(
        &folder(&trace),
        "format: monitor, speed: as_fast_as_possible",
    );
    let phase = only(&recording);
    let kinds = &phase.operations_by_kind;
    assert_eq!(
        (kinds["reads"], kinds["writes"], kinds["deletes"]),
        (2, 2, 1)
    );
    assert_eq!((phase.hits, phase.misses, phase.errors.len()), (0, 2, 0));
    let warning = recording
        .warning_sentences()
        .into_iter()
        .find(|text| text.contains("were not replayed"));
    let warning = warning.expect("it is told");
    assert!(
        warning.starts_with("25.0% of the log") && warning.contains("(CONFIG 1, SHUTDOWN 1)"),
        "{warning}"
    );
}

#[test]
fn a_corrupt_trace_ends_the_phase_and_keeps_the_results() {
    // The corrupt record is after the part of the trace that is checked before the run.
    let mut bytes = oracle(71_000, 1000);
    bytes.truncate(24 * 70_000 + 7);
    let recording = recorded(
        &folder(&bytes),
        "format: oracle_general, speed: as_fast_as_possible, pipeline: 100",
    );
    let Outcome::Failed(why) = &recording.outcome else {
        panic!("{:?}", recording.outcome)
    };
    for word in ["trace", "record 70001", "byte 1680000"] {
        assert!(why.contains(word), "no `{word}` in {why}");
    }
    assert_eq!(phases(&recording)[0].operations, 70_000);
}

#[test]
fn invalid_traces_are_rejected_before_the_start() {
    let refused = |bytes: &[u8], settings: &str| {
        let error = replayed(&folder(bytes), settings).expect_err("refused");
        error.to_string()
    };
    let oracle_general = "format: oracle_general";
    assert!(refused(b"", oracle_general).contains("contains no requests"));
    assert!(refused(b"short", oracle_general).contains("byte 0"));
    assert!(refused(&[0xff; 48], oracle_general).contains("check that the trace format is right"));
    assert!(
        refused(b"\x28\xb5\x2f\xfdgarbage", oracle_general)
            .contains("check that the file is complete")
    );
    assert!(refused(b"a,b\n1,2\n", "format: csv, columns: { key: id }").contains("no column `id`"));
    assert!(refused(b"hello\n", "format: monitor").contains("does not start with a time"));
    let large = refused(
        b"a,100000000\n",
        "format: csv, columns: { key: 1, size: 2 }, clients: 10, pipeline: 10",
    );
    assert!(large.contains("lower `pipeline`"), "{large}");
    let late = [b"a,get\n".repeat(5000).as_slice(), b"a,2a\n"].concat();
    let late = refused(&late, "format: csv, columns: { key: 1, operation: 2 }");
    assert!(
        late.contains("record 5001") && late.contains("\"2a\": get"),
        "{late}"
    );
    let empty = tempfile::tempdir().expect("a temporary folder");
    let missing = replayed(&empty, oracle_general)
        .expect_err("refused")
        .to_string();
    assert!(missing.contains("cannot read the trace"), "{missing}");
    fs::create_dir(empty.path().join("trace")).expect("room");
    let folder = replayed(&empty, oracle_general)
        .expect_err("refused")
        .to_string();
    assert!(folder.contains("is a folder"), "{folder}");
}

/// Writes a log in the format of MONITOR with these commands. Each has the number of its database.
fn monitored(commands: &[(u32, &str)]) -> TempDir {
    let line = |(database, command): &(u32, &str)| {
        format!("1339518083.107412 [{database} 127.0.0.1:60866] {command}\n")
    };
    folder(commands.iter().map(line).collect::<String>().as_bytes())
}

/// Keys with the same name in different databases are different keys.
#[test]
fn keys_in_different_databases_are_independent() {
    let log = monitored(&[
        (0, r#""SET" "a" "1""#),
        (1, r#""GET" "a""#),
        (1, r#""SET" "b" "1""#),
        (2, r#""DEL" "a" "b""#),
        (0, r#""GET" "a""#),
        (1, r#""GET" "b""#),
        (0, r#""GET" "b""#),
        (1, r#""MGET" "a" "b" "b""#),
    ]);
    let recording = recorded(&log, "format: monitor, speed: as_fast_as_possible");
    let phase = only(&recording);
    assert_eq!((phase.hits, phase.misses), (4, 3));
    assert_eq!(phase.operations_by_kind["mget"], 1);
    // The optimal hit ratio must be computed for the same reads.
    let ideal = phase.drawn.as_ref().and_then(|drawn| drawn.ideal);
    assert_eq!(ideal.map(|ideal| ideal.hit_ratio), Some(4.0 / 7.0));
}

#[test]
fn misses_in_a_monitor_log_are_followed_by_writes_if_enabled() {
    let get = (0, r#""get" "a""#);
    let log = monitored(&[
        get,
        get,
        (0, r#""HGET" "h" "f""#),
        get,
        (1, r#""GET" "a""#),
        (0, r#""MGET" "b" "a" "c""#),
        (0, r#""MGET" "a" "b" "c""#),
        (0, r#""GETEX" "d" "EX" "60""#),
        (0, r#""GETEX" "d" "EX" "60""#),
    ]);
    let settings = "format: monitor, speed: as_fast_as_possible, on_miss: set";
    let recording = recorded(&log, settings);
    let phase = only(&recording);
    let kinds = &phase.operations_by_kind;
    assert_eq!((phase.hits, phase.misses), (2 + 1 + 3 + 1, 3 + 2 + 1));
    assert_eq!((kinds["get"], kinds["set"], kinds["reads"]), (4, 6, 1));
}

/// Returns a log of `commands`, which are separated by commas.
fn logged(commands: &str) -> TempDir {
    let quoted = |command: &str| format!("\"{}\"", command.replace(' ', "\" \""));
    let commands: Vec<String> = commands.split(", ").map(quoted).collect();
    monitored(
        &commands
            .iter()
            .map(|one| (0, one.as_str()))
            .collect::<Vec<_>>(),
    )
}

/// Replays the log in `folder` with `settings` on `target`, which has no memory limit.
fn on_target(folder: &TempDir, target: &str, settings: &[&str]) -> Recording {
    let phase = |settings: &&str| {
        let settings = as_recorded(settings);
        format!(
            "replay: {{ file: trace, format: monitor, speed: as_fast_as_possible, {settings} }}"
        )
    };
    let phases: Vec<String> = settings.iter().map(phase).collect();
    let yaml = format!("target: {target}\nphases: [ {} ]\n", phases.join(", "));
    let file = folder.path().join("workload.yaml").display().to_string();
    let plan = load(&file, &yaml, &Changes::default()).unwrap_or_else(|error| panic!("{error}"));
    run(&plan, |_| ()).expect("a recording")
}

#[test]
fn a_miss_of_any_type_is_followed_by_a_write_of_that_type() {
    let reads = "HGETALL a, HMGET b x y, LRANGE c 0 9, SISMEMBER d x, ZSCORE e x, XLEN f, PFCOUNT g, STRLEN h, SUNION i j";
    let log = logged(&format!(
        "{reads}, {reads}, HGET b z, MGET a k, HLEN a, EXISTS l, TTL l"
    ));
    let recording = on_target(&log, "embedded", &["on_miss: set, ttl: 1h, clients: 4"]);
    let phase = only(&recording);
    assert_eq!(
        (phase.hits, phase.misses, phase.errors.len()),
        (10 + 3, 10 + 3, 0)
    );
    assert_eq!(phase.operations_by_kind["set"], 10 + 1);
    assert_eq!(phase.missing_fields, 1);
}

#[test]
fn all_keys_of_a_long_mget_are_counted_and_written() {
    let keys: Vec<String> = (0..1500).map(|number| format!("k{number}")).collect();
    let log = logged(&format!("SET k1400 1, MGET {0}, MGET {0}", keys.join(" ")));
    for (on_miss, hits) in [("on_miss: nothing", 2), ("on_miss: set", 1501)] {
        let recording = on_target(&log, "embedded", &[on_miss]);
        assert_eq!(
            (only(&recording).hits, only(&recording).misses),
            (hits, 3000 - hits)
        );
    }
}

#[test]
fn flushdb_deletes_the_keys_of_an_earlier_replay_in_a_cluster() {
    let pairs: Vec<String> = (0..600).map(|number| format!("k{number} 1")).collect();
    let log = logged(&format!(
        "FLUSHDB, EXISTS k0 k599 k99, MSET {}, EXISTS k0 k599",
        pairs.join(" ")
    ));
    let recording = on_target(&log, "embedded-cluster", &["name: first", "name: second"]);
    assert_eq!(phases(&recording).len(), 2);
    for phase in phases(&recording) {
        assert_closed(phase);
        assert_eq!((phase.hits, phase.misses, phase.operations), (2, 3, 4));
    }
}

#[test]
fn a_server_that_forbids_memory_usage_is_probed_with_exists() {
    let Some(server) = Server::start(Kind::Redis, &["--rename-command", "MEMORY", ""]) else {
        return;
    };
    let log = logged("SADD s 1, SUNIONSTORE t s u, SISMEMBER s 2, SISMEMBER u 2, KEYS *");
    let recording = on_target(&log, &server.url(), &["clients: 1"]);
    let phase = only(&recording);
    assert_eq!((phase.hits, phase.misses, phase.errors.len()), (2, 2, 0));
    assert_eq!(phase.left_out.unwrap().some, 1, "KEYS is left out");
}

/// The expected hits after each write command of memcached, according to its protocol: only set and add create a
/// missing key, add does not change an existing key, and commands that change a value keep its TTL.
#[test]
fn memcached_writes_have_the_same_effect_as_in_memcached() {
    let rows = [
        "set,there",
        "replace,there",
        "cas,there",
        "append,there",
        "incr,there",
        "get,there",
        "replace,a",
        "get,a",
        "cas,b",
        "get,b",
        "append,c",
        "prepend,c",
        "get,c",
        "incr,d",
        "decr,d",
        "get,d",
        "add,e",
        "get,e",
        "set,f",
        "delete,f",
        "get,f",
    ];
    let rows = rows.map(|row| {
        let (operation, key) = row.split_once(',').expect("two words");
        format!("0,{key},5,7,1,{operation},0\n")
    });
    let settings = "format: twitter, speed: as_fast_as_possible";
    let recording = recorded(&folder(rows.concat().as_bytes()), settings);
    let phase = only(&recording);
    assert_eq!((phase.hits, phase.misses, phase.errors.len()), (2, 5, 0));
}

/// Redis commands in a trace have the same effect as in Redis: INCR and APPEND create a missing key, and EXPIRE does
/// not delete the key at once.
#[test]
fn redis_commands_in_a_table_have_the_same_effect_as_in_redis() {
    let rows = "op,key,size,ttl\nincr,a,2,\nget,a,2,\nset,b,4,\nincr,b,4,\nget,b,4,\nappend,c,9,\nexpire,c,9,100\nget,c,9,\n";
    let settings = "format: csv, columns: { key: key, operation: op, size: size, ttl: ttl }";
    let recording = recorded(&folder(rows.as_bytes()), settings);
    let phase = only(&recording);
    assert_eq!((phase.hits, phase.misses, phase.errors.len()), (3, 0, 0));
    let kinds = &phase.operations_by_kind;
    assert_eq!((kinds["incr"], kinds["set"], kinds["others"]), (2, 2, 1));
}

/// A replay determines its keys from the trace, so the workload need not set their number. The recording contains the
/// checksum of the trace.
#[test]
fn the_keys_of_a_replay_come_from_its_trace() {
    let folder = folder(b"a\nb\na\n");
    let file = folder.path().join("workload.yaml").display().to_string();
    let yaml = "phases: [ replay: { file: trace, format: ids, on_miss: set } ]";
    let plan = load(&file, yaml, &Changes::default()).unwrap_or_else(|error| panic!("{error}"));
    let recording = run(&plan, |_| ()).expect("a recording");
    assert_eq!((only(&recording).hits, only(&recording).misses), (1, 2));
    let cachebench_model::plan::Action::Load(load) = &recording.first_plan().phases[0].action
    else {
        panic!("a replay")
    };
    let content = load
        .recorded
        .as_ref()
        .and_then(|recorded| recorded.content.as_ref());
    let content = content.expect("what was read");
    // The expected checksum comes from the program xxh128sum.
    assert_eq!(
        (content.bytes, content.xxh128.as_str()),
        (6, "3139072ff15906ba165068c919f4aa56")
    );
}

/// If a replay is interrupted before the workers start, the thread that reads the trace must end too.
#[test]
fn a_replay_interrupted_before_its_first_request_ends() {
    let folder = folder(&oracle(200_000, 1000));
    let yaml = "
keys: { count: 1000 }
phases: [ replay: { file: trace, format: oracle_general, on_miss: nothing, speed: as_fast_as_possible } ]
";
    let file = folder.path().join("workload.yaml").display().to_string();
    let plan = load(&file, yaml, &Changes::default()).unwrap_or_else(|error| panic!("{error}"));
    let interrupt = StopFlag::new();
    let mut stop = Each(|event: Event<'_>| {
        if matches!(event, Event::PhaseBegan { .. }) {
            interrupt.pull();
        }
    });
    let ended = crate::common::run_plan(&plan, &mut stop, &interrupt);
    assert!(matches!(ended, Err(RunError::Interrupted)), "{ended:?}");
}

/// A server cannot answer two million requests in a second, so some requests of this trace are late when the replay is
/// interrupted. The replay must still end, and count them.
#[test]
fn a_replay_interrupted_with_overdue_requests_ends_and_counts_them() {
    let folder = folder(&oracle(2_000_000, 2_000_000));
    let yaml = "
keys: { count: 1000 }
phases: [ replay: { file: trace, format: oracle_general, on_miss: nothing } ]
";
    let file = folder.path().join("workload.yaml").display().to_string();
    let plan = load(&file, yaml, &Changes::default()).unwrap_or_else(|error| panic!("{error}"));
    let interrupt = StopFlag::new();
    let mut stop = Each(|event: Event<'_>| {
        if matches!(event, Event::Progress(_)) {
            interrupt.pull();
        }
    });
    let recording = crate::common::run_plan(&plan, &mut stop, &interrupt)
        .unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(recording.outcome, Outcome::Interrupted);
    let [phase] = phases(&recording) else {
        panic!("one phase")
    };
    assert!(phase.in_flight > 0);
    assert_closed(phase);
}

/// A log of strings and hashes whose refills are missing, so that the replay adds one directly after each miss.
fn mixed_log(options: &str) -> String {
    let set = format!("SET page:# {}{options}", "v".repeat(900));
    let commands = [
        "GET page:#",
        "HGET user:# name",
        &set,
        "MGET page:# page:1#",
        "HSET user:# name x",
    ];
    let line = |number: usize| {
        let key = (number * number % 211).min(number % 307).to_string();
        let words = commands[number % 5]
            .replace('#', &key)
            .replace(' ', "\" \"");
        format!(
            "{}.{:03}000 [0 127.0.0.1:5000] \"{words}\"\n",
            1_700_000_000 + number / 250,
            number % 250 * 4
        )
    };
    (0..2000).map(line).collect()
}

#[test]
fn a_log_in_batches_has_the_hits_of_single_commands() {
    for (options, limit) in [
        ("", ""),
        (" EX 1", ""),
        (
            "",
            "capacity: 100kb\ntarget: { embedded: { memory-like: none } }\n",
        ),
    ] {
        let folder = folder(mixed_log(options).as_bytes());
        let file = folder.path().join("workload.yaml").display().to_string();
        let [batched, single] = ["hit_ratio", "throughput"].map(|answer| {
            let yaml = format!(
                "{limit}answer: replay.{answer}\nphases: [ replay: {{ file: trace, format: monitor, on_miss: set, speed: as_fast_as_possible }} ]"
            );
            let recording = run(&load(&file, &yaml, &Changes::default()).unwrap(), |_| ()).unwrap();
            let phase = only(&recording);
            assert!(phase.hits > 100 && phase.misses > 10, "{yaml}");
            let drawn = phase.drawn.as_ref().map(|drawn| drawn.requests);
(phase.hits, phase.misses, phase.operations_by_kind.clone(), drawn)
        });
        assert_eq!(batched, single, "{options} {limit}");
    }
}
