//! Estimates a metric of two servers over all pairs of measurements, with a confidence interval for their ratio.

use super::metric::AbMetric;
use super::sample::{Latencies, Sample};
use super::stalls;
use crate::gate::ab::PAIRS_A_LAUNCH;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::stats::student_t;

/// Fewer pairs say too little about their own spread.
pub(super) const PAIRS_MIN: usize = 10;
/// A histogram has three significant digits, and gives the upper end of a bucket.
const RESOLUTION: f64 = 1e-3;

/// The values of a metric, and the bounds of the other server's value divided by the baseline's.
#[derive(Debug, Clone, Copy)]
pub(super) struct Estimate {
    pub(super) baseline: f64,
    pub(super) other: f64,
    pub(super) low: f64,
    pub(super) high: f64,
}

/// Each of `pairs` has the baseline first. Those in which a server lacks the metric are left out. Returns `None` if too few remain.
pub(super) fn estimate(metric: AbMetric, pairs: &[[&Sample; 2]], level: f64) -> Option<Estimate> {
    let has_latencies = pairs.iter().flatten().all(|one| one.latencies.count() > 0);
    let found = match metric.measure() {
        Some(PhaseMeasure::LatencyPercentile(at)) if has_latencies => {
            of_percentile(pairs, at / 100.0, level)
        }
        _ => of_sums(metric, pairs, level),
    }?;
    let values = [found.baseline, found.other, found.low, found.high];
    let is_usable = |value: &f64| value.is_finite() && *value > 0.0;
    values.iter().all(is_usable).then_some(found)
}

/// The interval is that of the logarithm of the ratio, by the delta method (W. G. Cochran, Sampling Techniques, chapter 6).
fn of_sums(metric: AbMetric, pairs: &[[&Sample; 2]], level: f64) -> Option<Estimate> {
    let both = |[one, other]: &[&Sample; 2]| Some((one.fraction(metric)?, other.fraction(metric)?));
    let (baseline, other): (Vec<_>, Vec<_>) = pairs.iter().filter_map(both).unzip();
    let pooled = |fractions: &[(f64, f64)]| {
        let sum: f64 = fractions.iter().map(|(sum, _)| sum).sum();
        let count: f64 = fractions.iter().map(|(_, count)| count).sum();
        let influences = fractions.iter().map(|one| one.0 / sum - one.1 / count);
        (sum / count, influences.collect::<Vec<f64>>())
    };
    let ((baseline, of_baseline), (other, of_other)) = (pooled(&baseline), pooled(&other));
    let factor = half_width(&of_baseline, &of_other, level)?.exp();
    Some(Estimate {
        baseline,
        other,
        low: other / baseline / factor,
        high: other / baseline * factor,
    })
}

/// Takes the median of the pairs, with the interval of the sign test. It suits the time of a rare command, in which a single wait for a core
/// would outweigh all calls.
pub(super) fn of_medians(metric: AbMetric, pairs: &[[&Sample; 2]], level: f64) -> Option<Estimate> {
    let value = |sample: &Sample| {
        sample
            .fraction(metric)
            .map(|(sum, count)| sum / count)
            .filter(|value| *value > 0.0)
    };
    let both = pairs
        .iter()
        .filter_map(|[baseline, other]| Some((value(baseline)?, value(other)?)));
    let (mut baselines, mut ratios): (Vec<f64>, Vec<f64>) = both
        .map(|(baseline, other)| (baseline, other / baseline))
        .unzip();
    let count = Some(ratios.len()).filter(|count| *count >= PAIRS_MIN)?;
    baselines.sort_by(f64::total_cmp);
    ratios.sort_by(f64::total_cmp);
    let spread = student_t::quantile(f64::midpoint(1.0, level), count as f64 - 1.0)?;
    let outside = ((count as f64 - spread * (count as f64).sqrt()) / 2.0) as usize;
    let baseline = *baselines.get(count / 2)?;
    Some(Estimate {
        baseline,
        other: baseline * ratios.get(count / 2)?,
        low: *ratios.get(outside)?,
        high: *ratios.get(count - 1 - outside)?,
    })
}

/// The share of the requests below a percentile is a ratio of sums. Its interval gives the ranks between which the percentile lies
/// (R. S. Woodruff, Confidence intervals for medians and other position measures, JASA 47:260, 1952).
fn of_percentile(pairs: &[[&Sample; 2]], share: f64, level: f64) -> Option<Estimate> {
    let side = |index: usize| -> Vec<&Latencies> {
        let samples = pairs.iter().filter_map(|pair| pair.get(index));
        samples.map(|one| &one.latencies).collect()
    };
    let (baseline, other) = (side(0), side(1));
    let influences = |all: &[&Latencies]| -> Vec<f64> {
        let at_ns = quantile_ns(all, share);
        let count: u64 = all.iter().map(|one| one.count()).sum();
        let below: u64 = all.iter().map(|one| one.count_up_to(at_ns)).sum();
        let expected = |one: &Latencies| one.count() as f64 * below as f64 / count as f64;
        let influence =
            |one: &&Latencies| (one.count_up_to(at_ns) as f64 - expected(one)) / count as f64;
        all.iter().map(influence).collect()
    };
    let (of_baseline, of_other) = (influences(&baseline), influences(&other));
    let width = half_width(&of_baseline, &of_other, level)?;
    // The servers share the uncertainty of the difference in proportion to their own.
    let spreads = [&of_baseline, &of_other].map(|one| standard_error(one).max(f64::EPSILON));
    let [by_baseline, by_other] = spreads.map(|one| width * one / spreads.iter().sum::<f64>());
    let [baseline, other] = [(baseline, by_baseline), (other, by_other)]
        .map(|(all, by)| percentile_s(&all, share, by, level));
    let ([baseline_low, baseline, baseline_high], [low, other, high]) = (baseline?, other?);
    Some(Estimate {
        baseline,
        other,
        low: low / baseline_high,
        high: high / baseline_low,
    })
}

/// The percentile between its lower and its upper bound, whose ranks are at least the share `by` away.
fn percentile_s(all: &[&Latencies], share: f64, by: f64, level: f64) -> Option<[f64; 3]> {
    // Pairs with a handful of requests in the tail can agree by chance, but a rank is never surer than among independent requests.
    // The bounds of both servers add up, so each gets half of the difference's standard error.
    let count = all.iter().map(|one| one.count()).sum::<u64>() as f64;
    let spread = student_t::quantile(f64::midpoint(1.0, level), all.len() as f64 - 1.0)?;
    let by = by.max(spread * (share * (1.0 - share) / (2.0 * count)).sqrt());
    let [low, value, high] =
        [-by, 0.0, by].map(|shift| quantile_ns(all, share + shift) as f64 * 1e-9);
    // Beyond the slowest request, only the assumption about the tail of stalls gives a bound.
    let high = if share + by > 1.0 {
        stalls::shortest_sure_s(high)
    } else {
        high
    };
    Some([low * (1.0 - RESOLUTION), value, high])
}

/// The lowest latency that at least `share` of the requests in `all` do not exceed.
fn quantile_ns(all: &[&Latencies], share: f64) -> u64 {
    let count: u64 = all.iter().map(|one| one.count()).sum();
    let rank = ((share * count as f64).ceil() as u64).max(1);
    let (mut low, mut high) = (1, all.iter().map(|one| one.max_ns()).max().unwrap_or(1));
    while low < high {
        let middle = low.midpoint(high);
        match all.iter().map(|one| one.count_up_to(middle)).sum::<u64>() >= rank {
            true => high = middle,
            false => low = middle + 1,
        }
    }
    low
}

/// Half the width of the confidence interval for the difference of two estimates, given the influence of each pair on each of them.
fn half_width(of_baseline: &[f64], of_other: &[f64], level: f64) -> Option<f64> {
    let pairs = of_baseline.iter().zip(of_other);
    let differences: Vec<f64> = pairs.map(|(baseline, other)| other - baseline).collect();
    if differences.len() < PAIRS_MIN {
        return None;
    }
    // Pairs on the same processes resemble each other, which the spread of single pairs does not show.
    let launches = differences.chunks(PAIRS_A_LAUNCH);
    let launches: Vec<f64> = launches.map(|pairs| pairs.iter().sum()).collect();
    let error = standard_error(&differences).max(standard_error(&launches));
    let freedom = (differences.len() - 1) as f64;
    Some(student_t::quantile(f64::midpoint(1.0, level), freedom)? * error)
}

/// The standard error of an estimate on which independent parts have these influences, whose sum is 0.
fn standard_error(influences: &[f64]) -> f64 {
    let count = influences.len() as f64;
    let squares: f64 = influences.iter().map(|one| one * one).sum();
    (squares * count / (count - 1.0).max(1.0)).sqrt()
}
