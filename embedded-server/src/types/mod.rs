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
mod chunked_vec;
mod either;
pub(crate) mod geo;
pub mod hash;
pub(crate) mod hash_table;
pub(crate) mod hasher;
pub(crate) mod hyperloglog;
mod intset;
mod limits;
pub mod list;
pub(crate) mod listpack_size;
mod packed_list;
mod prefetch_step;
pub mod set;
mod size_class;
pub(crate) mod sorted_set;
pub(crate) mod stream;
pub(crate) mod thin;
mod varint;

pub use hash::Hash;
pub use limits::Limits;
pub use list::{End, List};
use prefetch_step::PREFETCHED_LEN_MIN;
pub use prefetch_step::PrefetchStep;
pub use set::{Member, Set};
pub use sorted_set::SortedSet;
pub(crate) use sorted_set::{LexBound, ScoreBound};
pub use stream::{Stream, StreamId};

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

impl Value {
    /// Returns whether a lookup in the value causes cache misses that [`Value::prefetch`] can avoid.
    #[inline]
    pub(crate) fn needs_prefetch(&self) -> bool {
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
