//! The four counters that a phase has in total and for each time interval.

/// The counters that are also recorded for each time interval of a phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Counts {
    /// Number of replies, including error replies and the replies to writes that follow a miss.
    pub operations: u64,
    /// Number of reads that found their key.
    pub hits: u64,
    /// Number of reads that did not find their key.
    pub misses: u64,
    /// Number of error replies, and of requests that failed because of a timeout or a lost connection.
    pub errors: u64,
}

impl Counts {
    /// Returns by how much the counters have grown since their earlier state `before`.
    #[must_use]
    pub fn since(&self, before: &Self) -> Self {
        Self {
            operations: self.operations - before.operations,
            hits: self.hits - before.hits,
            misses: self.misses - before.misses,
            errors: self.errors - before.errors,
        }
    }

    /// Returns the sums of these counters and those in `other`.
    #[must_use]
    pub(crate) fn plus(&self, other: &Self) -> Self {
        Self {
            operations: self.operations + other.operations,
            hits: self.hits + other.hits,
            misses: self.misses + other.misses,
            errors: self.errors + other.errors,
        }
    }
}
