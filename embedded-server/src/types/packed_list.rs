//! A packed list, like Redis's listpack: byte strings in a single allocation, which can be read in both directions.
//!
//! Each element has its length in front and its total length behind:
//!
//! ```text
//! length (varint) | content | length of both (varint, read from right to left)
//! ```
//!
//! Insertions at the front are as fast as those at the back. Positions are byte offsets from the start of the first element.

use super::buffer::{Buffer, len_of_parts, write_parts};
use super::varint;
use std::ops::Range;

/// The byte offset of an element in its packed list. A change in front of the element makes the position invalid.
pub(crate) type Position = usize;

/// A list of byte strings in one allocation.
#[derive(Debug, Clone, Default)]
pub(crate) struct PackedList(Buffer);

/// Returns how many bytes an element of `len` bytes occupies in a packed list, including the lengths that are stored in
/// front of it and behind it.
#[inline]
pub(crate) fn framed_len(len: usize) -> usize {
    if len <= SHORT_LEN_MAX {
        return len + 2;
    }
    let front = varint::len(len) + len;
    front + varint::len(front)
}

/// Up to this length of an element, the lengths in front of it and behind it have one byte each.
const SHORT_LEN_MAX: usize = 0x7e;

/// Fills `hole` with the element that consists of `parts`, which have `len` bytes together.
#[inline(always)]
fn write_element(hole: &mut [u8], len: usize, parts: &[&[u8]]) {
    if len <= SHORT_LEN_MAX
        && let [front, content @ .., back] = hole
    {
        (*front, *back) = (len as u8, len as u8 + 1);
        return write_parts(content, parts);
    }
    let header = varint::len(len);
    varint::write(hole, len);
    write_parts(&mut hole[header..], parts);
    varint::write_back(&mut hole[header + len..], header + len);
}

/// Returns the first element of `bytes` and the bytes after it, whatever its length is.
#[inline(never)]
fn split_first(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (len, header) = varint::read(bytes);
    Some((
        bytes.get(header..header + len)?,
        bytes.get(framed_len(len)..)?,
    ))
}

/// Returns the last element of `bytes` and the bytes before it, whatever its length is.
#[inline(never)]
fn split_last(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (front, back) = varint::read_back(bytes);
    let (before, last) = bytes.split_at_checked(bytes.len().checked_sub(front + back)?)?;
    Some((last.get(varint::read(last).1..front)?, before))
}

impl PackedList {
    /// Creates an empty list, which allocates no memory.
    pub(crate) fn new() -> Self {
        PackedList::default()
    }

    /// Returns the number of elements.
    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.0.count()
    }

    /// Returns the size in bytes of all encoded elements, including the lengths that are stored with each element.
    #[inline]
    pub(crate) fn byte_len(&self) -> usize {
        self.0.byte_len()
    }

    /// Returns the heap memory of the list in bytes.
    #[inline]
    pub(crate) fn memory_bytes(&self) -> usize {
        self.0.memory_bytes()
    }

    /// Returns the element at position `at` and the position of the next one, or `None` at the end of the list.
    #[inline]
    pub(crate) fn read(&self, at: Position) -> Option<(&[u8], Position)> {
        let mut rest = self.iter_from(at);
        let content = rest.next()?;
        Some((content, self.byte_len() - rest.byte_len()))
    }

    /// Returns the element at position `at`, or an empty slice at the end of the list.
    #[inline]
    pub(crate) fn get(&self, at: Position) -> &[u8] {
        self.iter_from(at).next().unwrap_or_default()
    }

    /// Returns the position of the element at `index`. The search starts at the nearer end.
    pub(crate) fn seek(&self, index: usize) -> Option<Position> {
        let (bytes, count) = self.0.read();
        let mut rest = Iter(bytes);
        if index >= count {
            return None;
        }
        if index <= count / 2 {
            (0..index).try_for_each(|_| rest.next().map(drop))?;
            return Some(bytes.len() - rest.byte_len());
        }
        (index..count).try_for_each(|_| rest.next_back().map(drop))?;
        Some(rest.byte_len())
    }

    /// Adds an element at the end of the list.
    #[inline]
    pub(crate) fn push_back(&mut self, element: &[u8]) {
        self.insert(self.byte_len(), element);
    }

    /// Adds an element at the start of the list.
    #[inline]
    pub(crate) fn push_front(&mut self, element: &[u8]) {
        self.insert(0, element);
    }

    /// Inserts an element before the one at position `at`, or at the end of the list if `at` is
    /// [`PackedList::byte_len`].
    #[inline(always)]
    pub(crate) fn insert(&mut self, at: Position, element: &[u8]) {
        self.insert_parts(at, &[element]);
    }

    /// Inserts the concatenated `parts` as one element, like [`PackedList::insert`].
    #[inline(always)]
    pub(super) fn insert_parts(&mut self, at: Position, parts: &[&[u8]]) {
        let len = len_of_parts(parts);
        write_element(self.0.insert(at, framed_len(len)), len, parts);
    }

    /// Replaces the element at position `at`.
    pub(crate) fn replace(&mut self, at: Position, element: &[u8]) {
        let Some(old) = self.iter_from(at).next().map(<[u8]>::len) else {
            return;
        };
        let (len, framed) = (element.len(), framed_len(element.len()));
        let hole = match old == len {
            true => &mut self.0.bytes_mut()[at..at + framed],
            false => self.0.splice(at, framed_len(old), framed, self.len()),
        };
        write_element(hole, len, &[element]);
    }

    /// Removes up to `n` elements, starting with the one at position `at`.
    pub(crate) fn remove(&mut self, at: Position, n: usize) {
        let mut rest = self.iter_from(at);
        let before = rest.byte_len();
        let removed = rest.by_ref().take(n).count();
        if removed > 0 {
            self.0.remove(at, before - rest.byte_len(), removed);
        }
    }

    /// Removes the first element, or the last one if `is_last` is set. Returns false if the list is empty.
    #[inline]
    pub(super) fn pop(&mut self, is_last: bool) -> bool {
        let bytes = self.0.bytes();
        let mut rest = Iter(bytes);
        let (popped, at) = match is_last {
            true => (rest.next_back(), rest.byte_len()),
            false => (rest.next(), 0),
        };
        let (exists, old) = (popped.is_some(), bytes.len() - rest.byte_len());
        if exists {
            self.0.remove(at, old, 1);
        }
        exists
    }

    /// Moves the elements from position `at` on into a new list. `index` is the index of the element at `at`.
    pub(crate) fn split_off(&mut self, at: Position, index: usize) -> PackedList {
        let (mut split, tail) = (PackedList::new(), self.iter_from(at).0);
        let (moved, count) = (tail.len(), self.len() - index);
        split.0.splice(0, 0, moved, count).copy_from_slice(tail);
        self.0.splice(self.byte_len() - moved, moved, 0, index);
        self.shrink();
        split
    }

    /// Returns an iterator over the elements, in order.
    #[inline]
    pub(crate) fn iter(&self) -> Iter<'_> {
        Iter(self.0.bytes())
    }

    /// Returns an iterator over the elements from position `at` on.
    #[inline]
    pub(crate) fn iter_from(&self, at: Position) -> Iter<'_> {
        Iter(self.0.bytes().get(at..).unwrap_or_default())
    }

    /// Returns an iterator over the elements before position `at`.
    pub(crate) fn iter_until(&self, at: Position) -> Iter<'_> {
        let bytes = self.0.bytes();
        Iter(bytes.get(..at).unwrap_or(bytes))
    }

    /// Returns an iterator over the elements up to and including the one at position `at`.
    pub(crate) fn iter_through(&self, at: Position) -> Iter<'_> {
        self.iter_until(self.read(at).map_or(at, |(_, next)| next))
    }

    /// Returns the elements with these indexes.
    pub(super) fn iter_between(&self, indexes: Range<usize>) -> Iter<'_> {
        let bytes = self.0.bytes();
        let position = |index| self.seek(index).unwrap_or(bytes.len());
        Iter(
            bytes
                .get(position(indexes.start)..position(indexes.end))
                .unwrap_or_default(),
        )
    }

    /// Releases the unused memory of the list.
    pub(crate) fn shrink(&mut self) {
        self.0.shrink();
    }
}

/// The elements of a packed list. The iteration can start at both ends.
#[derive(Debug, Clone, Default)]
pub(crate) struct Iter<'a>(&'a [u8]);

impl Iter<'_> {
    /// Returns the size in bytes of the encoded elements that remain.
    #[inline]
    pub(super) fn byte_len(&self) -> usize {
        self.0.len()
    }
}

impl<'a> Iterator for Iter<'a> {
    type Item = &'a [u8];

    #[inline(always)]
    fn next(&mut self) -> Option<&'a [u8]> {
        let len = usize::from(*self.0.first()?);
        if len <= SHORT_LEN_MAX {
            return self.0.split_off(..len + 2)?.get(1..len + 1);
        }
        let element;
        (element, self.0) = split_first(self.0)?;
        Some(element)
    }
}

impl DoubleEndedIterator for Iter<'_> {
    #[inline(always)]
    fn next_back(&mut self) -> Option<Self::Item> {
        let front = usize::from(*self.0.last()?);
        if front <= SHORT_LEN_MAX + 1 {
            let at = self.0.len().checked_sub(front + 1)?;
            return self.0.split_off(at..)?.get(1..front);
        }
        let element;
        (element, self.0) = split_last(self.0)?;
        Some(element)
    }
}

#[cfg(test)]
mod tests {
    use super::{PackedList, framed_len};
    use proptest::prelude::*;

    #[derive(Debug, Clone)]
    enum Op {
        Insert(usize, Vec<u8>),
        Replace(usize, Vec<u8>),
        Remove(usize, usize),
        Split(usize),
    }

    fn element() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![
            4 => prop::collection::vec(any::<u8>(), 0..20),
            1 => prop::collection::vec(any::<u8>(), 120..140),
            1 => (16_370usize..16_400).prop_map(|len| vec![7; len]),
        ]
    }

    fn op() -> impl Strategy<Value = Op> {
        prop_oneof![
            3 => (prop_oneof![Just(0), Just(usize::MAX), any::<usize>()], element()).prop_map(|(i, e)| Op::Insert(i, e)),
            1 => (any::<usize>(), element()).prop_map(|(i, e)| Op::Replace(i, e)),
            1 => (any::<usize>(), 1usize..4).prop_map(|(i, n)| Op::Remove(i, n)),
            1 => any::<usize>().prop_map(Op::Split),
        ]
    }

    fn apply(list: &mut PackedList, model: &mut Vec<Vec<u8>>, op: Op) {
        match op {
            Op::Insert(i, e) => {
                let i = if i == usize::MAX {
                    model.len()
                } else {
                    i % (model.len() + 1)
                };
                let at = list.seek(i).unwrap_or(list.byte_len());
                list.insert(at, &e);
                model.insert(i, e);
            }
            Op::Replace(i, e) if !model.is_empty() => {
                let i = i % model.len();
                list.replace(list.seek(i).unwrap(), &e);
                model[i] = e;
            }
            Op::Remove(i, n) if !model.is_empty() => {
                let i = i % model.len();
                list.remove(list.seek(i).unwrap(), n);
                model.drain(i..(i + n).min(model.len()));
            }
            Op::Split(i) if !model.is_empty() => {
                let i = i % model.len();
                let at = list.seek(i).unwrap();
                let tail = list.split_off(at, i);
                let tail_model = model.split_off(i);
                assert!(tail.iter().eq(tail_model.iter().map(Vec::as_slice)));
                assert_eq!(tail.len(), tail_model.len());
            }
            _ => {}
        }
    }

    proptest! {
        #[test]
        fn behaves_like_a_vector_of_strings(ops in prop::collection::vec(op(), 1..80)) {
            let mut list = PackedList::new();
            let mut model = Vec::new();
            for op in ops {
                apply(&mut list, &mut model, op);
                prop_assert_eq!(list.len(), model.len());
                prop_assert!(list.iter().eq(model.iter().map(Vec::as_slice)));
                prop_assert!(list.iter().rev().eq(model.iter().rev().map(Vec::as_slice)));
                prop_assert_eq!(list.byte_len(), model.iter().map(|e| framed_len(e.len())).sum::<usize>());
            }
        }
    }
}
