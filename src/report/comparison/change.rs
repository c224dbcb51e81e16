//! The change of a metric in the form that scripts know.

use schemars::JsonSchema;
use serde::Serialize;

use crate::difference::word;
use cachebench_model::stats::{Summary, welch};
use cachebench_verdicts::difference::runs::Measured;
use cachebench_verdicts::difference::{Difference, Margin};

/// Confidence level of the intervals that the tables show.
const LEVEL: f64 = 0.95;

/// The change of a metric from the first recording to another one, in the metric's unit.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
pub struct Change {
    /// The metric's value in the other recording minus its value in the first recording; absent if one of them has none, because a
    /// recovery did not happen or a delivery was lost.
    pub difference: Option<f64>,
    /// The 95% confidence interval of the difference; absent if one of the two recordings has a single repetition.
    pub interval: Option<(f64, f64)>,
    /// `better` or `worse` than in the first recording, `different` if that depends on the question, `same` if there is no difference
    /// beyond that between repetitions, or `unclear` if the runs cannot tell.
    #[schemars(extend("enum" = ["better", "worse", "different", "same", "unclear"]))]
    pub verdict: &'static str,
    #[serde(skip)]
    pub(super) decided: Difference,
    /// Whether it was measured only once, and does not repeat exactly.
    #[serde(skip)]
    pub(super) is_single: bool,
}

impl Change {
    /// A summary has an infinite mean if a recovery did not happen or a delivery was lost.
    pub(super) fn of([first, other]: [Summary; 2], measured: &Measured<'_>) -> Self {
        let decided = measured.compare(None).difference;
        let difference = Some(other.mean - first.mean).filter(|change| change.is_finite());
        let interval = difference.and_then(|_| welch::difference_interval(&first, &other, LEVEL));
        let is_equal = decided.omission().is_some() && difference == Some(0.0);
        Self {
            difference,
            interval,
            verdict: word(if is_equal { Difference::Same } else { decided }),
            decided,
            is_single: interval.is_none() && !measured.is_exact(),
        }
    }

    /// Whether the metric differs by more than chance.
    pub(super) fn is_clear(&self) -> bool {
        self.decided.is_clear() || self.decided == Difference::Within(Margin::Trade)
    }
}
