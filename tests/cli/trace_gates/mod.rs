//! Tests the gate of two traces, and the table by key pattern.

mod applications;
mod logs;
mod pipelines;
mod shop;

use serde_json::Value;

use crate::tool::{Ending, Place};

/// Runs a gate, and returns its exit code with the sentences of all checks that have not passed.
fn verdict(place: &Place, arguments: &str) -> (i32, Vec<String>) {
    let ending =
        Ending::of(&mut place.command(&format!("gate {arguments} --strict --output-format json")));
    let result: Value =
        serde_json::from_str(&ending.stdout).unwrap_or_else(|_| panic!("{}", ending.stderr));
    let findings = result["traces"]["findings"].as_array().unwrap().iter();
    let open =
        findings.filter(|one| one["verdict"] == "failed" || one["verdict"] == "inconclusive");
    let sentences = open.map(|one| one["sentence"].as_str().unwrap().to_owned());
    (ending.code.unwrap(), sentences.collect())
}
