//! The JSON schema of workload files, with which editors complete keys and mark mistakes. It is in draft 7, because the
//! YAML plugins of editors support that version.

use serde_json::{Value, json};

use super::from_yaml::FromYaml;
use super::json_schema::{Definitions, join};
use super::syntax::Workload;

/// The JSON schema of a workload file.
pub fn workload() -> Value {
    let mut definitions = Definitions::default();
    let schema = Workload::schema(&mut definitions);
    let head = json!({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "cachebench workload",
        "patternProperties": { "^(x-|\\$schema$)": { "description": "Ignored; a place for anchors." } },
        "definitions": definitions.0,
    });
    join([schema, head])
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::yaml;
    use crate::yaml::{Content, Node};
    use crate::{Changes, load};

    const REFERENCE: &str = include_str!("../../workloads/reference.yaml");

    /// Converts a YAML node to JSON, as the YAML plugin of an editor does.
    fn json_of(node: &Node) -> Value {
        match &node.content {
            Content::Nothing => Value::Null,
            Content::Scalar(text) => match serde_json::from_str(text) {
                Ok(number @ (Value::Number(_) | Value::Bool(_))) => number,
                _ => json!(text),
            },
            Content::List(items) => items.iter().map(json_of).collect(),
            Content::Map(entries) => Value::Object(
                entries
                    .iter()
                    .map(|(key, value)| (key.text().unwrap().to_owned(), json_of(value)))
                    .collect(),
            ),
        }
    }

    /// Adds the names of all settings in `schema` to `found`, at every level.
    fn keys(schema: &Value, found: &mut BTreeSet<String>) {
        if let Some(properties) = schema.get("properties").and_then(Value::as_object) {
            found.extend(properties.keys().cloned());
        }
        match schema {
            Value::Object(map) => map.values().for_each(|value| keys(value, found)),
            Value::Array(list) => list.iter().for_each(|value| keys(value, found)),
            _ => {}
        }
    }

    #[test]
    fn schema_json_is_current() {
        let shipped = include_str!("../../workloads/schema.json");
        let current = serde_json::to_string_pretty(&workload()).unwrap();
        assert!(
            shipped.trim_end() == current,
            "schema.json is out of date; run: cargo run -- schema workload > workloads/schema.json"
        );
    }

    #[test]
    fn the_reference_names_every_key() {
        let mut known = BTreeSet::new();
        keys(&workload(), &mut known);
        assert!(known.len() > 40, "{known:?}");
        let missing: Vec<&String> = known
            .iter()
            .filter(|key| !REFERENCE.contains(&format!("{key}:")))
            .collect();
        assert!(missing.is_empty(), "{missing:?}");
    }

    /// `tests/cli/promises/` gates these workloads against baselines of the releases.
    #[test]
    fn the_gated_workloads_use_every_key_of_the_embedded_server() {
        const FOR_OTHER_SERVERS: &str = "allow args ca certificate client_name cluster directives endpoint env match password_env postgres \
            program protocol query scale sentinels server_name spawn tls up_to url";
        const ONLY_FOR_WORDING: [&str; 3] = ["labels", "metrics", "variants"];
        // No release can record a baseline with these. They join `gated/` when the next release is pinned.
        const NOT_RELEASED: [&str; 3] = ["page_size", "protection", "update_time"];
        fn remove_used(value: &Value, unused: &mut BTreeSet<String>) {
            for (key, inner) in value.as_object().into_iter().flatten() {
                unused.remove(key);
                remove_used(inner, unused);
            }
            for item in value.as_array().into_iter().flatten() {
                remove_used(item, unused);
            }
        }
        let fixtures = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures");
        let mut unused = BTreeSet::new();
        keys(&workload(), &mut unused);
        for file in glob::glob(&format!(
            "{}/behaviour/gated/*.yaml",
            glob::Pattern::escape(fixtures)
        ))
        .unwrap()
        {
            let text = std::fs::read_to_string(file.unwrap()).unwrap();
            remove_used(&json_of(&yaml::read(&text, 0).unwrap()), &mut unused);
        }
        for key in ONLY_FOR_WORDING.into_iter().chain(NOT_RELEASED) {
            unused.remove(key);
        }
        unused.retain(|key| !FOR_OTHER_SERVERS.split(' ').any(|other| other == key));
        assert_eq!(unused, BTreeSet::new());
    }

    /// Removing a line that is marked `(default…)` from `reference.yaml` does not change the plan of that workload.
    #[test]
    fn the_defaults_of_the_reference_are_the_defaults() {
        let whole = load("workloads/reference.yaml", REFERENCE, &Changes::default()).unwrap();
        let lines: Vec<&str> = REFERENCE.lines().collect();
        let is_default = |line: &str| {
            line.split_once('#').is_some_and(|(key, comment)| {
                key.contains(':') && comment.trim().starts_with("(default")
            })
        };
        let defaults: Vec<usize> = (0..lines.len())
            .filter(|index| is_default(lines[*index]))
            .collect();
        assert!(defaults.len() >= 16, "{defaults:?}");
        for index in defaults {
            let rest: Vec<&str> = lines
                .iter()
                .enumerate()
                .filter(|(other, _)| *other != index)
                .map(|(_, line)| *line)
                .collect();
            let without = load(
                "workloads/reference.yaml",
                &rest.join("\n"),
                &Changes::default(),
            )
            .unwrap();
            assert_eq!(without, whole, "left out: {}", lines[index]);
        }
    }

    /// The defaults in the schema are those in `reference.yaml`.
    #[test]
    fn the_defaults_of_the_schema_are_those_of_the_reference() {
        let reference = json_of(&yaml::read(REFERENCE, 0).unwrap());
        let schema = workload();
        let pairs = [
            (&reference, &schema),
            (
                &reference["phases"][0]["save"],
                &schema["definitions"]["load"],
            ),
        ];
        let mut compared = 0;
        for (written, definition) in pairs {
            for (key, property) in definition["properties"].as_object().unwrap() {
                let Some(default) = property.get("default") else {
                    continue;
                };
                // For these two settings, `reference.yaml` shows other values than the default.
                if ["target", "expect"].contains(&key.as_str()) {
                    continue;
                }
                assert_eq!(&written[key], default, "{key}");
                compared += 1;
            }
        }
        assert!(compared >= 13, "{compared}");
    }

    #[test]
    fn shipped_workloads_fit_the_schema() {
        let validator = jsonschema::validator_for(&workload()).unwrap();
        let folders = ["../../workloads", "../../workloads/ycsb"]
            .map(|folder| std::fs::read_dir(folder).unwrap());
        for entry in folders.into_iter().flatten() {
            let path = entry.unwrap().path();
            if path
                .extension()
                .is_some_and(|extension| extension == "yaml")
            {
                let document =
                    json_of(&yaml::read(&std::fs::read_to_string(&path).unwrap(), 0).unwrap());
                let errors: Vec<String> = validator
                    .iter_errors(&document)
                    .map(|error| format!("{}: {error}", error.instance_path()))
                    .collect();
                assert!(errors.is_empty(), "{}: {errors:?}", path.display());
            }
        }
    }

    /// The schema rejects the mistakes that an editor can mark.
    #[test]
    fn the_schema_refuses_what_an_editor_should_underline() {
        let validator = jsonschema::validator_for(&workload()).unwrap();
        for text in [
            "keys: { count: 1 }\nphases: [ save ]\nkyes: 1",
            "keys: { count: 1 }",
            "keys: { count: 1 }\nphases: []",
            "keys: { count: ten }\nphases: [ save ]",
            "keys: { count: 1 }\nphases: [ sav ]",
            "keys: { count: 1 }\nphases: [ save: { keys: 0-5 } ]",
            "keys: { count: 1 }\nphases: [ mix: { rate: 5 } ]",
            "keys: { count: 1 }\nphases: [ mix: { keys: { zipfain: {} } } ]",
            "keys: { count: 1 }\nphases: [ save ]\ncapacity: { kyes: 5 }",
        ] {
            assert!(
                !validator.is_valid(&json_of(&yaml::read(text, 0).unwrap())),
                "{text}"
            );
        }
        for text in [
            "keys: { count: 1 }\nphases: [ save ]",
            "keys: { count: 10k }\nphases: [ read: { order: zipfian, keys: uniform }, pause: 5s ]",
        ] {
            assert!(
                validator.is_valid(&json_of(&yaml::read(text, 0).unwrap())),
                "{text}"
            );
        }
    }
}
