//! Adds up the memory that the keys of an RDB file needed in the server that saved it.

use embedded_server::memory_model::{Key, KeyTables, Model, Rules, SavedBytes, TableOf};
use embedded_server::rdb::Value;
use embedded_server::rdb::writer::Entry;

/// Number of different commands that a server is assumed to have executed. It keeps a latency histogram for each of them.
const COMMANDS: u64 = 4;
/// By how many bytes a server without keys usually differs from its model.
const USUAL_DOUBT_BYTES: u64 = 100_000;
/// By how many bytes a server without keys can be smaller than its model, with a low `maxclients`.
const DOUBT_BYTES_MAX: u64 = 600_000;
/// A server that has used this much memory in bytes for other things than keys, and a fifth as much as for the keys, gets a remark.
const REMARKABLE_BYTES: u64 = 4 << 20;

const NOTHING: SavedBytes = SavedBytes { usual: 0, least: 0 };
const TABLES: [TableOf; 2] = [TableOf::Keys, TableOf::Expires];

/// The memory of the keys that were read so far.
pub(super) struct Memory {
    rules: Rules,
    /// The field `used-mem` of the file: all memory of the server in bytes.
    pub(super) used_bytes: Option<u64>,
    /// The sums over all keys, without the hash tables.
    usual_bytes: u64,
    least_bytes: u64,
    /// The memory of the earlier slices of the next key, and their elements that have an entry in a hash table.
    sliced: SavedBytes,
    sliced_entries: u64,
    /// The hash slot of the following keys, if a node of a cluster has saved the file.
    pub(super) slot: Option<u16>,
    /// The hash tables of the current database.
    tables: KeyTables,
    /// For each of [`TABLES`], its memory in the previous databases in bytes, and the number of its keys in all databases.
    table_sums: [(u64, u64); 2],
}

/// Converts the estimates for single keys, so that they add up to the memory of all keys.
pub(super) struct Total {
    /// The memory of all keys with the hash tables in bytes.
    pub(super) bytes: u64,
    /// The memory in bytes that the server has used beyond that.
    pub(super) unexplained_bytes: u64,
    /// How far the values are from their usual memory (0) towards their least (1).
    compactness: f64,
    /// The share of one key in the table of all keys, and in that of the keys with a TTL, in bytes.
    table_bytes: [f64; 2],
    factor: f64,
}

impl Memory {
    pub(super) fn new() -> Self {
        Self {
            rules: Rules::new(Model::Redis70),
            used_bytes: None,
            usual_bytes: 0,
            least_bytes: 0,
            sliced: NOTHING,
            sliced_entries: 0,
            slot: None,
            tables: KeyTables::new(Model::Redis70),
            table_sums: [(0, 0); 2],
        }
    }

    pub(super) fn set_server(&mut self, name: &str, version: &str) {
        self.rules.model = Model::closest(name, version);
        self.select();
    }

    /// Begins the keys of another database, which has its own hash tables.
    pub(super) fn select(&mut self) {
        self.table_sums = self.all_tables();
        self.tables = KeyTables::new(self.rules.model);
    }

    /// Returns the memory of each of [`TABLES`] in bytes, and the number of its keys.
    fn all_tables(&self) -> [(u64, u64); 2] {
        TABLES.map(|table| {
            let (bytes, keys) = self.table_sums[table as usize];
            (bytes + self.tables.bytes_of(table), keys)
        })
    }

    /// Adds some elements to the next key.
    pub(super) fn add_slice(&mut self, value: &Value) {
        let key = Key {
            name_length: 0,
            value: value.view(),
            has_ttl: false,
        };
        let bytes = self.rules.saved_bytes(key, false);
        let bare = self.rules.model.key_without_value_bytes(0, false);
        self.sliced.usual += bytes.usual - bare;
        self.sliced.least += bytes.least - bare;
        self.sliced_entries += table_entries(value);
    }

    /// Adds a string of this length to the next key.
    pub(super) fn add_string(&mut self, length: u64) {
        let bytes = self.rules.model.string_bytes(length);
        self.sliced = SavedBytes {
            usual: bytes,
            least: bytes,
        };
    }

    pub(super) fn forget_slices(&mut self) {
        (self.sliced, self.sliced_entries) = (NOTHING, 0);
    }

    /// Adds a key, and returns its memory without the hash tables. `is_compact` tells its encoding in the file.
    pub(super) fn add(&mut self, entry: &Entry, is_compact: bool) -> SavedBytes {
        let key = Key {
            name_length: entry.key.len() as u64,
            value: entry.value.view(),
            has_ttl: entry.expire_ms.is_some(),
        };
        // Only a server with an LRU or LFU policy saves these, and only such a server may do without shared integers.
        self.rules.shares_integers = entry.idle_s.is_none() && entry.frequency.is_none();
        let mut bytes = self.rules.saved_bytes(key, is_compact);
        bytes.usual += self.sliced.usual;
        bytes.least += self.sliced.least;
        self.usual_bytes += bytes.usual;
        self.least_bytes += bytes.least;
        for table in TABLES.into_iter().take(1 + usize::from(key.has_ttl)) {
            self.tables.add(table, self.slot, 1, u64::MAX);
            self.table_sums[table as usize].1 += 1;
        }
        bytes
    }

    /// Returns the bytes of a key that MEMORY USAGE leaves out, besides the buckets of the hash tables.
    pub(super) fn unreported_bytes(&self, entry: &Entry, is_compact: bool) -> u64 {
        let has_ttl = entry.expire_ms.is_some();
        let elements = if is_compact {
            0
        } else {
            self.sliced_entries + table_entries(&entry.value)
        };
        let model = self.rules.model;
        let ttl_entry =
            model.key_without_value_bytes(0, has_ttl) - model.key_without_value_bytes(0, false);
        match model {
            // Its allocator gives 32 bytes to each entry of a hash table, which is reported with 24.
            Model::Redis70 => ttl_entry + 8 * (1 + elements),
            Model::Redis74 => ttl_entry,
            // Later servers store the TTL with the key.
            _ => 0,
        }
    }

    /// Returns the memory of all keys. `used-mem` in the file can lower it but never raise it, because that also contains clients,
    /// scripts and the replication backlog.
    pub(super) fn total(&self) -> Total {
        let model = self.rules.model;
        let tables = self.all_tables();
        let [usual, least] =
            [self.usual_bytes, self.least_bytes].map(|bytes| bytes + tables[0].0 + tables[1].0);
        let empty = model.empty_bytes(1, COMMANDS) + self.slot.map_or(0, |_| model.cluster_bytes());
        // A far lower figure is that of another kind of server, such as the embedded one.
        let told = self.used_bytes.map(|bytes| bytes.saturating_sub(empty));
        let told = told.filter(|told| *told > usual / 2).unwrap_or(usual);
        let modelled = match told + USUAL_DOUBT_BYTES < usual {
            true => told.max(least).min(usual),
            false => usual,
        };
        // A server with another allocator can need less than the least memory of its model.
        let bytes = if told + DOUBT_BYTES_MAX < modelled {
            told
        } else {
            modelled
        };
        Total {
            bytes,
            unexplained_bytes: told.saturating_sub(bytes),
            compactness: (usual - modelled) as f64 / usual.saturating_sub(least).max(1) as f64,
            table_bytes: tables.map(|(bytes, keys)| bytes as f64 / keys.max(1) as f64),
            factor: bytes as f64 / modelled.max(1) as f64,
        }
    }
}

fn table_entries(value: &Value) -> u64 {
    match value {
        Value::Object(value) if matches!(value.type_name(), "hash" | "set" | "zset") => {
            value.len() as u64
        }
        _ => 0,
    }
}

impl Total {
    /// The memory beyond that of the keys, if it is much.
    pub(super) fn remarkable_bytes(&self) -> Option<u64> {
        (self.unexplained_bytes > REMARKABLE_BYTES.max(self.bytes / 5))
            .then_some(self.unexplained_bytes)
    }

    /// Returns the memory of a key in bytes, with its share of the hash tables.
    pub(super) fn of_key(&self, bytes: SavedBytes, has_ttl: bool) -> u64 {
        let [keys, volatile] = self.table_bytes;
        let tables = keys + if has_ttl { volatile } else { 0.0 };
        self.with_tables(bytes, tables)
    }

    pub(super) fn with_tables(&self, bytes: SavedBytes, tables: f64) -> u64 {
        let (usual, least) = (bytes.usual as f64, bytes.least as f64);
        ((usual - self.compactness * (usual - least) + tables) * self.factor).round() as u64
    }
}
