//! The memory of a compact encoding: the encoded elements and their number in one allocation.
//!
//! ```text
//! start | end | count | unused | content, from start to end | unused
//! ```
//!
//! The three numbers have 2 bytes each, or 8 in an allocation of more than 64 KiB. Unused memory may be at both ends, so that
//! insertions at the front are as fast as those at the back. A change in the middle moves the shorter side.

use super::size_class::size_class;
use super::thin::ThinBytes;

const NARROW_HEADER: usize = 6;
const WIDE_HEADER: usize = 24;
/// The largest allocation with a narrow header.
const NARROW_BYTES_MAX: usize = 1 << 16;

/// The bytes of an allocation of up to 64 KiB that are not content: its size and the header.
pub(super) const OVERHEAD_BYTES: usize = 1 + NARROW_HEADER;

/// An allocation of up to this size is not replaced by a smaller one.
const KEPT_BYTES_MAX: usize = 64;

/// Bytes that can be inserted and removed anywhere, and the number of elements that they encode.
#[derive(Debug, Clone, Default)]
pub(super) struct Buffer(ThinBytes);

#[derive(Clone, Copy, Default)]
struct Header {
    start: usize,
    end: usize,
    count: usize,
}

/// Returns the length of the header in `len` bytes of memory.
#[inline(always)]
fn header_len(len: usize) -> usize {
    if len < NARROW_BYTES_MAX {
        NARROW_HEADER
    } else {
        WIDE_HEADER
    }
}

impl Header {
    #[inline(always)]
    fn read(allocation: &ThinBytes) -> Header {
        match Header::read_narrow(allocation) {
            Some(header) => header,
            None if allocation.as_ptr().is_null() => Header::default(),
            None => Header::read_wide(allocation),
        }
    }

    #[cold]
    #[inline(never)]
    fn read_wide(allocation: &ThinBytes) -> Header {
        let numbers = allocation.as_slice().as_chunks().0.first_chunk();
        let [start, end, count] = numbers.map_or([0; 3], |all| all.map(usize::from_ne_bytes));
        Header { start, end, count }
    }

    /// Returns `None` if the header is wide, or if nothing is allocated.
    #[inline(always)]
    fn read_narrow(allocation: &ThinBytes) -> Option<Header> {
        let bytes = allocation.start_if_at_most(NARROW_BYTES_MAX)?;
        let number = |at: usize| u16::from_ne_bytes([bytes[at], bytes[at + 1]]).into();
        Some(Header {
            start: number(0),
            end: number(2),
            count: number(4),
        })
    }

    #[inline(always)]
    fn write(self, memory: &mut [u8]) {
        if header_len(memory.len()) == NARROW_HEADER {
            self.write_narrow(memory);
        } else if let Some(place) = memory.as_chunks_mut().0.first_chunk_mut() {
            *place = [self.start, self.end, self.count].map(usize::to_ne_bytes);
        }
    }

    #[inline(always)]
    fn write_narrow(self, memory: &mut [u8]) {
        if let [start, end, count, ..] = memory.as_chunks_mut().0 {
            *start = (self.start as u16).to_ne_bytes();
            *end = (self.end as u16).to_ne_bytes();
            *count = (self.count as u16).to_ne_bytes();
        }
    }
}

/// Returns whether content of `len` bytes should move out of `size` bytes of memory: it needs less than half of them.
#[inline(always)]
fn is_sparse(len: usize, size: usize) -> bool {
    header_len(size) + len < size / 2 && size > KEPT_BYTES_MAX
}

/// Moves `len` bytes within `memory`.
#[inline(always)]
fn shift(memory: &mut [u8], from: usize, len: usize, to: usize) {
    if len > 0 && from != to {
        memory.copy_within(from..from + len, to);
    }
}

/// Writes `parts` to the start of `out`, one after the other.
#[inline(always)]
pub(super) fn write_parts(mut out: &mut [u8], parts: &[&[u8]]) {
    for part in parts {
        let (place, rest) = out.split_at_mut(part.len());
        place.copy_from_slice(part);
        out = rest;
    }
}

/// Returns the length of all `parts` together.
#[inline(always)]
pub(super) fn len_of_parts(parts: &[&[u8]]) -> usize {
    parts.iter().map(|part| part.len()).sum()
}

/// Returns whether two byte strings are equal. The last bytes, in which names usually differ, are compared first and without a call.
#[inline(always)]
pub(super) fn are_equal(a: &[u8], b: &[u8]) -> bool {
    a.len() == b.len() && a.last() == b.last() && a == b
}

impl Buffer {
    /// Returns the content and the number of elements.
    #[inline(always)]
    pub(super) fn read(&self) -> (&[u8], usize) {
        let Header { start, end, count } = Header::read(&self.0);
        (self.0.as_slice().get(start..end).unwrap_or_default(), count)
    }

    /// Returns the content.
    #[inline(always)]
    pub(super) fn bytes(&self) -> &[u8] {
        self.read().0
    }

    /// Returns the content for changing it in place.
    #[inline(always)]
    pub(super) fn bytes_mut(&mut self) -> &mut [u8] {
        let Header { start, end, .. } = Header::read(&self.0);
        self.0
            .as_mut_slice()
            .get_mut(start..end)
            .unwrap_or_default()
    }

    /// Returns the number of elements.
    #[inline(always)]
    pub(super) fn count(&self) -> usize {
        Header::read(&self.0).count
    }

    /// Returns the length of the content in bytes.
    #[inline(always)]
    pub(super) fn byte_len(&self) -> usize {
        let Header { start, end, .. } = Header::read(&self.0);
        end - start
    }

    /// Returns the heap memory in bytes.
    #[inline(always)]
    pub(super) fn memory_bytes(&self) -> usize {
        self.0.memory_bytes()
    }

    /// Inserts an element of `new` bytes at offset `at` of the content. Returns these bytes, which the caller must fill.
    ///
    /// This does what [`Buffer::splice`] does, and is faster in the most common cases.
    #[inline(always)]
    pub(super) fn insert(&mut self, at: usize, new: usize) -> &mut [u8] {
        let Some(Header { start, end, count }) = Header::read_narrow(&self.0) else {
            return self.splice(at, 0, new, self.count() + 1);
        };
        let (front_fits, count) = (start >= NARROW_HEADER + new, count + 1);
        let (tail, back_fits) = (end - start - at, end + new < self.memory_bytes());
        if front_fits && tail > 0 && (at < tail || !back_fits) {
            let (memory, start) = (self.0.as_mut_slice(), start - new);
            Header { start, end, count }.write_narrow(memory);
            shift(memory, start + new, at, start);
            &mut memory[start + at..start + at + new]
        } else if back_fits && (at > 0 || tail == 0) {
            let (memory, end) = (self.0.as_mut_slice(), end + new);
            Header { start, end, count }.write_narrow(memory);
            shift(memory, start + at, tail, start + at + new);
            &mut memory[start + at..start + at + new]
        } else {
            self.splice(at, 0, new, count)
        }
    }

    /// Removes `elements` elements, which have `old` bytes, from offset `at` of the content on.
    ///
    /// This does what [`Buffer::splice`] does, and is faster in the most common cases.
    #[inline(always)]
    pub(super) fn remove(&mut self, at: usize, old: usize, elements: usize) {
        let header = Header::read_narrow(&self.0);
        let memory = self.0.as_mut_slice();
        let stays = |header: &Header| !is_sparse(header.end - header.start - old, memory.len());
        let Some(Header {
            mut start,
            mut end,
            count,
        }) = header.filter(stays)
        else {
            self.splice(at, old, 0, self.count() - elements);
            return;
        };
        let (tail, count) = (end - start - at - old, count - elements);
        if at < tail {
            shift(memory, start, at, start + old);
            start += old;
        } else {
            shift(memory, end - tail, tail, start + at);
            end -= old;
        }
        Header { start, end, count }.write_narrow(memory);
    }

    /// Replaces `old` bytes from offset `at` of the content by `new` bytes, and sets the number of elements, which must not exceed
    /// the number of bytes. Returns the new bytes, which the caller must fill.
    ///
    /// The content moves to a smaller allocation when it needs less than half of its memory.
    #[inline(never)]
    pub(super) fn splice(&mut self, at: usize, old: usize, new: usize, count: usize) -> &mut [u8] {
        let Header { start, end, .. } = Header::read(&self.0);
        let memory = self.0.as_mut_slice();
        let (size, first) = (memory.len(), header_len(memory.len()));
        let tail = end - start - at - old;
        let len = at + new + tail;
        if first + len > size || (new < old && is_sparse(len, size)) {
            return self.reallocate(at, new, tail, count);
        }
        // An insertion at an end without room brings all unused memory to that end, where the next insertions are likely too.
        let (front_fits, back_fits) = (first + len <= end, start + len <= size);
        let new_start = if front_fits && (at < tail || (!back_fits && tail > 0)) {
            end - len
        } else if back_fits && (at >= tail || at > 0) {
            start
        } else if at < tail {
            size - len
        } else {
            first
        };
        if new_start <= start {
            shift(memory, start, at, new_start);
            shift(memory, end - tail, tail, new_start + at + new);
        } else {
            shift(memory, end - tail, tail, new_start + at + new);
            shift(memory, start, at, new_start);
        }
        let (start, end) = (new_start, new_start + len);
        Header { start, end, count }.write(memory);
        &mut self.0.as_mut_slice()[start + at..end - tail]
    }

    /// Moves the content to the smallest size class that holds it.
    pub(super) fn shrink(&mut self) {
        let (bytes, count) = self.read();
        let needed = 1 + header_len(NARROW_HEADER + bytes.len()) + bytes.len();
        if size_class(needed) < self.memory_bytes() {
            self.reallocate(bytes.len(), 0, 0, count);
        }
    }

    /// Moves the first `head` and the last `tail` bytes to the smallest size class that holds them with `new` bytes in between, and
    /// returns those. The unused memory is on the shorter side.
    #[inline(never)]
    fn reallocate(&mut self, head: usize, new: usize, tail: usize, count: usize) -> &mut [u8] {
        let len = head + new + tail;
        if len == 0 {
            *self = Buffer::default();
            return &mut [];
        }
        let mut allocation = ThinBytes::zeroed(header_len(NARROW_HEADER + len) + len);
        let (old, memory) = (self.bytes(), allocation.as_mut_slice());
        let start = if head < tail {
            memory.len() - len
        } else {
            header_len(memory.len())
        };
        let end = start + len;
        Header { start, end, count }.write(memory);
        if head > 0 {
            memory[start..start + head].copy_from_slice(&old[..head]);
        }
        if tail > 0 {
            memory[end - tail..end].copy_from_slice(&old[old.len() - tail..]);
        }
        self.0 = allocation;
        &mut self.0.as_mut_slice()[start + head..end - tail]
    }
}

#[cfg(test)]
mod tests {
    use super::{Buffer, KEPT_BYTES_MAX, WIDE_HEADER};
    use proptest::prelude::*;

    fn length() -> impl Strategy<Value = usize> {
        prop_oneof![8 => Just(0), 16 => 0usize..30, 4 => 0usize..400, 1 => 65_400usize..65_600]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(128))]
        #[test]
        fn behaves_like_a_vector_of_bytes(
            ops in prop::collection::vec((prop_oneof![Just(0), Just(usize::MAX), 0usize..500], length(), length()), 1..80)
        ) {
            let (mut buffer, mut model, mut count) = (Buffer::default(), Vec::new(), 0usize);
            let pattern: Vec<u8> = (0..=250).collect::<Vec<u8>>().repeat(300);
            for (number, (at, old, new)) in ops.into_iter().enumerate() {
                let at = at.min(model.len());
                let (old, new) = (old.min(model.len() - at), &pattern[number..number + new]);
                model = [&model[..at], new, &model[at + old..]].concat();
                match (old, new.len()) {
                    (0, 1..) => {
                        buffer.insert(at, new.len()).copy_from_slice(new);
                        count += 1;
                    }
                    (1.., 0) => {
                        let removed = count.min(old);
                        buffer.remove(at, old, removed);
                        count -= removed;
                    }
                    _ => {
                        count = model.len() / 2;
                        buffer.splice(at, old, new.len(), count).copy_from_slice(new);
                    }
                }
                if number % 7 == 0 {
                    buffer.shrink();
                }
                prop_assert!(buffer.read() == (&model[..], count));
                prop_assert!(buffer.memory_bytes() <= KEPT_BYTES_MAX.max(2 * (model.len() + WIDE_HEADER + 1)));
            }
        }
    }

    #[test]
    fn the_header_is_wide_from_64_kib_on() {
        for (len, memory) in [(65_529, 65_536), (65_530, 81_920)] {
            let mut buffer = Buffer::default();
            buffer.splice(0, 0, len, len).fill(1);
            assert_eq!(buffer.read(), (&vec![1; len][..], len));
            assert_eq!(buffer.memory_bytes(), memory);
        }
    }
}
