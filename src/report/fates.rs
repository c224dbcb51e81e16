//! What became of each group of keys, after which idle time its keys were evicted, and why reads missed them.

use super::document::{Cell, Column, Section, TableOf, brief, either, prose};
use cachebench_model::recording::fates::{EvictionAge, Fate, GroupFates, MissCause};
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;

const CAPTION: &str = "What had become of the written keys at the end. Eviction age: the idle time by which half of the keys are \
    evicted. A miss counts as expired if the TTL had ended, even if the key was evicted before, because more memory would not have kept it.";

pub fn section(recording: &Recording) -> Section {
    let groups = recording.followed_groups();
    let rows = recording.variants.iter().flat_map(|variant| {
        groups
            .iter()
            .filter_map(|group| Some((variant.label.as_str(), variant.fates(*group)?)))
    });
    let rows: Vec<(&str, GroupFates)> = rows.collect();
    let notes = recording.fate_notes().join(" ");
    if rows.is_empty() && notes.is_empty() {
        return Section::default();
    }
    let is_asked = recording.plan.asks_for_fates();
    let mut section = Section::new("Fates of the keys");
    if !rows.is_empty() {
        section = section
            .caption(CAPTION)
            .with(table(&rows, recording.variants.len() > 1));
    }
    if !notes.is_empty() {
        section = section.with(prose(&notes));
    }
    if is_asked {
        section.on_screen(0)
    } else {
        section.detail_if(true)
    }
}

fn table<'a>(
    rows: &'a [(&'a str, GroupFates)],
    is_compared: bool,
) -> TableOf<&'a (&'a str, GroupFates)> {
    let share = |share: Option<f64>| Cell::or_missing(share.map(format::percent));
    let any = |has: &dyn Fn(&GroupFates) -> bool| rows.iter().any(|(_, fates)| has(fates));
    let mut table = TableOf::new(rows);
    if is_compared {
        table = table.by_variant(|row| row.0);
    }
    table = table.column(Column::words("keys"), |row| row.1.name.clone());
    let fates = [
        (Fate::Present, "present"),
        (Fate::Evicted, "evicted"),
        (Fate::Expired, "expired"),
        (Fate::EvictedOrExpired, "evicted or expired"),
        (Fate::Deleted, "deleted"),
        (Fate::Refused, "refused"),
    ];
    for (fate, title) in fates {
        let is_shown = matches!(fate, Fate::Present | Fate::Evicted)
            || any(&|one| one.keys.share(fate) > Some(0.0));
        table = table.column_if(is_shown, title, |row| share(row.1.keys.share(fate)));
    }
    table = table.column(either("eviction age", "age"), |row| {
        Cell::or_missing(row.1.eviction_age.as_ref().and_then(median))
    });
    let causes = [
        (MissCause::FirstUse, "first use"),
        (MissCause::Evicted, "evicted"),
        (MissCause::Expired, "expired"),
        (MissCause::Deleted, "deleted"),
        (MissCause::Refused, "refused"),
    ];
    let causes = causes
        .into_iter()
        .filter(|(cause, _)| any(&|one| one.misses.share(*cause) > Some(0.0)));
    for (cause, title) in causes {
        let short = if cause == MissCause::FirstUse {
            "new"
        } else {
            title
        };
        table = table.column(either(format!("misses: {title}"), short), |row| {
            share(row.1.misses.share(cause))
        });
    }
    table.legend(brief("Left of the eviction age: keys by their fate. Right of it: misses by their cause; a new key was never written."))
}

fn median(age: &EvictionAge) -> Option<String> {
    let bound = || (age.observed_s > 0.0).then(|| format!("> {}", format::seconds(age.observed_s)));
    age.percentile_s(50).map(format::seconds).or_else(bound)
}
