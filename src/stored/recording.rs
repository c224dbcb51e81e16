//! The content of `recording.json`, and its JSON Schema.

use schemars::JsonSchema;
use serde::Serialize;

use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::Recording;

/// The results of a run.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Recording")]
pub struct WithProvenance<'a> {
    #[serde(flatten)]
    pub recording: &'a Recording,
    #[serde(flatten)]
    pub provenance: &'a Provenance,
}

/// Returns the JSON Schema (draft 7) of `recording.json`.
#[must_use]
pub fn schema() -> schemars::Schema {
    schemars::generate::SchemaSettings::draft07()
        .into_generator()
        .into_root_schema_for::<WithProvenance<'_>>()
}
