//! A metric of a plan, whether or not the public [`Metric`] has a variant for it.

use super::{Definition, Metric, PhaseMeasure, RunMeasure};

/// Any row of the catalogue, with the part of a plan that it describes.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum AnyMetric {
    /// The number is an index into the plan's phases.
    Phase(usize, Part, PhaseMeasure),
    Run(RunMeasure),
}

/// The requests of a phase that a metric describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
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

    /// The same metric in the public enum, if that has it.
    pub fn public(self) -> Option<Metric> {
        Some(match self {
            Self::Phase(phase, Part::Whole, measure) => Metric::Phase(phase, measure.public()?),
            Self::Phase(phase, Part::Operation(index), measure) => {
                Metric::Operation(phase, index, measure.public()?)
            }
            Self::Phase(phase, Part::Space(index), measure) => {
                Metric::Space(phase, index, measure.public()?)
            }
            Self::Run(RunMeasure::GroupSurvival(group)) => Metric::GroupSurvival(group),
            Self::Run(RunMeasure::Fidelity) => Metric::Fidelity,
            Self::Run(RunMeasure::LostWrites) => Metric::LostWrites,
            Self::Run(RunMeasure::EvictedKeys) => Metric::EvictedKeys,
            Self::Run(RunMeasure::UsedMemory) => Metric::UsedMemory,
            Self::Run(_) => return None,
        })
    }
}

impl From<Metric> for AnyMetric {
    fn from(metric: Metric) -> Self {
        match metric {
            Metric::Phase(phase, measure) => Self::Phase(phase, Part::Whole, measure.into()),
            Metric::Operation(phase, index, measure) => {
                Self::Phase(phase, Part::Operation(index), measure.into())
            }
            Metric::Space(phase, index, measure) => {
                Self::Phase(phase, Part::Space(index), measure.into())
            }
            Metric::GroupSurvival(group) => Self::Run(RunMeasure::GroupSurvival(group)),
            Metric::Fidelity => Self::Run(RunMeasure::Fidelity),
            Metric::LostWrites => Self::Run(RunMeasure::LostWrites),
            Metric::EvictedKeys => Self::Run(RunMeasure::EvictedKeys),
            Metric::UsedMemory => Self::Run(RunMeasure::UsedMemory),
        }
    }
}
