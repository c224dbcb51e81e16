//! Conversions between types and JSON that all go through bytes.
//!
//! serde compiles the code of a type again for each source and each destination, such as `&str`, `&[u8]` and [`Value`]. For types as
//! large as a plan, that takes seconds of the build.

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
