//! A released command line still gives the plan that it gave. See `tests/fixtures/command_lines/README.md`.

use std::fs;
use std::process::Command;

use serde_json::Value;
use xxhash_rust::xxh3::xxh3_64;

use super::{of_release, text_of_release};
use crate::tool::{Ending, cachebench};

const FIXTURES: &str = "command_lines";
/// The environment variable with the program of a release, from which the checksums are written instead of compared.
const PINNED_PROGRAM: &str = "PINNED_PROGRAM";

fn stdout(words: &[&str]) -> String {
    let mut command = std::env::var_os(PINNED_PROGRAM).map_or_else(cachebench, Command::new);
    let ending = Ending::of(command.current_dir(of_release(FIXTURES, "")).args(words));
    assert_eq!(ending.code, Some(0), "{words:?}: {}", ending.stderr);
    ending.stdout
}

/// Gets the plan in the cheapest way that the releases offer.
fn plan_of(words: &[&str]) -> Value {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let json = |text: &str| serde_json::from_str::<Value>(text).expect("JSON");
    let path = |name: &str| folder.path().join(name).display().to_string();
    match words {
        ["check", ..] => json(&stdout(&[words, &["--output-format", "json"]].concat()))["files"][0]
            ["plan"]
            .take(),
        [tool @ ("bench" | "memtier"), rest @ ..] if !rest.contains(&"--set") => {
            let printed = stdout(&[&[tool, "--print-workload"], rest].concat());
            fs::write(path("printed.yaml"), printed).expect("a writable folder");
            plan_of(&["check", &path("printed.yaml")])
        }
        _ => {
            stdout(&[words, &["--out", &path("")]].concat());
            json(&fs::read_to_string(path("recording.json")).expect("a recording"))["plan"].take()
        }
    }
}

/// Warnings may be reworded, and the order of directives has no meaning.
fn checksum(mut plan: Value) -> u64 {
    super::remove_labels(&mut plan);
    if let Some(notes) = plan["notes"].as_array_mut() {
        let is_setting = |note: &str| note.starts_with("the workload sets");
        notes.retain(|note| note.as_str().is_some_and(is_setting));
    }
    if let Some(directives) = plan["directives"].as_array_mut() {
        directives.sort_by_key(Value::to_string);
    }
    xxh3_64(plan.to_string().as_bytes())
}

#[test]
fn each_released_line_gives_its_plan() {
    let stored = text_of_release(FIXTURES, "plans.txt");
    let with_checksum = |entry: &str| {
        let (_, line) = entry.split_once(' ').unwrap();
        let words = shlex::split(line).unwrap();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        format!("{:016x} {line}\n", checksum(plan_of(&words)))
    };
    let today: String = stored.lines().map(with_checksum).collect();
    if std::env::var_os(PINNED_PROGRAM).is_some() {
        return fs::write(of_release(FIXTURES, "plans.txt"), today).unwrap();
    }
    let changed: Vec<&str> = today
        .lines()
        .filter(|line| !stored.contains(line))
        .collect();
    assert!(
        changed.is_empty(),
        "these lines give other plans: {changed:#?}"
    );
}
