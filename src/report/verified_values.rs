//! The result of checking read values against their checksums.

use schemars::JsonSchema;
use serde::Serialize;

use super::document::Section;
use super::figures::VariantFigures;
use super::phase_rows;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{VariantRecord, Verified};

/// The result of checking the values that a phase has read, over all repetitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
pub struct VerifiedFigures {
    /// Number of values that were read and checked against their checksums.
    pub values: u64,
    /// Number of values with a wrong checksum.
    pub corrupt: u64,
    /// Number of values with a correct checksum that had been written to another key.
    pub foreign: u64,
}

impl VerifiedFigures {
    /// Returns the results of the phase called `name`, or `None` if that phase did not check values.
    pub(super) fn of(name: &str, variant: &VariantRecord) -> Option<Self> {
        let phases = Scope::phase(name).phases(&variant.repetitions);
        let mut all = Verified::default();
        phases
            .filter_map(|phase| phase.verified.as_ref())
            .for_each(|one| all.add(one));
        (all.values > 0).then_some(Self {
            values: all.values,
            corrupt: all.corrupt,
            foreign: all.foreign,
        })
    }
}

const CAPTION: &str = "Each value contains a checksum and its key, and every value that was read was checked. Corrupt: the \
    checksum is wrong. Wrong key: the value is intact, but was written to another key.";

pub(super) fn section(variants: &[VariantFigures]) -> Section {
    let table = phase_rows::table(variants, |phase| phase.verified.as_ref())
        .column("verified values", |row| row.figures.values)
        .column("corrupt", |row| row.figures.corrupt)
        .column("wrong key", |row| row.figures.foreign);
    Section::new("Verified values").caption(CAPTION).with(table)
}
