//! Gives a plan the settings that version 1 has among its `notes`, in sentences such as "the workload sets `clean_up` to never".

use serde_json::{Value, json};

use super::{expectations, unknown};
use crate::json::{each, push, set, take, take_list};

const SETS: &str = "the workload sets `";
const EVICT: &str = "the run has the permission `evict`";
const NOMINAL_RATE: &str = "the workload sets `nominal_rate`";

/// The key and the value of a note with a setting.
fn setting(note: &str) -> Option<(&str, &str)> {
    note.strip_prefix(SETS)?.split_once("` to ")
}

fn value_for<'a>(note: &'a Value, key: &str) -> Option<&'a str> {
    let (own_key, value) = setting(note.as_str()?)?;
    (own_key == key).then_some(value)
}

pub(super) fn remove(plan: &mut Value, key: &str) {
    if let Some(Value::Array(notes)) = plan.get_mut("notes") {
        notes.retain(|note| value_for(note, key).is_none());
    }
}

/// Removes the notes about `key`, and returns their values. If one of them is damaged, all stay and so become unknown settings, because
/// the others would belong to the wrong variants.
pub(super) fn take_json(plan: &mut Value, key: &str) -> Option<Vec<Value>> {
    let notes = plan.get("notes")?.as_array()?;
    let texts = notes.iter().filter_map(|note| value_for(note, key));
    let values = texts.map(parsed).collect::<Option<_>>()?;
    remove(plan, key);
    Some(values)
}

fn parsed(text: &str) -> Option<Value> {
    serde_json::from_slice(text.as_bytes()).ok()
}

/// Other sentences are warnings: about single settings before the first note with a setting, and about the workload after it.
pub(super) fn migrate(plan: &mut Value) {
    let mut list_of_warnings = "ignored_settings";
    for note in take_list(plan, "notes") {
        let text = note.as_str().unwrap_or_default();
        if text == EVICT {
            set(plan, "allows_evict", true);
        } else if text == NOMINAL_RATE && plan.get("key_traffic").is_some() {
            set(plan, "rate_source", "key_traffic");
        } else if text == NOMINAL_RATE {
            set(plan, "rate_source", "workload");
        } else if !text.starts_with(SETS) {
            push(plan, list_of_warnings, note);
            continue;
        } else if apply(plan, text).is_none() {
            push(plan, "unknown_settings", note);
        }
        list_of_warnings = "warnings";
    }
}

/// Returns `None` if the key of the `note` is unknown or its value damaged.
fn apply(plan: &mut Value, note: &str) -> Option<()> {
    match setting(note)? {
        ("deployment", value) => set_servers(plan, parsed(value)?)?,
        ("traffic", value) => set(plan, "key_traffic", parsed(value)?),
        ("phase", value) => set_in_load(plan, "options", &parsed(value)?)?,
        ("cycle", value) => set_in_load(plan, "cycle", &parsed(value)?)?,
        ("rate.highest", value) => {
            let search = parsed(value)?;
            set_in_phase(plan, search["phase"].as_str()?, "search", search.clone());
        }
        ("flood", phase) => set_in_phase(plan, phase, "is_named_flood", json!(true)),
        ("warm_up", phase) => set_in_phase(plan, phase, "is_warm_up", json!(true)),
        ("clean_up", word @ ("always" | "after" | "never")) => set(plan, "clean_up", word),
        ("values.options", value) => set(plan, "value_options", parsed(value)?),
        ("keys.existing", value) => set(plan, "existing_keys", parsed(value)?),
        ("allow", "overwrite") => set(plan, "allows_overwrite", true),
        ("key_prefix", prefix) => set(plan, "chosen_prefix", prefix),
        ("capacity.keys", value) => {
            let scaling = json!({ "keys": parsed(value)?, "up_to_bytes": 0 });
            set(plan, "scaling", scaling);
        }
        ("capacity.up_to", value) => set(plan.get_mut("scaling")?, "up_to_bytes", parsed(value)?),
        ("key_statistics", "false") => set(plan, "key_statistics", false),
        ("survival.csv", word @ ("plain" | "gzip" | "zstd" | "none")) => {
            set(plan, "survival_csv", word);
        }
        ("target", "a replica") => set(plan, "is_on_replica", true),
        ("file", "traces with replies") => set(plan, "has_traces_with_replies", true),
        ("answer", name) => push(plan, "answer", json!([name, expectations::in_text()])),
        _ => return None,
    }
    Some(())
}

/// The `wire` of this `deployment` is always the default.
fn set_servers(plan: &mut Value, deployment: Value) -> Option<()> {
    set(plan, "servers", deployment.get("servers")?.clone());
    set(plan, "deployment", deployment);
    unknown::expose(plan, "deployment", &["wire", "servers"]);
    take(plan, "deployment");
    Some(())
}

fn phase_named<'a>(plan: &'a mut Value, name: &str) -> Option<&'a mut Value> {
    each(plan, "/phases").find(|phase| phase["name"] == name)
}

/// A note about a phase that the plan does not have changes nothing in a run.
fn set_in_phase(plan: &mut Value, phase: &str, field: &str, value: Value) {
    if let Some(phase) = phase_named(plan, phase) {
        set(phase, field, value);
    }
}

/// `pair` is a list of the name of a phase and the value.
fn set_in_load(plan: &mut Value, field: &str, pair: &Value) -> Option<()> {
    let value = pair.get(1)?;
    let phase = phase_named(plan, pair[0].as_str()?);
    if let Some(load) = phase.and_then(|phase| phase.pointer_mut("/action/load")) {
        set(load, field, value.clone());
    }
    Some(())
}
