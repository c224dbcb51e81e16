//! Scatters popular keys over the key range with a permutation that depends on the run's seed.
//!
//! A number with as many bits as the range needs is transformed by rounds of addition, multiplication by an odd number,
//! and xor with its own upper half. All of these are invertible (the steps of MurmurHash3's finalizer, Appleby 2011, at
//! any width). If the result is not a valid key, it is transformed again until it is, which keeps the permutation
//! (cycle walking: Black and Rogaway, "Ciphers with Arbitrary Finite Domains", 2002). This takes less than two rounds
//! on average, because more than half of the numbers are valid keys.

use std::ops::Range;

use crate::rng::derive;

/// Part of the seed for this permutation. Each purpose has its own number, so that its random numbers are independent
/// of the others.
const SCATTER: u64 = 4;

const ROUNDS: usize = 3;

/// A permutation of the keys in a range.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeyPermutation {
    start: u64,
    count: u64,
    mask: u64,
    shift: u32,
    rounds: [Round; ROUNDS],
}

#[derive(Debug, Clone, Copy)]
struct Round {
    plus: u64,
    times: u64,
}

impl KeyPermutation {
    /// Creates the permutation of the keys in `range` for the run's `seed`. It is the same in all phases, so popular
    /// keys stay popular.
    pub(crate) fn new(range: &Range<u64>, seed: u64) -> Self {
        let count = range.end.saturating_sub(range.start).max(1);
        let bits = u64::BITS - (count - 1).leading_zeros();
        let word = |round: usize, part| derive(seed, &[SCATTER, round as u64, part]);
        Self {
            start: range.start,
            count,
            mask: 1u64.checked_shl(bits).unwrap_or(0).wrapping_sub(1),
            shift: bits.div_ceil(2),
            rounds: std::array::from_fn(|round| Round {
                plus: word(round, 0),
                times: word(round, 1) | 1,
            }),
        }
    }

    /// Returns the key to which the permutation maps `key`.
    #[inline]
    pub(crate) fn key(&self, key: u64) -> u64 {
        let mut word = key - self.start;
        loop {
            word = self.permute(word);
            if word < self.count {
                return self.start + word;
            }
        }
    }

    #[inline]
    fn permute(&self, mut word: u64) -> u64 {
        for Round { plus, times } in self.rounds {
            word = word.wrapping_add(plus).wrapping_mul(times) & self.mask;
            word ^= word >> self.shift;
        }
        word
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_permutation_maps_every_key_to_another_key_of_the_range() {
        for seed in [0, 42] {
            for count in (1..300).chain([4095, 4096, 4097, 1_000_003]) {
                let scatter = KeyPermutation::new(&(1001..1001 + count), seed);
                let mut seen = vec![false; count as usize];
                for key in 1001..1001 + count {
                    let place = (scatter.key(key) - 1001) as usize;
                    assert!(
                        !std::mem::replace(&mut seen[place], true),
                        "{key} of {count}"
                    );
                }
            }
        }
    }

    /// Divides the range into 16 parts and counts in which part the most popular key is, with different seeds. The
    /// limit for chi-squared with 15 degrees of freedom is exceeded with a probability of 10^-5.
    #[test]
    fn permutations_depend_on_the_seed() {
        for key in [0, 1, 63_999] {
            let mut places = [0.0f64; 16];
            for seed in 0..16_000 {
                places[(KeyPermutation::new(&(0..64_000), seed).key(key) / 4_000) as usize] += 1.0;
            }
            let chi_squared: f64 = places
                .iter()
                .map(|count| (count - 1000.0).powi(2) / 1000.0)
                .sum();
            assert!(chi_squared < 48.0, "key {key}: {chi_squared}");
        }
    }

    /// The hundred most popular keys of a million must be as far apart as randomly chosen ones.
    #[test]
    fn popular_keys_are_scattered() {
        let scatter = KeyPermutation::new(&(0..1_000_000), 7);
        let mut places: Vec<u64> = (0..100).map(|key| scatter.key(key)).collect();
        places.sort_unstable();
        assert!(
            places
                .windows(2)
                .filter(|pair| pair[1] - pair[0] < 100)
                .count()
                < 8
        );
        assert!(places[0] < 100_000 && places[99] > 900_000);
    }

    #[test]
    fn the_widest_range_is_scattered() {
        let scatter = KeyPermutation::new(&(0..u64::MAX), 7);
        assert_ne!(scatter.key(0), scatter.key(1));
    }
}
