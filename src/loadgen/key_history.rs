//! What is known about every key of a run and passed from phase to phase: its accesses and its expected value.

use std::ops::Range;
use std::time::Duration;

use super::acked_writes::{AckedWrites, ExpectedValue};
use super::applied_writes::AppliedWrites;
use super::journal::Journal;
use cachebench_model::plan::CountingKey;
use cachebench_traffic::survival::last_access::AccessTimes;

/// The accesses and the expected value of every key. A field is `None` if the run does not need its data.
#[derive(Debug, Clone, Default)]
pub struct KeyHistory {
    /// The time of the last access to each key, and the number of accesses.
    pub accesses: Option<AccessTimes>,
    /// The acknowledged writes, which determine the value that each key must have after the run.
    pub acked_writes: Option<AckedWrites>,
    /// The requests to keys that tell how often they were applied, such as counters.
    pub applied_writes: Option<AppliedWrites>,
}

impl KeyHistory {
    /// Creates an empty history of `count` keys for another worker, which records the same kinds of data as this one.
    #[must_use]
    pub(crate) fn empty_like(&self, count: u64) -> Self {
        Self {
            accesses: self.accesses.as_ref().map(|own| {
                let mut accesses = AccessTimes::new(count);
                accesses.has_flood_begun = own.has_flood_begun;
                accesses
            }),
            acked_writes: self
                .acked_writes
                .as_ref()
                .map(|own| AckedWrites::new(count).with_journal(own.journal.is_some())),
            applied_writes: self
                .applied_writes
                .as_ref()
                .map(|applied_writes| applied_writes.empty_like(count)),
        }
    }

    /// Like [`merge`](Self::merge), but if this history is missing, as that of a phase without workers, `other` replaces it.
    pub(super) fn add(&mut self, other: Self) {
        if self.accesses.is_none() && self.acked_writes.is_none() {
            *self = other;
        } else {
            self.merge(&other);
        }
    }

    /// Returns what is known about the keys in `range`, encoded for another process.
    #[must_use]
    pub fn encode(&self, range: Range<usize>) -> Vec<u8> {
        let mut bytes = Vec::new();
        if let Some(accesses) = &self.accesses {
            accesses.encode(range.clone(), &mut bytes);
        }
        if let Some(applied_writes) = &self.applied_writes {
            applied_writes.encode(range.clone(), &mut bytes);
        }
        // These must be the last, because their length varies.
        if let Some(acked_writes) = &self.acked_writes {
            acked_writes.encode(range, &mut bytes);
        }
        bytes
    }

    /// Adds what another process has encoded about the keys in `range`. Both histories must record the same kinds of
    /// data. Times of the processes may differ by `clock_error`.
    pub fn merge_encoded(&mut self, range: Range<usize>, bytes: &[u8], clock_error: Duration) {
        let (first, count) = (range.start, range.len());
        let mut rest = bytes;
        if let Some(accesses) = &mut self.accesses {
            let used = accesses.merge_encoded(first, count, rest);
            rest = rest.get(used..).unwrap_or_default();
        }
        if let Some(applied_writes) = &mut self.applied_writes {
            let used = applied_writes.merge_encoded(first, count, rest);
            rest = rest.get(used..).unwrap_or_default();
        }
        if let Some(acked_writes) = &mut self.acked_writes {
            let slack_ns = u64::try_from(clock_error.as_nanos()).unwrap_or(u64::MAX);
            acked_writes.merge_encoded((first, count), rest, slack_ns);
        }
    }

    /// Adds the accesses and writes of all keys that another worker recorded.
    pub fn merge(&mut self, other: &Self) {
        if let (Some(mine), Some(theirs)) = (&mut self.accesses, &other.accesses) {
            mine.merge(theirs);
        }
        if let (Some(mine), Some(theirs)) = (&mut self.acked_writes, &other.acked_writes) {
            mine.merge(theirs);
        }
        if let (Some(mine), Some(theirs)) = (&mut self.applied_writes, &other.applied_writes) {
            mine.merge(theirs);
        }
    }

    pub(super) fn begin_phase(&mut self, phase: u64) {
        if let Some(applied_writes) = &mut self.applied_writes {
            applied_writes.begin_phase(phase);
        }
    }

    /// Excludes a key from all checks after the run, because its value is unknown.
    pub(super) fn exclude(&mut self, key: u64) {
        if let Some(acked_writes) = &mut self.acked_writes {
            acked_writes.exclude(key);
        }
        if let Some(applied_writes) = &mut self.applied_writes {
            applied_writes.exclude(key);
        }
    }

    /// Records a request that increases the number in `key` by 1. For `reply`, see [`AppliedWrites::record`].
    pub(super) fn record_counted(&mut self, key: u64, kind: CountingKey, reply: Option<u64>) {
        let acked_writes = self.acked_writes.as_ref();
        let has_value = |writes: &AckedWrites| writes.expected(key) != ExpectedValue::Nothing;
        match &mut self.applied_writes {
            Some(applied_writes) if !acked_writes.is_some_and(has_value) => {
                applied_writes.record(key, kind, reply);
            }
            _ => self.exclude(key),
        }
    }
}

impl KeyHistory {
    pub fn journal(&mut self) -> Option<&mut Journal> {
        self.acked_writes.as_mut()?.journal.as_mut()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_process_adds_the_same_as_another_worker() {
        let nothing = KeyHistory {
            accesses: Some(AccessTimes::new(5)),
            acked_writes: Some(AckedWrites::new(5)),
            applied_writes: Some(AppliedWrites::new(5)),
        };
        let (mut one, mut other) = (nothing.clone(), nothing);
        let times = |history: &mut KeyHistory, key, now_ns, written| {
            let accesses = history.accesses.as_mut().unwrap();
            accesses.record_access(key, now_ns, written);
            if written {
                let writes = history.acked_writes.as_mut().unwrap();
                writes.keep(key, now_ns - 1_000_000, now_ns);
            }
        };
        times(&mut one, 0, 5_000_000, true);
        times(&mut one, 3, 7_000_000, true);
        times(&mut other, 3, 9_000_000, true);
        times(&mut other, 0, 6_000_000, false);
        other
            .accesses
            .as_mut()
            .unwrap()
            .record_deletion(4, 8_000_000);
        other
            .acked_writes
            .as_mut()
            .unwrap()
            .mark_uncertain(4, 7_000_000);
        one.record_counted(1, CountingKey::Counter, Some(1));
        other.record_counted(1, CountingKey::Counter, Some(2));
        other.record_counted(1, CountingKey::Counter, None);
        other.record_counted(2, CountingKey::List, Some(1));
        let mut merged = one.clone();
        merged.merge(&other);
        for range in [0..2, 2..5] {
            let bytes = other.encode(range.clone());
            one.merge_encoded(range, &bytes, Duration::ZERO);
        }
        assert_eq!(format!("{one:?}"), format!("{merged:?}"));
    }

    #[test]
    fn writes_within_the_error_of_the_clocks_do_not_count_as_lost() {
        let writes = |sent_ns| {
            let mut writes = AckedWrites::new(1);
            writes.keep(0, sent_ns, sent_ns + 10_000);
            KeyHistory {
                accesses: None,
                acked_writes: Some(writes),
                applied_writes: None,
            }
        };
        for (error_ms, floor_ns) in [(1, 5_000_000), (3, 3_000_000)] {
            let mut one = writes(5_000_000);
            let bytes = writes(3_000_000).encode(0..1);
            one.merge_encoded(0..1, &bytes, Duration::from_millis(error_ms));
            let expected = one.acked_writes.unwrap().expected(0);
            let floor = super::super::acked_writes::version(floor_ns);
            assert_eq!(expected, ExpectedValue::Version(floor));
        }
    }
}
