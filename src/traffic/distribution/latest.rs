//! A distribution in which the newest keys are the most popular.
//!
//! The distance from the newest key is drawn with a Zipf (`latest`) or an exponential distribution, as in YCSB
//! (`SkewedLatestGenerator`, and `ExponentialGenerator` as used by `CoreWorkload`). If there is no key at this
//! distance, it is drawn again, which gives the same distribution over the existing keys.

use std::ops::Range;

use super::gaussian::equal;
use super::rejection_table::RejectionTable;
use super::zipfian::Zipfian;
use crate::rng::Stream;

/// Maximum number of random draws until an existing key is found. It is only reached if there are hardly any keys.
const TRIES: usize = 64;

/// Draws keys by their distance from the newest key. Clones share the tables.
#[derive(Debug, Clone)]
pub(crate) struct Newest {
    start: u64,
    /// Number of existing keys in the range that begins with the key `start`. It is at least one.
    there: u64,
    ages: Ages,
}

/// The distribution of the distance between a requested key and the newest key.
#[derive(Debug, Clone)]
enum Ages {
    Zipfian(Zipfian),
    Exponential { falls: f64, steps: RejectionTable },
}

impl Newest {
    /// Creates a Zipf distribution with `exponent` for this `share` of the keys, in which the last key of `range` is the most popular. The
    /// range can grow up to `end`.
    pub(crate) fn scaled(range: &Range<u64>, end: u64, exponent: f64, share: Option<f64>) -> Self {
        let most = end.max(range.end).saturating_sub(range.start).max(1);
        Self::new(
            range,
            Ages::Zipfian(Zipfian::scaled(&(0..most), exponent, share)),
        )
    }

    /// Creates an exponential distribution, in which each key is less popular than the next newer one by a constant
    /// factor. Among infinitely many keys, the newest `keys` (a share of the range) would get the share `requests` of
    /// the requests. The range can grow up to `end`.
    pub(crate) fn exponential(range: &Range<u64>, end: u64, keys: f64, requests: f64) -> Self {
        let count = range.end.saturating_sub(range.start).max(1);
        let most = end.saturating_sub(range.start).max(count);
        let falls = -(1.0 - requests).ln() / (keys * count as f64);
        // Keys whose popularity is less than 2^-64 of the newest key's are never drawn.
        let reach = (64.0 * std::f64::consts::LN_2 / falls).ceil() as u64;
        let length = ((1.0 / (64.0 * falls)) as u64).max(1);
        let lengths = equal(reach.clamp(1, most), length);
        let steps = RejectionTable::new(lengths, |age| weight(age, falls));
        Self::new(range, Ages::Exponential { falls, steps })
    }

    fn new(range: &Range<u64>, ages: Ages) -> Self {
        Self {
            start: range.start,
            there: range.end.saturating_sub(range.start).max(1),
            ages,
        }
    }

    /// Extends the key range to `end`, which is exclusive, because new keys have been inserted.
    #[inline]
    pub(crate) fn grow(&mut self, end: u64) {
        self.there = self.there.max(end.saturating_sub(self.start));
    }

    /// Draws the number of a key.
    #[inline]
    pub(crate) fn draw(&self, stream: &mut Stream) -> u64 {
        let age = (0..TRIES)
            .map(|_| self.ages.draw(stream))
            .find(|age| *age < self.there)
            .unwrap_or_else(|| self.ages.draw(stream) % self.there);
        self.start + self.there - 1 - age
    }
}

impl Ages {
    #[inline]
    fn draw(&self, stream: &mut Stream) -> u64 {
        match self {
            Self::Zipfian(ages) => ages.draw(stream),
            Self::Exponential { falls, steps } => steps.draw(stream, |age| weight(age, *falls)),
        }
    }
}

fn weight(age: u64, falls: f64) -> f64 {
    (-(age as f64) * falls).exp()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how often each of the ten newest keys up to `newest` occurs in 1 M draws.
    fn counts(keys: &Newest, newest: u64) -> [f64; 10] {
        let mut stream = Stream::new(4, 0, 0, 0);
        let mut counts = [0.0; 10];
        for _ in 0..1_000_000 {
            let key = keys.draw(&mut stream);
            assert!(key <= newest);
            if let Some(count) = counts.get_mut((newest - key) as usize) {
                *count += 1.0;
            }
        }
        counts
    }

    #[test]
    fn the_newest_key_is_always_the_most_popular() {
        let mut keys = Newest::scaled(&(100..101), 100_100, 1.0, None);
        for end in [101, 103, 5_000, 100_100] {
            keys.grow(end);
            keys.grow(102.min(end));
            let there = end - 100;
            let whole: f64 = (1..=there).map(|rank| 1.0 / rank as f64).sum();
            for (age, count) in (0..).zip(counts(&keys, end - 1)) {
                let law = if age < there {
                    1e6 / (age + 1) as f64 / whole
                } else {
                    0.0
                };
                let bound = 5.0 * law.sqrt();
                assert!(
                    (count - law).abs() <= bound,
                    "{end}, {age}: {count} for {law}"
                );
            }
        }
    }

    /// The newest seventh of the keys must get 95 % of the requests. The result is up to 0.1 % higher, because the
    /// distribution ends at the oldest key.
    #[test]
    fn the_newest_keys_get_the_requested_share() {
        let keys = Newest::exponential(&(0..1_000_000), 0, 1.0 / 7.0, 0.95);
        let mut stream = Stream::new(4, 0, 0, 0);
        let newest = (0..1_000_000)
            .filter(|_| keys.draw(&mut stream) >= 1_000_000 - 1_000_000 / 7)
            .count();
        assert!((newest as f64 / 1e6 - 0.95).abs() < 0.002, "{newest}");
    }

    #[test]
    fn popularity_falls_exponentially_with_age() {
        let keys = Newest::exponential(&(0..5_000), 0, 6.0 / 7.0, 0.95);
        let Ages::Exponential { falls, steps } = &keys.ages else {
            unreachable!("an exponential law was asked for")
        };
        let (given, kept) = steps.probabilities(|age| weight(age, *falls));
        assert!(given.len() == 5_000 && kept > 0.98, "{kept}");
        let factor = (-falls).exp();
        assert!(
            given
                .windows(2)
                .all(|pair| (pair[1] / pair[0] / factor - 1.0).abs() < 1e-9)
        );
    }
}
