//! The memory that the keys would need in a real server, which the directive `memory-like` makes count towards `maxmemory`.
//!
//! The entries of keys have no room for it, since a server without the directive must not pay for it. So it is kept in tables of
//! its own, by the hashes of the keys, and every change of a key ends with a call of [`Keyspace::recount`].

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};
use std::ops::Range;

use super::dict::Dict;
use super::hash_table::Spot;
use super::{Entry, Keyspace};
use crate::memory_model::{History, Key, KeyTables, Model, Rules, TableOf};

/// Number of tables for the keys of one database. A single one would stop the server for long when it grows.
const SHARDS: usize = 256;

/// The memory of all keys by the model of a real server.
pub(super) struct ModelledMemory {
    rules: Rules,
    /// One for each dictionary of the keyspace.
    dicts: Vec<DictMemory>,
    /// The sum over all dictionaries in bytes.
    bytes: u64,
    /// The memory of the server without keys in bytes.
    empty_bytes: u64,
    /// The number of evicted values that `lazyfree-lazy-eviction` would leave to another thread.
    large_evictions: u64,
}

struct DictMemory {
    /// Empty until the first key is added.
    shards: Vec<HashMap<u64, KeyMemory, BuildHasherDefault<Unhashed>>>,
    /// The memory of the keys and values in bytes.
    dataset_bytes: u64,
    tables: KeyTables,
}

#[derive(Default)]
struct KeyMemory {
    bytes: u64,
    has_ttl: bool,
    /// The hash slot of the key in cluster mode.
    slot: Option<u16>,
    history: History,
}

/// Whether a command has changed the value that a key had, or given it a new one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Edited,
    Replaced,
}

/// Passes on a number that is a hash already.
#[derive(Default)]
struct Unhashed(u64);

impl Hasher for Unhashed {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, _: &[u8]) {}

    fn write_u64(&mut self, hash: u64) {
        self.0 = hash;
    }
}

/// Returns the shard of a key. `HashMap` uses the lowest and the highest bits of a hash, so this takes others.
fn shard(hash: u64) -> usize {
    (hash >> 32) as usize % SHARDS
}

impl DictMemory {
    fn new(model: Model) -> Self {
        Self {
            shards: Vec::new(),
            dataset_bytes: 0,
            tables: KeyTables::new(model),
        }
    }

    fn bytes(&self) -> u64 {
        self.dataset_bytes + self.tables.bytes()
    }

    /// Counts the key of `dict` with this hash anew. `free_bytes` is the memory that is left below `maxmemory`.
    fn write(
        &mut self,
        rules: &Rules,
        (dict, hash): (&Dict, u64),
        change: Change,
        free_bytes: u64,
    ) {
        let Some(entry) = dict.find_hash(hash).and_then(|spot| dict.entry(spot)) else {
            return;
        };
        self.shards.resize_with(SHARDS, HashMap::default);
        let memory = self.shards[shard(hash)].entry(hash).or_insert_with(|| {
            let slot = dict.by_slot.as_ref().map(|index| index.slot(entry.key()));
            self.tables.add(TableOf::Keys, slot, 1, free_bytes);
            KeyMemory {
                slot,
                ..KeyMemory::default()
            }
        });
        if change == Change::Replaced {
            memory.history = History::default();
        }
        let key = Key {
            name_length: entry.key().len() as u64,
            value: Entry(entry).value(),
            has_ttl: entry.expire_ms().is_some(),
        };
        let bytes = rules.written_bytes(key, entry.edited(), &mut memory.history);
        self.dataset_bytes = self.dataset_bytes + bytes - memory.bytes;
        let volatile = i64::from(key.has_ttl) - i64::from(memory.has_ttl);
        self.tables
            .add(TableOf::Expires, memory.slot, volatile, free_bytes);
        (memory.bytes, memory.has_ttl) = (bytes, key.has_ttl);
    }

    fn remove(&mut self, hash: u64) {
        let shard = self.shards.get_mut(shard(hash));
        if let Some(memory) = shard.and_then(|shard| shard.remove(&hash)) {
            self.tables.add(TableOf::Keys, memory.slot, -1, 0);
            self.tables
                .add(TableOf::Expires, memory.slot, -i64::from(memory.has_ttl), 0);
            self.dataset_bytes -= memory.bytes;
        }
    }
}

impl ModelledMemory {
    /// Returns the memory of the server in bytes.
    #[inline]
    pub(super) fn bytes(&self) -> u64 {
        self.empty_bytes + self.bytes
    }

    /// Returns the memory of the keys and values in bytes, without the hash tables.
    pub(super) fn dataset_bytes(&self) -> u64 {
        self.dicts.iter().map(|dict| dict.dataset_bytes).sum()
    }

    /// Returns the memory of an entry in bytes. The same name can exist in several dictionaries.
    pub(super) fn of_entry(&self, dicts: &[Dict], entry: &Entry<'_>) -> Option<u64> {
        let hash = dicts.first()?.hash(entry.key());
        dicts.iter().zip(&self.dicts).find_map(|(dict, memory)| {
            let bytes = memory.shards.get(shard(hash))?.get(&hash)?.bytes;
            let found = dict.entry(dict.find_hash(hash)?)?;
            std::ptr::eq(found.key(), entry.key()).then_some(bytes)
        })
    }

    #[cold]
    pub(super) fn note_eviction(&mut self, number: usize, hash: u64) {
        let memory = self.dicts[number]
            .shards
            .get(shard(hash))
            .and_then(|shard| shard.get(&hash));
        self.large_evictions +=
            u64::from(memory.is_some_and(|memory| memory.history.is_slow_to_free(memory.bytes)));
    }

    /// Calls `change` with the memory of the dictionary `number`, and updates the sum.
    fn change(&mut self, number: usize, change: impl FnOnce(&mut DictMemory, &Rules)) {
        let dict = &mut self.dicts[number];
        self.bytes -= dict.bytes();
        change(dict, &self.rules);
        self.bytes += dict.bytes();
    }
}

impl Keyspace {
    /// Counts memory as the server of `rules` does, or as this server does if there are none. A change of the server counts all
    /// keys anew, which takes time proportional to their number. Other changes apply to later writes, as in that server.
    pub(crate) fn count_memory_by(&mut self, rules: Option<Rules>) {
        let Some(rules) = rules else {
            self.modelled = None;
            return;
        };
        if let Some(modelled) = &mut self.modelled
            && modelled.rules.model == rules.model
        {
            modelled.rules = rules;
            return;
        }
        let mut modelled = ModelledMemory {
            dicts: self
                .dicts
                .iter()
                .map(|_| DictMemory::new(rules.model))
                .collect(),
            rules,
            bytes: 0,
            empty_bytes: 0,
            large_evictions: 0,
        };
        for (number, dict) in self.dicts.iter().enumerate() {
            dict.for_each(|entry| {
                let key = (dict, dict.hash(entry.key()));
                modelled.change(number, |memory, rules| {
                    memory.write(rules, key, Change::Replaced, u64::MAX)
                });
            });
        }
        self.modelled = Some(Box::new(modelled));
    }

    /// Returns the server whose memory is counted, or `None` if it is this server's own.
    #[inline]
    pub(crate) fn memory_model(&self) -> Option<Model> {
        self.modelled.as_ref().map(|modelled| modelled.rules.model)
    }

    pub(crate) fn large_evictions(&self) -> u64 {
        self.modelled
            .as_ref()
            .map_or(0, |modelled| modelled.large_evictions)
    }

    /// Sets the modelled memory of the server without its keys, in bytes.
    pub(crate) fn set_modelled_overhead(&mut self, bytes: u64) {
        if let Some(modelled) = &mut self.modelled {
            modelled.empty_bytes = bytes;
        }
    }

    /// Updates the modelled memory of the key with this hash, after it was written.
    #[inline]
    pub(super) fn recount(&mut self, number: usize, hash: u64, change: Change) {
        if self.modelled.is_some() {
            self.recount_by_model(number, hash, change);
        }
    }

    #[cold]
    fn recount_by_model(&mut self, number: usize, hash: u64, change: Change) {
        let free_bytes = match self.settings.maxmemory {
            0 => u64::MAX,
            limit => limit.saturating_sub(self.used_memory()),
        };
        let key = (&self.dicts[number], hash);
        if let Some(modelled) = &mut self.modelled {
            modelled.change(number, |memory, rules| {
                memory.write(rules, key, change, free_bytes)
            });
        }
    }

    /// Subtracts the modelled memory of all keys of the dictionaries with these numbers.
    pub(super) fn uncount_dicts(&mut self, numbers: Range<usize>) {
        if let Some(modelled) = &mut self.modelled {
            for number in numbers {
                modelled.change(number, |memory, rules| {
                    *memory = DictMemory::new(rules.model)
                });
            }
        }
    }

    /// Subtracts the modelled memory of the key at a position of the hash table, which is about to be removed.
    #[inline]
    pub(super) fn uncount(&mut self, number: usize, spot: Spot) {
        if self.modelled.is_some() {
            self.uncount_by_model(number, spot);
        }
    }

    #[cold]
    fn uncount_by_model(&mut self, number: usize, spot: Spot) {
        let dict = &self.dicts[number];
        if let (Some(modelled), Some(entry)) = (&mut self.modelled, dict.entry(spot)) {
            modelled.change(number, |memory, _| memory.remove(dict.hash(entry.key())));
        }
    }
}
