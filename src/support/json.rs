//! Conversions between types and JSON that all go through bytes.
//!
//! serde generates separate code for each input and output type, such as `&str`, `&[u8]` and [`Value`]. Using only bytes saves
//! seconds of build time for types as large as a plan.

use std::fmt;
use std::io::{BufRead, Read as _};

use serde::de::{DeserializeOwned, IgnoredAny, MapAccess, Visitor};
use serde::{Deserializer as _, Serialize};
use serde_json::{Result, Value};

/// No JSON file that cachebench reads is larger.
const SEARCHED_BYTES_MAX: u64 = 512 << 20;

pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T> {
    serde_json::from_slice(text.as_bytes())
}

pub fn from_value<T: DeserializeOwned>(value: &Value) -> Result<T> {
    serde_json::from_slice(&serde_json::to_vec(value)?)
}

pub fn to_value<T: Serialize>(data: &T) -> Result<Value> {
    serde_json::from_slice(&serde_json::to_vec(data)?)
}

/// Returns the text in the field `name` of a JSON object, wherever the field is. What follows the
/// field is not read, and may be damaged.
pub fn text_field(json: &mut dyn BufRead, name: &str) -> Option<String> {
    let mark = super::input::BYTE_ORDER_MARK;
    if json.fill_buf().ok()?.starts_with(mark) {
        json.consume(mark.len());
    }
    let mut search = FieldSearch { name, found: None };
    // Stopping before the end of the object counts as an error.
    let _ = serde_json::Deserializer::from_reader(json.take(SEARCHED_BYTES_MAX))
        .deserialize_map(&mut search);
    search.found
}

struct FieldSearch<'a> {
    name: &'a str,
    found: Option<String>,
}

impl<'de> Visitor<'de> for &mut FieldSearch<'_> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> std::result::Result<(), A::Error> {
        while let Some(name) = fields.next_key::<String>()? {
            if name == self.name {
                self.found = fields.next_value()?;
                break;
            }
            fields.next_value::<IgnoredAny>()?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_field_is_found_in_any_place_of_the_outer_object() {
        let schema = |json: &str| super::text_field(&mut json.as_bytes(), "schema");
        assert_eq!(
            schema(r#"{"a": {"schema": "inner"}, "schema": "outer", "cut"#).unwrap(),
            "outer"
        );
        assert_eq!(schema("\u{feff} {\"schema\": \"x\"}").unwrap(), "x");
        assert_eq!(schema("{user}:1"), None);
    }
}
