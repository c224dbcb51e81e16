//! Computes the hits of caches of several sizes with the optimal policy, which users select by the name `belady`.

use super::counts::Counts;
use super::request::{Kind, Request};
use crate::requests::traffic::belady::{Cache, ExistingKeys, Use, for_each_optimal_read};

/// Collects the requests of all phases, because the optimal choice depends on the future. This needs 8 bytes per request.
pub(super) struct OptimalCaches {
    /// The number of keys that fit into each cache.
    sizes: Vec<usize>,
    /// All requests except reads that miss in every cache.
    requests: Vec<(u32, Use)>,
    keys: usize,
    existing: ExistingKeys,
    /// The hits, misses and writes of an unlimited cache. The first read of a key counts as a hit if the client writes the key
    /// after a miss: [`Self::counts`] adds such misses.
    most: Counts,
    /// The hits, misses and writes in `most` at the end of each phase.
    ends: Vec<Counts>,
}

impl OptimalCaches {
    pub(super) fn new(sizes: &[u64]) -> Self {
        let room = |size: &u64| usize::try_from(*size).unwrap_or(usize::MAX);
        Self {
            sizes: sizes.iter().map(room).collect(),
            requests: Vec::new(),
            keys: 0,
            existing: ExistingKeys::none(0),
            most: Counts::default(),
            ends: Vec::new(),
        }
    }

    pub(super) fn run(&mut self, requests: &[Request]) {
        for request in requests {
            let Some(used) = request.kind.used() else {
                continue;
            };
            self.keys = self.keys.max(request.key as usize + 1);
            self.existing.grow(self.keys);
            if matches!(request.kind, Kind::Read | Kind::Peek) && !self.existing.has(request.key) {
                self.most.misses += 1;
                continue;
            }
            self.most.hits += u64::from(used == Use::Read);
            self.most.writes += u64::from(used == Use::Write);
            self.existing.set(request.key, used != Use::Delete);
            self.requests.push((request.key, used));
        }
    }

    pub(super) fn end_phase(&mut self) {
        self.ends.push(self.most);
    }

    /// Returns for each cache its counts at the end of each phase.
    pub(super) fn counts(&self) -> impl Iterator<Item = Vec<Counts>> {
        self.sizes.iter().map(|room| self.counts_of(*room))
    }

    fn counts_of(&self, room: usize) -> Vec<Counts> {
        let cache = Cache { room, fills: true };
        let mut misses = vec![0; self.ends.len()];
        let (mut reads, mut phase) = (0, 0);
        for_each_optimal_read(
            || self.requests.iter().copied(),
            self.keys,
            cache,
            &mut ExistingKeys::none(self.keys),
            |is_hit| {
                while self.ends.get(phase).is_some_and(|end| end.hits <= reads) {
                    phase += 1;
                }
                reads += 1;
                if let Some(misses) = misses.get_mut(phase) {
                    *misses += u64::from(!is_hit);
                }
            },
        );
        let mut missed = 0;
        let counts = self.ends.iter().zip(misses).map(|(end, misses)| {
            missed += misses;
            Counts {
                hits: end.hits - missed,
                misses: end.misses + missed,
                ..*end
            }
        });
        counts.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::request::{KEEP, NEVER};
    use super::*;

    /// Keys that no cache can keep during the second phase cannot be hits in the third one.
    #[test]
    fn the_phases_share_one_cache() {
        let mut caches = OptimalCaches::new(&[2, 4]);
        for keys in [[0, 1, 0, 1], [2, 3, 2, 3], [0, 1, 0, 1]] {
            let read = |key| Request {
                at_ms: 0,
                key,
                bytes: 0,
                value_bytes: 0,
                ttl_ms: NEVER,
                kind: Kind::ReadAndFill,
                class: 0,
                batch: 0,
            };
            caches.run(&keys.map(read));
            caches.end_phase();
        }
        let missing = Request {
            at_ms: 0,
            key: 9,
            bytes: 0,
            value_bytes: 0,
            ttl_ms: KEEP,
            kind: Kind::Read,
            class: 0,
            batch: 0,
        };
        caches.run(&[missing, missing]);
        caches.end_phase();
        let hits = caches.counts().map(|counts| {
            counts
                .iter()
                .map(|one| (one.hits, one.misses))
                .collect::<Vec<_>>()
        });
        let expected = [
            [(2, 2), (4, 4), (6, 6), (6, 8)],
            [(2, 2), (4, 4), (8, 4), (8, 6)],
        ];
        assert_eq!(hits.collect::<Vec<_>>(), expected);
    }
}
