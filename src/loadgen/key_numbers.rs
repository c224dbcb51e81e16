//! A set of key numbers whose memory depends on its members, and not on the size of the key space.

/// One bit for each key, in blocks of 64. Blocks without a member are left out.
#[derive(Debug, Default)]
pub struct KeyNumbers(foldhash::HashMap<u64, u64>);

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

    /// The keys in ascending order. Without the box, the iterator would be compiled in its caller's crate, without optimization.
    pub fn iter(&self) -> Box<dyn Iterator<Item = u64>> {
        let mut blocks: Vec<_> = self.0.iter().map(|(block, bits)| (*block, *bits)).collect();
        blocks.sort_unstable_by_key(|(block, _)| *block);
        Box::new(blocks.into_iter().flat_map(|(block, mut bits)| {
            std::iter::from_fn(move || {
                let lowest = (bits != 0).then(|| bits.trailing_zeros())?;
                bits &= bits - 1;
                Some(block * 64 + u64::from(lowest))
            })
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_is_listed_once_and_in_order() {
        let mut keys = KeyNumbers::default();
        for key in [u64::MAX, 64, 0, 63, 64, 5_000_000_000] {
            keys.insert(key);
        }
        let listed: Vec<_> = keys.iter().collect();
        assert_eq!(listed, [0, 63, 64, 5_000_000_000, u64::MAX]);
        assert_eq!(keys.len(), 5);
    }
}
