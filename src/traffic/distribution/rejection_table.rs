//! Draws numbers with different probabilities, by means of a small table.
//!
//! The numbers are divided into steps. An alias table selects a step, with a probability proportional to its length and
//! to the largest weight in it. Then a number in the step is selected uniformly and accepted with the ratio of its
//! weight to that largest weight; otherwise the draw is repeated (rejection sampling with a piecewise constant
//! majorant, Devroye 1986, chapter II.3). The result is exact. If weights vary little within a step, few draws are
//! repeated, and most do not even compute the weight.
//!
//! The table takes some kilobytes, which fit into the fastest CPU cache. An alias table over all numbers would need 8
//! bytes for each.

use std::sync::Arc;

use super::alias_table::Alias;
use crate::rng::{Stream, below};

/// Draws numbers from 0 on with probabilities proportional to their weights. Clones share the tables.
#[derive(Debug, Clone)]
pub(crate) struct RejectionTable(Arc<Tables>);

#[derive(Debug)]
struct Tables {
    alias: Alias,
    steps: Box<[Step]>,
    /// The largest weight in each step. The weights are stored separately from the steps, because they are rarely
    /// needed.
    heights: Box<[f64]>,
}

/// A step that consists of the numbers `first..first + length`.
#[derive(Debug, Clone, Copy)]
struct Step {
    first: u64,
    length: u64,
    /// Every number in the step is accepted with at least this probability (times 2^64). If the random number is lower,
    /// the weight does not need to be computed.
    surely_kept: u64,
}

impl RejectionTable {
    /// Creates a table with steps of the given `lengths`, starting at 0. Within each step, `weight` must only rise or
    /// only fall. Empty steps are ignored.
    pub(crate) fn new(lengths: impl IntoIterator<Item = u64>, weight: impl Fn(u64) -> f64) -> Self {
        let (mut first, mut steps) = (0, Vec::new());
        let (mut heights, mut areas) = (Vec::new(), Vec::new());
        for length in lengths.into_iter().filter(|length| *length > 0) {
            let (left, right) = (weight(first), weight(first + length - 1));
            let height = left.max(right);
            steps.push(Step {
                first,
                length,
                surely_kept: surely(left.min(right) / height),
            });
            heights.push(height);
            areas.push(height * length as f64);
            first += length;
        }
        Self(Arc::new(Tables {
            alias: Alias::new(&areas),
            steps: steps.into(),
            heights: heights.into(),
        }))
    }

    /// Draws a number. `weight` must be the same function as when the table was created.
    #[inline]
    pub(crate) fn draw(&self, stream: &mut Stream, weight: impl Fn(u64) -> f64) -> u64 {
        loop {
            let place = self.0.alias.draw(stream);
            let step = self.0.steps[place];
            // Steps with a single number are drawn like the others, because a branch for them would often be
            // mispredicted.
            let (offset, chance) = below(stream.word(), step.length);
            let number = step.first + offset;
            if chance < step.surely_kept || self.keeps(place, number, chance, &weight) {
                return number;
            }
        }
    }

    /// Whether `number` in the step with index `place` is accepted for the random number `chance`.
    #[cold]
    fn keeps(&self, place: usize, number: u64, chance: u64, weight: &impl Fn(u64) -> f64) -> bool {
        (chance as f64) < weight(number) / self.0.heights[place] * 2f64.powi(64)
    }

    /// Returns the exact probability of each number, and the share of draws that are accepted without computing the
    /// weight.
    #[cfg(test)]
    pub(crate) fn probabilities(&self, weight: impl Fn(u64) -> f64) -> (Vec<f64>, f64) {
        let mut shares = Vec::new();
        let areas = self.0.alias.probabilities();
        for ((area, step), height) in areas.iter().zip(&self.0.steps).zip(&self.0.heights) {
            for number in step.first..step.first + step.length {
                shares.push(area / step.length as f64 * weight(number) / height);
            }
        }
        let kept: f64 = shares.iter().sum();
        (shares.iter().map(|share| share / kept).collect(), kept)
    }
}

/// Converts the probability `share` to a fraction of 2^64. The result is rounded down by more than the rounding error
/// of any weight function.
fn surely(share: f64) -> u64 {
    (share * (1.0 - 1e-12) * 2f64.powi(64)) as u64
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// For any decreasing weights and any division into steps, the table must give the exact probabilities.
        #[test]
        fn the_table_gives_the_exact_probabilities(lengths in prop::collection::vec(0u64..40, 1..20), slope in 0.0..2.0f64) {
            let count: u64 = lengths.iter().sum();
            prop_assume!(count > 0);
            let weight = |number: u64| (number as f64 + 1.0).powf(-slope);
            let sum: f64 = (0..count).map(weight).sum();
            let (given, _) = RejectionTable::new(lengths, weight).probabilities(weight);
            for (number, given) in given.iter().enumerate() {
                prop_assert!((given * sum / weight(number as u64) - 1.0).abs() < 1e-9);
            }
        }
    }
}
