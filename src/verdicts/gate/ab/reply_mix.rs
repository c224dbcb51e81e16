//! Tells whether a timed load gets the replies that its phase gets in a whole run. A phase that is repeated can drain a list or fill the
//! cache, and the server then does other work.

use std::collections::BTreeMap;

use crate::difference::chance::ERRORS_BETWEEN_RUNS;
use cachebench_model::recording::records::PhaseRecord;
use cachebench_model::recording::replies::Replies;

/// Shares of replies that differ by less are the same work for a server.
const ALIKE: f64 = 0.05;
/// Replies have other contents if their mean size changes by this factor. The bytes allow for numbers that get more digits.
const SIZE_FACTOR: f64 = 2.0;
const SIZE_BYTES: f64 = 16.0;

/// The kinds of replies of one server.
#[derive(Debug, Clone, Default)]
pub struct ReplyMix {
    pub answered: BTreeMap<String, u64>,
    pub replies: Vec<Replies>,
    pub hits: u64,
    pub misses: u64,
    pub errors: u64,
    /// The size of all replies; 0 in a whole run, which counts the bytes of its sockets in another way.
    pub bytes: u64,
}

/// How timed replies differ from those of the whole run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Drift {
    /// The whole run has none.
    NewErrors,
    /// Hits, errors or empty replies have another share.
    Shares,
    /// The replies are much smaller or larger, as when they wrap an empty list, or return a list that grows.
    Sizes,
}

impl From<&PhaseRecord> for ReplyMix {
    fn from(record: &PhaseRecord) -> Self {
        Self {
            answered: record.operations_by_kind.clone(),
            replies: record.replies.clone(),
            hits: record.hits,
            misses: record.misses,
            errors: record.errors.values().sum(),
            bytes: 0,
        }
    }
}

impl ReplyMix {
    pub fn add(&mut self, other: &Self) {
        for (operation, count) in &other.answered {
            *self.answered.entry(operation.clone()).or_default() += count;
        }
        other
            .replies
            .iter()
            .for_each(|replies| replies.add_to(&mut self.replies));
        self.hits += other.hits;
        self.misses += other.misses;
        self.errors += other.errors;
        self.bytes += other.bytes;
    }

    pub fn requests(&self) -> u64 {
        self.answered.values().sum()
    }

    /// Compares the sizes of the replies with those of the `first` requests of the phase.
    pub fn size_drift_from(&self, first: &Self) -> Option<Drift> {
        let [now, before] = [self, first].map(|mix| mix.bytes as f64 / mix.requests() as f64);
        let has_drifted = now.max(before) > SIZE_FACTOR * now.min(before) + SIZE_BYTES;
        has_drifted.then_some(Drift::Sizes)
    }

    pub fn drift_from(&self, whole: &Self) -> Option<Drift> {
        if self.errors > 0 && whole.errors == 0 {
            return Some(Drift::NewErrors);
        }
        let differ =
            |counts: &dyn Fn(&Self) -> [u64; 2]| shares_differ(counts(self), counts(whole));
        let has_drifted = differ(&|mix| [mix.hits, mix.hits + mix.misses])
            || differ(&|mix| [mix.errors, mix.requests()])
            || whole
                .answered
                .keys()
                .any(|operation| differ(&|mix| mix.empty(operation)));
        has_drifted.then_some(Drift::Shares)
    }

    /// The empty replies to an operation, and all of them.
    pub fn empty(&self, operation: &str) -> [u64; 2] {
        let own = self
            .replies
            .iter()
            .filter(|replies| replies.operation == operation);
        [
            own.map(|replies| replies.nil + replies.zero).sum(),
            self.answered.get(operation).copied().unwrap_or(0),
        ]
    }
}

/// The two-proportion z-test, for counts of some and of all replies.
fn shares_differ(one: [u64; 2], other: [u64; 2]) -> bool {
    let [[some, all], [other_some, other_all]] =
        [one, other].map(|counts| counts.map(|count| count as f64));
    if all == 0.0 || other_all == 0.0 {
        return false;
    }
    let pooled = (some + other_some) / (all + other_all);
    let standard_error = (pooled * (1.0 - pooled) * (1.0 / all + 1.0 / other_all)).sqrt();
    (some / all - other_some / other_all).abs() > ALIKE.max(ERRORS_BETWEEN_RUNS * standard_error)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_pops(pops: u64, zero: u64) -> ReplyMix {
        ReplyMix {
            answered: [("get".to_owned(), 100 * pops), ("pop".to_owned(), pops)].into(),
            replies: vec![Replies {
                operation: "pop".to_owned(),
                zero,
                ..Replies::default()
            }],
            ..ReplyMix::default()
        }
    }

    #[test]
    fn a_rare_command_that_runs_dry_is_a_drift_and_chance_is_none() {
        assert_eq!(
            with_pops(50, 50).drift_from(&with_pops(20, 0)),
            Some(Drift::Shares)
        );
        assert_eq!(with_pops(50, 25).drift_from(&with_pops(20, 7)), None);
        assert_eq!(with_pops(0, 0).drift_from(&with_pops(20, 7)), None);
    }

    #[test]
    fn replies_that_lose_or_gain_their_contents_are_a_drift_and_more_digits_are_none() {
        let of_size = |bytes: u64| ReplyMix {
            bytes: bytes * 101,
            ..with_pops(1, 0)
        };
        let drift = |first, later| of_size(later).size_drift_from(&of_size(first));
        assert_eq!([drift(600, 30), drift(600, 2000)], [Some(Drift::Sizes); 2]);
        assert_eq!([drift(4, 12), drift(600, 900)], [None; 2]);
        assert_eq!(of_size(600).size_drift_from(&ReplyMix::default()), None);
    }

    #[test]
    fn a_cache_that_fills_and_errors_that_are_new_are_drifts() {
        let mix = |hits, misses, errors| ReplyMix {
            hits,
            misses,
            errors,
            ..with_pops(10, 0)
        };
        assert_eq!(
            mix(1000, 0, 0).drift_from(&mix(600, 400, 0)),
            Some(Drift::Shares)
        );
        assert_eq!(
            mix(600, 400, 1).drift_from(&mix(600, 400, 0)),
            Some(Drift::NewErrors)
        );
        assert_eq!(mix(610, 390, 12).drift_from(&mix(600, 400, 9)), None);
    }
}
