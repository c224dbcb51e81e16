//! Checks that predictions for stored inputs do not change unnoticed. See `tests/fixtures/sizing/README.md`.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::tool::Place;

/// The mathematical functions of two systems differ in their last digits.
const TOLERANCE: f64 = 1e-3;

/// For each command line, the values at some JSON pointers into its output.
type Figures = BTreeMap<String, BTreeMap<String, Value>>;

fn is_same(found: &Value, pinned: &Value) -> bool {
    match found.as_f64().zip(pinned.as_f64()) {
        Some((found, pinned)) => (found - pinned).abs() <= TOLERANCE * pinned.abs() + 1e-9,
        None => found == pinned,
    }
}

/// The JSON output of a command. For `fit`, it is the list of the lines of its workload.
fn output(inputs: &Path, line: &str) -> Value {
    let place = Place::with("");
    for file in line.split(' ').filter(|word| word.ends_with(".xz")) {
        fs::copy(inputs.join(file), place.folder().join(file)).unwrap();
    }
    let ending = place.must_end(0, &format!("{line} --out out --output-format json"));
    if line.starts_with("fit ") {
        place.text("out").lines().collect()
    } else {
        serde_json::from_str(&ending.stdout).unwrap()
    }
}

#[test]
fn stored_inputs_give_their_pinned_figures() {
    let inputs = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/sizing");
    let file = inputs.join("figures.json");
    let mut figures: Figures = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    let mut changes = Vec::new();
    for (line, values) in &mut figures {
        let output = output(&inputs, line);
        for (pointer, pinned) in values {
            let found = output.pointer(pointer).cloned().unwrap_or_default();
            if !is_same(&found, pinned) {
                changes.push(format!("{line}: {pointer} is {found}, not {pinned}"));
                *pinned = found;
            }
        }
    }
    if std::env::var_os("UPDATE_DOCS").is_some() {
        fs::write(file, serde_json::to_string_pretty(&figures).unwrap() + "\n").unwrap();
    }
    assert!(changes.is_empty(), "{}", changes.join("\n"));
}
