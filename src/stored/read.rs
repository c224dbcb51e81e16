//! Reads `recording.json` and reports where it is invalid.

use std::io::Read as _;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;
use serde_json::error::Category;

use crate::unknown_fields::UnknownFields;
use crate::{derived, v1, v2};
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{Recording, SCHEMA};
use cachebench_support::input::{self, decode, is_stdin};

/// The file name of a recording. All other result files can be created again from this file.
pub const RECORDING_FILE: &str = "recording.json";

/// Maximum size of a recording in bytes. One million keys need about 10 MB per repetition.
pub const SIZE_MAX_BYTES: u64 = 512 << 20;

/// The start of the `schema` field in every recording. A version number follows it.
const SCHEMA_FAMILY: &str = "cachebench.recording/";

/// Why a recording cannot be read. Each message names the file and says what to do.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The file cannot be opened or read.
    #[error("cannot read {path}: {source}; {}", cure(source))]
    Io {
        /// The path that cannot be read.
        path: PathBuf,
        /// The error of the operating system.
        source: std::io::Error,
    },
    /// The path is a pipe or a device.
    #[error("{path} is a pipe or a device; give a recording.json or the folder that contains one")]
    NotAFile {
        /// The path of the pipe or device.
        path: PathBuf,
    },
    /// The file is larger than [`SIZE_MAX_BYTES`].
    #[error(
        "{path} has {size} bytes, and the limit for recordings is {SIZE_MAX_BYTES} bytes; run the workload with fewer keys, \
         variants or repetitions, or remove `survival` and the expectations that use it from the workload"
    )]
    TooLarge {
        /// The path of the file.
        path: PathBuf,
        /// The size of the file in bytes.
        size: u64,
    },
    /// The file is truncated.
    #[error(
        "{path} is truncated at line {line}, column {column}; copy it again, or run the workload again"
    )]
    Truncated {
        /// The path of the file.
        path: PathBuf,
        /// The last line of the file, counted from 1.
        line: usize,
        /// The last column of that line, counted from 1.
        column: usize,
    },
    /// The file is not JSON.
    #[error(
        "{path} is not JSON (line {line}, column {column}: {detail}); give a recording.json that cachebench wrote"
    )]
    NotJson {
        /// The path of the file.
        path: PathBuf,
        /// The line of the syntax error, counted from 1.
        line: usize,
        /// The column of the syntax error, counted from 1.
        column: usize,
        /// The message of the JSON parser.
        detail: String,
    },
    /// The file is JSON, but not a recording.
    #[error(
        "{path} is not a recording: its `schema` must be {SCHEMA}, but is {found}; give the recording.json from the folder of a run (--out)"
    )]
    NotARecording {
        /// The path of the file.
        path: PathBuf,
        /// The value of `schema` in the file.
        found: String,
    },
    /// The file was written by a newer version of cachebench, whose schema this version does not know.
    #[error("{path} has the schema {found}, but this version (cachebench {}) reads only up to {SCHEMA}; use cachebench {writer} or later", env!("CARGO_PKG_VERSION"))]
    Newer {
        /// The path of the file.
        path: PathBuf,
        /// The schema of the file.
        found: String,
        /// The version of cachebench that wrote the file.
        writer: String,
    },
    /// A field of the recording is missing or has the wrong type.
    #[error(
        "{path} is corrupt at line {line}, column {column}: {detail}; copy it again, or run the workload again"
    )]
    Damaged {
        /// The path of the file.
        path: PathBuf,
        /// The line of the invalid field, counted from 1.
        line: usize,
        /// The column of the invalid field, counted from 1.
        column: usize,
        /// The message of the JSON parser.
        detail: String,
    },
    /// A file of an earlier version is corrupt. The migration loses line numbers, so the error names a part of the file instead.
    #[error("{path} is corrupt {part}: {detail}; copy it again, or run the workload again")]
    DamagedPart {
        /// The path of the file.
        path: PathBuf,
        /// Where the invalid field is, such as `in repetition 1 of variant 2`.
        part: String,
        /// The message of the JSON parser.
        detail: String,
    },
}

impl ReadError {
    /// Whether the file is another result of cachebench, such as that of a gate or a capture.
    #[must_use]
    pub fn is_other_result(&self) -> bool {
        let Self::NotARecording { found, .. } = self else {
            return false;
        };
        found.starts_with("cachebench.") && !found.starts_with(SCHEMA_FAMILY)
    }
}

/// Returns the advice at the end of the message about a recording that cannot be opened or read.
fn cure(error: &std::io::Error) -> &'static str {
    match error.kind() {
        std::io::ErrorKind::PermissionDenied => "check the permissions of the file and its folder",
        _ => "give a recording.json or the folder that contains one",
    }
}

/// Reads the recording at `path`, which is a `recording.json` or the folder that contains one, or `-` for the standard input.
///
/// # Errors
/// When the file cannot be read, is too large, truncated, not a recording, or of a newer schema.
pub fn read(path: &Path) -> Result<Recording, ReadError> {
    Ok(with_provenance(path)?.0)
}

/// Like [`read`], and also returns where the recording comes from.
pub fn with_provenance(path: &Path) -> Result<(Recording, Provenance), ReadError> {
    let path = if path.is_dir() {
        path.join(RECORDING_FILE)
    } else {
        path.to_owned()
    };
    let text = load(&path)?;
    parse_all(&text, &path)
}

/// Parses the text of a `recording.json`. Error messages contain `path`.
///
/// # Errors
/// When `text` is truncated, corrupt, not a recording, or of a newer schema.
pub fn parse(text: &[u8], path: &Path) -> Result<Recording, ReadError> {
    Ok(parse_all(text, path)?.0)
}

fn parse_all(text: &[u8], path: &Path) -> Result<(Recording, Provenance), ReadError> {
    // The parser of JSON says where a binary file is wrong.
    let decoded = decode(text);
    let text = decoded.as_deref().map_or(text, str::as_bytes);
    let head: Head = serde_json::from_slice(text).map_err(|error| syntax(path, text, &error))?;
    check_schema(&head, path)?;
    let provenance = Provenance {
        behaviour: serde_json::from_value(head.behaviour).ok(),
        commit: serde_json::from_value(head.commit).ok(),
        branch: serde_json::from_value(head.branch).ok(),
    };
    let mut unknown = UnknownFields::default();
    let unreadable = |error| syntax(path, text, &error);
    let mut recording = match head.schema.as_deref() {
        Some(v1::SCHEMA) => {
            let migrated = v1::migrate(text).map_err(unreadable)?;
            parse_version_2(migrated, path, &mut unknown)?
        }
        Some(v2::SCHEMA) => {
            let whole = v1::Migrated {
                head: serde_json::from_slice(text).map_err(unreadable)?,
                repetitions: Vec::new(),
            };
            parse_version_2(whole, path, &mut unknown)?
        }
        _ => unknown.parse(text, "").map_err(unreadable)?,
    };
    let behaviour = provenance.behaviour_of(&recording);
    derived::complete(&mut recording.experiment, behaviour);
    recording.warnings.extend(unknown.warning());
    Ok((recording.without_passwords(), provenance.checked()))
}

fn parse_version_2(
    mut migrated: v1::Migrated,
    path: &Path,
    unknown: &mut UnknownFields,
) -> Result<Recording, ReadError> {
    let damaged = |part: String, error: serde_json::Error| ReadError::DamagedPart {
        path: path.to_owned(),
        part,
        detail: without_position(&error),
    };
    v2::migrate(&mut migrated.head);
    let mut recording: Recording = unknown
        .parse(migrated.head.to_string().as_bytes(), "")
        .map_err(|error| damaged("outside its repetitions".to_owned(), error))?;
    let variants = recording.variants.iter_mut().zip(migrated.repetitions);
    for (variant_number, (variant, repetitions)) in (1..).zip(variants) {
        for (number, json) in (1..).zip(repetitions) {
            let repetition = unknown.parse(json.as_bytes(), "cells.repetitions.");
            variant.repetitions.push(repetition.map_err(|error| {
                damaged(
                    format!("in repetition {number} of variant {variant_number}"),
                    error,
                )
            })?);
        }
    }
    Ok(recording)
}

fn load(path: &Path) -> Result<Vec<u8>, ReadError> {
    let io = |source| ReadError::Io {
        path: path.to_owned(),
        source,
    };
    let too_large = |size| ReadError::TooLarge {
        path: path.to_owned(),
        size,
    };
    if !is_stdin(path) {
        let metadata = std::fs::metadata(path).map_err(io)?;
        if !metadata.is_file() {
            return Err(ReadError::NotAFile {
                path: path.to_owned(),
            });
        }
        if metadata.len() > SIZE_MAX_BYTES {
            return Err(too_large(metadata.len()));
        }
    }
    let mut text = Vec::new();
    let read =
        input::open(path).and_then(|file| file.take(SIZE_MAX_BYTES + 1).read_to_end(&mut text));
    match read.map_err(io)? as u64 {
        0..=SIZE_MAX_BYTES => Ok(text),
        size => Err(too_large(size)),
    }
}

/// The fields of a recording that every schema version has, and those of its [`Provenance`].
#[derive(Deserialize)]
struct Head {
    schema: Option<String>,
    cachebench: Option<String>,
    // With `flatten`, the parser would keep a copy of the whole file. Other JSON files have such fields with other types.
    #[serde(default)]
    behaviour: Value,
    #[serde(default)]
    commit: Value,
    #[serde(default)]
    branch: Value,
}

fn check_schema(head: &Head, path: &Path) -> Result<(), ReadError> {
    let path = path.to_owned();
    let Some(found) = head.schema.clone() else {
        return Err(ReadError::NotARecording {
            path,
            found: "missing".to_owned(),
        });
    };
    if [SCHEMA, v2::SCHEMA, v1::SCHEMA].contains(&found.as_str()) {
        return Ok(());
    }
    let number = |schema: &str| {
        schema
            .strip_prefix(SCHEMA_FAMILY)
            .and_then(|number| number.parse::<u32>().ok())
    };
    if number(&found) > number(SCHEMA) {
        let writer = head
            .cachebench
            .clone()
            .unwrap_or_else(|| "of the version that wrote it".to_owned());
        return Err(ReadError::Newer {
            path,
            found,
            writer,
        });
    }
    Err(ReadError::NotARecording { path, found })
}

fn without_position(error: &serde_json::Error) -> String {
    let whole = error.to_string();
    whole
        .split(" at line ")
        .next()
        .unwrap_or_default()
        .to_owned()
}

fn syntax(path: &Path, text: &[u8], error: &serde_json::Error) -> ReadError {
    let (path, line, column) = (path.to_owned(), error.line(), error.column());
    let detail = without_position(error);
    match error.classify() {
        Category::Eof => ReadError::Truncated { path, line, column },
        Category::Syntax if breaks_off(text, line, column) => {
            ReadError::Truncated { path, line, column }
        }
        Category::Syntax | Category::Io => ReadError::NotJson {
            path,
            line,
            column,
            // In another encoding, the parser's complaint would hide the cause.
            detail: decode(text).err().map_or(detail, |error| error.to_string()),
        },
        Category::Data => ReadError::Damaged {
            path,
            line,
            column,
            detail,
        },
    }
}

/// Whether a JSON text was truncated at the position of the error. For the parser, a number truncated after its decimal
/// point is a syntax error and not an unexpected end.
fn breaks_off(text: &[u8], line: usize, column: usize) -> bool {
    let last_line = text
        .rsplit(|byte| *byte == b'\n')
        .next()
        .unwrap_or_default();
    let lines = text.iter().filter(|byte| **byte == b'\n').count() + 1;
    text.starts_with(b"{") && line == lines && column >= last_line.len()
}
