//! Builds the parts of a JSON schema: maps with a fixed set of keys, words, and named definitions.

use std::collections::BTreeMap;

use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Value, json};

/// The `definitions` of a JSON schema, by name.
#[derive(Debug, Default)]
pub(super) struct Definitions(pub(super) BTreeMap<&'static str, Value>);

/// A setting in the JSON schema, such as `clients` of a phase.
pub(super) struct Property {
    pub(super) key: &'static str,
    /// The lines of the setting's doc comment, which become its description.
    pub(super) about: &'static [&'static str],
    pub(super) schema: Value,
    /// The default and the limits of the setting's value, as keywords of a JSON schema.
    pub(super) more: Value,
    /// The error message if the setting is missing in a workload file. The list is empty if the setting is optional.
    pub(super) missing: &'static [&'static str],
}

/// The JSON schema of a map with a fixed set of keys. `others` is the schema for the values of all other keys.
pub(super) fn object(about: &[&str], properties: Vec<Property>, others: &Value) -> Value {
    let required = properties
        .iter()
        .filter(|property| !property.missing.is_empty());
    let required: Vec<&str> = required.map(|property| property.key).collect();
    let properties = properties.into_iter().map(|property| {
        // In draft 7, all keys beside a `$ref` are ignored.
        let schema = match property.schema {
            reference if reference.get("$ref").is_some() => json!({ "allOf": [reference] }),
            schema => schema,
        };
        let about = json!({ "description": text_of(property.about) });
        let schema = join([schema, about, property.more]);
        (property.key.to_owned(), schema)
    });
    let schema = json!({
        "description": text_of(about),
        "type": "object",
        "properties": Value::Object(properties.collect()),
        "additionalProperties": others,
    });
    match required.as_slice() {
        [] => schema,
        required => join([schema, json!({ "required": required })]),
    }
}

/// The JSON schema of one of the words that a setting accepts, such as `mix`. The word may have settings.
pub(super) fn word(word: &str, about: &[&str], settings: Option<Value>) -> Value {
    let about = text_of(about);
    match settings {
        None => json!({ "const": word, "description": about, "type": "string" }),
        Some(settings) => json!({
            "description": about,
            "type": "object",
            "properties": { word: settings },
            "required": [word],
            "additionalProperties": false,
        }),
    }
}

/// The JSON schema of a setting that accepts one of several words. If the words may stand without their settings,
/// `alone` contains the description of that form.
pub(super) fn one_of(
    about: &[&str],
    mut described: Vec<Value>,
    words: &[&str],
    alone: &[&str],
) -> Value {
    let alone = alone.iter();
    described.extend(alone.map(|about| json!({ "description": about, "enum": words })));
    json!({ "description": text_of(about), "oneOf": described })
}

/// Joins the lines of a doc comment to one text.
fn text_of(lines: &[&str]) -> String {
    let lines: Vec<&str> = lines.iter().map(|line| line.trim()).collect();
    lines.join(" ")
}

/// Joins several JSON maps to one.
pub(super) fn join<const N: usize>(parts: [Value; N]) -> Value {
    let maps = parts.into_iter().filter_map(|part| match part {
        Value::Object(map) => Some(map),
        _ => None,
    });
    Value::Object(maps.flatten().collect())
}

/// The schema that schemars derives for a type of the plan.
pub(super) fn schema_of<T: JsonSchema>() -> Value {
    T::json_schema(&mut SchemaGenerator::default()).to_value()
}
