//! Samples the keys of an RDB file, such as `dump.rdb`, which contains the idle times or LFU counters of all keys if the server
//! has an LRU or LFU policy.
//!
//! The file is read once, and only one key with its value is in memory at a time.

mod by_size;
mod memory;

use std::io::Read;

use embedded_server::memory_model::SavedBytes;
use embedded_server::rdb::Value;
use embedded_server::rdb::reader::Reader;
use embedded_server::rdb::writer::{Entry, FileError, Record};
use embedded_server::types::Limits;
use jiff::Timestamp;
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};

use self::by_size::BySize;
use self::memory::Memory;
use super::names::{self, Content};
use cachebench_model::server_memory::unmeasured;
use cachebench_model::stats::format;
use cachebench_sizing::capture::{Capture, WeightedKey};
use cachebench_sizing::key_sample::{KeySample, SCHEMA, SampledKey};
use cachebench_traces::key_pattern;

/// Maximum number of sampled keys.
const KEYS_MAX: usize = 100_000;
/// Number of bytes that are read from the RDB file at once.
const PIECE_BYTES: usize = 1 << 20;
/// Seed of the sample, so that the same file always gives the same sample.
const SEED: u64 = 1;

/// The reasons why the keys of an RDB file cannot be sampled.
#[derive(Debug, thiserror::Error)]
pub enum RdbError {
    /// The file cannot be read.
    #[error("cannot read the RDB file: {0}; it may be damaged, so copy it from the server again")]
    Read(#[from] std::io::Error),
    /// The file is damaged or truncated.
    #[error(transparent)]
    Format(FileError),
    /// The file contains data that cachebench cannot read, for example because a newer server wrote the file.
    #[error(
        "the RDB file {0}, which cachebench cannot read; sample the running server instead (cachebench capture redis://HOST)"
    )]
    Unsupported(String),
    /// The file contains no keys.
    #[error(
        "the RDB file contains no keys, or all of them have expired; save a new one while the server has its usual data"
    )]
    Empty,
    /// The file contains neither idle times nor LFU counters.
    #[error(
        "the RDB file does not show when its {0} keys were last accessed, because the server had no LRU or LFU policy when \
         it saved the file; sample the running server instead (cachebench capture redis://HOST)"
    )]
    NoIdleTimes(u64),
}

impl From<FileError> for RdbError {
    /// Replaces messages whose advice is meant for loading an RDB file into a server, such as to delete a key.
    fn from(error: FileError) -> Self {
        match error {
            FileError::Version(version) => Self::Unsupported(format!("has version {version}")),
            FileError::Key { kind, .. } => Self::Unsupported(format!(
                "contains a value of a module or of a newer server (type {kind})"
            )),
            FileError::UnsupportedData(what) => Self::Unsupported(format!("contains {what}")),
            error => Self::Format(error),
        }
    }
}

/// Samples up to 100,000 keys of an RDB file. Each key has the same chance.
///
/// # Errors
///
/// When the file cannot be read, is damaged, or contains no keys or idle times.
pub fn key_sample(file: impl Read) -> Result<KeySample, RdbError> {
    let sample = key_sizes(file)?;
    check_accesses(&sample)?;
    Ok(sample)
}

/// Returns an error if the sample of an RDB file has neither idle times nor LFU counters.
pub fn check_accesses(sample: &KeySample) -> Result<(), RdbError> {
    let is_known = |key: &SampledKey| key.idle_s.is_some() || key.frequency.is_some();
    match sample.sampled.iter().any(is_known) {
        true => Ok(()),
        false => Err(RdbError::NoIdleTimes(sample.keys)),
    }
}

/// Like [`key_sample`], but also samples a file without idle times, from which the sizes of keys can still be learned.
///
/// # Errors
///
/// When the file cannot be read, is damaged, or contains no keys.
pub fn key_sizes(file: impl Read) -> Result<KeySample, RdbError> {
    Ok(capture(file)?.sample)
}

/// Like [`key_sizes`], with what the names and types of the keys tell.
pub fn capture(file: impl Read) -> Result<Capture, RdbError> {
    read(file, false)
}

/// With `is_weighted`, a second sample fills [`Capture::weighted`].
pub fn read(mut file: impl Read, is_weighted: bool) -> Result<Capture, RdbError> {
    let mut reader = Reader::new(Limits::default());
    let mut piece = vec![0; PIECE_BYTES];
    let mut keys = Keys::new();
    keys.by_size = is_weighted.then(BySize::new);
    while !reader.is_over() {
        while let Some(record) = reader.next() {
            keys.memory.slot = reader.slot().or(keys.memory.slot);
            keys.accept(record?, reader.was_compact());
        }
        if reader.is_over() {
            break;
        }
        match file.read(&mut piece) {
            Ok(0) => reader.close(),
            Ok(length) => reader.feed(piece.get(..length).unwrap_or_default()),
            Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error.into()),
        }
    }
    let (names, contents) = (
        keys.sampled
            .iter()
            .map(|key| key.name.clone())
            .collect::<Vec<_>>(),
        std::mem::take(&mut keys.contents),
    );
    let weighted = keys.weighted();
    let sample = keys.finish()?;
    let described = sample.sampled.iter().zip(&names).zip(&contents);
    Ok(Capture {
        large_keys: Vec::new(),
        memory: None,
        watch: None,
        log_cost: None,
        logs: None,
        unreached_replicas: Vec::new(),
        kinds: names::kinds(
            described
                .map(|((key, name), content)| (key.pattern.as_str(), name.as_slice(), content)),
        ),
        lacks_sizes: false,
        network_bytes_per_s: None,
        hot_keys: Vec::new(),
        slot_share: names::slot_share(names.iter()),
        name_hashes: names
            .iter()
            .map(|name| xxhash_rust::xxh3::xxh3_64(name))
            .collect(),
        activity: None,
        memory_correction: None,
        shared_integers: Vec::new(),
        weighted,
        sample,
    })
}

/// The keys of a file that were read so far, and a random sample of them (reservoir sampling: J. S. Vitter, "Random Sampling with a
/// Reservoir", ACM TOMS 1985, Algorithm R).
struct Keys {
    random: Xoshiro256PlusPlus,
    /// The content of each sampled key.
    contents: Vec<Content>,
    server: String,
    memory: Memory,
    /// When the file was written, in Unix seconds.
    saved_at_s: i64,
    count: u64,
    sampled: Vec<Drawn>,
    by_size: Option<BySize>,
}

/// A sampled key with its name and its estimated memory, from which its pattern and its memory are computed at the end.
#[derive(Clone)]
struct Drawn {
    name: Vec<u8>,
    bytes: SavedBytes,
    /// See [`Memory::unreported_bytes`].
    unreported_bytes: u64,
    key: SampledKey,
}

impl Keys {
    fn new() -> Self {
        Self {
            random: Xoshiro256PlusPlus::seed_from_u64(SEED),
            contents: Vec::new(),
            server: String::new(),
            memory: Memory::new(),
            saved_at_s: 0,
            count: 0,
            sampled: Vec::new(),
            by_size: None,
        }
    }

    fn accept(&mut self, record: Record, is_compact: bool) {
        match record {
            Record::Auxiliary { name, value } => {
                let value = String::from_utf8_lossy(&value);
                match name.as_slice() {
                    b"redis-ver" => self.set_server("redis", &value),
                    b"valkey-ver" => self.set_server("valkey", &value),
                    // Valkey writes the number of the slot, and those of its keys and of its keys with a TTL.
                    b"slot-info" => {
                        self.memory.slot =
                            value.split(',').next().and_then(|slot| slot.parse().ok())
                    }
                    b"ctime" => self.saved_at_s = value.parse().unwrap_or(0),
                    b"used-mem" => self.memory.used_bytes = value.parse().ok(),
                    _ => {}
                }
            }
            Record::Entry(entry) | Record::Unsupported(entry, _) => self.add(*entry, is_compact),
            Record::Select(_) => self.memory.select(),
            Record::Sizes { .. } | Record::Function(_) | Record::Empty(_) => {}
        }
    }

    fn set_server(&mut self, name: &str, version: &str) {
        self.memory.set_server(name, version);
        self.server = format!("{name} {version}");
    }

    fn add(&mut self, entry: Entry, is_compact: bool) {
        let ttl_ms = entry.expire_ms.map(|at| at - self.saved_at_s * 1000);
        if ttl_ms.is_some_and(|ttl_ms| ttl_ms <= 0) {
            return;
        }
        let bytes = self.memory.add(&entry, is_compact);
        let unreported_bytes = self.memory.unreported_bytes(&entry, is_compact);
        self.count += 1;
        let mut name = entry.key;
        name.truncate(key_pattern::NAME_BYTES_MAX + 1);
        let key = SampledKey {
            pattern: String::new(),
            idle_s: entry.idle_s.map(|seconds| seconds as f64),
            frequency: entry.frequency,
            memory_bytes: 0,
            ttl_s: ttl_ms.map(|ttl_ms| ttl_ms as f64 / 1000.0),
        };
        let drawn = Drawn {
            name,
            bytes,
            unreported_bytes,
            key,
        };
        if let Some(by_size) = &mut self.by_size {
            by_size.add(&drawn);
        }
        let place = match self.sampled.len() {
            length if length < KEYS_MAX => length,
            _ => self.random.random_range(0..self.count) as usize,
        };
        if place >= KEYS_MAX {
            return;
        }
        self.contents
            .resize(self.contents.len().max(place + 1), Content::default());
        self.contents[place] = match &entry.value {
            Value::String(_) => Content {
                value_type: "string".into(),
                ..Content::default()
            },
            Value::Object(value) => Content {
                value_type: value.type_name().into(),
                // The reader chooses the encodings of the embedded server, and the file tells those of its own.
                encoding: match (value.type_name(), value.encoding(), is_compact) {
                    ("list" | "stream", own, _) | (_, own @ "intset", true) => own,
                    (.., true) => "listpack",
                    ("zset", ..) => "skiplist",
                    _ => "hashtable",
                }
                .into(),
                elements: value.len(),
            },
        };
        match self.sampled.get_mut(place) {
            Some(replaced) => *replaced = drawn,
            None => self.sampled.push(drawn),
        }
    }

    fn weighted(&mut self) -> Vec<WeightedKey> {
        let Some(by_size) = self.by_size.take() else {
            return Vec::new();
        };
        let total = self.memory.total();
        by_size.weighted(&self.sampled, self.count, |drawn| {
            total
                .with_tables(drawn.bytes, 0.0)
                .saturating_sub(drawn.unreported_bytes)
        })
    }

    fn finish(self) -> Result<KeySample, RdbError> {
        if self.count == 0 {
            return Err(RdbError::Empty);
        }
        let total = self.memory.total();
        let sampled = self.sampled.into_iter().map(
            |Drawn {
                 name, bytes, key, ..
             }| {
                let memory_bytes = total.of_key(bytes, key.ttl_s.is_some());
                (
                    name,
                    SampledKey {
                        memory_bytes,
                        ..key
                    },
                )
            },
        );
        let (names, sampled): (Vec<_>, Vec<_>) = sampled.unzip();
        let patterns = key_pattern::patterns(&names);
        let sampled = sampled.into_iter().zip(patterns);
        let sampled = sampled.map(|(key, pattern)| SampledKey { pattern, ..key });
        let remark = total.unexplained_bytes.map(|bytes| {
            format!(
                "The server used {} more than its keys explain, for example for clients, the replication backlog, or unused capacity \
                 in strings that APPEND has extended. To measure the keys, sample the running server (cachebench capture \
                 redis://HOST).",
                format::bytes(bytes as f64)
            )
        });
        let remarks = remark.into_iter().chain(unmeasured(&self.server)).collect();
        let taken_at = Timestamp::from_second(self.saved_at_s).unwrap_or_default();
        Ok(KeySample {
            schema: SCHEMA.to_owned(),
            server: self.server,
            taken_at: taken_at.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
            maxmemory_bytes: None,
            maxmemory_policy: String::new(),
            keys: self.count,
            dataset_bytes: total.bytes,
            reads_per_s: None,
            hit_ratio: None,
            remarks,
            sampled: sampled.collect(),
        })
    }
}
