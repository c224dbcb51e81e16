//! A list of several nodes, like Redis's quicklist: a deque of packed lists.
//!
//! Insertions at both ends are fast, since the node at each end keeps unused memory on its outer side. To find an index, the list
//! adds up the lengths of the nodes from the nearer end.

use super::{End, NodeLimit, remove_equal};
use crate::types::limits::Limits;
use crate::types::packed_list::{self, PackedList, Position};
use crate::types::size_class::size_class;
use std::collections::{VecDeque, vec_deque};

/// The nodes of a list, none of which is empty.
#[derive(Debug, Clone)]
pub(super) struct Nodes {
    nodes: VecDeque<Node>,
    len: usize,
    /// Heap memory of all nodes of the list in bytes.
    content_bytes: usize,
}

/// A packed list and a copy of its length, so that the search for an index does not read the memory of each node.
#[derive(Debug, Clone)]
pub(super) struct Node {
    packed: PackedList,
    len: u32,
}

/// The elements that an iteration visits in its first node, and the nodes that it visits afterwards.
pub(super) type Start<'a> = (packed_list::Iter<'a>, vec_deque::Iter<'a, Node>);

impl Node {
    /// Returns the elements of the node.
    #[inline]
    pub(super) fn iter(&self) -> packed_list::Iter<'_> {
        self.packed.iter()
    }
}

impl Nodes {
    /// Creates a list whose first node is `packed`, which must not be empty.
    pub(super) fn new(packed: PackedList) -> Self {
        let mut list = Nodes {
            nodes: VecDeque::with_capacity(2),
            len: packed.len(),
            content_bytes: 0,
        };
        list.add_node(0, packed);
        list
    }

    /// Takes the only node if it has at most `bytes` bytes. For a list without nodes, this is an empty one.
    #[inline]
    pub(super) fn take_only_node(&mut self, bytes: usize) -> Option<PackedList> {
        let is_small = self.nodes.len() <= 1 && self.content_bytes <= bytes;
        is_small.then(|| {
            self.nodes
                .pop_front()
                .map(|node| node.packed)
                .unwrap_or_default()
        })
    }

    /// Returns the number of elements.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the heap memory of the list in bytes.
    #[inline]
    pub(super) fn memory_bytes(&self) -> usize {
        size_class(self.nodes.capacity() * size_of::<Node>()) + self.content_bytes
    }

    /// Adds an element at one end of the list.
    #[inline(always)]
    pub(super) fn push(&mut self, end: End, element: &[u8], limits: &Limits) {
        self.len += 1;
        match self.nodes.get_mut(self.outer(end)) {
            Some(node) if NodeLimit::of(limits).allows_in(&node.packed, element.len()) => {
                self.content_bytes -= node.packed.memory_bytes();
                super::push(&mut node.packed, end, element);
                self.content_bytes += node.packed.memory_bytes();
                node.len += 1;
            }
            _ => self.start_node(end, element),
        }
    }

    /// Adds a node with one element at one end of the list. The node that was at this end before releases its unused
    /// memory.
    #[inline(never)]
    fn start_node(&mut self, end: End, element: &[u8]) {
        self.change(self.outer(end), PackedList::shrink);
        let at = if end == End::Left {
            0
        } else {
            self.nodes.len()
        };
        self.add_node(at, single(element));
    }

    /// Returns the node at one end of the list.
    #[inline]
    pub(super) fn outer_node(&self, end: End) -> Option<&PackedList> {
        self.node(self.outer(end))
    }

    /// Removes the element at one end of the list. Returns false if the list is empty.
    #[inline]
    pub(super) fn pop(&mut self, end: End) -> bool {
        let at = self.outer(end);
        let existed = self.change(at, |node| node.pop(end == End::Right));
        self.len -= usize::from(existed);
        self.drop_if_empty(at);
        existed
    }

    /// Returns the node that contains the element at `index`, and the index of the element within it.
    pub(super) fn node_of(&self, index: usize) -> Option<(&PackedList, usize)> {
        let (at, within) = self.locate(index)?;
        Some((self.node(at)?, within))
    }

    /// Replaces the element at `index`. Returns false if there is no such element.
    pub(super) fn set(&mut self, index: usize, element: &[u8], limits: &Limits) -> bool {
        let Some((at, position)) = self.position(index) else {
            return false;
        };
        let fits = self.node(at).is_some_and(|node| {
            NodeLimit::of(limits).allows_instead(node, position, element.len())
        });
        if fits {
            self.change(at, |node| node.replace(position, element));
        } else {
            self.change(at, |node| node.remove(position, 1));
            self.len -= 1;
            self.drop_if_empty(at);
            self.insert(index, element, limits);
        }
        true
    }

    /// Inserts an element before the one at `index`, or at the tail if `index` is the length.
    pub(super) fn insert(&mut self, index: usize, element: &[u8], limits: &Limits) {
        if index == 0 {
            return self.push(End::Left, element, limits);
        }
        let Some((at, position)) = self.position(index) else {
            return self.push(End::Right, element, limits);
        };
        self.len += 1;
        let limit = NodeLimit::of(limits);
        let fits = |at: usize| self.fits(at, element, limit);
        if fits(at) {
            self.change(at, |node| node.insert(position, element));
        } else if position == 0 && at > 0 && fits(at - 1) {
            self.change(at - 1, |node| node.push_back(element));
        } else {
            self.insert_splitting(at, position, element, limit);
        }
    }

    /// Keeps `count` elements from index `start` on, which must exist, and removes all others.
    pub(super) fn trim(&mut self, start: usize, count: usize) {
        self.drop_right(self.len - start - count);
        self.drop_left(start);
    }

    /// Removes up to `most` elements that equal `element`, starting at one end. Returns how many were removed.
    pub(super) fn remove_equal(
        &mut self,
        element: &[u8],
        from: End,
        most: usize,
        limits: &Limits,
    ) -> usize {
        let mut removed = 0;
        let mut step = 0;
        while step < self.nodes.len() && removed < most {
            let at = match from {
                End::Left => step,
                End::Right => self.nodes.len() - 1 - step,
            };
            let gone = self.change(at, |node| remove_equal(node, element, from, most - removed));
            removed += gone;
            if !self.drop_if_empty(at) {
                step += 1;
            }
        }
        self.len -= removed;
        if removed > 0 {
            self.merge_small(limits);
        }
        removed
    }

    /// Returns all nodes from head to tail.
    pub(super) fn iter(&self) -> vec_deque::Iter<'_, Node> {
        self.nodes.iter()
    }

    /// Returns the start of an iteration from index `start` towards the tail.
    pub(super) fn start_forwards(&self, start: usize) -> Option<Start<'_>> {
        let (at, position) = self.position(start)?;
        Some((
            self.node(at)?.iter_from(position),
            self.nodes.range(at + 1..),
        ))
    }

    /// Returns the start of an iteration from index `start` towards the head.
    pub(super) fn start_backwards(&self, start: usize) -> Option<Start<'_>> {
        let (at, position) = self.position(start)?;
        Some((
            self.node(at)?.iter_through(position),
            self.nodes.range(..at),
        ))
    }

    #[inline]
    fn node(&self, at: usize) -> Option<&PackedList> {
        self.nodes.get(at).map(|node| &node.packed)
    }

    /// Returns the index of the node at one end of the list.
    #[inline]
    fn outer(&self, end: End) -> usize {
        match end {
            End::Left => 0,
            End::Right => self.nodes.len().wrapping_sub(1),
        }
    }

    /// Returns whether there is a node at index `at`, and whether `element` fits into it.
    #[inline]
    fn fits(&self, at: usize, element: &[u8], limit: NodeLimit) -> bool {
        self.node(at)
            .is_some_and(|node| limit.allows_in(node, element.len()))
    }

    /// Inserts a node at index `at`. The caller counts its elements.
    fn add_node(&mut self, at: usize, packed: PackedList) {
        self.content_bytes += packed.memory_bytes();
        let len = packed.len() as u32;
        self.nodes.insert(at, Node { packed, len });
    }

    /// Inserts an element into a full node by splitting the node at `position`.
    fn insert_splitting(
        &mut self,
        at: usize,
        position: Position,
        element: &[u8],
        limit: NodeLimit,
    ) {
        let tail = self.change(at, |node| {
            node.split_off(position, node.iter_until(position).count())
        });
        self.add_node(at + 1, tail);
        if self.fits(at, element, limit) {
            self.change(at, |head| head.push_back(element));
        } else if self.fits(at + 1, element, limit) {
            self.change(at + 1, |tail| tail.push_front(element));
        } else {
            self.add_node(at + 1, single(element));
        }
        self.drop_if_empty(at);
    }

    /// Returns the index of the node that contains the list element at `index`, and the index of the element within
    /// this node.
    fn locate(&self, index: usize) -> Option<(usize, usize)> {
        if index >= self.len {
            return None;
        }
        if index < self.len / 2 {
            let mut within = index;
            for (at, node) in self.nodes.iter().enumerate() {
                match within.checked_sub(node.len as usize) {
                    Some(rest) => within = rest,
                    None => return Some((at, within)),
                }
            }
            return None;
        }
        let mut behind = self.len - index;
        for (at, node) in self.nodes.iter().enumerate().rev() {
            match (node.len as usize).checked_sub(behind) {
                Some(within) => return Some((at, within)),
                None => behind -= node.len as usize,
            }
        }
        None
    }

    /// Returns the index of the node that contains the list element at `index`, and the byte offset of the element in
    /// this node.
    fn position(&self, index: usize) -> Option<(usize, Position)> {
        let (at, within) = self.locate(index)?;
        Some((at, self.node(at)?.seek(within)?))
    }

    /// Calls `change` with the node at index `at` and updates `content_bytes`, the heap memory of all nodes.
    #[inline]
    fn change<R: Default>(&mut self, at: usize, change: impl FnOnce(&mut PackedList) -> R) -> R {
        let Some(node) = self.nodes.get_mut(at) else {
            return R::default();
        };
        let before = node.packed.memory_bytes();
        let result = change(&mut node.packed);
        node.len = node.packed.len() as u32;
        self.content_bytes = self.content_bytes + node.packed.memory_bytes() - before;
        result
    }

    /// Removes the list node at index `at` if it has no elements. Returns whether it was removed.
    #[inline]
    fn drop_if_empty(&mut self, at: usize) -> bool {
        if self.nodes.get(at).is_none_or(|node| node.len > 0) {
            return false;
        }
        if let Some(node) = self.nodes.remove(at) {
            self.content_bytes -= node.packed.memory_bytes();
        }
        if self.nodes.capacity() > 4 * self.nodes.len() + 8 {
            self.nodes.shrink_to(2 * self.nodes.len());
        }
        true
    }

    /// Removes the first `n` elements of the list.
    fn drop_left(&mut self, mut n: usize) {
        self.len -= n;
        while n > 0 {
            let Some(node) = self.node(0) else {
                return;
            };
            let here = n.min(node.len());
            self.change(0, |node| node.remove(0, here));
            self.drop_if_empty(0);
            n -= here;
        }
    }

    /// Removes the last `n` elements of the list.
    fn drop_right(&mut self, mut n: usize) {
        self.len -= n;
        while n > 0 {
            let at = self.nodes.len().wrapping_sub(1);
            let Some(node) = self.node(at) else {
                return;
            };
            let here = n.min(node.len());
            let position = node.seek(node.len() - here).unwrap_or(0);
            self.change(at, |node| node.remove(position, here));
            self.drop_if_empty(at);
            n -= here;
        }
    }

    /// Merges neighbouring nodes whose elements fit into one node.
    fn merge_small(&mut self, limits: &Limits) {
        let limit = NodeLimit::of(limits);
        let mut at = 0;
        while at + 1 < self.nodes.len() {
            let (left, right) = (&self.nodes[at].packed, &self.nodes[at + 1].packed);
            if limit.allows(left.len() + right.len(), left.byte_len() + right.byte_len()) {
                self.merge_with_next(at);
            } else {
                at += 1;
            }
        }
    }

    /// Moves the elements of the node at index `at + 1` to the end of the node at `at`.
    fn merge_with_next(&mut self, at: usize) {
        let Some(next) = self.nodes.remove(at + 1) else {
            return;
        };
        self.content_bytes -= next.packed.memory_bytes();
        self.change(at, |node| {
            next.iter().for_each(|element| node.push_back(element))
        });
    }
}

/// Creates a list node with one element.
fn single(element: &[u8]) -> PackedList {
    let mut node = PackedList::new();
    node.push_back(element);
    node
}

#[cfg(test)]
impl Nodes {
    /// Checks the numbers that the list stores about its nodes, and that none has more than `len_max` elements.
    pub(super) fn check(&self, len_max: usize) {
        let bytes = self.nodes.iter().map(|node| node.packed.memory_bytes());
        assert_eq!(self.content_bytes, bytes.sum());
        for node in &self.nodes {
            assert_eq!(node.len as usize, node.packed.len());
            assert!((1..=len_max).contains(&node.packed.len()));
        }
    }
}
