//! Computes from the acknowledged writes which value every key must have after a run, so that lost writes are found.
//!
//! Each written value contains a version, which is the send time in units of 10 µs
//! ([`cachebench_traffic::value_checksum`]). The order in which a server executes simultaneous writes is unknown. But a
//! write that was sent after another one had been acknowledged was executed later. So each key has a *floor*: the
//! version of an acknowledged write, such that all acknowledged writes with lower versions had been acknowledged before
//! it was sent. If the key has a lower version at the end, or is missing, that write was lost. Nothing else counts as
//! lost.
//!
//! A write without an acknowledgement (after an error reply, a timeout or a lost connection) may be executed at any
//! later time, so its version is accepted as well. Keys that were deleted, changed by other commands or written with a
//! TTL are left to the [`Journal`].
//!
//! Every worker has its own data, with 8 bytes per key. It is merged at the end of the phase.

use std::collections::BTreeSet;
use std::ops::Range;

use super::journal::Journal;
use cachebench_traffic::value_checksum::STEP_NS;

/// Maximum number of unacknowledged writes that are stored. Keys with further unacknowledged writes are not checked.
const DOUBTS_MAX: usize = 1 << 20;
/// Value of `Entry::heard` for a key that is not checked for lost writes.
const LEFT_OUT: u32 = u32::MAX;

/// Converts the send time of a write, in nanoseconds since the start of the repetition, to the version that is stored
/// in the written value. Versions are above 0 and cover 11.9 hours.
#[inline]
#[must_use]
pub fn version(sent_ns: u64) -> u32 {
    u32::try_from(sent_ns / STEP_NS + 1).map_or(LEFT_OUT - 1, |step| step.min(LEFT_OUT - 1))
}

/// What one or more workers know about the acknowledged writes to a key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Entry {
    /// The lowest version that the key may have after the run, or 0 if no write to the key was acknowledged.
    floor: u32,
    /// When the last acknowledgement of a write to the key arrived, in the same unit as versions.
    heard: u32,
}

/// The value that a key must have after the run if the server has lost no write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExpectedValue {
    /// The key may have any value or none, because no write to it was acknowledged.
    Nothing,
    /// The value is not checked, for example because the key was deleted, or written with a TTL.
    LeftOut,
    /// The key must have a value with this version or a later one.
    Version(u32),
}

/// The acknowledged and unacknowledged writes to all keys, from which the expected value of each key follows.
#[derive(Debug, Clone, Default)]
pub struct AckedWrites {
    entries: Vec<Entry>,
    /// The key and the version of each write without an acknowledgement.
    doubts: BTreeSet<(u64, u32)>,
    acknowledged: u64,
    /// Present if the workload has writes that versions cannot follow.
    pub(crate) journal: Option<Journal>,
}

impl AckedWrites {
    /// Creates records of acknowledged writes for `count` keys, none of which has been written.
    #[must_use]
    pub fn new(count: u64) -> Self {
        Self {
            entries: vec![Entry::default(); usize::try_from(count).unwrap_or(usize::MAX)],
            ..Self::default()
        }
    }

    /// Returns the number of keys for which writes are recorded, including keys without any writes.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.entries.len() as u64
    }

    /// Number of acknowledged writes to all keys.
    #[must_use]
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// Records that a write to `key`, sent at `sent_ns`, was acknowledged at `now_ns`.
    #[inline]
    pub fn keep(&mut self, key: u64, sent_ns: u64, now_ns: u64) {
        let (sent, now) = (version(sent_ns), version(now_ns));
        if let Some(entry) = self.entries.get_mut(key as usize) {
            self.acknowledged += 1;
            if entry.heard != LEFT_OUT {
                entry.floor = match entry.floor {
                    0 => sent,
                    _ if sent > entry.heard => sent,
                    floor => floor.min(sent),
                };
                entry.heard = entry.heard.max(now);
            }
        }
    }

    /// Records that a write to `key`, sent at `sent_ns`, will not be acknowledged.
    #[cold]
    pub(crate) fn mark_uncertain(&mut self, key: u64, sent_ns: u64) {
        if key < self.count() {
            self.insert_uncertain((key, version(sent_ns)));
        }
    }

    /// Excludes `key` from the check for lost writes.
    pub(crate) fn exclude(&mut self, key: u64) {
        if let Some(entry) = self.entries.get_mut(key as usize) {
            entry.heard = LEFT_OUT;
        }
    }

    /// Returns the value that `key` must have after the run if the server has lost no write.
    #[must_use]
    pub fn expected(&self, key: u64) -> ExpectedValue {
        match self.entries.get(key as usize) {
            Some(Entry {
                heard: LEFT_OUT, ..
            }) => ExpectedValue::LeftOut,
            None | Some(Entry { floor: 0, .. }) => ExpectedValue::Nothing,
            Some(Entry { floor, .. }) => ExpectedValue::Version(*floor),
        }
    }

    /// Whether an unacknowledged write wrote this `version` to `key`.
    #[must_use]
    pub(crate) fn is_uncertain(&self, key: u64, version: u32) -> bool {
        self.doubts.contains(&(key, version))
    }

    /// Adds the acknowledged and unacknowledged writes that another worker recorded.
    pub fn merge(&mut self, other: &Self) {
        for (mine, theirs) in self.entries.iter_mut().zip(&other.entries) {
            mine.merge(*theirs, 0);
        }
        self.acknowledged += other.acknowledged;
        if let (Some(mine), Some(theirs)) = (&mut self.journal, &other.journal) {
            mine.merge(theirs, 0);
        }
        other
            .doubts
            .iter()
            .for_each(|doubt| self.insert_uncertain(*doubt));
    }

    fn insert_uncertain(&mut self, (key, version): (u64, u32)) {
        if self.doubts.len() < DOUBTS_MAX {
            self.doubts.insert((key, version));
        } else {
            self.exclude(key);
        }
    }

    /// Appends what is known about the writes to the keys in `range` to `out`, for another process. The number of
    /// acknowledged writes and the journal are sent with key 0.
    pub(super) fn encode(&self, range: Range<usize>, out: &mut Vec<u8>) {
        if let (Some(journal), 0) = (&self.journal, range.start) {
            journal.encode(out);
        }
        for entry in self.entries.get(range.clone()).unwrap_or_default() {
            out.extend(entry.floor.to_le_bytes());
            out.extend(entry.heard.to_le_bytes());
        }
        let total = if range.start == 0 {
            self.acknowledged
        } else {
            0
        };
        out.extend(total.to_le_bytes());
        for (key, version) in self
            .doubts
            .range((range.start as u64, 0)..(range.end as u64, 0))
        {
            out.extend(key.to_le_bytes());
            out.extend(version.to_le_bytes());
        }
    }

    /// Adds the writes to the `count` keys from `first` on that another process has encoded. The clocks of the processes may
    /// differ by `slack_ns`.
    pub(super) fn merge_encoded(
        &mut self,
        (first, count): (usize, usize),
        bytes: &[u8],
        slack_ns: u64,
    ) {
        let bytes = match (&mut self.journal, first) {
            (Some(journal), 0) => journal.merge_encoded(bytes, slack_ns),
            _ => bytes,
        };
        let slack = u32::try_from(slack_ns.div_ceil(STEP_NS)).unwrap_or(u32::MAX);
        let (entries, rest) = bytes.split_at_checked(count * 8).unwrap_or_default();
        let entries = entries.as_chunks::<8>().0.iter().filter_map(|entry| {
            let (floor, heard) = entry.split_first_chunk()?;
            Some(Entry {
                floor: u32::from_le_bytes(*floor),
                heard: u32::from_le_bytes(heard.try_into().ok()?),
            })
        });
        for (mine, theirs) in self.entries.iter_mut().skip(first).zip(entries) {
            mine.merge(theirs, slack);
        }
        let Some((total, doubts)) = rest.split_first_chunk() else {
            return;
        };
        self.acknowledged += u64::from_le_bytes(*total);
        for doubt in doubts.as_chunks::<12>().0 {
            if let Some((key, version)) = doubt.split_first_chunk()
                && let Ok(version) = version.try_into()
            {
                self.insert_uncertain((u64::from_le_bytes(*key), u32::from_le_bytes(version)));
            }
        }
    }
}

impl AckedWrites {
    pub fn journal(&self) -> Option<&Journal> {
        self.journal.as_ref()
    }

    pub fn with_journal(mut self, is_wanted: bool) -> Self {
        self.journal = is_wanted.then(Journal::default);
        self
    }
}

impl Entry {
    /// Combines what two workers know about the writes to a key. Each knows a lowest version that the key may have
    /// (`floor`). The higher of the two applies if the write with that version was sent after the other worker's last
    /// acknowledgement. Otherwise the lower one applies. The clocks of the workers may differ by `slack`.
    fn merge(&mut self, other: Self, slack: u32) {
        self.floor = match (self.floor, other.floor) {
            (floor, 0) | (0, floor) => floor,
            (mine, _) if mine > other.heard.saturating_add(slack) => mine,
            (_, theirs) if theirs > self.heard.saturating_add(slack) => theirs,
            (mine, theirs) => mine.min(theirs),
        };
        self.heard = self.heard.max(other.heard);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Nanoseconds per millisecond.
    const MS: u64 = 1_000_000;

    #[test]
    fn the_floor_is_the_last_acknowledged_write_without_overlap() {
        let mut acked_writes = AckedWrites::new(2);
        assert_eq!(acked_writes.expected(0), ExpectedValue::Nothing);
        acked_writes.keep(0, 10 * MS, 20 * MS);
        acked_writes.keep(0, 30 * MS, 50 * MS);
        assert_eq!(
            acked_writes.expected(0),
            ExpectedValue::Version(version(30 * MS))
        );
        acked_writes.keep(0, 40 * MS, 60 * MS);
        assert_eq!(
            acked_writes.expected(0),
            ExpectedValue::Version(version(30 * MS))
        );
        acked_writes.keep(0, 70 * MS, 80 * MS);
        assert_eq!(
            acked_writes.expected(0),
            ExpectedValue::Version(version(70 * MS))
        );
        acked_writes.keep(0, 25 * MS, 90 * MS);
        assert_eq!(
            acked_writes.expected(0),
            ExpectedValue::Version(version(25 * MS))
        );
        assert_eq!(acked_writes.acknowledged(), 5);
    }

    #[test]
    fn deleted_keys_are_not_checked_and_unacknowledged_writes_are_uncertain() {
        let (mut one, mut two) = (AckedWrites::new(2), AckedWrites::new(2));
        one.keep(0, MS, 2 * MS);
        one.keep(1, MS, 2 * MS);
        two.exclude(0);
        two.mark_uncertain(1, 5 * MS);
        two.mark_uncertain(9, 5 * MS);
        one.merge(&two);
        assert_eq!(one.expected(0), ExpectedValue::LeftOut);
        assert_eq!(one.expected(1), ExpectedValue::Version(version(MS)));
        assert!(one.is_uncertain(1, version(5 * MS)) && !one.is_uncertain(1, version(MS)));
        assert_eq!(one.doubts.len(), 1, "there is no key 9");
    }

    /// A write: when it was sent, when the server executed it, when the reply arrived (if it did), and the worker that
    /// sent it.
    #[derive(Debug, Clone)]
    struct Write {
        sent: u64,
        taken: u64,
        heard: Option<u64>,
        worker: bool,
    }

    fn write() -> impl Strategy<Value = Write> {
        (0..40_u64, 1..9_u64, 1..9_u64, any::<bool>(), 0..4).prop_map(
            |(sent, way, back, worker, luck)| Write {
                sent: sent * MS,
                taken: (sent + way) * MS,
                heard: (luck > 0).then_some((sent + way + back) * MS),
                worker,
            },
        )
    }

    proptest! {
        /// If the server loses no write, no write is reported as lost. If a key falls back to a value from before an
        /// acknowledged write that did not overlap with others, that write is reported as lost.
        #[test]
        fn no_write_is_reported_as_lost_by_mistake(mut writes in prop::collection::vec(write(), 1..30)) {
            let mut ledgers = [AckedWrites::new(1), AckedWrites::new(1)];
            writes.sort_by_key(|write| write.heard);
            for write in &writes {
                let acked_writes = &mut ledgers[usize::from(write.worker)];
                match write.heard {
                    Some(heard) => acked_writes.keep(0, write.sent, heard),
                    None => acked_writes.mark_uncertain(0, write.sent),
                }
            }
            let [mut acked_writes, other] = ledgers;
            acked_writes.merge(&other);
            let last = writes.iter().max_by_key(|write| write.taken).unwrap();
            if let ExpectedValue::Version(floor) = acked_writes.expected(0) {
                let held = version(last.sent);
                prop_assert!(held >= floor || acked_writes.is_uncertain(0, held));
                let alone = writes.iter().filter_map(|write| Some((write, write.heard?))).max_by_key(|write| write.0.sent);
                let (newest, _) = alone.unwrap();
                let others = writes.iter().filter(|write| write.heard.is_some() && write.sent != newest.sent);
                if others.clone().all(|write| write.heard.unwrap() < newest.sent) {
                    prop_assert_eq!(floor, version(newest.sent));
                }
            }
        }
    }
}
