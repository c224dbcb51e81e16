//! Uses the files of commit c8d3646e that are no single run: a folder's baseline, key patterns, simulations, merged results and captures.

use std::fs;

use cachebench_sizing::sample::capture::Capture;
use serde_json::Value;

use super::stored_files::must_have_the_values_of;
use super::{of_release, text_of_release};
use crate::tool::{Ending, cachebench};

/// Runs `line` among the inputs of the files, and returns its JSON output. `PINNED` stands for the folder of the files.
fn output(code: i32, line: &str) -> Value {
    let out = tempfile::tempdir().expect("a temporary folder");
    let mut command = cachebench();
    command.current_dir(of_release("behaviour", ""));
    command.args(line.replace("PINNED", "../c8d3646e").split(' '));
    command.args(["--output-format", "json", "--out"]);
    let ending = Ending::of(command.arg(out.path()));
    ending.must_be(code, &[]);
    serde_json::from_str(&ending.stdout).expect("JSON")
}

fn pinned(name: &str) -> Value {
    serde_json::from_str(&text_of_release("c8d3646e", name)).expect("JSON")
}

#[test]
fn the_baseline_of_a_folder_passes_its_workloads_and_fails_a_regression() {
    let result = output(0, "gate folder --baseline PINNED/folder");
    assert_eq!(result["tests"].as_array().unwrap().len(), 2);
    output(
        3,
        "gate folder --baseline PINNED/folder --set values.fixed=5kb",
    );
}

#[test]
fn the_report_of_a_replay_has_its_stored_key_patterns() {
    let stored = pinned("key_patterns/key_patterns.json");
    // Away from its log, only the stored table can give the patterns.
    let folder = tempfile::tempdir().unwrap();
    for name in ["recording.json", "key_patterns.json"] {
        fs::copy(
            of_release("c8d3646e/key_patterns", name),
            folder.path().join(name),
        )
        .unwrap();
    }
    let line = ["report", ".", "--output-format", "json", "--out", "out"];
    let ending = Ending::of(cachebench().current_dir(folder.path()).args(line));
    ending.must_be(0, &[]);
    let summary: Value = serde_json::from_str(&ending.stdout).unwrap();
    assert!(stored["tables"][0]["patterns"][0].is_object());
    must_have_the_values_of(&stored["tables"], &summary["key_patterns"]);
}

#[test]
fn a_simulation_is_a_baseline_for_the_same_simulation() {
    for (name, arguments) in [
        (
            "simulation",
            "small.yaml --capacity 20,40 --policy allkeys-lru",
        ),
        ("compared", "compared.yaml"),
    ] {
        let out = tempfile::tempdir().unwrap();
        let mut simulate = cachebench();
        simulate.current_dir(of_release("behaviour", ""));
        simulate.arg("simulate").args(arguments.split(' '));
        Ending::of(simulate.arg("--out").arg(out.path())).must_be(0, &[]);
        let line = format!("gate {} --baseline PINNED/{name}", out.path().display());
        let result = output(0, &line);
        assert_eq!(result["verdict"], "passed");
        assert!(result["exact"][0].is_object(), "{name}");
    }
}

#[test]
fn merged_results_have_the_requests_of_both_runs() {
    let summary = output(0, "report PINNED/merged");
    let metrics = &summary["metrics"]["run"];
    let reads = metrics["mix.hits"].as_f64().unwrap() + metrics["mix.misses"].as_f64().unwrap();
    assert_eq!(reads, 400.0);
}

#[test]
fn captures_with_a_watch_and_of_memcached_are_read_whole_and_planned_with() {
    for name in ["captures/watch.json", "captures/memcached.json"] {
        let sample: Capture = serde_json::from_value(pinned(name)).unwrap();
        must_have_the_values_of(&pinned(name), &serde_json::to_value(&sample).unwrap());
        let answer = output(
            0,
            &format!("plan PINNED/{name} --traffic 2x --hit-ratio 90%"),
        );
        // The load has 600 keys, and its run one of its own.
        assert_eq!(answer["basis"]["keys"], 601, "{name}");
    }
}
