//! Merges latency histograms, and reads percentiles from them.

use hdrhistogram::Histogram;

/// Merges latency histograms, which gives correct percentiles over all latencies; averaging percentiles would not.
/// Returns `None` if there are no histograms.
#[must_use]
pub fn pool(histograms: impl IntoIterator<Item = Histogram<u64>>) -> Option<Histogram<u64>> {
    pool_all(&mut histograms.into_iter())
}

/// Not generic, so that it is optimized also for callers in crates that are not.
fn pool_all(histograms: &mut dyn Iterator<Item = Histogram<u64>>) -> Option<Histogram<u64>> {
    let mut pooled = histograms.next()?;
    pooled.auto(true);
    for histogram in histograms {
        // Adding a histogram fails only if the range of `pooled` is fixed, but `auto(true)` lets the range grow.
        pooled.add(&histogram).ok()?;
    }
    Some(pooled)
}

/// Returns a percentile of a histogram of nanoseconds, in seconds: the lowest value that at least `percentile` percent of all values do
/// not exceed.
#[must_use]
pub fn percentile_s(histogram: &Histogram<u64>, percentile: f64) -> f64 {
    let count = histogram.len() as f64;
    // 99.9 / 100 is slightly more than 0.999, and would give the rank 1,000 of 1,000.
    let rank = (percentile / 100.0 * count * (1.0 - 4.0 * f64::EPSILON)).ceil();
    // A histogram rounds up to the next rank. Half a rank less is not affected by inexact numbers.
    let nanoseconds = histogram.value_at_quantile((rank.max(1.0) - 0.5) / count.max(1.0));
    nanoseconds as f64 * 1e-9
}

#[cfg(test)]
mod tests {
    use super::*;

    fn histogram(values: impl IntoIterator<Item = u64>) -> Histogram<u64> {
        let mut histogram = Histogram::new_with_max(1_000_000, 3).unwrap();
        values
            .into_iter()
            .for_each(|value| histogram.record(value).unwrap());
        histogram
    }

    #[test]
    fn the_merged_histogram_contains_all_values() {
        let all = histogram(1..=1000);
        let pooled = pool([histogram(1..=100), histogram(101..=999), histogram([1000])]).unwrap();
        assert_eq!(pooled, all);
    }

    /// With 990 low and 10 high latencies, the p99 of the merged histogram differs from the mean of both p99s.
    #[test]
    fn percentiles_refer_to_the_merged_histogram() {
        let pooled = pool([histogram([100; 990]), histogram([10_000; 10])]).unwrap();
        assert_eq!(pooled.value_at_quantile(0.99), 100);
        assert!(pooled.value_at_quantile(0.995) > 9_900);
    }

    #[test]
    fn every_percentile_has_the_right_rank() {
        for count in [1, 2, 10, 999, 1000, 2000, 3000, 10_000, 65_535] {
            let histogram = histogram(1..=count);
            for thousandths in (0..=100_000).step_by(50) {
                let rank = (count * thousandths).div_ceil(100_000).max(1);
                let found_s = percentile_s(&histogram, thousandths as f64 / 1000.0);
                let expected = histogram.highest_equivalent(rank) as f64;
                assert_eq!(
                    (found_s * 1e9).round(),
                    expected,
                    "{thousandths} of {count}"
                );
            }
        }
        assert_eq!(percentile_s(&Histogram::new(3).unwrap(), 99.9), 0.0);
    }

    #[test]
    fn a_wider_histogram_fits_into_a_narrower_one() {
        let mut wide = Histogram::new(3).unwrap();
        wide.record(10_000_000_000).unwrap();
        assert_eq!(pool([histogram([5]), wide]).unwrap().len(), 2);
        assert!(pool(Vec::new()).is_none());
    }
}
