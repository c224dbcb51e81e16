//! Generates the traffic of a workload: keys, values, operations and scheduled times. All results depend only on the
//! seed and the arguments, and drawing them allocates no memory.
//!
//! Every random choice comes from a [`Stream`], which is derived from the run's seed, so the same seed gives the same
//! requests. This holds across releases and platforms: the generator is xoshiro256++ (`rand` guarantees the output of
//! named generators), and keys are computed from its output with integers only. Floating-point numbers are used only
//! for building tables. There, platforms may round `pow` differently, which changes about one draw in 2^50.
//!
//! [`distribution`] has one file per distribution. [`key_names`] and [`values`] write keys and values, [`value_size`]
//! draws sizes, [`value_checksum`] makes values verifiable, [`arrivals`] computes scheduled times, [`ttl`] draws TTLs,
//! and [`slot`] computes hash slots.

mod arrivals;
pub mod belady;
mod cycle;
pub mod distribution;
pub mod fates;
mod key_classes;
pub mod key_frequency;
pub mod key_names;
pub mod number_text;
pub mod optimum;
pub mod phase;
pub mod ring;
pub mod rng;
pub mod slot;
pub mod survival;
mod texts;
pub mod ttl;
pub mod value_checksum;
mod value_size;
pub mod values;

use std::ops::Range;

pub use arrivals::Arrivals;
pub(crate) use cycle::CycleRequests;
pub use distribution::alias_table::Alias;
pub use distribution::gaussian::Gaussian;
pub use distribution::hotspot::Popularity;
use distribution::latest::Newest;
use distribution::permutation::KeyPermutation;
pub use distribution::sequential::Sequential;
pub use distribution::uniform::Uniform;
pub use distribution::weighted_spaces::Spaces;
pub use distribution::ycsb_zipfian::YcsbZipfian;
pub use distribution::zipfian::Zipfian;
pub use key_classes::Births;
pub(crate) use key_classes::KeyClasses;
pub use key_names::{KeyNames, count_names};
pub use number_text::NumberedText;
pub use rng::Stream;
pub use texts::Texts;
pub use ttl::TtlDistribution;
pub use values::ValueGenerator;

use cachebench_model::plan::{KeyDistribution, Operation, PopularityShare};

/// Draws the keys for the requests of one worker.
#[derive(Debug, Clone)]
pub struct Keys {
    law: Distribution,
    scatter: Option<KeyPermutation>,
}

#[derive(Debug, Clone)]
enum Distribution {
    Sequential(Sequential),
    Uniform(Uniform),
    Zipfian(Zipfian),
    YcsbZipfian(YcsbZipfian),
    Popularity(Popularity),
    Newest(Newest),
    Gaussian(Gaussian),
    Spaces(Spaces),
}

impl Keys {
    /// Creates a generator for keys of `range` with the distribution `order`, for worker `worker` of `workers`. An
    /// empty range counts as its first key. Inserts can extend the range up to `end`.
    pub fn new(
        order: &KeyDistribution,
        range: &Range<u64>,
        end: u64,
        worker: u64,
        workers: u64,
    ) -> Self {
        Self::scaled(order, range, end, (worker, workers), None)
    }

    /// Like [`Self::new`], for a `range` that is this `share` of the workload's.
    pub(crate) fn scaled(
        order: &KeyDistribution,
        range: &Range<u64>,
        end: u64,
        (worker, workers): (u64, u64),
        share: Option<f64>,
    ) -> Self {
        let law = match *order {
            KeyDistribution::Sequential => {
                Distribution::Sequential(Sequential::new(range, worker, workers))
            }
            KeyDistribution::Uniform => Distribution::Uniform(Uniform::new(range)),
            KeyDistribution::Zipfian { exponent } => {
                Distribution::Zipfian(Zipfian::scaled(range, exponent, share))
            }
            KeyDistribution::YcsbZipfian => {
                let mut keys = YcsbZipfian::new(range);
                keys.share = share;
                Distribution::YcsbZipfian(keys)
            }
            KeyDistribution::Hotspot(hot) => {
                Distribution::Popularity(Popularity::new(range, &[hot, hot.remainder()]))
            }
            KeyDistribution::Popularity(ref pieces) => {
                Distribution::Popularity(Popularity::new(range, pieces))
            }
            KeyDistribution::Latest { exponent } => {
                Distribution::Newest(Newest::scaled(range, end, exponent, share))
            }
            KeyDistribution::Exponential(PopularityShare { keys, requests }) => {
                Distribution::Newest(Newest::exponential(range, end, keys, requests))
            }
            KeyDistribution::Gaussian { mean, deviation } => {
                Distribution::Gaussian(Gaussian::new(range, mean, deviation))
            }
        };
        Self { law, scatter: None }
    }

    /// Creates a generator for a workload with several key spaces.
    #[must_use]
    pub fn of(spaces: Spaces) -> Self {
        Self {
            law: Distribution::Spaces(spaces),
            scatter: None,
        }
    }

    /// Scatters the drawn keys over `range`, so that popular keys are not next to each other. The permutation depends
    /// on the run's `seed`.
    #[must_use]
    pub fn scattered(self, range: &Range<u64>, seed: u64) -> Self {
        Self {
            scatter: Some(KeyPermutation::new(range, seed)),
            ..self
        }
    }

    /// Extends the key range to `end`, which is exclusive, because an insert has been acknowledged.
    #[inline]
    pub fn grow(&mut self, end: u64) {
        if let Distribution::Newest(keys) = &mut self.law {
            keys.grow(end);
        }
    }

    /// Draws the number of the next key.
    #[inline(always)]
    pub fn draw(&mut self, stream: &mut Stream) -> u64 {
        match (&self.law, &self.scatter) {
            (Distribution::Uniform(keys), None) => keys.draw(stream),
            _ => self.draw_any(stream),
        }
    }

    fn draw_any(&mut self, stream: &mut Stream) -> u64 {
        let key = match &mut self.law {
            Distribution::Sequential(keys) => keys.draw(),
            Distribution::Uniform(keys) => keys.draw(stream),
            Distribution::Zipfian(keys) => keys.draw(stream),
            Distribution::YcsbZipfian(keys) => keys.draw(stream),
            Distribution::Popularity(keys) => keys.draw(stream),
            Distribution::Newest(keys) => keys.draw(stream),
            Distribution::Gaussian(keys) => keys.draw(stream),
            Distribution::Spaces(spaces) => spaces.draw(stream),
        };
        match &self.scatter {
            Some(scatter) => scatter.key(key),
            None => key,
        }
    }
}

/// Draws operations, such as GET or SET, with the probabilities given by their shares.
#[derive(Debug, Clone)]
pub enum Operations {
    /// All requests use the operation with this index, because no other operation has a share.
    One(u16),
    /// The operation of each request is drawn from this table. Column `i` of the table stands for operation `i`.
    Mix(Alias),
}

impl Operations {
    /// Creates a generator in which the probability of each operation is proportional to its share.
    pub fn new(operations: &[Operation]) -> Self {
        let mut drawn = (0..)
            .zip(operations)
            .filter(|(_, operation)| operation.share > 0.0);
        match (drawn.next(), drawn.next()) {
            (None, _) => Self::One(0),
            (Some((only, _)), None) => Self::One(only),
            _ => {
                let last = operations
                    .iter()
                    .rposition(|operation| operation.share > 0.0);
                let drawn = operations.iter().take(last.map_or(0, |last| last + 1));
                Self::Mix(Alias::new(
                    &drawn.map(|operation| operation.share).collect::<Vec<_>>(),
                ))
            }
        }
    }

    /// Draws the index of an operation in the list of the workload.
    #[inline]
    pub fn draw(&self, stream: &mut Stream) -> u16 {
        match self {
            Self::One(only) => *only,
            Self::Mix(table) => table.draw(stream) as u16,
        }
    }
}

/// Returns how many of `count` requests worker `worker` of `workers` has to send. The sum over all workers is exactly
/// `count`.
pub fn worker_share(count: u64, worker: u64, workers: u64) -> u64 {
    let workers = workers.max(1);
    count / workers + u64::from(worker % workers < count % workers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_of_a_count_add_up() {
        for (count, workers) in [(0, 3), (1, 3), (10, 3), (9, 3), (7, 1), (5, 8)] {
            let sum: u64 = (0..workers).map(|w| worker_share(count, w, workers)).sum();
            assert_eq!(sum, count, "{count} over {workers}");
        }
    }

    #[test]
    fn operations_are_drawn_by_their_shares() {
        let shared = |operation, share| Operation { share, ..operation };
        let list = [
            shared(Operation::get(), 0.9),
            shared(Operation::set(false), 0.09),
            shared(Operation::exists(), 0.0),
            shared(Operation::del(), 0.01),
        ];
        let operations = Operations::new(&list);
        let mut stream = Stream::new(7, 0, 0, 0);
        let draws = 1_000_000;
        let mut counts = [0u32; 4];
        for _ in 0..draws {
            counts[usize::from(operations.draw(&mut stream))] += 1;
        }
        for (operation, count) in list.iter().zip(counts) {
            let expected = operation.share * f64::from(draws);
            let deviation = (f64::from(count) - expected).abs() / expected.max(1.0).sqrt();
            assert!(
                deviation < 4.0,
                "{}: {deviation} standard deviations off",
                operation.name
            );
        }
    }

    /// Returns one example of each key distribution that uses random numbers.
    fn orders() -> [KeyDistribution; 8] {
        let few = PopularityShare {
            keys: 0.2,
            requests: 0.8,
        };
        [
            KeyDistribution::Uniform,
            KeyDistribution::Zipfian { exponent: 0.99 },
            KeyDistribution::YcsbZipfian,
            KeyDistribution::Hotspot(few),
            KeyDistribution::Popularity(vec![few, few.remainder()]),
            KeyDistribution::Latest { exponent: 0.99 },
            KeyDistribution::Exponential(few),
            KeyDistribution::Gaussian {
                mean: 0.5,
                deviation: 0.1,
            },
        ]
    }

    fn keys(order: &KeyDistribution, range: &Range<u64>) -> Keys {
        Keys::new(order, range, range.end, 0, 1)
    }

    #[test]
    fn the_same_seed_draws_the_same_and_another_does_not() {
        for order in orders() {
            let draws = |seed| {
                let range = 100..100_000;
                let mut keys = keys(&order, &range).scattered(&range, seed);
                let mut stream = Stream::new(seed, 0, 0, 0);
                (0..1000)
                    .map(|_| keys.draw(&mut stream))
                    .collect::<Vec<_>>()
            };
            assert_eq!(draws(42), draws(42));
            assert_ne!(draws(42), draws(43));
            assert!(draws(44).iter().all(|key| (100..100_000).contains(key)));
        }
    }

    #[test]
    fn every_order_works_with_a_single_key() {
        let mut stream = Stream::new(1, 0, 0, 0);
        for order in orders().into_iter().chain([KeyDistribution::Sequential]) {
            for range in [5..6, 5..5] {
                let mut keys = keys(&order, &range).scattered(&range, 1);
                assert_eq!([0; 9].map(|_| keys.draw(&mut stream)), [5; 9], "{order:?}");
            }
        }
    }

    /// In 10,000 draws from 10 M keys, about five keys are expected to repeat, with one worker or with fifty.
    #[test]
    fn few_keys_repeat_between_workers() {
        let mut distinct = std::collections::BTreeSet::new();
        for worker in 0..50 {
            let mut keys = keys(&KeyDistribution::Uniform, &(0..10_000_000));
            let mut stream = Stream::new(3, 0, 0, worker);
            distinct.extend((0..200).map(|_| keys.draw(&mut stream)));
        }
        assert!(distinct.len() >= 9_985, "{}", distinct.len());
    }

    /// The expected keys and operations must not change between releases. Otherwise, the seeds in existing recordings
    /// would give different requests.
    #[test]
    fn draws_do_not_change_between_versions() {
        let range = 0..1_000_000;
        let first = |mut keys: Keys| {
            let mut stream = Stream::new(42, 0, 0, 0);
            [0; 6].map(|_| keys.draw(&mut stream))
        };
        let plain = orders().map(|order| first(keys(&order, &range)));
        assert_eq!(
            plain,
            [
                [782069, 770212, 602997, 703394, 491610, 743329],
                [77253, 9234, 2473, 34, 18, 1311],
                [426181, 642171, 788376, 377211, 377211, 402383],
                [154042, 762715, 148665, 61547, 63623, 193142],
                [154042, 762715, 148665, 61547, 63623, 193142],
                [922746, 990765, 997526, 999965, 999981, 998688],
                [916983, 961755, 979147, 913998, 952798, 559459],
                [524281, 599073, 492947, 425961, 404119, 440517],
            ]
        );
        let scattered = keys(&KeyDistribution::Sequential, &range).scattered(&range, 42);
        assert_eq!(
            first(scattered),
            [589937, 290814, 581199, 876973, 795016, 862901]
        );
    }
}
