//! The keys of a simulated cache in the order of a hash table, from which Redis's eviction policies sample.
//!
//! Redis samples neighbours in its hash table and not independent keys, which makes its policies slightly worse than uniform
//! sampling would.

use eviction::Rng;

use super::by_key::ByKey;
use cachebench_traffic::rng::mix;

/// Marks the end of the chain of keys in a bucket.
const NONE: u32 = u32::MAX;
/// Minimum number of empty buckets in a row after which the sampling continues at another random bucket, as in Redis. They must
/// also be more than the keys to sample.
const EMPTY_MAX: usize = 5;
/// Minimum number of buckets of a table.
const BUCKETS_MIN: usize = 4;

/// For each database, a hash table of key numbers with chains, like the one of Redis.
#[derive(Debug)]
pub(super) struct DatabaseTables {
    /// There is one for each value in `databases`.
    tables: Vec<Buckets>,
    databases: ByKey<u8>,
    /// The next key in the chain after each key, by key number.
    next: Vec<u32>,
}

#[derive(Debug)]
struct Buckets {
    /// The first key in the chain of each bucket, or [`NONE`].
    first: Vec<u32>,
    len: usize,
}

/// The table of one database.
#[derive(Clone, Copy)]
pub(super) struct KeyTable<'a> {
    buckets: &'a [u32],
    next: &'a [u32],
    len: usize,
}

impl DatabaseTables {
    pub(super) fn new() -> Self {
        Self {
            tables: vec![Buckets::new()],
            databases: ByKey::default(),
            next: Vec::new(),
        }
    }

    /// The key must not be in a table.
    pub(super) fn set_database(&mut self, key: u32, database: u8) {
        let count = self.tables.len().max(usize::from(database) + 1);
        self.tables.resize_with(count, Buckets::new);
        self.databases.set(key, database);
    }

    pub(super) fn database(&self, key: u32) -> u16 {
        self.databases.get(key).into()
    }

    pub(super) fn databases(&self) -> u16 {
        self.tables.len() as u16
    }

    pub(super) fn of(&self, database: u16) -> KeyTable<'_> {
        let Buckets { first, len } = &self.tables[usize::from(database)];
        KeyTable {
            buckets: first,
            next: &self.next,
            len: *len,
        }
    }

    /// Adds a key that is not in its table.
    pub(super) fn insert(&mut self, key: u32) {
        let table = &mut self.tables[usize::from(self.databases.get(key))];
        if table.len == table.first.len() {
            table.resize(table.len * 2, &mut self.next);
        }
        if self.next.len() <= key as usize {
            self.next.resize(key as usize + 1, NONE);
        }
        table.link(key, &mut self.next);
        table.len += 1;
    }

    /// Removes a key that is in its table. Like Redis, this shrinks a table of which less than a tenth is used, so that a sample
    /// soon finds keys.
    pub(super) fn remove(&mut self, key: u32) {
        let table = self.of(self.database(key));
        let (bucket, after) = (bucket(key, table.buckets), table.after(key));
        let before = table.chain(bucket).find(|one| table.after(*one) == key);
        let table = &mut self.tables[usize::from(self.databases.get(key))];
        let link = match before {
            Some(before) => self.next.get_mut(before as usize),
            None => table.first.get_mut(bucket),
        };
        if let Some(link) = link {
            *link = after;
            table.len -= 1;
        }
        if table.first.len() > BUCKETS_MIN && table.len * 10 < table.first.len() {
            table.resize(
                table.len.next_power_of_two().max(BUCKETS_MIN),
                &mut self.next,
            );
        }
    }
}

impl KeyTable<'_> {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the keys in the bucket at `cursor`, and the cursor of the next bucket, which is 0 after the last one. A cursor is a
    /// share of 2^64 of the table, and the same keys are before it after a resize.
    pub(super) fn scan(&self, cursor: u64) -> (impl Iterator<Item = u32>, u64) {
        let within = u64::MAX >> self.buckets.len().ilog2();
        let bucket = (cursor & !within).reverse_bits() as usize;
        (self.chain(bucket), (cursor | within).wrapping_add(1))
    }

    /// Returns up to `count` keys from neighbouring buckets, starting at a random one. As in Redis, the search ends after ten buckets
    /// for each key, and all keys in the last bucket have the same chance (reservoir sampling). The search goes on if it has found
    /// no key, because the cache would otherwise count as empty.
    pub(super) fn sample(&self, count: usize, rng: &mut Rng) -> Vec<u32> {
        let count = count.min(self.len);
        let mut sample = Vec::with_capacity(count);
        let (mut found, mut empty, mut visited) = (0, 0, 0);
        let mut bucket = self.any_bucket(rng);
        while found < count && (visited < count * 10 || found == 0) {
            empty += 1;
            for key in self.chain(bucket) {
                empty = 0;
                found += 1;
                if found <= count {
                    sample.push(key);
                } else if let Some(place) = sample.get_mut(rng.below(found as u64) as usize) {
                    *place = key;
                }
            }
            visited += 1;
            bucket = (bucket + 1) & (self.buckets.len() - 1);
            if empty >= EMPTY_MAX && empty > count {
                bucket = self.any_bucket(rng);
                empty = 0;
            }
        }
        sample
    }

    /// Returns a random key. As in Redis, keys that share their bucket with others are slightly less likely.
    pub(super) fn random(&self, rng: &mut Rng) -> Option<u32> {
        if self.len == 0 {
            return None;
        }
        loop {
            let bucket = self.any_bucket(rng);
            let length = self.chain(bucket).count();
            if length > 0 {
                return self.chain(bucket).nth(rng.below(length as u64) as usize);
            }
        }
    }

    /// Returns the keys in a bucket.
    fn chain(&self, bucket: usize) -> impl Iterator<Item = u32> {
        let key = |key: u32| Some(key).filter(|key| *key != NONE);
        let first = self.buckets.get(bucket).copied().and_then(key);
        std::iter::successors(first, move |one| key(self.after(*one)))
    }

    /// Returns the next key in the chain after `key`, or [`NONE`].
    fn after(&self, key: u32) -> u32 {
        self.next.get(key as usize).copied().unwrap_or(NONE)
    }

    fn any_bucket(&self, rng: &mut Rng) -> usize {
        rng.below(self.buckets.len() as u64) as usize
    }
}

impl Buckets {
    fn new() -> Self {
        Self {
            first: vec![NONE; BUCKETS_MIN],
            len: 0,
        }
    }

    fn link(&mut self, key: u32, next: &mut [u32]) {
        let bucket = bucket(key, &self.first);
        if let (Some(first), Some(next)) = (self.first.get_mut(bucket), next.get_mut(key as usize))
        {
            *next = std::mem::replace(first, key);
        }
    }

    /// Distributes the keys over `buckets` buckets, a power of two.
    fn resize(&mut self, buckets: usize, next: &mut [u32]) {
        for mut key in std::mem::replace(&mut self.first, vec![NONE; buckets]) {
            while let Some(after) = next.get(key as usize).copied() {
                self.link(key, next);
                key = after;
            }
        }
    }
}

fn bucket(key: u32, buckets: &[u32]) -> usize {
    // The gaps between used buckets decide which keys are sampled, so they must be random. A multiplication would leave patterns.
    mix(u64::from(key)) as usize & (buckets.len() - 1)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn samples_contain_only_present_keys_and_reach_all() {
        let (mut table, mut rng) = (DatabaseTables::new(), Rng::new(1));
        (0..1000).for_each(|key| table.insert(key));
        (0..1000)
            .filter(|key| key % 3 > 0)
            .for_each(|key| table.remove(key));
        assert_eq!(table.of(0).len(), 334);
        let mut seen = BTreeSet::new();
        for _ in 0..2000 {
            // As in Redis, a sample may contain a key twice.
            let sampled = table.of(0).sample(5, &mut rng);
            assert!((1..=5).contains(&sampled.len()));
            seen.extend(sampled);
            seen.extend(table.of(0).random(&mut rng));
        }
        assert!(seen.iter().all(|key| key % 3 == 0) && seen.len() == 334);
        (0..334).for_each(|key| table.remove(key * 3));
        assert_eq!(table.of(0).random(&mut rng), None);
        assert!(table.of(0).sample(5, &mut rng).is_empty());
    }

    /// A sample without keys would make an eviction policy report that there is nothing to evict.
    #[test]
    fn a_sample_of_a_nearly_empty_table_contains_a_key() {
        let (mut table, mut rng) = (DatabaseTables::new(), Rng::new(1));
        (0..1000).for_each(|key| table.insert(key));
        (110..1000).for_each(|key| table.remove(key));
        for _ in 0..1000 {
            assert_eq!(table.of(0).sample(1, &mut rng).len(), 1);
        }
        (1..110).for_each(|key| table.remove(key));
        assert_eq!(
            (table.of(0).buckets.len(), table.of(0).random(&mut rng)),
            (4, Some(0))
        );
    }
}
