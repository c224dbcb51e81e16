//! Traffic that does not grow in a sale. It is taken to be spread evenly over the keys of its pattern, as that of a crawler is, so it
//! is most of what the rarely used keys get.

use super::fitted::{Fitted, FittedPattern};
use cachebench_formulas::bisection::least;

impl FittedPattern {
    /// The touches per second of all keys, of which at most `most` count for each key.
    fn touches_up_to(&self, most: f64) -> f64 {
        self.population
            .total(|class| (class.touches + class.deaths) * (most / class.touches).min(1.0))
    }
}

/// The share of the reads of all `patterns` that one of them gets. A sample shows it only roughly.
pub(super) fn share_of(patterns: &[FittedPattern], pattern: &FittedPattern) -> f64 {
    let reads = |one: &FittedPattern| {
        one.reads_per_s
            .unwrap_or_else(|| one.touches_up_to(f64::INFINITY))
    };
    reads(pattern)
        / patterns
            .iter()
            .map(reads)
            .sum::<f64>()
            .max(f64::MIN_POSITIVE)
}

impl Fitted {
    /// Finds the touches per second that each key gets from the traffic that does not grow.
    pub(crate) fn spread_constant_traffic(&mut self) {
        for place in 0..self.patterns.len() {
            let pattern = &self.patterns[place];
            let (share, of_all) = (
                pattern.options.constant_share,
                share_of(&self.patterns, pattern),
            );
            if share == 0.0 {
                continue;
            }
            let wanted = share
                * pattern
                    .touches_up_to(f64::INFINITY)
                    .max(of_all * self.today.reads_per_s / pattern.costs.misses);
            self.patterns[place].constant_per_s = least(self.today.requests_per_s.sqrt(), |root| {
                pattern.touches_up_to(root * root) >= wanted
            })
            .powi(2);
            self.constant_share += share * of_all;
        }
    }
}
