//! The two promises: the documented interface changes only on purpose, and the files of each release keep opening whole.

mod behaviour;
mod interface;
mod other_kinds;
mod recordings;
mod results;
mod settings_and_results;
mod stored_files;

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::tool::{Ending, cachebench};

fn of_release(release: &str, name: &str) -> PathBuf {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures");
    fixtures.join(release).join(name)
}

fn text_of_release(release: &str, name: &str) -> String {
    fs::read_to_string(of_release(release, name)).expect("a fixture")
}

fn fixture(name: &str) -> PathBuf {
    of_release("22f2b95", name)
}

fn fixture_text(name: &str) -> String {
    text_of_release("22f2b95", name)
}

fn fixture_json(name: &str) -> Value {
    serde_json::from_str(&fixture_text(name)).expect("JSON")
}

/// Runs a command in the folder of the fixtures, and returns its JSON output. Its files go to a temporary folder.
fn output_of(line: &str) -> Value {
    let out = tempfile::tempdir().expect("a temporary folder");
    let mut command = cachebench();
    command.current_dir(fixture("")).args(line.split(' '));
    command.args(["--output-format", "json", "--out"]);
    let ending = Ending::of(command.arg(out.path()));
    ending.must_be(0, &[]);
    serde_json::from_str(&ending.stdout).expect("JSON")
}

fn schema(name: &str) -> Value {
    let ending = Ending::of(cachebench().args(["schema", name]));
    ending.must_be(0, &[]);
    serde_json::from_str(&ending.stdout).expect("JSON")
}
