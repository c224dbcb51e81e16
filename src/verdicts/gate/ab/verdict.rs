//! When an A/B test decides, and whether the machine is fit for it.

use schemars::JsonSchema;
use serde::Serialize;

/// The A/B test tries to reach a verdict after each of these numbers of measured pairs.
pub const LOOKS: [usize; 3] = [30, 60, 120];
/// Number of pairs of measurements after which the test starts new servers. It makes its first decision after three
/// such launches.
pub const PAIRS_A_LAUNCH: usize = 10;
/// Significance level for all metrics together, each time that the test tries to reach a verdict ([`LOOKS`]).
pub(crate) const ALPHA: f64 = 0.022;

/// Whether the machine is quiet enough for an A/B test, measured by comparing two instances of the baseline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fitness {
    /// All confidence intervals are narrow enough to show that two equal servers are equal.
    Fit,
    /// The two instances of the baseline do not differ, but a confidence interval is too wide to exclude small changes.
    Noisy,
    /// Two identical baseline servers gave different results, so the machine is too noisy to compare some of the
    /// metrics.
    Unfit,
    /// The machine could not be judged, because there were too few measurements or only one instance of the baseline.
    Unknown,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::difference::Difference;
    use crate::gate::ab::{AbMetric, Figures, Judgement, Rules, Sample, Samples, judge};

    fn decide(pairs: &[Samples]) -> Judgement {
        judge(pairs, &Rules::default())
    }

    /// Generates measurements of an A/B test in which the candidate takes `cost` times as long as the baseline, with
    /// approximately normal noise of the given standard deviation.
    fn pairs(count: usize, cost: f64, noise: f64, seed: u64) -> Vec<Samples> {
        let mut stream = cachebench_traffic::Stream::new(seed, 0, 0, 0);
        let mut normal = move || {
            let sum: f64 = (0..12)
                .map(|_| stream.word() as f64 / u64::MAX as f64)
                .sum();
            sum - 6.0
        };
        let mut figures = move |cost: f64| {
            let factor = cost * (noise * normal()).exp();
            Sample::from(Figures {
                throughput: 100_000.0 / factor,
                mean_s: 10e-6 * factor,
                p50_s: 9e-6 * factor,
                p99_s: 40e-6 * factor * (2.0 * noise * normal()).exp(),
                used_memory_bytes: Some((1e6 * cost) as u64),
                hit_ratio: None,
                requests: 100_000,
                errors: 0,
                damaged_values: 0,
            })
        };
        (0..count)
            .map(|_| Samples {
                baseline: figures(1.0),
                again: Some(figures(1.0)),
                candidate: figures(cost),
            })
            .collect()
    }

    fn verdict(decision: &Judgement, metric: AbMetric) -> Difference {
        decision
            .candidate
            .iter()
            .find(|one| one.metric == metric)
            .unwrap()
            .verdict
    }

    #[test]
    fn changes_are_classified_as_worse_better_or_equal() {
        let slower = decide(&pairs(30, 1.3, 0.02, 1));
        assert_eq!(
            (slower.overall(), verdict(&slower, AbMetric::Throughput)),
            (Difference::Worse, Difference::Worse)
        );
        let throughput = &slower.candidate[0];
        assert!(
            (throughput.change - (1.0 / 1.3 - 1.0)).abs() < 0.02,
            "{throughput:?}"
        );
        let faster = decide(&pairs(30, 1.0 / 1.3, 0.02, 2));
        assert_eq!(faster.overall(), Difference::Better);
        let same = decide(&pairs(30, 1.0, 0.01, 3));
        assert_eq!(same.overall(), Difference::Same, "{same:?}");
        assert!(same.candidate.iter().all(|one| {
            one.interval
                .is_some_and(|[low, high]| (low..=high).contains(&one.change))
        }));
    }

    #[test]
    fn an_inconclusive_result_contains_the_detectable_change() {
        let noisy = decide(&pairs(30, 1.005, 0.15, 4));
        assert_eq!(noisy.overall(), Difference::INCONCLUSIVE);
        assert!(noisy.wants_more());
        let throughput = &noisy.candidate[0];
        assert!(
            throughput.smallest_shown > 0.06 && throughput.smallest_shown < 0.25,
            "{throughput:?}"
        );
    }

    /// A confidence interval that is more than twice as wide as the accepted change could hide a regression, so the
    /// machine counts as too noisy.
    #[test]
    fn a_machine_is_quiet_enough_if_it_can_detect_accepted_changes() {
        let calm = decide(&pairs(30, 1.0, 0.01, 8));
        assert_eq!(calm.fitness, Fitness::Fit, "{calm:?}");
        assert!(
            calm.again
                .iter()
                .all(|one| one.smallest_shown < 2.1 * one.tolerance.relative)
        );
        let noisy = decide(&pairs(30, 1.0, 0.15, 4));
        assert!(noisy.unfit.is_empty());
        assert_eq!(noisy.fitness, Fitness::Noisy);
        assert!(noisy.again[0].smallest_shown > 0.06, "{noisy:?}");
        assert_eq!(decide(&pairs(3, 1.0, 0.01, 9)).fitness, Fitness::Unknown);
    }

    #[test]
    fn the_machine_is_too_noisy_if_the_baseline_differs_from_itself() {
        let mut pairs = pairs(30, 1.3, 0.01, 5);
        for pair in &mut pairs {
            pair.again.as_mut().unwrap().figures.throughput *= 0.8;
        }
        let decision = decide(&pairs);
        assert_eq!(decision.unfit, [AbMetric::Throughput]);
        assert_eq!(
            decision.of(&decision.candidate[0]),
            Difference::INCONCLUSIVE
        );
        assert_eq!(verdict(&decision, AbMetric::Throughput), Difference::Worse);
    }

    #[test]
    fn metrics_that_a_server_does_not_report_are_left_out() {
        let mut pairs = pairs(30, 1.0, 0.01, 6);
        pairs[7].candidate.figures.used_memory_bytes = None;
        assert_eq!(decide(&pairs).candidate.len(), 5);
        for pair in &mut pairs {
            pair.candidate.figures.used_memory_bytes = None;
        }
        let decision = decide(&pairs);
        assert_eq!((decision.candidate.len(), decision.again.len()), (4, 5));
        assert_eq!(decide(&[]).overall(), Difference::INCONCLUSIVE);
    }

    /// Simulates complete A/B tests with the noise that was measured in time slices of 5 ms. There must be few false
    /// alarms, and most regressions must be found.
    #[test]
    fn false_alarms_are_rare_and_changes_of_ten_percent_are_found() {
        let worse = |cost: f64, seed: u64| {
            let all = pairs(120, cost, 0.032, seed);
            let decided = LOOKS
                .iter()
                .map(|look| decide(&all[..*look]))
                .find(|one| !one.wants_more());
            decided.is_some_and(|one| one.overall() == Difference::Worse)
        };
        let alarms = (0..200).filter(|seed| worse(1.0, *seed)).count();
        let found = (0..50).filter(|seed| worse(1.1, 1000 + *seed)).count();
        assert!(
            alarms <= 2 && found >= 48,
            "{alarms} false alarms of 200, {found} of 50 found"
        );
    }
}
