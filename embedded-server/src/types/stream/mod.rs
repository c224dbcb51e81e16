//! Streams: blocks of entries in a B-tree, and the consumer groups that read them.

mod block;
mod consumer_group;
mod id;

pub(crate) use block::Entry;
pub(crate) use consumer_group::{Consumer, ConsumerId, Group, Pending};
pub use id::StreamId;

use super::limits::Limits;
use block::Block;
use eviction::alloc_size::heap_bytes;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// Estimated memory of a block in the B-tree in bytes: its share of a tree node.
const BLOCK_BYTES: usize = 48;
/// The memory in bytes of the first node of the B-tree of blocks, which has room for 11 of them.
const FIRST_NODE_BYTES: usize = 320;
/// Estimated memory in bytes of a consumer group in the B-tree of all groups of a stream.
const GROUP_BYTES: usize = 2 * size_of::<Group>();
/// Maximum size in bytes of a block and of an entry, whatever `stream-node-max-bytes` allows.
const BLOCK_CEILING: usize = 1 << 30;

/// The reasons why an entry cannot be added to a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddError {
    /// The ID of the new entry is not higher than the last ID of the stream.
    NotGreater,
    /// The fields and values of the entry are larger than a block may be.
    TooLarge,
}

/// A stream: an append-only log of entries.
#[derive(Debug, Clone, Default)]
pub struct Stream {
    blocks: BTreeMap<StreamId, Box<Block>>,
    len: usize,
    /// The highest ID of all entries that were ever added to the stream, or the ID that XSETID set.
    pub last_id: StreamId,
    /// The highest ID of all entries that were deleted individually, as by XDEL. Trimming does not change it.
    pub max_deleted_id: StreamId,
    /// The number of entries that were ever added to the stream, including deleted ones.
    pub entries_added: u64,
    groups: BTreeMap<Box<[u8]>, Group>,
    /// Heap memory of all blocks of the stream in bytes.
    block_bytes: usize,
}

/// The entries that trimming a stream keeps, as an option of XTRIM.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrimTo {
    /// The option `MAXLEN` of XTRIM: trimming keeps the newest entries, up to this number.
    Newest(usize),
    /// The option `MINID` of XTRIM: trimming keeps the entries with this ID or a higher one.
    From(StreamId),
}

impl Stream {
    /// Creates an empty stream.
    pub fn new() -> Self {
        Stream::default()
    }

    /// Returns the number of entries in the stream.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether the stream has no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the heap memory of the stream in bytes. The method adds up the memory of all consumer groups, of which
    /// there are usually few.
    pub fn memory_bytes(&self) -> usize {
        let groups = self
            .groups
            .iter()
            .map(|(name, group)| heap_bytes(name.len()) + group.memory_bytes() + GROUP_BYTES);
        let tree = match self.blocks.len() {
            0 => 0,
            blocks => FIRST_NODE_BYTES.max(blocks * BLOCK_BYTES),
        };
        self.block_bytes + tree + groups.sum::<usize>()
    }

    /// Returns the name of the stream's encoding, as `OBJECT ENCODING` replies it.
    pub fn encoding(&self) -> &'static str {
        "stream"
    }

    /// Returns the number of blocks that store the entries.
    pub fn blocks(&self) -> usize {
        self.blocks.len()
    }

    /// Returns the size in bytes that each block has as a listpack in Redis, the oldest block first.
    pub(crate) fn node_bytes(&self) -> impl DoubleEndedIterator<Item = usize> {
        self.blocks.values().map(|block| block.listpack_bytes())
    }

    /// Returns the ID of the first entry, or 0-0 if the stream is empty.
    pub(crate) fn first_id(&self) -> StreamId {
        self.range(StreamId::MIN..=StreamId::MAX)
            .next()
            .map_or(StreamId::MIN, |entry| entry.id)
    }

    /// Returns the ID of the last entry that was not deleted, or 0-0 if the stream is empty.
    pub(crate) fn newest_id(&self) -> StreamId {
        self.range_back(StreamId::MIN..=StreamId::MAX)
            .next()
            .map_or(StreamId::MIN, |entry| entry.id)
    }

    /// Returns the number of nodes that Redis's radix tree has for the same blocks, for the reply of XINFO STREAM. The tree has a
    /// node for each branch, for each compressed sequence of bytes and for each block.
    pub(crate) fn radix_nodes(&self) -> usize {
        let keys: Vec<[u8; 16]> = self.blocks.keys().map(|id| id.to_bytes()).collect();
        radix_nodes(&keys, 0).max(1)
    }

    /// Adds an entry at the end of the stream. `fields` alternates names and values.
    pub fn add(&mut self, id: StreamId, fields: &[&[u8]], limits: &Limits) -> Result<(), AddError> {
        if id <= self.last_id {
            return Err(AddError::NotGreater);
        }
        let bytes = fields.iter().map(|string| string.len()).sum::<usize>();
        if bytes > BLOCK_CEILING {
            return Err(AddError::TooLarge);
        }
        if !self.last_block_takes(bytes, limits) {
            self.start_block(id, fields);
        }
        if let Some(mut last) = self.blocks.last_entry() {
            let before = last.get().memory_bytes();
            last.get_mut().push(id, fields);
            self.block_bytes = self.block_bytes + last.get().memory_bytes() - before;
        }
        self.len += 1;
        self.last_id = id;
        self.entries_added += 1;
        Ok(())
    }

    /// Returns whether the stream contains an entry with this ID.
    pub fn contains(&self, id: StreamId) -> bool {
        self.get(id).is_some()
    }

    /// Returns the entry with this ID.
    pub fn get(&self, id: StreamId) -> Option<Entry<'_>> {
        self.range(id..=id).next()
    }

    /// Returns the entries in a range of IDs in ascending order.
    pub fn range(&self, ids: RangeInclusive<StreamId>) -> impl Iterator<Item = Entry<'_>> {
        let (start, end) = ids.into_inner();
        let entries = self
            .blocks_in(start, end)
            .flat_map(|(_, block)| block.entries());
        entries
            .skip_while(move |entry| entry.id < start)
            .take_while(move |entry| entry.id <= end)
    }

    /// Returns the entries in a range of IDs in descending order.
    pub(crate) fn range_back(
        &self,
        ids: RangeInclusive<StreamId>,
    ) -> impl Iterator<Item = Entry<'_>> {
        let (start, end) = ids.into_inner();
        let entries = self
            .blocks_in(start, end)
            .rev()
            .flat_map(|(_, block)| block.entries().rev());
        entries
            .skip_while(move |entry| entry.id > end)
            .take_while(move |entry| entry.id >= start)
    }

    /// Deletes an entry and updates `max_deleted_id`. Returns whether the entry existed.
    pub fn delete(&mut self, id: StreamId) -> bool {
        let Some((&key, _)) = self.blocks.range(..=id).next_back() else {
            return false;
        };
        if !self.change_block(key, |block| block.remove(id)) {
            return false;
        }
        self.len -= 1;
        self.max_deleted_id = self.max_deleted_id.max(id);
        true
    }

    /// Removes the oldest entries, except those that `keep` selects. Returns the number of removed entries.
    ///
    /// `about` stands for `~` in XTRIM: only whole blocks are removed. A `limit` other than 0 is the maximum number of removed
    /// entries, and trimming stops before a block that would exceed it.
    pub fn trim(&mut self, keep: TrimTo, about: bool, limit: usize) -> usize {
        let mut gone = 0;
        while let Some((&key, block)) = self.blocks.first_key_value() {
            let live = block.live();
            let done = matches!(keep, TrimTo::Newest(most) if self.len <= most);
            if done || (limit > 0 && gone + live > limit) {
                break;
            }
            let whole = match keep {
                TrimTo::Newest(most) => self.len - live >= most,
                TrimTo::From(id) => block.last() < id,
            };
            let here = match keep {
                _ if whole => live,
                _ if about => break,
                TrimTo::Newest(most) => self.len - most,
                TrimTo::From(id) => block.entries().take_while(|entry| entry.id < id).count(),
            };
            self.change_block(key, |block| block.remove_first(here));
            self.len -= here;
            gone += here;
            if !whole {
                break;
            }
        }
        gone
    }

    /// Returns whether an entry with the ID `start` or a higher one may have been deleted. The number of entries after `start` is
    /// then unknown.
    fn has_gap_from(&self, start: StreamId) -> bool {
        !self.is_empty()
            && !self.max_deleted_id.is_zero()
            && self.first_id() <= self.max_deleted_id
            && start <= self.max_deleted_id
    }

    /// Returns how many entries were ever added up to and including `id`, or `None` if this is unknown.
    pub fn count_up_to(&self, id: StreamId) -> Option<u64> {
        if self.entries_added == 0 {
            return Some(0);
        }
        if id == self.last_id || (self.is_empty() && id < self.last_id) {
            return Some(self.entries_added);
        }
        let first = self.first_id();
        let gap = !self.max_deleted_id.is_zero() && self.max_deleted_id >= first;
        if id > self.last_id || gap || id > first {
            return None;
        }
        Some(self.entries_added - self.len as u64 + u64::from(id == first))
    }

    /// Returns the lag of a consumer group: the number of entries that it has not read yet, or `None` if this number is
    /// unknown. The lag is negative if a client set `entries_read` higher than the number of entries ever added.
    pub fn lag(&self, group: &Group) -> Option<i64> {
        if self.entries_added == 0 {
            return Some(0);
        }
        let known = group
            .entries_read
            .filter(|_| !self.has_gap_from(group.last_id));
        let read = known.or_else(|| self.count_up_to(group.last_id))?;
        Some(self.entries_added.wrapping_sub(read) as i64)
    }

    /// Updates a consumer group when the entry `id` is delivered to it: sets the group's last delivered ID, and the
    /// number of entries that it has read.
    pub fn advance(&self, group: &mut Group, id: StreamId) {
        if id <= group.last_id {
            return;
        }
        group.entries_read = match group.entries_read {
            Some(read) if !self.has_gap_from(id) => Some(read + 1),
            before if self.entries_added == 0 => before,
            _ => self.count_up_to(id),
        };
        group.last_id = id;
    }

    /// Returns the consumer groups in the order of their names.
    pub fn groups(&self) -> &BTreeMap<Box<[u8]>, Group> {
        &self.groups
    }

    /// Returns the consumer group with this name.
    pub fn group(&self, name: &[u8]) -> Option<&Group> {
        self.groups.get(name)
    }

    /// Returns a mutable reference to the consumer group with this name.
    pub(crate) fn group_mut(&mut self, name: &[u8]) -> Option<&mut Group> {
        self.groups.get_mut(name)
    }

    /// Adds a consumer group to the stream. Returns false if the name is already used.
    pub(crate) fn add_group(&mut self, name: &[u8], group: Group) -> bool {
        let new = !self.groups.contains_key(name);
        if new {
            self.groups.insert(name.into(), group);
        }
        new
    }

    /// Removes a consumer group from the stream. Returns whether it existed.
    pub(crate) fn remove_group(&mut self, name: &[u8]) -> bool {
        self.groups.remove(name).is_some()
    }

    /// Removes a consumer group temporarily, so that the caller can change it while it reads the entries of the stream.
    /// [`Stream::attach_group`] adds it again.
    pub(crate) fn detach_group(&mut self, name: &[u8]) -> Option<Group> {
        self.groups.get_mut(name).map(std::mem::take)
    }

    /// Adds a consumer group again that [`Stream::detach_group`] removed.
    pub(crate) fn attach_group(&mut self, name: &[u8], group: Group) {
        if let Some(slot) = self.groups.get_mut(name) {
            *slot = group;
        }
    }

    /// Returns the blocks that may contain entries with IDs in this range.
    fn blocks_in(
        &self,
        start: StreamId,
        end: StreamId,
    ) -> impl DoubleEndedIterator<Item = (&StreamId, &Box<Block>)> {
        let from = self
            .blocks
            .range(..=start)
            .next_back()
            .map_or(start, |(&key, _)| key);
        let range = (start <= end).then(|| self.blocks.range(from..=end));
        range.into_iter().flatten()
    }

    /// Returns whether a new entry of `bytes` bytes fits into the last block of the stream.
    fn last_block_takes(&self, bytes: usize, limits: &Limits) -> bool {
        let Some((_, block)) = self.blocks.last_key_value() else {
            return false;
        };
        let most_bytes = match limits.stream_node_max_bytes {
            0 => BLOCK_CEILING,
            most => most.min(BLOCK_CEILING),
        };
        let most_entries = match limits.stream_node_max_entries {
            0 => usize::MAX,
            most => most,
        };
        block.listpack_bytes() + bytes < most_bytes && block.appended() < most_entries
    }

    /// Starts a new block for an entry with this ID and these field names. The previous block releases its unused memory.
    fn start_block(&mut self, id: StreamId, fields: &[&[u8]]) {
        if let Some((&key, _)) = self.blocks.last_key_value() {
            self.change_block(key, Block::shrink_to_fit);
        }
        let block = Box::new(Block::new(id, fields));
        self.block_bytes += block.memory_bytes();
        self.blocks.insert(id, block);
    }

    /// Calls `change` with a block and updates `block_bytes`, the memory of all blocks. Removes the block if it then
    /// has no entries.
    fn change_block<R: Default>(
        &mut self,
        key: StreamId,
        change: impl FnOnce(&mut Block) -> R,
    ) -> R {
        let Some(block) = self.blocks.get_mut(&key) else {
            return R::default();
        };
        let before = block.memory_bytes();
        let result = change(block);
        self.block_bytes = self.block_bytes + block.memory_bytes() - before;
        if block.live() == 0 {
            self.block_bytes -= block.memory_bytes();
            self.blocks.remove(&key);
        }
        result
    }
}

/// Returns the number of nodes that Redis's radix tree has for the sorted `keys`, which have their first `depth` bytes
/// in common.
fn radix_nodes(keys: &[[u8; 16]], depth: usize) -> usize {
    let (Some(first), Some(last)) = (keys.first(), keys.last()) else {
        return 0;
    };
    let same = |at: &usize| first[*at] == last[*at];
    let common = (depth..16).take_while(same).count();
    let (stretch, branch) = (usize::from(common > 0), depth + common);
    if keys.len() == 1 {
        return stretch + 1;
    }
    let children = keys.chunk_by(|a, b| a.get(branch) == b.get(branch));
    let below: usize = children.map(|child| radix_nodes(child, branch + 1)).sum();
    stretch + 1 + below
}

#[cfg(test)]
mod tests {
    use super::{AddError, Limits, Stream, StreamId, TrimTo};
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    type Model = BTreeMap<StreamId, Vec<Vec<u8>>>;

    #[derive(Debug, Clone)]
    enum Op {
        Add(u64, u64, Vec<Vec<u8>>),
        Delete(usize),
        KeepNewest(usize),
        KeepFrom(usize),
    }

    fn fields() -> impl Strategy<Value = Vec<Vec<u8>>> {
        let pair = |name: &'static str| (Just(name), "[0-9]{0,3}|[a-z]{0,70}");
        let to_strings = |pairs: Vec<(&str, String)>| {
            pairs
                .into_iter()
                .flat_map(|(name, value)| [name.as_bytes().to_vec(), value.into_bytes()])
                .collect()
        };
        prop_oneof![
            4 => (pair("a"), pair("b")).prop_map(|(a, b)| vec![a, b]),
            1 => prop::collection::vec(prop_oneof![pair("a"), pair("other"), pair("")], 1..4),
        ]
        .prop_map(to_strings)
    }

    fn op() -> impl Strategy<Value = Op> {
        prop_oneof![
            20 => (0u64..3, 0u64..3, fields()).prop_map(|(ms, seq, fields)| Op::Add(ms, seq, fields)),
            4 => any::<usize>().prop_map(Op::Delete),
            1 => (0usize..80).prop_map(Op::KeepNewest),
            1 => any::<usize>().prop_map(Op::KeepFrom),
        ]
    }

    /// Returns an ID after `last` for a test entry. It is `ms` milliseconds later, and `seq` varies its sequence
    /// number.
    fn id_after(last: StreamId, ms: u64, seq: u64) -> StreamId {
        if ms == 0 {
            StreamId::new(last.ms, last.seq + 1 + seq)
        } else {
            StreamId::new(last.ms + ms, 2 - seq)
        }
    }

    fn apply(stream: &mut Stream, model: &mut Model, op: Op, limits: &Limits) {
        match op {
            Op::Add(ms, seq, fields) => {
                let id = id_after(stream.last_id, ms, seq);
                let borrowed: Vec<&[u8]> = fields.iter().map(Vec::as_slice).collect();
                assert_eq!(stream.add(id, &borrowed, limits), Ok(()));
                assert_eq!(stream.add(id, &borrowed, limits), Err(AddError::NotGreater));
                model.insert(id, fields);
            }
            Op::Delete(nth) => {
                let id = model
                    .keys()
                    .nth(nth % (model.len() + 1))
                    .copied()
                    .unwrap_or(StreamId::MAX);
                assert_eq!(stream.delete(id), model.remove(&id).is_some());
                assert!(!stream.contains(id));
            }
            Op::KeepNewest(most) => {
                let gone = model.len().saturating_sub(most);
                (0..gone).for_each(|_| drop(model.pop_first()));
                assert_eq!(stream.trim(TrimTo::Newest(most), false, 0), gone);
            }
            Op::KeepFrom(nth) => {
                let id = model
                    .keys()
                    .nth(nth % (model.len() + 1))
                    .copied()
                    .unwrap_or(StreamId::MIN);
                let kept = model.split_off(&id);
                let gone = std::mem::replace(model, kept).len();
                assert_eq!(stream.trim(TrimTo::From(id), false, 0), gone);
            }
        }
    }

    fn read<'a>(entry: super::Entry<'a>) -> (StreamId, Vec<Vec<u8>>) {
        let strings = entry
            .fields
            .flat_map(|(name, value)| [name.to_vec(), value.to_vec()]);
        (entry.id, strings.collect())
    }

    proptest! {
        #[test]
        fn behaves_like_a_map_by_id(
            entries in 1usize..12, bytes in prop_oneof![Just(0usize), 60usize..400],
            ops in prop::collection::vec(op(), 1..150), ends in any::<(usize, usize)>()
        ) {
            let limits = Limits { stream_node_max_entries: entries, stream_node_max_bytes: bytes, ..Limits::default() };
            let (mut stream, mut model) = (Stream::new(), Model::new());
            for op in ops {
                apply(&mut stream, &mut model, op, &limits);
                prop_assert_eq!(stream.len(), model.len());
                let blocks: usize = stream.blocks.values().map(|block| block.memory_bytes()).sum();
                prop_assert_eq!(stream.block_bytes, blocks);
            }
            prop_assert_eq!(stream.first_id(), model.keys().next().copied().unwrap_or_default());
            let nth = |n: usize| model.keys().nth(n % (model.len() + 1)).copied().unwrap_or(StreamId::MAX);
            let (start, end) = (nth(ends.0), nth(ends.1));
            let expected: Vec<_> = model.iter().filter(|(id, _)| start <= **id && **id <= end).map(|(id, f)| (*id, f.clone())).collect();
            prop_assert_eq!(&stream.range(start..=end).map(read).collect::<Vec<_>>(), &expected);
            prop_assert_eq!(stream.range_back(start..=end).map(read).collect::<Vec<_>>(), expected.into_iter().rev().collect::<Vec<_>>());
        }
    }

    #[test]
    fn approximate_trimming_removes_whole_blocks() {
        let limits = Limits {
            stream_node_max_entries: 10,
            ..Limits::default()
        };
        let mut stream = Stream::new();
        for ms in 1..=100 {
            stream
                .add(StreamId::new(ms, 0), &[b"f", b"v"], &limits)
                .unwrap();
        }
        assert_eq!(stream.trim(TrimTo::Newest(55), true, 30), 30);
        assert_eq!(stream.trim(TrimTo::Newest(55), true, 0), 10);
        assert_eq!((stream.len(), stream.blocks()), (60, 6));
        assert_eq!(stream.trim(TrimTo::From(StreamId::new(51, 0)), true, 0), 10);
        assert_eq!(stream.first_id(), StreamId::new(51, 0));
    }
}
