//! Decides whether a metric is better or worse in another recording.

use schemars::JsonSchema;
use serde::Serialize;

use cachebench_model::plan::Better;
use cachebench_model::stats::{Summary, welch};

/// Confidence level of the intervals around the differences.
const LEVEL: f64 = 0.95;

/// Relative change that reports round to 0%. Between two single repetitions, a smaller change is none.
const ROUNDED: f64 = 0.0005;

/// The largest change, relative to the first mean, that a confidence interval around zero may contain for the verdict "no change".
/// A wider interval says that there are too few repetitions, not that nothing has changed.
const NEGLIGIBLE: f64 = 0.1;

/// What a recording says about a metric.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Measured {
    /// The value over all repetitions, as the mean of the summary, and its spread.
    Values(Summary),
    /// The metric is the time of a recovery that did not happen, or of a delivery that was lost, in at least one repetition.
    Never,
}

impl Measured {
    pub(super) fn mean(&self) -> Option<f64> {
        match self {
            Self::Values(summary) => Some(summary.mean),
            Self::Never => None,
        }
    }
}

/// Whether a metric is better or worse than in the first recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// The metric is better.
    Better,
    /// The metric is worse.
    Worse,
    /// The metric differs, but neither value is better, because that depends on the question.
    Different,
    /// There is no difference, or none that is larger than the differences between repetitions.
    Same,
    /// The repetitions differ so much that the metric may be the same or have changed by more than 10%.
    Unclear,
}

impl Verdict {
    /// Returns the text for reports, such as `no change`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Better => "better",
            Self::Worse => "worse",
            Self::Different => "different",
            Self::Same => "no change",
            Self::Unclear => "unclear",
        }
    }
}

/// The change of a metric from the first recording to another one, in the metric's unit.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
pub struct Change {
    /// The metric's value in the other recording minus its value in the first recording; absent if one of them has none, because a
    /// recovery did not happen or a delivery was lost.
    pub difference: Option<f64>,
    /// The 95% confidence interval of the difference; absent if one of the two recordings has a single repetition.
    pub interval: Option<(f64, f64)>,
    /// Whether the metric is better or worse than in the first recording.
    pub verdict: Verdict,
}

impl Change {
    /// Compares a metric of the `first` recording with that of the `other` one.
    pub(super) fn between(first: &Measured, other: &Measured, better: Better) -> Self {
        let without_mean = |verdict| Self {
            difference: None,
            interval: None,
            verdict,
        };
        let (first, other) = match (first, other) {
            (Measured::Values(first), Measured::Values(other)) => (first, other),
            (Measured::Never, Measured::Never) => return without_mean(Verdict::Same),
            (Measured::Never, _) => return without_mean(Verdict::Better),
            (_, Measured::Never) => return without_mean(Verdict::Worse),
        };
        let difference = other.mean - first.mean;
        let interval = welch::difference_interval(first, other, LEVEL);
        let differs = match interval {
            Some((low, high)) => low > 0.0 || high < 0.0,
            None => difference.abs() > ROUNDED * first.mean.abs(),
        };
        let negligible = NEGLIGIBLE * first.mean.abs();
        let is_wide = interval.is_some_and(|(low, high)| low < -negligible || high > negligible);
        Self {
            difference: Some(difference),
            interval,
            verdict: match better {
                _ if !differs && is_wide => Verdict::Unclear,
                _ if !differs => Verdict::Same,
                Better::Neither => Verdict::Different,
                better if better.worse_by(first.mean, other.mean) > 0.0 => Verdict::Worse,
                _ => Verdict::Better,
            },
        }
    }

    /// Whether the confidence interval of the difference excludes zero. Without an interval, whether reports show a difference.
    #[must_use]
    pub fn is_clear(&self) -> bool {
        !matches!(self.verdict, Verdict::Same | Verdict::Unclear)
    }

    /// Whether there is a difference, but too few repetitions to tell it from chance.
    pub(super) fn may_be_chance(&self) -> bool {
        self.is_clear() && self.interval.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(values: &[f64]) -> Measured {
        Measured::Values(Summary::of(values).unwrap())
    }

    #[test]
    fn the_verdict_depends_on_the_metric_and_on_the_repetitions() {
        use Verdict::{Better as Improved, Different, Same, Unclear, Worse};
        let judge = |first: &[f64], other: &[f64], better| {
            let change = Change::between(&of(first), &of(other), better);
            (change.verdict, change.may_be_chance())
        };
        let (low, high) = ([3.9, 4.0, 4.1], [5.9, 6.0, 6.1]);
        assert_eq!(judge(&low, &high, Better::Lower), (Worse, false));
        assert_eq!(judge(&high, &low, Better::Lower), (Improved, false));
        assert_eq!(judge(&low, &high, Better::Higher), (Improved, false));
        assert_eq!(judge(&low, &high, Better::Neither), (Different, false));
        assert_eq!(
            judge(&[3.0, 4.0, 5.0], &[3.5, 4.5, 5.0], Better::Lower),
            (Unclear, false)
        );
        assert_eq!(
            judge(&[3.99, 4.0, 4.01], &[3.98, 4.0, 4.03], Better::Lower),
            (Same, false)
        );
        assert_eq!(
            judge(&[0.0, 0.0], &[0.0, 3.0], Better::Lower),
            (Unclear, false)
        );
        assert_eq!(
            judge(&[0.0, 0.0], &[0.0, 0.0], Better::Lower),
            (Same, false)
        );
        assert_eq!(judge(&[4.0], &[6.0], Better::Lower), (Worse, true));
        assert_eq!(judge(&[0.0], &[1.0], Better::Lower), (Worse, true));
        assert_eq!(judge(&[4.0], &[4.001], Better::Lower), (Same, false));
    }

    #[test]
    fn no_recovery_is_worse_than_any() {
        let judge = |first, other| Change::between(first, other, Better::Lower).verdict;
        let (never, late) = (Measured::Never, of(&[3600.0]));
        assert_eq!(judge(&late, &never), Verdict::Worse);
        assert_eq!(judge(&never, &late), Verdict::Better);
        assert_eq!(judge(&never, &never), Verdict::Same);
    }
}
