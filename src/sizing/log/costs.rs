//! Converts the misses of the model to what a server counts and to what the database gets.

/// What the lookups of a pattern cause. The rates are those of the recording.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Costs {
    /// For each miss of the model: the queries, the misses that a server counts, and its lookups beyond those of a hit.
    pub(crate) queries: f64,
    pub(crate) misses: f64,
    pub(crate) more_lookups: f64,
    /// The same for the lookups of other keys that follow.
    pub(crate) more_further: f64,
    /// Such misses in the log, and as many as an empty cache would have.
    pub(crate) missing_per_s: f64,
    pub(crate) cached_per_s: Option<f64>,
    /// The misses that no memory avoids, and those of them whose absence is the answer.
    pub(crate) absent_per_s: f64,
    pub(crate) unasked_per_s: f64,
    /// The queries after such misses and after fresh hits.
    pub(crate) other_queries_per_s: f64,
    /// New keys that are written without a lookup.
    pub(crate) births_per_s: f64,
}

impl Default for Costs {
    /// Those of cache-aside.
    fn default() -> Self {
        Self {
            queries: 1.0,
            misses: 1.0,
            more_lookups: 0.0,
            more_further: 0.0,
            missing_per_s: 0.0,
            cached_per_s: None,
            absent_per_s: 0.0,
            unasked_per_s: 0.0,
            other_queries_per_s: 0.0,
            births_per_s: 0.0,
        }
    }
}

impl Costs {
    /// The misses per second that the server has counted during the recording beyond those of the model.
    pub(crate) fn further_misses_per_s(&self) -> f64 {
        self.absent_per_s + (self.misses - 1.0) * self.missing_per_s
    }
}
