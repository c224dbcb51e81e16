//! What an application sends after a miss, a hit and a stale hit, as it was learned from its log.

use super::document::{Column, Section, TableOf, literal};
use cachebench_model::reactions::{Learned, Reaction};
use cachebench_model::stats::format;

/// The terminal shows so many rows, and pages fold the others.
const ROWS_SHOWN: usize = 12;
/// Rarer reactions are only in the JSON output.
const SHARE_MIN: f64 = 0.02;

pub(super) fn section(learned: &[Learned], has_replies: bool) -> Section {
    let misses = match has_replies {
        true => "Misses are those of the recorded replies.",
        false => "Misses are inferred from the writes that follow.",
    };
    let caption = format!(
        "What the application sends after a lookup. A replay chooses these commands by whether its own lookup hits or misses. {misses}"
    );
    let (shown, others) = learned.split_at(ROWS_SHOWN.min(learned.len()));
    Section::headed("Reactions of the application")
        .caption(caption)
        .with(table(shown))
        .more_rows(others.len(), "more row", table(others))
}

fn table(rows: &[Learned]) -> TableOf<&Learned> {
    let stale = |row: &Learned| {
        Some(format!(
            "from {}: {}",
            format::long_seconds(row.stale_after_s?),
            text(&row.after_stale_hit)
        ))
    };
    TableOf::new(rows)
        .column("lookup", |row| {
            literal(format!("{} {}", row.command, row.pattern))
        })
        .column(Column::words("after a miss"), |row| text(&row.after_miss))
        .column(Column::words("after a hit"), |row| text(&row.after_hit))
        .column_if(
            rows.iter().any(|row| stale(row).is_some()),
            Column::words("after a stale hit"),
            |row| stale(row),
        )
        .sentences(|row| {
            let stale = stale(row).map_or(String::new(), |stale| format!("; stale {stale}"));
            let (miss, hit) = (text(&row.after_miss), text(&row.after_hit));
            Some(format!(
                "{} {}. After a miss: {miss}; after a hit: {hit}{stale}",
                row.command, row.pattern,
            ))
        })
}

fn text(reactions: &[Reaction]) -> String {
    let commands = |one: &Reaction| match one.commands.is_empty() {
        true => "nothing".to_owned(),
        false => one.commands.join(", "),
    };
    let with_share = |one: &&Reaction| format!("{} ({:.0}%)", commands(one), 100.0 * one.share);
    match &Vec::from_iter(reactions.iter().filter(|one| one.share >= SHARE_MIN))[..] {
        [] => "not in the log".to_owned(),
        [only] => commands(only),
        several => Vec::from_iter(several.iter().map(with_share)).join(" or "),
    }
}
