//! Counts for every key how often requests such as INCR and RPUSH were acknowledged.
//!
//! Their keys tell after the run how often the server has applied them. So the run finds out whether a request was
//! applied more often than it was acknowledged, because a client library has sent it again, or less often, because a
//! failover has lost it. If several phases have used a key, the numbers in the replies tell which of them it was.

use std::ops::Range;

use cachebench_model::plan::CountingKey;

/// Size in bytes of the encoded requests to a key.
const KEY_BYTES: usize = 19;

/// Maximum number of phases whose requests are counted separately, which limits the memory. The requests of later phases
/// count together with those of the last one.
const GROUPS_MAX: usize = 32;

/// Value of `Entry::phase` for a key that is not compared, because other commands have changed it.
const LEFT_OUT: u16 = u16::MAX;

/// What one or more workers know about the requests to a key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Entry {
    acknowledged: u32,
    /// Number of requests that ended with an error. The server may have applied them.
    failed: u32,
    /// The lowest number in a reply, or 0 if no reply had one.
    lowest: u32,
    /// The highest number in a reply, or 0 if no reply had one.
    highest: u32,
    /// Index of the first phase of the group that used the key.
    phase: u16,
    kind: CountingKey,
}

/// The requests of a phase, or of phases that run in parallel.
#[derive(Debug, Clone, Default)]
struct Group {
    /// Index of the first of these phases.
    first: u16,
    entries: Vec<Entry>,
}

/// The requests of a phase to a key that tells how often they were applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CountedRequests {
    /// Index of the phase. If several parallel phases used the key, this is the first of them.
    pub phase: usize,
    /// Number of acknowledged requests.
    pub acknowledged: u64,
    /// Number of requests that ended with an error.
    pub failed: u64,
    /// The lowest and the highest number in the replies, which is the counter or the length of the list after the request.
    /// `None` if there was no such reply.
    pub replies: Option<(u64, u64)>,
}

/// Acknowledged and failed requests for each key that tells how often they were applied.
#[derive(Debug, Clone, Default)]
pub struct AppliedWrites {
    /// The requests of the phases so far, in their order. The last element belongs to the current phase.
    groups: Vec<Group>,
    /// Index of the current phase.
    phase: u16,
}

impl AppliedWrites {
    /// Creates counters for `count` keys.
    #[must_use]
    pub fn new(count: u64) -> Self {
        Self {
            groups: vec![Group::new(0, usize::try_from(count).unwrap_or_default())],
            phase: 0,
        }
    }

    /// Creates counters for `count` keys for another worker of the current phase.
    #[must_use]
    pub(crate) fn empty_like(&self, count: u64) -> Self {
        let mut empty = Self::new(count);
        if let (Some(group), Some(last)) = (empty.groups.first_mut(), self.groups.last()) {
            group.first = last.first;
        }
        empty
    }

    /// Returns the number of keys for which requests can be counted.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.groups.first().map_or(0, |group| group.entries.len()) as u64
    }

    /// Counts the following requests separately from the earlier ones. `first` is the index of the next phase, or of the first of
    /// several phases that run in parallel.
    pub fn begin_group(&mut self, first: usize) {
        let (first, groups) = (index(first as u64), self.groups.len());
        let Some(last) = self.groups.last_mut() else {
            return;
        };
        if !last.entries.iter().any(|entry| entry.is_used()) {
            last.first = first;
        } else if groups < GROUPS_MAX {
            let next = Group::new(first, last.entries.len());
            self.groups.push(next);
        }
    }

    /// Starts the phase with this index.
    pub fn begin_phase(&mut self, phase: u64) {
        self.phase = index(phase);
    }

    /// Counts a request for `key`. `reply` is the number in its reply, which is 0 if the reply had none. It is `None` if the request
    /// has failed.
    pub fn record(&mut self, key: u64, kind: CountingKey, reply: Option<u64>) {
        let phase = self.phase;
        let Some(entry) = self.entry(key) else {
            return;
        };
        let number = reply.map_or(0, |number| u32::try_from(number).unwrap_or(u32::MAX));
        entry.merge(Entry {
            acknowledged: u32::from(reply.is_some()),
            failed: u32::from(reply.is_none()),
            lowest: number,
            highest: number,
            phase,
            kind,
        });
    }

    /// Excludes `key`, because another command has changed it.
    pub(crate) fn exclude(&mut self, key: u64) {
        if let Some(entry) = self.entry(key) {
            entry.phase = LEFT_OUT;
        }
    }

    fn entry(&mut self, key: u64) -> Option<&mut Entry> {
        let group = self.groups.last_mut()?;
        group.entries.get_mut(usize::try_from(key).ok()?)
    }

    /// Returns the numbers of the keys that were used only as `kind`, for example only as counters, in rising order.
    #[must_use]
    pub fn keys(&self, kind: CountingKey) -> Vec<u64> {
        let is_used_as_kind = |key: &u64| {
            let is_left_out = self.entries(*key).any(|entry| entry.phase == LEFT_OUT);
            let mut used = self.entries(*key).filter(|entry| entry.is_used());
            !is_left_out
                && used.next().is_some_and(|entry| entry.kind == kind)
                && used.all(|entry| entry.kind == kind)
        };
        (0..self.count()).filter(is_used_as_kind).collect()
    }

    /// Returns the requests to `key`, with an element for each phase that used the key, in the order of the phases.
    pub fn requests(&self, key: u64) -> impl DoubleEndedIterator<Item = CountedRequests> {
        let used = self.entries(key).filter(|entry| entry.is_used());
        used.map(|entry| CountedRequests {
            phase: usize::from(entry.phase),
            acknowledged: u64::from(entry.acknowledged),
            failed: u64::from(entry.failed),
            replies: (entry.lowest > 0)
                .then_some((u64::from(entry.lowest), u64::from(entry.highest))),
        })
    }

    fn entries(&self, key: u64) -> impl DoubleEndedIterator<Item = Entry> {
        let place = usize::try_from(key).unwrap_or(usize::MAX);
        let groups = self.groups.iter();
        groups.filter_map(move |group| group.entries.get(place).copied())
    }

    /// Adds the requests that another worker has counted.
    pub fn merge(&mut self, other: &Self) {
        for group in &other.groups {
            let mine = self.entries_of_group(group.first);
            for (mine, theirs) in mine.iter_mut().zip(&group.entries) {
                mine.merge(*theirs);
            }
        }
    }

    /// Returns the entries of the group that starts with the phase `first`. Adds the group if it is missing.
    fn entries_of_group(&mut self, first: u16) -> &mut [Entry] {
        let count = self.groups.first().map_or(0, |group| group.entries.len());
        let found = self
            .groups
            .binary_search_by_key(&first, |group| group.first);
        let place = found.unwrap_or_else(|place| {
            self.groups.insert(place, Group::new(first, count));
            place
        });
        match self.groups.get_mut(place) {
            Some(group) => &mut group.entries,
            None => &mut [],
        }
    }

    /// Appends the requests to the keys in `range` to `out`, for another process.
    pub(super) fn encode(&self, range: Range<usize>, out: &mut Vec<u8>) {
        out.extend((self.groups.len() as u16).to_le_bytes());
        for group in &self.groups {
            out.extend(group.first.to_le_bytes());
            for entry in group.entries.get(range.clone()).unwrap_or_default() {
                out.extend(entry.acknowledged.to_le_bytes());
                out.extend(entry.failed.to_le_bytes());
                out.extend(entry.lowest.to_le_bytes());
                out.extend(entry.highest.to_le_bytes());
                out.extend(entry.phase.to_le_bytes());
                out.push(u8::from(entry.kind == CountingKey::List));
            }
        }
    }

    /// Adds the requests to the keys from `first` on that another process has encoded. Returns the number of bytes that belong to
    /// these keys, of which there are `count`.
    pub(super) fn merge_encoded(&mut self, first: usize, count: usize, bytes: &[u8]) -> usize {
        let Some((groups, mut rest)) = bytes.split_first_chunk() else {
            return bytes.len();
        };
        for _ in 0..u16::from_le_bytes(*groups) {
            let Some((phase, entries)) = rest.split_first_chunk() else {
                return bytes.len();
            };
            let (entries, after) = entries
                .split_at_checked(count * KEY_BYTES)
                .unwrap_or_default();
            let mine = self.entries_of_group(u16::from_le_bytes(*phase));
            let theirs = entries.as_chunks().0.iter().filter_map(Entry::decode);
            for (mine, theirs) in mine.iter_mut().skip(first).zip(theirs) {
                mine.merge(theirs);
            }
            rest = after;
        }
        bytes.len() - rest.len()
    }
}

/// Converts the index of a phase to the type that entries use.
fn index(phase: u64) -> u16 {
    u16::try_from(phase).map_or(LEFT_OUT - 1, |phase| phase.min(LEFT_OUT - 1))
}

impl Group {
    fn new(first: u16, count: usize) -> Self {
        Self {
            first,
            entries: vec![Entry::default(); count],
        }
    }
}

impl Entry {
    fn is_used(self) -> bool {
        self.acknowledged > 0 || self.failed > 0
    }

    fn merge(&mut self, other: Self) {
        if self.phase == LEFT_OUT || other.phase == LEFT_OUT {
            self.phase = LEFT_OUT;
        } else if !self.is_used() {
            *self = other;
            return;
        } else if other.is_used() {
            let is_mixed = self.kind != other.kind;
            self.phase = if is_mixed {
                LEFT_OUT
            } else {
                self.phase.min(other.phase)
            };
        }
        self.acknowledged = self.acknowledged.saturating_add(other.acknowledged);
        self.failed = self.failed.saturating_add(other.failed);
        self.lowest = match (self.lowest, other.lowest) {
            (lowest, 0) | (0, lowest) => lowest,
            (mine, theirs) => mine.min(theirs),
        };
        self.highest = self.highest.max(other.highest);
    }

    /// Reads an entry that [`AppliedWrites::encode`] has written.
    fn decode(bytes: &[u8; KEY_BYTES]) -> Option<Self> {
        let (acknowledged, rest) = bytes.split_first_chunk()?;
        let (failed, rest) = rest.split_first_chunk()?;
        let (lowest, rest) = rest.split_first_chunk()?;
        let (highest, rest) = rest.split_first_chunk()?;
        let (phase, kind) = rest.split_first_chunk()?;
        Some(Self {
            acknowledged: u32::from_le_bytes(*acknowledged),
            failed: u32::from_le_bytes(*failed),
            lowest: u32::from_le_bytes(*lowest),
            highest: u32::from_le_bytes(*highest),
            phase: u16::from_le_bytes(*phase),
            kind: match kind {
                [0] => CountingKey::Counter,
                _ => CountingKey::List,
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_counted_by_key_and_first_parallel_phase() {
        let (mut one, mut other) = (AppliedWrites::new(4), AppliedWrites::new(4));
        one.begin_phase(2);
        one.record(0, CountingKey::Counter, Some(2));
        one.record(1, CountingKey::List, Some(1));
        other.begin_phase(1);
        other.record(0, CountingKey::Counter, Some(4));
        other.record(0, CountingKey::Counter, None);
        other.record(2, CountingKey::Counter, Some(1));
        other.exclude(2);
        other.record(3, CountingKey::Counter, Some(1));
        other.record(3, CountingKey::List, Some(1));
        other.record(9, CountingKey::List, Some(1));
        one.merge(&other);
        let counter = CountedRequests {
            phase: 1,
            acknowledged: 2,
            failed: 1,
            replies: Some((2, 4)),
        };
        assert_eq!(one.keys(CountingKey::Counter), [0]);
        assert_eq!(one.requests(0).collect::<Vec<_>>(), [counter]);
        assert_eq!(one.keys(CountingKey::List), [1]);
    }

    #[test]
    fn phases_that_follow_each_other_are_counted_separately() {
        let mut all = AppliedWrites::new(3);
        all.begin_group(1);
        all.begin_phase(1);
        all.record(0, CountingKey::Counter, Some(1));
        all.record(1, CountingKey::Counter, Some(1));
        all.record(2, CountingKey::Counter, Some(1));
        all.begin_group(3);
        let mut worker = all.empty_like(3);
        worker.begin_phase(3);
        worker.record(0, CountingKey::Counter, Some(2));
        worker.record(1, CountingKey::List, Some(2));
        worker.exclude(2);
        all.merge(&worker);
        let phases: Vec<usize> = all.requests(0).map(|one| one.phase).collect();
        assert_eq!(phases, [1, 3]);
        assert_eq!(all.keys(CountingKey::Counter), [0]);
        assert!(all.keys(CountingKey::List).is_empty());
        let (mut part, mut bytes) = (AppliedWrites::new(3), Vec::new());
        all.encode(0..3, &mut bytes);
        bytes.push(7);
        assert_eq!(part.merge_encoded(0, 3, &bytes), bytes.len() - 1);
        assert!(part.requests(0).eq(all.requests(0)));
    }
}
