//! Turns `cachebench.recording/2` into version 3, in which each variant has its complete plan. Like the step before it, this works
//! on JSON.

use serde_json::{Value, json};

use crate::json::{each, items, set, take, take_list};

pub(crate) const SCHEMA: &str = "cachebench.recording/2";

/// No release has written as many variants. Each gets a copy of the plan, so a small file could otherwise take all memory.
const VARIANTS_MAX: usize = 4096;

pub(crate) fn migrate(recording: &mut Value) {
    set(recording, "schema", "cachebench.recording/3");
    let Some(whole) = recording.get_mut("plan") else {
        return;
    };
    let mut cells = take_list(whole, "cells");
    let compared = take(whole, "compared").unwrap_or_default();
    let matrix = &compared["matrix"];
    for (index, cell) in cells.iter_mut().enumerate().take(VARIANTS_MAX) {
        let position = &matrix["positions"][index];
        let own = at(&compared["plans"], &position["plan"]);
        let mut plan = if own.is_null() { &*whole } else { own }.clone();
        complete(&mut plan, cell, index);
        set(cell, "plan", plan);
        let chosen = items(&matrix["dimensions"])
            .iter()
            .zip(items(&position["values"]));
        let values = chosen.map(|(dimension, value)| {
            json!({
                "name": dimension["name"],
                "label": at(&dimension["labels"], value),
                "number": at(&dimension["numbers"], value),
            })
        });
        set(cell, "values", values.collect::<Value>());
    }
    set(whole, "cells", cells);
}

fn at<'a>(list: &'a Value, index: &Value) -> &'a Value {
    &list[index.as_u64().unwrap_or(u64::MAX) as usize]
}

/// Moves into `plan` what the variant with this `index` has changed in it.
fn complete(plan: &mut Value, cell: &mut Value, index: usize) {
    take(plan, "cells");
    take(plan, "later_labels");
    for name in ["client", "application"] {
        if let Some(value) = take(cell, name).filter(|value| !value.is_null()) {
            set(plan, name, value);
        }
    }
    for name in ["masters", "replicas"] {
        let kinds = plan.get_mut("target").and_then(Value::as_object_mut);
        if let Some(count) = take(cell, name).filter(Value::is_u64)
            && let Some(cluster) = kinds.and_then(|kinds| kinds.values_mut().next())
        {
            set(cluster, name, count);
        }
    }
    let compared = items(&cell["directives"]);
    let mut directives = take_list(plan, "directives");
    directives.retain(|common| compared.iter().all(|own| own["name"] != common["name"]));
    directives.extend_from_slice(compared);
    set(plan, "directives", directives);
    for phase in each(plan, "/phases") {
        // A flood without a name of its own was called `flood`, `flood-2` and so on.
        let name = phase["name"].as_str().unwrap_or_default();
        let is_flood = name.trim_end_matches(|letter| matches!(letter, '-' | '0'..='9')) == "flood";
        if take(phase, "is_named_flood").is_some() || is_flood {
            set(phase, "is_flood", true);
        }
    }
    for expectation in each(plan, "/expect") {
        let applies = take_list(expectation, "cells").contains(&json!(index));
        set(expectation, "is_for_other_variants", !applies);
    }
}
