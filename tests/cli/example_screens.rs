//! A snapshot of the screen of each built-in example, and of the plans in their comments.
//!
//! Most examples depend on the clock, so each screen is made from a stored recording, with the labels that the example has now. See
//! `tests/fixtures/screens/README.md` for how to renew them.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::tool::{Ending, Place};

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/fixtures/screens")
        .join(name)
}

fn json(place: &Place, line: &str) -> Value {
    let output = place.must_end(0, &format!("{line} --output-format json"));
    serde_json::from_str(&output.stdout).unwrap()
}

/// Returns the name of the snapshot if `line` prints another screen.
fn differing(place: &Place, line: &str, name: &str) -> Option<String> {
    let mut command = place.command(line);
    let ending = Ending::of(command.env_remove("CACHEBENCH_VERBOSE"));
    ending.must_be(0, &[]);
    let snapshot = fixture(&format!("{name}.txt"));
    if std::env::var_os("UPDATE_DOCS").is_some() {
        fs::write(&snapshot, &ending.stdout).unwrap();
    }
    let expected = fs::read_to_string(snapshot).unwrap_or_default();
    (ending.stdout != expected).then(|| format!("{name} is now\n{}", ending.stdout))
}

fn differing_report(name: &str, example: Option<&str>) -> Option<String> {
    let place = Place::with("");
    let stored = fs::read(fixture(&format!("{name}.json.zst"))).expect(name);
    let mut recording: Value =
        serde_json::from_slice(&zstd::decode_all(&stored[..]).unwrap()).unwrap();
    if let Some(example) = example {
        let text = fs::read_to_string(
            Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("workloads/{example}.yaml")),
        )
        .unwrap();
        let labels = text.split_once("\nlabels:").map(|(_, rest)| {
            let lines = rest
                .lines()
                .skip(1)
                .take_while(|line| line.starts_with(' '));
            serde_saphyr::from_str::<Value>(&lines.collect::<Vec<_>>().join("\n")).unwrap()
        });
        recording["plan"]["labels"] = labels.unwrap_or_else(|| serde_json::json!({}));
    }
    fs::write(place.folder().join("recording.json"), recording.to_string()).unwrap();
    differing(&place, "report recording.json --out out", name)
}

#[test]
fn the_screen_of_each_example_is_current() {
    let listed = json(&Place::with(""), "examples");
    let examples = listed["examples"].as_array().unwrap().iter();
    let names = examples.map(|example| example["name"].as_str().unwrap());
    let mut changed: Vec<_> = names
        .filter_map(|name| differing_report(&name.replace('/', "_"), Some(name)))
        .collect();
    changed.extend(differing_report("simulate_keys", None));
    assert!(changed.is_empty(), "{}", changed.join("\n"));
}

#[test]
fn the_screen_of_each_plan_is_current() {
    let lines = [
        (
            "plan_example",
            "plan black_friday --traffic 6x --database-limit 3k/s",
        ),
        (
            "plan_growth",
            "plan black_friday --traffic 6x --database-limit 8k/s --growth session:*=per_visitor --growth item:*=same --growth offer:*=flash",
        ),
        (
            "plan_figures",
            "plan --rate 5k/s --hit-ratio 92% --maxmemory 4gb --traffic 5x --database-limit 3k/s",
        ),
    ];
    let changed = lines.iter().filter_map(|(name, line)| {
        differing(&Place::with(""), &format!("{line} --out plan"), name)
    });
    let changed: Vec<_> = changed.collect();
    assert!(changed.is_empty(), "{}", changed.join("\n"));
}
