//! Values that change with each write, and values from files.

use std::ops::Range;
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Values that change with each write, and values from files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ValueOptions {
    /// What differs between two writes of the same key.
    pub new_each_write: NewEachWrite,
    /// The files with the values of some keys.
    pub files: Vec<ValueFile>,
    /// The sizes that grow from key to key, if there are such.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rising: Option<RisingSizes>,
}

/// Sizes that grow evenly from the first of some keys to the last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RisingSizes {
    /// The numbers of the keys.
    pub keys: Range<u64>,
    /// The size of the first value in bytes.
    pub min: u64,
    /// The size of the last value in bytes.
    pub max: u64,
}

impl RisingSizes {
    pub fn of(&self, key: u64) -> u64 {
        let steps = self.keys.end.saturating_sub(self.keys.start).max(2) - 1;
        let step = key.saturating_sub(self.keys.start).min(steps);
        self.min
            .saturating_add(self.max.saturating_sub(self.min).saturating_mul(step) / steps)
    }
}

/// What differs between two writes of the same key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "new_each_write", rename_all = "snake_case")]
pub enum NewEachWrite {
    /// A key gets the same value in every write.
    #[default]
    Nothing,
    /// Each write has other bytes, but a key keeps its size.
    Bytes,
    /// Each write has other bytes, and its size is drawn again. With a `file`, each write takes one of its values at random.
    Size,
}

/// How a file is divided into values.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "split", rename_all = "snake_case")]
pub enum Split {
    /// Each line is a value, without its line break.
    #[default]
    Lines,
    /// The whole file is one value.
    None,
}

/// A file with the values of some keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ValueFile {
    /// The numbers of the keys. The first key gets the first value, and after the last value comes the first one again.
    pub keys: Range<u64>,
    /// The path of the file.
    pub path: PathBuf,
    /// How the file is divided into values.
    pub split: Split,
    /// The heading of the column with the values, if the file is a CSV table.
    pub column: Option<String>,
    /// The hash of the values, by which two runs with the same values are recognized. It is none in a plan that was not run.
    pub xxh128: Option<String>,
}

impl ValueOptions {
    /// The file with the value of the key that has this number.
    pub fn file_of(&self, key: u64) -> Option<&ValueFile> {
        self.files.iter().find(|file| file.keys.contains(&key))
    }
}
