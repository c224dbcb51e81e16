//! Finds significant changes in a series of measurements, with E-divisive means and Student's t-test.
//!
//! A window is split where the energy distance between its sides is largest (D. S. Matteson and N. A. James, A
//! nonparametric approach for multiple change point analysis of multivariate data, JASA 109:505, 2014). A t-test
//! instead of random permutations makes the result reproducible. Windows keep a long history from hiding new changes,
//! and later measurements seldom move earlier results (M. Fleming et al., Hunter: using change point detection to hunt
//! for performance regressions, ICPE 2023).

use super::Summary;
use super::student_t;

/// Number of measurements that are searched for changes at once.
const WINDOW: usize = 50;
/// A change is reported only if its p-value is below this level.
pub const SIGNIFICANT: f64 = 0.001;
/// A split of the measurements is a candidate for a change if its p-value is below this level. Candidates are kept
/// until their neighbours are known, because a second change makes the first one look less significant.
const CANDIDATE: f64 = 0.01;
/// Minimum number of measurements on each side of a possible change. A single measurement has no variance.
const SHORTEST_SIDE: usize = 2;
/// Minimum number of measurements in which a change can be found.
pub const MEASUREMENTS_MIN: usize = 2 * SHORTEST_SIDE;

/// A significant change in a series of measurements.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ChangePoint {
    /// Index of the first measurement after the change.
    pub index: usize,
    /// Mean of the measurements between the previous change and this one; infinite if one of them is.
    pub before: f64,
    /// Mean of the measurements between this change and the next; infinite if one of them is.
    pub after: f64,
    /// Probability that the means differ at least this much if there was no change.
    pub p_value: f64,
}

/// Returns the significant changes in `series` in order. Gradual drift also counts as change. Values can be
/// infinite, such as the time of a recovery that did not happen.
#[must_use]
pub fn change_points(series: &[f64]) -> Vec<ChangePoint> {
    if series.iter().any(|value| value.is_nan()) {
        return Vec::new();
    }
    let finite = without_infinity(series);
    let mut splits = candidates(&finite);
    while let Some(weakest) = weakest(&finite, &splits) {
        splits.remove(weakest);
    }
    let change = |place| {
        let (start, index, end) = sides(series.len(), &splits, place)?;
        Some(ChangePoint {
            index,
            before: mean(series.get(start..index)?)?,
            after: mean(series.get(index..end)?)?,
            p_value: p_value(&finite, start, index, end)?,
        })
    };
    (0..splits.len()).filter_map(change).collect()
}

/// Replaces infinite values by one that is clearly larger than all others, because the test needs distances and
/// variances.
fn without_infinity(series: &[f64]) -> Vec<f64> {
    let finite = series.iter().copied().filter(|value| value.is_finite());
    let larger = finite.fold(0.0, f64::max) * 2.0 + 1.0;
    series.iter().map(|value| value.min(larger)).collect()
}

fn mean(values: &[f64]) -> Option<f64> {
    match values.contains(&f64::INFINITY) {
        true => Some(f64::INFINITY),
        false => Summary::of(values).map(|summary| summary.mean),
    }
}

/// Returns the positions in `series` of possible changes, which still have to be tested. The searched windows overlap
/// by half, and start anew after the last possible change.
fn candidates(series: &[f64]) -> Vec<usize> {
    let (mut splits, mut start) = (Vec::new(), 0);
    while start < series.len() {
        let end = (start + WINDOW).min(series.len());
        divide(series, start, end, &mut splits);
        if end == series.len() {
            break;
        }
        start = splits.last().copied().unwrap_or(0).max(start + WINDOW / 2);
    }
    splits.sort_unstable();
    splits.dedup();
    splits
}

/// Splits the measurements `start..end` where the difference between both sides is largest, and then each side again.
/// Adds the positions of the splits to `splits`.
fn divide(series: &[f64], start: usize, end: usize, splits: &mut Vec<usize>) {
    let Some(split) = series
        .get(start..end)
        .and_then(best_split)
        .map(|split| start + split)
    else {
        return;
    };
    if p_value(series, start, split, end).is_some_and(|p_value| p_value < CANDIDATE) {
        divide(series, start, split, splits);
        splits.push(split);
        divide(series, split, end, splits);
    }
}

/// Returns the position in `window` with the largest energy distance between its sides, weighted by their sizes. Moving
/// the split by one value updates the sums of distances, so the total cost is quadratic.
fn best_split(window: &[f64]) -> Option<usize> {
    let length = window.len();
    let distances =
        |from: f64, to: &[f64]| to.iter().map(|value| (from - value).abs()).sum::<f64>();
    let mut right: f64 = window
        .iter()
        .enumerate()
        .map(|(i, value)| distances(*value, window.get(i..).unwrap_or(&[])))
        .sum();
    let (mut left, mut across) = (0.0, 0.0);
    let mut best: Option<(f64, usize)> = None;
    for (index, value) in window.iter().enumerate() {
        let (before, after) = window.split_at_checked(index)?;
        let (to_left, to_right) = (distances(*value, before), distances(*value, after));
        left += to_left;
        right -= to_right;
        across += to_right - to_left;
        let split = index + 1;
        if split < SHORTEST_SIDE || length - split < SHORTEST_SIDE {
            continue;
        }
        let (m, n) = (split as f64, (length - split) as f64);
        let energy =
            2.0 * across / (m * n) - 2.0 * left / (m * (m - 1.0)) - 2.0 * right / (n * (n - 1.0));
        let weighted = energy * m * n / (m + n);
        if best.is_none_or(|(most, _)| weighted > most) {
            best = Some((weighted, split));
        }
    }
    best.map(|(_, split)| split)
}

/// Returns the index of the least significant element of `splits`, if it is not significant. The measurements between
/// the neighbouring splits are compared.
fn weakest(series: &[f64], splits: &[usize]) -> Option<usize> {
    let p_of = |place| {
        let sides = sides(series.len(), splits, place);
        let p_value = sides.and_then(|(start, split, end)| p_value(series, start, split, end));
        p_value.unwrap_or(1.0)
    };
    let (place, p_value) = (0..splits.len())
        .map(|place| (place, p_of(place)))
        .max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    (p_value >= SIGNIFICANT).then_some(place)
}

/// Returns the start of the measurements before the split number `place`, the split itself, and the end of the
/// measurements after it.
fn sides(length: usize, splits: &[usize], place: usize) -> Option<(usize, usize, usize)> {
    let start = place
        .checked_sub(1)
        .and_then(|before| splits.get(before))
        .copied()
        .unwrap_or(0);
    let end = splits.get(place + 1).copied().unwrap_or(length);
    Some((start, *splits.get(place)?, end))
}

/// Returns the p-value of the difference between the measurements `start..split` and `split..end`, from Student's
/// two-sided t-test. The variance is pooled, so that a short side can use the variance of the longer one.
fn p_value(series: &[f64], start: usize, split: usize, end: usize) -> Option<f64> {
    let (left, right) = (
        Summary::of(series.get(start..split)?)?,
        Summary::of(series.get(split..end)?)?,
    );
    let (m, n) = (left.count as f64, right.count as f64);
    let freedom = m + n - 2.0;
    if freedom < 1.0 {
        return None;
    }
    let squares =
        (m - 1.0) * left.standard_deviation.powi(2) + (n - 1.0) * right.standard_deviation.powi(2);
    let error = (squares / freedom * (1.0 / m + 1.0 / n)).sqrt();
    let difference = (left.mean - right.mean).abs();
    if error == 0.0 {
        return Some(if difference == 0.0 { 1.0 } else { 0.0 });
    }
    Some(2.0 * student_t::cumulative(-difference / error, freedom))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn noise(seed: u64) -> impl FnMut() -> f64 {
        let mut stream = cachebench_traffic::Stream::new(seed, 0, 0, 0);
        move || {
            (0..12)
                .map(|_| stream.word() as f64 / u64::MAX as f64)
                .sum::<f64>()
                - 6.0
        }
    }

    fn indices(series: &[f64]) -> Vec<usize> {
        change_points(series)
            .iter()
            .map(|point| point.index)
            .collect()
    }

    /// The expected values are from `scipy.stats.ttest_ind([1, 2, 3, 4, 5.5], [2, 3, 4, 9, 7])`.
    #[test]
    fn the_test_agrees_with_scipy() {
        let series = [1.0, 2.0, 3.0, 4.0, 5.5, 2.0, 3.0, 4.0, 9.0, 7.0];
        assert!((p_value(&series, 0, 5, 10).unwrap() - 0.246_588_375_354_503).abs() < 1e-9);
    }

    #[test]
    fn levels_without_noise_are_found_exactly() {
        let series: Vec<f64> = [(20, 1.0), (30, 3.0), (40, 2.0)]
            .iter()
            .flat_map(|(n, level)| vec![*level; *n])
            .collect();
        assert_eq!(indices(&series), [20, 50]);
        assert!(indices(&[5.0; 200]).is_empty());
        assert!(indices(&[1.0, f64::NAN, 1.0]).is_empty());
        assert!(indices(&[]).is_empty());
    }

    #[test]
    fn an_infinite_value_is_larger_than_all_others() {
        let never = f64::INFINITY;
        let series = [
            2.4, 2.5, 2.3, 2.4, 2.6, 2.4, 2.5, 2.4, never, never, never, never,
        ];
        let found = change_points(&series);
        assert_eq!((found.len(), found[0].index), (1, 8));
        assert!((found[0].before - 2.4375).abs() < 1e-9 && found[0].after == never);
        assert!(indices(&[never; 12]).is_empty());
    }

    #[test]
    fn a_shift_of_three_standard_deviations_is_found() {
        for seed in 0..20 {
            let mut noise = noise(seed);
            let series: Vec<f64> = (0..120)
                .map(|i| noise() + if i < 70 { 10.0 } else { 13.0 })
                .collect();
            let found = indices(&series);
            assert!(
                found.iter().any(|index| index.abs_diff(70) <= 2),
                "seed {seed}: {found:?}"
            );
        }
    }

    #[test]
    fn noise_rarely_counts_as_a_change() {
        let alarms = (0..100).filter(|seed| {
            let mut noise = noise(1000 + seed);
            !indices(&(0..100).map(|_| noise()).collect::<Vec<_>>()).is_empty()
        });
        let alarms = alarms.count();
        // The most significant of about 50 possible positions for a change is tested, so a significance level of 0.1%
        // gives false alarms in a few percent of the series.
        assert!(alarms <= 8, "{alarms} of 100");
    }
}
