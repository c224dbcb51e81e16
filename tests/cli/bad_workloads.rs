//! Tests the command line with invalid workloads: exit code 2 before anything is started, and a message with position
//! and advice.

use std::path::Path;

use crate::tool::{Ending, Place, cachebench};

const GOOD: &str = "\
name: good
seed: 1
keys: { count: 100 }
phases:
  - save: { keys: 0..50 }
  - mix:
      operations: { get: 90%, set: 10% }
      keys: { zipfian: { exponent: 0.99 } }
      rate: 10k/s
      for: 100ms
";

/// Invalid changes to [`GOOD`]: the text to replace, its replacement, the expected line and column of the error, and
/// words that the message must contain.
const BAD: &[(&str, &str, &str, &[&str])] = &[
    ("phases:", "phazes:", "4:1", &["phazes", "phases"]),
    ("seed: 1", "seed: many", "2:7", &["many"]),
    ("count: 100", "count: -3", "3:16", &["-3"]),
    ("0..50", "50..10", "5:19", &["50..10"]),
    ("0..50", "0..500", "5:19", &["100"]),
    ("0..50", "half", "5:19", &["half"]),
    ("zipfian:", "zipfan:", "8:15", &["zipfan", "zipfian"]),
    ("exponent: 0.99", "exponent: -1", "8:36", &["-1"]),
    ("exponent: 0.99", "exponnent: 0.99", "8:26", &["exponent"]),
    ("rate: 10k/s", "rate: 0", "9:13", &["0/s"]),
    ("rate: 10k/s", "rate: 0/s", "9:13", &["rate"]),
    ("get: 90%", "get: 80%", "7:", &["100"]),
    ("get: 90%", "got: 90%", "7:21", &["got", "get"]),
    (
        "for: 100ms",
        "for: 100 fortnights",
        "10:12",
        &["fortnights"],
    ),
    ("- save:", "- safe:", "5:5", &["safe", "save"]),
    ("name: good", "name: [good", "", &[]),
];

#[test]
fn every_error_is_reported_with_its_position() {
    for (good, bad, place, words) in BAD {
        let place_of_test = Place::with(&GOOD.replacen(good, bad, 1));
        let ending = Ending::of(&mut place_of_test.run());
        let located = format!("{}:{place}", place_of_test.workload().display());
        let words: Vec<_> = words.iter().copied().chain([located.as_str()]).collect();
        ending.must_be(2, &words);
        assert!(!place_of_test.out().exists(), "{bad}: nothing is written");
    }
}

#[test]
fn files_may_begin_with_a_byte_order_mark() {
    let place =
        Place::with("\u{feff}recordcount=10\r\noperationcount=10\r\nreadallfields=TRUE\r\n");
    let ending = Ending::of(cachebench().arg("check").arg(place.workload()));
    ending.must_be(0, &[]);
    assert!(
        ending.stdout.contains("user0 to user9"),
        "{}",
        ending.stdout
    );
}

#[test]
fn all_encodings_and_stdin_give_the_same_plan() {
    let place = Place::with("");
    let plan = |bytes: &[u8], name: &Path| {
        std::fs::write(place.workload(), bytes).unwrap();
        let stdin = std::fs::File::open(place.workload()).unwrap();
        let ending = Ending::of(cachebench().arg("check").arg(name).stdin(stdin));
        ending.must_be(0, &[]);
        ending.stdout
    };
    let file = &place.workload();
    let text = r#"{ "name": "größe", "keys": { "count": 10 }, "phases": ["save"] }"#;
    let plain = plan(text.as_bytes(), file);
    assert!(plain.starts_with("größe\n"), "{plain}");
    let marked = format!("\u{feff}{text}");
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(plan(marked.as_bytes(), file), plain);
    assert_eq!(plan(&utf16, file), plain);
    assert_eq!(plan(&utf16, Path::new("-")), plain);
}

/// One hundred writes on the server `target`.
fn writes_on(target: &str) -> String {
    format!("target: {target}\nkeys: {{ count: 100 }}\nphases: [ save ]\n")
}

#[test]
fn a_directive_without_effect_is_refused_only_in_compare() {
    let place = Place::with(&writes_on("{ embedded: { io-threads: 4 } }"));
    Ending::of(&mut place.run()).must_be(0, &["`io-threads` has no effect"]);
    let compared = ["--set", "compare.io-threads=[1, 4]"];
    Ending::of(place.run().args(compared)).must_be(2, &["`io-threads` has no effect"]);
    let invalid = ["--set", "target.embedded.io-threads=many"];
    Ending::of(place.run().args(invalid)).must_be(2, &["`many`"]);
}

#[test]
fn without_a_folder_each_repetition_gets_an_append_only_file_of_its_own() {
    let place = Place::with(
        "target: { embedded: { appendonly: yes, appendfsync: always } }\nkeys: { count: 100 }\nphases: [ read, save ]\nrepeat: 2\n\
         expect: [ read.hits == 0, save.errors == 0 ]",
    );
    Ending::of(place.run().current_dir(place.folder())).must_be(0, &["temporary folder"]);
    assert_eq!(place.recording().server.configuration["appendonly"], "yes");
    assert!(!place.folder().join("appendonlydir").exists());
}

#[test]
fn a_spawned_server_writes_its_logfile() {
    if crate::common::program_or_skip("redis-server", "logfile of a spawned server").is_none() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("server.log");
    let target = format!(
        "{{ spawn: {{ program: redis-server, logfile: {} }} }}",
        log.display()
    );
    Ending::of(&mut Place::with(&writes_on(&target)).run()).must_be(0, &[]);
    let log = std::fs::read_to_string(log).unwrap();
    assert!(log.contains("Ready to accept connections"), "{log}");
}

#[test]
fn a_policy_that_nobody_chose_is_named_if_it_rejects_writes() {
    let place = Place::with(
        "target: { embedded: { maxmemory: 2mb } }\nkeys: { count: 400 }\nvalues: { fixed: 10kb }\nphases: [ save ]",
    );
    let is_warned = |ending: &Ending| {
        assert!(
            ending.stdout.contains("clock, noeviction;"),
            "{}",
            ending.stdout
        );
        let warnings = place.recording().warning_sentences();
        warnings
            .iter()
            .any(|one| one.contains("sets no `maxmemory-policy`"))
    };
    assert!(is_warned(&Ending::of(&mut place.run())));
    let chosen = ["--set", "target.embedded.maxmemory-policy=noeviction"];
    assert!(!is_warned(&Ending::of(place.run().args(chosen))));
}

#[test]
fn what_is_meant_to_be_good_is_good() {
    let place = Place::with(GOOD);
    let ending = Ending::of(cachebench().arg("check").arg(place.workload()));
    ending.must_be(0, &[]);
    assert!(ending.stdout.contains("good"), "{}", ending.stdout);
}

#[test]
fn one_mistake_does_not_hide_another() {
    let place = Place::with(&GOOD.replace("0..50", "50..10").replace("10k/s", "0"));
    Ending::of(&mut place.run()).must_be(2, &["50..10", ":5:19", ":9:13"]);
}

#[test]
fn files_that_are_no_workloads_are_refused() {
    Ending::of(cachebench().args(["check", "no-such-file.yaml"]))
        .must_be(2, &["no-such-file.yaml"]);
    let empty = tempfile::tempdir().unwrap();
    Ending::of(cachebench().arg("check").arg(empty.path())).must_be(2, &[]);
    for text in ["", "- a list\n", "just words", "\u{0}"] {
        let place = Place::with(text);
        Ending::of(cachebench().arg("check").arg(place.workload())).must_be(2, &["workload.yaml"]);
    }
}

#[test]
fn an_invalid_argument_is_quoted_in_the_error() {
    let place = Place::with(GOOD);
    for (arguments, word) in [
        (vec!["--set", "keys.cuont=5"], "cuont"),
        (vec!["--target", "spwan:redis-server"], "spwan"),
        (vec!["--seed", "lucky"], "lucky"),
        (vec!["--no-such-option"], "--no-such-option"),
    ] {
        Ending::of(place.run().args(arguments)).must_be(2, &[word]);
    }
    Ending::of(cachebench().arg("rnu")).must_be(2, &["rnu"]);
}

#[test]
fn every_workload_that_ships_is_good() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("workloads");
    let entries = std::fs::read_dir(folder)
        .expect("the workloads")
        .map(|entry| entry.expect("an entry").path());
    let files: Vec<_> = entries
        .filter(|path| path.extension().is_some_and(|e| e == "yaml"))
        .collect();
    assert!(files.len() >= 4, "{files:?}");
    Ending::of(cachebench().arg("check").args(files)).must_be(0, &[]);
}
