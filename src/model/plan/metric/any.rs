//! A metric of a plan.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Definition, PhaseMeasure, RunMeasure};

/// Any row of the catalogue, with the part of a plan that it describes.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AnyMetric {
    /// The number is an index into the plan's phases.
    Phase(usize, Part, PhaseMeasure),
    /// A metric of the whole repetition.
    Run(RunMeasure),
}

/// The requests of a phase that a metric describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// All requests of the phase.
    Whole,
    /// The number is an index into the phase's operations.
    Operation(usize),
    /// The number is an index into the plan's key spaces.
    Space(usize),
}

impl AnyMetric {
    /// Whether it counts what must not happen in any phase. A condition that names no phase applies to a warm-up only for these.
    pub fn is_failure(self) -> bool {
        use PhaseMeasure::{
            CacheErrors, ErrorRate, Errors, Lost, OutOfOrder, PeakErrors, Unanswered,
        };
        let Self::Phase(_, _, measure) = self else {
            return false;
        };
        matches!(
            measure,
            Errors | ErrorRate | PeakErrors | Unanswered | CacheErrors | Lost | OutOfOrder
        ) || matches!(
            measure.topic(),
            super::Topic::Values | super::Topic::Duplicates | super::Topic::Checks
        )
    }

    pub fn definition(self) -> Definition {
        match self {
            Self::Phase(_, _, measure) => measure.definition(),
            Self::Run(measure) => measure.definition(),
        }
    }

    /// The index of the phase that the metric describes; `None` for a metric of the whole repetition.
    pub fn phase(self) -> Option<usize> {
        match self {
            Self::Phase(phase, ..) => Some(phase),
            Self::Run(_) => None,
        }
    }
}
