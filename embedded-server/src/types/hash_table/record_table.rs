//! The `hashtable` encoding of sets and hashes: a small table that becomes a large one when it is full. Both keep their records in the
//! same order, so that no reply shows the difference.

use super::large::LargeTable;
use super::small::SmallTable;
use crate::types::either::Either;
use crate::types::prefetch_step::PrefetchStep;
use crate::types::thin::ThinBox;

/// What a table must know about its records. A record is a byte string that contains its key.
pub(in crate::types) trait RecordLayout: Clone + Default {
    /// The bytes in which a small table stores the length of a record: 1 or 2. A longer record needs a large table.
    const LEN_BYTES: usize = 1;
    /// A table of records with at most this many bytes is small up to its full number of records. At most 255.
    const SHORT_BYTES_MAX: usize = 0;

    /// Returns the key within a record.
    fn key(record: &[u8]) -> &[u8];
}

/// A table of records with unique keys.
#[derive(Debug, Clone)]
pub(in crate::types) enum RecordTable<L> {
    /// Few records in one allocation.
    Small(SmallTable<L>),
    /// Any number of records with a hash index. The table never becomes small again.
    Large(ThinBox<LargeTable<L>>),
}

impl<L: RecordLayout> Default for RecordTable<L> {
    fn default() -> Self {
        RecordTable::Small(SmallTable::default())
    }
}

impl<L: RecordLayout> RecordTable<L> {
    /// Creates an empty table to which `len` records of about `bytes` bytes together will be added.
    pub(in crate::types) fn for_records(len: usize, bytes: usize, seed: u64) -> Self {
        match SmallTable::<L>::holds(len, bytes) {
            true => Self::default(),
            false => Self::Large(ThinBox::new(LargeTable::for_records(len, seed))),
        }
    }

    /// Returns the number of records if the table has a hash index, otherwise 0.
    #[inline]
    pub(in crate::types) fn indexed_len(&self) -> usize {
        match self {
            Self::Small(_) => 0,
            Self::Large(large) => large.len(),
        }
    }

    /// Returns the number of records.
    #[inline]
    pub(in crate::types) fn len(&self) -> usize {
        match self {
            Self::Small(small) => small.len(),
            Self::Large(large) => large.len(),
        }
    }

    /// Returns the heap memory of the table in bytes.
    #[inline]
    pub(in crate::types) fn memory_bytes(&self) -> usize {
        match self {
            Self::Small(small) => small.memory_bytes(),
            Self::Large(large) => ThinBox::<LargeTable<L>>::BYTES + large.memory_bytes(),
        }
    }

    /// Returns the index of the record with this key, and the record.
    #[inline]
    pub(in crate::types) fn find(&self, key: &[u8]) -> Option<(usize, &[u8])> {
        match self {
            Self::Small(small) => small.find(key),
            Self::Large(large) => large.find(key),
        }
    }

    /// Prefetches the memory that a lookup of this key will read, one step at a time.
    #[inline]
    pub(in crate::types) fn prefetch(&self, key: &[u8], step: PrefetchStep) {
        if let Self::Large(large) = self {
            large.prefetch(key, step);
        }
    }

    /// Returns the record at index `id`.
    #[inline]
    pub(in crate::types) fn at(&self, id: usize) -> Option<&[u8]> {
        match self {
            Self::Small(small) => small.at(id),
            Self::Large(large) => large.at(id),
        }
    }

    /// Returns the record at index `id`, which must exist, for changing it in place. Its key must stay as it is.
    #[inline]
    pub(in crate::types) fn at_mut(&mut self, id: usize) -> Option<&mut [u8]> {
        match self {
            Self::Small(small) => small.at_mut(id),
            Self::Large(large) => large.at_mut(id),
        }
    }

    /// Appends the concatenated `parts` as the record of `key`, which the table must not contain. A table that becomes large gets
    /// `seed` for its hash function.
    #[inline]
    pub(in crate::types) fn push(&mut self, key: &[u8], parts: &[&[u8]], seed: u64) {
        if let Self::Small(small) = self
            && !small.push(key, parts)
        {
            *self = Self::large_copy(small, seed);
        }
        if let Self::Large(large) = self {
            large.push(key, parts);
        }
    }

    /// Replaces the record at index `id`, which must exist, by the concatenated `parts`, which have the same key. A table that
    /// becomes large gets `seed` for its hash function.
    #[inline]
    pub(in crate::types) fn replace(&mut self, id: usize, parts: &[&[u8]], seed: u64) {
        if let Self::Small(small) = self
            && !small.replace(id, parts)
        {
            *self = Self::large_copy(small, seed);
        }
        if let Self::Large(large) = self {
            large.replace(id, parts);
        }
    }

    /// Removes the record at index `id`, which must exist. The last record takes its place.
    #[inline]
    pub(in crate::types) fn swap_remove(&mut self, id: usize) {
        match self {
            Self::Small(small) => small.swap_remove(id),
            Self::Large(large) => large.swap_remove(id),
        }
    }

    /// Returns the records, in the order of their indexes.
    #[inline]
    pub(in crate::types) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        match self {
            Self::Small(small) => Either::Left(small.iter()),
            Self::Large(large) => Either::Right(large.iter()),
        }
    }

    /// Calls `visit` for the records of one step of a scan, about `count`, and returns the next cursor. Cursor 0 starts a scan, and a
    /// returned 0 ends it.
    pub(in crate::types) fn scan(
        &self,
        cursor: u64,
        count: usize,
        visit: impl FnMut(&[u8]),
    ) -> u64 {
        let (ids, next) = super::scan_step(self.len(), cursor, count);
        match self {
            Self::Small(small) => small.range(ids).rev().for_each(visit),
            Self::Large(large) => ids.rev().filter_map(|id| large.at(id)).for_each(visit),
        }
        next
    }

    #[cold]
    fn large_copy(small: &SmallTable<L>, seed: u64) -> Self {
        let mut large = LargeTable::for_records(small.len() + 1, seed);
        for record in small.iter() {
            large.push(L::key(record), &[record]);
        }
        Self::Large(ThinBox::new(large))
    }
}

#[cfg(test)]
mod tests {
    use super::{RecordLayout, RecordTable};
    use proptest::prelude::*;

    /// Records that start with a key of two bytes. A small table stores their lengths in `N` bytes.
    #[derive(Debug, Clone, Default)]
    struct Numbered<const N: usize>;

    impl<const N: usize> RecordLayout for Numbered<N> {
        const LEN_BYTES: usize = N;
        const SHORT_BYTES_MAX: usize = 64;

        fn key(record: &[u8]) -> &[u8] {
            &record[..2]
        }
    }

    /// Whether to remove the key, the key, and the length of its new value.
    type Op = (bool, u16, usize);

    fn ops() -> impl Strategy<Value = Vec<Op>> {
        let longest = prop_oneof![Just(1usize), Just(20), Just(256), Just(900)];
        (prop_oneof![1u16..30, 100u16..400], longest).prop_flat_map(|(keys, longest)| {
            prop::collection::vec((prop::bool::weighted(0.3), 0..keys, 0..longest), 1..500)
        })
    }

    fn compare<L: RecordLayout>(ops: Vec<Op>) {
        let (mut table, mut model) = (RecordTable::<L>::default(), Vec::<Vec<u8>>::new());
        for (number, (removes, key, len)) in ops.into_iter().enumerate() {
            let (key, value) = (key.to_le_bytes(), vec![number as u8; len]);
            let id = model.iter().position(|record| record[..2] == key);
            assert_eq!(table.find(&key), id.map(|id| (id, &model[id][..])));
            match (removes, id) {
                (true, Some(id)) => {
                    table.swap_remove(id);
                    model.swap_remove(id);
                }
                (_, Some(id)) => {
                    table.replace(id, &[&key, &vec![0; len]], 5);
                    table.at_mut(id).unwrap()[2..].copy_from_slice(&value);
                    model[id] = [&key[..], &value].concat();
                }
                (_, None) => {
                    table.push(&key, &[&key, &value], 5);
                    model.push([&key[..], &value].concat());
                }
            }
            assert_eq!(table.len(), model.len());
        }
        assert!(table.iter().eq(model.iter().map(Vec::as_slice)));
        assert!(table.iter().eq((0..).map_while(|id| table.at(id))));
        assert_eq!(table.at(usize::MAX), None);
        let mut scanned = Vec::new();
        let mut cursor = table.scan(0, 7, |record| scanned.push(record.to_vec()));
        while cursor != 0 {
            cursor = table.scan(cursor, 7, |record| scanned.push(record.to_vec()));
        }
        assert!(scanned.iter().eq(model.iter().rev()));
        for record in &model {
            let (id, _) = table.find(&record[..2]).unwrap();
            table.swap_remove(id);
        }
        assert_eq!(table.iter().next(), None);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        #[test]
        fn small_and_large_tables_behave_like_a_vector(ops in ops()) {
            compare::<Numbered<1>>(ops.clone());
            compare::<Numbered<2>>(ops);
        }
    }
}
