//! The sizes of keys by the patterns of their names, for traces that do not tell the sizes of values that are only read.

use std::collections::BTreeMap;

use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::sample::key_sample::KeySample;

/// Maximum number of patterns with a mean size of their own.
const PATTERNS_MAX: usize = 50;

/// The mean memory of the keys with each pattern in a sample.
#[derive(Debug, Clone, Default)]
pub struct KeySizes {
    /// The patterns with the memory of a key in bytes, the longest pattern first. The last one matches all names.
    patterns: Vec<(String, u32)>,
}

impl KeySizes {
    /// Computes the mean memory for the most frequent patterns of a sample, without the hash tables of `server`.
    #[must_use]
    pub fn new(sample: &KeySample, server: ServerMemory) -> Self {
        let mut patterns = BTreeMap::<&str, Vec<u64>>::new();
        for key in &sample.sampled {
            let sizes = patterns.entry(&key.pattern).or_default();
            sizes.push(key.memory_bytes);
        }
        let mut patterns: Vec<_> = patterns.into_iter().collect();
        patterns.sort_by_key(|(_, sizes)| std::cmp::Reverse(sizes.len()));
        patterns.truncate(PATTERNS_MAX);
        patterns.sort_by_key(|(pattern, _)| std::cmp::Reverse(pattern.len()));
        let all = sample.sampled.iter().map(|key| key.memory_bytes).collect();
        patterns.push(("*", all));
        let table_bytes = server.table_bytes(sample.keys) / sample.keys.max(1);
        let patterns = patterns.into_iter().map(|(pattern, sizes)| {
            let mean = sizes.iter().sum::<u64>() / (sizes.len() as u64).max(1);
            let bytes = mean.saturating_sub(table_bytes);
            (pattern.to_owned(), u32::try_from(bytes).unwrap_or(u32::MAX))
        });
        Self {
            patterns: patterns.collect(),
        }
    }

    /// Returns the memory in bytes of a key without the hash tables, or 0 if there is no sample. `matches` says whether a pattern
    /// matches the name of the key.
    #[must_use]
    pub fn of(&self, matches: impl Fn(&str) -> bool) -> u32 {
        let mut patterns = self.patterns.iter();
        let found = patterns.find(|(pattern, _)| matches(pattern));
        found.map_or(0, |(_, bytes)| *bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_sizing::sample::key_sample::{SCHEMA, SampledKey};

    #[test]
    fn a_key_has_the_mean_size_of_its_pattern() {
        let key = |(pattern, memory_bytes): (&str, u64)| SampledKey {
            pattern: pattern.to_owned(),
            idle_s: None,
            frequency: Some(5),
            memory_bytes,
            ttl_s: None,
        };
        let sampled = [("page:*", 14_000), ("page:*", 16_000), ("page:*:cart", 300)];
        let sample = KeySample {
            schema: SCHEMA.to_owned(),
            server: String::new(),
            taken_at: String::new(),
            maxmemory_bytes: None,
            maxmemory_policy: "allkeys-lfu".to_owned(),
            keys: 1000,
            dataset_bytes: 0,
            reads_per_s: None,
            hit_ratio: None,
            remarks: Vec::new(),
            sampled: sampled.map(key).to_vec(),
        };
        let server = ServerMemory::Redis82;
        let table_bytes = (server.table_bytes(1000) / 1000) as u32;
        let sizes = KeySizes::new(&sample, server);
        let of = |matching: &[&str]| sizes.of(|pattern| matching.contains(&pattern));
        let sizes = [
            &["*", "page:*"][..],
            &["*", "page:*", "page:*:cart"],
            &["*"],
        ]
        .map(of);
        assert_eq!(
            sizes.map(|bytes| bytes + table_bytes),
            [15_000, 300, 10_100]
        );
        assert_eq!(KeySizes::default().of(|_| true), 0);
    }
}
