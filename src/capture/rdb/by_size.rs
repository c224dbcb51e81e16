//! Samples keys in proportion to their memory, so that a few large ones are never missed (N. Duffield, C. Lund and M. Thorup,
//! "Priority sampling for estimation of arbitrary subset sums", JACM 2007).

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};

use super::{Drawn, KEYS_MAX, SEED};
use cachebench_sizing::sample::capture::WeightedKey;
use cachebench_sizing::sample::key_sample::SampledKey;
use cachebench_traces::key_pattern;

pub(super) struct BySize {
    random: Xoshiro256PlusPlus,
    keys: Vec<(f64, Drawn)>,
    /// The highest priority that was dropped. A key with more bytes than this is certain to be in the sample.
    threshold: f64,
}

impl BySize {
    pub(super) fn new() -> Self {
        Self {
            random: Xoshiro256PlusPlus::seed_from_u64(SEED + 1),
            keys: Vec::new(),
            threshold: 0.0,
        }
    }

    pub(super) fn add(&mut self, key: &Drawn) {
        let priority = key.bytes.usual as f64 / (1.0 - self.random.random::<f64>());
        if priority > self.threshold {
            self.keys.push((priority, key.clone()));
        }
        if self.keys.len() == 2 * KEYS_MAX {
            let (_, dropped, _) = self
                .keys
                .select_nth_unstable_by(KEYS_MAX, |a, b| b.0.total_cmp(&a.0));
            self.threshold = dropped.0;
            self.keys.truncate(KEYS_MAX);
        }
    }

    /// Takes the keys of each size from the sample in which they had the better chance: this one, or the `uniform` one of `all` keys.
    pub(super) fn weighted(
        &self,
        uniform: &[Drawn],
        all: u64,
        bytes: impl Fn(&Drawn) -> u64,
    ) -> Vec<WeightedKey> {
        let even_weight = all as f64 / uniform.len() as f64;
        let own_weight = |key: &Drawn| (self.threshold / key.bytes.usual as f64).max(1.0);
        let small = uniform.iter().filter(|key| own_weight(key) >= even_weight);
        let large = self
            .keys
            .iter()
            .map(|(_, key)| key)
            .filter(|key| own_weight(key) < even_weight);
        let keys = Vec::from_iter(small.chain(large));
        let patterns =
            key_pattern::patterns(&Vec::from_iter(keys.iter().map(|key| key.name.clone())));
        let weighted = keys
            .into_iter()
            .zip(patterns)
            .map(|(drawn, pattern)| WeightedKey {
                key: SampledKey {
                    pattern,
                    memory_bytes: bytes(drawn),
                    ..drawn.key
                },
                weight: own_weight(drawn).min(even_weight),
                name: Some(key_pattern::printable_name(&drawn.name)),
            });
        weighted.collect()
    }
}
