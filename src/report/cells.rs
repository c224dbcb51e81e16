//! Formats the figures that several sections show.

use super::document::{Cell, Column, TableOf};
use super::figures::{Estimate, LatencyFigures, VariantFigures};
use cachebench_model::stats::format;

/// Formats a mean of counts.
pub(super) fn count(mean: f64) -> String {
    format::count(mean.max(0.0).round() as u64)
}

pub(super) fn mean(estimate: Option<Estimate>, say: fn(f64) -> String) -> Cell {
    Cell::or_missing(estimate.map(|one| say(one.mean)))
}

/// Returns a cell with a mean and, if the repetitions differ, the minimum and maximum.
pub(super) fn with_range(estimate: Option<Estimate>, say: fn(f64) -> String) -> Cell {
    let varying = estimate.filter(|one| one.max > one.min);
    mean(estimate, say).note(varying.map(|one| format!("{} – {}", say(one.min), say(one.max))))
}

/// Returns a sentence that explains the cells of [`with_range`]. It is empty if no variant was repeated.
pub(super) fn range_note(variants: &[VariantFigures]) -> String {
    match variants.iter().map(|variant| variant.repetitions).max() {
        Some(most) if most > 1 => format!(
            " Large numbers are means over {most} repetitions; small numbers are the minimum and the maximum."
        ),
        _ => String::new(),
    }
}

/// Adds the columns of a latency distribution. They stay empty in rows for which `latency` returns `None`.
pub(super) fn with_latency<T>(
    table: TableOf<T>,
    latency: impl Fn(&T) -> Option<Option<LatencyFigures>>,
) -> TableOf<T> {
    let cell = |row: &T, seconds: fn(LatencyFigures) -> f64| {
        let cell = latency(row).map(|one| Cell::or_missing(one.map(seconds).map(format::seconds)));
        cell.unwrap_or_default()
    };
    table
        .column("p50", |row| cell(row, |one| one.p50_s))
        .column("p99", |row| cell(row, |one| one.p99_s))
        .column("p99.9", |row| cell(row, |one| one.p999_s))
        .column(Column::figures("max").detail(), |row| {
            cell(row, |one| one.max_s)
        })
}
