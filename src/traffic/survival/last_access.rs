//! Records the last access and the number of accesses for every key. An access is a read that found the key, or a
//! write. Rejected writes also count, because exact LRU, with which the result is compared, would have accepted them.
//!
//! Every worker has its own data, which is merged at the end of the phase. An access time is the time of the reply's
//! batch in nanoseconds, or one more than the previous access time if that is later. So the access times of a worker
//! are unique and in the order of its replies. With a single connection this is the server's own order; between
//! connections it is accurate to about one round trip.

use std::ops::Range;

/// Size in bytes of the encoded accesses to a key.
const KEY_BYTES: usize = 13;

/// The accesses to a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct KeyAccess {
    /// Time of the last access to the key in nanoseconds since the start of the repetition; 0 if there was none.
    pub last: u64,
    /// Number of accesses to the key.
    pub count: u32,
    /// Whether the key was written and not deleted since.
    pub written: bool,
    /// Whether the key was deleted and not written since.
    pub deleted: bool,
    /// Whether writes to the key were sent but the server rejected all of them.
    pub refused: bool,
    /// Whether a read has found the key before the first flood.
    pub read: bool,
}

impl KeyAccess {
    /// Whether the client has sent a write to the key, successful or not, and has not deleted the key since.
    #[must_use]
    pub fn asked(&self) -> bool {
        self.written || self.refused
    }

    fn merge(&mut self, theirs: &Self) {
        let later = if theirs.last > self.last {
            *theirs
        } else {
            *self
        };
        self.deleted = later.deleted;
        self.written = !later.deleted && (self.written || theirs.written);
        self.refused = !later.deleted && !self.written && (self.refused || theirs.refused);
        self.read |= theirs.read;
        self.last = later.last;
        self.count = self.count.saturating_add(theirs.count);
    }
}

/// The accesses to all keys.
#[derive(Debug, Clone, Default)]
pub struct AccessTimes {
    keys: Vec<KeyAccess>,
    /// The time of the latest access to any key.
    stamp: u64,
    /// Reads after that find only the survivors, so they must not decide which keys count as read.
    pub has_flood_begun: bool,
}

impl AccessTimes {
    /// Creates access records for `count` keys, none of which has been accessed.
    #[must_use]
    pub fn new(count: u64) -> Self {
        Self {
            keys: vec![KeyAccess::default(); usize::try_from(count).unwrap_or(usize::MAX)],
            stamp: 0,
            has_flood_begun: false,
        }
    }

    /// Returns the accesses to each key, in the order of the key numbers.
    #[must_use]
    pub fn keys(&self) -> &[KeyAccess] {
        &self.keys
    }

    /// Records an access to `key` in the batch of replies that arrived at `now_ns`: a write if `written` is set, else a
    /// read.
    #[inline]
    pub fn record_access(&mut self, key: u64, now_ns: u64, written: bool) {
        self.stamp = now_ns.max(self.stamp + 1);
        if let Some(touch) = self.keys.get_mut(key as usize) {
            touch.last = self.stamp;
            touch.count = touch.count.saturating_add(1);
            touch.written |= written;
            touch.read |= !written && !self.has_flood_begun;
            touch.deleted &= !written;
            touch.refused &= !written;
        }
    }

    /// Records a rejected write to `key` in the batch of replies that arrived at `now_ns`.
    pub fn record_rejected_write(&mut self, key: u64, now_ns: u64) {
        let was_read = self.keys.get(key as usize).is_some_and(|touch| touch.read);
        self.record_access(key, now_ns, false);
        if let Some(touch) = self.keys.get_mut(key as usize) {
            touch.read = was_read;
            touch.refused = !touch.written;
        }
    }

    /// Records the deletion of `key` in the batch of replies that arrived at `now_ns`.
    pub fn record_deletion(&mut self, key: u64, now_ns: u64) {
        self.record_access(key, now_ns, false);
        if let Some(touch) = self.keys.get_mut(key as usize) {
            *touch = KeyAccess {
                last: self.stamp,
                deleted: true,
                ..KeyAccess::default()
            };
        }
    }

    /// Adds the accesses that another worker recorded. If one worker wrote a key and the other deleted it, the later
    /// event counts.
    pub fn merge(&mut self, other: &Self) {
        self.stamp = self.stamp.max(other.stamp);
        for (mine, theirs) in self.keys.iter_mut().zip(&other.keys) {
            mine.merge(theirs);
        }
    }
}

impl AccessTimes {
    /// Appends the accesses to the keys in `range` to `out`, for another process.
    pub fn encode(&self, range: Range<usize>, out: &mut Vec<u8>) {
        for key in self.keys.get(range).unwrap_or_default() {
            let flags = [key.written, key.deleted, key.refused, key.read];
            let flags = flags
                .iter()
                .rev()
                .fold(0, |all, flag| all << 1 | u8::from(*flag));
            out.extend(key.last.to_le_bytes());
            out.extend(key.count.to_le_bytes());
            out.push(flags);
        }
    }

    /// Adds the accesses to the keys from `first` on that another process has encoded. Returns the number of bytes that
    /// belong to these keys, of which there are `count`.
    pub fn merge_encoded(&mut self, first: usize, count: usize, bytes: &[u8]) -> usize {
        let (keys, _) = bytes.as_chunks::<KEY_BYTES>();
        let keys = keys.iter().take(count).filter_map(|key| {
            let (last, rest) = key.split_first_chunk()?;
            let (count, flags) = rest.split_first_chunk()?;
            let flag = |place: u8| flags.first().is_some_and(|flags| flags >> place & 1 == 1);
            Some(KeyAccess {
                last: u64::from_le_bytes(*last),
                count: u32::from_le_bytes(*count),
                written: flag(0),
                deleted: flag(1),
                refused: flag(2),
                read: flag(3),
            })
        });
        for (mine, theirs) in self.keys.iter_mut().skip(first).zip(keys) {
            self.stamp = self.stamp.max(theirs.last);
            mine.merge(&theirs);
        }
        count * KEY_BYTES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn access_times_within_a_batch_follow_the_order_of_replies() {
        let mut accesses = AccessTimes::new(3);
        for key in [2, 0, 1] {
            accesses.record_access(key, 1_000, true);
        }
        accesses.record_access(9, 1_000, true);
        let last: Vec<_> = accesses.keys().iter().map(|touch| touch.last).collect();
        assert_eq!(last, [1_001, 1_002, 1_000]);
    }

    #[test]
    fn workers_are_merged_by_the_latest_access() {
        let (mut one, mut two) = (AccessTimes::new(2), AccessTimes::new(2));
        one.record_access(0, 10, true);
        two.record_access(0, 20, false);
        two.record_access(1, 30, true);
        one.merge(&two);
        let access = |last, count, read| KeyAccess {
            last,
            count,
            read,
            written: true,
            ..KeyAccess::default()
        };
        assert_eq!(one.keys(), [access(20, 2, true), access(30, 1, false)]);
    }

    #[test]
    fn a_deleted_key_is_not_expected_to_survive() {
        let mut accesses = AccessTimes::new(1);
        accesses.record_access(0, 10, true);
        accesses.record_deletion(0, 20);
        assert!(!accesses.keys()[0].written);
        let mut other = AccessTimes::new(1);
        other.record_access(0, 15, true);
        other.merge(&accesses);
        assert!(!other.keys()[0].written);
        accesses.record_access(0, 30, true);
        assert!(accesses.keys()[0].written);
    }

    #[test]
    fn rejected_writes_count_until_one_is_accepted() {
        let mut accesses = AccessTimes::new(2);
        accesses.record_rejected_write(0, 10);
        accesses.record_access(1, 20, true);
        accesses.record_rejected_write(1, 30);
        assert!(accesses.keys().iter().all(KeyAccess::asked));
        assert_eq!(
            accesses
                .keys()
                .iter()
                .map(|touch| touch.refused)
                .collect::<Vec<_>>(),
            [true, false]
        );
        accesses.record_access(0, 40, true);
        assert!(!accesses.keys()[0].refused && accesses.keys()[0].written);
    }
}
