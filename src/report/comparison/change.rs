//! The change of a metric in the form that scripts know.

use schemars::JsonSchema;
use serde::Serialize;

use cachebench_model::stats::{Summary, welch};
use cachebench_verdicts::difference::{Difference, Margin};

/// Confidence level of the intervals that the tables show.
const LEVEL: f64 = 0.95;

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
    /// The runs cannot tell whether the metric has changed.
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
    /// A summary has an infinite mean if a recovery did not happen or a delivery was lost.
    pub(super) fn of([first, other]: [Summary; 2], difference: Difference) -> Self {
        let change = Some(other.mean - first.mean).filter(|change| change.is_finite());
        Self {
            difference: change,
            interval: change.and_then(|_| welch::difference_interval(&first, &other, LEVEL)),
            verdict: match difference {
                Difference::Better => Verdict::Better,
                Difference::Worse | Difference::Missing => Verdict::Worse,
                Difference::Different | Difference::Within(Margin::Trade) => Verdict::Different,
                Difference::Same | Difference::Within(_) => Verdict::Same,
                Difference::NotCompared(_) if change == Some(0.0) => Verdict::Same,
                Difference::Unclear(_) | Difference::NotCompared(_) => Verdict::Unclear,
            },
        }
    }

    /// Whether the metric differs by more than chance.
    #[must_use]
    pub(crate) fn is_clear(&self) -> bool {
        !matches!(self.verdict, Verdict::Same | Verdict::Unclear)
    }
}
