//! Migrates the two sides of an expectation, whose metrics have the names of the catalogue in version 2.

use serde_json::{Value, json};

use crate::json::{set, take};

/// Version 1 has the operations of this phase in the place of each metric that only the text of the expectation names.
const PHASE_IN_TEXT: u32 = u32::MAX;

/// The names of version 1 that the catalogue spells otherwise.
const RENAMED: [(&str, &str); 13] = [
    ("latency_mean", "latency.mean"),
    ("latency_max", "latency.max"),
    ("latency_percentile", "latency.pN"),
    ("delivery_mean", "delivery.mean"),
    ("delivery_max", "delivery.max"),
    ("delivery_percentile", "delivery.pN"),
    ("recovery_old_rate", "recovery.old_rate"),
    ("stale_age_max", "stale_age.max"),
    ("group_survival", "survival.GROUP"),
    ("fidelity", "survival.fidelity"),
    ("lost_writes", "read_back.lost"),
    ("evicted_keys", "server.evicted_keys"),
    ("used_memory", "server.used_memory"),
];

/// A metric of a phase that no plan has, which the reader replaces with the one in the text.
pub(super) fn in_text() -> Value {
    json!({ "phase": [PHASE_IN_TEXT, "whole", "operations"] })
}

pub(super) fn migrate(expectation: &mut Value) {
    let mut sides = Vec::new();
    for name in ["left", "right"] {
        let side = take(expectation, name).unwrap_or_default();
        sides.push(match side.get("metric") {
            Some(old) => json!({ "metric": metric(old) }),
            None => side,
        });
    }
    set(expectation, "sides", sides);
}

fn metric(old: &Value) -> Value {
    if let Some(fields) = old.get("phase") {
        return json!({ "phase": [fields[0], "whole", measure(&fields[1])] });
    }
    for part in ["operation", "space"] {
        if let Some(fields) = old.get(part) {
            return json!({ "phase": [fields[0], { part: fields[1] }, measure(&fields[2])] });
        }
    }
    json!({ "run": measure(old) })
}

/// A measure is a name, or an object with a name and its argument.
fn measure(old: &Value) -> Value {
    match old {
        Value::String(name) => json!(renamed(name)),
        Value::Object(fields) => fields
            .iter()
            .map(|(name, argument)| (renamed(name), argument.clone()))
            .collect(),
        damaged => damaged.clone(),
    }
}

fn renamed(name: &str) -> &str {
    let row = RENAMED.iter().find(|(old, _)| *old == name);
    row.map_or(name, |(_, new)| new)
}
