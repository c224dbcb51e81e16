//! Conversions between types and JSON that all go through bytes.
//!
//! serde generates separate code for each input and output type, such as `&str`, `&[u8]` and [`Value`]. Using only bytes saves
//! seconds of build time for types as large as a plan.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Result, Value};

pub(crate) fn from_str<T: DeserializeOwned>(text: &str) -> Result<T> {
    serde_json::from_slice(text.as_bytes())
}

pub(crate) fn from_value<T: DeserializeOwned>(value: &Value) -> Result<T> {
    serde_json::from_slice(&serde_json::to_vec(value)?)
}

pub(crate) fn to_value<T: Serialize>(data: &T) -> Result<Value> {
    serde_json::from_slice(&serde_json::to_vec(data)?)
}
