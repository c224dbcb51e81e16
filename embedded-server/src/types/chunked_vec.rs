//! A vector that stores its elements in chunks. Growing it copies at most one chunk, so no insertion is slow.

use super::size_class::{grow_to, vec_bytes};

/// A vector of `T` in chunks of `CHUNK` elements.
///
/// The last chunk grows by a sixteenth of the whole vector at a time, rounded up to a size class, so that little memory is unused.
#[derive(Debug)]
pub(crate) struct ChunkedVec<T, const CHUNK: usize = 512> {
    chunks: Vec<Vec<T>>,
    len: usize,
    bytes: usize,
}

impl<T, const CHUNK: usize> Default for ChunkedVec<T, CHUNK> {
    fn default() -> Self {
        ChunkedVec {
            chunks: Vec::new(),
            len: 0,
            bytes: 0,
        }
    }
}

impl<T: Clone, const CHUNK: usize> Clone for ChunkedVec<T, CHUNK> {
    /// A copy of a chunk has no unused capacity, so the memory is counted again.
    fn clone(&self) -> Self {
        let chunks = self.chunks.clone();
        ChunkedVec {
            bytes: vec_bytes(&chunks) + chunks.iter().map(vec_bytes).sum::<usize>(),
            len: self.len,
            chunks,
        }
    }
}

impl<T, const CHUNK: usize> ChunkedVec<T, CHUNK> {
    /// Returns the number of elements.
    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns the element at `index`.
    #[inline]
    pub(crate) fn get(&self, index: usize) -> Option<&T> {
        self.chunks.get(index / CHUNK)?.get(index % CHUNK)
    }

    /// Returns a mutable reference to the element at `index`.
    #[inline]
    pub(crate) fn get_mut(&mut self, index: usize) -> Option<&mut T> {
        self.chunks.get_mut(index / CHUNK)?.get_mut(index % CHUNK)
    }

    /// Appends an element at the end of the vector.
    #[inline]
    pub(crate) fn push(&mut self, element: T) {
        if self.len.is_multiple_of(CHUNK) {
            let chunks = self.chunks.len();
            self.bytes += grow_to(&mut self.chunks, chunks + 1);
            self.chunks.push(Vec::new());
        }
        if let Some(last) = self.chunks.last_mut() {
            if last.len() == last.capacity() {
                self.bytes += grow_to(last, CHUNK.min(last.len() + 1 + self.len / 16));
            }
            last.push(element);
            self.len += 1;
        }
    }

    /// Removes and returns the last element. A chunk that becomes empty is freed.
    pub(crate) fn pop(&mut self) -> Option<T> {
        let last = self.chunks.last_mut()?;
        let element = last.pop()?;
        if last.is_empty() {
            self.bytes -= vec_bytes(last);
            self.chunks.pop();
        }
        self.len -= 1;
        Some(element)
    }

    /// Removes and returns the element at `index`. The last element takes its place.
    pub(crate) fn swap_remove(&mut self, index: usize) -> Option<T> {
        if index >= self.len {
            return None;
        }
        let last = self.pop()?;
        Some(match self.get_mut(index) {
            Some(hole) => std::mem::replace(hole, last),
            None => last,
        })
    }

    /// Returns an iterator over the elements, in the order of their indexes.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &T> {
        self.chunks.iter().flatten()
    }

    /// Returns the heap memory of the elements in bytes, without memory that the elements point to.
    #[inline]
    pub(crate) fn memory_bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::ChunkedVec;

    #[test]
    fn behaves_like_a_vector_across_chunks() {
        let mut chunked: ChunkedVec<u32> = ChunkedVec::default();
        let mut model = Vec::new();
        for i in 0..2000u32 {
            chunked.push(i);
            model.push(i);
            if i % 3 == 0 {
                let at = (i as usize * 7) % model.len();
                assert_eq!(chunked.swap_remove(at), Some(model.swap_remove(at)));
            }
        }
        assert!(chunked.iter().eq(model.iter()));
        assert_eq!(chunked.get(model.len()), None);
        assert!(chunked.memory_bytes() < 5 * model.len());
        while let Some(last) = model.pop() {
            assert_eq!(chunked.pop(), Some(last));
        }
        assert_eq!((chunked.pop(), chunked.len()), (None, 0));
        assert_eq!(chunked.memory_bytes(), super::vec_bytes(&chunked.chunks));
    }
}
