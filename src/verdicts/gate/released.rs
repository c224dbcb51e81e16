//! Released methods and types that only outside programs use. Rust requires them in the crate of
//! their type; all other released items are in `src/released/`.

use super::ab::{AbMetric, Finding, Judgement, Rules, Sample, Samples, judge};
use super::ab_decision::{Compared, Decision, Figures, Metric, Pair, Verdict};
use super::comparable::Aspect;
use crate::AbMetricExt as _;
use crate::JudgementExt as _;
use crate::SampleExt as _;
use cachebench_workload::AmountExt as _;

impl Metric {
    /// Returns the name of the metric for reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        AbMetric::from(self).title()
    }

    /// Returns the default tolerance of the metric: relative changes up to this value are accepted.
    #[must_use]
    pub fn floor(self) -> f64 {
        AbMetric::from(self).default_tolerance().share_of(1.0)
    }

    /// Returns the metric of server `one` divided by that of server `other`. Returns `None` if either is missing or 0.
    #[must_use]
    pub fn ratio(self, one: &Figures, other: &Figures) -> Option<f64> {
        Sample::from(*one).ratio(self.into(), &Sample::from(*other))
    }
}

impl Decision {
    /// Returns the verdict over all metrics: worse if any metric is worse, else inconclusive if any is, else better if
    /// any is. Metrics for which the machine is too noisy are inconclusive.
    #[must_use]
    pub fn overall(&self) -> Verdict {
        Judgement::from(self).overall()
    }

    /// Returns the verdict on one metric. It is inconclusive if the machine is too noisy for this metric.
    #[must_use]
    pub fn of(&self, compared: &Compared) -> Verdict {
        Judgement::from(self).of(&compared.into())
    }

    /// Whether the machine is too noisy for `metric`. If the two instances of the baseline differ in one time metric,
    /// all time metrics are unreliable.
    #[must_use]
    pub fn is_too_noisy_for(&self, metric: Metric) -> bool {
        Judgement::from(self).is_too_noisy_for(metric.into())
    }

    /// Whether more measurements could lead to a verdict: no metric is worse, and at least one is inconclusive.
    #[must_use]
    pub fn wants_more(&self) -> bool {
        self.overall() == Verdict::CannotTell
    }
}

/// Decides an A/B test from the measured `pairs`, with the default tolerances. A metric that a server does not report is left out.
/// The pairs have no histograms, so a percentile is the mean of theirs.
#[must_use]
pub fn decide(pairs: &[Pair]) -> Decision {
    let pairs: Vec<Samples> = pairs.iter().map(Samples::from).collect();
    Decision::from(&judge(&pairs, &Rules::default()))
}

impl Compared {
    /// Whether the confidence interval is narrower than the tolerance. Only then can equal servers be shown to be
    /// equal.
    #[must_use]
    pub fn is_narrow(&self) -> bool {
        Finding::from(self).is_narrow()
    }
}

#[doc(hidden)]
impl Decision {
    pub fn is_unfit_for(&self, metric: Metric) -> bool {
        self.is_too_noisy_for(metric)
    }
}

#[doc(hidden)]
impl Aspect {
    pub fn forbids(self) -> bool {
        self.makes_incomparable()
    }
}
