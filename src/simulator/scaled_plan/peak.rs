//! Estimates the worst second of a whole workload from the counts of a share of its keys.
//!
//! The worst second of a small share is mostly chance: 25 misses a second have a peak of 40 within ten minutes, where 3,200 have one of
//! 3,400. So the rate comes from the stretch of seconds that shows most surely how high it was, and the chance of all keys is added.

use cachebench_model::recording::peaks::Peak;

/// Among thousands of stretches, chance lifts one by about so many standard deviations.
const SURE: f64 = 3.5;
/// The chosen stretch is the highest of several, so its count can be off by so many standard deviations.
const ERRORS: f64 = 3.0;
/// After an event, the rate is taken from the first seconds that have so many counts, which tell it to a tenth.
const COUNT_AFTER_EVENT: u64 = 100;

struct Stretch {
    first: usize,
    seconds: usize,
    count: f64,
}

impl Stretch {
    /// The rate that its count proves.
    fn sure_rate(&self) -> f64 {
        (self.count - SURE * self.count.sqrt()) / self.seconds as f64
    }
}

/// Replaces the `peak` of this `share` of the keys by that of all.
pub(super) fn scale_up(peak: &mut Peak, share: f64) {
    let lengths = std::iter::successors(Some(1), |seconds| {
        Some(seconds + (seconds / 2_usize).max(1))
    });
    let lengths = lengths.take_while(|seconds| *seconds <= peak.by_second.len());
    let stretches = lengths.map(|seconds| highest(&peak.by_second, seconds));
    let Some(best) = stretches.max_by(|a, b| a.sure_rate().total_cmp(&b.sure_rate())) else {
        peak.count = (peak.count as f64 / share).round() as u64;
        return;
    };
    let seconds = best.seconds as f64;
    let rate = best.count / seconds / share;
    let chance = (2.0 * seconds.ln() * rate).sqrt();
    // With a large share, the simulated worst second is nearly the true one.
    peak.count = (rate + chance).min(peak.count as f64 / share).round() as u64;
    peak.error =
        Some((ERRORS * (best.count * (1.0 - share)).sqrt() / seconds / share).round() as u64);
    let within = (best.first..best.first + best.seconds).rev();
    peak.second = within
        .max_by_key(|second| peak.by_second[*second])
        .map(|second| second as u64);
}

/// Corrects a `peak` that was scaled up, if it may have come right after an event at the second `first`. Misses then fall quickly, so
/// that a long stretch is too low. And nobody has picked that second for its count, so chance has not raised it.
pub(super) fn allow_for_event(peak: &mut Peak, first: usize, share: f64) {
    let mut count = 0;
    let later = peak.by_second.iter().skip(first);
    let Some(seconds) = (1..).zip(later).find_map(|(seconds, more)| {
        count += more;
        (count >= COUNT_AFTER_EVENT).then_some(f64::from(seconds))
    }) else {
        return;
    };
    let rate = count as f64 / seconds / share;
    let highest = rate + ERRORS * (count as f64 * (1.0 - share)).sqrt() / seconds / share;
    if rate > peak.count as f64 {
        peak.count = rate.round() as u64;
        peak.second = Some(first as u64);
    }
    peak.error = peak
        .error
        .max(Some((highest - peak.count as f64).round() as u64));
}

fn highest(counts: &[u64], seconds: usize) -> Stretch {
    let mut sum: u64 = counts[..seconds].iter().sum();
    let mut best = Stretch {
        first: 0,
        seconds,
        count: sum as f64,
    };
    for (first, (left, entered)) in (1..).zip(counts.iter().zip(&counts[seconds..])) {
        sum = sum + entered - left;
        if sum as f64 > best.count {
            best = Stretch {
                first,
                seconds,
                count: sum as f64,
            };
        }
    }
    best
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_traffic::Stream;

    /// The estimate from 1 in 128 of the misses, whose true number in each second is `misses`.
    fn estimate(misses: impl Iterator<Item = u64>) -> Peak {
        let mut random = Stream::new(7, 0, 0, 0);
        let sampled = misses.map(|all| {
            (0..all)
                .filter(|_| random.word().is_multiple_of(128))
                .count() as u64
        });
        let mut peak = Peak::of((0..).zip(sampled));
        scale_up(&mut peak, 1.0 / 128.0);
        peak
    }

    /// The largest of 600 Poisson counts with a mean of 3,200 is about 3,380.
    #[test]
    fn chance_in_the_share_does_not_raise_a_steady_rate() {
        let peak = estimate(std::iter::repeat_n(3200, 600));
        assert!(
            (3250..3550).contains(&peak.count) && peak.error < Some(160),
            "{} ±{:?}",
            peak.count,
            peak.error
        );
    }

    /// The misses jump to 3,000 a second, and halve every five seconds.
    #[test]
    fn a_peak_that_fades_after_an_event_is_within_its_error() {
        let misses = |second: i32| {
            if second < 10 {
                800
            } else {
                800 + (2200.0 * 0.87_f64.powi(second - 10)) as u64
            }
        };
        let mut peak = estimate((0..60).map(misses));
        allow_for_event(&mut peak, 10, 1.0 / 128.0);
        assert!(
            peak.count.abs_diff(3000) <= peak.error.unwrap(),
            "{} ±{:?}",
            peak.count,
            peak.error
        );
    }

    #[test]
    fn a_short_burst_keeps_its_height() {
        let peak = estimate((0..600).map(|second| if second == 300 { 30_000 } else { 3200 }));
        assert!(
            peak.count.abs_diff(30_000) <= peak.error.unwrap(),
            "{} ±{:?}",
            peak.count,
            peak.error
        );
        assert_eq!(peak.second, Some(300));
    }
}
