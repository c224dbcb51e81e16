//! A uniform distribution, in which all keys are equally likely.

use std::ops::Range;

use crate::rng::{Stream, below};

/// Draws all keys of a range with equal probability.
#[derive(Debug, Clone)]
pub struct Uniform {
    start: u64,
    length: u64,
}

impl Uniform {
    /// Creates a distribution over the keys in `range`.
    pub fn new(range: &Range<u64>) -> Self {
        Self {
            start: range.start,
            length: range.end.saturating_sub(range.start).max(1),
        }
    }

    /// Draws the number of a key.
    #[inline]
    pub fn draw(&self, stream: &mut Stream) -> u64 {
        self.start + below(stream.word(), self.length).0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tests the uniform distribution with chi-squared over 1,000 keys, which has a mean of 999 and a standard
    /// deviation of 45. The tolerance is five standard deviations.
    #[test]
    fn all_keys_are_equally_likely() {
        let keys = Uniform::new(&(500..1500));
        let mut stream = Stream::new(3, 0, 0, 0);
        let mut counts = [0u32; 1000];
        for _ in 0..1_000_000 {
            counts[(keys.draw(&mut stream) - 500) as usize] += 1;
        }
        let chi_squared: f64 = counts
            .iter()
            .map(|count| (f64::from(*count) - 1000.0).powi(2) / 1000.0)
            .sum();
        assert!((775.0..1223.0).contains(&chi_squared), "{chi_squared}");
    }

    /// In 10,000 draws from 10 M keys, about five keys are expected to repeat.
    #[test]
    fn few_keys_repeat_in_a_large_range() {
        let keys = Uniform::new(&(0..10_000_000));
        let mut stream = Stream::new(3, 0, 0, 0);
        let distinct: std::collections::BTreeSet<u64> =
            (0..10_000).map(|_| keys.draw(&mut stream)).collect();
        assert!(distinct.len() >= 9_985, "{}", distinct.len());
    }
}
