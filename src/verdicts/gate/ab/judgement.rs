//! Turns the estimates of an A/B test into verdicts.

use schemars::JsonSchema;
use serde::{Serialize, Serializer};

use super::commands::{self, CommandFinding};
use super::estimate::{Estimate, PAIRS_MIN, estimate};
use super::metric::{AbMetric, Amount, Rules};
use super::sample::{Sample, Samples};
use super::stalls;
use crate::difference::{self, Difference, Evidence, Probabilities};
use crate::gate::ab::{ALPHA, Fitness};
use crate::verdict::Passage;
use cachebench_model::plan::Better;

/// The change of a metric from the baseline to another server. Changes are relative: 0.05 means 5 % more.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Finding {
    /// The compared metric.
    pub metric: AbMetric,
    /// The values of the baseline and of the other server over all pairs, in seconds, bytes, per second or from 0 to 1.
    pub values: Option<[f64; 2]>,
    /// The relative change of the metric.
    pub change: f64,
    /// The ends of the confidence interval of the change; absent for the longest stall, and for the hit ratio of a single run.
    pub interval: Option<[f64; 2]>,
    /// The confidence level of the verdict.
    pub level: f64,
    /// The accepted change for the worse.
    pub tolerance: Tolerance,
    /// The verdict on the change, whether or not the machine is too noisy for it: `worse`, `same`, `better` or `cannot_tell`.
    #[serde(serialize_with = "verdict_name")]
    #[schemars(with = "String", extend("enum" = ["worse", "same", "better", "cannot_tell"]))]
    pub verdict: Difference,
    /// The smallest relative regression that could have been detected.
    pub smallest_shown: f64,
}

/// How much worse a metric may be.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "AbTolerance")]
pub struct Tolerance {
    /// In the unit of the metric; absent if the tolerance is a share.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub absolute: Option<f64>,
    /// As a share of the baseline's value.
    pub relative: f64,
}

impl Tolerance {
    pub(super) fn new(amount: Amount, baseline: f64) -> Self {
        Self {
            absolute: match amount {
                Amount::Absolute(absolute) => Some(absolute),
                Amount::Relative(_) => None,
            },
            relative: amount.share_of(baseline),
        }
    }

    /// The variation between seeds can accept more than the tolerance.
    pub(super) fn at_least(self, relative: f64) -> Self {
        if relative > self.relative + difference::ROUNDING {
            Self {
                absolute: None,
                relative,
            }
        } else {
            self
        }
    }
}

fn verdict_name<S: Serializer>(verdict: &Difference, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(match verdict {
        Difference::Worse => "worse",
        Difference::Better => "better",
        Difference::Same => "same",
        _ => "cannot_tell",
    })
}

/// The result of an A/B test after a number of pairs of measurements.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Judgement {
    /// The number of pairs on which the result is based.
    pub pairs: usize,
    /// The change of each metric from the baseline to the candidate.
    pub candidate: Vec<Finding>,
    /// The differences between two instances of the baseline.
    pub again: Vec<Finding>,
    /// Whether the machine is quiet enough for an A/B test.
    pub fitness: Fitness,
    /// The metrics for which the machine is too noisy, because two instances of the baseline differ in them.
    pub unfit: Vec<AbMetric>,
    /// The metrics that the user has asked for, but that were not measured.
    pub missing: Vec<AbMetric>,
    /// The change of each command of a mix; absent for other phases.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<CommandFinding>,
    /// The inconclusive metrics that a busy machine excuses; absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub not_judged: Vec<AbMetric>,
}

/// Judges the measured `pairs`. A metric that a server does not report is left out.
#[must_use]
pub fn judge(pairs: &[Samples], rules: &Rules) -> Judgement {
    let both: Vec<_> = pairs
        .iter()
        .map(|pair| [&pair.baseline, &pair.candidate])
        .collect();
    judge_with(pairs, rules, finding(AbMetric::HitRatio, &both, rules))
}

/// Like [`judge`], with a hit ratio that was measured elsewhere. That of the pairs is the one of a cache which their own endless load
/// has filled.
pub fn judge_with(pairs: &[Samples], rules: &Rules, hit_ratio: Option<Finding>) -> Judgement {
    let stalls = rules.judges(AbMetric::Stall);
    let stalls = stalls.then(|| judge_stalls(pairs, rules)).flatten();
    let mut candidate = compare(pairs, rules, |pair| Some(&pair.candidate));
    candidate.extend(stalls);
    // The hit ratio alone must not pass a test that has measured no speed.
    let is_usable =
        |finding: &Finding| finding.verdict == Difference::Worse || pairs.len() >= PAIRS_MIN;
    candidate
        .extend(hit_ratio.filter(|finding| rules.judges(finding.metric) && is_usable(finding)));
    candidate.sort_by_key(|one| AbMetric::ALL.iter().position(|of| *of == one.metric));
    let again = compare(pairs, rules, |pair| pair.again.as_ref());
    let differs = |one: &&Finding| matches!(one.verdict, Difference::Worse | Difference::Better);
    let unfit: Vec<AbMetric> = again.iter().filter(differs).map(|one| one.metric).collect();
    let fitness = match again.as_slice() {
        [] => Fitness::Unknown,
        _ if !unfit.is_empty() => Fitness::Unfit,
        all if all.iter().all(Finding::is_narrow) => Fitness::Fit,
        _ => Fitness::Noisy,
    };
    let is_missing = |metric: &AbMetric| {
        let is_asked = rules.metrics.contains(metric)
            || rules.judges(*metric) && rules.tolerances.iter().any(|(of, _)| of == metric);
        is_asked && pairs.len() >= PAIRS_MIN && !candidate.iter().any(|one| one.metric == *metric)
    };
    Judgement {
        pairs: pairs.len(),
        missing: AbMetric::ALL.into_iter().filter(is_missing).collect(),
        candidate,
        again,
        fitness,
        unfit,
        commands: commands::compare(pairs, rules),
        not_judged: Vec::new(),
    }
}

/// Compares `side` with the baseline in the metrics whose confidence intervals follow from the pairs.
fn compare(
    pairs: &[Samples],
    rules: &Rules,
    side: fn(&Samples) -> Option<&Sample>,
) -> Vec<Finding> {
    let both = pairs
        .iter()
        .filter_map(|pair| Some([&pair.baseline, side(pair)?]));
    let both: Vec<[&Sample; 2]> = both.collect();
    let is_compared = |metric: &AbMetric| {
        !matches!(metric, AbMetric::Stall | AbMetric::HitRatio) && rules.judges(*metric)
    };
    let metrics = AbMetric::ALL.into_iter().filter(is_compared);
    metrics
        .filter_map(|metric| finding(metric, &both, rules))
        .collect()
}

fn finding(metric: AbMetric, pairs: &[[&Sample; 2]], rules: &Rules) -> Option<Finding> {
    let tolerance = |baseline| rules.tolerance(metric, baseline);
    decide(
        metric,
        rules,
        &|level| estimate(metric, pairs, level),
        &tolerance,
    )
}

/// `estimate` takes a confidence level, and `tolerance` the value of the baseline.
pub(super) fn decide(
    metric: AbMetric,
    rules: &Rules,
    estimate: &dyn Fn(f64) -> Option<Estimate>,
    tolerance: &dyn Fn(f64) -> Amount,
) -> Option<Finding> {
    let at = |level| {
        estimate(level).map(|found| finding_at(level, metric, found, tolerance(found.baseline)))
    };
    // The level does not depend on how many metrics are judged, so neither does the verdict on one of them.
    let strict = at(1.0 - ALPHA / rules.comparisons.max(AbMetric::ALL.len()) as f64)?;
    if strict.verdict != Difference::INCONCLUSIVE {
        return Some(strict);
    }
    // Any metric can fail a gate, but only all together let it pass. So passing needs no correction for their number, and only one end
    // of the interval: it is an intersection-union test.
    let one_sided = at(1.0 - 2.0 * ALPHA)?;
    Some(match one_sided.verdict {
        Difference::Same | Difference::Better => Finding {
            verdict: Difference::Same,
            smallest_shown: strict.smallest_shown,
            ..one_sided
        },
        _ => strict,
    })
}

fn finding_at(level: f64, metric: AbMetric, found: Estimate, tolerance: Amount) -> Finding {
    let floor = tolerance.share_of(found.baseline);
    let ratio = found.other / found.baseline;
    let better = metric.definition().better;
    // The smallest change for the worse whose interval would exceed the tolerance.
    let smallest_shown = match better {
        Better::Higher => 1.0 - (1.0 - floor) * ratio / found.high,
        Better::Lower | Better::Neither => (1.0 + floor) * ratio / found.low - 1.0,
    };
    let interval = (found.low - 1.0, found.high - 1.0);
    let verdict = plain(difference::of(
        better,
        [1.0, ratio],
        floor,
        Evidence::Pairs { interval },
    ));
    Finding {
        metric,
        values: Some([found.baseline, found.other]),
        change: ratio - 1.0,
        interval: Some([found.low - 1.0, found.high - 1.0]),
        level,
        tolerance: Tolerance::new(tolerance, found.baseline),
        verdict,
        smallest_shown,
    }
}

/// Stalls of both instances of the baseline show what the machine and the baseline cause.
fn judge_stalls(pairs: &[Samples], rules: &Rules) -> Option<Finding> {
    let stalls_s = |side: fn(&Samples) -> Option<&Sample>| -> Vec<f64> {
        let stalls_s = pairs.iter().filter_map(|pair| side(pair)?.stall_s);
        stalls_s.collect()
    };
    let longest_s = |stalls_s: &[f64]| stalls_s.iter().copied().fold(1e-9, f64::max);
    let of_candidate = stalls_s(|pair| Some(&pair.candidate));
    let of_baseline = stalls_s(|pair| Some(&pair.baseline));
    if of_candidate.len().min(of_baseline.len()) < PAIRS_MIN {
        return None;
    }
    let baseline_s = longest_s(&of_baseline).max(longest_s(&stalls_s(|pair| pair.again.as_ref())));
    let candidate_s = longest_s(&of_candidate);
    let tolerance = rules.tolerance(AbMetric::Stall, baseline_s);
    let bar_s = |longest_s: f64| longest_s * (1.0 + tolerance.share_of(longest_s));
    let sure = stalls::SURE / rules.tests.max(1) as f64;
    let evidence = Evidence::Test(Probabilities {
        of_loss: stalls::chance(&of_candidate, bar_s(baseline_s)),
        of_gain: stalls::chance(&of_baseline, bar_s(candidate_s)),
        certain: sure,
        possible: stalls::DOUBTFUL,
    });
    let verdict = plain(difference::of(
        Better::Lower,
        [baseline_s, candidate_s],
        0.0,
        evidence,
    ));
    Some(Finding {
        metric: AbMetric::Stall,
        values: Some([baseline_s, candidate_s]),
        change: candidate_s / baseline_s - 1.0,
        interval: None,
        level: 1.0 - sure,
        tolerance: Tolerance::new(tolerance, baseline_s),
        verdict,
        smallest_shown: stalls::shortest_sure_s(bar_s(baseline_s)) * (stalls::SURE / sure).sqrt()
            / baseline_s
            - 1.0,
    })
}

impl Finding {
    /// Whether the confidence interval is narrower than the tolerance. Only then can equal servers be shown to be equal.
    pub(crate) fn is_narrow(&self) -> bool {
        let is_narrow = |[low, high]: [f64; 2]| {
            high.ln_1p() - low.ln_1p() <= 2.0 * self.tolerance.relative.ln_1p()
        };
        self.interval.is_none_or(is_narrow)
    }
}

impl Judgement {
    /// Returns the verdict over all metrics: worse if any metric is worse, else inconclusive if any is, else better if
    /// any is. Metrics for which the machine is too noisy are inconclusive.
    #[must_use]
    pub fn overall(&self) -> Difference {
        let has = |wanted| self.has(wanted);
        if has(Difference::Worse) {
            Difference::Worse
        } else if self.wants_more() || !self.missing.is_empty() {
            Difference::INCONCLUSIVE
        } else if has(Difference::Better) {
            Difference::Better
        } else {
            Difference::Same
        }
    }

    /// Returns the verdict on one metric. It is inconclusive if the machine is too noisy for this metric.
    #[must_use]
    pub fn of(&self, finding: &Finding) -> Difference {
        match self.is_too_noisy_for(finding.metric) {
            true => Difference::INCONCLUSIVE,
            false => finding.verdict,
        }
    }

    /// Whether more measurements could lead to a verdict: no metric is worse, and at least one is inconclusive.
    #[must_use]
    pub fn wants_more(&self) -> bool {
        let is_too_early = self.candidate.is_empty() && self.missing.is_empty();
        !self.has(Difference::Worse) && (self.has(Difference::INCONCLUSIVE) || is_too_early)
    }

    /// A command can only fail a test: a rare one has too few requests to show that it is not worse.
    fn has(&self, wanted: Difference) -> bool {
        let mut judged = self
            .candidate
            .iter()
            .filter(|finding| !self.not_judged.contains(&finding.metric));
        let mut of_commands = self.commands.iter().flat_map(CommandFinding::findings);
        judged.any(|finding| self.of(finding) == wanted)
            || wanted == Difference::Worse && of_commands.any(|finding| finding.verdict == wanted)
    }

    /// Call this if other programs have competed for the cores. The CPU time then stands in for the throughput and the latencies that
    /// cannot be decided, unless the user has asked for them.
    pub fn excuse_busy_machine(&mut self, rules: &Rules) {
        let has_cpu_time = self
            .candidate
            .iter()
            .any(|finding| finding.metric == AbMetric::CpuPerRequest);
        if has_cpu_time && !rules.is_strict && rules.metrics.is_empty() {
            let open = self
                .candidate
                .iter()
                .filter(|finding| self.of(finding) == Difference::INCONCLUSIVE);
            self.not_judged = open
                .map(|finding| finding.metric)
                .filter(AbMetric::is_wall_time)
                .collect();
        }
    }

    /// If the two instances of the baseline differ in throughput or a latency, all of these are unreliable.
    pub fn is_too_noisy_for(&self, metric: AbMetric) -> bool {
        let affects =
            |one: &AbMetric| *one == metric || one.is_wall_time() && metric.is_wall_time();
        self.unfit.iter().any(affects)
    }
}

/// An A/B test tells only four differences apart: worse, better, not worse, and inconclusive.
pub(super) fn plain(difference: Difference) -> Difference {
    match Passage::of(difference) {
        Passage::Failed => Difference::Worse,
        Passage::CannotTell => Difference::INCONCLUSIVE,
        Passage::Passed if difference == Difference::Better => difference,
        Passage::Passed => Difference::Same,
    }
}
