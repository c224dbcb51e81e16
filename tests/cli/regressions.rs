//! Gives gates each kind of regression and each harmless change, and checks their verdicts. A proxy between cachebench and a server
//! causes those that no setting can.

mod baselines;
mod whole_runs;

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use serde_json::Value;

use crate::common::{Kind, Server};
use crate::tool::Place;

/// Changes the words of a command on its way to the server.
type Words = Vec<Vec<u8>>;
type Change = fn(&mut Words);

struct Proxy {
    url: String,
    change: Arc<Mutex<Change>>,
    _server: Server,
}

impl Proxy {
    fn start() -> Self {
        let server = Server::start(Kind::Cachebench, &[]).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("redis://{}", listener.local_addr().unwrap());
        let change = Arc::new(Mutex::new(equal as Change));
        let (shared, port) = (Arc::clone(&change), server.port);
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let change = *shared.lock().unwrap();
                thread::spawn(move || forward(&client, port, change));
            }
        });
        Self {
            url,
            change,
            _server: server,
        }
    }

    /// Returns the option that sends a run through the proxy with `change`.
    fn with(&self, change: Change) -> String {
        *self.change.lock().unwrap() = change;
        format!("--target {}", self.url)
    }
}

fn forward(client: &TcpStream, port: u16, change: Change) -> Option<()> {
    let mut server = TcpStream::connect(("127.0.0.1", port)).ok()?;
    client
        .set_nodelay(true)
        .and(server.set_nodelay(true))
        .ok()?;
    let (mut replies, mut back) = (server.try_clone().ok()?, client.try_clone().ok()?);
    thread::spawn(move || std::io::copy(&mut replies, &mut back));
    let mut requests = BufReader::new(client);
    while let Some(mut words) = command(&mut requests) {
        change(&mut words);
        server.write_all(&redis::pack_command(&words)).ok()?;
    }
    server.shutdown(std::net::Shutdown::Both).ok()
}

fn command(requests: &mut BufReader<&TcpStream>) -> Option<Words> {
    let number = |requests: &mut BufReader<&TcpStream>| {
        let mut line = String::new();
        requests.read_line(&mut line).ok()?;
        line.get(1..)?.trim_end().parse::<usize>().ok()
    };
    let words = (0..number(requests)?).map(|_| {
        let mut word = vec![0; number(requests)? + 2];
        requests.read_exact(&mut word).ok()?;
        word.truncate(word.len() - 2);
        Some(word)
    });
    words.collect()
}

/// Whether the command is a SET of the workload for a key whose name contains `part`.
fn sets(words: &[Vec<u8>], part: &str) -> bool {
    words[0] == b"SET" && String::from_utf8_lossy(&words[1]).contains(part)
}

fn equal(_: &mut Words) {}

fn refuses(words: &mut Words) {
    if sets(words, "item:1") {
        words.push(b"NONSENSE".to_vec());
    }
}

fn corrupts(words: &mut Words) {
    if sets(words, "item:1") {
        words[2][50] ^= 1;
    }
}

/// The server answers OK, and stores nothing.
fn loses(words: &mut Words) {
    if sets(words, "session:1") {
        *words = vec![b"SELECT".to_vec(), b"0".to_vec()];
    }
}

fn pads(words: &mut Words) {
    if sets(words, "item:") {
        words[2].resize(8000, b'x');
    }
}

fn shrinks(words: &mut Words) {
    if sets(words, "item:") {
        words[2].truncate(8);
    }
}

const TWO_SPACES: &str = r#"
keys:
  items: { name: "item:{i}", count: 90, weight: 90%, values: { fixed: 2000b } }
  sessions: { name: "session:{i}", count: 10, weight: 10%, values: { fixed: 100b } }
phases:
  - save: { pipeline: 10 }
  - read: { pipeline: 10 }
"#;

/// Runs a gate and returns its JSON. The exit code must agree with the checks.
fn gate(place: &Place, options: &str) -> Value {
    let line = format!("gate {options} --quiet --output-format json");
    let output = place.command(&line).output().unwrap();
    let result: Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    let code = if with_outcome(&result, "failed").is_empty() {
        0
    } else {
        3
    };
    assert_eq!(output.status.code(), Some(code), "{result:#}");
    result
}

fn with_outcome<'a>(result: &'a Value, outcome: &str) -> Vec<&'a str> {
    let checks = result["checks"].as_array().unwrap().iter();
    let wanted = checks.filter(|check| check["outcome"] == outcome);
    wanted
        .map(|check| check["name"].as_str().unwrap())
        .collect()
}

/// The names of the failed checks of a gate, separated by commas.
fn failed(place: &Place, options: &str) -> String {
    with_outcome(&gate(place, options), "failed").join(", ")
}

#[test]
fn failures_fail_with_and_without_a_baseline_unless_they_have_a_limit() {
    let proxy = Proxy::start();
    let checked = format!("{TWO_SPACES}values: {{ fixed: 100b, verify: true }}");
    let place = Place::with(&checked);
    let cases: [(Change, &str, &str); 3] = [
        (refuses, "", "save.errors"),
        (corrupts, "", "read.corrupt"),
        (loses, "--set read_back=true", "read_back.lost"),
    ];
    for (change, options, name) in cases {
        let target = proxy.with(change);
        // A limit for another kind of failure excuses nothing.
        let other = "--objective unanswered==0 --objective read.foreign==0";
        assert_eq!(
            failed(
                &place,
                &format!("workload.yaml {target} {options} {other} --out bad")
            ),
            name
        );
        assert_eq!(
            failed(&place, "bad --baseline bad"),
            name,
            "the baseline has them too"
        );
        assert_eq!(failed(&place, &format!("bad --objective {name}<=20")), "");
        assert_eq!(failed(&place, &format!("bad --objective {name}>0")), "");
    }
}

#[test]
fn a_stored_baseline_finds_a_worse_key_space_and_more_memory() {
    let proxy = Proxy::start();
    let place = Place::with_baseline(TWO_SPACES, &proxy.with(equal));
    let cases: [(Change, &str); 4] = [
        (equal, ""),
        (shrinks, ""),
        (loses, "read.sessions.hit_ratio"),
        (pads, "bytes per key"),
    ];
    for (change, expected) in cases {
        let tolerances = "--tolerance hit_ratio=2% --tolerance bytes_per_key=50%";
        let options = format!(
            "workload.yaml {} --baseline base {tolerances} --out new",
            proxy.with(change)
        );
        assert_eq!(failed(&place, &options), expected);
    }
}

#[test]
fn errors_fail_an_ab_test_although_both_servers_have_them() {
    let place = Place::with(
        "target: { embedded: { maxmemory: 1 } }\nkeys: { count: 50 }\nread_back: true\nphases: [ save ]",
    );
    let options = "workload.yaml --baseline embedded --candidate embedded --slice 1ms --pair 4ms --warm-up 3ms --out ab";
    let result = gate(
        &place,
        &format!("{options} --candidate-set target.embedded.hz=20"),
    );
    assert!(
        with_outcome(&result, "failed").contains(&"save.errors"),
        "{result:#}"
    );
    assert_eq!(result["settings"][0]["what"], "hz");
    assert_eq!(
        place.json("ab/recording.json")["cells"][0]["repetitions"][0]["read_back"]["acknowledged"],
        0
    );
}

const FULL: &str = "
target: { embedded: { memory-like: none, maxmemory-policy: noeviction, maxmemory: 100kb } }
keys: { count: 100 }
values: { fixed: 1000b }
phases:
  - save: { pipeline: 10 }
  - mix: { operations: { get: 50%, set: 50% }, count: 200, pipeline: 10 }
expect: [ save.errors > 0, mix.errors > 0 ]
";

#[test]
fn expected_errors_may_not_grow_and_meet_no_objective_for_latency() {
    let place = Place::with_baseline(FULL, "");
    assert_eq!(
        failed(&place, "workload.yaml --baseline base --out same"),
        ""
    );
    let smaller = "workload.yaml --set target.embedded.maxmemory=90kb --out new";
    let others = "--baseline base --tolerance hit_ratio=100% --tolerance bytes_per_key=50%";
    assert_eq!(
        failed(&place, &format!("{smaller} {others}")),
        "save.errors"
    );
    assert_eq!(
        failed(&place, &format!("new {others} --tolerance save.errors=10")),
        ""
    );
    assert_eq!(
        failed(&place, &format!("new {others} --objective error_rate<90%")),
        ""
    );
    for (metric, is_met) in [
        ("mix.p99", false),
        ("mix.latency.max", false),
        ("mix.set.p50", false),
        ("mix.p10", true),
        ("mix.get.p99", true),
    ] {
        let failed = failed(&place, &format!("base --objective {metric}<1h"));
        assert_eq!(failed.is_empty(), is_met, "{metric}");
    }
}

#[test]
fn a_cache_that_refuses_the_pages_of_an_application_fails_the_gate() {
    let place = Place::with(
        "target: { embedded: { maxmemory: 1, maxmemory-policy: noeviction } }
application: { cache: global, servers: 1 }
origin: { embedded: { page_time: 1ms } }
keys: { count: 10 }
phases: [ mix: { operations: get, count: 20 } ]",
    );
    assert_eq!(
        failed(&place, "workload.yaml --objective errors==0 --out new"),
        "mix.cache_errors"
    );
    assert_eq!(failed(&place, "new --objective mix.cache_errors<100"), "");
}

const EVICTING: &str = "
target: { embedded: { memory-like: none, maxmemory-policy: allkeys-lru, maxmemory: 200kb, nominal_rate: 10/s } }
keys: { count: 400 }
values: { fixed: 1000b }
phases: [ save: { pipeline: 10 } ]
survival: { groups: { all: 0..400 } }
";

#[test]
fn every_exact_metric_is_compared_and_the_verdict_names_the_setting() {
    let place = Place::with_baseline(EVICTING, "");
    let with =
        |set: &str| format!("workload.yaml --baseline base --out new --set target.embedded.{set}");
    assert_eq!(
        failed(&place, &with("maxmemory-policy=allkeys-random")),
        "survival.fidelity"
    );
    assert_eq!(failed(&place, &with("maxmemory-samples=64")), "");
    let larger = with("maxmemory=300kb --markdown notes/verdict.md");
    assert_eq!(failed(&place, &larger), "final_memory");
    let verdict = place.text("notes/verdict.md");
    for part in [
        "| maxmemory | `204800` | `307200` |",
        "](../new/report.html)",
    ] {
        assert!(verdict.contains(part), "{part} in {verdict}");
    }
    assert_eq!(
        failed(&place, "new --baseline base --tolerance final_memory=40%"),
        "final_memory"
    );
    assert_eq!(
        failed(&place, "new --baseline base --tolerance final_memory=60%"),
        ""
    );
    place
        .must_end(2, "gate new --baseline base --tolerance hit_ratio=1")
        .must_be(2, &["has no unit"]);
}

#[test]
fn what_a_run_could_not_check_is_inconclusive() {
    for (values, phases, objective, name) in [
        (
            "",
            "save: { keys: a }, save: { name: hashes, keys: b, operations: 'PFADD {key} a' }",
            "read_back.lost==0",
            "read_back.lost",
        ),
        (
            "",
            "save: { operations: 'PFADD {key} a' }",
            "errors==0",
            "read_back.lost",
        ),
        (
            "",
            "save: { ttl: 1ms }, pause: 20ms",
            "read_back.lost==0",
            "read_back.lost",
        ),
        (
            "target: { embedded: { servers: 2 } }\nevents: [{ phase: read, at: 1h, kill: server 1 }]",
            "save, read",
            "errors==0",
            "event: kill server 1",
        ),
        (
            "target: { embedded: { servers: 2 } }\nevents: [{ phase: read, at: 1s, kill: server 1 }]",
            "save, read",
            "errors==0 --target embedded",
            "events",
        ),
        (
            "values: { fixed: 100b, verify: true }",
            "save: { keys: a }, read: { keys: a, operations: 'GETEX {key} PERSIST' }",
            "errors==0",
            "read.corrupt",
        ),
    ] {
        let place = Place::with(&format!(
            "keys: {{ a: {{ count: 9 }}, b: {{ count: 9 }} }}\nread_back: true\n{values}\nphases: [ {phases} ]"
        ));
        let result = gate(
            &place,
            &format!("workload.yaml --objective {objective} --out new"),
        );
        // A missed event also leaves the objective of each phase unknown.
        let objectives = if name.starts_with("event") {
            &["save: errors==0", "read: errors==0"][..]
        } else {
            &[]
        };
        assert_eq!(
            with_outcome(&result, "cannot_tell"),
            [objectives, &[name]].concat(),
            "{result:#}"
        );
    }
}

/// The server loses each key that the workload touches.
fn forgets(words: &mut Words) {
    if words[0] == b"TOUCH" {
        words[0] = b"DEL".to_vec();
    }
}

#[test]
fn lost_writes_of_every_type_are_counted_also_if_the_key_was_created_again() {
    // The writes before and after the loss of 3 of 9 keys, and whether these lack a write at the end.
    let cases = [
        ("HSET K a {value}", "HSET K b {value}", true),
        ("HINCRBY K a 2", "HINCRBY K a 2", true),
        ("SADD K a b", "SREM K a", true),
        ("SADD K a b c", "SPOP K 2", true),
        ("ZADD K 1.5 a", "ZINCRBY K 0.1 a", true),
        ("RPUSH K a b", "LPOP K", true),
        ("RPUSH K a b c", "LTRIM K 0 1", true),
        ("XADD K * a b", "XADD K MAXLEN 5 * a b", true),
        ("SET K {value} EX 3600", "APPEND K a", true),
        ("SETEX K 3600 7", "DECR K", true),
        ("MSET K {value}", "EXPIRE K 3600", true),
        ("HSET K a b", "DEL K", false),
        ("SET K a PX 1", "EXISTS K", false),
    ];
    let (mut yaml, mut expected) = (
        "keys: { name: 'k{i}', count: 9 }\nread_back: true\nphases:\n".to_owned(),
        Vec::new(),
    );
    for (case, (before, after, is_lost)) in cases.into_iter().enumerate() {
        for (step, (command, keys)) in [(before, 9), ("TOUCH K", 3), (after, 9)]
            .into_iter()
            .enumerate()
        {
            let command = command.replace(" K", &format!(" {{key}}:{case}"));
            yaml += &format!(
                "  - save: {{ name: p{case}_{step}, keys: 0..{keys}, clients: 1, operations: '{command}' }}\n"
            );
        }
        expected.extend(
            (0..3)
                .filter(|_| is_lost)
                .map(|key| format!("k{key}:{case}")),
        );
    }
    let (proxy, place) = (Proxy::start(), Place::with(&yaml));
    let kept = gate(
        &place,
        &format!(
            "workload.yaml {} --objective errors==0 --out kept",
            proxy.with(equal)
        ),
    );
    assert_eq!(kept["verdict"], "passed", "{kept:#}");
    let options = format!(
        "workload.yaml {} --objective errors==0 --out lost",
        proxy.with(forgets)
    );
    assert_eq!(failed(&place, &options), "read_back.lost");
    let table = std::fs::read_to_string(place.folder().join("lost/lost_writes.csv")).unwrap();
    let names = table
        .lines()
        .skip(1)
        .map(|row| row.split(',').nth(3).unwrap());
    let mut names: Vec<&str> = names
        .map(|name| &name[name.rfind('k').unwrap()..])
        .collect();
    names.sort_unstable();
    expected.sort();
    assert_eq!(names, expected);
}

#[test]
fn a_ttl_that_the_same_sequence_extends_excuses_no_loss() {
    let place = Place::with(
        "keys: { count: 1 }\nread_back: true\nphases:
  - save: { operations: { renewed: { send: ['SET {key} {value} EX 5', 'EXPIRE {key} 3600'] } } }
  - pause: 6s
  - read: { operations: 'TOUCH {key}' }",
    );
    let proxy = Proxy::start();
    let options = format!(
        "workload.yaml {} --objective errors==0 --out lost",
        proxy.with(forgets)
    );
    assert_eq!(failed(&place, &options), "read_back.lost");
}

#[test]
fn overlapping_writes_pops_deletes_and_ttls_are_no_losses() {
    let place = Place::with(
        "
target: { embedded: { clock: real, maxmemory: 1gb, maxmemory-policy: allkeys-lru } }
threads: 2
keys: { count: 60 }
read_back: true
phases:
  - mix: { name: a, keys: 0..20, count: 1500, clients: 4, pipeline: 8, operations: { hset: 60%, hdel: 30%, del: 10% } }
  - mix: { name: b, keys: 20..40, count: 1500, clients: 4, pipeline: 8, ttl: 5ms, operations: { rpush: 60%, lpop: 39%, pexpire: 1% } }
  - mix: { name: c, keys: 40..60, count: 1500, clients: 4, pipeline: 8, operations: { sadd: 60%, srem: 20%, spop: 20% } }
",
    );
    let result = gate(
        &place,
        "workload.yaml --objective read_back.lost==0 --out new",
    );
    assert_eq!(result["verdict"], "passed", "{result:#}");
}

/// Writes a log and a table with `views` views of `pages` pages. The first view of a page stores it, and each view reads it `reads` times.
fn write_views(place: &Place, views: u32, pages: u32, reads: usize) {
    let (mut log, mut table) = (String::new(), "key,op,size\n".to_owned());
    for view in 0..views {
        let key = format!("page:{}", view % pages);
        let start = format!("{}.000000 [0 127.0.0.1:5000]", 1_700_000_000 + view);
        for read in 0..reads {
            log += &format!("{start} \"GET\" \"{key}\"\n");
            table += &format!("{key},get,5\n");
            if view < pages && read == 0 {
                log += &format!("{start} \"SET\" \"{key}\" \"value\"\n");
                table += &format!("{key},set,5\n");
            }
        }
    }
    std::fs::write(place.folder().join("views.log"), log).unwrap();
    std::fs::write(place.folder().join("views.csv"), table).unwrap();
}

#[test]
fn a_changed_trace_is_judged_by_its_requests_and_misses() {
    for trace in [
        "file: views.log, format: monitor",
        "file: views.csv, format: csv, columns: { key: key, operation: op, size: size }",
    ] {
        let place = Place::with(&format!(
            "phases: [ replay: {{ {trace}, on_miss: nothing, speed: as_fast_as_possible }} ]"
        ));
        write_views(&place, 80, 20, 2);
        place.must_end(0, "run workload.yaml --quiet --out base");
        let verdict = |code, subject: &str| {
            let line = format!("gate {subject} --baseline base --quiet --output-format json");
            let result: Value = serde_json::from_str(&place.must_end(code, &line).stdout).unwrap();
            assert!(result["other_trace"].as_str().unwrap().contains("changed"));
            assert_eq!(result["settings"][0]["what"], "trace of replay");
            with_outcome(&result, "failed").join(", ")
        };
        write_views(&place, 80, 20, 4);
        assert_eq!(verdict(3, "workload.yaml --out twice"), "replay.operations");
        assert_eq!(verdict(3, "twice"), "replay.operations");
        assert_eq!(verdict(0, "twice --tolerance operations=100%"), "");
        // Fewer reads lower the hit ratio, although nothing is worse.
        write_views(&place, 80, 20, 1);
        assert_eq!(verdict(0, "workload.yaml"), "");
        write_views(&place, 160, 40, 2);
        assert!(verdict(3, "workload.yaml").starts_with("replay.operations, replay.misses"));
    }
}

#[test]
fn other_ttls_values_and_capacities_are_judged() {
    let place = Place::with("");
    let write = |capacity: &str, size: &str, ttl: &str| {
        let workload = format!(
            "target: {{ embedded: {{ maxmemory-policy: allkeys-lru }} }}\nkeys: {{ count: 200 }}\ncapacity: {{ bytes: {capacity} }}\n\
             values: {{ fixed: {size} }}\nphases: [ save: {{ {ttl} }}, pause: 1m, read ]\n"
        );
        std::fs::write(place.workload(), workload).unwrap();
    };
    write("10mb", "1000b", "");
    place.must_end(0, "run workload.yaml --quiet --out base");
    let verdict = |code| {
        let line = "gate workload.yaml --baseline base --quiet --output-format json";
        let result: Value = serde_json::from_str(&place.must_end(code, line).stdout).unwrap();
        let setting = result["settings"].as_array().unwrap().last().unwrap();
        let first = with_outcome(&result, "failed").first().copied();
        format!(
            "{} {}: {}",
            setting["what"],
            setting["other"],
            first.unwrap_or("passed")
        )
    };
    write("10mb", "1000b", "ttl: 30s");
    assert_eq!(verdict(3), r#""ttl of save" "30s": read.hit_ratio"#);
    write("10mb", "2000b", "");
    assert_eq!(verdict(3), r#""values" "2000b each": bytes per key"#);
    write("10mb", "500b", "");
    assert_eq!(verdict(0), r#""values" "500b each": passed"#);
    write("100kb", "1000b", "");
    assert_eq!(
        verdict(3),
        r#""capacity" "100kb (maxmemory)": read.hit_ratio"#
    );
}
