//! Which keys were still present at the end of each variant.

use super::cells::{count, range_note, with_range};
use super::document::{Column, Section, TableOf, either, prose};
use super::figures::VariantFigures;
use super::sampled_lru;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;

const CAPTION: &str = "Share of the written keys that were still present at the end. A key whose write was rejected counts \
    as missing. LRU agreement: share of the surviving keys that exact LRU would also have kept.";

pub(super) fn section(recording: &Recording, variants: &[VariantFigures]) -> Section {
    let is_probed = |one: &&VariantFigures| !one.survival.is_empty() || one.fidelity.is_some();
    let Some(first) = variants.iter().find(is_probed) else {
        return Section::default();
    };
    let mut table = TableOf::new(variants).column(either("variant", "keys still present"), |one| {
        one.label.clone()
    });
    for (index, group) in first.survival.iter().enumerate() {
        table = table.column(&group.name, |one| {
            let present = one.survival.get(index).and_then(|group| group.present);
            with_range(present, format::percent)
        });
    }
    let table = table
        .column("LRU agreement", |one| {
            with_range(one.fidelity, format::percent)
        })
        .column(either("evicted keys", "evicted"), |one| {
            with_range(one.evicted_keys, count)
        })
        .column(Column::figures("peak memory").detail(), |one| {
            one.used_memory_bytes_max
                .map(|bytes| format::bytes(bytes as f64))
        });
    let section = Section::new("Surviving keys")
        .caption(format!("{CAPTION}{}", range_note(variants)))
        .with(table);
    match sampled_lru::explanation(recording) {
        Some(explanation) => section.detail(prose(&explanation)),
        None => section,
    }
}
