//! Formats the values of metrics with their units, such as `2.1 ms`.

use crate::plan::Unit;
use crate::stats::format;

impl Unit {
    /// Formats `value` with its unit.
    #[must_use]
    pub fn format(self, value: f64) -> String {
        match self {
            Self::Share => format::percent(value),
            Self::Seconds => format::seconds(value),
            Self::Bytes => format::bytes(value),
            Self::Rate => format!("{}/s", format::short(value)),
            Self::Count if value.fract() == 0.0 || value >= 100.0 => {
                format::count(value.max(0.0).round() as u64)
            }
            Self::Count => format::short(value),
        }
    }
}
