//! A block of stream entries in a single allocation. Redis calls it a node. It can be read from both ends.
//!
//! The block starts with the field names of its first entry. An entry with the same names stores only its values:
//!
//! ```text
//! names:  count | (length | bytes)*
//! entry:  same names? | ms - first ms | seq - first seq | [count] | ([name] value)* | length, read from right to left
//! ```
//!
//! All numbers are varints, and the sign of a difference is its lowest bit. A deleted entry is removed at once. Redis only marks
//! it as deleted, and starts a new node depending on the size of all entries ever added in its own encoding. A block therefore
//! also keeps the size that Redis's encoding would have, so that XTRIM with `~` removes the same entries.

use super::StreamId;
use crate::types::listpack_size::{LISTPACK_FRAME, listpack_integer, listpack_string};
use crate::types::size_class::{grow_to, size_class, vec_bytes};
use crate::types::varint;

/// The default of `stream-node-max-bytes`.
const USUAL_BYTES: usize = 4096;

/// A block of stream entries in the order of their IDs. All IDs are higher than those in the previous block of the
/// stream.
#[derive(Debug, Clone)]
pub(super) struct Block {
    first: StreamId,
    /// The highest ID that was ever added to the block, even if that entry was deleted.
    last: StreamId,
    data: Vec<u8>,
    /// The offset of the first entry in the data of the block. The field names are before it.
    entries_at: usize,
    live: usize,
    deleted: usize,
    /// The size in bytes that Redis's encoding of this block would have, without the two entry counters at its start.
    listpack_bytes: usize,
}

/// A stream entry that refers to the memory of its block.
#[derive(Debug, Clone)]
pub struct Entry<'a> {
    /// The ID of the entry.
    pub id: StreamId,
    /// The fields and their values in the order in which they were added.
    pub fields: Fields<'a>,
}

/// An iterator over the fields of a stream entry and their values.
#[derive(Debug, Clone)]
pub struct Fields<'a> {
    /// The encoded field names of the first entry, or `None` if the entry stores its own names.
    names: Option<&'a [u8]>,
    values: &'a [u8],
    left: usize,
}

/// Reads the string at the start of `bytes`, and makes `bytes` start after it.
fn take_string<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (len, used) = varint::read(bytes);
    let string = bytes.get(used..used + len)?;
    *bytes = bytes.get(used + len..)?;
    Some(string)
}

/// Reads the number at the start of `bytes`, and makes `bytes` start after it.
fn take_number(bytes: &mut &[u8]) -> usize {
    let (value, used) = varint::read(bytes);
    *bytes = bytes.get(used..).unwrap_or_default();
    value
}

fn append_string(out: &mut Vec<u8>, string: &[u8]) {
    varint::append(out, string.len());
    out.extend_from_slice(string);
}

/// Encodes a signed difference with the sign as the lowest bit (zigzag), so that small negative numbers are short too.
fn fold_sign(difference: i64) -> usize {
    ((difference << 1) ^ (difference >> 63)) as usize
}

fn unfold_sign(folded: usize) -> i64 {
    (folded >> 1) as i64 ^ -((folded & 1) as i64)
}

impl<'a> Iterator for Fields<'a> {
    type Item = (&'a [u8], &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        self.left = self.left.checked_sub(1)?;
        let name = match &mut self.names {
            Some(names) => take_string(names)?,
            None => take_string(&mut self.values)?,
        };
        Some((name, take_string(&mut self.values)?))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl ExactSizeIterator for Fields<'_> {}

impl Block {
    /// Creates an empty block for a first entry with this ID and these fields. `fields` alternates names and values.
    pub(super) fn new(first: StreamId, fields: &[&[u8]]) -> Self {
        let mut data = Vec::new();
        varint::append(&mut data, fields.len() / 2);
        let mut listpack_bytes =
            LISTPACK_FRAME + listpack_integer(fields.len() as i64 / 2) + listpack_integer(0);
        for name in fields.iter().step_by(2) {
            append_string(&mut data, name);
            listpack_bytes += listpack_string(name);
        }
        let entries_at = data.len();
        Block {
            first,
            last: first,
            data,
            entries_at,
            live: 0,
            deleted: 0,
            listpack_bytes,
        }
    }

    /// Returns the highest ID that was ever added to the block.
    pub(super) fn last(&self) -> StreamId {
        self.last
    }

    /// Returns the number of entries in the block, without deleted ones.
    pub(super) fn live(&self) -> usize {
        self.live
    }

    /// Returns the number of entries that were ever added to the block, including deleted ones.
    pub(super) fn appended(&self) -> usize {
        self.live + self.deleted
    }

    /// Returns the size in bytes that this block would have in Redis's encoding.
    pub(super) fn listpack_bytes(&self) -> usize {
        self.listpack_bytes
            + listpack_integer(self.live as i64)
            + listpack_integer(self.deleted as i64)
    }

    /// Returns the heap memory of the block in bytes, including the `Block` itself.
    pub(super) fn memory_bytes(&self) -> usize {
        size_class(size_of::<Block>()) + vec_bytes(&self.data)
    }

    /// Releases the unused memory of the block, since no more entries will be added to it.
    pub(super) fn shrink_to_fit(&mut self) {
        // `Vec::shrink_to_fit` would free nothing, since mimalloc keeps an allocation of which half is still used.
        if size_class(self.data.len()) < vec_bytes(&self.data) {
            self.data = self.data.as_slice().to_vec();
        }
    }

    /// Adds an entry, whose ID must be higher than those of all other entries. `fields` alternates field names and
    /// values.
    pub(super) fn push(&mut self, id: StreamId, fields: &[&[u8]]) {
        let begin = self.data.len();
        let same = self.names().eq(fields.iter().step_by(2).copied());
        self.make_room(fields);
        let seq_difference = id.seq.wrapping_sub(self.first.seq) as i64;
        self.data.push(u8::from(same));
        varint::append(&mut self.data, (id.ms - self.first.ms) as usize);
        varint::append(&mut self.data, fold_sign(seq_difference));
        if !same {
            varint::append(&mut self.data, fields.len() / 2);
        }
        let (skip, step) = if same { (1, 2) } else { (0, 1) };
        for string in fields.iter().skip(skip).step_by(step) {
            append_string(&mut self.data, string);
        }
        let len = self.data.len() - begin;
        varint::append_back(&mut self.data, len);
        self.count_listpack(id, fields, same);
        self.last = id;
        self.live += 1;
    }

    /// Grows the data if an entry with these fields may not fit. Up to the usual size of a block, the capacity is a power of two.
    #[inline]
    fn make_room(&mut self, fields: &[&[u8]]) {
        let strings = fields.iter().map(|string| string.len() + 2);
        let needed = self.data.len() + strings.sum::<usize>() + 8;
        if needed > self.data.capacity() {
            grow_to(
                &mut self.data,
                needed.next_power_of_two().min(USUAL_BYTES).max(needed),
            );
        }
    }

    /// Adds the size in bytes that Redis's encoding of an entry has to `listpack_bytes`. Redis stores the flags of the
    /// entry, its ID, its fields and the number of these elements.
    fn count_listpack(&mut self, id: StreamId, fields: &[&[u8]], same: bool) {
        let count = fields.len() as i64 / 2;
        let seq_difference = id.seq.wrapping_sub(self.first.seq) as i64;
        let strings = fields
            .iter()
            .skip(usize::from(same))
            .step_by(1 + usize::from(same));
        let elements = if same { count + 3 } else { 2 * count + 4 };
        self.listpack_bytes += listpack_integer(2)
            + listpack_integer((id.ms - self.first.ms) as i64)
            + listpack_integer(seq_difference)
            + if same { 0 } else { listpack_integer(count) }
            + strings.map(|string| listpack_string(string)).sum::<usize>()
            + listpack_integer(elements);
    }

    /// Removes the entry with this ID from the block. Returns whether it existed.
    pub(super) fn remove(&mut self, id: StreamId) -> bool {
        let mut entries = self.entries();
        loop {
            let begin = entries.front;
            match entries.next() {
                Some(entry) if entry.id == id => {
                    let end = entries.front;
                    self.data.drain(begin..end);
                    self.live -= 1;
                    self.deleted += 1;
                    return true;
                }
                Some(entry) if entry.id < id => {}
                _ => return false,
            }
        }
    }

    /// Removes the first `n` entries of the block.
    pub(super) fn remove_first(&mut self, n: usize) {
        let mut entries = self.entries();
        let removed = entries.by_ref().take(n).count();
        let end = entries.front;
        self.data.drain(self.entries_at..end);
        self.live -= removed;
        self.deleted += removed;
    }

    /// Returns an iterator over the entries of the block, in the order of their IDs.
    pub(super) fn entries(&self) -> Entries<'_> {
        Entries {
            block: self,
            front: self.entries_at,
            back: self.data.len(),
        }
    }

    /// Returns the field names of the block's first entry.
    fn names(&self) -> impl Iterator<Item = &[u8]> {
        let mut names = self.names_reader();
        std::iter::from_fn(move || {
            if names.is_empty() {
                None
            } else {
                take_string(&mut names)
            }
        })
    }

    /// Returns the encoded field names of the block's first entry, without the number of names in front of them.
    fn names_reader(&self) -> &[u8] {
        let (_, used) = varint::read(&self.data);
        self.data.get(used..self.entries_at).unwrap_or_default()
    }

    /// Decodes the stream entry at the start of `bytes`.
    fn decode<'a>(&'a self, mut bytes: &'a [u8]) -> Option<Entry<'a>> {
        let (&same, rest) = bytes.split_first()?;
        bytes = rest;
        let ms = self.first.ms + take_number(&mut bytes) as u64;
        let seq = self
            .first
            .seq
            .wrapping_add(unfold_sign(take_number(&mut bytes)) as u64);
        let fields = if same == 1 {
            let (left, _) = varint::read(&self.data);
            Fields {
                names: Some(self.names_reader()),
                values: bytes,
                left,
            }
        } else {
            let left = take_number(&mut bytes);
            Fields {
                names: None,
                values: bytes,
                left,
            }
        };
        Some(Entry {
            id: StreamId { ms, seq },
            fields,
        })
    }
}

/// An iterator over the entries of a block. The iteration can start at both ends.
#[derive(Debug, Clone)]
pub(super) struct Entries<'a> {
    block: &'a Block,
    front: usize,
    back: usize,
}

impl<'a> Iterator for Entries<'a> {
    type Item = Entry<'a>;

    fn next(&mut self) -> Option<Entry<'a>> {
        let bytes = self
            .block
            .data
            .get(self.front..self.back)
            .filter(|bytes| !bytes.is_empty())?;
        let entry = self.block.decode(bytes)?;
        let mut rest = entry.fields.clone();
        rest.by_ref().for_each(drop);
        let len = bytes.len() - rest.values.len();
        self.front += len + varint::len(len);
        Some(entry)
    }
}

impl DoubleEndedIterator for Entries<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let bytes = self
            .block
            .data
            .get(self.front..self.back)
            .filter(|bytes| !bytes.is_empty())?;
        let (len, used) = varint::read_back(bytes);
        let begin = self.back.checked_sub(len + used)?;
        let entry = self.block.decode(self.block.data.get(begin..self.back)?)?;
        self.back = begin;
        Some(entry)
    }
}
