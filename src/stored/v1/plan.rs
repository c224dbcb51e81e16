//! Migrates a single plan. Beside its notes, version 1 has lists with settings of the phases, and data in fields that mean something else.

use serde_json::{Value, json};

use super::{endpoint, expectations, notes, traces, unknown};
use crate::json::{each, items, push, set, take, take_list};

/// The lists that have one item for each phase, with the option of the phase that they hold.
const OPTIONS_BY_PHASE: [(&str, &str); 3] = [
    ("cluster_pipelines", "cluster_pipeline"),
    ("preparations", "preparation"),
    ("phase_values", "values"),
];

pub(super) fn migrate(plan: &mut Value) {
    set(plan, "key_statistics", true);
    notes::migrate(plan);
    unknown::expose_in_plan(plan);
    move_lists_to_phases(plan);
    for phase in each(plan, "/phases") {
        if let Some(load) = phase.pointer_mut("/action/load") {
            migrate_first_load(load);
        }
    }
    traces::migrate(plan);
    if let Some(endpoint) = plan.pointer_mut("/target/endpoint") {
        endpoint::migrate(endpoint);
    }
    for event in each(plan, "/events") {
        if let Some(resize) = resize_in(&event["deed"]["migrate_slots"]) {
            set(event, "deed", json!({ "resize": resize }));
        }
    }
    each(plan, "/expect").for_each(expectations::migrate);
}

fn move_lists_to_phases(plan: &mut Value) {
    for index in take_list(plan, "automatic_warm_ups") {
        if let Some(phase) = plan.pointer_mut(&format!("/phases/{index}")) {
            set(phase, "lasts_until_steady", true);
        }
    }
    for mut handled in take_list(plan, "handled_phases") {
        let Some(options) = options_of(plan, &handled["phase"]) else {
            continue;
        };
        set(options, "checks", take_list(&mut handled, "checks"));
        let handlings = take_list(&mut handled, "commands");
        for (command, handling) in each(options, "/commands").zip(handlings) {
            set(command, "handling", handling);
        }
    }
    for (list, option) in OPTIONS_BY_PHASE {
        for (index, value) in take_list(plan, list).into_iter().enumerate() {
            if let Some(options) = options_of(plan, &json!(index)) {
                set(options, option, value);
            }
        }
    }
}

/// The options of the phase with this `index`. A pause has none.
fn options_of<'a>(plan: &'a mut Value, index: &Value) -> Option<&'a mut Value> {
    let load = plan.pointer_mut(&format!("/phases/{index}/action/load"))?;
    let fields = load.as_object_mut()?;
    Some(fields.entry("options").or_insert_with(|| json!({})))
}

fn migrate_first_load(load: &mut Value) {
    each(load, "/operations").for_each(migrate_first_operation);
    let is_migrated = match load["on_miss"].as_str() {
        Some("nothing") => true,
        Some("set") => refill_misses(load).is_some(),
        _ => false,
    };
    if is_migrated {
        take(load, "on_miss");
    }
}

/// In the first release, an operation was one of five names with a share.
fn migrate_first_operation(operation: &mut Value) {
    let name = operation["operation"]
        .as_str()
        .unwrap_or_default()
        .to_owned();
    let effect = match name.as_str() {
        "get" => "read",
        "set" | "incr" => "write",
        "del" => "delete",
        "exists" => "exists",
        _ => return,
    };
    let command = json!({ "one": [{ "text": name.to_uppercase() }] });
    let mut words = vec![command, json!({ "one": ["key"] })];
    if name == "set" {
        words.push(json!({ "one": ["value"] }));
    }
    take(operation, "operation");
    set(operation, "name", name);
    set(operation, "words", words);
    set(operation, "effect", effect);
    set(operation, "key", "drawn");
}

/// Lets `set` follow each miss of `get`, as `on_miss: set` did in the first release. Returns `None` if the `load` has no `get`.
fn refill_misses(load: &mut Value) -> Option<()> {
    let read = operation_index(load, "get")?;
    if operation_index(load, "set").is_none() {
        let mut refill = json!({ "operation": "set", "share": 0.0 });
        migrate_first_operation(&mut refill);
        push(load, "operations", refill);
    }
    let follow = json!({ "when": "miss", "operation": operation_index(load, "set")? });
    set(load.get_mut("operations")?.get_mut(read)?, "follow", follow);
    Some(())
}

fn operation_index(load: &Value, name: &str) -> Option<usize> {
    items(&load["operations"])
        .iter()
        .position(|operation| operation["name"] == name)
}

/// A `slot_move` from master 0 adds a server, and one to master 0 removes a server.
fn resize_in(slot_move: &Value) -> Option<Value> {
    let from = slot_move["from"]["master"].as_u64()?;
    let to = slot_move["to"]["master"].as_u64()?;
    match (from, to) {
        (0, server) => Some(json!({ "server": server, "adds": true })),
        (server, 0) => Some(json!({ "server": server, "adds": false })),
        _ => None,
    }
}
