//! The data types of values. They are plain data structures that know nothing of keys, commands, sockets or the clock.
//!
//! Each type starts in a compact encoding (a packed list or a sorted array of integers) and changes to an encoding with faster
//! lookups when it exceeds a limit in [`Limits`]. These changes happen exactly when Redis 7.0 makes them, so that `OBJECT
//! ENCODING` replies the same names. A value never returns to the compact encoding. Every structure updates its memory size with
//! each change, so [`Value::memory_bytes`] is fast.
//!
//! The name of an encoding does not say how much memory it takes. A list of one node, a `hashtable` of up to 128 members and a
//! `skiplist` of up to 8 members are a single allocation too.

mod buffer;
pub mod chunked_vec;
pub mod geo;
pub mod hash;
pub mod hash_table;
pub mod hasher;
pub mod hyperloglog;
pub mod intset;
pub mod list;
pub(crate) mod listpack_size;
pub mod packed_list;
pub mod set;
mod size_class;
pub mod small_bytes;
pub mod sorted_set;
pub mod stream;
pub(crate) mod thin;
mod varint;

pub use hash::Hash;
pub use list::{End, List};
pub use set::{Member, Set};
pub use sorted_set::{LexBound, ScoreBound, SortedSet};
pub use stream::{Stream, StreamId};

#[doc(hidden)]
pub use crate::old_paths::in_types::*;

/// A hash table with fewer entries is likely to be in the processor's cache, so that prefetching would gain nothing.
const PREFETCHED_LEN_MIN: usize = 4096;

/// A value that is not a string.
// `keyspace/stored_value.rs` relies on the representation and on the order of the variants.
#[derive(Debug, Clone)]
#[repr(u8)]
pub enum Value {
    /// A list of byte strings.
    List(List),
    /// A hash: a map from fields to values.
    Hash(Hash),
    /// A set of unique members.
    Set(Set),
    /// A sorted set: unique members in the order of their scores.
    SortedSet(SortedSet),
    /// A stream: an append-only log of entries with consumer groups.
    Stream(Stream),
}

/// A reference to the value of a key: a string or a value of another type.
#[derive(Clone, Copy, Debug)]
pub enum View<'a> {
    /// A string, which can contain any bytes.
    String(&'a [u8]),
    /// A value that is not a string, for example a list.
    Object(&'a Value),
}

/// The steps in which the server prefetches the memory for a lookup in a large value. Each step reads memory that the
/// previous step has prefetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PrefetchStep {
    /// Prefetches the bucket of the hash index, in which the lookup searches for the hash of the field or member.
    Index,
    /// Prefetches the entry of the hash table that the lookup will probably find.
    Entry,
    /// Prefetches the heap memory to which the entry of the hash table points.
    Content,
}

impl PrefetchStep {
    /// All steps of a prefetch, in the order in which the server must run them.
    pub const ALL: [Self; 3] = [Self::Index, Self::Entry, Self::Content];
}

impl Value {
    /// Returns whether a lookup in the value causes cache misses that [`Value::prefetch`] can avoid.
    #[inline]
    pub fn needs_prefetch(&self) -> bool {
        let len = match self {
            Value::Hash(hash) => hash.indexed_len(),
            Value::Set(set) => set.indexed_len(),
            Value::SortedSet(zset) => zset.indexed_len(),
            Value::List(_) | Value::Stream(_) => 0,
        };
        len >= PREFETCHED_LEN_MIN
    }

    /// Prefetches memory for the next lookup of `member`, a field of a hash or a member of a set or sorted set. The
    /// caller runs each step for many commands before the next step, so that the cache misses overlap.
    #[inline]
    pub fn prefetch(&self, member: &[u8], step: PrefetchStep) {
        match self {
            Value::Hash(hash) => hash.prefetch(member, step),
            Value::Set(set) => set.prefetch(member, step),
            Value::SortedSet(zset) => zset.prefetch(member, step),
            Value::List(_) | Value::Stream(_) => {}
        }
    }

    /// Returns the name of the value's type, as `TYPE` replies it.
    pub fn type_name(&self) -> &'static str {
        match self {
            Value::List(_) => "list",
            Value::Hash(_) => "hash",
            Value::Set(_) => "set",
            Value::SortedSet(_) => "zset",
            Value::Stream(_) => "stream",
        }
    }

    /// Returns the name of the value's encoding, as `OBJECT ENCODING` replies it.
    pub fn encoding(&self) -> &'static str {
        match self {
            Value::List(list) => list.encoding(),
            Value::Hash(hash) => hash.encoding(),
            Value::Set(set) => set.encoding(),
            Value::SortedSet(zset) => zset.encoding(),
            Value::Stream(stream) => stream.encoding(),
        }
    }

    /// Returns the heap memory of the value in bytes, without the `Value` itself.
    pub fn memory_bytes(&self) -> usize {
        match self {
            Value::List(list) => list.memory_bytes(),
            Value::Hash(hash) => hash.memory_bytes(),
            Value::Set(set) => set.memory_bytes(),
            Value::SortedSet(zset) => zset.memory_bytes(),
            Value::Stream(stream) => stream.memory_bytes(),
        }
    }

    /// Returns the number of elements of a list, fields of a hash, members of a set, or entries of a stream.
    ///
    /// A key whose value becomes empty is deleted. Only streams may be empty.
    #[inline]
    pub fn len(&self) -> usize {
        match self {
            Value::List(list) => list.len(),
            Value::Hash(hash) => hash.len(),
            Value::Set(set) => set.len(),
            Value::SortedSet(zset) => zset.len(),
            Value::Stream(stream) => stream.len(),
        }
    }

    /// Returns whether the value has no elements, fields, members or entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// One of two things, for a collection with two encodings. If both are iterators, so is this.
enum Either<A, B> {
    Left(A),
    Right(B),
}

impl<A: Iterator, B: Iterator<Item = A::Item>> Iterator for Either<A, B> {
    type Item = A::Item;

    #[inline]
    fn next(&mut self) -> Option<A::Item> {
        match self {
            Either::Left(items) => items.next(),
            Either::Right(items) => items.next(),
        }
    }

    #[inline]
    fn fold<T, F: FnMut(T, A::Item) -> T>(self, first: T, combine: F) -> T {
        match self {
            Either::Left(items) => items.fold(first, combine),
            Either::Right(items) => items.fold(first, combine),
        }
    }
}

/// The limits of the compact encodings, as the directives of the same names set them, and the seed of the hash tables.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    /// Maximum number of fields of a hash that is stored as a packed list.
    pub hash_max_listpack_entries: usize,
    /// Maximum length in bytes of a field or value of a hash that is stored as a packed list.
    pub hash_max_listpack_value: usize,
    /// Maximum number of members of a set that is stored as a sorted array of integers.
    pub set_max_intset_entries: usize,
    /// Maximum number of members of a sorted set that is stored as a packed list.
    pub zset_max_listpack_entries: usize,
    /// Maximum length in bytes of a member of a sorted set that is stored as a packed list.
    pub zset_max_listpack_value: usize,
    /// Maximum size of a list node. A positive number is a number of elements, and -1 to -5 stand for 4, 8, 16, 32 and 64 KiB.
    pub list_max_listpack_size: i64,
    /// Maximum size of a stream node in bytes, or 0 for no limit.
    pub stream_node_max_bytes: usize,
    /// Maximum number of entries of a stream node, or 0 for no limit.
    pub stream_node_max_entries: usize,
    /// Seed of the hash function for fields and members. It must be secret, so that clients cannot choose colliding
    /// members.
    pub hash_seed: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            hash_max_listpack_entries: 512,
            hash_max_listpack_value: 64,
            set_max_intset_entries: 512,
            zset_max_listpack_entries: 128,
            zset_max_listpack_value: 64,
            list_max_listpack_size: -2,
            stream_node_max_bytes: 4096,
            stream_node_max_entries: 100,
            hash_seed: 0,
        }
    }
}
