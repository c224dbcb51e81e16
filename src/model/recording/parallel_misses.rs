//! Adds up the misses of phases that run in parallel, because one database gets all of them.

use super::peaks::Peak;
use super::records::PhaseRecord;
use crate::plan::Plan;

/// Adds to each of the `records` of a repetition the misses of the phases that ran in parallel with it.
pub fn add_up(plan: &Plan, records: &mut [PhaseRecord]) {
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
            for (second, count) in (0..).zip(&sums) {
                peak.raise(second, *count);
            }
            peak.by_second = sums;
        }
    }
    Some((peak, misses.round() as u64))
}
