//! Finds by how much the traffic of a recording exceeds its mean at times, beyond chance.

use crate::chance::{ENOUGH, SIGMAS, is_more};
use crate::model::members::quantile;

/// The windows in which bursts are sought. Traffic that lasts for the longest one also changes what the cache holds.
const WINDOWS_S: [usize; 4] = [1, 4, 15, 60];

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Peaks {
    /// The traffic of the busiest minute divided by the mean.
    pub(crate) minute: f64,
    /// That of the bursts divided by that of the busiest minute.
    pub(crate) burst: f64,
}

impl Peaks {
    pub(crate) const EVEN: Self = Self {
        minute: 1.0,
        burst: 1.0,
    };

    pub(crate) fn of(reads_by_second: &[u32]) -> Self {
        let least = scatter(&roots(reads_by_second, 1));
        let all = WINDOWS_S.map(|window_s| busiest(&roots(reads_by_second, window_s), least));
        let [.., minute] = all;
        Self {
            minute,
            burst: all.into_iter().fold(1.0, f64::max) / minute,
        }
    }

    /// A burst for rarely used keys raises the queries more than the reads.
    pub(crate) fn with_queries(self, by_second: &[u32]) -> Self {
        // A log may begin with an empty cache, which is no burst.
        let mean = by_second.iter().copied().map(f64::from).sum::<f64>() / by_second.len() as f64;
        let warm = &by_second[by_second
            .iter()
            .take_while(|queries| f64::from(**queries) > mean)
            .count()..];
        let rises = warm
            .iter()
            .skip(warm.len() / 2)
            .any(|queries| f64::from(*queries) > mean);
        let (burst, usual) = (Self::of(warm).burst, mean * WINDOWS_S[1] as f64);
        if rises && is_more(burst * usual, self.burst * usual) {
            Self { burst, ..self }
        } else {
            self
        }
    }
}

/// The square roots of the counts in whole windows. Their scatter does not depend on the rate.
fn roots(by_second: &[u32], window_s: usize) -> Vec<f64> {
    let windows = by_second.chunks_exact(window_s);
    windows
        .map(|one| one.iter().copied().map(f64::from).sum::<f64>().sqrt())
        .collect()
}

/// The standard deviation of such roots: 0.5 for independent reads, and more if a page makes several. The median step between
/// neighbours is about as large, and bursts hardly change it.
fn scatter(roots: &[f64]) -> f64 {
    let mut steps = Vec::from_iter(roots.windows(2).map(|pair| (pair[1] - pair[0]).abs()));
    steps.sort_unstable_by(f64::total_cmp);
    quantile(&steps, 0.5).max(0.5)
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
        Peaks::of(&Vec::from_iter(
            pages.map(|pages| pages as u32 * reads_per_page),
        ))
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
        let burst = |queries: fn(u32) -> u32| {
            Peaks::EVEN
                .with_queries(&Vec::from_iter((0..60).map(queries)))
                .burst
        };
        assert_eq!(burst(|second| if second % 10 < 8 { 100 } else { 400 }), 2.5);
        assert_eq!(burst(|second| 100_000 / (second + 10)), 1.0);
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
