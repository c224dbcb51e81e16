//! The section that counts replies by value.

use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::recording::replies::Replies;
use cachebench_model::stats::format;

use super::document::{Column, Section, TableOf};
use super::phase_rows;

const VALUES_SHOWN: usize = 4;

/// The replies to each operation of a phase, over all repetitions.
pub(crate) fn of_phase(variant: &VariantRecord, phase: &str) -> Vec<Replies> {
    let mut sums = Vec::new();
    for one in Scope::phase(phase)
        .phases(&variant.repetitions)
        .flat_map(|phase| &phase.replies)
    {
        one.add_to(&mut sums);
    }
    sums
}

/// The most frequent values, as in `“1” 60 times (75.0%) and “0” 20 times (25.0%)`.
/// Of a check alone, only the counts are known.
pub(crate) fn values(replies: &Replies) -> String {
    if let (0, Some(passed)) = (replies.counted(), replies.passed) {
        let failed = format::count(passed.all.saturating_sub(passed.some));
        return format!(
            "{} expected and {failed} other replies",
            format::count(passed.some)
        );
    }
    let (all, mut values) = (replies.counted(), Vec::from_iter(&replies.values));
    values.sort_by_key(|(value, count)| (std::cmp::Reverse(*count), value));
    values.truncate(VALUES_SHOWN);
    let times = |count: u64| {
        format!(
            "{} ({})",
            match count {
                1 => "once".to_owned(),
                _ => format!("{} times", format::count(count)),
            },
            format::percent(count as f64 / all as f64)
        )
    };
    let mut texts = Vec::from_iter(values.iter().map(|(value, count)| {
        format!("\u{201c}{}\u{201d} {}", value.escape_debug(), times(*count))
    }));
    let rest = values
        .iter()
        .fold(all, |rest, (_, count)| rest.saturating_sub(*count));
    texts.extend((rest > 0).then(|| format!("other values {}", times(rest))));
    let doubt = if replies.other_values > 0 {
        "; with so many different values, these counts may be too low"
    } else {
        ""
    };
    format::list(&texts, VALUES_SHOWN + 1) + doubt
}

pub(super) fn section(recording: &Recording) -> Section {
    let rows = phase_rows::names(recording).flat_map(|(variant, phase)| {
        let all = of_phase(variant, phase).into_iter();
        all.map(move |replies| (variant, phase, replies))
    });
    let table = TableOf::new(rows.filter(|row| row.2.are_examined()))
        .by_variant(|row| &row.0.label)
        .column(Column::words("phase"), |row| row.1.to_owned())
        .column(Column::words("operation"), |row| row.2.operation.clone())
        .column("checks passed", |row| {
            row.2
                .passed
                .map(|one| format::percent(one.some as f64 / one.all as f64))
        })
        .column(Column::words("replies"), |row| values(&row.2))
        .sentences(|(variant, phase, replies)| {
            let place = match recording.variants.len() {
                1 => String::new(),
                _ => format!(" of {}", variant.label),
            };
            Some(format!(
                "{phase}{place}: {} got {}",
                replies.operation,
                values(replies)
            ))
        });
    Section::new("Replies")
        .caption("The counts are sums over all repetitions. Of an array, the first element counts.")
        .with(table)
}
