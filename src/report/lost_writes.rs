//! Whether acknowledged writes were still present at the end.

use std::iter::repeat;

use schemars::JsonSchema;
use serde::Serialize;

use super::document::{Column, Section, TableOf, either};
use super::figures::VariantFigures;
use cachebench_files::lost_writes;
use cachebench_files::lost_writes::{FoundValue, LostWrite};
use cachebench_model::recording::records::{
    AppliedRecord, ReadBackRecord, Recording, VariantRecord,
};

/// Maximum number of lost writes that a report lists. `lost_writes.csv` has all of them.
const LISTED_MAX: usize = 20;

/// The result of reading back all acknowledged writes of a variant, over all repetitions.
#[derive(Debug, Clone, Default, PartialEq, Serialize, JsonSchema)]
pub struct ReadBackFigures {
    /// Number of acknowledged writes.
    pub acknowledged: u64,
    /// Number of keys with an acknowledged write that were read at the end.
    pub keys: u64,
    /// Number of keys whose last acknowledged write was lost. This is a lower bound for the number of lost writes,
    /// because a lost write is not noticed if a later one replaced it.
    pub lost: u64,
    /// Number of keys whose last acknowledged write may have been evicted, or overwritten by a delayed write, instead
    /// of lost.
    pub undetermined: u64,
    /// Number of keys with an acknowledged write that could not be read at the end.
    pub unread: u64,
    /// Number of keys that were not checked, because commands with an unknown effect have changed them.
    pub left_out: u64,
    /// The first lost writes, which the report lists.
    pub first: Vec<LostWriteFigures>,
    /// For each phase that increased counters or lists, how often the server applied its requests.
    pub applied: Vec<AppliedFigures>,
}

/// How often the server applied requests such as INCR and RPUSH in a phase, over all repetitions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct AppliedFigures {
    /// The name of the phase.
    pub phase: String,
    /// The numbers of acknowledged and of applied requests.
    #[serde(flatten)]
    pub record: AppliedRecord,
}

/// An acknowledged write that was lost.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct LostWriteFigures {
    /// The name of the key.
    pub key: String,
    /// The key's hash slot; absent without a cluster.
    pub slot: Option<u16>,
    /// When the value was written, in seconds since the start of the repetition.
    pub written_s: f64,
    /// What the key contained at the end of the run instead of the written value.
    pub holds: String,
}

impl ReadBackFigures {
    /// Returns the result of reading back the writes of `variant`, or `None` if they were not read back.
    pub(super) fn of(recording: &Recording, variant: &VariantRecord) -> Option<Self> {
        let records = || {
            variant
                .repetitions
                .iter()
                .filter_map(|one| one.read_back.as_ref())
        };
        records().next()?;
        let plan = recording.plan_of(&variant.label);
        let sum = |count: fn(&ReadBackRecord) -> u64| records().map(count).sum();
        let first = variant.repetitions.iter().flat_map(|one| {
            // If the list of lost writes is corrupt, the counts are still shown.
            lost_writes::of_repetition(one, &plan.keys, LISTED_MAX).unwrap_or_default()
        });
        let is_cluster = plan.has_hash_slots();
        Some(Self {
            acknowledged: sum(|one| one.acknowledged),
            keys: sum(|one| one.keys),
            lost: sum(|one| one.lost),
            undetermined: sum(|one| one.undetermined),
            unread: sum(|one| one.unread),
            left_out: sum(|one| one.left_out),
            applied: applied(variant),
            first: first
                .take(LISTED_MAX)
                .map(|lost| lost_write_figures(lost, is_cluster))
                .collect(),
        })
    }

    /// Whether the run has written values that it could read back.
    fn has_writes(&self) -> bool {
        self.keys > 0 || self.left_out > 0 || self.applied.is_empty()
    }
}

/// Adds up the counters and lists of each phase over all repetitions.
fn applied(variant: &VariantRecord) -> Vec<AppliedFigures> {
    let mut figures: Vec<AppliedFigures> = Vec::new();
    let phases = variant.phases();
    for (phase, record) in phases.filter_map(|phase| Some((&phase.name, phase.applied?))) {
        match figures.iter_mut().find(|one| one.phase == *phase) {
            Some(sum) => sum.record.add(&record),
            None => figures.push(AppliedFigures {
                phase: phase.clone(),
                record,
            }),
        }
    }
    figures
}

fn lost_write_figures(
    (lost, is_incomplete): (LostWrite, bool),
    is_cluster: bool,
) -> LostWriteFigures {
    LostWriteFigures {
        key: lost.name,
        slot: is_cluster.then_some(lost.slot),
        written_s: lost.written_s,
        holds: match lost.instead {
            _ if is_incomplete => "data that lacks this write or an earlier one".to_owned(),
            FoundValue::Nothing => "nothing".to_owned(),
            FoundValue::Older(at_s) => format!("an older value, written at {at_s:.3} s"),
            FoundValue::Unknown => "a value that this run never wrote".to_owned(),
        },
    }
}

fn rows(variants: &[VariantFigures]) -> impl Iterator<Item = (&str, &ReadBackFigures)> {
    variants
        .iter()
        .filter_map(|variant| Some((variant.label.as_str(), variant.read_back.as_ref()?)))
}

const WRITES_CAPTION: &str = "After the last phase, every key with an acknowledged write was read. Lost: the key is missing, \
    lacks an element or has an older value. A lost write is not noticed if it was overwritten or its TTL has run out. Undetermined: the key may have \
    been evicted, or overwritten by a delayed write without a reply. Unreadable: the key could not be read after the last \
    phase. Not checked: the run could not follow a command that changed the key.";

const COUNTERS_CAPTION: &str = "After the last phase, the counters and lists were read. They tell how often the server \
    applied the requests. Applied without an acknowledgement: the client sent a request again after its reply was lost, or \
    got an error although the server had applied the request. Lost: an acknowledged request is missing, or its key could not \
    be read. Possibly evicted: it is missing, but the server has evicted keys.";

pub(super) fn section(variants: &[VariantFigures]) -> Section {
    if !rows(variants).any(|(_, figures)| figures.has_writes()) {
        return Section::default();
    }
    let table = TableOf::new(rows(variants))
        .column("variant", |(variant, _)| *variant)
        .column("acknowledged writes", |(_, one)| one.acknowledged)
        .column("keys read back", |(_, one)| one.keys)
        .column("lost", |(_, one)| one.lost)
        .column("undetermined", |(_, one)| one.undetermined)
        .column("unreadable", |(_, one)| one.unread)
        .column("not checked", |(_, one)| one.left_out);
    let lost = || rows(variants).flat_map(|(variant, one)| repeat(variant).zip(&one.first));
    let has_slots = lost().any(|(_, one)| one.slot.is_some());
    let first = TableOf::new(lost())
        .by_variant(|(variant, _)| variant)
        .column(Column::words("key"), |(_, one)| one.key.clone())
        .column_if(has_slots, "slot", |(_, one)| {
            one.slot.map(|slot| slot.to_string())
        })
        .column("written at", |(_, one)| format!("{:.3} s", one.written_s))
        .column(Column::words("content at the end"), |(_, one)| {
            one.holds.clone()
        });
    Section::new("Acknowledged writes")
        .caption(WRITES_CAPTION)
        .with(table)
        .folded("Lost writes (lost_writes.csv has the complete list)", first)
}

pub(super) fn counters_section(variants: &[VariantFigures]) -> Section {
    let phases = rows(variants).flat_map(|(variant, one)| repeat(variant).zip(&one.applied));
    let table = TableOf::new(phases)
        .by_variant(|(variant, _)| variant)
        .column(Column::words("phase"), |(_, one)| one.phase.clone())
        .column("acknowledged increments", |(_, one)| {
            one.record.acknowledged
        })
        .column("failed", |(_, one)| one.record.failed)
        .column("applied", |(_, one)| one.record.applied)
        .column(
            either("applied without an acknowledgement", "duplicates"),
            |(_, one)| one.record.duplicates,
        )
        .column("lost", |(_, one)| one.record.lost)
        .column("possibly evicted", |(_, one)| one.record.undetermined);
    Section::new("Counters and lists")
        .caption(COUNTERS_CAPTION)
        .with(table)
}
