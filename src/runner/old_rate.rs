//! Finds when requests succeed at their earlier rate again after an outage.

use cachebench_model::recording::records::Interval;

/// Time in seconds between two samples of the number of successes.
const STEP_S: f64 = 0.1;
/// Length in seconds of the periods whose request rates are compared with the rate before the outage.
const PERIOD_S: f64 = 0.5;
/// The rate before an outage is computed over at most this many seconds.
const BEFORE_S: f64 = 5.0;
/// This share of the earlier rate is enough.
const OLD_RATE: f64 = 0.9;

/// Returns times that are [`STEP_S`] apart, each with the number of successful requests up to then. The intervals of parallel phases overlap.
pub(super) fn successes(timeline: &[Interval]) -> Vec<(f64, f64)> {
    let end_s = timeline
        .iter()
        .map(|interval| interval.at_s + interval.length_s)
        .fold(0.0, f64::max);
    let mut steps = vec![0.0; (end_s / STEP_S) as usize];
    for interval in timeline.iter().filter(|interval| interval.length_s > 0.0) {
        let per_s = interval.operations.saturating_sub(interval.errors) as f64 / interval.length_s;
        let end_s = interval.at_s + interval.length_s;
        let covered = steps
            .iter_mut()
            .enumerate()
            .skip((interval.at_s / STEP_S) as usize);
        for (from_s, count) in covered
            .map(|(step, count)| (step as f64 * STEP_S, count))
            .take_while(|(from_s, _)| *from_s < end_s)
        {
            *count += per_s * (end_s.min(from_s + STEP_S) - interval.at_s.max(from_s)).max(0.0);
        }
    }
    let mut sum = 0.0;
    let sample = |(step, count): (usize, f64)| {
        sum += count;
        ((step + 1) as f64 * STEP_S, sum)
    };
    steps.into_iter().enumerate().map(sample).collect()
}

/// Returns after how many seconds from `at_s` requests succeeded at their earlier rate again, but not less than `from_s`. That rate is
/// taken from the time since `began_s`.
pub(super) fn after(samples: &[(f64, f64)], began_s: f64, at_s: f64, from_s: f64) -> Option<f64> {
    let rate =
        |from: &(f64, f64), to: &(f64, f64)| (to.1 - from.1) / (to.0 - from.0).max(f64::EPSILON);
    let before = samples.iter();
    let before =
        before.filter(|(time_s, _)| (began_s.max(at_s - BEFORE_S)..=at_s).contains(time_s));
    let pairs = before.clone().zip(before.skip(1));
    let mut rates: Vec<f64> = pairs.map(|(from, to)| rate(from, to)).collect();
    rates.sort_by(f64::total_cmp);
    // The median is not influenced by requests that were late because of an earlier outage.
    let wanted = rates.get(rates.len() / 2).copied().unwrap_or_default() * OLD_RATE;
    let later = samples.iter().enumerate();
    let mut later = later.filter(|(_, (time_s, _))| *time_s - at_s >= from_s);
    later.find_map(|(place, from)| {
        let mut rest = samples.iter().skip(place);
        let to = rest.find(|(time_s, _)| time_s - from.0 >= PERIOD_S)?;
        (rate(from, to) >= wanted).then_some(from.0 - at_s)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_old_rate_is_back_when_most_of_it_lasts_for_half_a_second() {
        let second = |(at_s, operations): (u8, u64)| Interval {
            at_s: at_s.into(),
            length_s: 1.0,
            operations,
            phase: 0,
            hits: 0,
            misses: 0,
            errors: 0,
            errors_by_kind: Default::default(),
            p50_s: 0.0,
            p99_s: 0.0,
            max_s: 0.0,
            latencies: Vec::new(),
        };
        let timeline: Vec<Interval> = (0..)
            .zip([100, 100, 0, 10, 10, 92, 92])
            .map(second)
            .collect();
        let time_s = after(&successes(&timeline), 0.0, 2.0, 1.0).unwrap();
        assert!((time_s - 3.0).abs() < 0.01, "{time_s}");
        assert_eq!(after(&successes(&timeline[..5]), 0.0, 2.0, 1.0), None);
    }
}
