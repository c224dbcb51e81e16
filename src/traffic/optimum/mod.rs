//! Finds the most hits that a cache can really have. A key enters a cache only when it is written.
//!
//! [`belady`](super::belady) lets every read bring its key back. Where its result depends on that, [`stays`] decides.

mod flow;
mod stays;

use super::belady::{Cache, ExistingKeys, REQUESTS_MAX, Use, for_each_optimal_read};

/// What a request does with its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    Read,
    /// A read whose miss is followed by a write.
    Fill,
    Write,
    Delete,
}

impl Step {
    pub fn of(used: Use, fills: bool) -> Self {
        match used {
            Use::Read if fills => Self::Fill,
            Use::Read => Self::Read,
            Use::Write => Self::Write,
            Use::Delete => Self::Delete,
        }
    }

    fn used(self) -> Use {
        match self {
            Self::Read | Self::Fill => Use::Read,
            Self::Write => Use::Write,
            Self::Delete => Use::Delete,
        }
    }
}

#[derive(Debug, Clone, Copy)]
struct Entry {
    key: u32,
    step: Step,
    /// Reads that are in flight together all hit or all miss, because the write after a miss comes too late for the others.
    reads: u16,
}

/// The requests for an empty cache. Each needs 8 bytes.
pub struct Requests {
    /// Without reads that miss in every cache.
    list: Vec<Entry>,
    existing: ExistingKeys,
    /// For each key, the length of `list` after its last entry.
    latest: Vec<u32>,
    /// The first entry of those that are in flight together.
    batch: usize,
    reads: u64,
}

/// How much work the exact result may take where Belady's algorithm gives only an upper bound. It is counted in steps and not in time, so
/// that every machine gets the same result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Budget {
    /// The optimum is one of a report's details, and gets a few hundredths of a second.
    Detail,
    /// The user has asked for the optimum, which gets a few seconds.
    Asked,
}

impl Budget {
    fn visits(self) -> usize {
        match self {
            Self::Detail => 4_000_000,
            Self::Asked => 400_000_000,
        }
    }
}

/// The result for one size.
pub struct Hits {
    /// Number of hits before each of the given positions.
    pub until: Vec<u64>,
    /// False if the exact result would take too long. The hits then include those of keys that a read has brought back.
    pub is_reachable: bool,
}

impl Requests {
    /// `keys` is the expected number of keys.
    pub fn new(keys: usize) -> Self {
        Self {
            list: Vec::new(),
            existing: ExistingKeys::none(keys),
            latest: vec![0; keys],
            batch: 0,
            reads: 0,
        }
    }

    /// Forgets the requests so far. The cache may begin with any of the keys that they have left.
    pub fn keep_only_keys(&mut self) {
        let mut next = Self::new(self.latest.len());
        for Entry { key, .. } in &self.list {
            if self.existing.has(*key) && !next.existing.has(*key) {
                next.push(*key, Step::Write);
            }
        }
        *self = next;
    }

    pub fn push(&mut self, key: u32, step: Step) {
        if key as usize >= self.latest.len() {
            self.latest.resize(key as usize + 1, 0);
            self.existing.grow(self.latest.len());
        }
        let is_read = step.used() == Use::Read;
        self.reads += u64::from(is_read);
        if step == Step::Read && !self.existing.has(key) || self.list.len() == REQUESTS_MAX {
            return;
        }
        let latest = self.latest[key as usize] as usize;
        if is_read
            && latest > self.batch
            && let Some(Entry {
                step: Step::Fill,
                reads,
                ..
            }) = self.list.get_mut(latest - 1)
            && *reads < u16::MAX
        {
            *reads += 1;
            return;
        }
        self.existing.set(key, step != Step::Delete);
        self.list.push(Entry {
            key,
            step,
            reads: is_read.into(),
        });
        self.latest[key as usize] = self.list.len() as u32;
    }

    /// Lets all requests in flight end, with the writes after their misses. Returns the position for [`hits`](Self::hits).
    pub fn end_batch(&mut self) -> usize {
        self.batch = self.list.len();
        self.batch
    }

    /// Whether an unlimited cache has `key`.
    pub fn has(&self, key: u32) -> bool {
        self.existing.has(key)
    }

    pub fn reads(&self) -> u64 {
        self.reads
    }

    /// Returns the hits of the best cache with `room` for so many keys. The `positions` rise.
    pub fn hits(&self, room: usize, positions: &[usize], budget: Budget) -> Hits {
        let bound = self.by_belady(room);
        let (hits, is_reachable) = match self.is_reachable(&bound) {
            true => (bound, true),
            false => stays::best(&self.list, self.latest.len(), room, budget)
                .map_or((bound, false), |hits| (hits, true)),
        };
        let mut each = self
            .list
            .iter()
            .zip(hits)
            .map(|(entry, is_hit)| u64::from(entry.reads) * u64::from(is_hit));
        let (mut done, mut sum) = (0, 0);
        let until = positions.iter().map(|position| {
            sum += each
                .by_ref()
                .take(position - std::mem::replace(&mut done, *position))
                .sum::<u64>();
            sum
        });
        Hits {
            until: until.collect(),
            is_reachable,
        }
    }

    /// Returns for each entry whether it is a hit.
    fn by_belady(&self, room: usize) -> Vec<bool> {
        let (mut hits, keys) = (vec![false; self.list.len()], self.latest.len());
        let mut reads = hits
            .iter_mut()
            .zip(&self.list)
            .filter(|(_, entry)| entry.reads > 0);
        let uses = || self.list.iter().map(|entry| (entry.key, entry.step.used()));
        for_each_optimal_read(
            uses,
            keys,
            Cache { room, fills: true },
            &mut ExistingKeys::none(keys),
            |is_hit| {
                if let Some((hit, _)) = reads.next() {
                    *hit = is_hit;
                }
            },
        );
        hits
    }

    /// Whether no hit follows a miss of its key without a write between them.
    fn is_reachable(&self, hits: &[bool]) -> bool {
        let mut lost = ExistingKeys::none(self.latest.len());
        self.list.iter().zip(hits).all(|(entry, is_hit)| {
            let was_lost = lost.has(entry.key);
            lost.set(entry.key, entry.step == Step::Read && !is_hit);
            !(was_lost && *is_hit)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    const KEYS: u32 = 6;

    /// Follows every possible content of the cache, which is a set of bits.
    fn by_trying(steps: &[(u32, Step)], room: u32) -> u64 {
        let mut best = BTreeMap::from([(0_u32, 0)]);
        for (key, step) in steps {
            for (held, hits) in std::mem::take(&mut best) {
                let hits = hits + u64::from(step.used() == Use::Read && held >> key & 1 == 1);
                let held = match step {
                    Step::Read => held,
                    Step::Fill | Step::Write => held | 1 << key,
                    Step::Delete => held & !(1 << key),
                };
                for left in (0..=KEYS)
                    .map(|evicted| held & !(1 << evicted))
                    .filter(|left| left.count_ones() <= room)
                {
                    let known = best.entry(left).or_insert(0);
                    *known = hits.max(*known);
                }
            }
        }
        best.into_values().max().unwrap()
    }

    fn steps() -> impl Strategy<Value = Vec<(u32, Step)>> {
        let step = prop_oneof![12 => Just(Step::Read), 2 => Just(Step::Fill), 4 => Just(Step::Write), 1 => Just(Step::Delete)];
        prop::collection::vec((0..KEYS, step), 0..80)
    }

    #[test]
    fn beyond_the_budget_the_hits_are_an_upper_bound() {
        // In each round, one of two keys can stay, and has two hits. Belady lets the second come back with its first read.
        let mut requests = Requests::new(0);
        for _ in 0..2000 {
            for (key, step) in [
                (0, Step::Write),
                (1, Step::Write),
                (0, Step::Read),
                (0, Step::Read),
                (1, Step::Read),
                (1, Step::Read),
            ] {
                requests.push(key, step);
            }
        }
        let end = requests.end_batch();
        let hits = [Budget::Detail, Budget::Asked].map(|budget| requests.hits(1, &[end], budget));
        assert_eq!(
            hits.map(|hits| (hits.until[0], hits.is_reachable)),
            [(6000, false), (4000, true)]
        );
    }

    proptest! {
        #[test]
        fn the_best_of_all_caches_has_these_hits(steps in steps(), room in 1_u32..4) {
            let mut requests = Requests::new(0);
            for (key, step) in &steps {
                requests.end_batch();
                requests.push(*key, *step);
            }
            let end = requests.end_batch();
            let hits = requests.hits(room as usize, &[end], Budget::Detail);
            prop_assert_eq!((hits.until, hits.is_reachable), (vec![by_trying(&steps, room)], true));
        }
    }
}
