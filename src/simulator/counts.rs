//! The counters of a simulated cache.

use cachebench_model::recording::counts::Refills;
use cachebench_model::recording::warm_start::OpenLookups;

/// The hits, misses, evictions and other events in a simulated cache since the start of the simulation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Counts {
    pub(super) hits: u64,
    pub(super) misses: u64,
    /// The sizes of the values that all reads have asked for, and of those that they have missed.
    pub(super) read_bytes: u64,
    pub(super) missed_bytes: u64,
    /// About the size of all replies, if the size of the cache is in bytes.
    pub(super) replied_bytes: u64,
    /// Number of fields and members that reads have not found in keys that exist.
    pub(super) missing_fields: u64,
    /// Number of writes, without those that follow a miss.
    pub(super) writes: u64,
    /// Number of writes for which the cache had no room, including those that follow a miss.
    pub(super) rejected: u64,
    /// Number of requests whose master was down, and the reads among them.
    pub(super) failed: u64,
    pub(super) failed_reads: u64,
    pub(super) evicted: u64,
    pub(super) expired: u64,
    /// Number of keys in the cache.
    pub(super) keys: u64,
    pub(super) used_bytes: u64,
    /// The overhead that `used_bytes` does not include: Redis's hash tables, or memcached's item headers.
    pub(super) table_bytes: u64,
    /// The highest sum of these two so far.
    pub(super) peak_bytes: u64,
    /// The refills in the log of the last phase alone.
    pub(super) refills: Option<Refills>,
    /// The open lookups in that log.
    pub(super) open: OpenLookups,
}
