//! The highest values within a phase: its worst second, and the length of its longest collection.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A recording lists at most one hour of seconds, which is about the size of a phase's timeline.
const STORED_SECONDS_MAX: usize = 3600;

/// The second of a phase with the most events of one kind, such as misses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Peak {
    /// Number of events in that second.
    pub count: u64,
    /// When that second began, in whole seconds since the start of the phase; absent without events, or if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second: Option<u64>,
    /// Number of events in each second since the start of the phase, up to the last event; absent
    /// in a simulation, and if that is more than an hour.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub by_second: Vec<u64>,
    /// How far `count` can be off, if it is an estimate from a share of the keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<u64>,
}

impl Peak {
    /// `counts` has pairs of a second and its number of events, in ascending order of the seconds.
    pub fn of(counts: impl Iterator<Item = (u64, u64)>) -> Self {
        let mut peak = Self::default();
        for (second, count) in counts {
            peak.raise(second, count);
            if second < STORED_SECONDS_MAX as u64 {
                peak.by_second.resize(second as usize, 0);
                peak.by_second.push(count);
            } else {
                peak.by_second.clear();
            }
        }
        peak
    }

    /// Makes `second` the peak if it has more events than every second before.
    pub fn raise(&mut self, second: u64, count: u64) {
        if count > self.count {
            self.count = count;
            self.second = Some(second);
        }
    }

    /// The count of each second up to the last event, if these are known.
    pub fn seconds(&self) -> Option<&[u64]> {
        (self.count == 0 || !self.by_second.is_empty()).then_some(&self.by_second)
    }

    /// The peak of two processes together. Their worst seconds need not be the same one, so it is
    /// unknown unless both have kept their count for every second.
    pub(super) fn of_sum(parts: [&Option<Self>; 2]) -> Option<Self> {
        let [mine, theirs] = parts.map(|part| part.as_ref()?.seconds());
        let (mine, theirs) = (mine?, theirs?);
        let sums = (0..mine.len().max(theirs.len())).map(|second| {
            let count = |part: &[u64]| part.get(second).copied().unwrap_or(0);
            (second as u64, count(mine).saturating_add(count(theirs)))
        });
        Some(Self::of(sums))
    }
}

/// The number of elements in the longest collection that the commands of a phase name.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Lengths {
    /// The highest number that was sampled.
    pub peak: u64,
    /// The number after the phase and those that ran in parallel with it.
    pub last: u64,
    /// Times in seconds since the start of the repetition, each with the highest number until the next.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub samples: Vec<(f64, u64)>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_added_second_by_second() {
        let peak = |counts: &[(u64, u64)]| Some(Peak::of(counts.iter().copied()));
        let (early, late) = (peak(&[(0, 9), (2, 1)]), peak(&[(0, 2), (3, 10)]));
        let sum = Peak::of_sum([&early, &late]).unwrap();
        assert_eq!((sum.count, sum.by_second), (11, vec![11, 0, 1, 10]));
        assert_eq!(Peak::of_sum([&early, &peak(&[])]), early);
        let long = peak(&[(0, 5), (3600, 7)]);
        assert_eq!(long.as_ref().unwrap().count, 7);
        assert_eq!(Peak::of_sum([&early, &long]), None);
    }
}
