//! Hashes. A small hash is a packed list of fields and values, a large one is a hash table. Fields can expire, but only
//! in a hash table.

mod packed;

use std::collections::BTreeSet;

use rand::{Rng, RngExt};

use super::chunked_vec::ChunkedVec;
use super::either::Either;
use super::hash_table::{RecordLayout, RecordTable};
use super::limits::Limits;
use super::prefetch_step::PrefetchStep;
use super::thin::ThinBox;
use super::varint;
use packed::PackedFields;

/// Estimated memory in bytes that the expiration time of one field uses in the B-tree `ordered`: its share of a tree
/// node.
const EXPIRE_TIME_BYTES: usize = 32;

/// Maximum size in bytes of a hash that is stored as a packed list, whatever the `hash-max-listpack-*` directives
/// allow. A change in a longer list would move too many bytes.
const PACKED_BYTES_MAX: usize = 1 << 30;

/// A hash: a map from fields to values.
#[derive(Debug, Clone)]
pub struct Hash(Repr);

#[derive(Debug, Clone)]
enum Repr {
    Packed(PackedFields),
    Table(FieldTable),
    /// A hash table in which a field has or had an expiration time.
    Expiring(ThinBox<Expiring>),
}

type FieldTable = RecordTable<Fields>;

/// The records of a hash: the length of the field (a varint), the field, the value.
#[derive(Debug, Clone, Default)]
struct Fields;

#[derive(Debug, Clone)]
struct Expiring {
    table: FieldTable,
    times: ExpireTimes,
}

/// The expiration times of the fields in Unix milliseconds.
#[derive(Debug, Clone, Default)]
struct ExpireTimes {
    /// The expiration time of each field, by the index of the field in the table. 0 stands for a field that does not expire.
    by_id: ChunkedVec<u64>,
    ordered: BTreeSet<(u64, u32)>,
}

/// Whether a write to a hash field removes the expiration time of the field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ttl {
    /// The write removes the expiration time of the field, as HSET does.
    Clear,
    /// The write keeps the expiration time of the field, as HINCRBY does.
    Keep,
}

impl RecordLayout for Fields {
    const LEN_BYTES: usize = 2;

    #[inline]
    fn key(record: &[u8]) -> &[u8] {
        split_record(record).0
    }
}

/// Returns the field and the value in a record.
#[inline(always)]
fn split_record(mut record: &[u8]) -> (&[u8], &[u8]) {
    let len = varint::take(&mut record).unwrap_or(0);
    record.split_at_checked(len).unwrap_or_default()
}

/// Sets the value of a field in a hash table. Returns the index of the field if it existed. A value of the same length is
/// overwritten in place.
#[inline]
fn set_in(table: &mut FieldTable, field: &[u8], value: &[u8], seed: u64) -> Option<usize> {
    let header = varint::Encoded::new(field.len());
    let (parts, value_at) = (
        [header.as_slice(), field, value],
        header.as_slice().len() + field.len(),
    );
    let Some((id, old)) = table.find(field) else {
        table.push(field, &parts, seed);
        return None;
    };
    if old.len() != value_at + value.len() {
        table.replace(id, &parts, seed);
    } else if let Some(record) = table.at_mut(id) {
        record[value_at..].copy_from_slice(value);
    }
    Some(id)
}

impl ExpireTimes {
    /// Creates the list of expiration times for a hash of `len` fields, none of which expires.
    fn new(len: usize) -> Self {
        let mut expire_times = ExpireTimes::default();
        (0..len).for_each(|_| expire_times.by_id.push(0));
        expire_times
    }

    fn memory_bytes(&self) -> usize {
        self.by_id.memory_bytes() + self.ordered.len() * EXPIRE_TIME_BYTES
    }

    fn get(&self, id: usize) -> Option<u64> {
        self.by_id.get(id).copied().filter(|&at| at != 0)
    }

    /// Sets or removes the expiration time of a field. Since 0 stands for "never", a time of 0 is stored as 1.
    fn set(&mut self, id: usize, at: Option<u64>) {
        let at = at.map(|at| at.max(1));
        let Some(slot) = self.by_id.get_mut(id) else {
            return;
        };
        let old = std::mem::replace(slot, at.unwrap_or(0));
        if old != 0 {
            self.ordered.remove(&(old, id as u32));
        }
        if let Some(at) = at {
            self.ordered.insert((at, id as u32));
        }
    }

    /// Removes the expiration time of the field with the index `id`. As in the table of fields, the last field then
    /// gets this index.
    fn remove(&mut self, id: usize) {
        let last = self.by_id.len().saturating_sub(1);
        let moved = self.get(last).filter(|_| last != id);
        self.set(id, None);
        self.set(last, None);
        self.by_id.pop();
        if moved.is_some() {
            self.set(id, moved);
        }
    }
}

impl Expiring {
    fn remove_at(&mut self, id: usize) {
        self.times.remove(id);
        self.table.swap_remove(id);
    }
}

impl Default for Hash {
    fn default() -> Self {
        Hash(Repr::Packed(PackedFields::default()))
    }
}

impl Hash {
    /// Creates an empty hash.
    pub fn new() -> Self {
        Hash::default()
    }

    /// Returns the number of fields, including expired fields that were not removed yet.
    #[inline]
    pub fn len(&self) -> usize {
        match self.fields() {
            Either::Left(packed) => packed.len(),
            Either::Right(table) => table.len(),
        }
    }

    /// Returns whether the hash has no fields.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the heap memory of the hash in bytes.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        match &self.0 {
            Repr::Packed(packed) => packed.memory_bytes(),
            Repr::Table(table) => table.memory_bytes(),
            Repr::Expiring(fields) => {
                ThinBox::<Expiring>::BYTES
                    + fields.table.memory_bytes()
                    + fields.times.memory_bytes()
            }
        }
    }

    /// Returns the name of the hash's encoding, as `OBJECT ENCODING` replies it.
    pub fn encoding(&self) -> &'static str {
        match &self.0 {
            Repr::Packed(_) => "listpack",
            Repr::Table(_) | Repr::Expiring(_) => "hashtable",
        }
    }

    /// Returns the value of a field.
    #[inline]
    pub fn get(&self, field: &[u8]) -> Option<&[u8]> {
        match self.fields() {
            Either::Left(packed) => packed.get(field),
            Either::Right(table) => Some(split_record(table.find(field)?.1).1),
        }
    }

    /// Prefetches the memory that the next lookup of `field` reads. See [`Value::prefetch`](super::Value::prefetch).
    #[inline]
    pub(super) fn prefetch(&self, field: &[u8], step: PrefetchStep) {
        if let Either::Right(table) = self.fields() {
            table.prefetch(field, step);
        }
    }

    /// Returns the number of fields if the hash has a hash index, otherwise 0.
    #[inline]
    pub(super) fn indexed_len(&self) -> usize {
        match self.fields() {
            Either::Left(_) => 0,
            Either::Right(table) => table.indexed_len(),
        }
    }

    /// Returns whether the field exists.
    pub fn contains(&self, field: &[u8]) -> bool {
        self.get(field).is_some()
    }

    /// Sets the value of a field. Returns whether the field is new.
    #[inline]
    pub fn set(&mut self, field: &[u8], value: &[u8], ttl: Ttl, limits: &Limits) -> bool {
        self.convert_if_too_large(field, value, limits);
        match &mut self.0 {
            Repr::Packed(packed) => {
                let is_new = packed.set(field, value);
                if is_new && packed.len() > limits.hash_max_listpack_entries {
                    self.convert_to_hashtable(limits);
                }
                is_new
            }
            Repr::Table(table) => set_in(table, field, value, limits.hash_seed).is_none(),
            Repr::Expiring(fields) => {
                let id = set_in(&mut fields.table, field, value, limits.hash_seed);
                match id {
                    Some(id) if ttl == Ttl::Clear => fields.times.set(id, None),
                    Some(_) => {}
                    None => fields.times.by_id.push(0),
                }
                id.is_none()
            }
        }
    }

    /// Removes a field. Returns whether it existed.
    pub fn remove(&mut self, field: &[u8]) -> bool {
        let id = self.id_of(field);
        match &mut self.0 {
            Repr::Packed(packed) => packed.remove(field),
            Repr::Table(table) => id.map(|id| table.swap_remove(id)).is_some(),
            Repr::Expiring(fields) => id.map(|id| fields.remove_at(id)).is_some(),
        }
    }

    /// Returns the field at `index` and its value. The order of the fields stays the same until the hash changes.
    pub fn at(&self, index: usize) -> Option<(&[u8], &[u8])> {
        match self.fields() {
            Either::Left(packed) => packed.iter().nth(index),
            Either::Right(table) => table.at(index).map(split_record),
        }
    }

    /// Returns a random field and its value. Each field has the same probability.
    pub fn random<R: Rng + ?Sized>(&self, rng: &mut R) -> Option<(&[u8], &[u8])> {
        match self.len() {
            0 => None,
            len => self.at(rng.random_range(0..len)),
        }
    }

    /// Returns an iterator over the fields and their values, in the order of their indexes.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        match self.fields() {
            Either::Left(packed) => Either::Left(packed.iter()),
            Either::Right(table) => Either::Right(table.iter().map(split_record)),
        }
    }

    /// Implements HSCAN: calls `visit` for about `count` fields and returns the next cursor. Cursor 0 starts a scan, and a
    /// returned 0 ends it.
    ///
    /// A field that exists during the whole scan is visited at least once. A packed list is visited in one call.
    pub fn scan(&self, cursor: u64, count: usize, mut visit: impl FnMut(&[u8], &[u8])) -> u64 {
        let Either::Right(table) = self.fields() else {
            self.iter().for_each(|(field, value)| visit(field, value));
            return 0;
        };
        table.scan(cursor, count, |record| {
            let (field, value) = split_record(record);
            visit(field, value);
        })
    }

    /// Returns the expiration time of a field in Unix milliseconds, or `None` if the field does not exist or does not expire.
    pub fn expire_time(&self, field: &[u8]) -> Option<u64> {
        let Repr::Expiring(fields) = &self.0 else {
            return None;
        };
        fields.times.get(self.id_of(field)?)
    }

    /// Sets or removes the expiration time of a field. Returns whether the field exists. Only the `hashtable` encoding can store
    /// expiration times, so the hash may change its encoding.
    pub(crate) fn set_expire_time(
        &mut self,
        field: &[u8],
        at: Option<u64>,
        limits: &Limits,
    ) -> bool {
        if at.is_some() && !matches!(self.0, Repr::Expiring(_)) && self.contains(field) {
            self.convert_to_hashtable(limits);
            if let Repr::Table(table) = &mut self.0 {
                let (times, table) = (ExpireTimes::new(table.len()), std::mem::take(table));
                self.0 = Repr::Expiring(ThinBox::new(Expiring { table, times }));
            }
        }
        let (Some(id), Repr::Expiring(fields)) = (self.id_of(field), &mut self.0) else {
            return self.contains(field);
        };
        fields.times.set(id, at);
        true
    }

    /// Returns the earliest expiration time of all fields in Unix milliseconds.
    #[inline]
    pub(crate) fn next_expire_time(&self) -> Option<u64> {
        let Repr::Expiring(fields) = &self.0 else {
            return None;
        };
        fields.times.ordered.first().map(|&(at, _)| at)
    }

    /// Removes up to `most` fields that expired at or before `now`, the earliest first. Returns the number of removed
    /// fields.
    pub(crate) fn remove_expired(&mut self, now: u64, most: usize) -> usize {
        let Repr::Expiring(fields) = &mut self.0 else {
            return 0;
        };
        let mut purged = 0;
        while purged < most {
            let earliest = fields.times.ordered.first();
            let Some(&(_, id)) = earliest.filter(|(at, _)| *at <= now) else {
                break;
            };
            fields.remove_at(id as usize);
            purged += 1;
        }
        purged
    }

    /// Returns the packed fields or the hash table.
    #[inline]
    fn fields(&self) -> Either<&PackedFields, &FieldTable> {
        match &self.0 {
            Repr::Packed(packed) => Either::Left(packed),
            Repr::Table(table) => Either::Right(table),
            Repr::Expiring(fields) => Either::Right(&fields.table),
        }
    }

    /// Returns the index of a field in the hash table, or `None` if there is no such field or no hash table.
    #[inline]
    fn id_of(&self, field: &[u8]) -> Option<usize> {
        match self.fields() {
            Either::Left(_) => None,
            Either::Right(table) => table.find(field).map(|(id, _)| id),
        }
    }

    /// Changes the hash to the `hashtable` encoding if the field or the value is too long for a packed list.
    #[inline]
    fn convert_if_too_large(&mut self, field: &[u8], value: &[u8], limits: &Limits) {
        let Repr::Packed(packed) = &self.0 else {
            return;
        };
        let longest = field.len().max(value.len());
        if longest > limits.hash_max_listpack_value
            || packed.byte_len() + field.len() + value.len() > PACKED_BYTES_MAX
        {
            self.convert_to_hashtable(limits);
        }
    }

    /// Changes the hash to the `hashtable` encoding if it is a packed list.
    fn convert_to_hashtable(&mut self, limits: &Limits) {
        let Repr::Packed(packed) = &self.0 else {
            return;
        };
        let mut table = FieldTable::for_records(packed.len(), packed.byte_len(), limits.hash_seed);
        for (field, value) in packed.iter() {
            let header = varint::Encoded::new(field.len());
            table.push(field, &[header.as_slice(), field, value], limits.hash_seed);
        }
        self.0 = Repr::Table(table);
    }
}

#[cfg(test)]
mod tests {
    use super::{Hash, Limits, Ttl};
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    type Model = BTreeMap<Vec<u8>, (Vec<u8>, Option<u64>)>;

    #[derive(Debug, Clone)]
    enum Op {
        Set(Vec<u8>, Vec<u8>, Ttl),
        Remove(Vec<u8>),
        Expire(Vec<u8>, Option<u64>),
        Purge(u64),
    }

    fn field() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![
            (0u8..60).prop_map(|i| format!("f{i}").into_bytes()),
            "[ab]{200}".prop_map(String::into_bytes)
        ]
    }

    fn op(with_ttl: bool) -> impl Strategy<Value = Op> {
        let ttl = if with_ttl { 2 } else { 0 };
        let value = prop::collection::vec(any::<u8>(), 0..40);
        prop_oneof![
            8 => (field(), value, any::<bool>()).prop_map(|(f, v, keep)| Op::Set(f, v, if keep { Ttl::Keep } else { Ttl::Clear })),
            2 => field().prop_map(Op::Remove),
            ttl => (field(), prop::option::of(1u64..100)).prop_map(|(f, at)| Op::Expire(f, at)),
            1 => (0u64..30).prop_map(Op::Purge),
        ]
    }

    fn apply(hash: &mut Hash, model: &mut Model, op: Op, limits: &Limits) {
        match op {
            Op::Set(field, value, ttl) => {
                assert_eq!(
                    hash.set(&field, &value, ttl, limits),
                    !model.contains_key(&field)
                );
                let old = model
                    .get(&field)
                    .and_then(|(_, at)| *at)
                    .filter(|_| ttl == Ttl::Keep);
                model.insert(field, (value, old));
            }
            Op::Remove(field) => assert_eq!(hash.remove(&field), model.remove(&field).is_some()),
            Op::Expire(field, at) => {
                assert_eq!(
                    hash.set_expire_time(&field, at, limits),
                    model.contains_key(&field)
                );
                model.entry(field).and_modify(|entry| entry.1 = at);
            }
            Op::Purge(now) => {
                let before = model.len();
                model.retain(|_, (_, at)| at.is_none_or(|at| at > now));
                assert_eq!(hash.remove_expired(now, usize::MAX), before - model.len());
            }
        }
    }

    proptest! {
        #[test]
        fn behaves_like_a_map_with_expiration_times(
            max in 8usize..40,
            longest in prop_oneof![Just(64usize), Just(300)],
            ops in any::<bool>().prop_flat_map(|with_ttl| prop::collection::vec(op(with_ttl), 1..200))
        ) {
            let limits = Limits { hash_max_listpack_entries: max, hash_max_listpack_value: longest, ..Limits::default() };
            let (mut hash, mut model) = (Hash::new(), Model::new());
            for op in ops {
                apply(&mut hash, &mut model, op, &limits);
                prop_assert_eq!(hash.len(), model.len());
                prop_assert_eq!(hash.next_expire_time(), model.values().filter_map(|(_, at)| *at).min());
            }
            for (field, (value, at)) in &model {
                prop_assert_eq!(hash.get(field), Some(value.as_slice()));
                prop_assert_eq!(hash.expire_time(field), *at);
            }
            let all: BTreeMap<_, _> = hash.iter().collect();
            prop_assert!(all.into_iter().eq(model.iter().map(|(field, (value, _))| (&field[..], &value[..]))));
            let numbered: Vec<_> = (0..hash.len()).filter_map(|i| hash.at(i)).collect();
            prop_assert!(numbered.into_iter().eq(hash.iter()));
        }
    }

    #[test]
    fn changes_its_encoding_when_redis_does() {
        let limits = Limits::default();
        let mut hash = Hash::new();
        for i in 0..512 {
            assert!(hash.set(format!("{i}").as_bytes(), &[b'x'; 64], Ttl::Clear, &limits));
        }
        assert_eq!(hash.encoding(), "listpack");
        let mut longer = hash.clone();
        longer.set(b"1", &[b'x'; 65], Ttl::Clear, &limits);
        assert_eq!(longer.encoding(), "hashtable");
        hash.set(b"512", b"", Ttl::Clear, &limits);
        assert_eq!(hash.encoding(), "hashtable");
    }
}
