//! The forms in which a run writes its largest table, `survival.csv`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How the table with a row for each key, variant and repetition is written. `recording.json` contains the same data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SurvivalCsv {
    /// As `survival.csv`.
    #[default]
    Plain,
    /// As `survival.csv.gz`.
    Gzip,
    /// As `survival.csv.zst`, which is smaller and faster to write.
    Zstd,
    /// The table is not written.
    None,
}

impl SurvivalCsv {
    /// The name of the file in each form that has one.
    pub const FILES: [(Self, &'static str); 3] = [
        (Self::Plain, "survival.csv"),
        (Self::Gzip, "survival.csv.gz"),
        (Self::Zstd, "survival.csv.zst"),
    ];

    pub fn file_name(self) -> Option<&'static str> {
        let mut files = Self::FILES.into_iter();
        files.find(|(form, _)| *form == self).map(|(_, name)| name)
    }
}
