//! A table of any number of records: a vector of the records, and a hash index that maps keys to positions in it.

use super::RecordLayout;
use super::linear_index::{Hashed, Index};
use super::records::Records;
use crate::types::hasher::hash_bytes;
use crate::types::prefetch_step::PrefetchStep;
use std::marker::PhantomData;

/// A hash table of records with unique keys.
#[derive(Debug, Clone)]
pub(in crate::types) struct LargeTable<L> {
    records: Seeded<L>,
    index: Index,
}

/// The records and the seed of the hash function, from which the index computes hashes again when it splits or merges buckets.
#[derive(Debug, Clone)]
struct Seeded<L> {
    all: Records,
    seed: u64,
    layout: PhantomData<L>,
}

impl<L: RecordLayout> Hashed for Seeded<L> {
    #[inline]
    fn hash_of(&self, id: u32) -> u64 {
        let record = self.all.get(id as usize);
        record.map_or(0, |record| hash_bytes(self.seed, L::key(record)))
    }

    #[inline]
    fn prefetch_entry(&self, id: u32, step: PrefetchStep) {
        self.all.prefetch(id as usize, step);
    }
}

impl<L: RecordLayout> LargeTable<L> {
    /// Creates an empty table for about `len` records. The `seed` of the hash function protects against clients that choose colliding keys.
    pub(in crate::types) fn for_records(len: usize, seed: u64) -> Self {
        LargeTable {
            records: Seeded {
                all: Records::default(),
                seed,
                layout: PhantomData,
            },
            index: Index::for_entries(len),
        }
    }

    /// Returns the number of records.
    #[inline]
    pub(in crate::types) fn len(&self) -> usize {
        self.records.all.len()
    }

    /// Returns the heap memory of the table in bytes.
    #[inline]
    pub(in crate::types) fn memory_bytes(&self) -> usize {
        self.records.all.memory_bytes() + self.index.memory_bytes()
    }

    /// Returns the index of the record with this key, and the record.
    #[inline]
    pub(in crate::types) fn find(&self, key: &[u8]) -> Option<(usize, &[u8])> {
        let mut record: &[u8] = &[];
        let has_key = |id: u32| {
            self.at(id as usize).is_some_and(|candidate| {
                record = candidate;
                L::key(candidate) == key
            })
        };
        let hash = hash_bytes(self.records.seed, key);
        let id = self.index.find(hash, has_key)?;
        Some((id as usize, record))
    }

    /// Prefetches the memory that a lookup of this key will read, one step at a time.
    #[inline]
    pub(in crate::types) fn prefetch(&self, key: &[u8], step: PrefetchStep) {
        let hash = hash_bytes(self.records.seed, key);
        let look = |id: u32| {
            self.records.prefetch_entry(id, step);
            true
        };
        match step {
            PrefetchStep::Index => self.index.prefetch(hash),
            PrefetchStep::Entry | PrefetchStep::Content => drop(self.index.find(hash, look)),
        }
    }

    /// Returns the record at index `id`.
    #[inline(always)]
    pub(in crate::types) fn at(&self, id: usize) -> Option<&[u8]> {
        self.records.all.get(id)
    }

    /// Returns the records, in the order of their indexes.
    #[inline]
    pub(super) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.records.all.iter()
    }

    /// Returns the record at index `id` for changing it in place. Its key must stay as it is.
    #[inline]
    pub(in crate::types) fn at_mut(&mut self, id: usize) -> Option<&mut [u8]> {
        self.records.all.get_mut(id)
    }

    /// Appends the concatenated `parts` as the record of `key`, which the table must not contain. Returns the index of the record.
    #[inline(always)]
    pub(in crate::types) fn push(&mut self, key: &[u8], parts: &[&[u8]]) -> usize {
        let (id, hash) = (self.len(), hash_bytes(self.records.seed, key));
        self.records.all.push(parts);
        self.index.insert(hash, id as u32, &self.records);
        id
    }

    /// Replaces the record at index `id`, which must exist, by the concatenated `parts`, which have the same key.
    #[inline]
    pub(super) fn replace(&mut self, id: usize, parts: &[&[u8]]) {
        self.records.all.replace(id, parts);
    }

    /// Removes the record at index `id`. The last record takes its place.
    pub(in crate::types) fn swap_remove(&mut self, id: usize) {
        if id >= self.len() {
            return;
        }
        let (gone, last) = (id as u32, self.len() as u32 - 1);
        self.index.remove(self.records.hash_of(gone), gone);
        if gone != last {
            self.index.renumber(self.records.hash_of(last), last, gone);
        }
        self.records.all.swap_remove(id);
        self.index.shrink(self.len(), &self.records);
    }
}
