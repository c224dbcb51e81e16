//! The ways in which a CSV trace writes its times.

use std::str::FromStr;

use schemars::JsonSchema;
use serde::de::IntoDeserializer as _;
use serde::{Deserialize, Serialize, de};

/// How the times in a CSV trace are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "time_unit", rename_all = "snake_case")]
pub enum TimeNotation {
    /// The times are in seconds.
    S,
    /// The times are in milliseconds.
    Ms,
    /// The times are in microseconds.
    Us,
    /// The times are in nanoseconds.
    Ns,
    /// The times are in units of 100 ns, as in Windows and .NET.
    #[serde(rename = "100ns")]
    Ticks,
    /// The times are in days, as spreadsheets store them.
    Days,
    /// The times are dates such as `31/01/2026 12:00:00`.
    DayFirst,
    /// The times are dates such as `01/31/2026 12:00:00`.
    MonthFirst,
}

impl FromStr for TimeNotation {
    type Err = de::value::Error;

    fn from_str(word: &str) -> Result<Self, Self::Err> {
        Self::deserialize(word.into_deserializer())
    }
}
