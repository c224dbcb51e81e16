//! The trait that every eviction policy implements, and the trait through which a policy reads the keys of a cache.

use crate::Rng;

/// An eviction policy, which chooses the key to remove when a cache is full.
///
/// The cache calls the policy for every insertion, access and removal of a key. It stores the 32 bits of metadata that the policy
/// returns with the key, and passes them to the next call.
pub trait EvictionPolicy: Send {
    /// Called when a key was added. Returns the metadata that the cache must store with the key.
    fn on_insert(&mut self, key: KeyRef) -> u32;

    /// Called when a key was read or written. Returns the new metadata of the key, which replaces the old one.
    fn on_access(&mut self, metadata: u32, rng: &mut Rng) -> u32;

    /// Called when the value or the expiration time of a key was changed, after [`on_access`](Self::on_access) if the change also
    /// counts as an access. Returns the new metadata of the key.
    fn on_modify(&mut self, metadata: u32) -> u32 {
        metadata
    }

    /// Called when a key was evicted, expired or deleted.
    fn on_remove(&mut self, _metadata: u32) {}

    /// Chooses the key to evict, or `None` if no key may be evicted. The cache then removes the key and calls
    /// [`on_remove`](Self::on_remove).
    fn evict(&mut self, keys: &dyn KeySource, rng: &mut Rng) -> Option<KeyRef>;

    /// Called when a key got another [`KeyRef`], for example by RENAME.
    fn on_rename(&mut self, _metadata: u32, _key: KeyRef) {}

    /// Called when a key was added whose earlier accesses are known, for example by RESTORE or after a change of policy. Returns
    /// the metadata of the key.
    fn on_import(&mut self, key: KeyRef, _history: AccessHistory) -> u32 {
        self.on_insert(key)
    }

    /// Returns what the policy knows about the accesses to a key from the metadata of this key.
    fn history(&self, _metadata: u32) -> AccessHistory {
        AccessHistory::default()
    }

    /// Returns how the policy encodes the metadata of a key.
    fn metadata_kind(&self) -> MetadataKind {
        MetadataKind::Own
    }

    /// Tells the policy the current time in Unix milliseconds.
    fn set_now_ms(&mut self, _now_ms: i64) {}

    /// Returns the memory in bytes that the policy has allocated in addition to the metadata of the keys.
    fn memory_bytes(&self) -> usize {
        0
    }
}

/// Identifies a key to an eviction policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct KeyRef {
    /// The number of the database that contains the key.
    pub database: u16,
    /// A number that identifies the key within its database, for example its hash.
    pub id: u64,
}

/// A sampled key, which the eviction policy can choose to evict.
#[derive(Clone, Copy, Debug)]
pub struct Candidate {
    /// The key that was sampled.
    pub key: KeyRef,
    /// The metadata that the policy returned for the key.
    pub metadata: u32,
    /// The expiration time of the key in Unix milliseconds, or `None` if it has no TTL.
    pub expire_ms: Option<i64>,
}

/// The keys from which an eviction policy chooses the one to evict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyScope {
    /// All keys, as for the policy `allkeys-lru`.
    AllKeys,
    /// Only keys with a TTL, as for the policy `volatile-lru`.
    Volatile,
}

/// Gives an eviction policy access to the keys of the cache.
pub trait KeySource {
    /// Returns the number of databases in the cache.
    fn databases(&self) -> u16;

    /// Returns a number from which on all databases are empty, so that a policy need not ask for each of them.
    fn databases_in_use(&self) -> u16 {
        self.databases()
    }

    /// Returns how many keys of a database are in `scope`.
    fn len(&self, database: u16, scope: KeyScope) -> usize;

    /// Calls `visit` with up to `count` keys of a database that are neighbours in its hash table, starting at a random bucket.
    /// Redis samples keys in the same way. If any key of the database may be evicted, `visit` must be called at least once.
    fn sample(
        &self,
        database: u16,
        scope: KeyScope,
        count: usize,
        rng: &mut Rng,
        visit: &mut dyn FnMut(Candidate),
    );

    /// Returns a random key in `scope` from one database, or `None` if there is none.
    fn random(&self, database: u16, scope: KeyScope, rng: &mut Rng) -> Option<KeyRef>;

    /// Returns whether `key` still exists and may be evicted.
    fn contains(&self, key: KeyRef) -> bool;
}

/// What an eviction policy knows about the accesses to a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AccessHistory {
    /// Time since the last access to the key, in milliseconds.
    pub idle_ms: u64,
    /// The LFU counter of the key from 0 to 255, or `None` if the policy is not an LFU policy.
    pub frequency: Option<u8>,
}

/// The encoding of the metadata that a policy stores with each key. A policy can read the metadata of another policy of
/// the same kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetadataKind {
    /// The metadata is the tick of the LRU clock at the last access. The field is the length of a tick in milliseconds.
    LruClock(u32),
    /// The metadata consists of the minute of the last access and the LFU counter.
    LfuCounter,
    /// Only the policy itself can read the metadata, for example the number of a list node.
    Own,
}

/// The configuration directives that tune eviction policies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PolicyParameters {
    /// `maxmemory-samples`: the number of keys sampled for each eviction.
    pub samples: u32,
    /// `lfu-log-factor`: the higher it is, the slower the LFU counter grows.
    pub lfu_log_factor: u32,
    /// `lfu-decay-time`: the number of minutes after which the LFU counter decreases by 1, or 0 for never.
    pub lfu_decay_time_min: u32,
    /// `lru-clock-resolution`: the length of a tick of the LRU clock in milliseconds.
    pub lru_clock_resolution_ms: u32,
}

/// The defaults of Redis, such as 5 sampled keys per eviction.
impl Default for PolicyParameters {
    fn default() -> Self {
        Self {
            samples: 5,
            lfu_log_factor: 10,
            lfu_decay_time_min: 1,
            lru_clock_resolution_ms: 1000,
        }
    }
}
