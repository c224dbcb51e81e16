//! Random number generators, derived from the run's seed.

use rand::rngs::Xoshiro256PlusPlus;
use rand::{Rng, SeedableRng};

/// Part of the seed for the random choice of keys and operations. Each purpose has its own number, so that its random
/// numbers are independent of the others.
const REQUESTS: u64 = 1;
/// Part of the seed for the scheduled times of requests.
const ARRIVALS: u64 = 2;
/// Part of the seed for random numbers in commands, except for keys.
const NUMBERS: u64 = 3;

/// The random numbers of one worker in one phase of one repetition (xoshiro256++, Blackman and Vigna 2019).
///
/// The variant of a comparison is not part of the seed, so all variants in a repetition get the same requests.
#[derive(Debug, Clone)]
pub struct Stream(Xoshiro256PlusPlus);

impl Stream {
    /// Creates the generator for the keys and operations of worker `worker` in phase `phase` of repetition
    /// `repetition`.
    pub fn new(seed: u64, repetition: u64, phase: u64, worker: u64) -> Self {
        let state = derive(seed, &[REQUESTS, repetition, phase, worker]);
        Self(Xoshiro256PlusPlus::seed_from_u64(state))
    }

    /// Creates the generator for scheduled times in a phase, which is the same for all workers.
    pub fn of_arrivals(seed: u64, repetition: u64, phase: u64) -> Self {
        let state = derive(seed, &[ARRIVALS, repetition, phase]);
        Self(Xoshiro256PlusPlus::seed_from_u64(state))
    }

    /// Creates the generator for random numbers in the commands of worker `worker`, except for keys.
    pub fn of_numbers(seed: u64, repetition: u64, phase: u64, worker: u64) -> Self {
        let state = derive(seed, &[NUMBERS, repetition, phase, worker]);
        Self(Xoshiro256PlusPlus::seed_from_u64(state))
    }

    /// Returns the next 64 random bits.
    #[inline]
    pub fn word(&mut self) -> u64 {
        self.0.next_u64()
    }
}

/// Derives a seed from `seed` and the numbers in `path`, such as a repetition and a phase. Similar paths give unrelated
/// seeds.
pub fn derive(seed: u64, path: &[u64]) -> u64 {
    path.iter()
        .fold(mix(seed), |state, step| mix(state ^ mix(*step)))
}

/// One step of SplitMix64 (Steele, Lea and Flood 2014), a permutation of all 64-bit numbers that looks random.
#[inline]
pub fn mix(word: u64) -> u64 {
    let word = word.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}

/// Splits a random number into a number below `bound` and 64 remaining random bits (Lemire 2019). The rejection step is
/// omitted: for bounds under 2^40, this changes probabilities by less than 2^-24, which no run can detect.
#[inline]
pub fn below(word: u64, bound: u64) -> (u64, u64) {
    let product = u128::from(word) * u128::from(bound);
    ((product >> 64) as u64, product as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_numbers_of_adjacent_workers_differ() {
        let mut firsts = std::collections::BTreeSet::new();
        for seed in 0..4 {
            for repetition in 0..4 {
                for phase in 0..4 {
                    for worker in 0..4 {
                        firsts.insert(Stream::new(seed, repetition, phase, worker).word());
                    }
                }
            }
        }
        assert_eq!(firsts.len(), 256);
    }

    #[test]
    fn mix_is_splitmix64() {
        // The expected value is the first output of the reference implementation of SplitMix64 for the state 1234567.
        assert_eq!(mix(1_234_567), 6_457_827_717_110_365_317);
    }

    #[test]
    fn bounded_numbers_are_below_their_bound() {
        assert_eq!(below(u64::MAX, 10).0, 9);
        assert_eq!(below(0, 10), (0, 0));
        assert_eq!(below(u64::MAX, 1).0, 0);
    }
}
