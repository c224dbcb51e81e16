//! A set of key numbers whose memory depends on its members, and not on the size of the key space.

/// New keys are sorted in when there are at least this many.
const UNSORTED_MIN: usize = 1 << 20;

/// One bit for each key, in blocks of 64, in ascending order. Blocks without a member are left out.
#[derive(Debug, Default)]
pub struct KeyNumbers(Vec<(u64, u64)>);

impl KeyNumbers {
    /// The keys may repeat, in any order. Sorting them in bulk avoids a cache miss for each.
    pub fn of(keys: &mut dyn Iterator<Item = u64>) -> Self {
        let mut blocks = Vec::new();
        let mut unsorted = Vec::new();
        loop {
            unsorted.extend(keys.take(UNSORTED_MIN.max(blocks.len())));
            if unsorted.is_empty() {
                return Self(blocks);
            }
            append_blocks(&mut unsorted, &mut blocks);
            unsorted.clear();
            // The stable sort merges the two sorted runs in one pass.
            blocks.sort_by_key(|(block, _)| *block);
            blocks.dedup_by(|next, kept| {
                let is_same = next.0 == kept.0;
                if is_same {
                    kept.1 |= next.1;
                }
                is_same
            });
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn len(&self) -> u64 {
        self.0
            .iter()
            .map(|(_, bits)| u64::from(bits.count_ones()))
            .sum()
    }

    /// The keys in ascending order. Without the box, the iterator would be compiled in its caller's crate, without optimization.
    pub fn iter(&self) -> Box<dyn Iterator<Item = u64> + '_> {
        let mut blocks = self.0.iter();
        let (mut block, mut bits) = (0, 0_u64);
        Box::new(std::iter::from_fn(move || {
            if bits == 0 {
                (block, bits) = *blocks.next()?;
            }
            let lowest = bits.trailing_zeros();
            bits &= bits - 1;
            Some(block * 64 + u64::from(lowest))
        }))
    }
}

/// Appends the blocks of `keys` in ascending order.
fn append_blocks(keys: &mut [u64], blocks: &mut Vec<(u64, u64)>) {
    let last_block = keys.iter().fold(0, |last, key| last.max(key / 64));
    // Setting bits is faster than sorting, but only if the bits of all possible keys take no more memory than the keys.
    if last_block < keys.len() as u64 {
        let mut all = vec![0_u64; last_block as usize + 1];
        for key in keys {
            all[(*key / 64) as usize] |= 1 << (*key % 64);
        }
        blocks.extend((0..).zip(all).filter(|(_, bits)| *bits != 0));
    } else {
        keys.sort_unstable();
        let block = |keys: &[u64]| {
            (
                keys[0] / 64,
                keys.iter().fold(0, |bits, key| bits | 1 << (key % 64)),
            )
        };
        blocks.extend(
            keys.chunk_by(|one, other| one / 64 == other / 64)
                .map(block),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_is_listed_once_and_in_order() {
        let repeated = std::iter::repeat_n(64, UNSORTED_MIN);
        let mut all = [u64::MAX, 0]
            .into_iter()
            .chain(repeated)
            .chain([63, 5_000_000_000]);
        let keys = KeyNumbers::of(&mut all);
        let listed: Vec<_> = keys.iter().collect();
        assert_eq!(listed, [0, 63, 64, 5_000_000_000, u64::MAX]);
        assert_eq!(keys.len(), 5);
        let dense = KeyNumbers::of(&mut [200, 3, 3, 64, 3].into_iter());
        assert_eq!(Vec::from_iter(dense.iter()), [3, 64, 200]);
    }
}
