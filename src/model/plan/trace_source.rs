//! Settings of a trace that the plan keeps in the texts of other settings, because the fields and variants of its public types are fixed.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use schemars::JsonSchema;
use serde::de::IntoDeserializer as _;
use serde::{Deserialize, de};

use super::load::{RecordedTrace, TimeUnit, TraceColumns};

/// It stands between the paths of a trace that consists of several files.
const AND: &str = " + ";

/// How the times in a CSV trace are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "time_unit", rename_all = "snake_case")]
pub(crate) enum TimeNotation {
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

const UNITS: [(TimeNotation, TimeUnit); 5] = [
    (TimeNotation::S, TimeUnit::S),
    (TimeNotation::Ms, TimeUnit::Ms),
    (TimeNotation::Us, TimeUnit::Us),
    (TimeNotation::Ns, TimeUnit::Ns),
    (TimeNotation::Ticks, TimeUnit::Ticks),
];

/// The notations that are no [`TimeUnit`], each with the text that follows the column of the times.
const SUFFIXES: [(TimeNotation, &str); 3] = [
    (TimeNotation::Days, " (in days)"),
    (TimeNotation::DayFirst, " (day first)"),
    (TimeNotation::MonthFirst, " (month first)"),
];

impl TraceColumns {
    pub(crate) fn with_time_notation(mut self, notation: Option<TimeNotation>) -> Self {
        let unit = UNITS.iter().find(|(one, _)| Some(*one) == notation);
        self.time_unit = unit.map(|(_, unit)| *unit);
        let suffix = SUFFIXES.iter().find(|(one, _)| Some(*one) == notation);
        if let (Some(time), Some((_, suffix))) = (&mut self.time, suffix) {
            time.push_str(suffix);
        }
        self
    }

    /// Reverses [`with_time_notation`](Self::with_time_notation).
    pub(crate) fn without_time_notation(&self) -> (Self, Option<TimeNotation>) {
        let unit = UNITS.iter().find(|(_, unit)| Some(*unit) == self.time_unit);
        let (mut columns, mut notation) = (self.clone(), unit.map(|(one, _)| *one));
        for (one, suffix) in SUFFIXES {
            if let Some(name) = self
                .time
                .as_ref()
                .and_then(|time| time.strip_suffix(suffix))
            {
                (columns.time, notation) = (Some(name.to_owned()), Some(one));
            }
        }
        (columns, notation)
    }
}

impl RecordedTrace {
    /// Returns the `file` of a trace that consists of `files`.
    pub(crate) fn joined(files: &[PathBuf]) -> PathBuf {
        let files: Vec<_> = files.iter().map(|file| file.as_os_str()).collect();
        files.join(AND.as_ref()).into()
    }

    /// Reverses [`joined`](Self::joined).
    pub(crate) fn files(&self) -> Vec<&Path> {
        match self.file.to_str() {
            Some(files) => files.split(AND).map(Path::new).collect(),
            None => vec![&self.file],
        }
    }
}
