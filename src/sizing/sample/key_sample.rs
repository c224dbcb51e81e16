//! A sample of the keys of a running server or of an RDB file: how much memory they need, and when they were last accessed.
//!
//! `cachebench capture` writes it as JSON, and `cachebench plan` reads it. It contains no key names, only their patterns.

use std::io::{self, Read};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::capture::Capture;
use cachebench_support::input::{EncodingError, decode};

/// The version of the data model that this program writes into the field `schema` of a sample.
pub const SCHEMA: &str = "cachebench.capture/1";

/// Maximum size of a sample in bytes, which is enough for millions of keys.
const BYTES_MAX: u64 = 512 << 20;

/// Why a file is no sample of keys.
#[derive(Debug, Error)]
pub enum SampleError {
    #[error("{0}; check that the file is complete")]
    Io(#[from] io::Error),
    #[error(
        "the file is larger than {BYTES_MAX} bytes, the limit for a sample of keys; capture fewer keys"
    )]
    TooLarge,
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    #[error(
        "the file has the schema {}, but cachebench {} reads only {SCHEMA}; use the version that wrote it, or capture the server again",
        .0.escape_debug(),
        env!("CARGO_PKG_VERSION")
    )]
    Version(String),
    #[error(
        "the file is JSON, but was not written by `cachebench capture`; capture a server, or give a trace as a table with \
         headings such as time,key,size,op"
    )]
    Other,
    #[error(
        "cannot read it as a file of `cachebench capture`: {0}; capture the server again, or give a trace"
    )]
    Json(#[from] serde_json::Error),
}

/// Writes the file of `cachebench capture`.
pub fn write(capture: &Capture, file: &mut dyn io::Write) -> io::Result<()> {
    let mut file = io::BufWriter::new(file);
    serde_json::to_writer(&mut file, capture)?;
    io::Write::flush(&mut file)
}

/// Reads the file of `cachebench capture`.
pub fn read(file: impl Read) -> Result<Capture, SampleError> {
    #[derive(Deserialize)]
    struct Head {
        #[serde(default)]
        schema: String,
    }
    let mut bytes = Vec::new();
    if file.take(BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > BYTES_MAX {
        return Err(SampleError::TooLarge);
    }
    let decoded = decode(&bytes)?;
    let text = decoded.as_bytes();
    let Head { schema } = Head::deserialize(&mut serde_json::Deserializer::from_slice(text))?;
    match schema.split('/').next() == SCHEMA.split('/').next() {
        true if schema == SCHEMA => {
            Ok(serde_json::from_slice::<Capture>(text)?.with_watched_rates())
        }
        true => Err(SampleError::Version(schema)),
        false => Err(SampleError::Other),
    }
}

/// A sample of the keys of a server.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeySample {
    /// The version of the data model: `cachebench.capture/1`.
    pub schema: String,
    /// The name and version of the server, such as `redis 7.0.15`; empty if unknown.
    pub server: String,
    /// When the sample was taken (RFC 3339, UTC).
    pub taken_at: String,
    /// The `maxmemory` of the server in bytes, in a cluster that of all masters together; 0 without a limit, absent if unknown.
    pub maxmemory_bytes: Option<u64>,
    /// The `maxmemory-policy` of the server; empty if unknown.
    pub maxmemory_policy: String,
    /// Number of keys in all databases.
    pub keys: u64,
    /// Memory of all keys with their values and the hash tables in bytes.
    pub dataset_bytes: u64,
    /// Reads per second while the sample was taken; absent if unknown.
    pub reads_per_s: Option<f64>,
    /// Share of the reads that found their key while the sample was taken; absent if unknown.
    pub hit_ratio: Option<f64>,
    /// Notes for the user about the sample, as complete sentences.
    #[serde(default)]
    pub remarks: Vec<String>,
    /// A further note if a dump has values whose memory it does not show. A sample of the running server makes it needless.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unsized_values: Option<String>,
    /// Whether the idle times were left out, because the server's policy was changed from LFU.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_after_lfu: bool,
    /// The sampled keys. Each key had the same chance to be sampled.
    pub sampled: Vec<SampledKey>,
}

impl KeySample {
    pub fn all_remarks(&self) -> impl Iterator<Item = &String> {
        self.unsized_values.iter().chain(&self.remarks)
    }
}

/// A sampled key without its name.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SampledKey {
    /// The name with `*` instead of numbers, hashes and other parts that identify a single key, such as `session:*`.
    pub pattern: String,
    /// Seconds since the last access; absent if the server does not know it, as with an LFU policy.
    pub idle_s: Option<f64>,
    /// The LFU counter from 0 to 255; absent without an LFU policy.
    pub frequency: Option<u8>,
    /// Memory of the key with its value in bytes.
    pub memory_bytes: u64,
    /// Remaining time to live in seconds; absent if the key does not expire.
    pub ttl_s: Option<f64>,
}
