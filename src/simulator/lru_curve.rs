//! Computes the misses of LRU caches of every size in one pass over the requests.
//!
//! A cache with room for `n` keys has a hit if fewer than `n` other keys were requested since the last access to the key
//! (R. L. Mattson et al., "Evaluation techniques for storage hierarchies", IBM Systems Journal 9:2, 1970). The number of
//! these keys is the number of later last accesses, which are counted in a bitmap.
//!
//! A deleted key leaves a vacant place: the next key that enters the cache takes it, and no other key is evicted.

use std::collections::{BTreeMap, BTreeSet};

use eviction::prefetch::prefetch;

use super::counts::Counts;
use super::request::{AHEAD, Request};
use super::timelines::Timelines;
use cachebench_model::recording::cache_timeline::CacheState;
use cachebench_traffic::belady::Use;

/// Stands for the position of the last access if a key is not in the cache.
const ABSENT: u32 = u32::MAX;
/// Minimum number of accesses after which the positions of the last accesses are numbered from 0 again.
const POSITIONS_MIN: usize = 1 << 16;

/// The misses of LRU caches of every size. Keys are numbered from 0.
#[derive(Debug, Default)]
pub(super) struct LruCurve {
    /// The position of the last access to each key, or [`ABSENT`].
    last: Vec<u32>,
    order: Positions,
    /// The positions of deleted keys whose places are vacant.
    vacant: BTreeSet<u32>,
    /// The number of reads that are hits only in caches with room for more than `index` keys.
    hits: Vec<u32>,
    /// The indices in `hits` for the reads of the current chunk, which are not counted yet.
    distances: Vec<u32>,
    /// For each index of `hits`, the hits that its 32-bit count could not hold.
    more_hits: BTreeMap<usize, u64>,
    reads: u64,
    writes: u64,
    /// The caches whose missed bytes and timelines are needed, in ascending order of their sizes.
    followed: Vec<Followed>,
    now_ms: u64,
    read_bytes: u64,
}

#[derive(Debug, Default)]
struct Followed {
    room: u64,
    /// The reads that are hits in this cache but in no smaller one, and their bytes.
    hits: u64,
    hit_bytes: u64,
    timelines: Timelines,
}

impl LruCurve {
    /// Creates a curve that also has the missed bytes and the timelines of caches with room for these numbers of keys.
    pub(super) fn weighing(sizes: impl Iterator<Item = u64>) -> Self {
        let mut followed: Vec<_> = sizes
            .map(|room| Followed {
                room,
                ..Followed::default()
            })
            .collect();
        followed.sort_by_key(|cache| cache.room);
        Self {
            followed,
            ..Self::default()
        }
    }

    /// Begins a phase that started at `began_ms`.
    pub(super) fn enter(&mut self, phase: usize, began_ms: u64) {
        self.followed
            .iter_mut()
            .for_each(|cache| cache.timelines.enter(phase, began_ms));
    }

    pub(super) fn end_turn(&mut self) {
        self.tell_timelines(Timelines::end_turn);
    }

    pub(super) fn timelines(&self, keys: u64) -> Option<&Timelines> {
        self.followed
            .iter()
            .find(|cache| cache.room == keys)
            .map(|cache| &cache.timelines)
    }

    #[cold]
    fn tell_timelines(&mut self, tell: fn(&mut Timelines, u64, &Counts, Option<CacheState>)) {
        let mut totals = Counts {
            writes: self.writes,
            ..Counts::default()
        };
        for cache in &mut self.followed {
            totals.hits += cache.hits;
            totals.misses = self.reads - totals.hits;
            tell(&mut cache.timelines, self.now_ms, &totals, None);
        }
    }

    /// Processes requests. Every read of a missing key must be followed by a write (cache-aside), because otherwise a small cache
    /// may contain keys that a larger one does not.
    pub(super) fn run(&mut self, requests: &[Request]) {
        for (place, request) in requests.iter().enumerate() {
            if let Some(later) = requests.get(place + AHEAD) {
                prefetch(self.last.as_ptr().wrapping_add(later.key as usize));
            }
            let Some(used) = request.kind.used() else {
                continue;
            };
            if request.at_ms != self.now_ms {
                self.now_ms = request.at_ms;
                if self
                    .followed
                    .first()
                    .is_some_and(|cache| cache.timelines.is_due(request.at_ms))
                {
                    self.tell_timelines(Timelines::count);
                }
            }
            self.request(request.key, used, request.value_bytes.into());
        }
        // In a loop of their own, the cache misses of the counts overlap.
        let mut distances = std::mem::take(&mut self.distances);
        distances
            .drain(..)
            .for_each(|others| self.count_hit(others as usize));
        self.distances = distances;
    }

    /// Returns the hits, misses and writes of a cache with room for `keys` keys.
    pub(super) fn counts(&self, keys: u64) -> Counts {
        let misses = self.misses(keys);
        let smaller = self.followed.iter().take_while(|cache| cache.room <= keys);
        Counts {
            read_bytes: self.read_bytes,
            missed_bytes: self.read_bytes - smaller.map(|cache| cache.hit_bytes).sum::<u64>(),
            hits: self.reads - misses,
            misses,
            writes: self.writes,
            ..Counts::default()
        }
    }

    fn request(&mut self, key: u32, used: Use, value_bytes: u64) {
        let number = key as usize;
        if number >= self.last.len() {
            self.last.resize(number + 1, ABSENT);
        }
        if self.order.is_full() {
            self.renumber();
        }
        let Some(last) = self.last.get_mut(number) else {
            return;
        };
        let before = std::mem::replace(last, ABSENT);
        if used == Use::Delete {
            if before != ABSENT {
                self.vacant.insert(before);
            }
            return;
        }
        *last = self.order.next();
        self.reads += u64::from(used == Use::Read);
        self.writes += u64::from(used == Use::Write);
        self.read_bytes += value_bytes * u64::from(used == Use::Read);
        if before != ABSENT && used == Use::Read {
            let others = self.order.after(before);
            self.distances.push(others as u32);
            let smallest = self
                .followed
                .partition_point(|cache| cache.room <= others as u64);
            if let Some(cache) = self.followed.get_mut(smallest) {
                cache.hits += 1;
                cache.hit_bytes += value_bytes;
            }
        }
        // The requested key becomes the first in the LRU order. The keys before its old place move back by one, up to the first
        // vacant place.
        let vacant = self.vacant.last().copied();
        let filled = vacant.filter(|vacant| before == ABSENT || *vacant > before);
        if let Some(filled) = filled {
            self.vacant.remove(&filled);
            self.order.clear(filled);
            if before != ABSENT {
                self.vacant.insert(before);
            }
        } else if before != ABSENT {
            self.order.clear(before);
        }
        self.order.push();
    }

    pub(super) fn misses(&self, keys: u64) -> u64 {
        let end = usize::try_from(keys).unwrap_or(usize::MAX);
        let hits = self
            .hits
            .get(..end.min(self.hits.len()))
            .unwrap_or_default();
        let hits: u64 = hits.iter().map(|count| u64::from(*count)).sum();
        let more: u64 = self.more_hits.range(..end).map(|(_, more)| more).sum();
        self.reads - hits - more
    }

    fn count_hit(&mut self, others: usize) {
        if others >= self.hits.len() {
            self.hits.resize(others + 1, 0);
        }
        if let Some(count) = self.hits.get_mut(others) {
            *count = count.wrapping_add(1);
            if *count == 0 {
                *self.more_hits.entry(others).or_default() += 1 << 32;
            }
        }
    }

    /// Numbers the last accesses from 0 again, in the same order.
    fn renumber(&mut self) {
        let order = &self.order;
        let rank = |position: u32| (order.len - order.after(position) - 1) as u32;
        for last in self.last.iter_mut().filter(|last| **last != ABSENT) {
            *last = rank(*last);
        }
        self.vacant = self.vacant.iter().map(|position| rank(*position)).collect();
        self.order = Positions::filled(order.len);
    }
}

/// Number of words whose counts are relative to the same start, and number of such groups in a section.
const GROUP: usize = 64;

/// The positions of the last accesses to all keys. Each new position is larger than all earlier ones.
///
/// The positions are bits. The number of bits before a word is the sum of three counts, so that the removal of a bit changes only a
/// few hundred bytes, which the processor does with vector instructions.
#[derive(Debug, Default)]
struct Positions {
    bits: Vec<u64>,
    /// For each word, the number of bits before it in its group.
    words: Vec<[u16; GROUP]>,
    /// For each group, the number of bits before it in its section.
    groups: Vec<[u32; GROUP]>,
    /// For each section, the number of bits before it.
    sections: Vec<u32>,
    next: u32,
    len: usize,
}

impl Positions {
    /// A set with the positions from 0 to `len - 1`, and room for at least as many others.
    fn filled(len: usize) -> Self {
        let words = (2 * len).max(len + POSITIONS_MIN).div_ceil(64);
        let groups = words.div_ceil(GROUP);
        let mut positions = Self {
            bits: vec![0; words],
            words: vec![[0; GROUP]; groups],
            groups: vec![[0; GROUP]; groups.div_ceil(GROUP)],
            ..Self::default()
        };
        for _ in 0..len {
            positions.push();
        }
        positions
    }

    fn is_full(&self) -> bool {
        self.next as usize >= self.bits.len() * 64
    }

    /// The position that will be added next.
    fn next(&self) -> u32 {
        self.next
    }

    fn push(&mut self) {
        let word = self.next as usize / 64;
        if self.next.is_multiple_of(64) {
            self.begin(word);
        }
        if let Some(word) = self.bits.get_mut(word) {
            *word |= 1 << (self.next % 64);
        }
        self.len += 1;
        self.next += 1;
    }

    /// Sets the counts of a new word.
    fn begin(&mut self, word: usize) {
        let group = word / GROUP;
        if word.is_multiple_of(GROUP * GROUP) {
            self.sections.push(self.len as u32);
        }
        let in_section = self.len as u32 - self.sections.last().copied().unwrap_or_default();
        if let Some(groups) = self.groups.get_mut(group / GROUP)
            && word.is_multiple_of(GROUP)
        {
            groups[group % GROUP] = in_section;
        }
        if let (Some(groups), Some(words)) =
            (self.groups.get(group / GROUP), self.words.get_mut(group))
        {
            words[word % GROUP] = (in_section - groups[group % GROUP]) as u16;
        }
    }

    fn clear(&mut self, position: u32) {
        let word = position as usize / 64;
        let group = word / GROUP;
        if let Some(word) = self.bits.get_mut(word) {
            *word &= !(1 << (position % 64));
        }
        if let Some(words) = self.words.get_mut(group) {
            let cleared = (word % GROUP) as u16;
            for (other, count) in (0..).zip(words) {
                *count = count.wrapping_sub(u16::from(other > cleared));
            }
        }
        if let Some(groups) = self.groups.get_mut(group / GROUP) {
            let cleared = (group % GROUP) as u32;
            for (other, count) in (0..).zip(groups) {
                *count = count.wrapping_sub(u32::from(other > cleared));
            }
        }
        for count in self.sections.iter_mut().skip(group / GROUP + 1) {
            *count -= 1;
        }
        self.len -= 1;
    }

    /// The number of positions in the set that are larger than `position`.
    fn after(&self, position: u32) -> usize {
        let word = position as usize / 64;
        let group = word / GROUP;
        let upto = u64::MAX >> (63 - position % 64);
        let bits = self.bits.get(word).map_or(0, |bits| bits & upto);
        let words = self.words.get(group);
        let groups = self.groups.get(group / GROUP);
        let before = bits.count_ones()
            + words.map_or(0, |words| u32::from(words[word % GROUP]))
            + groups.map_or(0, |groups| groups[group % GROUP])
            + self
                .sections
                .get(group / GROUP)
                .copied()
                .unwrap_or_default();
        self.len - before as usize
    }
}

#[cfg(test)]
mod tests {
    use eviction::PolicyParameters;
    use proptest::prelude::*;

    use super::super::CacheSize;
    use super::super::cache::SimulatedCache;
    use super::super::request::{Kind, NEVER};
    use super::*;

    fn read(key: u32) -> Request {
        Request {
            at_ms: 0,
            key,
            bytes: 1,
            value_bytes: 0,
            ttl_ms: NEVER,
            kind: Kind::ReadAndFill,
            class: 0,
            batch: 0,
            accesses: crate::request::Accesses::ONE_COMMAND,
            slot: 0,
        }
    }

    /// The numbering of the keys of a trace takes memory too, but every simulation needs it.
    #[test]
    fn a_key_takes_at_most_nine_bytes() {
        const KEYS: u32 = 300_000;
        let mut curve = LruCurve::default();
        let requests: Vec<_> = (0..KEYS).chain(0..KEYS).map(read).collect();
        curve.run(&requests);
        assert_eq!(curve.counts(u64::from(KEYS)).hits, u64::from(KEYS));
        let order = &curve.order;
        let positions = size_of_val(&*order.bits)
            + size_of_val(&*order.words)
            + size_of_val(&*order.groups)
            + size_of_val(&*order.sections);
        // Two sets of positions exist while these are numbered again.
        let bytes = size_of_val(&*curve.last) + size_of_val(&*curve.hits) + 2 * positions;
        let per_key = bytes as f64 / f64::from(KEYS);
        assert!((8.0..=9.0).contains(&per_key), "{per_key}");
    }

    proptest! {
        #[test]
        fn the_curve_equals_a_cache_of_each_size(
            requests in proptest::collection::vec((0_u32..30, 0_u8..10), 1..400),
        ) {
            let mut curve = LruCurve::default();
            let requests = requests.into_iter().map(|(key, kind)| Request {
                kind: match kind {
                    0 => Kind::Delete,
                    1 | 2 => Kind::Write,
                    _ => Kind::ReadAndFill,
                },
                ..read(key)
            });
            let requests: Vec<_> = requests.collect();
            for some in requests.chunks(50) {
                curve.run(some);
                curve.renumber();
            }
            for size in 1..35 {
                let mut cache = SimulatedCache::new(eviction::table::TunedPolicy::LRU, CacheSize::Keys(size), &PolicyParameters::default(), 1);
                cache.run(&requests);
                let (found, expected) = (curve.counts(size), cache.counts());
                prop_assert_eq!((found.hits, found.misses, found.writes), (expected.hits, expected.misses, expected.writes));
            }
        }
    }
}
