//! The names and numbers of the keys in a log of commands.

use eviction::prefetch::prefetch;
use xxhash_rust::xxh3::xxh3_64;

use super::key_numbers::KeyNumbers;
use cachebench_traffic::rng::mix;

/// Keys, numbered from 0 in the order of their first appearance. The same name in two databases belongs to two keys.
#[derive(Debug, Default)]
pub struct Keys {
    numbers: KeyNumbers,
    /// For each key, the position in `names` at which its name ends, and its database.
    keys: Vec<(usize, u32)>,
    names: Vec<u8>,
}

impl Keys {
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the number of a key. A new key gets the next one.
    #[inline]
    pub fn number(&mut self, database: u32, name: &[u8]) -> u32 {
        self.number_by_hash(hash(database, name), database, name)
    }

    /// Starts to load what [`Self::number_by_hash`] needs into the processor's cache.
    #[inline]
    pub(crate) fn prefetched_hash(&self, database: u32, name: &[u8]) -> u64 {
        let hash = hash(database, name);
        self.numbers.prefetch(hash);
        hash
    }

    #[inline]
    pub(crate) fn number_by_hash(&mut self, hash: u64, database: u32, name: &[u8]) -> u32 {
        let number = self.numbers.of(hash);
        if number as usize == self.keys.len() {
            self.names.extend_from_slice(name);
            self.keys.push((self.names.len(), database));
        }
        number
    }

    /// Returns the number of a key, if it has one.
    #[inline]
    pub fn find(&self, database: u32, name: &[u8]) -> Option<u32> {
        self.numbers.find(hash(database, name))
    }

    /// Starts to load the database of a key and the place of its name into the processor's cache.
    #[inline]
    pub(crate) fn prefetch(&self, key: u32) {
        prefetch(self.keys.as_ptr().wrapping_add(key as usize));
    }

    /// The same for the name itself, which should follow [`Self::prefetch`] by some time.
    #[inline]
    pub(crate) fn prefetch_name(&self, key: u32) {
        prefetch(self.name(key).as_ptr());
    }

    #[inline]
    pub fn name(&self, key: u32) -> &[u8] {
        let end = |number: usize| self.keys.get(number).map_or(0, |(end, _)| *end);
        let start = (key as usize).checked_sub(1).map_or(0, end);
        self.names.get(start..end(key as usize)).unwrap_or_default()
    }

    #[inline]
    pub fn database(&self, key: u32) -> u32 {
        let key = self.keys.get(key as usize);
        key.map_or(0, |(_, database)| *database)
    }

    #[allow(clippy::len_without_is_empty, reason = "nobody would call it")]
    pub fn len(&self) -> u32 {
        self.numbers.len()
    }
}

#[inline]
fn hash(database: u32, name: &[u8]) -> u64 {
    // With the database as the seed, short names in different databases would have equal hashes.
    xxh3_64(name) ^ mix(u64::from(database))
}
