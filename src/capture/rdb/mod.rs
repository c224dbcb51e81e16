//! Samples the keys of an RDB file, such as `dump.rdb`, which contains the idle times or LFU counters of all keys if the server
//! has an LRU or LFU policy.
//!
//! The file is read once, and only one value, or one slice of a large one, is in memory at a time.

mod by_size;
mod input;
mod memory;
mod slices;
mod values;

use std::collections::BTreeSet;
use std::io::Read;

use embedded_server::memory_model::SavedBytes;
use embedded_server::rdb::writer::{Entry, FileError, Record};
use jiff::Timestamp;
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};

use self::by_size::BySize;
use self::memory::{Memory, Total};
use self::slices::Piece;
use self::values::Elements;
use super::id_range;
use super::names::{self, Content};
use cachebench_model::server_memory::unmeasured;
use cachebench_model::stats::format;
use cachebench_sizing::sample::capture::{Capture, WeightedKey};
use cachebench_sizing::sample::key_sample::{KeySample, SCHEMA, SampledKey};
use cachebench_traces::key_pattern;

/// Maximum number of sampled keys.
const KEYS_MAX: usize = 100_000;
/// Far more types than the modules of one server have.
const OPAQUE_TYPES_MAX: usize = 100;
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
        "the RDB file {0}, which cachebench cannot read; sample the running server instead (cachebench capture redis://HOST), or plan from its figures \
         (cachebench plan --rate 10k/s --hit-ratio 93% --used-memory 8gb --traffic 2x)"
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
         it saved the file; sample the running server instead (cachebench capture redis://HOST), or plan from its figures \
         (cachebench plan --rate 10k/s --hit-ratio 93% --used-memory 8gb --traffic 2x)"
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
pub fn read(file: impl Read, is_weighted: bool) -> Result<Capture, RdbError> {
    let mut keys = Keys::new();
    keys.by_size = is_weighted.then(BySize::new);
    slices::read(file, &mut |piece| match piece {
        Piece::Record(record, reader) => {
            keys.memory.slot = reader.slot().or(keys.memory.slot);
            keys.accept(record, reader.was_compact());
            keys.memory.forget_slices();
            keys.elements = Elements::default();
        }
        Piece::Slice(entry) => {
            keys.memory.add_slice(&entry.value);
            keys.elements.add(&entry.value);
        }
        Piece::Bytes(length) => keys.memory.add_string(length),
    })?;
    let names: Vec<_> = keys.sampled.iter().map(|key| key.name.clone()).collect();
    let contents = std::mem::take(&mut keys.contents);
    let weighted = keys.weighted();
    let sample = keys.finish(&names)?;
    let described = sample.sampled.iter().zip(&names).zip(&contents);
    let mut kinds = names::kinds(
        described
            .clone()
            .map(|((key, name), content)| (key.pattern.as_str(), name.as_slice(), content)),
    );
    id_range::add(
        &mut kinds,
        described.map(|((key, name), _)| {
            (
                key.pattern.as_str(),
                name.as_slice(),
                key.idle_s.map(|idle_s| idle_s as u64),
            )
        }),
    );
    Ok(Capture {
        kinds,
        slot_share: names::slot_share(names.iter()),
        name_hashes: names
            .iter()
            .map(|name| xxhash_rust::xxh3::xxh3_64(name))
            .collect(),
        weighted,
        ..Capture::from(sample)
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
    /// Those of the key that is being read.
    elements: Elements,
    /// The types without a memory model, and the bytes with which their keys are counted.
    opaque_types: BTreeSet<String>,
    opaque_bytes: u64,
    /// Whether a hash without a TTL of its own ends with its fields.
    has_expiring_hashes: bool,
}

/// A sampled key with its name and its estimated memory, from which its pattern and its memory are computed at the end.
#[derive(Clone)]
struct Drawn {
    name: Vec<u8>,
    bytes: SavedBytes,
    /// See [`Memory::unreported_bytes`].
    unreported_bytes: u64,
    /// Whether the key itself has a TTL, and not only its fields.
    has_ttl: bool,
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
            elements: Elements::default(),
            opaque_types: BTreeSet::new(),
            opaque_bytes: 0,
            has_expiring_hashes: false,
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
            Record::Entry(entry) => self.add(*entry, is_compact, None),
            Record::Unsupported(entry, why) => {
                let name = values::opaque_type(&entry.value, &why);
                self.add(*entry, is_compact, name);
            }
            Record::Select(_) => self.memory.select(),
            Record::Sizes { .. } | Record::Function(_) | Record::Empty(_) => {}
        }
    }

    fn set_server(&mut self, name: &str, version: &str) {
        self.memory.set_server(name, version);
        self.server = format!("{name} {version}");
    }

    fn add(&mut self, entry: Entry, is_compact: bool, opaque_type: Option<String>) {
        self.elements.add(&entry.value);
        let expire_ms = entry
            .expire_ms
            .into_iter()
            .chain(self.elements.expire_ms())
            .min();
        let ttl_ms = expire_ms.map(|at| at.saturating_sub(self.saved_at_s.saturating_mul(1000)));
        if ttl_ms.is_some_and(|ttl_ms| ttl_ms <= 0) {
            return;
        }
        let bytes = self.memory.add(&entry, is_compact);
        let unreported_bytes = self.memory.unreported_bytes(&entry, is_compact);
        self.count += 1;
        let has_ttl = entry.expire_ms.is_some();
        self.has_expiring_hashes |= ttl_ms.is_some() && !has_ttl;
        if let Some(name) = &opaque_type {
            self.opaque_bytes += bytes.usual;
            if self.opaque_types.len() < OPAQUE_TYPES_MAX {
                self.opaque_types.insert(name.clone());
            }
        }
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
            has_ttl,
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
        self.contents[place] = self.elements.content(&entry.value, is_compact, opaque_type);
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

    fn remarks(&self, total: &Total) -> Vec<String> {
        // Values of unknown size may explain the missing memory, and have their own remark.
        let unexplained_bytes = if self.opaque_bytes == 0 {
            total.remarkable_bytes()
        } else {
            None
        };
        let remark = unexplained_bytes.map(|bytes| {
            format!(
                "The server used {} more than its keys explain, for example for clients, the replication backlog, or unused capacity \
                 in strings that APPEND has extended. To measure the keys, sample the running server (cachebench capture \
                 redis://HOST).",
                format::bytes(bytes as f64)
            )
        });
        let of_fields = self
            .has_expiring_hashes
            .then(|| "Hashes whose fields all expire count as keys with a TTL, although a `volatile-*` policy does not evict them.".to_owned());
        [remark, of_fields, unmeasured(&self.server)]
            .into_iter()
            .flatten()
            .collect()
    }

    fn unsized_values(&self, total: &Total) -> Option<String> {
        if self.opaque_bytes == 0 {
            return None;
        }
        let rest = match total.unexplained_bytes {
            0 => String::new(),
            bytes => format!(
                " They may also hold the {} that no key explains.",
                format::bytes(bytes as f64)
            ),
        };
        Some(format!(
            "A dump does not show the memory of module values and arrays ({}). They count with their size in the file, {}, but can \
             need several times as much.{rest} To measure them, add a sample of the running server (cachebench capture redis://HOST).",
            format::list(&Vec::from_iter(self.opaque_types.iter().cloned()), 3),
            format::bytes(self.opaque_bytes as f64)
        ))
    }

    fn finish(self, names: &[Vec<u8>]) -> Result<KeySample, RdbError> {
        if self.count == 0 {
            return Err(RdbError::Empty);
        }
        let total = self.memory.total();
        let remarks = self.remarks(&total);
        let unsized_values = self.unsized_values(&total);
        let sampled = self.sampled.into_iter().zip(key_pattern::patterns(names));
        let sampled = sampled.map(|(drawn, pattern)| SampledKey {
            pattern,
            memory_bytes: total.of_key(drawn.bytes, drawn.has_ttl),
            ..drawn.key
        });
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
            unsized_values,
            is_after_lfu: false,
            sampled: sampled.collect(),
        })
    }
}
