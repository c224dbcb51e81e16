//! The measurements and the decision of an A/B test for its first six metrics. These types are exhaustive, so the longest stall and
//! the CPU time are only in those of [`ab`](super::ab), which computes both.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The A/B test tries to reach a verdict after each of these numbers of measured pairs.
pub const LOOKS: [usize; 3] = [30, 60, 120];
/// Number of pairs of measurements after which the test starts new servers. It makes its first decision after three
/// such launches.
pub const PAIRS_A_LAUNCH: usize = 10;
/// Significance level for all metrics together, each time that the test tries to reach a verdict ([`LOOKS`]).
pub(crate) const ALPHA: f64 = 0.022;

/// A metric that an A/B test compares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Metric {
    /// Share of reads that found their key.
    HitRatio,
    /// Replies per second.
    Throughput,
    /// Mean latency of the requests.
    Mean,
    /// Median latency of the requests.
    P50,
    /// 99th percentile of the latency.
    P99,
    /// Memory used by the server.
    Memory,
}

impl Metric {
    /// All metrics, in the order in which reports show them.
    pub const ALL: [Self; 6] = [
        Self::HitRatio,
        Self::Throughput,
        Self::Mean,
        Self::P50,
        Self::P99,
        Self::Memory,
    ];
}

/// The measurements of one server over a short period, in which all servers of the A/B test are measured.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Figures {
    /// Replies per second during the time slices in which this server got load.
    pub throughput: f64,
    /// Mean latency in seconds.
    pub mean_s: f64,
    /// Median latency in seconds.
    pub p50_s: f64,
    /// 99th percentile of latency in seconds.
    pub p99_s: f64,
    /// Memory used by the server at the end of the period in bytes, if the server reports it. With an external server, what a
    /// server held beyond its startup memory before the test is subtracted.
    pub used_memory_bytes: Option<u64>,
    /// Share of reads that found their key; absent if nothing was read.
    #[serde(default)]
    pub hit_ratio: Option<f64>,
    /// Number of replies that the server sent in this period.
    #[serde(default)]
    pub requests: u64,
    /// Number of error replies.
    #[serde(default)]
    pub errors: u64,
    /// Number of values that differ from what was written, if the workload verifies values.
    #[serde(default)]
    pub damaged_values: u64,
}

/// The measurements of all servers of an A/B test over the same short period.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Pair {
    /// The measurements of the baseline server.
    pub baseline: Figures,
    /// The measurements of a second instance of the baseline. Absent if the baseline is an external server, because both
    /// instances would share its keys and memory.
    pub again: Option<Figures>,
    /// The measurements of the candidate server.
    pub candidate: Figures,
}

/// The verdict on the change of a metric. The tolerance is the range of accepted changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// The metric is worse: the confidence interval of its change is outside the tolerance.
    Worse,
    /// The metric is not worse: the confidence interval of its change excludes a regression beyond the tolerance.
    Same,
    /// The metric is better: the confidence interval of its change is outside the tolerance.
    Better,
    /// There is no verdict: the confidence interval includes regressions both within and beyond the tolerance.
    CannotTell,
}

/// The relative change of a metric from the baseline: 0.05 means 5 % more.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Compared {
    /// The compared metric.
    pub metric: Metric,
    /// The relative change of the metric over all pairs together.
    pub change: f64,
    /// Lower end of the confidence interval of the metric's relative change.
    pub low: f64,
    /// Upper end of the confidence interval of the metric's relative change.
    pub high: f64,
    /// Confidence level of the confidence interval, after the correction for several metrics.
    pub level: f64,
    /// The tolerance: relative changes up to this value are accepted.
    pub floor: f64,
    /// The verdict on the change of this metric.
    pub verdict: Verdict,
    /// The smallest relative regression that could have been detected, given the width of the confidence interval.
    pub smallest_shown: f64,
}

/// Whether the machine is quiet enough for an A/B test, measured by comparing two instances of the baseline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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

/// The result of an A/B test after a number of measured pairs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Decision {
    /// The number of measured pairs on which the decision is based.
    pub pairs: usize,
    /// The change of each metric from the baseline to the candidate.
    pub candidate: Vec<Compared>,
    /// The differences between two instances of the baseline. Their `smallest_shown` is the smallest regression that
    /// can be detected on this machine.
    pub again: Vec<Compared>,
    /// Whether the machine is quiet enough for an A/B test.
    pub fitness: Fitness,
    /// The metrics for which the machine is too noisy, because two instances of the baseline differ in them.
    pub unfit: Vec<Metric>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::ab::{AbMetric, Judgement, Rules, Samples, judge};

    fn decide(pairs: &[Pair]) -> Judgement {
        let pairs: Vec<Samples> = pairs.iter().map(Samples::from).collect();
        judge(&pairs, &Rules::default())
    }

    /// Generates measurements of an A/B test in which the candidate takes `cost` times as long as the baseline, with
    /// approximately normal noise of the given standard deviation.
    fn pairs(count: usize, cost: f64, noise: f64, seed: u64) -> Vec<Pair> {
        let mut stream = cachebench_traffic::Stream::new(seed, 0, 0, 0);
        let mut normal = move || {
            let sum: f64 = (0..12)
                .map(|_| stream.word() as f64 / u64::MAX as f64)
                .sum();
            sum - 6.0
        };
        let mut figures = move |cost: f64| {
            let factor = cost * (noise * normal()).exp();
            Figures {
                throughput: 100_000.0 / factor,
                mean_s: 10e-6 * factor,
                p50_s: 9e-6 * factor,
                p99_s: 40e-6 * factor * (2.0 * noise * normal()).exp(),
                used_memory_bytes: Some((1e6 * cost) as u64),
                hit_ratio: None,
                requests: 100_000,
                errors: 0,
                damaged_values: 0,
            }
        };
        (0..count)
            .map(|_| Pair {
                baseline: figures(1.0),
                again: Some(figures(1.0)),
                candidate: figures(cost),
            })
            .collect()
    }

    fn verdict(decision: &Judgement, metric: AbMetric) -> Verdict {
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
            (Verdict::Worse, Verdict::Worse)
        );
        let throughput = &slower.candidate[0];
        assert!(
            (throughput.change - (1.0 / 1.3 - 1.0)).abs() < 0.02,
            "{throughput:?}"
        );
        let faster = decide(&pairs(30, 1.0 / 1.3, 0.02, 2));
        assert_eq!(faster.overall(), Verdict::Better);
        let same = decide(&pairs(30, 1.0, 0.01, 3));
        assert_eq!(same.overall(), Verdict::Same, "{same:?}");
        assert!(same.candidate.iter().all(|one| {
            one.interval
                .is_some_and(|[low, high]| (low..=high).contains(&one.change))
        }));
    }

    #[test]
    fn an_inconclusive_result_contains_the_detectable_change() {
        let noisy = decide(&pairs(30, 1.005, 0.15, 4));
        assert_eq!(noisy.overall(), Verdict::CannotTell);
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
                .all(|one| one.smallest_shown < 2.1 * one.floor())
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
            pair.again.as_mut().unwrap().throughput *= 0.8;
        }
        let decision = decide(&pairs);
        assert_eq!(decision.unfit, [AbMetric::Throughput]);
        assert_eq!(decision.of(&decision.candidate[0]), Verdict::CannotTell);
        assert_eq!(verdict(&decision, AbMetric::Throughput), Verdict::Worse);
    }

    #[test]
    fn metrics_that_a_server_does_not_report_are_left_out() {
        let mut pairs = pairs(30, 1.0, 0.01, 6);
        pairs[7].candidate.used_memory_bytes = None;
        assert_eq!(decide(&pairs).candidate.len(), 5);
        for pair in &mut pairs {
            pair.candidate.used_memory_bytes = None;
        }
        let decision = decide(&pairs);
        assert_eq!((decision.candidate.len(), decision.again.len()), (4, 5));
        assert_eq!(decide(&[]).overall(), Verdict::CannotTell);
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
            decided.is_some_and(|one| one.overall() == Verdict::Worse)
        };
        let alarms = (0..200).filter(|seed| worse(1.0, *seed)).count();
        let found = (0..50).filter(|seed| worse(1.1, 1000 + *seed)).count();
        assert!(
            alarms <= 2 && found >= 48,
            "{alarms} false alarms of 200, {found} of 50 found"
        );
    }
}
