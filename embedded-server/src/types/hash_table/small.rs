//! A table of up to 128 records in one allocation, with 2 or 3 bytes for each record besides its content.
//!
//! ```text
//! the records | the length of each record | the tag of each record
//! ```
//!
//! A tag is one byte of the hash of a key. A lookup searches the tags many at a time and compares only the keys with an equal tag, so
//! it costs about as much as a lookup in a large table. The hash needs no secret seed, since there are few keys to compare.

use super::RecordLayout;
use crate::system::byte_block::{BLOCK, Block, equal_bits, masked_sum};
use crate::types::buffer::{Buffer, are_equal, len_of_parts, write_parts};
use crate::types::hasher::hash_bytes;
use std::marker::PhantomData;
use std::ops::Range;

/// Maximum number of records.
const LEN_MAX: usize = 128;
/// A record that is not short is added only up to this size of all records in bytes. A change can move half of them.
const BYTES_MAX: usize = 4096;

/// A table of few records with unique keys.
#[derive(Debug, Clone, Default)]
pub(in crate::types) struct SmallTable<L>(Buffer, PhantomData<L>);

/// The records of a small table, or some neighbouring ones, as an iterator that can start at both ends.
#[derive(Debug, Clone)]
pub(super) struct Iter<'a, L> {
    records: &'a [u8],
    lens: &'a [u8],
    layout: PhantomData<L>,
}

#[inline]
fn tag_of(key: &[u8]) -> u8 {
    (hash_bytes(0, key) >> 56) as u8
}

/// Decodes one length.
#[inline]
fn read_len(bytes: &[u8]) -> usize {
    match *bytes {
        [low] => low.into(),
        [low, high] => u16::from_le_bytes([low, high]).into(),
        _ => 0,
    }
}

/// Returns the block that ends where `bytes` ends. It starts with zeros if `bytes` is too short.
#[inline(always)]
fn last_block(bytes: &[u8]) -> Block {
    #[cold]
    #[inline(never)]
    fn padded(bytes: &[u8]) -> Block {
        let mut block = [0; BLOCK];
        block[BLOCK - bytes.len()..].copy_from_slice(bytes);
        block
    }
    match bytes.last_chunk() {
        Some(block) => *block,
        None => padded(bytes),
    }
}

/// Adds up the lengths in the last `n` bytes of `bytes`.
#[inline(always)]
fn sum_of_last<L: RecordLayout>(bytes: &[u8], n: usize) -> usize {
    /// The block from offset `i` on selects the last `i` bytes.
    static LAST: [Block; 2] = [[0; BLOCK], [0xff; BLOCK]];
    const HIGH_BYTES: u128 = 0xff00_ff00_ff00_ff00_ff00_ff00_ff00_ff00;
    let sum = |block: &Block, mask: &Block| {
        let high = (u128::from_le_bytes(*mask) & HIGH_BYTES).to_le_bytes();
        masked_sum(block, mask) + (L::LEN_BYTES - 1) * 0xff * masked_sum(block, &high)
    };
    let (mut bytes, mut total) = (bytes, 0);
    for _ in 0..n / BLOCK {
        let Some((before, block)) = bytes.split_last_chunk() else {
            break;
        };
        (bytes, total) = (before, total + sum(block, &[0xff; BLOCK]));
    }
    let mask = LAST.as_flattened()[n % BLOCK..].first_chunk();
    total + mask.map_or(0, |mask| sum(&last_block(bytes), mask))
}

/// The content of a small table, with the offsets of its parts.
struct Parts<'a, L> {
    bytes: &'a [u8],
    lens_at: usize,
    tags_at: usize,
    count: usize,
    layout: PhantomData<L>,
}

impl<L: RecordLayout> Parts<'_, L> {
    /// Returns the offset of the record at index `id`, or that of the end of the records.
    #[inline(always)]
    fn offset(&self, id: usize) -> usize {
        self.lens_at
            - sum_of_last::<L>(
                &self.bytes[..self.tags_at],
                (self.count - id) * L::LEN_BYTES,
            )
    }

    /// Returns the offsets of the record at index `id`.
    #[inline(always)]
    fn locate(&self, id: usize) -> Option<Range<usize>> {
        let start = (id < self.count).then(|| self.offset(id))?;
        let at = self.lens_at + id * L::LEN_BYTES;
        Some(start..start + read_len(self.bytes.get(at..at + L::LEN_BYTES)?))
    }
}

impl<'a, L: RecordLayout> Iterator for Iter<'a, L> {
    type Item = &'a [u8];

    #[inline]
    fn next(&mut self) -> Option<&'a [u8]> {
        let len = self.lens.split_off(..L::LEN_BYTES)?;
        self.records.split_off(..read_len(len))
    }
}

impl<L: RecordLayout> DoubleEndedIterator for Iter<'_, L> {
    #[inline]
    fn next_back(&mut self) -> Option<Self::Item> {
        let at = self.lens.len().checked_sub(L::LEN_BYTES)?;
        let len = read_len(self.lens.split_off(at..)?);
        let at = self.records.len().checked_sub(len)?;
        self.records.split_off(at..)
    }
}

impl<L: RecordLayout> SmallTable<L> {
    /// Returns the number of records.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.0.count()
    }

    /// Returns the heap memory of the table in bytes.
    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        self.0.memory_bytes()
    }

    /// Returns whether a small table holds `len` records of `bytes` bytes together.
    pub(super) fn holds(len: usize, bytes: usize) -> bool {
        len <= LEN_MAX && bytes <= BYTES_MAX
    }

    #[inline(always)]
    fn parts(&self) -> Parts<'_, L> {
        let (bytes, count) = self.0.read();
        let tags_at = bytes.len() - count;
        Parts {
            bytes,
            lens_at: tags_at - count * L::LEN_BYTES,
            tags_at,
            count,
            layout: PhantomData,
        }
    }

    /// Returns the records with the indexes `ids`, which must exist.
    #[inline]
    pub(super) fn range(&self, ids: Range<usize>) -> Iter<'_, L> {
        let all = self.parts();
        Iter {
            records: &all.bytes[all.offset(ids.start)..all.offset(ids.end)],
            lens: &all.bytes[all.lens_at..][ids.start * L::LEN_BYTES..ids.end * L::LEN_BYTES],
            layout: PhantomData,
        }
    }

    /// Returns all records, in the order of their indexes.
    #[inline]
    pub(super) fn iter(&self) -> Iter<'_, L> {
        let all = self.parts();
        let (records, lens) = all.bytes[..all.tags_at].split_at(all.lens_at);
        Iter {
            records,
            lens,
            layout: PhantomData,
        }
    }

    /// Returns the index of the record with this key, and the record. The search goes from the last tag to the first.
    #[inline]
    pub(super) fn find(&self, key: &[u8]) -> Option<(usize, &[u8])> {
        let (all, tag) = (self.parts(), tag_of(key));
        let mut rest = all.bytes;
        while rest.len() > all.tags_at {
            let equal = match rest.split_last_chunk() {
                Some((before, block)) if equal_bits(block, tag) == 0 => {
                    rest = before;
                    continue;
                }
                _ => equal_bits(&last_block(rest), tag),
            };
            // The block with the first tag can begin with bytes that are not tags.
            let id = (rest.len() - all.tags_at).checked_sub(1 + equal.leading_zeros() as usize)?;
            let record = all.bytes.get(all.locate(id)?)?;
            if are_equal(L::key(record), key) {
                return Some((id, record));
            }
            rest = rest.get(..all.tags_at + id)?;
        }
        None
    }

    /// Returns the record at index `id`.
    #[inline]
    pub(super) fn at(&self, id: usize) -> Option<&[u8]> {
        let all = self.parts();
        all.bytes.get(all.locate(id)?)
    }

    /// Returns the record at index `id` for changing it in place.
    #[inline]
    pub(super) fn at_mut(&mut self, id: usize) -> Option<&mut [u8]> {
        let place = self.parts().locate(id)?;
        self.0.bytes_mut().get_mut(place)
    }

    /// Returns whether a record may have `len` bytes if the others have `others` bytes.
    #[inline]
    fn allows(len: usize, others: usize) -> bool {
        len <= L::SHORT_BYTES_MAX || (len < 1 << (8 * L::LEN_BYTES) && others + len <= BYTES_MAX)
    }

    /// Appends the concatenated `parts` as the record of `key`. Returns false if the table would no longer be small.
    #[inline]
    pub(super) fn push(&mut self, key: &[u8], parts: &[&[u8]]) -> bool {
        let Parts {
            lens_at,
            tags_at,
            count,
            ..
        } = self.parts();
        let len = len_of_parts(parts);
        if count == LEN_MAX || !Self::allows(len, lens_at) {
            return false;
        }
        let new_tags_at = tags_at + len + L::LEN_BYTES;
        self.0.insert(tags_at + count, len + L::LEN_BYTES + 1);
        let bytes = self.0.bytes_mut();
        bytes.copy_within(tags_at..tags_at + count, new_tags_at);
        bytes.copy_within(lens_at..tags_at, lens_at + len);
        write_parts(&mut bytes[lens_at..], parts);
        bytes[tags_at + len..new_tags_at].copy_from_slice(&len.to_le_bytes()[..L::LEN_BYTES]);
        bytes[new_tags_at + count] = tag_of(key);
        true
    }

    /// Replaces the record at index `id` by the concatenated `parts`, which have the same key. Returns false if the table would no
    /// longer be small.
    #[inline]
    pub(super) fn replace(&mut self, id: usize, parts: &[&[u8]]) -> bool {
        let (all, len) = (self.parts(), len_of_parts(parts));
        let Some(old) = all.locate(id) else {
            return true;
        };
        let (others, count) = (all.lens_at - old.len(), all.count);
        if !Self::allows(len, others) {
            return false;
        }
        write_parts(self.0.splice(old.start, old.len(), len, count), parts);
        let at = others + len + id * L::LEN_BYTES;
        self.0.bytes_mut()[at..at + L::LEN_BYTES]
            .copy_from_slice(&len.to_le_bytes()[..L::LEN_BYTES]);
        true
    }

    /// Removes the record at index `id`. The last record takes its place.
    pub(super) fn swap_remove(&mut self, id: usize) {
        let all = self.parts();
        let Some(gone) = all.locate(id) else {
            return;
        };
        let (lens_at, tags_at, last) = (all.lens_at, all.tags_at, all.count - 1);
        let moved = read_len(&all.bytes[tags_at - L::LEN_BYTES..tags_at]);
        // The place of the removed record gets the length of the last one, so that the last one can be copied there.
        let keeps_place = id == last || moved == gone.len();
        let (lens_at, tags_at) = if keeps_place {
            (lens_at, tags_at)
        } else {
            self.0.splice(gone.start, gone.len(), moved, last + 1);
            (lens_at + moved - gone.len(), tags_at + moved - gone.len())
        };
        let bytes = self.0.bytes_mut();
        let last_len_at = tags_at - L::LEN_BYTES;
        bytes.copy_within(lens_at - moved..lens_at, gone.start);
        bytes.copy_within(last_len_at..tags_at, lens_at + id * L::LEN_BYTES);
        bytes[tags_at + id] = bytes[tags_at + last];
        bytes.copy_within(lens_at..last_len_at, lens_at - moved);
        bytes.copy_within(tags_at..tags_at + last, last_len_at - moved);
        let end = last_len_at - moved + last;
        self.0.remove(end, moved + L::LEN_BYTES + 1, 1);
    }
}
