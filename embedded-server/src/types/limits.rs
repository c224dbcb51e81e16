//! The settings that decide how collections are stored.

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
