//! The memory of the hash tables of a database whose keys come and go, in a server with a memory limit.

use super::Model;
use super::table::{Buckets, CHAIN_BYTES, used_buckets};

/// The memory of a table is computed again after changes of more than one part in so many of its keys, since that takes long.
const STALE_PARTS: u64 = 256;
/// The bytes that an entry of Redis 7.0 needs in cluster mode for the list of the keys in its hash slot.
const SLOT_LIST_BYTES: u64 = 16;

/// The two hash tables of a database: one of all keys, and one of those with a TTL. In cluster mode, servers after Redis 7.0 have
/// such a pair for each hash slot.
#[derive(Debug, Clone)]
pub struct KeyTables {
    model: Model,
    pairs: Vec<[KeyTable; 2]>,
    bytes: [u64; 2],
}

/// One of the two hash tables of a database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TableOf {
    /// The table of all keys.
    Keys,
    /// The table of the keys with a TTL.
    Expires,
}

impl KeyTables {
    /// Creates the tables of an empty database.
    #[must_use]
    pub fn new(model: Model) -> Self {
        Self {
            model,
            pairs: Vec::new(),
            bytes: [0; 2],
        }
    }

    /// Returns the memory of all tables in bytes.
    #[inline]
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes[0] + self.bytes[1]
    }

    /// Returns the memory of one kind of table in bytes.
    #[must_use]
    pub fn bytes_of(&self, table: TableOf) -> u64 {
        self.bytes[table as usize]
    }

    /// Adds `keys` keys to a table, or removes some if that is negative. `slot` is their hash slot in cluster mode. `free_bytes` is
    /// the memory that is left below `maxmemory`: a full table grows only if the new one fits, or if it is far too full.
    #[inline]
    pub fn add(&mut self, table: TableOf, slot: Option<u16>, keys: i64, free_bytes: u64) {
        if keys == 0 {
            return;
        }
        let model = self.model;
        let (header, each) = match (slot, model, table) {
            (None, _, _) | (_, Model::Redis70, TableOf::Expires) => (0, 0),
            (_, Model::Redis70, TableOf::Keys) => (0, SLOT_LIST_BYTES),
            (_, Model::Valkey91, _) | (_, Model::Redis88, TableOf::Keys) => (96, 0),
            _ => (64, 0),
        };
        let index = slot.filter(|_| header > 0).map_or(0, usize::from);
        if index >= self.pairs.len() {
            self.pairs.resize(index + 1, Default::default());
        }
        let (own, sum) = (
            &mut self.pairs[index][table as usize],
            &mut self.bytes[table as usize],
        );
        let bytes = |own: &KeyTable| own.bytes + each * own.keys + header * own.keys.min(1);
        *sum -= bytes(own);
        own.add(model, keys, free_bytes);
        *sum += bytes(own);
    }
}

#[derive(Debug, Clone, Copy, Default)]
struct KeyTable {
    buckets: Buckets,
    keys: u64,
    /// Number of keys that were removed since the table got its size.
    removed: u64,
    /// Number of keys that were added or removed since `bytes` was computed.
    changes: u64,
    bytes: u64,
}

impl KeyTable {
    #[inline]
    fn add(&mut self, model: Model, keys: i64, free_bytes: u64) {
        self.keys = self.keys.saturating_add_signed(keys);
        self.removed += keys.min(0).unsigned_abs();
        self.changes += keys.unsigned_abs();
        let room = self.buckets.room(model);
        let percent_max = if model == Model::Valkey91 { 500 } else { 162 };
        let fitting = || Buckets::fitting(model, self.keys);
        let is_resized = match self.keys > room {
            true if self.keys * 100 > room * percent_max => true,
            true => keys > 0 && fitting().array_bytes(model) <= free_bytes,
            false => self.buckets.is_sparse(model, self.keys) && fitting().room(model) < room,
        };
        if is_resized {
            (self.buckets, self.removed) = (fitting(), 0);
        }
        if is_resized || self.changes > self.keys / STALE_PARTS {
            let has_chains = model.has_key_in_object();
            self.bytes =
                self.buckets.bytes(model, self.keys, has_chains) + self.needless_bytes(model);
            self.changes = 0;
        }
    }

    /// Returns the memory of entries that are no longer needed. Redis 8.2 and later give a key an entry if its bucket is in use, and
    /// the key keeps it when the others leave. So once all keys have been replaced, as many have one as buckets are in use.
    fn needless_bytes(&self, model: Model) -> u64 {
        if !matches!(model, Model::Redis82 | Model::Redis88) || self.removed.min(self.keys) == 0 {
            return 0;
        }
        let (buckets, keys) = (self.buckets.room(model) as f64, self.keys as f64);
        let used = used_buckets(buckets, keys);
        let needless = keys * used / buckets - (keys - used);
        // Old keys, which rarely have an entry, are removed first. The factor was measured with allkeys-lru.
        let replaced = 1.0 - (-1.5 * self.removed as f64 / keys).exp();
        (CHAIN_BYTES as f64 * needless * replaced) as u64
    }
}
