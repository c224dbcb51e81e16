//! When and in which steps the memory of a large value is prefetched.

/// A hash table with fewer entries is likely to be in the processor's cache, so that prefetching would gain nothing.
pub(super) const PREFETCHED_LEN_MIN: usize = 4096;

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
