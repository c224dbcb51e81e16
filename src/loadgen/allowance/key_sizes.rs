//! Upper bounds of the sizes of a run's keys on one node, from what was written to them.
//!
//! The memory is fixed: keys share entries by their hash, and nothing is subtracted for deletions. Both only raise a bound.

use xxhash_rust::xxh3::xxh3_64;

const ENTRIES: usize = 1 << 16;
/// Whole values up to this size need no entry, so that most runs look nothing up.
pub(super) const SMALL_BYTES: u64 = 4096;

#[derive(Debug, Default)]
pub(super) struct KeySizes {
    largest_small: u64,
    /// Allocated only when a value exceeds [`SMALL_BYTES`] or grows, as by APPEND or LPUSH.
    entries: Vec<Entry>,
}

/// The bound of a size is the sum of both parts.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Size {
    /// The largest value that was written at once.
    pub(super) whole: u64,
    /// All that was added to it.
    pub(super) added: u64,
}

impl Size {
    pub(super) fn bytes(self) -> u64 {
        self.whole.saturating_add(self.added)
    }
}

#[derive(Debug, Clone, Copy, Default)]
struct Entry {
    size: Size,
    /// Combines the hash of the key that was last added to with the period in which that happened.
    mark: u64,
}

/// The hash of a key's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Key(u64);

impl Key {
    pub(super) fn of(name: &[u8]) -> Self {
        Self(xxh3_64(name))
    }

    fn place(self) -> usize {
        self.0 as usize % ENTRIES
    }
}

impl KeySizes {
    /// Returns the bound for all keys, if none has an entry.
    #[inline]
    pub(super) fn common(&self) -> Option<u64> {
        self.entries.is_empty().then_some(self.largest_small)
    }

    pub(super) fn of(&self, key: Key) -> Size {
        let entry = self.entries.get(key.place());
        let mut size = entry.map(|one| one.size).unwrap_or_default();
        size.whole = size.whole.max(self.largest_small);
        size
    }

    /// Notes that a key gets a whole value of `bytes`. `key` is only needed for a large one.
    #[inline]
    pub(super) fn replace(&mut self, key: impl FnOnce() -> Key, bytes: u64) {
        match bytes {
            ..=SMALL_BYTES => self.largest_small = self.largest_small.max(bytes),
            _ => self.raise(key(), bytes),
        }
    }

    /// Notes that `key` may get `bytes` at once.
    pub(super) fn raise(&mut self, key: Key, bytes: u64) {
        if bytes > self.of(key).whole {
            self.entry(key).size.whole = bytes;
        }
    }

    /// Notes that `bytes` are added to `key` in a `period`.
    pub(super) fn add(&mut self, key: Key, bytes: u64, period: u64) {
        let entry = self.entry(key);
        entry.size.added = entry.size.added.saturating_add(bytes);
        entry.mark = key.0 ^ period;
    }

    pub(super) fn was_added_to(&self, key: Key, period: u64) -> bool {
        let entry = self.entries.get(key.place());
        entry.is_some_and(|entry| entry.mark == key.0 ^ period)
    }

    fn entry(&mut self, key: Key) -> &mut Entry {
        self.entries.resize(ENTRIES, Entry::default());
        &mut self.entries[key.place()]
    }
}
