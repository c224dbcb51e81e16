//! Finds the key patterns whose keys the current server evicts before they expire.

use super::answer::Loss;
use super::server_model::eviction_age_s;
use crate::predict::forecast::Forecast;
use crate::predict::predictor::Predictor;

/// The formulas spread the age at which sampled LRU evicts over a wide range, so they give a small share to keys that are never evicted.
const SHARE_MIN: f64 = 0.03;

impl Predictor {
    /// The keys have this much `room` in `today`, the forecast of today's traffic and policy.
    pub(super) fn losses(&self, today: &Forecast, room: f64) -> Vec<Loss> {
        let policy = &today.scenario.policy;
        let age_s = (!policy.differs_from_lru()).then(|| eviction_age_s(self, today, room));
        let mut places: Vec<usize> = (0..self.fitted.patterns.len()).collect();
        let rank = |place: &usize| {
            (
                self.fitted.patterns[*place].options.is_kept,
                today.median(*place, room, |row| &row.bytes) as u64,
            )
        };
        places.sort_by_key(|place| std::cmp::Reverse(rank(place)));
        let loss = |place: usize| {
            let pattern = &self.fitted.patterns[place];
            let evicted = today.median(place, room, |row| &row.evicted_per_s);
            let evicted_share =
                evicted / (evicted + today.median(place, room, |row| &row.expired_per_s));
            let ttl_s = pattern.population.grid.longest_ttl_s();
            (evicted_share >= SHARE_MIN && !today.protected[place]).then(|| Loss {
                pattern: pattern.name.clone(),
                evicted_share,
                eviction_age_s: age_s.map(|age_s| age_s.min(ttl_s)),
                ttl_s: ttl_s.is_finite().then_some(ttl_s),
            })
        };
        places.into_iter().filter_map(loss).collect()
    }

    /// The pattern with the most memory, and its share of the memory of all keys. `None` if there is only one.
    pub(super) fn largest_pattern(&self, today: &Forecast, room: f64) -> Option<(String, f64)> {
        let patterns = &self.fitted.patterns;
        let bytes = |place: usize| match patterns[place].keys_today {
            0.0 => today.median(place, room, |row| &row.bytes),
            sampled_keys => sampled_keys * patterns[place].bytes_today,
        };
        let largest = (0..patterns.len()).max_by(|a, b| bytes(*a).total_cmp(&bytes(*b)))?;
        let all: f64 = (0..patterns.len()).map(bytes).sum();
        (patterns.len() > 1).then(|| (patterns[largest].name.clone(), bytes(largest) / all))
    }
}
