//! The eviction pool: up to 16 candidates for eviction, which are kept from one eviction to the next.
//!
//! Redis has the same pool since version 3.0. As in Redis, the score of a candidate is not updated when its key is accessed
//! again, a key may be in the pool twice, and keys that no longer exist are skipped.

use crate::policy::{Candidate, KeyRef, KeyScope, KeySource};
use crate::rng::Rng;

const POOL_LEN_MAX: usize = 16;

/// Candidates for eviction with their scores, in ascending order. The candidate with the highest score is evicted
/// first.
#[derive(Debug)]
pub(crate) struct EvictionPool {
    scope: KeyScope,
    samples: usize,
    candidates: Vec<(u64, KeyRef)>,
}

impl EvictionPool {
    pub(crate) fn new(scope: KeyScope, samples: u32) -> Self {
        Self {
            scope,
            samples: samples.max(1) as usize,
            candidates: Vec::new(),
        }
    }

    /// Samples keys of every database and returns the candidate with the highest score, or `None` if there is no key
    /// that may be evicted.
    pub(crate) fn evict(
        &mut self,
        keys: &dyn KeySource,
        rng: &mut Rng,
        score: impl Fn(&Candidate) -> u64,
    ) -> Option<KeyRef> {
        let (scope, samples) = (self.scope, self.samples);
        loop {
            let mut found = 0;
            for database in
                (0..keys.databases_in_use()).filter(|&database| keys.len(database, scope) > 0)
            {
                keys.sample(database, scope, samples, rng, &mut |candidate| {
                    self.offer(score(&candidate), candidate.key);
                    found += 1;
                });
            }
            if found == 0 {
                return None;
            }
            // All candidates in the pool may be keys that no longer exist. `take_best` has removed them, so another round finds a
            // key.
            let best = self.take_best(|key| keys.contains(key));
            if best.is_some() {
                return best;
            }
        }
    }

    /// Adds a candidate for eviction, unless the pool is full of candidates with higher scores. Among equal scores, the
    /// candidate that was added first is evicted first.
    #[inline]
    fn offer(&mut self, score: u64, key: KeyRef) {
        if self.candidates.len() == POOL_LEN_MAX && score <= self.candidates[0].0 {
            return;
        }
        let at = self.candidates.partition_point(|&(other, _)| other < score);
        if self.candidates.len() < POOL_LEN_MAX {
            self.candidates.insert(at, (score, key));
        } else {
            self.candidates.copy_within(1..at, 0);
            self.candidates[at - 1] = (score, key);
        }
    }

    /// Removes candidates in descending order of their scores until the key of one still exists, and returns this key.
    fn take_best(&mut self, exists: impl Fn(KeyRef) -> bool) -> Option<KeyRef> {
        while let Some((_, key)) = self.candidates.pop() {
            if exists(key) {
                return Some(key);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(id: u64) -> KeyRef {
        KeyRef { database: 0, id }
    }

    fn pool() -> EvictionPool {
        EvictionPool::new(KeyScope::AllKeys, 5)
    }

    #[test]
    fn keeps_the_best_sixteen_and_skips_removed_keys() {
        let mut pool = pool();
        for id in 0..40 {
            pool.offer(id * 7 % 40, key(id * 7 % 40));
        }
        let exists = |key: KeyRef| key.id.is_multiple_of(2);
        let taken: Vec<u64> = std::iter::from_fn(|| pool.take_best(exists))
            .map(|key| key.id)
            .collect();
        assert_eq!(taken, [38, 36, 34, 32, 30, 28, 26, 24]);
    }

    #[test]
    fn a_candidate_with_the_lowest_score_is_not_added_to_a_full_pool() {
        let mut pool = pool();
        for id in 0..16 {
            pool.offer(5, key(id));
        }
        pool.offer(5, key(99));
        assert_eq!(
            pool.take_best(|_| true),
            Some(key(0)),
            "first added, first evicted"
        );
        assert!(!pool.candidates.iter().any(|&(_, kept)| kept == key(99)));
    }
}
