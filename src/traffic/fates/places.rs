//! Which keys are followed. Those of a workload are cut into segments at the bounds of its groups, so that each group, however small,
//! has a sample of its own.

use std::ops::Range;

use crate::rng::mix;
use cachebench_model::plan::Group;

/// A range of keys, of which one in every `stride` is followed.
#[derive(Debug, Clone)]
pub(super) struct Span {
    pub(super) keys: Range<u64>,
    pub(super) stride: u64,
    first_slot: u64,
}

impl Span {
    /// A random key of the block, because keys at a fixed distance could all be popular.
    #[inline]
    fn key_of(&self, block: u64) -> u64 {
        let first = self.keys.start + block * self.stride;
        first + mix(first) % self.stride
    }

    fn slots(&self) -> Range<u64> {
        self.first_slot..self.first_slot + (self.keys.end - self.keys.start).div_ceil(self.stride)
    }

    /// Each followed key with its slot.
    pub(super) fn followed(self) -> impl Iterator<Item = (u64, usize)> {
        let end = self.keys.end;
        let all = self
            .slots()
            .map(move |slot| (self.key_of(slot - self.first_slot), slot as usize));
        all.filter(move |(key, _)| *key < end)
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Places {
    pub(super) spans: Vec<Span>,
    /// The number of the workload's keys. Those of traces have the numbers after them.
    pub(super) count: u64,
    /// How many of the workload's keys are followed. A slot is the index of such a key in `KeyFates::keys`, and not a hash slot.
    pub(super) slots: u64,
}

impl Places {
    pub(super) fn new(count: u64, groups: &[Group], most: u64) -> Self {
        let of_groups = groups
            .iter()
            .flat_map(|group| [group.keys.start, group.keys.end]);
        let mut bounds: Vec<_> = of_groups
            .chain([0, count])
            .filter(|bound| *bound <= count)
            .collect();
        bounds.sort_unstable();
        bounds.dedup();
        let each = if count <= most {
            most
        } else {
            (most / (bounds.len() as u64 - 1)).max(1)
        };
        let mut slots = 0;
        let span = |pair: &[u64]| {
            let span = Span {
                keys: pair[0]..pair[1],
                stride: (pair[1] - pair[0]).div_ceil(each),
                first_slot: slots,
            };
            slots = span.slots().end;
            span
        };
        let spans = bounds.windows(2).map(span).collect();
        Self {
            spans,
            count,
            slots,
        }
    }

    pub(super) fn is_sample(&self) -> bool {
        self.slots < self.count
    }

    #[inline]
    pub(super) fn slot(&self, key: u64) -> Option<usize> {
        if key >= self.count || !self.is_sample() {
            return usize::try_from(key + self.slots - self.count).ok();
        }
        let span = self
            .spans
            .get(self.spans.partition_point(|span| span.keys.end <= key))?;
        let block = (key - span.keys.start) / span.stride;
        (span.key_of(block) == key).then_some((span.first_slot + block) as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_group_is_followed_whole_beside_a_sample_of_a_large_one() {
        let hot = Group {
            was_read: None,
            name: "hot".to_owned(),
            keys: 0..40,
        };
        let places = Places::new(10_040, &[hot], 200);
        let followed: Vec<_> = (0..10_040)
            .filter_map(|key| Some((key, places.slot(key)?)))
            .collect();
        assert_eq!(followed.iter().filter(|(key, _)| *key < 40).count(), 40);
        assert_eq!(followed.len(), 140);
        assert_eq!(
            followed,
            Vec::from_iter(places.spans.iter().cloned().flat_map(Span::followed))
        );
        assert_eq!(places.slot(10_040), Some(140));
    }
}
