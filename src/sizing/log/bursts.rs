//! Finds by how much the traffic of a recording exceeds its mean at times, beyond chance.

use std::ops::Range;

use crate::chance::{ENOUGH, SIGMAS, is_more};
use cachebench_formulas::members;

/// The windows in which bursts are sought. Traffic that lasts for the longest one also changes what the cache holds.
const WINDOWS_S: [usize; 4] = [1, 4, 15, 60];

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Peaks {
    /// The traffic of the busiest minute divided by the mean.
    pub(crate) minute: f64,
    /// That of the visitors' bursts divided by that of the busiest minute.
    pub(crate) burst: f64,
    /// By how many times the queries rise beyond that, without any more requests, as in a wave of expiries.
    pub(crate) miss_burst: f64,
    /// The share of the reads that are not the job's.
    pub(crate) visitors_share: f64,
    pub(crate) job: Job,
}

/// What a job adds in its busiest second. It ran once, so more visitors do not multiply it.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Job {
    pub(crate) reads_per_s: f64,
    /// 0 if the source does not show them.
    pub(crate) queries_per_s: f64,
}

impl Peaks {
    pub(crate) const EVEN: Self = Self {
        minute: 1.0,
        burst: 1.0,
        miss_burst: 1.0,
        visitors_share: 1.0,
        job: Job {
            reads_per_s: 0.0,
            queries_per_s: 0.0,
        },
    };

    /// Takes the reads and the queries of each second. The queries are empty if they are unknown.
    pub(crate) fn of(reads: &[u32], queries: &[u32]) -> Self {
        let seconds = only_burst(reads).unwrap_or_default();
        let (visits, reads_per_s) = without(reads, seconds.clone());
        let (queries, queries_per_s) = without(queries, seconds);
        let (minute, burst) = minute_and_burst(&visits);
        Self {
            minute,
            burst,
            miss_burst: burst_of_queries(&queries, burst) / burst,
            visitors_share: sum(&visits).max(1.0) / sum(reads).max(1.0),
            job: Job {
                reads_per_s,
                queries_per_s,
            },
        }
    }

    pub(crate) fn without_bursts(self) -> Self {
        Self {
            minute: self.minute,
            ..Self::EVEN
        }
    }

    pub(crate) fn with_job(mut self, job: Job) -> Self {
        self.job.reads_per_s += job.reads_per_s;
        self.job.queries_per_s += job.queries_per_s;
        self
    }
}

fn sum(by_second: &[u32]) -> f64 {
    by_second.iter().copied().map(f64::from).sum()
}

fn median(by_second: &[u32]) -> u32 {
    let mut counts = by_second.to_vec();
    counts.sort_unstable();
    counts.get(counts.len() / 2).copied().unwrap_or(0)
}

/// Returns the busiest minute divided by the mean, and the bursts divided by that minute.
fn minute_and_burst(by_second: &[u32]) -> (f64, f64) {
    let least = scatter(&roots(by_second, 1));
    let all = WINDOWS_S.map(|window_s| busiest(&roots(by_second, window_s), least));
    let [.., minute] = all;
    (minute, all.into_iter().fold(1.0, f64::max) / minute)
}

/// Returns the seconds of the highest burst, if it is short and no other one is even half as high.
fn only_burst(by_second: &[u32]) -> Option<Range<usize>> {
    let halfway = median(by_second).midpoint(*by_second.iter().max()?);
    let first = by_second.iter().position(|reads| *reads > halfway)?;
    let last = by_second.iter().rposition(|reads| *reads > halfway)?;
    // The burst may begin and end in the seconds beside these.
    (last - first < WINDOWS_S[1] && minute_and_burst(by_second).1 > 1.0)
        .then(|| first.saturating_sub(1)..last + 2)
}

/// Lowers the counts of some `seconds` to the median. Also returns the most that one of them has lost.
fn without(by_second: &[u32], seconds: Range<usize>) -> (Vec<u32>, f64) {
    let (mut counts, usual, mut most) = (by_second.to_vec(), median(by_second), 0);
    for count in counts.iter_mut().take(seconds.end).skip(seconds.start) {
        most = most.max(count.saturating_sub(usual));
        *count = usual.min(*count);
    }
    (counts, most.into())
}

/// A burst for rarely used keys, or a wave of expiries, raises the queries by more than the factor `of_reads`.
fn burst_of_queries(by_second: &[u32], of_reads: f64) -> f64 {
    // A log may begin with an empty cache, which is no burst.
    let mean = sum(by_second) / by_second.len() as f64;
    let is_high = |queries: &u32| f64::from(*queries) > mean;
    let warm = &by_second[by_second
        .iter()
        .take_while(|queries| is_high(queries))
        .count()..];
    let rises = warm.iter().skip(warm.len() / 2).any(is_high);
    let (burst, usual) = (minute_and_burst(warm).1, mean * WINDOWS_S[1] as f64);
    if rises && is_more(burst * usual, of_reads * usual) {
        burst
    } else {
        of_reads
    }
}

/// The square roots of the counts in whole windows. Their scatter does not depend on the rate.
fn roots(by_second: &[u32], window_s: usize) -> Vec<f64> {
    let windows = by_second.chunks_exact(window_s);
    windows.map(|one| sum(one).sqrt()).collect()
}

/// The standard deviation of such roots: 0.5 for independent reads, and more if a page makes several. The median step between
/// neighbours is about as large, and bursts hardly change it.
fn scatter(roots: &[f64]) -> f64 {
    members::median(roots.windows(2).map(|pair| (pair[1] - pair[0]).abs())).max(0.5)
}

/// The mean of the windows that are as busy as the busiest one, divided by the mean of all. It is 1 if the ranges that chance gives to
/// the two overlap.
fn busiest(roots: &[f64], least_scatter: f64) -> f64 {
    let mean_above = |lowest: f64| {
        let counts = roots.iter().filter(|root| **root >= lowest);
        counts.clone().map(|root| root * root).sum::<f64>() / counts.count() as f64
    };
    let chance = SIGMAS * scatter(roots).max(least_scatter);
    let (mean, highest) = (mean_above(0.0), roots.iter().copied().fold(0.0, f64::max));
    // Among empty windows the scatter does not show, and a few visitors who happen to meet would be a burst.
    let is_sparse =
        4 * roots.iter().filter(|root| **root == 0.0).count() > roots.len() && highest < ENOUGH;
    match !is_sparse && highest - chance > mean.sqrt() + chance {
        true => mean_above(highest - chance) / mean,
        false => 1.0,
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt as _, SeedableRng as _};
    use rand_distr::Poisson;

    use super::*;

    fn peaks(seconds: u32, reads_per_page: u32, pages_per_s: impl Fn(u32) -> f64) -> Peaks {
        let mut random = rand::rngs::Xoshiro256PlusPlus::seed_from_u64(1);
        let pages =
            (0..seconds).map(|second| random.sample(Poisson::new(pages_per_s(second)).unwrap()));
        let reads: Vec<u32> = pages.map(|pages| pages as u32 * reads_per_page).collect();
        Peaks::of(&reads, &[])
    }

    #[test]
    fn chance_is_no_burst() {
        for (seconds, reads_per_page, pages_per_s) in [
            (0, 1, 1.0),
            (60, 1, 150.0),
            (60, 40, 5.0),
            (3600, 1, 0.6),
            (1800, 16, 0.1),
            (3600, 8, 1e4),
        ] {
            assert_eq!(peaks(seconds, reads_per_page, |_| pages_per_s), Peaks::EVEN);
        }
    }

    #[test]
    fn bursts_of_queries_count_but_a_cold_start_does_not() {
        let bursts = |queries: fn(u32) -> u32| {
            let peaks = Peaks::of(&[1000; 60], &Vec::from_iter((0..60).map(queries)));
            (peaks.miss_burst, peaks.burst)
        };
        assert_eq!(
            bursts(|second| if second % 10 < 8 { 100 } else { 400 }),
            (2.5, 1.0)
        );
        assert_eq!(bursts(|second| 100_000 / (second + 10)), (1.0, 1.0));
    }

    #[test]
    fn a_single_burst_is_a_job() {
        let (mut reads, mut queries) = ([100; 20], [10; 20]);
        (reads[7], reads[8], queries[7]) = (1600, 600, 310);
        let job = Job {
            reads_per_s: 1500.0,
            queries_per_s: 300.0,
        };
        let expected = Peaks {
            visitors_share: 0.5,
            job,
            ..Peaks::EVEN
        };
        assert_eq!(Peaks::of(&reads, &queries), expected);
    }

    #[test]
    fn bursts_and_a_busy_time_are_told_apart() {
        let short = peaks(60, 1, |second| if second % 10 < 2 { 400.0 } else { 100.0 });
        assert!(
            short.minute == 1.0 && (short.burst - 2.5).abs() < 0.1,
            "{short:?}"
        );
        let long = peaks(
            600,
            1,
            |second| if second < 120 { 40_000.0 } else { 10_000.0 },
        );
        assert!(
            (long.minute - 2.5).abs() < 0.01 && long.burst < 1.01,
            "{long:?}"
        );
    }
}
