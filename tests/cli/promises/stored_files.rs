//! Opens the files that commit 22f2b95 wrote, and checks that nothing in them is lost.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use cachebench_sizing::sample::key_sample::KeySample;
use embedded_server::cluster::{Cluster, Settings};
use serde_json::Value;

use super::{fixture, fixture_json, fixture_text, output_of};
use crate::common::{Kind, Server};

/// Every number, text and truth value of a document by its JSON pointer.
pub(super) fn leaves(value: &Value, pointer: &str) -> BTreeMap<String, Value> {
    let below = |name: &dyn ToString, one| leaves(one, &format!("{pointer}/{}", name.to_string()));
    match value {
        Value::Null => BTreeMap::new(),
        Value::Object(map) => map.iter().flat_map(|(key, one)| below(key, one)).collect(),
        Value::Array(list) => (0..)
            .zip(list)
            .flat_map(|(index, one)| below(&index, one))
            .collect(),
        leaf => BTreeMap::from([(pointer.to_owned(), leaf.clone())]),
    }
}

pub(super) fn must_have_the_values_of(old: &Value, new: &Value) {
    let new = leaves(new, "");
    for (pointer, value) in leaves(old, "") {
        assert_eq!(new.get(&pointer), Some(&value), "{pointer}");
    }
}

/// Sentences may be reworded and predictions improved, so only the fields are compared, and not their number in a list of sentences.
fn must_have_the_fields_of(old: &Value, new: &Value) {
    let new = leaves(new, "");
    let is_field = |pointer: &String| !pointer.ends_with(|last: char| last.is_ascii_digit());
    for pointer in leaves(old, "").into_keys().filter(is_field) {
        assert!(new.contains_key(&pointer), "{pointer} is gone");
    }
}

#[test]
fn a_gate_passes_with_the_baseline_and_writes_the_same_result() {
    let new = output_of(
        "gate flood.yaml --baseline recordings/flood.json --objective mix.hit_ratio>5% --objective mix.error_rate<20%",
    );
    let old = fixture_json("gate.json");
    assert_eq!(new["verdict"], "passed");
    must_have_the_fields_of(&old, &new);
    // Version 1 of a gate's result has the titles of two metrics instead of their names.
    let exact = old["exact"]
        .to_string()
        .replace("evicted keys", "server.evicted_keys")
        .replace("bytes per key", "bytes_per_key");
    must_have_the_values_of(&serde_json::from_str(&exact).unwrap(), &new["exact"]);
}

#[test]
fn a_sample_of_keys_is_read_whole_and_planned_with() {
    let sample: KeySample = serde_json::from_str(&fixture_text("keys.json")).unwrap();
    let again = serde_json::to_value(&sample).unwrap();
    must_have_the_values_of(&fixture_json("keys.json"), &again);

    let answer = output_of("plan keys.json --traffic 2x --rate 1k/s --hit-ratio 90%");
    assert_eq!(answer["basis"]["observations"], 527);
    assert_eq!(answer["basis"]["keys"], 600);
    must_have_the_fields_of(&fixture_json("plan.json"), &answer);
}

/// Commands, and the words of their replies for the data in the RDB file and the append-only file.
const DATA: [(&str, &str); 18] = [
    ("DBSIZE", "12"),
    ("GET text", "hello"),
    ("GET number", "12346"),
    ("PEXPIRETIME lasting", "4102444800000"),
    ("STRLEN long", "1000"),
    ("LRANGE list 0 -1", "a b c d"),
    ("HGETALL hash", "name Ada"),
    ("HPEXPIRETIME fields FIELDS 1 short", "4102444800000"),
    ("SMEMBERS set", "member"),
    ("SORT integers", "1 2 3"),
    ("ZRANGE scores 0 -1 WITHSCORES", "low 1.5 high 2"),
    ("XRANGE stream - +", "1-1 field value"),
    ("XPENDING stream readers", "1 1-1 1-1 reader 1"),
    ("PFCOUNT visitors", "3"),
    ("FCALL answer 0", "42"),
    ("SELECT 1", "OK"),
    ("DBSIZE", "1"),
    ("GET other", "database"),
];

fn words(reply: &redis::Value) -> String {
    match reply {
        redis::Value::Array(list) => list.iter().map(words).collect::<Vec<_>>().join(" "),
        other => redis::from_redis_value_ref(other).expect("a text or a number"),
    }
}

/// Starts a server in a folder with copies of `files`, and checks its data.
fn must_load(files: &[&str], appendonly: &str) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for file in files {
        let copy = folder.path().join(file);
        fs::create_dir_all(copy.parent().expect("a folder")).expect("room for a folder");
        fs::copy(fixture("server").join(file), copy).expect("a fixture");
    }
    let dir = folder.path().to_str().expect("a path in UTF-8");
    let directives = ["--dir", dir, "--appendonly", appendonly];
    let server = Server::start(Kind::Cachebench, &directives).expect("the embedded server");
    let mut connection = server.connect();
    for (line, expected) in DATA {
        let mut command = redis::Cmd::new();
        command.arg(line.split(' ').collect::<Vec<_>>());
        let reply = command.query(&mut connection).expect(line);
        assert_eq!(words(&reply), expected, "{line}");
    }
}

#[test]
fn an_rdb_file_is_loaded_whole() {
    must_load(&["dump.rdb"], "no");
}

#[test]
fn an_append_only_file_is_loaded_whole() {
    let files = [
        "appendonlydir/appendonly.aof.manifest",
        "appendonlydir/appendonly.aof.2.base.rdb",
        "appendonlydir/appendonly.aof.2.incr.aof",
    ];
    must_load(&files, "yes");
}

/// A running node would connect to the addresses in the file, so only its state machine reads it.
#[test]
fn a_nodes_conf_is_read_whole() {
    // Times of pings and states of links belong to the process that wrote the file. Fields after the address are optional.
    let lasting = |text: &str| {
        let lines = text.lines().map(|line| {
            let words = line
                .split(' ')
                .enumerate()
                .filter_map(|(index, word)| match index {
                    1 => word.split(',').next(),
                    4 | 5 | 7 if !line.starts_with("vars") => None,
                    _ => Some(word),
                });
            words.collect::<Vec<_>>().join(" ")
        });
        lines.collect::<BTreeSet<_>>()
    };
    let old = fixture_text("server/nodes.conf");
    // A node takes its own ports from its configuration.
    let settings = Settings {
        port: 21010,
        bus_port: 31010,
        ..Settings::default()
    };
    let cluster = Cluster::from_text(&old, settings, 1, 0).unwrap();
    assert_eq!(lasting(&cluster.to_text()), lasting(&old));
    assert_eq!(lasting(&old).len(), 7);
}
