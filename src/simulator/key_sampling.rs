//! Simulates only a random share of the keys, for traces whose keys do not fit into memory.
//!
//! A cache with a share of the memory sees the requests for the same share of the keys (C. A. Waldspurger et al., "Efficient MRC
//! construction with SHARDS", FAST 2015, and "Cache modeling and optimization using miniature simulations", USENIX ATC 2017).
//! Chance decides whether the sample contains the most popular keys, and with them a large part of the requests. The misses are
//! therefore divided by the share of the keys and not by that of the requests, as in the adjusted SHARDS: popular keys have few
//! misses.

use super::counts::Counts;
use super::setting::{CacheSetting, CacheSize};
use cachebench_model::recording::records::VariantRecord;
use cachebench_traffic::belady::Use;
use cachebench_traffic::rng::mix;

/// Minimum number of sampled keys that a simulated cache must hold for a result. With fewer keys, the miss ratio can be wrong by
/// several points.
const KEYS_MIN: u64 = 100;

/// A random share of the keys, and the number of requests for all keys.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct KeySampling {
    pub(super) share: f64,
    pub(super) reads: u64,
    pub(super) writes: u64,
}

impl KeySampling {
    /// Samples this share of the keys, which must be above 0 and at most 1.
    pub(super) fn new(share: f64) -> Self {
        Self {
            share,
            reads: 0,
            writes: 0,
        }
    }

    pub(super) fn without_requests(self) -> Self {
        Self::new(self.share)
    }

    /// Counts a request for any key.
    #[inline(always)]
    pub(super) fn count(&mut self, used: Option<Use>) {
        self.reads += u64::from(used == Some(Use::Read));
        self.writes += u64::from(used == Some(Use::Write));
    }

    /// Whether all keys are simulated.
    pub(super) fn is_exact(&self) -> bool {
        self.share >= 1.0
    }

    /// Whether the key with this hash belongs to the sample.
    #[inline(always)]
    pub(super) fn contains(&self, hash: u64) -> bool {
        // The hash is mixed again. Otherwise the hashes of all sampled keys would have similar upper bits, by which `KeyNumbers`
        // tells keys apart.
        self.is_exact() || ((mix(hash) >> 11) as f64) < self.share * (1_u64 << 53) as f64
    }

    /// Returns the part of an amount that belongs to the sample.
    pub(super) fn share_of(&self, amount: u64) -> u64 {
        (amount as f64 * self.share).round() as u64
    }

    /// Returns the smaller cache that is simulated with the sampled keys instead of the cache `setting` with all keys.
    pub(super) fn miniature(&self, setting: CacheSetting) -> CacheSetting {
        let scaled = |size| self.share_of(size);
        let size = match setting.size {
            CacheSize::Unlimited => CacheSize::Unlimited,
            CacheSize::Keys(keys) => CacheSize::Keys(scaled(keys).max(1)),
            CacheSize::Bytes { bytes, server } => CacheSize::Bytes {
                bytes: scaled(bytes),
                server,
            },
        };
        CacheSetting { size, ..setting }
    }

    /// Estimates the counts for all keys from those for the sampled ones.
    pub(super) fn estimate(&self, counts: Counts) -> Counts {
        if self.share >= 1.0 {
            return counts;
        }
        let scaled = |count: u64| (count as f64 / self.share).round() as u64;
        let misses = scaled(counts.misses).min(self.reads);
        let failed_reads = scaled(counts.failed_reads).min(self.reads - misses);
        Counts {
            hits: self.reads - misses - failed_reads,
            failed: scaled(counts.failed),
            failed_reads,
            misses,
            // A few popular keys decide the bytes of all reads, and a sample has too many or too few of them.
            read_bytes: 0,
            missed_bytes: 0,
            replied_bytes: scaled(counts.replied_bytes),
            missing_fields: scaled(counts.missing_fields),
            writes: self.writes,
            rejected: scaled(counts.rejected),
            evicted: scaled(counts.evicted),
            expired: scaled(counts.expired),
            keys: scaled(counts.keys),
            used_bytes: scaled(counts.used_bytes),
            table_bytes: scaled(counts.table_bytes),
            peak_bytes: scaled(counts.peak_bytes),
            open: counts.open.zip(counts.open, |count, _| scaled(count)),
            refills: counts
                .refills
                .map(|all| all.zip(all, |count, _| scaled(count))),
        }
    }

    /// Returns a warning if the cache of a variant holds about as many keys as exist. A sample of `sampled` keys does not tell then
    /// whether all keys fit, and repeated requests make a large difference.
    pub(super) fn doubt(&self, label: &str, setting: CacheSetting, sampled: u64) -> Option<String> {
        let CacheSize::Keys(room) = self.miniature(setting).size else {
            return None;
        };
        // Three standard deviations of the number of sampled keys. The sizes that cachebench chooses fit the sample exactly.
        let error = 3.0 * (sampled as f64 * (1.0 - self.share)).sqrt();
        let distance = room.abs_diff(sampled);
        (distance > 0 && (distance as f64) < error).then(|| {
            format!(
                "the result for the cache `{label}` may be wrong: about {:.0} keys exist, and the sample cannot tell whether all of \
                 them fit; leave --sample out, or choose a size that differs more from this number",
                sampled as f64 / self.share
            )
        })
    }

    /// Returns a warning that a variant has no result, if its cache holds too few sampled keys.
    pub(super) fn refusal(&self, variant: &VariantRecord, setting: CacheSetting) -> Option<String> {
        let held = match self.miniature(setting).size {
            CacheSize::Keys(keys) => keys,
            CacheSize::Bytes { .. } => {
                self.share_of(variant.repetitions.first()?.samples.last()?.keys)
            }
            CacheSize::Unlimited => u64::MAX,
        };
        (self.share < 1.0 && held < KEYS_MIN).then(|| {
            format!(
                "no result for the cache `{}`: it holds only {held} of the sampled keys, and {KEYS_MIN} are needed; give a larger \
                 share with --sample",
                variant.label
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Policy;

    #[test]
    fn a_sample_cannot_tell_whether_about_all_keys_fit() {
        let is_doubtful = |share, keys, sampled| {
            let setting = CacheSetting {
                policy: Policy::Belady,
                size: CacheSize::Keys(keys),
                parameters: Default::default(),
            };
            let sampling = KeySampling::new(share);
            sampling.doubt("", setting, sampled).is_some()
        };
        assert!(is_doubtful(0.01, 143_542, 1_420) && is_doubtful(0.01, 143_542, 1_450));
        assert!(!is_doubtful(0.01, 100_000, 1_450) && !is_doubtful(0.01, 145_000, 1_450));
        assert!(!is_doubtful(1.0, 143_541, 143_542), "all keys are known");
    }
}
