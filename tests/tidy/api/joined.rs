//! Joins rustdoc's output for the crates in `src/`, as if they were modules of one crate.
//! rustdoc describes an item only in the crate that defines it, and each crate has its own ids.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::signature::text;

/// The last of the `crates` is the root, from which the public paths start.
pub(super) fn join(crates: Vec<Value>) -> Value {
    let (mut index, mut paths, mut root) = (Map::new(), Map::new(), 0);
    let mut ids = BTreeMap::new();
    for (number, mut json) in crates.into_iter().enumerate() {
        let (Value::Object(items), Value::Object(places)) =
            (json["index"].take(), json["paths"].take())
        else {
            panic!("the output of rustdoc lacks its items");
        };
        let mut joint_id = |id: &str| {
            let identity = match places.get(id) {
                Some(place) => format!("{} {}", place["kind"], place["path"]),
                None => format!("{number} {id}"),
            };
            let next = ids.len();
            *ids.entry(identity).or_insert(next)
        };
        root = joint_id(&json["root"].to_string());
        for (id, mut item) in items {
            renumber(&mut item["inner"], &mut joint_id);
            if item["crate_id"] == 0 {
                index.insert(joint_id(&id).to_string(), item);
            } else {
                index.entry(joint_id(&id).to_string()).or_insert(item);
            }
        }
        for (id, place) in &places {
            let is_foreign = !text(&place["path"][0]).starts_with("cachebench");
            let place = || json!({ "path": place["path"], "crate_id": u8::from(is_foreign) });
            paths.entry(joint_id(id).to_string()).or_insert_with(place);
        }
    }
    let mut joined = json!({ "root": root });
    (joined["index"], joined["paths"]) = (index.into(), paths.into());
    joined
}

/// Every number in the description of an item is an id.
fn renumber(value: &mut Value, joint_id: &mut dyn FnMut(&str) -> usize) {
    match value {
        Value::Number(id) => *value = joint_id(&id.to_string()).into(),
        Value::Array(values) => values
            .iter_mut()
            .for_each(|inner| renumber(inner, joint_id)),
        Value::Object(fields) => fields
            .values_mut()
            .for_each(|inner| renumber(inner, joint_id)),
        _ => {}
    }
}
