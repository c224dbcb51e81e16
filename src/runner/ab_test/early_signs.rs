//! Estimates from the first measurements, before there is a verdict. Reusing data and reducing the clients can hide a regression, so
//! both are done only if these estimates suggest none.

use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::ab::{AbMetric, Finding, Rules, Samples, judge};

/// The metrics that vary little enough to show a change after a single start of the servers.
const STEADY_METRICS: [AbMetric; 3] = [
    AbMetric::CpuPerRequest,
    AbMetric::Memory,
    AbMetric::ResidentMemory,
];

/// The estimated changes of `metrics` that exceed their tolerance, however uncertain they are.
fn beyond_tolerance(pairs: &[Samples], rules: &Rules, metrics: &[AbMetric]) -> Vec<Finding> {
    // Ignore the choice of --metric: a change in CPU time or memory can cause one in throughput or latency.
    let mut rules = rules.clone();
    rules.metrics = metrics.to_vec();
    let mut findings = judge(pairs, &rules).candidate;
    findings.retain(|finding| finding.change.abs() > finding.tolerance.relative);
    findings
}

pub(super) fn shows_change(pairs: &[Samples], rules: &Rules) -> bool {
    let is_worse = |finding: &Finding| finding.verdict == Difference::Worse;
    !beyond_tolerance(pairs, rules, &STEADY_METRICS).is_empty()
        || judge(pairs, rules).candidate.iter().any(is_worse)
}

pub(super) fn suggests_more_cpu_time(pairs: &[Samples], rules: &Rules) -> bool {
    beyond_tolerance(pairs, rules, &[AbMetric::CpuPerRequest])
        .iter()
        .any(|finding| finding.change > 0.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_verdicts::gate::ab::{Figures, Latencies, PAIRS_A_LAUNCH, Sample};

    #[test]
    fn more_cpu_time_is_a_change_whichever_metric_is_judged() {
        let sample = |cpu_s| {
            let mut latency = hdrhistogram::Histogram::new(2).unwrap();
            latency.record(1000).unwrap();
            let figures = Figures {
                throughput: 1.0,
                mean_s: 1.0,
                p50_s: 1.0,
                p99_s: 1.0,
                used_memory_bytes: None,
                hit_ratio: None,
                requests: 1,
                errors: 0,
                damaged_values: 0,
            };
            Sample::measured(figures, 0, Some(cpu_s), 0.0, Latencies::of(&latency))
        };
        let mut rules = Rules::default();
        rules.metrics = vec![AbMetric::Throughput];
        let pairs = |cpu_s| {
            vec![
                Samples {
                    baseline: sample(1.0),
                    again: None,
                    candidate: sample(cpu_s)
                };
                PAIRS_A_LAUNCH
            ]
        };
        assert_eq!(
            [1.0, 1.1].map(|cpu_s| shows_change(&pairs(cpu_s), &rules)),
            [false, true]
        );
        assert_eq!(
            [0.9, 1.01, 1.1].map(|cpu_s| suggests_more_cpu_time(&pairs(cpu_s), &rules)),
            [false, false, true]
        );
    }
}
