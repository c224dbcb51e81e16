//! Tests that `cachebench capture` measures what a server does, and does not disturb it.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Output;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use cachebench_capture::rdb;
use cachebench_sizing::sample::key_sample::KeySample;

use crate::common::{Kind, Server, free_port};

/// The commands that a capture may send: none of them writes.
const ALLOWED: [&str; 11] = [
    "ping",
    "info",
    "randomkey",
    "object",
    "object|encoding",
    "object|idletime",
    "object|freq",
    "object|refcount",
    "memory|usage",
    "pttl",
    "type",
];
/// All keys have this idle time at least when the capture starts.
const IDLE_S: u64 = 3000;

/// Captures the server at `url` for 1.5 seconds and writes the result to `file`.
fn capture_to(file: &Path, url: &str, arguments: &[&str]) -> Output {
    let mut command = crate::common::verbose_cachebench();
    command.args(["capture", url]);
    if !arguments.contains(&"--for") {
        command.args(["--for", "1500ms"]);
    }
    command.arg("--out");
    let command = command.arg(file).args(arguments);
    command.output().expect("it runs")
}

fn capture(server: &Server, arguments: &[&str]) -> (Output, Option<KeySample>) {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("capture.json");
    let output = capture_to(&file, &server.url(), arguments);
    let sample = std::fs::read(file).ok();
    let sample = sample.map(|text| serde_json::from_slice(&text).expect("a key sample"));
    (output, sample)
}

/// Creates 300 sessions without a TTL and 100 pages with one, which have not been read for a long time.
fn fill(server: &Server) {
    let mut connection = server.connect();
    redis::cmd("SET")
        .arg("seed")
        .arg("v".repeat(200))
        .exec(&mut connection)
        .expect("SET");
    let payload: Vec<u8> = redis::cmd("DUMP")
        .arg("seed")
        .query(&mut connection)
        .expect("DUMP");
    redis::cmd("DEL")
        .arg("seed")
        .exec(&mut connection)
        .expect("DEL");
    for number in 0..400 {
        let (name, ttl_ms) = match number {
            0..300 => (format!("session:{number}"), 0),
            _ => (format!("page/{number}"), 5_000_000),
        };
        let mut restore = redis::cmd("RESTORE");
        restore
            .arg(name)
            .arg(ttl_ms)
            .arg(&payload)
            .arg("IDLETIME")
            .arg(IDLE_S);
        restore.exec(&mut connection).expect("RESTORE");
    }
    redis::cmd("CONFIG")
        .arg("RESETSTAT")
        .exec(&mut connection)
        .expect("RESETSTAT");
}

/// Returns the commands that the server has executed since CONFIG RESETSTAT.
fn executed(server: &Server) -> Vec<String> {
    server.all_calls().into_keys().collect()
}

#[test]
fn a_capture_describes_the_keys_and_changes_nothing() {
    for kind in Kind::ALL {
        let Some(server) = Server::start(
            kind,
            &["--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru"],
        ) else {
            continue;
        };
        fill(&server);
        let (output, sample) = capture(&server, &["--keys-per-second", "2000"]);
        assert!(output.status.success(), "{output:?}");
        let sample = sample.expect("a file");
        let foreign: Vec<_> = executed(&server);
        let foreign = foreign
            .iter()
            .filter(|name| !ALLOWED.contains(&name.as_str()));
        let foreign: Vec<_> = foreign
            .filter(|name| !name.starts_with("config") && !name.starts_with("client"))
            .collect();
        assert!(foreign.is_empty(), "{kind:?}: {foreign:?}");

        assert_eq!(
            (sample.keys, sample.maxmemory_policy.as_str()),
            (400, "allkeys-lru")
        );
        assert!(
            sample.sampled.len() >= 100,
            "{kind:?}: {}",
            sample.sampled.len()
        );
        for key in &sample.sampled {
            let is_page = key.pattern == "page/*";
            assert!(is_page || key.pattern == "session:*", "{}", key.pattern);
            assert_eq!(key.ttl_s.is_some(), is_page);
            assert!(
                key.idle_s.is_some_and(|idle_s| idle_s >= IDLE_S as f64),
                "{kind:?}: {key:?}"
            );
            assert!((200..1000).contains(&key.memory_bytes), "{kind:?}: {key:?}");
        }
        // The capture asked about each of these keys several times, which did not count as an access.
        let mut object = redis::cmd("OBJECT");
        let idle_s: u64 = object
            .arg("IDLETIME")
            .arg("session:7")
            .query(&mut server.connect())
            .expect("OBJECT");
        assert!(idle_s >= IDLE_S, "{kind:?}: {idle_s}");
    }
}

#[test]
fn a_failed_capture_keeps_the_previous_file() {
    let Some(server) = Server::start(Kind::Cachebench, &[]) else {
        return;
    };
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("keys.json");
    let files = || folder.path().read_dir().expect("a folder").count();
    std::fs::write(&file, "precious").expect("a file");
    let nobody = format!("redis://127.0.0.1:{}", free_port());
    for (url, arguments, why) in [
        (nobody, &[][..], "refused"),
        (server.url(), &["--monitor"], "no client has sent a command"),
    ] {
        let output = capture_to(&file, &url, arguments);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(error.contains(why), "{error}");
        let kept = std::fs::read_to_string(&file).expect("a file");
        assert_eq!((kept.as_str(), files()), ("precious", 1));
    }

    fill(&server);
    // The capture ends after 150 keys.
    let output = capture_to(&file, &server.url(), &[]);
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("keys.json was kept"), "{error}");
    let kept = std::fs::read_to_string(&file).expect("a file");
    assert_eq!((kept.as_str(), files()), ("precious", 1));

    // A slow machine samples fewer keys than this, but the 500 keys that are needed.
    let output = capture_to(
        &file,
        &server.url(),
        &["--keys-per-second", "1000", "--for", "6s"],
    );
    let told = String::from_utf8_lossy(&output.stdout);
    // The server had no traffic, so `plan` needs the figures from the user.
    assert!(
        told.contains("plan --rate 10k/s --hit-ratio 93% --used-memory 8gb --traffic 2x"),
        "{output:?}"
    );
    let mode = file.metadata().expect("a file").permissions().mode();
    // The third file is the list that shows later whether the sample was edited.
    assert_eq!((mode & 0o777, files()), (0o600, 3));
    let kept = std::fs::read_to_string(file.with_extension("old-1.json"));
    assert_eq!(kept.expect("a file"), "precious");
}

#[test]
fn only_the_reads_of_other_clients_count() {
    for kind in Kind::ALL {
        let Some(server) = Server::start(kind, &[]) else {
            continue;
        };
        fill(&server);
        let mut connection = server.connect();
        let (stop, stopped) = mpsc::channel::<()>();
        let reader = thread::spawn(move || {
            // Three of four keys exist.
            let names = ["missing", "session:1", "session:1", "session:1"];
            for name in names.into_iter().cycle() {
                let _: Option<Vec<u8>> = redis::cmd("GET")
                    .arg(name)
                    .query(&mut connection)
                    .expect("GET");
                let pause = Duration::from_millis(2);
                if stopped.recv_timeout(pause) != Err(mpsc::RecvTimeoutError::Timeout) {
                    return;
                }
            }
        });
        // With this rate, the capture's own commands are most of the reads that the server counts.
        let (output, sample) = capture(&server, &["--keys-per-second", "1000"]);
        drop(stop);
        reader.join().expect("the reads");
        let sample = sample.unwrap_or_else(|| panic!("{output:?}"));
        let hit_ratio = sample.hit_ratio.expect("reads");
        assert!((0.65..0.85).contains(&hit_ratio), "{kind:?}: {hit_ratio}");
        assert!(
            sample.reads_per_s.is_some_and(|reads| reads < 800.0),
            "{kind:?}: {:?}",
            sample.reads_per_s
        );
    }
}

#[test]
fn lfu_counters_replace_idle_times() {
    let Some(server) = Server::start(Kind::Redis, &["--maxmemory-policy", "allkeys-lfu"]) else {
        return;
    };
    redis::cmd("MSET")
        .arg(&["a:1", "text", "a:2", "text"])
        .exec(&mut server.connect())
        .expect("MSET");
    let (output, sample) = capture(&server, &[]);
    let sample = sample.unwrap_or_else(|| panic!("{output:?}"));
    let is_counter = |key: &cachebench_sizing::sample::key_sample::SampledKey| {
        key.idle_s.is_none() && key.frequency.is_some()
    };
    assert!(!sample.sampled.is_empty() && sample.sampled.iter().all(is_counter));
}

#[test]
fn what_cannot_be_captured_is_explained() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let says = |arguments: &[&str], text: &str| {
        let (output, sample) = capture(&server, arguments);
        let error = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(
            error.contains(text) && !output.status.success() && sample.is_none(),
            "{error}"
        );
    };
    says(&[], "has no keys");
    let mut connection = server.connect();
    redis::cmd("SET")
        .arg(&["a", "text"])
        .exec(&mut connection)
        .expect("SET");
    let rules = ["SETUSER", "default", "-randomkey", "-scan"];
    redis::cmd("ACL")
        .arg(&rules)
        .exec(&mut connection)
        .expect("ACL");
    says(&[], "+object");
}

#[test]
fn the_dump_of_a_server_contains_the_same_keys() {
    for kind in Kind::ALL {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().display().to_string();
        let directives = ["--maxmemory-policy", "allkeys-lru", "--dir", &path];
        let Some(server) = Server::start(kind, &directives) else {
            continue;
        };
        fill(&server);
        redis::cmd("SAVE")
            .exec(&mut server.connect())
            .expect("SAVE");
        let dump = std::fs::read(folder.path().join("dump.rdb")).expect("a dump");
        let sample = rdb::key_sample(dump.as_slice()).expect("a sample");
        assert_eq!((sample.keys, sample.sampled.len()), (400, 400), "{kind:?}");
        assert_eq!(sample.maxmemory_bytes, None, "{kind:?}");
        let pages = sample
            .sampled
            .iter()
            .filter(|key| key.pattern == "page/*" && key.ttl_s.is_some());
        assert_eq!(pages.count(), 100, "{kind:?}");
        let is_idle = |idle_s: Option<f64>| idle_s.is_some_and(|idle_s| idle_s >= IDLE_S as f64);
        assert!(
            sample.sampled.iter().all(|key| is_idle(key.idle_s)),
            "{kind:?}"
        );

        let truncated = rdb::key_sample(&dump[..dump.len() / 2]).expect_err("half a file");
        assert!(truncated.to_string().contains("damaged"), "{truncated}");
        if kind == Kind::Cachebench {
            // The embedded server saves idle times with every policy.
            continue;
        }
        redis::cmd("CONFIG")
            .arg(&["SET", "maxmemory-policy", "noeviction"])
            .exec(&mut server.connect())
            .expect("CONFIG");
        redis::cmd("SAVE")
            .exec(&mut server.connect())
            .expect("SAVE");
        let dump = std::fs::read(folder.path().join("dump.rdb")).expect("a dump");
        let error = rdb::key_sample(dump.as_slice()).expect_err("no idle times");
        assert!(
            error.to_string().contains("no LRU or LFU policy"),
            "{error}"
        );
        let sizes = rdb::key_sizes(dump.as_slice()).expect("sizes");
        assert!(sizes.sampled.iter().all(|key| key.memory_bytes > 0));
    }
}
