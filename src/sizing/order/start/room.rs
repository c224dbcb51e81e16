//! After which idle time the ordered cache evicts a key while the traffic changes.
//!
//! The keys that were touched within some time need as much memory as they do under steady traffic with the mean level of that time.

use super::timeline::between;
use crate::predict::forecast::{Forecast, Scenario};
use crate::predict::predictor::Predictor;
use cachebench_formulas::bisection::least;

/// A pattern that can be evicted.
struct Needs {
    ttl_s: f64,
    /// Its memory by the age of the cache, at the low level and in the sale.
    bytes: [Vec<(f64, f64)>; 2],
}

pub(super) struct Room {
    /// The memory for the keys that can be evicted.
    pub(super) bytes: f64,
    patterns: Vec<Needs>,
    low_level: f64,
}

impl Room {
    /// `older` is the mean age of the caches in a row of a forecast, divided by the age of that row.
    pub(super) fn new(
        predictor: &Predictor,
        sale: &Forecast,
        cache_bytes: f64,
        older: f64,
    ) -> Self {
        let scenario = &sale.scenario;
        // Today's traffic is computed already, but may be too near to the sale's to show how the memory depends on it.
        let factor = (scenario.factor / 2.0).min(1.0);
        let low = predictor.forecast(&Scenario {
            factor,
            ..scenario.clone()
        });
        let mut room = Self {
            bytes: (cache_bytes - sale.memory.last().map_or(0.0, |all| all.median())).max(0.0),
            patterns: Vec::new(),
            low_level: factor / scenario.factor,
        };
        for (place, pattern) in predictor
            .fitted
            .patterns
            .iter()
            .enumerate()
            .filter(|(place, _)| !sale.protected[*place])
        {
            let by_age = |forecast: &Forecast| {
                let rows = forecast.ages.iter().zip(&forecast.patterns[place]);
                rows.map(|(age_s, row)| (age_s * older, row.bytes.median()))
                    .collect()
            };
            room.bytes += sale.median(place, cache_bytes, |row| &row.bytes);
            room.patterns.push(Needs {
                ttl_s: scenario.grid(pattern, place).longest_ttl_s(),
                bytes: [&low, sale].map(by_age),
            });
        }
        room
    }

    /// Returns the age of the full cache, but at most `oldest_s`. For a number of seconds, `level` is the mean traffic of the last
    /// ones, and `loaded` the memory of the keys that were loaded in them.
    pub(super) fn age_s(
        &self,
        oldest_s: f64,
        level: impl Fn(f64) -> f64,
        loaded: impl Fn(f64) -> f64,
    ) -> f64 {
        let fits = |age_s: f64| {
            let bytes = self.patterns.iter().map(|one| {
                let [low, sale] = [0, 1].map(|table| between(&one.bytes[table], age_s).max(1.0));
                sale * (low / sale).powf(level(age_s.min(one.ttl_s)).log(self.low_level))
            });
            bytes.sum::<f64>() + loaded(age_s) <= self.bytes
        };
        if fits(oldest_s) {
            return oldest_s;
        }
        least(oldest_s, |age_s| !fits(age_s))
    }
}
