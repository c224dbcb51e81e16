//! The pages in the memory of an application server, of which the least recently used are evicted.

use std::hash::Hash;

use cachebench_model::plan::LocalCapacity;
use lru::LruCache;

#[derive(Debug)]
pub(super) struct RecentPages<K: Hash + Eq, V> {
    /// Each page has its size with its name in bytes.
    pub(super) pages: LruCache<K, (V, u64)>,
    capacity: LocalCapacity,
    used_bytes: u64,
}

impl<K: Hash + Eq, V> RecentPages<K, V> {
    pub(super) fn new(capacity: LocalCapacity) -> Self {
        Self {
            pages: LruCache::unbounded(),
            capacity,
            used_bytes: 0,
        }
    }

    /// A page that is larger than the cache is not kept, and evicts nothing.
    pub(super) fn insert(&mut self, key: K, page: V, bytes: u64) {
        let forgotten = self.pages.pop(&key);
        self.forget(forgotten);
        if matches!(self.capacity, LocalCapacity::Bytes(most) if bytes > most) {
            return;
        }
        self.pages.put(key, (page, bytes));
        self.used_bytes += bytes;
        while self.is_over() {
            let evicted = self.pages.pop_lru().map(|(_, entry)| entry);
            self.forget(evicted);
        }
    }

    fn is_over(&self) -> bool {
        match self.capacity {
            LocalCapacity::Pages(most) => self.pages.len() as u64 > most,
            LocalCapacity::Bytes(most) => self.used_bytes > most,
        }
    }

    pub(super) fn remove<Q: Hash + Eq + ?Sized>(&mut self, key: &Q)
    where
        K: std::borrow::Borrow<Q>,
    {
        let forgotten = self.pages.pop(key);
        self.forget(forgotten);
    }

    fn forget(&mut self, entry: Option<(V, u64)>) {
        self.used_bytes -= entry.map_or(0, |(_, bytes)| bytes);
    }

    pub(super) fn clear(&mut self) {
        self.pages.clear();
        self.used_bytes = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_that_was_not_used_for_the_longest_time_is_evicted() {
        let mut cache = RecentPages::new(LocalCapacity::Bytes(30));
        (1..=3).for_each(|key| cache.insert(key, (), 10));
        cache.pages.get(&1);
        cache.insert(4, (), 10);
        cache.insert(5, (), 31);
        assert_eq!(
            Vec::from_iter(cache.pages.iter().map(|(key, _)| *key)),
            [4, 1, 3]
        );
    }
}
