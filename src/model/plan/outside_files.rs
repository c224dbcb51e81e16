//! Files outside the workload's folder and the working directory. A workload from a pull request can name any file, so their text is
//! used for the run, but neither stored nor shown.

use std::path::PathBuf;

/// Follows the name of such a file in a message.
pub const WHY_HIDDEN: &str = "is outside the workload's folder and the working directory";
pub const HOW_TO_SHOW: &str =
    "move it into one of them, or add --allow files to `run`, `gate` or `check`";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutsideFile {
    pub path: PathBuf,
    pub role: Role,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Role {
    /// This text is a part of a command.
    Script(String),
    Values,
    Trace,
}

/// What stands for a hidden text. With the hash, a gate still notices a changed script.
pub fn placeholder(text: &str) -> String {
    format!(
        "(hidden file, xxh128 {:032x})",
        xxhash_rust::xxh3::xxh3_128(text.as_bytes())
    )
}
