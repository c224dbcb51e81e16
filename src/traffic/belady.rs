//! Computes the optimal hit ratio of a sequence of requests with Belady's MIN algorithm.
//!
//! When the cache is full, the key whose next read is farthest in the future is evicted, or not stored at all (L. A.
//! Belady, A study of replacement algorithms for a virtual-storage computer, IBM Systems Journal 5:2, 1966; optimality:
//! Mattson et al. 1970). All keys count as equally large. A key that is written before its next read does not need to
//! be kept. Keys do not expire, and every existing key can be brought into the cache by a read. So the result is an
//! upper bound, which is reached if every miss is followed by a write and nothing expires.

use std::collections::BinaryHeap;

/// Maximum number of requests that are analysed. Requests are numbered with 32 bits, and two values have a special
/// meaning.
pub const REQUESTS_MAX: usize = u32::MAX as usize - 2;

/// Used as the time of the next read for a key that is not read again, or is written or deleted before its next read.
const WORTHLESS: u32 = u32::MAX;

/// How a request uses its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    /// The request reads the key.
    Read,
    /// The request writes the key.
    Write,
    /// The request deletes the key.
    Delete,
}

/// The cache whose optimal hit ratio is computed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cache {
    /// Number of keys that fit into the cache.
    pub room: usize,
    /// Whether the client writes a key after each miss, so that the key is in the cache from then on.
    pub fills: bool,
}

/// The number of reads, and how many of them are hits in an optimal cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Ideal {
    /// Number of reads among the requests.
    pub reads: u64,
    /// Number of reads that the optimal cache can answer.
    pub hits: u64,
}

/// The keys that have been written and not deleted since. The cache may contain all or some of them.
#[derive(Debug, Clone)]
pub struct ExistingKeys {
    bits: Vec<u64>,
}

impl ExistingKeys {
    /// Creates a set of keys in which none of the `keys` keys exists.
    #[must_use]
    pub fn none(keys: usize) -> Self {
        Self {
            bits: vec![0; keys.div_ceil(64)],
        }
    }

    /// Creates a set of keys in which all of the `keys` keys may exist, for use if it is unknown which ones do.
    #[must_use]
    pub fn all(keys: usize) -> Self {
        Self {
            bits: vec![u64::MAX; keys.div_ceil(64)],
        }
    }

    /// Makes room for `keys` keys. New ones do not exist.
    pub fn grow(&mut self, keys: usize) {
        self.bits.resize(keys.div_ceil(64).max(self.bits.len()), 0);
    }

    /// Returns whether `key` exists.
    #[must_use]
    #[inline]
    pub fn has(&self, key: u32) -> bool {
        let word = self.bits.get(key as usize / 64);
        word.is_some_and(|word| word >> (key % 64) & 1 == 1)
    }

    /// Records whether `key` exists. Keys for which there is no room are ignored.
    #[inline]
    pub fn set(&mut self, key: u32, made: bool) {
        if let Some(word) = self.bits.get_mut(key as usize / 64) {
            *word = *word & !(1 << (key % 64)) | u64::from(made) << (key % 64);
        }
    }
}

/// Returns the maximum number of hits for the requests `uses`. The cache may start with any of the existing keys
/// `made`, which are updated. Key numbers from `keys` on and requests from [`REQUESTS_MAX`] on are ignored.
///
/// The requests are read twice. This needs 4 bytes of memory per request, 4 per key, and up to 16 per key that fits
/// into the cache.
pub fn optimal_hits<I>(
    uses: impl Fn() -> I,
    keys: usize,
    cache: Cache,
    made: &mut ExistingKeys,
) -> Ideal
where
    I: Iterator<Item = (u32, Use)>,
{
    let mut ideal = Ideal::default();
    for_each_optimal_read(uses, keys, cache, made, |is_hit| {
        ideal.reads += 1;
        ideal.hits += u64::from(is_hit);
    });
    ideal
}

/// Like [`optimal_hits`], but calls `accept` for each read, in the order of the requests, with whether the read is a hit.
pub(crate) fn for_each_optimal_read<I>(
    uses: impl Fn() -> I,
    keys: usize,
    cache: Cache,
    made: &mut ExistingKeys,
    mut accept: impl FnMut(bool),
) where
    I: Iterator<Item = (u32, Use)>,
{
    let known = || {
        uses()
            .take(REQUESTS_MAX)
            .filter(|(key, _)| (*key as usize) < keys)
    };
    let future = Future::of(known(), keys, made);
    let mut held = Held::new(keys, cache.room);
    for (next, key) in future.first_reads {
        held.keep(key, next);
    }
    for ((key, what), next) in known().zip(future.next_reads) {
        if what == Use::Read {
            if !cache.fills && !made.has(key) {
                accept(false);
                continue;
            }
            accept(held.has(key));
        }
        made.set(key, what != Use::Delete);
        held.keep(key, if what == Use::Delete { WORTHLESS } else { next });
    }
}

/// Contains for each request whether, and by which later request, its key is read next.
struct Future {
    /// For each request, the number of the next request for the same key if that is a read, else [`WORTHLESS`].
    next_reads: Vec<u32>,
    /// For each key that existed before and whose first request is a read, the number of that request and the key.
    first_reads: Vec<(u32, u32)>,
}

impl Future {
    fn of(uses: impl Iterator<Item = (u32, Use)>, keys: usize, made: &ExistingKeys) -> Self {
        // For each key, the number of its latest request plus 1, or 0 before its first request. Zeros are used because
        // the system provides zeroed memory only when it is accessed.
        let mut latest = vec![0_u32; keys];
        let (mut next_reads, mut first_reads) = (Vec::new(), Vec::new());
        for (number, (key, what)) in (0_u32..).zip(uses) {
            let before = latest
                .get_mut(key as usize)
                .map(|latest| std::mem::replace(latest, number + 1));
            let before = before.unwrap_or(0).checked_sub(1);
            if what == Use::Read {
                match before.and_then(|before| next_reads.get_mut(before as usize)) {
                    Some(next) => *next = number,
                    None if made.has(key) => first_reads.push((number, key)),
                    None => {}
                }
            }
            next_reads.push(WORTHLESS);
        }
        Self {
            next_reads,
            first_reads,
        }
    }
}

/// The keys that the optimal cache contains at the current request.
struct Held {
    /// For each key, the number of the request that reads it next, plus 1; 0 for a key that is not in the cache.
    next: Vec<u32>,
    size: usize,
    room: usize,
    /// A heap of keys with the number of the request that reads them next. The key with the latest next read is on top.
    /// Outdated entries stay until they reach the top or become too many.
    farthest: BinaryHeap<(u32, u32)>,
}

impl Held {
    fn new(keys: usize, room: usize) -> Self {
        Self {
            next: vec![0; keys],
            size: 0,
            room,
            farthest: BinaryHeap::new(),
        }
    }

    fn has(&self, key: u32) -> bool {
        self.next.get(key as usize).is_some_and(|next| *next > 0)
    }

    /// Keeps `key` in the cache until it is read by request `next`, unless the cache is full and all other keys are
    /// read earlier.
    fn keep(&mut self, key: u32, next: u32) {
        let Some(slot) = self.next.get_mut(key as usize) else {
            return;
        };
        let was_held = *slot > 0;
        *slot = if next == WORTHLESS { 0 } else { next + 1 };
        self.size = self.size + usize::from(*slot > 0) - usize::from(was_held);
        // If there is room for all keys, nothing is ever evicted, and the heap is not needed.
        if *slot > 0 && self.room < self.next.len() {
            self.farthest.push((next, key));
            self.evict();
            self.tidy();
        }
    }

    fn evict(&mut self) {
        while self.size > self.room {
            let Some((next, key)) = self.farthest.pop() else {
                return;
            };
            if let Some(slot) = self.next.get_mut(key as usize)
                && *slot == next + 1
            {
                *slot = 0;
                self.size -= 1;
            }
        }
    }

    /// Removes outdated entries from the heap before they fill most of it.
    fn tidy(&mut self) {
        if self.farthest.len() > 2 * self.size + 1024 {
            let next = &self.next;
            let is_current =
                |entry: &(u32, u32)| next.get(entry.1 as usize) == Some(&(entry.0 + 1));
            self.farthest.retain(is_current);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    const KEYS: u32 = 5;

    fn best(uses: &[(u32, Use)], cache: Cache, made: &mut ExistingKeys) -> Ideal {
        optimal_hits(|| uses.iter().copied(), KEYS as usize, cache, made)
    }

    /// Finds the maximum number of hits by trying every possible eviction after each request that adds a key to the
    /// cache.
    fn by_trying(
        uses: &[(u32, Use)],
        held: &BTreeSet<u32>,
        made: &BTreeSet<u32>,
        cache: Cache,
    ) -> u64 {
        let Some(((key, what), rest)) = uses.split_first() else {
            return 0;
        };
        let (mut with, mut made) = (held.clone(), made.clone());
        let hit = u64::from(*what == Use::Read && held.contains(key));
        if *what == Use::Delete {
            with.remove(key);
            made.remove(key);
            return by_trying(rest, &with, &made, cache);
        }
        if *what == Use::Read && !cache.fills && !made.contains(key) {
            return by_trying(rest, held, &made, cache);
        }
        with.insert(*key);
        made.insert(*key);
        if with.len() <= cache.room {
            return hit + by_trying(rest, &with, &made, cache);
        }
        let without = |leaver| with.iter().copied().filter(|key| *key != leaver).collect();
        let best = with
            .iter()
            .map(|leaver| by_trying(rest, &without(*leaver), &made, cache));
        hit + best.max().unwrap_or(0)
    }

    fn uses() -> impl Strategy<Value = Vec<(u32, Use)>> {
        let what = prop_oneof![4 => Just(Use::Read), 2 => Just(Use::Write), 1 => Just(Use::Delete)];
        prop::collection::vec((0..KEYS, what), 0..9)
    }

    proptest! {
        #[test]
        fn no_other_choice_has_more_hits(before in uses(), uses in uses(), room in 1_usize..4, fills: bool) {
            let cache = Cache { room, fills };
            let mut made = ExistingKeys::none(KEYS as usize);
            best(&before, cache, &mut made);
            // The cache may start with any of the existing keys, so they count as written before the first request.
            let writes = (0..KEYS).filter(|key| made.has(*key)).map(|key| (key, Use::Write));
            let all: Vec<_> = writes.chain(uses.iter().copied()).collect();
            let tried = by_trying(&all, &BTreeSet::new(), &BTreeSet::new(), cache);
            prop_assert_eq!(best(&uses, cache, &mut made).hits, tried);
        }
    }

    #[test]
    fn the_edges() {
        let cache = |room| Cache { room, fills: true };
        let mut made = ExistingKeys::none(2);
        let none = optimal_hits(std::iter::empty, 0, cache(3), &mut made);
        assert_eq!(none, Ideal::default());
        let reads = [1, 1, 9, 1].map(|key| (key, Use::Read));
        let of = |room, made: &mut ExistingKeys| {
            optimal_hits(|| reads.into_iter(), 2, cache(room), made)
        };
        assert_eq!(of(0, &mut made.clone()).hits, 0);
        assert_eq!(of(1, &mut made), Ideal { reads: 3, hits: 2 });
        assert_eq!(of(1, &mut made).hits, 3, "it was made by what came before");
        assert_eq!(of(1, &mut ExistingKeys::all(2)).hits, 3);
    }
}
