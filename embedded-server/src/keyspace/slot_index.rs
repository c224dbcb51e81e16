//! An index of the keys by hash slot, which the keyspace keeps only in cluster mode.
//!
//! The index stores the 8-byte hash of each key. Its memory does not count towards `maxmemory`.

use std::collections::BTreeSet;

use super::{Db, Keyspace};

/// A function that returns the hash slot of a key.
pub(crate) type SlotOf = fn(&[u8]) -> u16;

/// The index of the keys by hash slot. It contains, for each hash slot, the 8-byte hashes of the keys.
#[derive(Clone)]
pub(super) struct SlotIndex {
    slot_of: SlotOf,
    hashes: Vec<BTreeSet<u64>>,
}

impl SlotIndex {
    fn new(slots: u16, slot_of: SlotOf) -> Self {
        Self {
            slot_of,
            hashes: vec![BTreeSet::new(); usize::from(slots)],
        }
    }

    /// Returns an empty index for the same number of hash slots.
    pub(super) fn empty_copy(&self) -> Self {
        Self {
            slot_of: self.slot_of,
            hashes: vec![BTreeSet::new(); self.hashes.len()],
        }
    }

    /// Returns the hash slot of a key.
    pub(super) fn slot(&self, key: &[u8]) -> u16 {
        (self.slot_of)(key)
    }

    pub(super) fn add(&mut self, key: &[u8], hash: u64) {
        let slot = (self.slot_of)(key);
        if let Some(hashes) = self.hashes.get_mut(usize::from(slot)) {
            hashes.insert(hash);
        }
    }

    pub(super) fn remove(&mut self, key: &[u8], hash: u64) {
        let slot = (self.slot_of)(key);
        if let Some(hashes) = self.hashes.get_mut(usize::from(slot)) {
            hashes.remove(&hash);
        }
    }

    fn of(&self, slot: u16) -> Option<&BTreeSet<u64>> {
        self.hashes.get(usize::from(slot))
    }
}

/// Methods that find keys by hash slot. Cluster mode uses only database 0.
impl Keyspace {
    /// Creates the index of the keys by hash slot, which cluster mode needs. The keyspace must be empty.
    pub(crate) fn enable_slot_index(&mut self, slots: u16, slot_of: SlotOf) {
        let number = self.number(Db::ZERO);
        self.dicts[number].by_slot = Some(Box::new(SlotIndex::new(slots, slot_of)));
    }

    /// Returns the number of keys in a hash slot, including expired keys that were not removed yet, or 0 outside
    /// cluster mode.
    pub(crate) fn count_in_slot(&self, slot: u16) -> usize {
        let index = self.dict(Db::ZERO).by_slot.as_ref();
        let hashes = index.and_then(|index| index.of(slot));
        hashes.map_or(0, BTreeSet::len)
    }

    /// Returns up to `most` keys that belong to a hash slot.
    pub(crate) fn keys_in_slot(&self, slot: u16, most: usize) -> Vec<Box<[u8]>> {
        let dict = self.dict(Db::ZERO);
        let index = dict.by_slot.as_ref();
        let hashes = index.and_then(|index| index.of(slot));
        let keys = hashes.into_iter().flatten().take(most).filter_map(|hash| {
            let spot = dict.find_hash(*hash)?;
            dict.entry(spot).map(|entry| entry.key().into())
        });
        keys.collect()
    }
}
