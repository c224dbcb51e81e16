//! A file that cannot be written is a failure, but the answer is still printed.

use std::fs;
use std::process::Command;

use crate::tool::{Ending, Place, through};

#[test]
fn an_answer_is_printed_although_it_cannot_be_saved() {
    let place = Place::with(
        "keys: 300\nphases: [ save: { keys: all }, mix: { operations: { get: 100% }, count: 20k, rate: 1k/s } ]\n",
    );
    let log = "1700000000.000001 [0 127.0.0.1:1] \"GET\" \"page:1\"\n";
    fs::write(place.folder().join("log.txt"), log.repeat(3)).unwrap();
    place.must_end(0, "simulate log.txt --capacity 10 --out results");
    for (line, answer) in [
        (
            "plan workload.yaml --traffic 2x --output-format json",
            "\"order\"",
        ),
        ("fit workload.yaml", "phases:"),
        ("simulate log.txt --capacity 10", "hit ratio"),
        ("report results", "hit ratio"),
        ("report log.txt", "page:"),
    ] {
        // Not even root can create a folder in a file. `simulate` would fall back to TMPDIR.
        let mut command = place.command(&format!("{line} --out log.txt/out"));
        let ending = Ending::of(command.env("TMPDIR", "log.txt"));
        ending.must_be(1, &["log.txt/"]);
        let told = ending.stdout;
        assert!(
            told.contains(answer) && !told.contains("Written to"),
            "{line}: {told}"
        );
    }
}

#[test]
fn each_file_that_cannot_be_written_is_a_failure() {
    let workload = "{ keys: 50, capacity: 20, phases: [ save, read: { count: 99 } ] }";
    let place = Place::with_baseline(workload, "");
    let log = "1700000000.000001 [0 127.0.0.1:1] \"GET\" \"page:1\"\n";
    fs::write(place.folder().join("log.txt"), log.repeat(3)).unwrap();
    fs::create_dir(place.folder().join("tests")).unwrap();
    for name in ["tests/a.yaml", "tests/b.yaml"] {
        fs::write(place.folder().join(name), workload).unwrap();
    }
    for (line, file) in [
        ("simulate workload.yaml", "recording.json"),
        ("simulate workload.yaml", "plots"),
        ("simulate --keys 50 --capacity 20", "recording.json"),
        ("simulate log.txt --capacity 10", "key_patterns.json"),
        ("run tests", "a/recording.json"),
        ("gate tests --objective errors==0", "a/recording.json"),
        ("gate tests --objective errors==0", "b/gate.json"),
        ("gate base --objective errors==0", "gate.json"),
        ("compare base base", "plots"),
    ] {
        // Not even root can replace a folder by a file, or the other way round.
        let out = tempfile::tempdir().unwrap();
        let blocked = out.path().join(file);
        if file == "plots" {
            fs::write(blocked, "").unwrap();
        } else {
            fs::create_dir_all(blocked).unwrap();
        }
        let mut command = place.command(line);
        command.arg("--out").arg(out.path());
        Ending::of(command.env("TMPDIR", place.folder())).must_be(1, &[file]);
    }
}

#[test]
fn a_limit_on_file_sizes_does_not_kill_a_simulation() {
    let place = Place::with("{ keys: 50, capacity: 20, phases: [ save, read ] }");
    let mut limited = Command::new("sh");
    limited.current_dir(place.folder());
    limited.args(["-c", r#"ulimit -f 1 && exec "$@""#, "sh"]);
    let simulate = place.command("simulate workload.yaml --out out");
    Ending::of(through(limited, &simulate).env("TMPDIR", place.folder()))
        .must_be(1, &["ulimit -f"]);
}

#[test]
fn a_closed_pipe_does_not_hide_a_failed_expectation() {
    let place = Place::with(
        "{ keys: 50, capacity: 20, phases: [ save, read ], expect: [ read.hit_ratio > 99% ] }",
    );
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    Ending::of(place.command("simulate workload.yaml").stdout(writer)).must_be(3, &[]);
}
