//! Sets. A small set of integers is a sorted array, any other set is a hash table.

use super::either::Either;
use super::hash_table::{RecordLayout, RecordTable};
use super::intset::{IntSet, parse_integer};
use super::limits::Limits;
use super::prefetch_step::PrefetchStep;
use rand::{Rng, RngExt};
use std::ops::ControlFlow;

/// Maximum number of members of a set that is stored as a sorted array, whatever `set-max-intset-entries` allows. Redis
/// has the same limit.
const INTSET_CEILING: usize = 1 << 30;

/// A set of unique byte strings.
#[derive(Debug, Clone)]
pub struct Set(Repr);

#[derive(Debug, Clone)]
enum Repr {
    Integers(IntSet),
    Table(RecordTable<Members>),
}

/// The records of a set: each is a member.
#[derive(Debug, Clone, Default)]
struct Members;

impl RecordLayout for Members {
    /// Redis stores up to 128 members of up to 64 bytes in a listpack.
    const SHORT_BYTES_MAX: usize = 64;

    #[inline]
    fn key(record: &[u8]) -> &[u8] {
        record
    }
}

/// A member of a set, as the set stores it: an integer or a byte string.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Member<'a> {
    /// A member of a set that is a sorted array of integers.
    Integer(i64),
    /// A member of a set that is a hash table.
    Bytes(&'a [u8]),
}

impl<'a> Member<'a> {
    /// Returns the member as bytes. The digits of an integer are written to `digits`.
    #[inline]
    pub fn bytes<'b>(self, digits: &'b mut itoa::Buffer) -> &'b [u8]
    where
        'a: 'b,
    {
        match self {
            Member::Integer(value) => digits.format(value).as_bytes(),
            Member::Bytes(bytes) => bytes,
        }
    }

    /// Returns a copy of the member as bytes.
    pub fn to_vec(self) -> Vec<u8> {
        self.bytes(&mut itoa::Buffer::new()).to_vec()
    }
}

impl Default for Set {
    fn default() -> Self {
        Set(Repr::Integers(IntSet::default()))
    }
}

impl Set {
    /// Prefetches the memory that the next lookup of `member` reads. See [`Value::prefetch`](super::Value::prefetch).
    #[inline]
    pub(super) fn prefetch(&self, member: &[u8], step: PrefetchStep) {
        if let Repr::Table(table) = &self.0 {
            table.prefetch(member, step);
        }
    }

    /// Returns the number of members if the set has a hash index, otherwise 0.
    #[inline]
    pub(super) fn indexed_len(&self) -> usize {
        match &self.0 {
            Repr::Integers(_) => 0,
            Repr::Table(table) => table.indexed_len(),
        }
    }

    /// Creates an empty set.
    pub fn new() -> Self {
        Set::default()
    }

    /// Returns the number of members.
    #[inline]
    pub fn len(&self) -> usize {
        match &self.0 {
            Repr::Integers(integers) => integers.len(),
            Repr::Table(table) => table.len(),
        }
    }

    /// Returns whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the heap memory of the set in bytes.
    pub fn memory_bytes(&self) -> usize {
        match &self.0 {
            Repr::Integers(integers) => integers.memory_bytes(),
            Repr::Table(table) => table.memory_bytes(),
        }
    }

    /// Returns the name of the set's encoding, as `OBJECT ENCODING` replies it.
    pub fn encoding(&self) -> &'static str {
        match &self.0 {
            Repr::Integers(_) => "intset",
            Repr::Table(_) => "hashtable",
        }
    }

    /// Returns whether the set contains `member`.
    #[inline]
    pub fn contains(&self, member: &[u8]) -> bool {
        match &self.0 {
            Repr::Integers(integers) => {
                parse_integer(member).is_some_and(|value| integers.contains(value))
            }
            Repr::Table(table) => table.find(member).is_some(),
        }
    }

    /// Returns whether the set contains `member`, which comes from another set. If both sets store integers, no
    /// conversion to bytes is needed.
    #[inline]
    fn contains_member(&self, member: Member<'_>) -> bool {
        match (&self.0, member) {
            (Repr::Integers(integers), Member::Integer(value)) => integers.contains(value),
            (_, member) => self.contains(member.bytes(&mut itoa::Buffer::new())),
        }
    }

    /// Adds `member`. Returns whether it is new.
    pub fn add(&mut self, member: &[u8], limits: &Limits) -> bool {
        if let Repr::Table(table) = &mut self.0 {
            let new = table.find(member).is_none();
            if new {
                table.push(member, &[member], limits.hash_seed);
            }
            return new;
        }
        if let Some(value) = parse_integer(member) {
            return self.add_integer(value, limits);
        }
        self.convert_to_hashtable(limits);
        self.add(member, limits)
    }

    /// Adds `member`, which comes from another set. Returns whether it is new.
    pub(crate) fn add_member(&mut self, member: Member<'_>, limits: &Limits) -> bool {
        match (&self.0, member) {
            (Repr::Integers(_), Member::Integer(value)) => self.add_integer(value, limits),
            (_, member) => self.add(member.bytes(&mut itoa::Buffer::new()), limits),
        }
    }

    /// Removes `member`. Returns whether it existed.
    pub fn remove(&mut self, member: &[u8]) -> bool {
        match &mut self.0 {
            Repr::Integers(integers) => {
                parse_integer(member).is_some_and(|value| integers.remove(value))
            }
            Repr::Table(table) => {
                let id = table.find(member).map(|(id, _)| id);
                id.map(|id| table.swap_remove(id)).is_some()
            }
        }
    }

    /// Returns the member at `index`. The order of the members stays the same until the set changes.
    #[inline]
    pub fn at(&self, index: usize) -> Option<Member<'_>> {
        match &self.0 {
            Repr::Integers(integers) => integers.get(index).map(Member::Integer),
            Repr::Table(table) => table.at(index).map(Member::Bytes),
        }
    }

    /// Returns a random member. Each member has the same probability.
    pub fn random<R: Rng + ?Sized>(&self, rng: &mut R) -> Option<Member<'_>> {
        match self.len() {
            0 => None,
            len => self.at(rng.random_range(0..len)),
        }
    }

    /// Removes and returns a random member. Each member has the same probability.
    pub fn pop<R: Rng + ?Sized>(&mut self, rng: &mut R) -> Option<Vec<u8>> {
        let index = (!self.is_empty()).then(|| rng.random_range(0..self.len()))?;
        let member = self.at(index)?.to_vec();
        match &mut self.0 {
            Repr::Integers(integers) => integers.remove_at(index),
            Repr::Table(table) => table.swap_remove(index),
        }
        Some(member)
    }

    /// Returns an iterator over the members, in the order of their indexes.
    pub fn iter(&self) -> impl Iterator<Item = Member<'_>> {
        match &self.0 {
            Repr::Integers(integers) => Either::Left(integers.iter().map(Member::Integer)),
            Repr::Table(table) => Either::Right(table.iter().map(Member::Bytes)),
        }
    }

    /// Implements SSCAN: calls `visit` for about `count` members and returns the next cursor. Cursor 0 starts a scan, and a
    /// returned 0 ends it.
    ///
    /// A member that exists during the whole scan is visited at least once. A sorted array is visited in one call.
    pub fn scan(&self, cursor: u64, count: usize, mut visit: impl FnMut(Member<'_>)) -> u64 {
        let Repr::Table(table) = &self.0 else {
            self.iter().for_each(visit);
            return 0;
        };
        table.scan(cursor, count, |member| visit(Member::Bytes(member)))
    }

    /// Adds an integer to a set that is a sorted array. Changes the set to a hash table if the array then has too many
    /// members.
    fn add_integer(&mut self, value: i64, limits: &Limits) -> bool {
        let Repr::Integers(integers) = &mut self.0 else {
            return false;
        };
        let new = integers.insert(value);
        if new && integers.len() > limits.set_max_intset_entries.min(INTSET_CEILING) {
            self.convert_to_hashtable(limits);
        }
        new
    }

    /// Changes the set from a sorted array to the `hashtable` encoding.
    fn convert_to_hashtable(&mut self, limits: &Limits) {
        let mut table = RecordTable::for_records(self.len(), 0, limits.hash_seed);
        let mut digits = itoa::Buffer::new();
        for member in self.iter() {
            let member = member.bytes(&mut digits);
            table.push(member, &[member], limits.hash_seed);
        }
        self.0 = Repr::Table(table);
    }
}

/// Calls `visit` with the members that all `sets` contain, until `visit` returns `Break`. The intersection of no sets is empty.
///
/// The function checks each member of the smallest set, so it takes time proportional to the size of that set times the number of
/// sets.
pub(crate) fn intersect<'a>(
    sets: &[&'a Set],
    mut visit: impl FnMut(Member<'a>) -> ControlFlow<()>,
) {
    let mut ordered = sets.to_vec();
    ordered.sort_by_key(|set| set.len());
    let Some((smallest, others)) = ordered.split_first() else {
        return;
    };
    for member in smallest.iter() {
        let common = others.iter().all(|set| set.contains_member(member));
        if common && visit(member).is_break() {
            return;
        }
    }
}

/// Returns the union of `sets`: the members that at least one of them contains.
pub fn union(sets: &[&Set], limits: &Limits) -> Set {
    let mut result = Set::new();
    for member in sets.iter().flat_map(|set| set.iter()) {
        result.add_member(member, limits);
    }
    result
}

/// Returns the members of `first` that none of `others` contains.
pub fn difference(first: &Set, others: &[&Set], limits: &Limits) -> Set {
    let mut result = Set::new();
    // The largest of the other sets are checked first, since they are the most likely to contain a member.
    let mut others = others.to_vec();
    others.sort_by_key(|set| std::cmp::Reverse(set.len()));
    for member in first
        .iter()
        .filter(|&member| !others.iter().any(|set| set.contains_member(member)))
    {
        result.add_member(member, limits);
    }
    result
}

#[cfg(test)]
mod tests {
    use super::{Limits, Member, Set, difference, intersect, union};
    use proptest::prelude::*;
    use rand::SeedableRng;
    use rand::rngs::StdRng;
    use std::collections::BTreeSet;
    use std::ops::ControlFlow;

    type Model = BTreeSet<Vec<u8>>;

    fn member() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![
            30 => (0i64..40).prop_map(|i| i.to_string().into_bytes()),
            1 => "[a-c]{1,2}".prop_map(String::into_bytes),
            1 => "[a-c]{25}".prop_map(String::into_bytes),
        ]
    }

    fn members(set: &Set) -> Model {
        let all: Vec<_> = set.iter().map(Member::to_vec).collect();
        assert_eq!(all.len(), set.len());
        all.into_iter().collect()
    }

    fn build(model: &Model, limits: &Limits) -> Set {
        let mut set = Set::new();
        model
            .iter()
            .for_each(|member| assert!(set.add(member, limits)));
        set
    }

    proptest! {
        #[test]
        fn behaves_like_a_set(max in 4usize..64, ops in prop::collection::vec((0u8..5, member()), 1..200)) {
            let limits = Limits { set_max_intset_entries: max, ..Limits::default() };
            let (mut set, mut model, mut rng) = (Set::new(), Model::new(), StdRng::seed_from_u64(1));
            let mut integers = true;
            for (kind, member) in ops {
                match kind {
                    0 => prop_assert_eq!(set.remove(&member), model.remove(&member)),
                    1 => {
                        let popped = set.pop(&mut rng);
                        prop_assert_eq!(popped.is_some(), !model.is_empty());
                        prop_assert!(popped.is_none_or(|member| model.remove(&member)));
                    }
                    _ => {
                        integers &= member[0].is_ascii_digit() && (model.contains(&member) || model.len() < max);
                        prop_assert_eq!(set.add(&member, &limits), model.insert(member));
                    }
                }
                prop_assert_eq!(set.encoding(), if integers { "intset" } else { "hashtable" });
            }
            prop_assert_eq!(members(&set), model.clone());
            let mut scanned = Model::new();
            let mut cursor = set.scan(0, 3, |member| { scanned.insert(member.to_vec()); });
            while cursor != 0 {
                cursor = set.scan(cursor, 3, |member| { scanned.insert(member.to_vec()); });
            }
            prop_assert_eq!(scanned, model);
        }

        #[test]
        fn set_operations_equal_those_of_btree_sets(models in prop::collection::vec(prop::collection::btree_set(member(), 0..30), 1..4)) {
            let limits = Limits { set_max_intset_entries: 16, ..Limits::default() };
            let sets: Vec<Set> = models.iter().map(|model| build(model, &limits)).collect();
            let sets: Vec<&Set> = sets.iter().collect();
            let mut common = Model::new();
            intersect(&sets, |member| { common.insert(member.to_vec()); ControlFlow::Continue(()) });
            let expected: Model = models[0].iter().filter(|m| models.iter().all(|set| set.contains(*m))).cloned().collect();
            prop_assert_eq!(common, expected);
            let expected: Model = models.iter().flatten().cloned().collect();
            prop_assert_eq!(members(&union(&sets, &limits)), expected);
            let expected: Model = models[0].iter().filter(|m| !models[1..].iter().any(|set| set.contains(*m))).cloned().collect();
            prop_assert_eq!(members(&difference(sets[0], &sets[1..], &limits)), expected);
        }
    }
}
