//! The order of the members of a large sorted set: a B+tree in which every inner node also counts the elements below each child.
//! With these counts the tree finds the rank of an element, and the element at a rank, in logarithmic time. Redis uses a skip
//! list for the same purpose.
//!
//! A leaf stores scores and the indexes of the members in the hash table of the sorted set. Elements are ordered by score, and by
//! the bytes of the member if the scores are equal. An inner node stores for each child its smallest element and the number of
//! elements below it. Leaves link to their neighbours, so that a range is read without the inner nodes.
//!
//! Nodes are stored without gaps in vectors and refer to each other by index. When a node is removed, the last node of its vector
//! moves to its index. A full node is split in halves. If elements are added in ascending order, the full leaf stays full and a
//! new one is started. A node that is less than a quarter full is merged with a neighbour, or takes elements from it.

use super::{MemberTable, order, split_record};
use crate::types::chunked_vec::ChunkedVec;
use std::cmp::Ordering;

/// Maximum number of elements of a leaf, and of children of an inner node.
const WIDTH: usize = 64;
/// Minimum number of elements or children of a node. The root and the last leaf may have fewer.
const LEN_MIN_OF_NODE: usize = WIDTH / 4;
/// Two neighbouring nodes are merged if they have at most this many elements or children together.
const MERGED_LEN_MAX: usize = WIDTH * 3 / 4;
/// Maximum number of levels of inner nodes. A tree of 2^32 elements needs fewer.
const MAX_LEVELS: usize = 16;
/// Stands for "no leaf" in the links between leaves.
const NONE: u32 = u32::MAX;

/// The score and the member of an element, by which the elements are ordered.
#[derive(Debug, Clone, Copy)]
pub(super) struct Key<'a> {
    pub(super) score: f64,
    pub(super) member: &'a [u8],
}

/// A leaf of the B+tree, which stores elements in ascending order.
#[derive(Debug, Clone)]
struct Leaf {
    scores: [f64; WIDTH],
    ids: [u32; WIDTH],
    len: usize,
    next: u32,
    prev: u32,
}

/// An inner node of the B+tree. It stores its children in ascending order, each with its smallest element and its
/// number of elements.
#[derive(Debug, Clone)]
struct Inner {
    scores: [f64; WIDTH],
    ids: [u32; WIDTH],
    children: [u32; WIDTH],
    counts: [u32; WIDTH],
    len: usize,
}

/// What an inner node stores about a child: the child's smallest element, its node index and its number of elements.
#[derive(Debug, Clone, Copy)]
struct Child {
    score: f64,
    id: u32,
    node: u32,
    count: u32,
}

/// The path from the root to a leaf: the inner node of each level, and the slot of the child through which the path
/// continues.
#[derive(Debug, Clone, Copy)]
struct Path {
    steps: [(u32, usize); MAX_LEVELS],
    len: usize,
}

/// The position of an element in the B+tree: the index of its leaf, and its slot in the leaf.
#[derive(Debug, Clone, Copy)]
pub(super) struct ElementPosition {
    leaf: u32,
    slot: usize,
}

/// The B+tree. It stores only the indexes of the members, so every method that compares members takes the hash table
/// that contains them.
#[derive(Debug, Clone)]
pub(super) struct Tree {
    leaves: ChunkedVec<Leaf, 32>,
    inners: ChunkedVec<Inner, 32>,
    /// The index of the root node, which is a leaf if `levels` is 0.
    root: u32,
    /// The number of levels of inner nodes above the leaves.
    levels: usize,
    len: usize,
}

/// Inserts `value` at index `at` of an array with `len` elements.
#[inline]
fn shift_in<T: Copy>(values: &mut [T; WIDTH], len: usize, at: usize, value: T) {
    values.copy_within(at..len, at + 1);
    values[at] = value;
}

/// Removes the element at index `at` of an array with `len` elements.
#[inline]
fn shift_out<T: Copy>(values: &mut [T; WIDTH], len: usize, at: usize) {
    values.copy_within(at + 1..len, at);
}

/// Copies the elements from index `at` up to the last one, at `len - 1`, to the start of another array.
fn move_tail<T: Copy>(from: &[T; WIDTH], at: usize, len: usize, to: &mut [T; WIDTH]) {
    to[..len - at].copy_from_slice(&from[at..len]);
}

/// Moves elements between the arrays of two neighbouring nodes until `left` has `target` elements. `lens` are the
/// numbers of elements before the call.
fn even_out<T: Copy>(
    left: &mut [T; WIDTH],
    right: &mut [T; WIDTH],
    lens: (usize, usize),
    target: usize,
) {
    let (left_len, right_len) = lens;
    if let Some(moved) = target.checked_sub(left_len) {
        left[left_len..target].copy_from_slice(&right[..moved]);
        right.copy_within(moved..right_len, 0);
    } else {
        let moved = left_len - target;
        right.copy_within(..right_len, moved);
        right[..moved].copy_from_slice(&left[target..left_len]);
    }
}

/// Returns how many elements the left of two neighbouring nodes gets when their elements are redistributed: all if they
/// fit into one node, otherwise half.
fn target_of(left_len: usize, right_len: usize) -> usize {
    let both = left_len + right_len;
    if both <= MERGED_LEN_MAX {
        both
    } else {
        both / 2
    }
}

/// Returns the first index up to `len` for which `before` returns false. `before` must return true for all smaller
/// indexes.
#[inline]
fn partition(len: usize, before: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high) = (0, len);
    while low < high {
        let middle = usize::midpoint(low, high);
        if before(middle) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    low
}

/// Returns how many elements of a node are before `key`. With `inclusive`, `key` itself is counted too.
///
/// The scores are compared by a simple loop over the whole node. It has no unpredictable branch, the compiler vectorizes it, and
/// its cache lines are fetched in parallel. A binary search would wait for one cache line after the other.
#[inline]
fn count_before(
    table: &MemberTable,
    scores: &[f64],
    ids: &[u32],
    key: Key<'_>,
    inclusive: bool,
) -> usize {
    let lower = scores
        .iter()
        .map(|&score| u32::from(score < key.score))
        .sum::<u32>() as usize;
    let equal = scores[lower..]
        .iter()
        .take_while(|&&score| score == key.score)
        .count();
    if equal == 0 {
        return lower;
    }
    lower
        + ids[lower..lower + equal].partition_point(|&id| match member(table, id).cmp(key.member) {
            Ordering::Less => true,
            Ordering::Equal => inclusive,
            Ordering::Greater => false,
        })
}

/// Compares an element of the tree with `key`: first the scores, then the bytes of the members.
#[inline]
fn compare(table: &MemberTable, score: f64, id: u32, key: Key<'_>) -> Ordering {
    order(score, member(table, id), key)
}

/// Returns the bytes of the member at index `id` of the hash table.
#[inline]
pub(super) fn member(table: &MemberTable, id: u32) -> &[u8] {
    table
        .at(id as usize)
        .map_or(&[], |record| split_record(record).0)
}

impl Default for Leaf {
    fn default() -> Self {
        Leaf {
            scores: [0.0; WIDTH],
            ids: [0; WIDTH],
            len: 0,
            next: NONE,
            prev: NONE,
        }
    }
}

impl Default for Inner {
    fn default() -> Self {
        Inner {
            scores: [0.0; WIDTH],
            ids: [0; WIDTH],
            children: [0; WIDTH],
            counts: [0; WIDTH],
            len: 0,
        }
    }
}

impl Leaf {
    /// Returns the slot of the first element in the leaf that is not before `key`.
    #[inline]
    fn slot(&self, table: &MemberTable, key: Key<'_>) -> usize {
        let len = self.len.min(WIDTH);
        count_before(table, &self.scores[..len], &self.ids[..len], key, false)
    }

    #[inline]
    fn insert(&mut self, slot: usize, score: f64, id: u32) {
        shift_in(&mut self.scores, self.len, slot, score);
        shift_in(&mut self.ids, self.len, slot, id);
        self.len += 1;
    }

    #[inline]
    fn remove(&mut self, slot: usize) {
        shift_out(&mut self.scores, self.len, slot);
        shift_out(&mut self.ids, self.len, slot);
        self.len -= 1;
    }

    /// Moves the elements from `slot` on into a new leaf, which is returned.
    fn split(&mut self, slot: usize) -> Leaf {
        let mut right = Leaf::default();
        move_tail(&self.scores, slot, self.len, &mut right.scores);
        move_tail(&self.ids, slot, self.len, &mut right.ids);
        (right.len, self.len) = (self.len - slot, slot);
        right
    }

    /// Merges this leaf with its neighbour `right`, which is then empty, or moves elements so that both are equally full.
    fn merge_or_refill(&mut self, right: &mut Leaf) {
        let (lens, target) = ((self.len, right.len), target_of(self.len, right.len));
        even_out(&mut self.scores, &mut right.scores, lens, target);
        even_out(&mut self.ids, &mut right.ids, lens, target);
        (self.len, right.len) = (target, lens.0 + lens.1 - target);
    }
}

impl Inner {
    /// Returns the slot of the child that contains `key` or would contain it: the last child whose smallest element is not after
    /// `key`, or the first child.
    #[inline]
    fn slot(&self, table: &MemberTable, key: Key<'_>) -> usize {
        let len = self.len.min(WIDTH);
        count_before(table, &self.scores[..len], &self.ids[..len], key, true).saturating_sub(1)
    }

    fn insert(&mut self, slot: usize, child: Child) {
        shift_in(&mut self.scores, self.len, slot, child.score);
        shift_in(&mut self.ids, self.len, slot, child.id);
        shift_in(&mut self.children, self.len, slot, child.node);
        shift_in(&mut self.counts, self.len, slot, child.count);
        self.len += 1;
    }

    fn remove(&mut self, slot: usize) {
        shift_out(&mut self.scores, self.len, slot);
        shift_out(&mut self.ids, self.len, slot);
        shift_out(&mut self.children, self.len, slot);
        shift_out(&mut self.counts, self.len, slot);
        self.len -= 1;
    }

    /// Moves the children from `slot` on into a new inner node, which is returned.
    fn split(&mut self, slot: usize) -> Inner {
        let mut right = Inner::default();
        move_tail(&self.scores, slot, self.len, &mut right.scores);
        move_tail(&self.ids, slot, self.len, &mut right.ids);
        move_tail(&self.children, slot, self.len, &mut right.children);
        move_tail(&self.counts, slot, self.len, &mut right.counts);
        (right.len, self.len) = (self.len - slot, slot);
        right
    }

    /// Merges this node with its neighbour `right`, which is then empty, or moves children so that both are equally full.
    fn merge_or_refill(&mut self, right: &mut Inner) {
        let (lens, target) = ((self.len, right.len), target_of(self.len, right.len));
        even_out(&mut self.scores, &mut right.scores, lens, target);
        even_out(&mut self.ids, &mut right.ids, lens, target);
        even_out(&mut self.children, &mut right.children, lens, target);
        even_out(&mut self.counts, &mut right.counts, lens, target);
        (self.len, right.len) = (target, lens.0 + lens.1 - target);
    }

    /// Replaces what the node stores about the child in `slot`.
    fn set(&mut self, slot: usize, child: Child) {
        (self.scores[slot], self.ids[slot]) = (child.score, child.id);
        (self.children[slot], self.counts[slot]) = (child.node, child.count);
    }

    /// Returns the number of elements below the children before `slot`.
    #[inline]
    fn count_before(&self, slot: usize) -> usize {
        self.counts[..slot.min(WIDTH)].iter().sum::<u32>() as usize
    }

    /// Returns the number of elements below this node.
    fn count(&self) -> u32 {
        self.counts[..self.len.min(WIDTH)].iter().sum()
    }
}

impl Path {
    const EMPTY: Path = Path {
        steps: [(0, 0); MAX_LEVELS],
        len: 0,
    };

    fn push(&mut self, node: u32, slot: usize) {
        if let Some(step) = self.steps.get_mut(self.len) {
            *step = (node, slot);
            self.len += 1;
        }
    }

    fn pop(&mut self) -> Option<(u32, usize)> {
        self.len = self.len.checked_sub(1)?;
        self.steps.get(self.len).copied()
    }
}

impl Tree {
    /// Creates an empty tree, which consists of one empty leaf.
    pub(super) fn new() -> Self {
        let mut leaves = ChunkedVec::default();
        leaves.push(Leaf::default());
        Tree {
            leaves,
            inners: ChunkedVec::default(),
            root: 0,
            levels: 0,
            len: 0,
        }
    }

    /// Returns the heap memory of the tree in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
        self.leaves.memory_bytes() + self.inners.memory_bytes()
    }

    /// Adds the element `key` to the tree. `id` is the index of the member in the hash table. The tree must not contain
    /// the element.
    pub(super) fn insert(&mut self, table: &MemberTable, key: Key<'_>, id: u32) {
        let (path, at) = self.descend(table, key, |inner, slot| inner.counts[slot] += 1);
        self.len += 1;
        let Some(leaf) = self.leaves.get_mut(at as usize) else {
            return;
        };
        let (slot, full) = (leaf.slot(table, key), leaf.len == WIDTH);
        if !full {
            leaf.insert(slot, key.score, id);
        }
        if slot == 0 {
            self.set_minimum(path, key.score, id);
        }
        if full {
            self.insert_splitting(path, at, slot, key.score, id);
        }
    }

    /// Removes the element `key`. The tree must contain it.
    pub(super) fn remove(&mut self, table: &MemberTable, key: Key<'_>) {
        let (path, at) = self.descend(table, key, |inner, slot| inner.counts[slot] -= 1);
        self.len -= 1;
        let Some(leaf) = self.leaves.get_mut(at as usize) else {
            return;
        };
        let slot = leaf.slot(table, key);
        leaf.remove(slot);
        let (score, id, len) = (leaf.scores[0], leaf.ids[0], leaf.len);
        if slot == 0 {
            self.set_minimum(path, score, id);
        }
        if len < LEN_MIN_OF_NODE {
            self.merge_or_refill(table, path, true);
        }
    }

    /// Changes the index that the tree stores for the member of `key` from `old` to `new`. This is necessary when the
    /// hash table moves the member to another index.
    pub(super) fn renumber(&mut self, table: &MemberTable, key: Key<'_>, old: u32, new: u32) {
        let (_, at) = self.descend(table, key, |inner, slot| {
            if inner.ids[slot] == old {
                inner.ids[slot] = new;
            }
        });
        if let Some(leaf) = self.leaves.get_mut(at as usize) {
            let slot = leaf.slot(table, key);
            if let Some(id) = leaf.ids.get_mut(slot) {
                *id = new;
            }
        }
    }

    /// Changes the score of the element `key` if its position in the tree stays the same. Returns false if the position
    /// may change. The caller must then remove the element and insert it again.
    pub(super) fn update_score(&mut self, table: &MemberTable, key: Key<'_>, score: f64) -> bool {
        let (_, at) = self.descend(table, key, |_, _| {});
        let Some(leaf) = self.leaves.get_mut(at as usize) else {
            return false;
        };
        let slot = leaf.slot(table, key);
        let new = Key {
            score,
            member: key.member,
        };
        // The check below compares the new score with both neighbours, which must be in the same leaf. The first
        // element of a leaf is also stored in the parent, which this method does not update.
        if slot == 0 || slot + 1 >= leaf.len {
            return false;
        }
        let stays = compare(table, leaf.scores[slot - 1], leaf.ids[slot - 1], new).is_lt()
            && compare(table, leaf.scores[slot + 1], leaf.ids[slot + 1], new).is_gt();
        if stays {
            leaf.scores[slot] = score;
        }
        stays
    }

    /// Returns the number of elements for which `before` returns true, which must be the first ones in order. `before` gets the
    /// score and the index of an element.
    #[inline]
    pub(super) fn rank(&self, before: impl Fn(f64, u32) -> bool) -> usize {
        let (mut node, mut rank) = (self.root, 0);
        for _ in 0..self.levels {
            let Some(inner) = self.inners.get(node as usize) else {
                return rank;
            };
            let begun = partition(inner.len.min(WIDTH), |i| {
                before(inner.scores[i], inner.ids[i])
            });
            let Some(slot) = begun.checked_sub(1) else {
                return rank;
            };
            rank += inner.count_before(slot);
            node = inner.children[slot];
        }
        let Some(leaf) = self.leaves.get(node as usize) else {
            return rank;
        };
        rank + partition(leaf.len.min(WIDTH), |i| before(leaf.scores[i], leaf.ids[i]))
    }

    /// Returns the rank of `key`, which is the number of elements before it. The tree must contain `key`.
    pub(super) fn rank_of(&self, table: &MemberTable, key: Key<'_>) -> usize {
        let (mut node, mut rank) = (self.root, 0);
        for _ in 0..self.levels {
            let Some(inner) = self.inners.get(node as usize) else {
                return rank;
            };
            let slot = inner.slot(table, key);
            rank += inner.count_before(slot);
            node = inner.children[slot];
        }
        rank + self
            .leaves
            .get(node as usize)
            .map_or(0, |leaf| leaf.slot(table, key))
    }

    /// Returns the position of the element at `rank`, the number of elements before it.
    pub(super) fn place(&self, rank: usize) -> Option<ElementPosition> {
        if rank >= self.len {
            return None;
        }
        let (mut node, mut rest) = (self.root, rank);
        for _ in 0..self.levels {
            let inner = self.inners.get(node as usize)?;
            let mut slot = 0;
            while rest >= *inner.counts.get(slot)? as usize {
                rest -= inner.counts[slot] as usize;
                slot += 1;
            }
            node = *inner.children.get(slot)?;
        }
        Some(ElementPosition {
            leaf: node,
            slot: rest,
        })
    }

    /// Returns the index that the member at a position of the tree has in the hash table.
    #[inline]
    pub(super) fn id_at(&self, place: ElementPosition) -> Option<u32> {
        self.leaves
            .get(place.leaf as usize)?
            .ids
            .get(place.slot)
            .copied()
    }

    /// Returns the position of the next element, or of the previous one if `back` is set. Returns `None` after the last
    /// element.
    #[inline]
    pub(super) fn step(&self, place: ElementPosition, back: bool) -> Option<ElementPosition> {
        let leaf = self.leaves.get(place.leaf as usize)?;
        if back {
            if let Some(slot) = place.slot.checked_sub(1) {
                return Some(ElementPosition { slot, ..place });
            }
            let prev = self.leaves.get(leaf.prev as usize)?;
            return Some(ElementPosition {
                leaf: leaf.prev,
                slot: prev.len.checked_sub(1)?,
            });
        }
        if place.slot + 1 < leaf.len {
            return Some(ElementPosition {
                slot: place.slot + 1,
                ..place
            });
        }
        self.leaves
            .get(leaf.next as usize)
            .map(|_| ElementPosition {
                leaf: leaf.next,
                slot: 0,
            })
    }

    /// Finds the leaf that contains `key` or would contain it. Calls `visit` for each inner node on the way, which may
    /// update the node. Returns the path and the index of the leaf.
    #[inline]
    fn descend(
        &mut self,
        table: &MemberTable,
        key: Key<'_>,
        mut visit: impl FnMut(&mut Inner, usize),
    ) -> (Path, u32) {
        let (mut path, mut node) = (Path::EMPTY, self.root);
        for _ in 0..self.levels {
            let Some(inner) = self.inners.get_mut(node as usize) else {
                break;
            };
            let slot = inner.slot(table, key);
            visit(inner, slot);
            path.push(node, slot);
            node = inner.children[slot];
        }
        (path, node)
    }

    /// Updates the smallest element that the inner nodes of `path` store for a leaf, after the first element of this
    /// leaf has changed.
    fn set_minimum(&mut self, mut path: Path, score: f64, id: u32) {
        while let Some((node, slot)) = path.pop() {
            if let Some(inner) = self.inners.get_mut(node as usize) {
                (inner.scores[slot], inner.ids[slot]) = (score, id);
            }
            if slot != 0 {
                return;
            }
        }
    }

    /// Adds an element to a full leaf by splitting it.
    fn insert_splitting(&mut self, path: Path, at: u32, slot: usize, score: f64, id: u32) {
        let right_at = self.leaves.len() as u32;
        let Some(left) = self.leaves.get_mut(at as usize) else {
            return;
        };
        // When elements are added in ascending order, a split in halves would leave every leaf half empty.
        let cut = if slot == WIDTH && left.next == NONE {
            WIDTH
        } else {
            WIDTH / 2
        };
        let mut right = left.split(cut);
        if slot <= cut && cut != WIDTH {
            left.insert(slot, score, id);
        } else {
            right.insert(slot - cut, score, id);
        }
        (right.prev, right.next) = (at, left.next);
        left.next = right_at;
        let child = Child {
            score: right.scores[0],
            id: right.ids[0],
            node: right_at,
            count: right.len as u32,
        };
        self.link_prev(right.next, right_at);
        self.leaves.push(right);
        self.add_child(path, child);
    }

    /// Adds `child`, the right half of a node that was split, to the last inner node of `path`, directly after the left
    /// half.
    fn add_child(&mut self, mut path: Path, child: Child) {
        let Some((at, slot)) = path.pop() else {
            return self.grow_root(child);
        };
        let right_at = self.inners.len() as u32;
        let Some(left) = self.inners.get_mut(at as usize) else {
            return;
        };
        left.counts[slot] -= child.count;
        if left.len < WIDTH {
            return left.insert(slot + 1, child);
        }
        let cut = if slot + 1 == WIDTH {
            WIDTH - LEN_MIN_OF_NODE
        } else {
            WIDTH / 2
        };
        let mut right = left.split(cut);
        if slot < cut {
            left.insert(slot + 1, child);
        } else {
            right.insert(slot + 1 - cut, child);
        }
        let above = Child {
            score: right.scores[0],
            id: right.ids[0],
            node: right_at,
            count: right.count(),
        };
        self.inners.push(right);
        self.add_child(path, above);
    }

    /// Adds a new root with the old root and `right` as its children.
    fn grow_root(&mut self, right: Child) {
        let (score, id) = self.root_minimum();
        let left = Child {
            score,
            id,
            node: self.root,
            count: self.len as u32 - right.count,
        };
        let mut root = Inner::default();
        root.insert(0, left);
        root.insert(1, right);
        self.root = self.inners.len() as u32;
        self.inners.push(root);
        self.levels += 1;
    }

    /// Returns the smallest element of the tree.
    fn root_minimum(&self) -> (f64, u32) {
        let first = if self.levels == 0 {
            self.leaves
                .get(self.root as usize)
                .map(|leaf| (leaf.scores[0], leaf.ids[0]))
        } else {
            self.inners
                .get(self.root as usize)
                .map(|inner| (inner.scores[0], inner.ids[0]))
        };
        first.unwrap_or_default()
    }

    /// Merges the node at the end of `path`, which has too few elements or children, with a neighbour, or moves some
    /// from the neighbour to it. Then does the same for its parents if necessary.
    fn merge_or_refill(&mut self, table: &MemberTable, mut path: Path, leaf: bool) {
        let Some((parent, slot)) = path.pop() else {
            return self.lower_root(table);
        };
        let left_slot = slot.saturating_sub(1);
        let Some(inner) = self.inners.get(parent as usize) else {
            return;
        };
        let (left, right) = (inner.children[left_slot], inner.children[left_slot + 1]);
        let (left_count, child) = if leaf {
            self.merge_or_refill_leaves(left, right)
        } else {
            self.merge_or_refill_inners(left, right)
        };
        let Some(inner) = self.inners.get_mut(parent as usize) else {
            return;
        };
        inner.counts[left_slot] = left_count;
        if child.count > 0 {
            return inner.set(left_slot + 1, child);
        }
        inner.remove(left_slot + 1);
        let few = inner.len < LEN_MIN_OF_NODE;
        if leaf {
            self.release_leaf(table, right);
        } else {
            self.release_inner(table, right, &mut path);
        }
        if few {
            self.merge_or_refill(table, path, false);
        }
    }

    /// Merges two leaves, or makes them equally full. Returns the number of elements of the left leaf and what the
    /// parent stores about the right one, which is empty after a merge.
    fn merge_or_refill_leaves(&mut self, left_at: u32, right_at: u32) -> (u32, Child) {
        let mut right = self
            .leaves
            .get_mut(right_at as usize)
            .map_or_else(Leaf::default, std::mem::take);
        let left_count = self.leaves.get_mut(left_at as usize).map_or(0, |left| {
            left.merge_or_refill(&mut right);
            left.len as u32
        });
        let child = Child {
            score: right.scores[0],
            id: right.ids[0],
            node: right_at,
            count: right.len as u32,
        };
        if let Some(slot) = self.leaves.get_mut(right_at as usize) {
            *slot = right;
        }
        (left_count, child)
    }

    /// Merges two inner nodes, or makes them equally full. Returns the number of elements below the left node and what
    /// the parent stores about the right one, which is empty after a merge.
    fn merge_or_refill_inners(&mut self, left_at: u32, right_at: u32) -> (u32, Child) {
        let mut right = self
            .inners
            .get_mut(right_at as usize)
            .map_or_else(Inner::default, std::mem::take);
        let left_count = self.inners.get_mut(left_at as usize).map_or(0, |left| {
            left.merge_or_refill(&mut right);
            left.count()
        });
        let child = Child {
            score: right.scores[0],
            id: right.ids[0],
            node: right_at,
            count: right.count(),
        };
        if let Some(slot) = self.inners.get_mut(right_at as usize) {
            *slot = right;
        }
        (left_count, child)
    }

    /// Removes the root if it is an inner node with only one child, which becomes the new root.
    fn lower_root(&mut self, table: &MemberTable) {
        let Some(inner) = self
            .inners
            .get(self.root as usize)
            .filter(|_| self.levels > 0)
        else {
            return;
        };
        if inner.len == 1 {
            let old = std::mem::replace(&mut self.root, inner.children[0]);
            self.levels -= 1;
            let mut path = Path::EMPTY;
            self.release_inner(table, old, &mut path);
        }
    }

    /// Frees a leaf that no inner node refers to. The last leaf moves to its index.
    fn release_leaf(&mut self, table: &MemberTable, at: u32) {
        let Some(leaf) = self.leaves.get(at as usize) else {
            return;
        };
        let (prev, next) = (leaf.prev, leaf.next);
        self.link_next(prev, next);
        self.link_prev(next, prev);
        let last = self.leaves.len() as u32 - 1;
        if at != last {
            self.replace_child(table, last, at, 0);
        }
        self.leaves.swap_remove(at as usize);
        if let Some(moved) = self.leaves.get(at as usize) {
            let (prev, next) = (moved.prev, moved.next);
            self.link_next(prev, at);
            self.link_prev(next, at);
        }
    }

    /// Frees an inner node that no other node refers to. The last inner node moves to its index, and `path` is updated.
    fn release_inner(&mut self, table: &MemberTable, at: u32, path: &mut Path) {
        let last = self.inners.len() as u32 - 1;
        if self.root == last {
            self.root = if self.levels > 0 { at } else { self.root };
        }
        if at != last {
            (1..self.levels).for_each(|height| self.replace_child(table, last, at, height));
        }
        path.steps
            .iter_mut()
            .filter(|step| step.0 == last)
            .for_each(|step| step.0 = at);
        self.inners.swap_remove(at as usize);
    }

    /// Changes the index that the parent of a node stores for this node from `old` to `new`. The node is `height`
    /// levels above the leaves.
    fn replace_child(&mut self, table: &MemberTable, old: u32, new: u32, height: usize) {
        let first = match height {
            0 => self
                .leaves
                .get(old as usize)
                .map(|leaf| (leaf.scores[0], leaf.ids[0])),
            _ => self
                .inners
                .get(old as usize)
                .map(|inner| (inner.scores[0], inner.ids[0])),
        };
        let Some((score, id)) = first else { return };
        let key = Key {
            score,
            member: member(table, id),
        };
        let (path, _) = self.descend(table, key, |_, _| {});
        let Some(&(parent, slot)) = path
            .len
            .checked_sub(1 + height)
            .and_then(|step| path.steps.get(step))
        else {
            return;
        };
        if let Some(child) = self
            .inners
            .get_mut(parent as usize)
            .and_then(|inner| inner.children.get_mut(slot))
            && *child == old
        {
            *child = new;
        }
    }

    fn link_prev(&mut self, leaf: u32, prev: u32) {
        if let Some(leaf) = self.leaves.get_mut(leaf as usize) {
            leaf.prev = prev;
        }
    }

    fn link_next(&mut self, leaf: u32, next: u32) {
        if let Some(leaf) = self.leaves.get_mut(leaf as usize) {
            leaf.next = next;
        }
    }
}

#[cfg(test)]
impl Tree {
    /// Checks every invariant of the nodes below `node`. Returns their number of elements and the smallest one.
    fn check_node(
        &self,
        node: u32,
        levels: usize,
        is_root: bool,
        seen: &mut (usize, usize),
    ) -> (usize, (f64, u32)) {
        if levels == 0 {
            seen.0 += 1;
            let leaf = self.leaves.get(node as usize).unwrap();
            // The last leaf may have few elements if they were added in ascending order.
            assert!(is_root || leaf.len >= LEN_MIN_OF_NODE || leaf.next == NONE);
            return (leaf.len, (leaf.scores[0], leaf.ids[0]));
        }
        seen.1 += 1;
        let inner = self.inners.get(node as usize).unwrap();
        assert!(inner.len >= if is_root { 2 } else { LEN_MIN_OF_NODE });
        let mut total = 0;
        for slot in 0..inner.len {
            let (count, minimum) = self.check_node(inner.children[slot], levels - 1, false, seen);
            assert_eq!(count, inner.counts[slot] as usize);
            assert_eq!(minimum, (inner.scores[slot], inner.ids[slot]));
            total += count;
        }
        (total, (inner.scores[0], inner.ids[0]))
    }

    /// Checks every invariant of the B+tree.
    pub(super) fn check(&self) {
        let mut seen = (0, 0);
        assert_eq!(
            self.check_node(self.root, self.levels, true, &mut seen).0,
            self.len
        );
        assert_eq!(seen, (self.leaves.len(), self.inners.len()));
        assert_eq!(
            self.leaves.iter().filter(|leaf| leaf.prev == NONE).count(),
            1
        );
    }
}
