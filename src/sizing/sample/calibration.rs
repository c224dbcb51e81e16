//! Scales the MEMORY USAGE of the sampled keys, so that all keys together need the memory that INFO reports.

use super::capture::{CHANCE_MAX, Capture};

/// A key is too rare for a sample to tell how many there are if it has this share of the sample's memory, and is so many times as
/// large as the median.
const LARGE: [f64; 2] = [0.05, 100.0];

#[derive(Debug, Clone, Copy)]
pub(crate) struct Calibration {
    /// The factors for usual keys, and for those with more than `large_bytes`.
    factors: [f64; 2],
    large_bytes: f64,
    /// The memory of keys that are like none in the sample.
    pub(crate) unsampled_bytes: f64,
}

impl Calibration {
    pub(crate) fn of(capture: &Capture) -> Self {
        let sample = &capture.sample;
        let mut sizes: Vec<u64> = sample.sampled.iter().map(|key| key.memory_bytes).collect();
        sizes.sort_unstable();
        let sum = |sizes: &[u64]| sizes.iter().map(|bytes| *bytes as f64).sum::<f64>();
        let share = sizes.len() as f64 / sample.keys.max(1) as f64;
        let (sampled, reported) = (sum(&sizes), share * sample.dataset_bytes as f64);
        let median = sizes.get(sizes.len() / 2).copied().unwrap_or(0) as f64;
        let large_bytes = (LARGE[0] * sampled).max(LARGE[1] * median);
        let (usual, large) =
            sizes.split_at(sizes.partition_point(|bytes| *bytes as f64 <= large_bytes));
        let (usual, large) = (sum(usual), sum(large));
        // Large keys that the sample contains already stand for all others.
        let found = if large > 0.0 {
            0.0
        } else {
            (share * capture.large_key_bytes() as f64)
                .min(reported - usual / CHANCE_MAX.powi(2))
                .max(0.0)
        };
        let reported = reported - found;
        let (factors, unsampled) = match reported / usual {
            _ if usual == 0.0 || reported == 0.0 => ([1.0; 2], 0.0),
            factor if large > 0.0 && factor > 1.0 => ([1.0, (reported - usual) / large], 0.0),
            factor if factor > CHANCE_MAX => ([1.0; 2], (reported - usual) / share),
            _ => ([reported / sampled; 2], 0.0),
        };
        Self {
            factors,
            large_bytes,
            unsampled_bytes: unsampled + found / share.max(f64::MIN_POSITIVE),
        }
    }

    /// A rare large key that chance has put into the sample stands for fewer keys than the others: only as many as INFO has room for.
    pub(crate) fn share_of_weight(self, sampled_bytes: u64) -> f64 {
        match sampled_bytes as f64 > self.large_bytes {
            true => self.factors[1].min(1.0),
            false => 1.0,
        }
    }

    /// Returns the scaled memory of a sampled key, including its share of the server's hash tables.
    pub(crate) fn bytes(self, sampled_bytes: u64) -> f64 {
        let bytes = sampled_bytes as f64;
        bytes * self.factors[usize::from(bytes > self.large_bytes)]
    }
}
