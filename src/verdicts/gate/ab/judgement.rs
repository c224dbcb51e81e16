//! Turns the estimates of an A/B test into verdicts.

use schemars::JsonSchema;
use serde::ser::SerializeStruct;
use serde::{Serialize, Serializer};

use super::commands::{self, CommandFinding};
use super::estimate::{Estimate, PAIRS_MIN, estimate};
use super::metric::{AbMetric, Amount, Rules};
use super::sample::{Sample, Samples};
use super::stalls;
use crate::difference::{self, Difference, Evidence, Probabilities};
use crate::gate::ab::{ALPHA, Fitness, Verdict};
use crate::verdict::Passage;
use cachebench_model::plan::Better;

/// The change of a metric from the baseline to another server. Changes are relative: 0.05 means 5 % more.
#[derive(Debug, Clone, PartialEq, JsonSchema)]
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
    #[schemars(with = "ToleranceFields")]
    pub tolerance: Amount,
    /// The verdict on the change, whether or not the machine is too noisy for it.
    pub verdict: Verdict,
    /// The smallest relative regression that could have been detected.
    pub smallest_shown: f64,
}

/// How much worse a metric may be. A tolerance of memory always has `relative`.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
enum ToleranceFields {
    One(Amount),
    Both {
        /// In bytes.
        absolute: f64,
        /// The same as a share of the baseline's value; null if that is unknown.
        relative: Option<f64>,
    },
}

impl Serialize for Finding {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[rustfmt::skip]
        let Self { metric, values, change, interval, level, tolerance, verdict, smallest_shown } = self;
        // The default for memory is absolute only on small servers, which a script cannot foresee.
        let tolerance = match (metric, *tolerance) {
            (AbMetric::Memory | AbMetric::ResidentMemory, Amount::Absolute(absolute)) => {
                ToleranceFields::Both {
                    absolute,
                    relative: values.map(|[baseline, _]| tolerance.share_of(baseline)),
                }
            }
            (_, amount) => ToleranceFields::One(amount),
        };
        let mut fields = serializer.serialize_struct("Finding", 8)?;
        fields.serialize_field("metric", metric)?;
        fields.serialize_field("values", values)?;
        fields.serialize_field("change", change)?;
        fields.serialize_field("interval", interval)?;
        fields.serialize_field("level", level)?;
        fields.serialize_field("tolerance", &tolerance)?;
        fields.serialize_field("verdict", verdict)?;
        fields.serialize_field("smallest_shown", smallest_shown)?;
        fields.end()
    }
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
    pub(crate) commands: Vec<CommandFinding>,
    /// The inconclusive metrics that a busy machine excuses; absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) not_judged: Vec<AbMetric>,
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
        |finding: &Finding| finding.verdict == Verdict::Worse || pairs.len() >= PAIRS_MIN;
    candidate
        .extend(hit_ratio.filter(|finding| rules.judges(finding.metric) && is_usable(finding)));
    candidate.sort_by_key(|one| AbMetric::ALL.iter().position(|of| *of == one.metric));
    let again = compare(pairs, rules, |pair| pair.again.as_ref());
    let differs = |one: &&Finding| matches!(one.verdict, Verdict::Worse | Verdict::Better);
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
    if strict.verdict != Verdict::CannotTell {
        return Some(strict);
    }
    // Any metric can fail a gate, but only all together let it pass. So passing needs no correction for their number, and only one end
    // of the interval: it is an intersection-union test.
    let one_sided = at(1.0 - 2.0 * ALPHA)?;
    Some(match one_sided.verdict {
        Verdict::Same | Verdict::Better => Finding {
            verdict: Verdict::Same,
            smallest_shown: strict.smallest_shown,
            ..one_sided
        },
        Verdict::Worse | Verdict::CannotTell => strict,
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
    let verdict = Verdict::of(difference::of(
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
        tolerance,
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
    let verdict = Verdict::of(difference::of(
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
        tolerance,
        verdict,
        smallest_shown: stalls::shortest_sure_s(bar_s(baseline_s)) * (stalls::SURE / sure).sqrt()
            / baseline_s
            - 1.0,
    })
}

impl Finding {
    /// Whether the confidence interval is narrower than the tolerance. Only then can equal servers be shown to be equal.
    pub(crate) fn is_narrow(&self) -> bool {
        let is_narrow =
            |[low, high]: [f64; 2]| high.ln_1p() - low.ln_1p() <= 2.0 * self.floor().ln_1p();
        self.interval.is_none_or(is_narrow)
    }
}

impl Finding {
    /// The tolerance as a share of the baseline's value.
    pub fn floor(&self) -> f64 {
        let [baseline, _] = self.values.unwrap_or([1.0; 2]);
        self.tolerance.share_of(baseline)
    }
}

impl Judgement {
    /// Returns the verdict over all metrics: worse if any metric is worse, else inconclusive if any is, else better if
    /// any is. Metrics for which the machine is too noisy are inconclusive.
    #[must_use]
    pub fn overall(&self) -> Verdict {
        let has = |wanted| self.has(wanted);
        if has(Verdict::Worse) {
            Verdict::Worse
        } else if self.wants_more() || !self.missing.is_empty() {
            Verdict::CannotTell
        } else if has(Verdict::Better) {
            Verdict::Better
        } else {
            Verdict::Same
        }
    }

    /// Returns the verdict on one metric. It is inconclusive if the machine is too noisy for this metric.
    #[must_use]
    pub fn of(&self, finding: &Finding) -> Verdict {
        match self.is_too_noisy_for(finding.metric) {
            true => Verdict::CannotTell,
            false => finding.verdict,
        }
    }

    /// Whether more measurements could lead to a verdict: no metric is worse, and at least one is inconclusive.
    #[must_use]
    pub fn wants_more(&self) -> bool {
        let is_too_early = self.candidate.is_empty() && self.missing.is_empty();
        !self.has(Verdict::Worse) && (self.has(Verdict::CannotTell) || is_too_early)
    }

    /// A command can only fail a test: a rare one has too few requests to show that it is not worse.
    fn has(&self, wanted: Verdict) -> bool {
        let mut judged = self
            .candidate
            .iter()
            .filter(|finding| !self.not_judged.contains(&finding.metric));
        let mut of_commands = self.commands.iter().flat_map(CommandFinding::findings);
        judged.any(|finding| self.of(finding) == wanted)
            || wanted == Verdict::Worse && of_commands.any(|finding| finding.verdict == wanted)
    }
}

impl Judgement {
    pub fn commands(&self) -> &[CommandFinding] {
        &self.commands
    }

    pub fn not_judged(&self) -> &[AbMetric] {
        &self.not_judged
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
                .filter(|finding| self.of(finding) == Verdict::CannotTell);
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

impl Verdict {
    /// Results have only these four verdicts on a metric of an A/B test.
    pub(super) fn of(difference: Difference) -> Self {
        match Passage::of(difference) {
            Passage::Failed => Self::Worse,
            Passage::CannotTell => Self::CannotTell,
            Passage::Passed if difference == Difference::Better => Self::Better,
            Passage::Passed => Self::Same,
        }
    }
}
