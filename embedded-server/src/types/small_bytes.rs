//! A byte string that stores short content inline. As the entry of a [`Table`](super::hash_table::Table), it then needs no
//! allocation and causes no extra cache miss.

use super::hash_table::Keyed;
use eviction::alloc_size::heap_bytes;
use std::fmt;
use std::ops::Deref;

/// Maximum length of inline content in bytes. The other two of the 24 bytes hold the enum tag and the length.
const INLINE: usize = 22;

/// An owned byte string of 24 bytes. Content of up to 22 bytes is stored inline, longer content on the heap.
#[derive(Clone)]
pub struct SmallBytes(Repr);

#[derive(Clone)]
enum Repr {
    Inline { len: u8, bytes: [u8; INLINE] },
    Heap(Box<[u8]>),
}

impl SmallBytes {
    /// Creates a byte string from the concatenated `parts`.
    #[inline]
    pub fn concat(parts: &[&[u8]]) -> Self {
        let len = parts.iter().map(|part| part.len()).sum::<usize>();
        if len > INLINE {
            return SmallBytes(Repr::Heap(parts.concat().into_boxed_slice()));
        }
        let mut bytes = [0; INLINE];
        let mut at = 0;
        for part in parts {
            bytes[at..at + part.len()].copy_from_slice(part);
            at += part.len();
        }
        SmallBytes(Repr::Inline {
            len: len as u8,
            bytes,
        })
    }

    /// Returns the content of the string.
    #[inline]
    pub fn as_slice(&self) -> &[u8] {
        match &self.0 {
            Repr::Inline { len, bytes } => &bytes[..usize::from(*len).min(INLINE)],
            Repr::Heap(bytes) => bytes,
        }
    }

    /// Returns the content of the string as a mutable slice. The length cannot change.
    #[inline]
    pub fn as_mut_slice(&mut self) -> &mut [u8] {
        match &mut self.0 {
            Repr::Inline { len, bytes } => &mut bytes[..usize::from(*len).min(INLINE)],
            Repr::Heap(bytes) => bytes,
        }
    }

    /// Returns the heap memory of the string in bytes, which is 0 for inline content.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        match &self.0 {
            Repr::Inline { .. } => 0,
            Repr::Heap(bytes) => heap_bytes(bytes.len()),
        }
    }
}

impl Keyed for SmallBytes {
    #[inline]
    fn key(&self) -> &[u8] {
        self
    }

    #[inline]
    fn memory_bytes(&self) -> usize {
        SmallBytes::memory_bytes(self)
    }
}

impl From<&[u8]> for SmallBytes {
    #[inline]
    fn from(bytes: &[u8]) -> Self {
        SmallBytes::concat(&[bytes])
    }
}

impl Deref for SmallBytes {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        self.as_slice()
    }
}

impl fmt::Debug for SmallBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.escape_ascii())
    }
}

#[cfg(test)]
mod tests {
    use super::SmallBytes;

    #[test]
    fn has_24_bytes_and_stores_any_length() {
        assert_eq!(size_of::<SmallBytes>(), 24);
        for len in 0..64 {
            let bytes: Vec<u8> = (0..len).collect();
            let small = SmallBytes::from(&bytes[..]);
            assert_eq!(&*small, &bytes[..]);
            assert_eq!(small.memory_bytes() > 0, len > 22);
        }
    }
}
