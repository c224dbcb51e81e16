//! Summarizes repeated measurements: count, mean, standard deviation, minimum and maximum.

use super::student_t;

/// Count, mean and spread of a sample. The sample is never empty.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Summary {
    /// Number of values in the sample.
    pub count: usize,
    /// Arithmetic mean of the values in the sample.
    pub mean: f64,
    /// Standard deviation with Bessel's correction; 0 for a single value.
    pub standard_deviation: f64,
    /// Smallest value in the sample.
    pub min: f64,
    /// Largest value in the sample.
    pub max: f64,
}

impl Summary {
    /// Summarizes the finite values in `values`; `None` if there are none. A rate over almost no time is infinite and
    /// not a measurement. The variance is computed in a second pass, which avoids the rounding errors of the one-pass
    /// formula.
    #[must_use]
    pub fn of(values: &[f64]) -> Option<Self> {
        let finite = || values.iter().copied().filter(|value| value.is_finite());
        let (first, count) = (finite().next()?, finite().count());
        let (min, max) = (
            finite().fold(first, f64::min),
            finite().fold(first, f64::max),
        );
        // Rounding and overflow could move the mean outside the range of the values.
        let mean = (finite().sum::<f64>() / count as f64).clamp(min, max);
        let squares: f64 = finite().map(|value| (value - mean).powi(2)).sum();
        let variance = if count > 1 {
            squares / (count - 1) as f64
        } else {
            0.0
        };
        Some(Self {
            count,
            mean,
            standard_deviation: variance.min(f64::MAX).sqrt(),
            min,
            max,
        })
    }

    /// Returns the confidence interval of the mean at the given `level`, for independent, normally distributed values
    /// (Student, "The probable error of a mean", Biometrika 6, 1908). `None` for a single value.
    #[must_use]
    pub fn mean_interval(&self, level: f64) -> Option<(f64, f64)> {
        let freedom = self.count.checked_sub(1).filter(|freedom| *freedom > 0)?;
        let t = student_t::quantile(0.5 + level / 2.0, freedom as f64)?;
        let half = t * self.standard_deviation / (self.count as f64).sqrt();
        Some((self.mean - half, self.mean + half))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn close(a: f64, b: f64) -> bool {
        (a - b).abs() <= 1e-9 * b.abs().max(1.0)
    }

    #[test]
    fn infinite_values_are_ignored() {
        assert_eq!(Summary::of(&[f64::NAN, f64::INFINITY]), None);
        let summary = Summary::of(&[f64::NAN, 1.0, f64::INFINITY, 3.0]).unwrap();
        assert_eq!((summary.count, summary.mean, summary.max), (2, 2.0, 3.0));
        let large = Summary::of(&[f64::MAX, f64::MAX, -f64::MAX]).unwrap();
        assert!(large.mean.is_finite() && large.standard_deviation.is_finite());
    }

    #[test]
    fn statistics_of_no_value_and_of_a_single_one() {
        assert_eq!(Summary::of(&[]), None);
        let one = Summary::of(&[3.0]).unwrap();
        assert_eq!((one.count, one.mean, one.standard_deviation), (1, 3.0, 0.0));
        assert_eq!(one.mean_interval(0.95), None);
    }

    /// Like the NumAcc data sets of NIST: 1,000 values that differ by 0.1 from the mean, and one that equals it, have a
    /// standard deviation of exactly 0.1.
    #[test]
    fn the_standard_deviation_is_exact_despite_a_large_mean() {
        let values: Vec<f64> = std::iter::once(1_000_000.2)
            .chain((0..1000).map(|i| if i % 2 == 0 { 1_000_000.1 } else { 1_000_000.3 }))
            .collect();
        let summary = Summary::of(&values).unwrap();
        assert!((summary.mean - 1_000_000.2).abs() < 1e-6);
        assert!(
            (summary.standard_deviation - 0.1).abs() < 1e-7,
            "{summary:?}"
        );
    }

    #[test]
    fn agrees_with_statrs() {
        use statrs::distribution::{ContinuousCDF as _, StudentsT};
        use statrs::statistics::Statistics as _;

        for count in [2, 3, 10, 500] {
            let values: Vec<f64> = (0..count)
                .map(|at| f64::from(at).sin().exp() * 1e3)
                .collect();
            let summary = Summary::of(&values).unwrap();
            let (mean, deviation) = (values.iter().mean(), values.iter().std_dev());
            assert!(close(summary.mean, mean) && close(summary.standard_deviation, deviation));
            let of_mean = StudentsT::new(
                mean,
                deviation / f64::from(count).sqrt(),
                f64::from(count - 1),
            )
            .unwrap();
            let (low, high) = summary.mean_interval(0.95).unwrap();
            assert!(
                close(of_mean.cdf(low), 0.025) && close(of_mean.cdf(high), 0.975),
                "{count}"
            );
        }
    }

    /// The expected values were calculated by hand: the mean is 5, the standard deviation 2.138089935299395, and
    /// t(.975, 7) = 2.364624251592785.
    #[test]
    fn an_interval_equals_a_manual_calculation() {
        let summary = Summary::of(&[2.0, 4.0, 4.0, 4.0, 5.0, 5.0, 7.0, 9.0]).unwrap();
        assert!(close(summary.standard_deviation, 2.138_089_935_299_395));
        let (low, high) = summary.mean_interval(0.95).unwrap();
        let half = 2.364_624_251_592_785 * 2.138_089_935_299_395 / 8.0_f64.sqrt();
        assert!(close(low, 5.0 - half) && close(high, 5.0 + half));
    }
}
