//! Marks what had another meaning in early releases: random fields and members, and the resident memory of an embedded server.

use serde_json::Value;

use crate::json::{each, items, set};

/// The first behaviour in which `{field}` and `{member}` name the elements that `set` stores.
const STORED_ELEMENTS_SINCE: u64 = 7;

/// Marks each plan of the migrated `recording` whose `{field}` or `{member}` did not name the stored elements.
pub(super) fn mark_elements(recording: &mut Value) {
    // The first two releases did not write their behaviour down.
    let behaviour = recording["behaviour"].as_u64().unwrap_or(0);
    if behaviour >= STORED_ELEMENTS_SINCE {
        return;
    }
    each(recording, "/plan/compared/plans").for_each(mark_elements_of_plan);
    if let Some(plan) = recording.get_mut("plan") {
        mark_elements_of_plan(plan);
    }
}

fn mark_elements_of_plan(plan: &mut Value) {
    let has_elements = items(&plan["phases"])
        .iter()
        .flat_map(|phase| items(&phase["action"]["load"]["operations"]))
        .flat_map(|operation| items(&operation["words"]))
        .any(is_random_element);
    set(plan, "has_early_elements", has_elements);
}

fn is_random_element(word: &Value) -> bool {
    match items(&word["one"]) {
        [prefix, number] => {
            matches!(prefix["text"].as_str(), Some("field" | "member-"))
                && number["number"].is_object()
        }
        [number, separator, value] => {
            number["number"].is_object() && separator["text"] == ":" && value == "value"
        }
        _ => false,
    }
}

/// Whether the variant with this `label` in the migrated `recording` has run on an embedded server.
pub(super) fn is_embedded(recording: &Value, label: &Value) -> bool {
    let server = compared_server(recording, label).unwrap_or(&recording["server"]);
    server["target"]
        .as_str()
        .is_some_and(|target| target.starts_with("embedded"))
}

/// Returns `None` unless the recording compares targets.
fn compared_server<'a>(recording: &'a Value, label: &Value) -> Option<&'a Value> {
    let plan = &recording["plan"];
    let matrix = &plan["compared"]["matrix"];
    let variant = items(&plan["cells"])
        .iter()
        .position(|cell| cell["label"] == *label)?;
    let dimension = items(&matrix["dimensions"])
        .iter()
        .position(|dimension| dimension["name"] == "target")?;
    let target = matrix["positions"][variant]["values"][dimension].as_u64()?;
    let server = &recording["servers"][target as usize];
    server.is_object().then_some(server)
}

pub(super) fn has_resident_memory(repetition: &Value) -> bool {
    items(&repetition["samples"])
        .iter()
        .any(|sample| sample["rss_bytes"].as_u64() > Some(0))
}

/// Marks a `repetition` on an embedded server, whose resident memory is that of cachebench itself.
pub(super) fn with_shared_memory(repetition: &str) -> serde_json::Result<String> {
    let mut repetition: Value = serde_json::from_slice(repetition.as_bytes())?;
    set(&mut repetition, "has_shared_rss", true);
    Ok(repetition.to_string())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_early_behaviours_have_early_elements() {
        let range = json!({ "number": { "start": 0, "end": 10 } });
        for (parts, behaviour, expected) in [
            (json!([{ "text": "field" }, range]), json!(null), true),
            (json!([{ "text": "member-" }, range]), json!(6), true),
            (json!([range, { "text": ":" }, "value"]), json!(6), true),
            (json!([{ "text": "page" }, range]), json!(6), false),
            (json!([{ "text": "field" }, range]), json!(7), false),
        ] {
            let load = json!({ "operations": [{ "words": [{ "one": parts }] }] });
            let plan = json!({ "phases": [{ "action": { "load": load } }] });
            let mut recording = json!({ "behaviour": behaviour, "plan": plan });
            mark_elements(&mut recording);
            let is_marked = recording["plan"]["has_early_elements"] == true;
            assert_eq!(is_marked, expected, "{recording}");
        }
    }

    #[test]
    fn each_compared_target_has_its_own_server() {
        let matrix = json!({
            "dimensions": [{ "name": "ttl" }, { "name": "target" }],
            "positions": [{ "values": [1, 0] }, { "values": [0, 1] }],
        });
        let recording = json!({
            "plan": { "cells": [{ "label": "a" }, { "label": "b" }], "compared": { "matrix": matrix } },
            "server": { "target": "redis-server" },
            "servers": [{ "target": "redis-server" }, { "target": "embedded" }],
        });
        assert!(!is_embedded(&recording, &json!("a")));
        assert!(is_embedded(&recording, &json!("b")));
    }
}
