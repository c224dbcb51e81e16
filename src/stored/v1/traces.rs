//! Migrates the traces of a plan. Version 1 joins their paths with ` + `, and appends some units to the name of the column with the times.
//! Where that is ambiguous, later releases have the exact names in the list `traces`.

use std::path::Path;

use serde_json::{Value, json};

use crate::json::{each, set, take, take_list};

const AND: &str = " + ";
const TRACE: &str = "/action/load/recorded";

/// What follows the name of the column, and the unit for which it stands.
const SUFFIXES: [(&str, &str); 3] = [
    (" (in days)", "days"),
    (" (day first)", "day_first"),
    (" (month first)", "month_first"),
];

pub(super) fn migrate(plan: &mut Value) {
    let exact_names = take_list(plan, "traces");
    let learning_phases = take_list(plan, "learning_phases");
    for (index, phase) in each(plan, "/phases").enumerate() {
        let Some(trace) = phase.pointer_mut(TRACE) else {
            continue;
        };
        let exact = exact_names.iter().find(|exact| exact["phase"] == index);
        let exact = exact.unwrap_or(&Value::Null);
        set(trace, "learns", learning_phases.contains(&json!(index)));
        if let Some(Value::String(joined)) = take(trace, "file") {
            let files = exact.get("files").cloned();
            set(trace, "files", files.unwrap_or_else(|| split(&joined)));
        }
        if let Some(format) = exact.get("format") {
            set(trace, "format", json!({ "numbered": format }));
        }
        if exact.get("time").is_none()
            && let Some(columns) = trace.pointer_mut("/format/csv")
        {
            move_suffix_to_unit(columns);
        }
    }
}

/// Only the disk can tell a single path that contains [`AND`] from several paths.
fn split(joined: &str) -> Value {
    if joined.contains(AND) && !Path::new(joined).exists() {
        joined.split(AND).collect()
    } else {
        json!([joined])
    }
}

fn move_suffix_to_unit(columns: &mut Value) {
    if columns.get("time_unit").is_some_and(Value::is_string) {
        return;
    }
    let time = columns.get("time").and_then(Value::as_str);
    let time = time.unwrap_or_default().to_owned();
    for (suffix, unit) in SUFFIXES {
        if let Some(name) = time.strip_suffix(suffix) {
            set(columns, "time", name);
            set(columns, "time_unit", unit);
        }
    }
}
