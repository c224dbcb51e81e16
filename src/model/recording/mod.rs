//! The recording of a run, from which all reports, plots, comparisons and gates are made.
//!
//! The file `recording.json` contains everything. All other result files are made from it, so they can be created again
//! at any time. [`model`] defines the content, [`latency`], [`packed_columns`] and [`lost_writes`] encode histograms
//! and data per key, and [`read`] and [`write`] access files.

pub(crate) mod application;
#[cfg(test)]
pub(crate) mod fixture;
mod flood;
pub(crate) mod latency;
pub(crate) mod later_fields;
mod masked;
pub(crate) mod merge;
pub(crate) mod metric;
pub(crate) mod packed_columns;
pub(crate) mod pauses;
pub(crate) mod provenance;
pub(crate) mod read;
pub(crate) mod records;
pub(crate) mod search;
mod servers;
pub(crate) mod starved;
pub(crate) mod unequal_starts;
pub(crate) mod warnings;
pub(crate) mod write;

/// Returns the JSON Schema (draft 7) of `recording.json`.
#[must_use]
pub fn schema() -> schemars::Schema {
    schemars::generate::SchemaSettings::draft07()
        .into_generator()
        .into_root_schema_for::<provenance::RecordingFile<'_>>()
}

#[cfg(test)]
mod tests;
