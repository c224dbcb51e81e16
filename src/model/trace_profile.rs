//! The properties of a trace that decide which eviction policy suits it.

use schemars::JsonSchema;
use serde::Serialize;

/// How a trace uses its keys. Each curve has points at about equal ratios.
#[derive(Debug, Clone, Default, PartialEq, Serialize, JsonSchema)]
pub struct TraceProfile {
    /// The number of reads and writes. A write that refills a miss is part of that read.
    pub requests: u64,
    /// The number of reads.
    pub reads: u64,
    /// The footprint: the number of different keys that are read or written.
    pub keys: u64,
    /// The bytes of their names and of their largest values; null if the trace has no sizes.
    pub bytes: Option<u64>,
    /// Among the keys that are read, the share that is read only once.
    pub used_once_share: f64,
    /// The exponent of the Zipf distribution that fits the keys with at least 30 requests best; null if these are too few.
    pub zipf_exponent: Option<f64>,
    /// The share of the requests that go to the most popular 1% of the keys.
    pub hottest_percent_share: f64,
    /// The median number of other keys between a read and the previous use of its key; null if no key is read again.
    pub median_reuse_distance: Option<u64>,
    /// Ranks of keys, each with the requests for that key.
    pub popularity: Vec<(u64, f64)>,
    /// Numbers of keys, each with the share of the reads whose reuse distance is smaller. Without TTLs, that is the hit ratio of LRU.
    pub reuse: Vec<(u64, f64)>,
    /// For growing prefixes of the trace: the number of different keys that were read, and the share of them that were read only once.
    pub used_once: Vec<(u64, f64)>,
}
