//! The highest values within a phase: its worst second, and the length of its longest collection.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::PhaseRecord;
use crate::plan::Plan;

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

/// Adds to each of the `records` of a repetition the misses of the phases that ran in parallel with it, because one database gets all
/// of them.
pub fn add_up_parallel(plan: &Plan, records: &mut [PhaseRecord]) {
    let sums = (0..records.len()).map(|index| {
        let others = plan.together_with(index).filter(|other| *other != index);
        let missing: Vec<_> = others
            .filter_map(|other| records.get(other))
            .filter(|other| other.misses > 0)
            .collect();
        if missing.is_empty() {
            return None;
        }
        with_others(&records[index], &missing)
    });
    let sums: Vec<_> = sums.collect();
    for (record, sum) in records.iter_mut().zip(sums) {
        if let Some((peak, misses)) = sum {
            record.peak_misses = Some(peak);
            record.parallel_misses = misses;
        }
    }
}

/// Returns the worst second of `own` and `others` together while `own` has run, and the misses of the others in that time. `None` if it
/// has no reads. Where single seconds are unknown, both are upper bounds.
fn with_others(own: &PhaseRecord, others: &[&PhaseRecord]) -> Option<(Peak, u64)> {
    let own_peak = own.peak_misses.as_ref()?;
    let length_s = own.cache_elapsed_s();
    let mut sums = own_peak.seconds().map(<[u64]>::to_vec);
    let mut sum_of_peaks = own_peak.count;
    let mut misses = 0.0;
    for other in others {
        let peak = other.peak_misses.as_ref();
        sum_of_peaks += peak.map_or(other.misses, |peak| peak.count);
        let Some(seconds) = peak.and_then(Peak::seconds) else {
            sums = None;
            misses += other.misses as f64;
            continue;
        };
        let has_ended = other.cache_elapsed_s() <= length_s;
        for (second, count) in seconds.iter().enumerate() {
            let part = if has_ended {
                1.0
            } else {
                (length_s - second as f64).clamp(0.0, 1.0)
            };
            misses += part * *count as f64;
            if let Some(sums) = &mut sums
                && part > 0.0
            {
                sums.resize(sums.len().max(second + 1), 0);
                sums[second] += (part * *count as f64).round() as u64;
            }
        }
    }
    let mut peak = Peak::default();
    match sums {
        None => peak.count = sum_of_peaks,
        Some(sums) => {
            (0..)
                .zip(&sums)
                .for_each(|(second, count)| peak.raise(second, *count));
            peak.by_second = sums;
        }
    }
    Some((peak, misses.round() as u64))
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
