//! The progress of a phase, which workers report about ten times per second.

use std::collections::BTreeMap;

use super::counts::Counts;
use super::latency_buckets::LatencyBuckets;

/// The progress of one or more workers in a phase, or in several phases.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PhaseProgress {
    /// Nanoseconds since the start of the phase.
    pub elapsed_ns: u64,
    /// Number of scheduled requests in an open loop, or of sent requests in a closed loop. Includes follow-up requests,
    /// such as a write after a miss.
    pub due: u64,
    /// Number of replies, without those to follow-up requests such as a write after a miss.
    pub requests: u64,
    /// Number of replies, hits, misses and errors so far.
    pub counts: Counts,
    /// Number of replies to each operation, by its name.
    pub by_operation: BTreeMap<String, u64>,
    /// Number of errors of each kind, such as `OOM` or `timeout`.
    pub errors: BTreeMap<String, u64>,
    /// Number of requests sent and not yet answered.
    pub in_flight: u64,
    /// Number of scheduled requests that are not sent yet; only in an open loop.
    pub owed: u64,
    /// Histogram of the response times in an open loop, or of the service times in a closed loop.
    pub latencies: LatencyBuckets,
    /// Histogram of the times from the scheduled publication of a message (in a closed loop, from its send) to each
    /// delivery.
    pub deliveries: LatencyBuckets,
}

impl PhaseProgress {
    /// Adds the progress of another worker or phase.
    pub fn add(&mut self, other: &Self) {
        self.elapsed_ns = self.elapsed_ns.max(other.elapsed_ns);
        self.due += other.due;
        self.requests += other.requests;
        self.counts = self.counts.plus(&other.counts);
        self.in_flight += other.in_flight;
        self.owed += other.owed;
        self.latencies.add(&other.latencies);
        self.deliveries.add(&other.deliveries);
        add_counts(&mut self.by_operation, &other.by_operation);
        add_counts(&mut self.errors, &other.errors);
    }
}

fn add_counts(mine: &mut BTreeMap<String, u64>, theirs: &BTreeMap<String, u64>) {
    for (name, count) in theirs {
        *mine.entry(name.clone()).or_default() += count;
    }
}
