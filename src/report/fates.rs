//! What became of each group of keys, after which idle time its keys were evicted, and why reads missed them.

use super::document::{Cell, Column, Section, TableOf, prose};
use cachebench_model::plan::Plan;
use cachebench_model::recording::fates::{EvictionAge, Fate, GroupFates, MissCause};
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;
use cachebench_workload::has_times;

const CAPTION: &str = "What had become of the written keys at the end. Eviction age: the idle time by which half of the keys are evicted.";
const CAPTION_OF_MISSES: &str = "A miss counts as expired if the TTL had ended, even if the key was evicted before, because more memory would \
    not have kept it.";
const ASSUMED_TIMES: &str = "The eviction ages are times of the virtual clock, which advances at an assumed `nominal_rate`.";

/// A variant and a group of its keys.
type Row<'a> = (&'a str, GroupFates);

fn rows(recording: &Recording) -> Vec<Row<'_>> {
    let groups = recording.followed_groups();
    let rows = recording.variants.iter().flat_map(|variant| {
        groups
            .iter()
            .filter_map(|group| Some((variant.label.as_str(), variant.fates(*group)?)))
    });
    rows.collect()
}

pub fn section(recording: &Recording) -> Section {
    let rows = rows(recording);
    let mut notes = recording.fate_notes();
    if !rows.is_empty() && has_assumed_times(recording.first_plan()) {
        notes.push(ASSUMED_TIMES);
    }
    if rows.is_empty() && notes.is_empty() {
        return Section::default();
    }
    let mut section = Section::new("Fates of the keys");
    if !rows.is_empty() {
        let is_compared = recording.variants.len() > 1;
        section = section.caption(CAPTION).with(fates(&rows, is_compared));
    }
    if !notes.is_empty() {
        section = section.with(prose(&notes.join(" ")));
    }
    shown_if_asked(section, recording.first_plan())
}

/// In one table with the fates, a terminal would be too narrow for all causes.
pub fn section_of_misses(recording: &Recording) -> Section {
    let mut rows = rows(recording);
    rows.retain(|row| row.1.misses.total() > 0);
    if rows.is_empty() {
        return Section::default();
    }
    let section = Section::new("Causes of misses")
        .caption(CAPTION_OF_MISSES)
        .with(misses(&rows, recording.variants.len() > 1));
    shown_if_asked(section, recording.first_plan())
}

fn shown_if_asked(section: Section, plan: &Plan) -> Section {
    if plan.asks_for_fates() {
        section.on_screen(0)
    } else {
        section.detail_if(true)
    }
}

/// A workload that asks for fates gets a warning instead.
fn has_assumed_times(plan: &Plan) -> bool {
    plan.nominal_rate.is_some()
        && !plan.has_given_rate()
        && !plan.asks_for_fates()
        && plan.phases.iter().any(|phase| !has_times(phase))
}

fn share(share: Option<f64>) -> Cell {
    Cell::or_missing(share.map(format::percent))
}

fn table<'a>(rows: &'a [Row<'a>], title: &str, is_compared: bool) -> TableOf<&'a Row<'a>> {
    let mut table = TableOf::new(rows);
    if is_compared {
        table = table.by_variant(|row| row.0);
    }
    table.column(Column::words(title), |row| row.1.name.clone())
}

fn fates<'a>(rows: &'a [Row<'a>], is_compared: bool) -> TableOf<&'a Row<'a>> {
    let mut table = table(rows, "keys", is_compared);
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
            || rows.iter().any(|row| row.1.keys.share(fate) > Some(0.0));
        table = table.column_if(is_shown, title, |row| share(row.1.keys.share(fate)));
    }
    table.column("eviction age", |row| {
        row.1.eviction_age.as_ref().and_then(median)
    })
}

fn misses<'a>(rows: &'a [Row<'a>], is_compared: bool) -> TableOf<&'a Row<'a>> {
    let mut table = table(rows, "misses by cause", is_compared);
    let causes = [
        (MissCause::FirstUse, "first use"),
        (MissCause::Evicted, "evicted"),
        (MissCause::Expired, "expired"),
        (MissCause::Deleted, "deleted"),
        (MissCause::Refused, "refused"),
    ];
    for (cause, title) in causes {
        let is_shown = rows.iter().any(|row| row.1.misses.share(cause) > Some(0.0));
        table = table.column_if(is_shown, title, |row| share(row.1.misses.share(cause)));
    }
    table
}

fn median(age: &EvictionAge) -> Option<String> {
    let bound = || (age.observed_s > 0.0).then(|| format!("> {}", format::seconds(age.observed_s)));
    age.percentile_s(50).map(format::seconds).or_else(bound)
}
