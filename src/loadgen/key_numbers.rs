//! A set of key numbers whose memory depends on its members, and not on the size of the key space.

use std::collections::BTreeMap;

/// One bit for each key, in blocks of 64. Blocks without a member are left out.
#[derive(Debug, Default)]
pub struct KeyNumbers(BTreeMap<u64, u64>);

impl KeyNumbers {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn insert(&mut self, key: u64) {
        *self.0.entry(key / 64).or_default() |= 1 << (key % 64);
    }

    pub fn len(&self) -> u64 {
        self.0
            .values()
            .map(|bits| u64::from(bits.count_ones()))
            .sum()
    }

    pub fn iter(&self) -> impl Iterator<Item = u64> {
        self.0.iter().flat_map(|(block, bits)| {
            let members = (0..64).filter(move |bit| bits & (1 << bit) != 0);
            members.map(move |bit| block * 64 + bit)
        })
    }
}
