//! Finds a job that has walked through keys once, and takes it out of the log.
//!
//! A key that is read once may be a rare item of a large catalogue, which more memory would turn into a hit. But visitors read rare
//! and popular keys in a steady proportion. If only the keys that are read once become more for a while, they are a job's.

use std::collections::BTreeMap;

use super::bursts::Job;
use super::touches::{Key, TouchCollector};
use crate::chance::{ENOUGH, is_more};
use cachebench_formulas::members::median;

/// The log is divided into this number of equally long parts, whose proportions are compared.
const PARTS: usize = 20;

#[derive(Debug, Default)]
pub(super) struct Scan {
    pub(super) job: Job,
    /// The keys that it has stored, by the place of their pattern.
    pub(super) stored_keys: BTreeMap<u8, f64>,
}

impl Scan {
    pub(super) fn take_out(log: &mut TouchCollector) -> Self {
        let mut scan = Self::default();
        let seconds = log.reads_by_second.len();
        if !log.takes_out_scan || seconds < PARTS {
            return scan;
        }
        let second_of = |key: &Key| (key.first_ms as usize / 1000).min(seconds - 1);
        let is_read_once = |key: &Key| key.touches == 1 && key.first.lookups > 0;
        let mut once = vec![[0.0; PARTS]; log.patterns.len()];
        let mut all = [0.0; PARTS];
        for key in log.keys.iter().filter(|key| is_read_once(key)) {
            once[usize::from(key.pattern)][second_of(key) * PARTS / seconds] += 1.0;
        }
        for (second, reads) in log.reads_by_second.iter().enumerate() {
            all[second * PARTS / seconds] += f64::from(*reads);
        }
        let mut repeated = vec![0.0; once.len()];
        for key in log.keys.iter().filter(|key| !is_read_once(key)) {
            repeated[usize::from(key.pattern)] += f64::from(key.touches);
        }
        let patterns = once.iter().zip(repeated);
        let shares = patterns.map(|(once, repeated)| shares_of_job(once, repeated, &all));
        let shares: Vec<_> = shares.collect();
        let mut owed = vec![0.0; shares.len()];
        let mut taken = vec![Job::default(); seconds];
        for key in log.keys.iter_mut().filter(|key| is_read_once(key)) {
            let place = usize::from(key.pattern);
            let second = second_of(key);
            owed[place] += shares[place][second * PARTS / seconds];
            if owed[place] < 1.0 {
                continue;
            }
            owed[place] -= 1.0;
            log.patterns[place].forget(key.first);
            log.requests -= u64::from(key.requests);
            (key.requests, key.touches) = (0, 0);
            taken[second].reads_per_s += 1.0;
            taken[second].queries_per_s += f64::from(key.first.is_query);
            *scan.stored_keys.entry(key.pattern).or_default() += f64::from(key.first.stores);
        }
        log.touches
            .retain(|touch| log.keys[touch.key as usize].touches > 0);
        let counts = log
            .reads_by_second
            .iter_mut()
            .zip(&mut log.queries_by_second);
        for ((reads, queries), job) in counts.zip(taken) {
            *reads = reads.saturating_sub(job.reads_per_s as u32);
            *queries = queries.saturating_sub(job.queries_per_s as u32);
            if job.reads_per_s > scan.job.reads_per_s {
                scan.job = job;
            }
        }
        scan
    }
}

/// Returns, for each time slice of a log, the share of a pattern's keys that are read `once` because of a batch job. `all` has the
/// reads of all patterns in each slice, and `repeated` the accesses to this pattern's other keys.
///
/// Only a single rise counts as a job, because visitors may cause recurring ones. A pattern whose keys are mostly read once anyway has
/// no job either, because more visitors would look the same.
fn shares_of_job(once: &[f64; PARTS], repeated: f64, all: &[f64; PARTS]) -> [f64; PARTS] {
    let others = |part: usize| (all[part] - once[part]).max(1.0);
    let proportion = median((0..PARTS).map(|part| once[part] / others(part)));
    let usual = |part: usize| proportion * others(part);
    let high = (0..PARTS).filter(|part| is_more(once[*part], 2.0 * usual(*part) + ENOUGH));
    let high: Vec<usize> = high.collect();
    let mut shares = [0.0; PARTS];
    if let Some((first, last)) = high.first().zip(high.last())
        && last - first < high.len()
        && (0..PARTS).map(usual).sum::<f64>() <= repeated
    {
        // The job may begin and end in the parts beside these.
        for part in first.saturating_sub(1)..PARTS.min(last + 2) {
            shares[part] = (1.0 - usual(part) / once[part]).max(0.0);
        }
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shares(once: fn(usize) -> f64, repeated: fn(usize) -> f64) -> Vec<(usize, f64)> {
        let all = std::array::from_fn(|part| once(part) + repeated(part));
        let repeated = (0..PARTS).map(repeated).sum();
        let shares = shares_of_job(&std::array::from_fn(once), repeated, &all).into_iter();
        shares
            .enumerate()
            .filter(|(_, share)| *share > 0.0)
            .collect()
    }

    #[test]
    fn one_rise_of_the_keys_that_are_read_once_is_a_job() {
        let once = |part| match part {
            7 | 8 => 1000.0,
            9 => 200.0,
            _ => 100.0,
        };
        assert_eq!(shares(once, |_| 400.0), [(7, 0.9), (8, 0.9), (9, 0.5)]);
    }

    #[test]
    fn a_rise_of_a_stream_is_no_job_unless_nobody_else_reads_its_pattern() {
        let parts_of_job = |usual: f64| {
            let once = std::array::from_fn(|part| if part == 7 { 1000.0 } else { usual });
            let shares = shares_of_job(&once, 0.0, &once.map(|once| once + 400.0));
            shares.iter().filter(|share| **share > 0.0).count()
        };
        assert_eq!([100.0, 0.0].map(parts_of_job), [0, 1]);
    }

    #[test]
    fn more_visitors_and_repeated_rises_are_no_job() {
        let rush = |part| if part < 5 { 1000.0 } else { 100.0 };
        assert_eq!(
            shares(rush, |part| if part < 5 { 4000.0 } else { 400.0 }),
            []
        );
        let waves = |part| if part % 5 == 0 { 1000.0 } else { 100.0 };
        assert_eq!(shares(waves, |_| 400.0), []);
    }
}
