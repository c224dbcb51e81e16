//! The memory of the list nodes of a server, which are numbered from 0.

use std::ops::Range;

use crate::alloc_size::heap_bytes;

/// Stands for "no node" in the links of the lists.
pub(crate) const NONE: u32 = u32::MAX;

/// A node of a list of keys.
///
/// A node with a value of up to 5 bytes takes 24 bytes. The fields of [`KeyRef`](crate::KeyRef) are stored one by one, since a
/// `KeyRef` is padded to 16 bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Node<T> {
    pub(crate) id: u64,
    /// The number of the next older node in the list. An unused node stores the number of the next unused node here.
    pub(crate) older: u32,
    pub(crate) newer: u32,
    pub(crate) database: u16,
    pub(crate) value: T,
}

impl<T: Default> Default for Node<T> {
    fn default() -> Self {
        Self {
            id: 0,
            older: NONE,
            newer: NONE,
            database: 0,
            value: T::default(),
        }
    }
}

/// Number of list nodes in a block, which is one allocation.
const BLOCK_NODES: usize = 128;

/// Nodes in small blocks. The blocks never move, so that a server does not stop for copying nodes and needs little unused memory.
#[derive(Debug, Default)]
pub(crate) struct Nodes<T>(Vec<Box<[Node<T>; BLOCK_NODES]>>);

impl<T: Copy + Default> Nodes<T> {
    #[inline]
    pub(crate) fn node(&self, number: u32) -> &Node<T> {
        &self.0[number as usize / BLOCK_NODES][number as usize % BLOCK_NODES]
    }

    #[inline]
    pub(crate) fn node_mut(&mut self, number: u32) -> &mut Node<T> {
        &mut self.0[number as usize / BLOCK_NODES][number as usize % BLOCK_NODES]
    }

    /// Adds unused nodes and returns their numbers.
    pub(crate) fn grow(&mut self) -> Range<u32> {
        let len = self.0.len();
        if len == self.0.capacity() {
            self.0.reserve_exact(headroom(len));
        }
        self.0.push(Box::new([Node::default(); BLOCK_NODES]));
        (len * BLOCK_NODES) as u32..(self.0.len() * BLOCK_NODES) as u32
    }

    /// Returns the heap memory of the nodes in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.0.len() * Self::BLOCK_BYTES + heap_bytes(self.0.capacity() * POINTER_BYTES)
    }
}

impl<T> Nodes<T> {
    const BLOCK_BYTES: usize = heap_bytes(BLOCK_NODES * size_of::<Node<T>>());
}

const POINTER_BYTES: usize = size_of::<usize>();

/// Returns the number of further blocks for which pointers are reserved when there are `blocks` blocks and no room for another
/// pointer.
fn headroom(blocks: usize) -> usize {
    (blocks / 8).max(8)
}
