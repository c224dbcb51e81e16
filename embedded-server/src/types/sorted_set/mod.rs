//! Sorted sets: unique members that are ordered by score, and by their bytes if the scores are equal.
//!
//! A small sorted set is a packed list of members and scores. A large one is a hash table that maps members to scores, with a
//! B+tree that orders them. Every range, by rank, score or member, is first converted to a range of ranks. Counting, LIMIT
//! offsets and reverse order therefore work in the same way for all of them.

mod btree;
mod packed;

use super::hash_table::{LargeTable, RecordLayout, scan_step};
use super::limits::Limits;
use super::packed_list::{self, PackedList, Position};
use super::prefetch_step::PrefetchStep;
use super::thin::ThinBox;
use btree::{ElementPosition, Key, Tree};
use rand::{Rng, RngExt};
use std::cmp::Ordering;
use std::ops::Range;

/// Maximum size in bytes of a sorted set that is stored as a packed list, whatever the `zset-max-listpack-*` directives
/// allow. A change in a longer list would move too many bytes.
const PACKED_BYTES_MAX: usize = 1 << 30;

/// Up to this number of members and of bytes, a sorted set in the `skiplist` encoding is stored as a packed list too. A hash table and
/// a tree take more than 1 KiB, and are no faster for so few members.
const FEW_MEMBERS_MAX: usize = 8;
const FEW_BYTES_MAX: usize = 2048;

/// A sorted set. Scores are never NaN.
#[derive(Debug, Clone)]
pub struct SortedSet(Repr);

#[derive(Debug, Clone)]
enum Repr {
    /// The `listpack` encoding.
    PackedList(PackedList),
    /// The `skiplist` encoding with few members.
    Few(PackedList),
    /// The `skiplist` encoding with any number of members.
    Tree(ThinBox<Large>),
}

/// A sorted set in the `skiplist` encoding: a hash table that maps members to scores, and a B+tree that orders the
/// members.
#[derive(Debug, Clone)]
struct Large {
    table: MemberTable,
    tree: Tree,
}

type MemberTable = LargeTable<ScoredMembers>;

/// The records of a sorted set: the 8 bytes of the score, and the member.
#[derive(Debug, Clone, Default)]
struct ScoredMembers;

/// The lower or upper limit of a range of scores, as in ZRANGE with BYSCORE.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct ScoreBound {
    /// The score, or an infinity for a range without this bound.
    pub score: f64,
    /// Whether the range excludes members with exactly this score.
    pub exclusive: bool,
}

/// The lower or upper limit of a range of members that all have the same score, as in ZRANGE with BYLEX.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LexBound<'a> {
    /// The limit `-` in ZRANGE with BYLEX, which is below every member.
    Lowest,
    /// The limit `+` in ZRANGE with BYLEX, which is above every member.
    Highest,
    /// The limit `[member` in ZRANGE with BYLEX. The range includes this member.
    Included(&'a [u8]),
    /// The limit `(member` in ZRANGE with BYLEX. The range excludes this member.
    Excluded(&'a [u8]),
}

impl RecordLayout for ScoredMembers {
    #[inline]
    fn key(record: &[u8]) -> &[u8] {
        split_record(record).0
    }
}

/// Returns the member and the score in a record.
#[inline]
fn split_record(record: &[u8]) -> (&[u8], f64) {
    let parts = record.split_first_chunk();
    parts.map_or((&[], 0.0), |(score, member)| {
        (member, f64::from_le_bytes(*score))
    })
}

/// Compares a member and its score with `other`: first the scores, then the bytes of the members.
#[inline]
fn order(score: f64, member: &[u8], other: Key<'_>) -> Ordering {
    score
        .partial_cmp(&other.score)
        .unwrap_or(Ordering::Equal)
        .then_with(|| member.cmp(other.member))
}

impl ScoreBound {
    /// Returns whether `score` is below a range whose minimum is this bound.
    #[inline]
    fn begins_after(self, score: f64) -> bool {
        score < self.score || (self.exclusive && score == self.score)
    }

    /// Returns whether `score` is not above a range whose maximum is this bound.
    #[inline]
    fn reaches(self, score: f64) -> bool {
        score < self.score || (!self.exclusive && score == self.score)
    }
}

impl LexBound<'_> {
    /// Returns whether `member` is below a range whose minimum is this bound.
    #[inline]
    fn begins_after(self, member: &[u8]) -> bool {
        match self {
            LexBound::Lowest => false,
            LexBound::Highest => true,
            LexBound::Included(bound) => member < bound,
            LexBound::Excluded(bound) => member <= bound,
        }
    }

    /// Returns whether `member` is not above a range whose maximum is this bound.
    #[inline]
    fn reaches(self, member: &[u8]) -> bool {
        match self {
            LexBound::Lowest => false,
            LexBound::Highest => true,
            LexBound::Included(bound) => member <= bound,
            LexBound::Excluded(bound) => member < bound,
        }
    }
}

impl Large {
    /// Creates a hash table and a tree with these `len` members.
    fn of<'a>(
        members: impl Iterator<Item = (&'a [u8], f64)>,
        len: usize,
        limits: &Limits,
    ) -> ThinBox<Large> {
        let mut large = ThinBox::new(Large {
            table: LargeTable::for_records(len, limits.hash_seed),
            tree: Tree::new(),
        });
        members.for_each(|(member, score)| large.insert(member, score));
        large
    }

    /// Returns the index of a member in the hash table, and its score.
    #[inline]
    fn find(&self, member: &[u8]) -> Option<(usize, f64)> {
        let (id, record) = self.table.find(member)?;
        Some((id, split_record(record).1))
    }

    /// Returns the member at index `id` of the hash table, and its score.
    #[inline(always)]
    fn at(&self, id: usize) -> Option<(&[u8], f64)> {
        self.table.at(id).map(split_record)
    }

    fn memory_bytes(&self) -> usize {
        ThinBox::<Large>::BYTES + self.table.memory_bytes() + self.tree.memory_bytes()
    }

    fn insert(&mut self, member: &[u8], score: f64) {
        let id = self.table.push(member, &[&score.to_le_bytes(), member]);
        self.tree
            .insert(&self.table, Key { score, member }, id as u32);
    }

    fn update_score(&mut self, id: usize, member: &[u8], old: f64, new: f64) {
        if !self
            .tree
            .update_score(&self.table, Key { score: old, member }, new)
        {
            self.tree.remove(&self.table, Key { score: old, member });
            self.tree
                .insert(&self.table, Key { score: new, member }, id as u32);
        }
        if let Some(score) = self.table.at_mut(id).and_then(<[u8]>::first_chunk_mut) {
            *score = new.to_le_bytes();
        }
    }

    /// Removes the member at index `id` of the hash table.
    fn remove_at(&mut self, id: usize) {
        let Some((member, score)) = self.table.at(id).map(split_record) else {
            return;
        };
        self.tree.remove(&self.table, Key { score, member });
        let last = self.table.len() - 1;
        if id != last
            && let Some((member, score)) = self.table.at(last).map(split_record)
        {
            let key = Key { score, member };
            self.tree.renumber(&self.table, key, last as u32, id as u32);
        }
        self.table.swap_remove(id);
    }
}

impl Default for SortedSet {
    fn default() -> Self {
        SortedSet(Repr::PackedList(PackedList::new()))
    }
}

impl SortedSet {
    /// Prefetches the memory that the next lookup of `member` reads. See [`Value::prefetch`](super::Value::prefetch).
    #[inline]
    pub(super) fn prefetch(&self, member: &[u8], step: PrefetchStep) {
        if let Repr::Tree(large) = &self.0 {
            large.table.prefetch(member, step);
        }
    }

    /// Returns the number of members if the sorted set has a hash index, otherwise 0.
    #[inline]
    pub(super) fn indexed_len(&self) -> usize {
        match &self.0 {
            Repr::PackedList(_) | Repr::Few(_) => 0,
            Repr::Tree(large) => large.table.len(),
        }
    }

    /// Creates an empty sorted set.
    pub fn new() -> Self {
        SortedSet::default()
    }

    /// Creates an empty sorted set in the `skiplist` encoding, to load an RDB value. After all members are added, the caller must
    /// call [`shrink_to_encoding`](Self::shrink_to_encoding).
    pub(crate) fn with_skiplist_encoding(limits: &Limits) -> Self {
        SortedSet(Repr::Tree(Large::of(std::iter::empty(), 0, limits)))
    }

    /// Changes the sorted set to a packed list if all its members fit. As when Redis loads an RDB file, a score of -0
    /// stays as it is in a large sorted set and becomes 0 in a packed list.
    pub(crate) fn shrink_to_encoding(&mut self, limits: &Limits) {
        let fits = self.len() <= limits.zset_max_listpack_entries
            && self
                .iter()
                .all(|(member, _)| member.len() <= limits.zset_max_listpack_value);
        let mut packed = match fits {
            true => SortedSet::new(),
            false if self.len() <= FEW_MEMBERS_MAX => SortedSet(Repr::Few(PackedList::new())),
            false => return,
        };
        for (member, score) in self.iter() {
            packed.insert(member, score, limits);
            if matches!(packed.0, Repr::Tree(_)) {
                return;
            }
        }
        *self = packed;
    }

    /// Returns the number of members.
    #[inline]
    pub fn len(&self) -> usize {
        match &self.0 {
            Repr::PackedList(packed) | Repr::Few(packed) => packed.len(),
            Repr::Tree(large) => large.table.len(),
        }
    }

    /// Returns whether the sorted set is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the heap memory of the sorted set in bytes.
    pub fn memory_bytes(&self) -> usize {
        match &self.0 {
            Repr::PackedList(packed) | Repr::Few(packed) => packed.memory_bytes(),
            Repr::Tree(large) => large.memory_bytes(),
        }
    }

    /// Returns the name of the sorted set's encoding, as `OBJECT ENCODING` replies it.
    pub fn encoding(&self) -> &'static str {
        match &self.0 {
            Repr::PackedList(_) => "listpack",
            Repr::Few(_) | Repr::Tree(_) => "skiplist",
        }
    }

    /// Returns the score of a member.
    #[inline]
    pub fn score(&self, member: &[u8]) -> Option<f64> {
        match &self.0 {
            Repr::PackedList(packed) | Repr::Few(packed) => {
                Some(packed::find(packed, member)?.score)
            }
            Repr::Tree(large) => Some(large.find(member)?.1),
        }
    }

    /// Calls `decide` with the current score of a member, or `None` if it does not exist, and sets the score that `decide`
    /// returns. If `decide` returns `None`, nothing changes. The new score must not be NaN. Returns the previous score.
    #[inline]
    pub(crate) fn upsert(
        &mut self,
        member: &[u8],
        limits: &Limits,
        decide: impl FnOnce(Option<f64>) -> Option<f64>,
    ) -> Option<f64> {
        match &mut self.0 {
            Repr::PackedList(packed) | Repr::Few(packed) => {
                let found = packed::find(packed, member);
                let (at, old) = found.map(|found| (found.at, found.score)).unzip();
                if let Some(new) = decide(old) {
                    self.put_packed(at, member, new, limits);
                }
                old
            }
            Repr::Tree(large) => {
                let (id, old) = large.find(member).unzip();
                match (decide(old), id, old) {
                    (Some(new), Some(id), Some(old)) if new.to_bits() != old.to_bits() => {
                        large.update_score(id, member, old, new);
                    }
                    (Some(new), None, _) => large.insert(member, new),
                    _ => {}
                }
                old
            }
        }
    }

    /// Adds a member or changes its score, which must not be NaN. Returns the previous score.
    #[inline]
    pub fn insert(&mut self, member: &[u8], score: f64, limits: &Limits) -> Option<f64> {
        self.upsert(member, limits, |_| Some(score))
    }

    /// Removes a member. Returns its score.
    pub fn remove(&mut self, member: &[u8]) -> Option<f64> {
        match &mut self.0 {
            Repr::PackedList(packed) | Repr::Few(packed) => {
                let found = packed::find(packed, member)?;
                packed.remove(found.at, 1);
                Some(found.score)
            }
            Repr::Tree(large) => {
                let (id, score) = large.find(member)?;
                large.remove_at(id);
                Some(score)
            }
        }
    }

    /// Returns the rank of a member: the number of members before it in the order of the scores.
    pub fn rank(&self, member: &[u8]) -> Option<usize> {
        match &self.0 {
            Repr::PackedList(packed) | Repr::Few(packed) => {
                Some(packed::find(packed, member)?.rank)
            }
            Repr::Tree(large) => {
                let score = large.find(member)?.1;
                Some(large.tree.rank_of(&large.table, Key { score, member }))
            }
        }
    }

    /// Returns the ranks of all members whose scores are between `min` and `max`.
    pub(crate) fn ranks_by_score(&self, min: ScoreBound, max: ScoreBound) -> Range<usize> {
        let start = self.count_before(|score, _| min.begins_after(score));
        let end = self.count_before(|score, _| max.reaches(score));
        start..end.max(start)
    }

    /// Returns the ranks of all members between `min` and `max` in byte order. All members must have the same score.
    pub(crate) fn ranks_by_lex(&self, min: LexBound<'_>, max: LexBound<'_>) -> Range<usize> {
        let start = self.count_before(|_, member| min.begins_after(member()));
        let end = self.count_before(|_, member| max.reaches(member()));
        start..end.max(start)
    }

    /// Returns the member at this rank and its score, or `None` if the sorted set has fewer members.
    pub fn at(&self, rank: usize) -> Option<(&[u8], f64)> {
        self.range(rank..rank.saturating_add(1)).next()
    }

    /// Returns the members with these ranks and their scores, in ascending order.
    pub fn range(&self, ranks: Range<usize>) -> Iter<'_> {
        self.walk(ranks, false)
    }

    /// Returns the members with these ranks and their scores, in descending order.
    pub(crate) fn range_back(&self, ranks: Range<usize>) -> Iter<'_> {
        self.walk(ranks, true)
    }

    /// Returns all members and their scores, in ascending order.
    pub fn iter(&self) -> Iter<'_> {
        self.range(0..self.len())
    }

    /// Removes the members with these ranks. Returns the number of removed members.
    pub(crate) fn remove_range(&mut self, ranks: Range<usize>) -> usize {
        let end = ranks.end.min(self.len());
        let count = end.saturating_sub(ranks.start);
        match &mut self.0 {
            Repr::PackedList(packed) | Repr::Few(packed) => {
                if let Some(at) = packed.seek(ranks.start) {
                    packed.remove(at, count);
                }
            }
            Repr::Tree(large) => {
                for _ in 0..count {
                    let id = large
                        .tree
                        .place(ranks.start)
                        .and_then(|place| large.tree.id_at(place));
                    let Some(id) = id else { break };
                    large.remove_at(id as usize);
                }
            }
        }
        count
    }

    /// Returns a random member and its score. Each member has the same probability.
    pub fn random<R: Rng + ?Sized>(&self, rng: &mut R) -> Option<(&[u8], f64)> {
        match (self.len(), &self.0) {
            (0, _) => None,
            (len, Repr::PackedList(_) | Repr::Few(_)) => self.at(rng.random_range(0..len)),
            (len, Repr::Tree(large)) => large.at(rng.random_range(0..len)),
        }
    }

    /// Implements ZSCAN: calls `visit` for about `count` members and returns the next cursor. Cursor 0 starts a scan, and a
    /// returned 0 ends it.
    ///
    /// A member that exists during the whole scan is visited at least once. A packed list is visited in one call.
    pub fn scan(&self, cursor: u64, count: usize, mut visit: impl FnMut(&[u8], f64)) -> u64 {
        let Repr::Tree(large) = &self.0 else {
            self.iter().for_each(|(member, score)| visit(member, score));
            return 0;
        };
        let (ids, next) = scan_step(large.table.len(), cursor, count);
        ids.rev()
            .filter_map(|id| large.at(id))
            .for_each(|(member, score)| visit(member, score));
        next
    }

    /// Returns the number of members for which `before` returns true. These must be the first members in order.
    /// `before` gets the score and a function that returns the member, so that the member is read only if the score
    /// does not decide.
    fn count_before<'a>(&'a self, before: impl Fn(f64, &dyn Fn() -> &'a [u8]) -> bool) -> usize {
        match &self.0 {
            Repr::PackedList(packed) | Repr::Few(packed) => packed
                .iter()
                .map(packed::decode)
                .take_while(|&(member, score)| before(score, &|| member))
                .count(),
            Repr::Tree(large) => large
                .tree
                .rank(|score, id| before(score, &|| btree::member(&large.table, id))),
        }
    }

    fn walk(&self, ranks: Range<usize>, back: bool) -> Iter<'_> {
        let end = ranks.end.min(self.len());
        let start = ranks.start.min(end);
        let walk = match &self.0 {
            Repr::PackedList(packed) | Repr::Few(packed) => {
                Walk::PackedList(packed.iter_between(start..end))
            }
            Repr::Tree(large) => {
                let first = if back { end.wrapping_sub(1) } else { start };
                Walk::Tree {
                    large,
                    place: large.tree.place(first),
                    left: end - start,
                }
            }
        };
        Iter { walk, back }
    }

    /// Adds a member to the packed list or changes its score. `at` is the current position of the member if it exists. Changes to
    /// the `skiplist` encoding, and to a tree, if the list would become too large.
    fn put_packed(&mut self, at: Option<Position>, member: &[u8], mut score: f64, limits: &Limits) {
        if let Repr::PackedList(packed) = &mut self.0 {
            let fits = at.is_some()
                || (packed.len() < limits.zset_max_listpack_entries
                    && member.len() <= limits.zset_max_listpack_value
                    && packed.byte_len() + member.len() <= PACKED_BYTES_MAX);
            if fits {
                // This turns -0 into 0. Redis's listpack encoding loses the sign too.
                score += 0.0;
            } else {
                self.0 = Repr::Few(std::mem::take(packed));
            }
        }
        let is_few = matches!(self.0, Repr::Few(_));
        let (Repr::PackedList(packed) | Repr::Few(packed)) = &mut self.0 else {
            return;
        };
        if let Some(at) = at {
            packed.remove(at, 1);
        } else if is_few
            && (packed.len() >= FEW_MEMBERS_MAX || packed.byte_len() + member.len() > FEW_BYTES_MAX)
        {
            let members = packed.iter().map(packed::decode).chain([(member, score)]);
            self.0 = Repr::Tree(Large::of(members, packed.len() + 1, limits));
            return;
        }
        packed::insert(packed, Key { score, member });
    }
}

/// An iterator over members with their scores, in ascending or descending order.
#[derive(Debug, Clone)]
pub struct Iter<'a> {
    walk: Walk<'a>,
    back: bool,
}

#[derive(Debug, Clone)]
enum Walk<'a> {
    PackedList(packed_list::Iter<'a>),
    Tree {
        large: &'a Large,
        place: Option<ElementPosition>,
        left: usize,
    },
}

impl<'a> Iterator for Iter<'a> {
    type Item = (&'a [u8], f64);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        match &mut self.walk {
            Walk::PackedList(elements) if self.back => elements.next_back().map(packed::decode),
            Walk::PackedList(elements) => elements.next().map(packed::decode),
            Walk::Tree { large, place, left } => {
                *left = left.checked_sub(1)?;
                let here = (*place)?;
                let id = large.tree.id_at(here)?;
                *place = large.tree.step(here, self.back);
                large.at(id as usize)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{LexBound, Limits, Repr, ScoreBound, SortedSet};
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    type Model = BTreeMap<Vec<u8>, f64>;

    #[derive(Debug, Clone)]
    enum Op {
        Insert(Vec<u8>, f64),
        Remove(Vec<u8>),
        RemoveRange(usize, usize),
        /// Adds many members to the sorted set at once, so that the B+tree gets more levels.
        Fill(u16, f64),
    }

    fn member() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![
            6 => (0u16..400).prop_map(|i| format!("m{i}").into_bytes()),
            1 => (0u16..40).prop_map(|i| format!("a member too long to stay inside {i}").into_bytes()),
        ]
    }

    fn score() -> impl Strategy<Value = f64> {
        prop_oneof![
            4 => (-3i32..4).prop_map(f64::from),
            2 => any::<i32>().prop_map(f64::from),
            2 => -1e9..1e9f64,
            1 => (-99_999i32..99_999).prop_map(|cents| f64::from(cents) / 100.0),
            1 => prop_oneof![Just(-0.0), Just(f64::INFINITY), Just(f64::NEG_INFINITY)],
        ]
    }

    fn op() -> impl Strategy<Value = Op> {
        prop_oneof![
            8 => (member(), score()).prop_map(|(m, s)| Op::Insert(m, s)),
            4 => member().prop_map(Op::Remove),
            1 => (0usize..3000, 0usize..900).prop_map(|(start, n)| Op::RemoveRange(start, n)),
            1 => (0u16..6000, score()).prop_map(|(n, s)| Op::Fill(n, s)),
        ]
    }

    /// Returns the members that the sorted set should contain and their scores, in order.
    fn sorted(model: &Model) -> Vec<(Vec<u8>, f64)> {
        let mut all: Vec<_> = model
            .iter()
            .map(|(member, score)| (member.clone(), *score))
            .collect();
        all.sort_by(|a, b| a.1.partial_cmp(&b.1).unwrap().then_with(|| a.0.cmp(&b.0)));
        all
    }

    fn apply(zset: &mut SortedSet, model: &mut Model, op: Op, limits: &Limits) {
        match op {
            Op::Insert(member, score) => {
                assert_eq!(
                    zset.insert(&member, score, limits),
                    model.insert(member, score)
                );
            }
            Op::Remove(member) => assert_eq!(zset.remove(&member), model.remove(&member)),
            Op::RemoveRange(start, n) => {
                let gone: Vec<_> = sorted(model).into_iter().skip(start).take(n).collect();
                assert_eq!(zset.remove_range(start..start + n), gone.len());
                model.retain(|member, _| !gone.iter().any(|(other, _)| other == member));
            }
            Op::Fill(n, step) => {
                for i in 0..n {
                    let (member, score) = (
                        format!("f{i}").into_bytes(),
                        f64::from(i) * step.clamp(-9.0, 9.0),
                    );
                    zset.insert(&member, score, limits);
                    model.insert(member, score);
                }
            }
        }
    }

    /// Checks that the read methods of the sorted set return the members and scores of `model`.
    fn check(zset: &SortedSet, model: &Model) {
        let all = sorted(model);
        assert_eq!(zset.len(), all.len());
        let same = |found: (&[u8], f64), expected: &(Vec<u8>, f64)| {
            found.0 == &expected.0[..] && found.1 == expected.1
        };
        assert!(
            zset.iter()
                .zip(&all)
                .all(|(found, expected)| same(found, expected))
        );
        assert!(
            zset.range_back(0..all.len())
                .zip(all.iter().rev())
                .all(|(found, expected)| same(found, expected))
        );
        assert_eq!(zset.range_back(0..usize::MAX).count(), all.len());
        for (rank, expected) in all.iter().enumerate().step_by(7) {
            assert_eq!(zset.rank(&expected.0), Some(rank));
            assert!(same(zset.at(rank).unwrap(), expected));
        }
        if let Repr::Tree(large) = &zset.0 {
            large.tree.check();
        }
    }

    #[test]
    fn few_long_members_are_a_skiplist_that_keeps_the_sign_of_zero() {
        let limits = Limits::default();
        let mut zset = SortedSet::new();
        zset.insert(b"short", -0.0, &limits);
        for number in 0..12 {
            zset.insert(&[number; 65], -0.0, &limits);
            let mut loaded = SortedSet::with_skiplist_encoding(&limits);
            for (member, score) in zset.range_back(0..zset.len()) {
                loaded.insert(member, score, &limits);
            }
            loaded.shrink_to_encoding(&limits);
            for zset in [&zset, &loaded] {
                assert_eq!(zset.encoding(), "skiplist");
                assert_eq!(matches!(zset.0, Repr::Few(_)), zset.len() <= 8);
                let positive = zset.iter().filter(|(_, score)| score.is_sign_positive());
                assert!(positive.map(|(member, _)| member).eq([b"short"]));
            }
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn behaves_like_a_sorted_map(max in 0usize..40, ops in prop::collection::vec(op(), 1..60)) {
            let limits = Limits { zset_max_listpack_entries: max, ..Limits::default() };
            let (mut zset, mut model) = (SortedSet::new(), Model::new());
            for op in ops {
                apply(&mut zset, &mut model, op, &limits);
                check(&zset, &model);
            }
            while let Some(member) = model.keys().nth(model.len() / 2).cloned() {
                prop_assert_eq!(zset.remove(&member), model.remove(&member));
            }
            check(&zset, &model);
        }

        #[test]
        fn score_ranges_equal_a_filter(
            max in prop_oneof![Just(0usize), Just(1000)],
            members in prop::collection::vec((member(), score()), 0..200),
            bounds in ((score(), any::<bool>()), (score(), any::<bool>()))
        ) {
            let limits = Limits { zset_max_listpack_entries: max, ..Limits::default() };
            let mut zset = SortedSet::new();
            for (member, score) in &members {
                zset.insert(member, *score, &limits);
            }
            let ((low, low_out), (high, high_out)) = bounds;
            let inside = |score: f64| {
                (score > low || (!low_out && score == low)) && (score < high || (!high_out && score == high))
            };
            let ranks = zset.ranks_by_score(
                ScoreBound { score: low, exclusive: low_out },
                ScoreBound { score: high, exclusive: high_out },
            );
            let expected: Vec<_> = zset.iter().filter(|(_, score)| inside(*score)).collect();
            prop_assert_eq!(zset.range(ranks).collect::<Vec<_>>(), expected);
        }

        #[test]
        fn lexical_ranges_equal_a_filter(
            max in prop_oneof![Just(0usize), Just(1000)],
            members in prop::collection::btree_set(member(), 0..200),
            low in member(), high in member(), low_out: bool, high_out: bool
        ) {
            let limits = Limits { zset_max_listpack_entries: max, ..Limits::default() };
            let mut zset = SortedSet::new();
            for member in &members {
                zset.insert(member, 0.0, &limits);
            }
            let bound = |out, member| if out { LexBound::Excluded(member) } else { LexBound::Included(member) };
            let ranks = zset.ranks_by_lex(bound(low_out, &low[..]), bound(high_out, &high[..]));
            let inside = |m: &Vec<u8>| (*m > low || (!low_out && *m == low)) && (*m < high || (!high_out && *m == high));
            let expected: Vec<_> = members.iter().filter(|member| inside(member)).map(|member| (&member[..], 0.0)).collect();
            prop_assert_eq!(zset.range(ranks).collect::<Vec<_>>(), expected);
            prop_assert_eq!(zset.ranks_by_lex(LexBound::Lowest, LexBound::Highest), 0..members.len());
            prop_assert_eq!(zset.ranks_by_lex(LexBound::Highest, LexBound::Lowest).len(), 0);
        }
    }
}
