//! Lists. A short list is one packed list, called a node. A longer one is a deque of nodes.

mod nodes;

use super::buffer::{OVERHEAD_BYTES, are_equal};
use super::limits::Limits;
use super::packed_list::{PackedList, Position, framed_len};
use super::thin::ThinBox;
use nodes::{Node, Nodes};

/// Maximum size in bytes of a node whose number of elements is limited by a positive `list-max-listpack-size`.
const COUNTED_NODE_BYTES: usize = 8 * 1024;

/// A deque with one node of up to this size is replaced by the node. A list near the limit of a node does not change back and forth.
const ONLY_NODE_BYTES: usize = 2048;

/// One of the two ends of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// The head of the list, as in LPUSH and LPOP.
    Left,
    /// The tail of the list, as in RPUSH and RPOP.
    Right,
}

/// A list of byte strings.
#[derive(Debug, Clone)]
pub struct List(Repr);

#[derive(Debug, Clone)]
enum Repr {
    One(PackedList),
    Many(ThinBox<Nodes>),
}

/// The maximum size of a list node, as a number of elements and as a number of bytes.
#[derive(Debug, Clone, Copy)]
struct NodeLimit {
    elements: usize,
    bytes: usize,
}

impl NodeLimit {
    /// Returns the limit that `list-max-listpack-size` sets. A positive number is a number of elements, and -1 to -5 stand for 4
    /// to 64 KiB.
    #[inline]
    fn of(limits: &Limits) -> Self {
        match limits.list_max_listpack_size {
            count @ 0.. => NodeLimit {
                elements: count.max(1) as usize,
                bytes: COUNTED_NODE_BYTES,
            },
            size => NodeLimit {
                elements: usize::MAX,
                bytes: 4096 << (size.max(-5) + 1).unsigned_abs(),
            },
        }
    }

    /// Returns whether a list node may have this many elements and bytes. A node may always have one element, whatever
    /// its size. The limit includes the header of the node, so that a full node fills a size class.
    #[inline]
    fn allows(self, elements: usize, bytes: usize) -> bool {
        elements <= 1 || (elements <= self.elements && OVERHEAD_BYTES + bytes <= self.bytes)
    }

    /// Returns whether one more element of `len` bytes fits into the list node.
    #[inline(always)]
    fn allows_in(self, node: &PackedList, len: usize) -> bool {
        self.allows(node.len() + 1, node.byte_len() + framed_len(len))
    }

    /// Returns whether an element of `len` bytes fits into the list node instead of the one at `position`.
    fn allows_instead(self, node: &PackedList, position: Position, len: usize) -> bool {
        let others = node.byte_len() - framed_len(node.get(position).len());
        self.allows(node.len(), others + framed_len(len))
    }
}

impl Default for List {
    fn default() -> Self {
        List(Repr::One(PackedList::new()))
    }
}

impl List {
    /// Creates an empty list.
    pub fn new() -> Self {
        List::default()
    }

    /// Returns the number of elements.
    #[inline(always)]
    pub fn len(&self) -> usize {
        match &self.0 {
            Repr::One(node) => node.len(),
            Repr::Many(nodes) => nodes.len(),
        }
    }

    /// Returns whether the list is empty.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the heap memory of the list in bytes.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        match &self.0 {
            Repr::One(node) => node.memory_bytes(),
            Repr::Many(nodes) => ThinBox::<Nodes>::BYTES + nodes.memory_bytes(),
        }
    }

    /// Returns the name of the list's encoding, as `OBJECT ENCODING` replies it. Redis 7.0 uses `quicklist` for all
    /// lists.
    pub fn encoding(&self) -> &'static str {
        "quicklist"
    }

    /// Adds an element at one end of the list.
    #[inline]
    pub fn push(&mut self, end: End, element: &[u8], limits: &Limits) {
        if let Repr::One(node) = &mut self.0 {
            if NodeLimit::of(limits).allows_in(node, element.len()) {
                return push(node, end, element);
            }
            self.0 = Repr::many(node);
        }
        if let Repr::Many(nodes) = &mut self.0 {
            nodes.push(end, element, limits);
        }
    }

    /// Returns the element at one end of the list, or `None` if the list is empty.
    #[inline]
    pub fn peek(&self, end: End) -> Option<&[u8]> {
        let node = match &self.0 {
            Repr::One(node) => node,
            Repr::Many(nodes) => nodes.outer_node(end)?,
        };
        match end {
            End::Left => node.iter().next(),
            End::Right => node.iter().next_back(),
        }
    }

    /// Removes the element at one end of the list. Returns false if the list is empty. To get the element, call
    /// [`List::peek`] first.
    #[inline]
    pub fn pop(&mut self, end: End) -> bool {
        let existed = match &mut self.0 {
            Repr::One(node) => return node.pop(end == End::Right),
            Repr::Many(nodes) => nodes.pop(end),
        };
        self.shrink();
        existed
    }

    /// Returns the element at `index`, counted from 0 at the head.
    pub fn get(&self, index: usize) -> Option<&[u8]> {
        let (node, within) = match &self.0 {
            Repr::One(node) => (node, index),
            Repr::Many(nodes) => nodes.node_of(index)?,
        };
        node.iter_from(node.seek(within)?).next()
    }

    /// Replaces the element at `index`. Returns false if there is no such element.
    pub fn set(&mut self, index: usize, element: &[u8], limits: &Limits) -> bool {
        if let Repr::One(node) = &mut self.0 {
            let Some(position) = node.seek(index) else {
                return false;
            };
            if NodeLimit::of(limits).allows_instead(node, position, element.len()) {
                node.replace(position, element);
                return true;
            }
            self.0 = Repr::many(node);
        }
        match &mut self.0 {
            Repr::One(_) => false,
            Repr::Many(nodes) => nodes.set(index, element, limits),
        }
    }

    /// Inserts an element before the one at `index`, or at the tail if `index` is the length.
    pub fn insert(&mut self, index: usize, element: &[u8], limits: &Limits) {
        if let Repr::One(node) = &mut self.0 {
            if NodeLimit::of(limits).allows_in(node, element.len()) {
                return node.insert(node.seek(index).unwrap_or(node.byte_len()), element);
            }
            self.0 = Repr::many(node);
        }
        if let Repr::Many(nodes) = &mut self.0 {
            nodes.insert(index, element, limits);
        }
    }

    /// Keeps `count` elements from index `start` on and removes all others.
    pub fn trim(&mut self, start: usize, count: usize) {
        let start = start.min(self.len());
        let count = count.min(self.len() - start);
        match &mut self.0 {
            Repr::One(node) => {
                if let Some(position) = node.seek(start + count) {
                    node.remove(position, usize::MAX);
                }
                if start > 0 {
                    node.remove(0, start);
                }
            }
            Repr::Many(nodes) => nodes.trim(start, count),
        }
        self.shrink();
    }

    /// Removes up to `most` elements that equal `element`, starting at one end. Returns how many were removed.
    pub(crate) fn remove_equal(
        &mut self,
        element: &[u8],
        from: End,
        most: usize,
        limits: &Limits,
    ) -> usize {
        let removed = match &mut self.0 {
            Repr::One(node) => remove_equal(node, element, from, most),
            Repr::Many(nodes) => nodes.remove_equal(element, from, most, limits),
        };
        self.shrink();
        removed
    }

    /// Returns the elements from head to tail.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &[u8]> {
        let (first, others) = match &self.0 {
            Repr::One(node) => (node.iter(), Default::default()),
            Repr::Many(nodes) => (Default::default(), nodes.iter()),
        };
        first.chain(others.flat_map(Node::iter))
    }

    /// Returns the elements from index `start` towards the tail.
    pub(crate) fn iter_from(&self, start: usize) -> impl Iterator<Item = &[u8]> {
        let found = match &self.0 {
            Repr::One(node) => node
                .seek(start)
                .map(|at| (node.iter_from(at), Default::default())),
            Repr::Many(nodes) => nodes.start_forwards(start),
        };
        let (first, others) = found.unwrap_or_default();
        first.chain(others.flat_map(Node::iter))
    }

    /// Returns the elements from index `start` towards the head.
    pub(crate) fn iter_back_from(&self, start: usize) -> impl Iterator<Item = &[u8]> {
        let found = match &self.0 {
            Repr::One(node) => node
                .seek(start)
                .map(|at| (node.iter_through(at), Default::default())),
            Repr::Many(nodes) => nodes.start_backwards(start),
        };
        let (first, others) = found.unwrap_or_default();
        first.rev().chain(others.flat_map(Node::iter).rev())
    }

    /// Replaces the deque by its only node if that is small.
    #[inline]
    fn shrink(&mut self) {
        if let Repr::Many(nodes) = &mut self.0
            && let Some(node) = nodes.take_only_node(ONLY_NODE_BYTES)
        {
            self.0 = Repr::One(node);
        }
    }
}

impl Repr {
    /// Moves a node into a new deque.
    #[cold]
    fn many(node: &mut PackedList) -> Repr {
        Repr::Many(ThinBox::new(Nodes::new(std::mem::take(node))))
    }
}

/// Adds an element at one end of a node.
#[inline(always)]
fn push(node: &mut PackedList, end: End, element: &[u8]) {
    let at = if end == End::Left { 0 } else { node.byte_len() };
    node.insert(at, element);
}

/// Removes up to `most` elements of a node that equal `element`, starting at one end. Returns how many were removed.
fn remove_equal(node: &mut PackedList, element: &[u8], from: End, most: usize) -> usize {
    let is_equal = |candidate: &[u8]| are_equal(candidate, element);
    let mut at = if from == End::Left {
        0
    } else {
        node.byte_len()
    };
    for removed in 0..most {
        let found = if from == End::Left {
            let mut rest = node.iter_from(at);
            let is_found = rest.any(is_equal);
            is_found.then(|| node.byte_len() - rest.byte_len() - framed_len(element.len()))
        } else {
            let mut rest = node.iter_until(at);
            let is_found = rest.by_ref().rev().any(is_equal);
            is_found.then(|| rest.byte_len())
        };
        let Some(position) = found else {
            return removed;
        };
        node.remove(position, 1);
        at = position;
    }
    most
}

#[cfg(test)]
mod tests {
    use super::{End, Limits, List, Repr};
    use proptest::prelude::*;
    use std::collections::VecDeque;

    #[derive(Debug, Clone)]
    enum Op {
        Push(End, Vec<u8>),
        Pop(End),
        Set(usize, Vec<u8>),
        Insert(usize, Vec<u8>),
        Trim(usize, usize),
        Remove(Vec<u8>, End, usize),
    }

    fn end() -> impl Strategy<Value = End> {
        prop_oneof![Just(End::Left), Just(End::Right)]
    }

    fn element() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![
            8 => "[ab]{1,2}".prop_map(String::into_bytes),
            2 => prop::collection::vec(any::<u8>(), 30..300),
            1 => prop::collection::vec(any::<u8>(), 4000..5000),
        ]
    }

    fn op() -> impl Strategy<Value = Op> {
        prop_oneof![
            12 => (end(), element()).prop_map(|(end, e)| Op::Push(end, e)),
            3 => end().prop_map(Op::Pop),
            3 => (any::<usize>(), element()).prop_map(|(i, e)| Op::Set(i, e)),
            6 => (any::<usize>(), element()).prop_map(|(i, e)| Op::Insert(i, e)),
            1 => (0usize..10, 0usize..60).prop_map(|(start, count)| Op::Trim(start, count)),
            1 => ("[ab]{1,2}", end(), 1usize..9).prop_map(|(e, end, n)| Op::Remove(e.into_bytes(), end, n)),
        ]
    }

    fn limits(size: i64) -> Limits {
        Limits {
            list_max_listpack_size: size,
            ..Limits::default()
        }
    }

    fn apply_edit(list: &mut List, model: &mut VecDeque<Vec<u8>>, op: Op, limits: &Limits) {
        match op {
            Op::Push(End::Left, e) => (list.push(End::Left, &e, limits), model.push_front(e)).1,
            Op::Push(End::Right, e) => (list.push(End::Right, &e, limits), model.push_back(e)).1,
            Op::Pop(end) => {
                let expected = if end == End::Left {
                    model.pop_front()
                } else {
                    model.pop_back()
                };
                assert_eq!(list.peek(end), expected.as_deref());
                assert_eq!(list.pop(end), expected.is_some());
            }
            Op::Set(i, e) if !model.is_empty() => {
                let i = i % model.len();
                assert!(list.set(i, &e, limits));
                model[i] = e;
            }
            Op::Insert(i, e) => {
                let i = i % (model.len() + 1);
                list.insert(i, &e, limits);
                model.insert(i, e);
            }
            Op::Trim(start, count) => {
                list.trim(start, count);
                *model = model.iter().skip(start).take(count).cloned().collect();
            }
            Op::Remove(e, from, most) => {
                let mut hits: Vec<_> = (0..model.len()).filter(|&i| model[i] == e).collect();
                if from == End::Right {
                    hits.reverse();
                }
                hits.truncate(most);
                hits.sort_unstable();
                assert_eq!(list.remove_equal(&e, from, most, limits), hits.len());
                hits.iter().rev().for_each(|&i| drop(model.remove(i)));
            }
            Op::Set(..) => {}
        }
    }

    proptest! {
        #[test]
        fn behaves_like_a_deque(size in prop_oneof![Just(-1), Just(-2), 1i64..6], ops in prop::collection::vec(op(), 1..150)) {
            let limits = limits(size);
            let (mut list, mut model) = (List::new(), VecDeque::new());
            for op in ops {
                apply_edit(&mut list, &mut model, op, &limits);
                prop_assert_eq!(list.len(), model.len());
                prop_assert!(list.iter().eq(model.iter().map(Vec::as_slice)));
                let len_max = usize::try_from(size).unwrap_or(usize::MAX);
                match &list.0 {
                    Repr::One(node) => prop_assert!(node.len() <= len_max),
                    Repr::Many(nodes) => nodes.check(len_max),
                }
            }
            for (i, e) in model.iter().enumerate() {
                prop_assert_eq!(list.get(i), Some(e.as_slice()));
                prop_assert!(list.iter_from(i).eq(model.range(i..).map(Vec::as_slice)));
                prop_assert!(list.iter_back_from(i).eq(model.range(..=i).rev().map(Vec::as_slice)));
            }
            prop_assert_eq!(list.iter_from(model.len()).next(), None);
        }
    }
}
