//! Computes the hits of caches of several sizes with the optimal policy, which users select by the name `belady`.

use super::by_key::ByKey;
use super::counts::Counts;
use super::request::{Kind, Request};
use super::topology::even_owner;
use cachebench_traffic::belady::Use;
use cachebench_traffic::optimum::{Budget, Requests, Step};

/// Collects the requests of all phases, because the optimal choice depends on the future.
pub(super) struct OptimalCaches {
    /// The number of keys that fit into each master of each cache.
    sizes: Vec<usize>,
    masters: Vec<Master>,
    /// If there are several masters, each numbers its keys from 1. A key that none has seen has 0.
    numbers: ByKey<u32>,
    /// Whether reads can be in flight together.
    pub(super) has_late_writes: bool,
    /// Whether the requests are those of an unlimited cache, which lack the writes that follow the misses of a smaller one.
    pub(super) lacks_fills: bool,
    /// The batch of the last read.
    batch: u8,
    writes: u64,
    /// At the end of each phase, the counts of a cache without hits.
    ends: Vec<Counts>,
}

struct Master {
    requests: Requests,
    keys: u32,
    /// At the end of each phase, the position in `requests`.
    ends: Vec<usize>,
}

impl OptimalCaches {
    /// Each cache divides its size evenly among so many `masters`.
    pub(super) fn new(sizes: &[u64], masters: usize) -> Self {
        let room = |size: &u64| {
            usize::try_from(*size)
                .unwrap_or(usize::MAX)
                .div_ceil(masters)
        };
        let master = || Master {
            requests: Requests::new(0),
            keys: 0,
            ends: Vec::new(),
        };
        Self {
            sizes: sizes.iter().map(room).collect(),
            masters: std::iter::repeat_with(master).take(masters).collect(),
            numbers: ByKey::default(),
            has_late_writes: false,
            lacks_fills: false,
            batch: 0,
            writes: 0,
            ends: Vec::new(),
        }
    }

    /// Returns the index of the master of `request`, and the number of the key there.
    #[inline]
    fn locate(&mut self, request: &Request) -> (usize, u32) {
        if self.masters.len() == 1 {
            return (0, request.key);
        }
        let master = even_owner(request.slot, self.masters.len());
        if self.numbers.get(request.key) == 0 {
            self.masters[master].keys += 1;
            self.numbers.set(request.key, self.masters[master].keys);
        }
        (master, self.numbers.get(request.key))
    }

    pub(super) fn run(&mut self, requests: &[Request]) {
        for request in requests {
            let Some(used) = request.kind.used() else {
                continue;
            };
            if used == Use::Read
                && (std::mem::replace(&mut self.batch, request.batch) != request.batch
                    || !self.has_late_writes)
            {
                for master in &mut self.masters {
                    master.requests.end_batch();
                }
            }
            let (master, key) = self.locate(request);
            let requests = &mut self.masters[master].requests;
            let fills = request.kind == Kind::ReadAndFill || self.lacks_fills && requests.has(key);
            self.writes += u64::from(used == Use::Write);
            requests.push(key, Step::of(used, fills));
        }
    }

    pub(super) fn end_phase(&mut self) {
        let mut counts = Counts {
            writes: self.writes,
            ..Counts::default()
        };
        for master in &mut self.masters {
            counts.misses += master.requests.reads();
            master.ends.push(master.requests.end_batch());
        }
        self.ends.push(counts);
    }

    /// Returns for each cache its counts at the end of each phase, and a warning if they are only a bound.
    pub(super) fn counts(&self) -> impl Iterator<Item = (Vec<Counts>, Option<String>)> {
        let warning = "the hit ratio of belady is only an upper bound: without a write after each miss, the best choice for so many \
                       requests takes too long to find; simulate fewer with `limit` or --sample, or use `on_miss: set`";
        self.sizes.iter().map(move |room| {
            let mut counts = self.ends.clone();
            let mut is_reachable = true;
            for master in &self.masters {
                let best = master.requests.hits(*room, &master.ends, Budget::Asked);
                is_reachable &= best.is_reachable;
                for (end, hits) in counts.iter_mut().zip(best.until) {
                    end.hits += hits;
                    end.misses -= hits;
                }
            }
            (counts, (!is_reachable).then(|| warning.to_owned()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::request::{KEEP, NEVER};
    use super::*;

    /// Keys that no cache can keep during the second phase cannot be hits in the third one.
    #[test]
    fn the_phases_share_one_cache() {
        let mut caches = OptimalCaches::new(&[2, 4], 1);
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
                accesses: crate::request::Accesses::ONE_COMMAND,
                slot: 0,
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
            accesses: crate::request::Accesses::ONE_COMMAND,
            slot: 0,
        };
        caches.run(&[missing, missing]);
        caches.end_phase();
        let hits = caches.counts().map(|(counts, _)| {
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
