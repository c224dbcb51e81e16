//! Estimates the difference between paired measurements with the Hodges-Lehmann estimate and Wilcoxon's signed-rank
//! interval. The differences may have any symmetric distribution.
//!
//! F. Wilcoxon, Individual comparisons by ranking methods, Biometrics Bulletin 1:6, 1945; J. L. Hodges and E. L.
//! Lehmann, Estimates of location based on rank tests, Annals of Mathematical Statistics 34:2, 1963; for the interval
//! M. Hollander and D. A. Wolfe, Nonparametric Statistical Methods, section 3.3. The distribution is computed exactly
//! for every sample size.

/// Maximum number of pairs, because the exact distribution takes cubic time.
pub const MOST_PAIRS: usize = 1_000;

/// An estimate of the difference between paired measurements, with its confidence interval.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Estimate {
    /// The Hodges-Lehmann estimate: the median of the means of all pairs of differences, including each difference with
    /// itself.
    pub centre: f64,
    /// Lower end of the confidence interval for the difference.
    pub low: f64,
    /// Upper end of the confidence interval for the difference.
    pub high: f64,
}

/// Estimates the centre of symmetry of `differences` with a confidence interval of at least `level`.
///
/// Returns `None` if there are too few values for that level (6 for 95 %), more than [`MOST_PAIRS`], or NaN.
#[must_use]
pub fn estimate(differences: &[f64], level: f64) -> Option<Estimate> {
    let usable =
        differences.len() <= MOST_PAIRS && differences.iter().all(|value| value.is_finite());
    let tail = (1.0 - level) / 2.0;
    let cumulative = usable.then(|| cumulative(differences.len()))?;
    // The confidence interval leaves out this many pair means at each end. This number is the largest rank sum whose
    // cumulative probability is at most that of one tail.
    let cut = cumulative
        .partition_point(|probability| *probability <= tail)
        .checked_sub(1)?;
    let walsh = walsh_averages(differences);
    Some(Estimate {
        centre: median(&walsh)?,
        low: *walsh.get(cut)?,
        high: *walsh.get(walsh.len().checked_sub(cut + 1)?)?,
    })
}

/// Returns the two-sided p-value of Wilcoxon's signed-rank test against a centre of zero. As in Wilcoxon's original
/// test, differences of zero are dropped and ties get their mean rank. Returns 1 if no differences remain.
///
/// Returns `None` for more than [`MOST_PAIRS`] values or NaN.
#[must_use]
pub fn p_value(differences: &[f64]) -> Option<f64> {
    let usable =
        differences.len() <= MOST_PAIRS && differences.iter().all(|value| value.is_finite());
    let mut ordered: Vec<f64> = usable.then(|| {
        differences
            .iter()
            .copied()
            .filter(|value| *value != 0.0)
            .collect()
    })?;
    ordered.sort_unstable_by(|a, b| a.abs().total_cmp(&b.abs()));
    let mut ranks = doubled_ranks(&ordered);
    if ranks.iter().all(|rank| rank.is_multiple_of(2)) {
        // Without ties, the ranks themselves are integers, and their distribution takes half of the time.
        ranks.iter_mut().for_each(|rank| *rank /= 2);
    }
    let positive: usize = ranks
        .iter()
        .zip(&ordered)
        .filter(|(_, value)| **value > 0.0)
        .map(|(rank, _)| rank)
        .sum();
    let total: usize = ranks.iter().sum();
    let fewer = positive.min(total - positive);
    let tail: f64 = sums(&ranks).iter().take(fewer + 1).sum();
    Some((2.0 * tail).min(1.0))
}

/// Returns the means of all pairs of `values`, including each value with itself, sorted.
fn walsh_averages(values: &[f64]) -> Vec<f64> {
    let mut averages = Vec::with_capacity(values.len() * (values.len() + 1) / 2);
    for (index, value) in values.iter().enumerate() {
        averages.extend(
            values
                .iter()
                .skip(index)
                .map(|other| f64::midpoint(*value, *other)),
        );
    }
    averages.sort_unstable_by(f64::total_cmp);
    averages
}

fn median(ordered: &[f64]) -> Option<f64> {
    let upper = ordered.get(ordered.len() / 2)?;
    let lower = ordered.get((ordered.len().checked_sub(1)?) / 2)?;
    Some(f64::midpoint(*lower, *upper))
}

/// Returns a list whose element `s` is the probability that the ranks of the positive values have a sum of at most `s`.
fn cumulative(count: usize) -> Vec<f64> {
    let ranks: Vec<usize> = (1..=count).collect();
    let mut sum = 0.0;
    sums(&ranks)
        .into_iter()
        .map(|probability| {
            sum += probability;
            sum
        })
        .collect()
}

/// Returns a list whose element `s` is the probability that the positive values have the rank sum `s`, if each sign is
/// random. The list contains probabilities, because counts would exceed the precision of an integer after 64 ranks.
fn sums(ranks: &[usize]) -> Vec<f64> {
    // All combinations of signs have the same probability. The first one is the one without positive values.
    let mut probabilities = vec![0.5_f64.powi(ranks.len() as i32)];
    for rank in ranks {
        let without = probabilities.clone();
        probabilities.resize(without.len() + rank, 0.0);
        let (_, with) = probabilities.split_at_mut(*rank);
        for (sum, more) in with.iter_mut().zip(&without) {
            *sum += more;
        }
    }
    probabilities
}

/// Returns twice the rank of each value, so that the mean rank of a tie is an integer.
fn doubled_ranks(ordered_by_size: &[f64]) -> Vec<usize> {
    let mut ranks = Vec::with_capacity(ordered_by_size.len());
    for tie in ordered_by_size.chunk_by(|a, b| a.abs() == b.abs()) {
        let doubled = 2 * ranks.len() + tie.len() + 1;
        ranks.extend(tie.iter().map(|_| doubled));
    }
    ranks
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Depression scale data from Hollander and Wolfe, table 3.1. The tests compare estimates for these data with the
    /// results of R and SciPy.
    const DEPRESSION: [f64; 9] = [0.952, -0.147, 1.022, 0.43, 0.62, 0.59, 0.49, -0.08, 0.01];

    fn assert_near(found: f64, expected: f64) {
        assert!(
            (found - expected).abs() < 1e-9,
            "{found}, expected {expected}"
        );
    }

    /// If all differences have the same size, their ranks are equal, and the test is the sign test.
    #[test]
    fn equal_sizes_agree_with_the_binomial_distribution_of_statrs() {
        use statrs::distribution::{Binomial, DiscreteCDF as _};

        for (negative, count) in [(0, 6), (2, 11), (9, 40)] {
            let differences: Vec<f64> = (0..count)
                .map(|at| if at < negative { -1.0 } else { 1.0 })
                .collect();
            let expected = 2.0 * Binomial::new(0.5, count).unwrap().cdf(negative);
            assert!(
                (p_value(&differences).unwrap() - expected).abs() < 1e-12,
                "{negative} of {count}"
            );
        }
    }

    #[test]
    fn agrees_with_the_textbook() {
        assert_near(p_value(&DEPRESSION).unwrap(), 0.0390625);
        let found = estimate(&DEPRESSION, 0.95).unwrap();
        assert_near(found.centre, 0.46);
        assert_near(found.low, 0.01);
        assert_near(found.high, 0.786);
    }

    /// Critical values from Wilcoxon's table for a two-sided test at the 5% level.
    #[test]
    fn agrees_with_the_tables() {
        for (pairs, critical) in [(6, 0), (8, 3), (10, 8), (15, 25), (20, 52), (25, 89)] {
            let cumulative = cumulative(pairs);
            assert!(
                cumulative[critical] <= 0.025 && cumulative[critical + 1] > 0.025,
                "{pairs} pairs"
            );
        }
    }

    /// The expected probabilities were computed with SciPy's recursion in integers.
    #[test]
    fn the_distribution_is_exact_for_large_samples() {
        assert_near(cumulative(30)[137], 0.024855060502886772);
        assert_near(cumulative(120)[3000], 0.049677554973445975);
    }

    #[test]
    fn ties_share_their_ranks_and_zeros_are_dropped() {
        let signs_only = [1.0, 1.0, 1.0, 1.0, -1.0];
        // All five differences have the mean rank 3. The probability that one side has a rank sum of 3 or less is 6/32.
        assert_near(
            p_value(&[&signs_only[..], &[0.0, 0.0]].concat()).unwrap(),
            12.0 / 32.0,
        );
        assert_near(p_value(&[0.0]).unwrap(), 1.0);
    }

    #[test]
    fn too_few_or_no_numbers_give_nothing() {
        assert!(estimate(&[0.1, 0.2, 0.3, 0.4, 0.5], 0.95).is_none());
        assert!(estimate(&[0.1, 0.2, 0.3, 0.4, 0.5, 0.6], 0.95).is_some());
        assert!(estimate(&[f64::NAN; 20], 0.95).is_none());
        assert!(estimate(&[], 0.95).is_none());
    }

    /// Checks on samples from a symmetric distribution that the interval contains the median as often as its level
    /// says.
    #[test]
    fn the_interval_contains_the_median_as_often_as_specified() {
        let mut stream = cachebench_traffic::Stream::new(9, 0, 0, 0);
        let mut uniform = || stream.word() as f64 / u64::MAX as f64;
        let trials = 2_000;
        let covered = (0..trials)
            .filter(|_| {
                let values: Vec<f64> = (0..30).map(|_| uniform() + uniform()).collect();
                let found = estimate(&values, 0.95).unwrap();
                found.low <= 1.0 && 1.0 <= found.high
            })
            .count();
        assert!(covered >= trials * 94 / 100, "{covered} of {trials}");
    }
}
