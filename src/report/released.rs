//! Released methods and types that only outside programs use. Rust requires them in the crate of
//! their type; all other released items are in `src/released/`.

use std::path::PathBuf;

use super::Figures;
use super::comparison::ComparisonFigures;
use super::gate::GateFigures;
use super::simulation::Simulation;
use super::trend::{Question, TrendFigures};
use crate::ComparisonFiguresExt as _;
use crate::FiguresExt as _;
use crate::SimulationExt as _;
use cachebench_model::recording::records::Outcome;
use cachebench_plot::PlotError;
use cachebench_stored::convert::named;
use cachebench_stored::records::Recording;
use cachebench_verdicts::gate::Contested;
use cachebench_verdicts::gate::exact::ExactGate;

impl ComparisonFigures {
    #[must_use]
    pub fn of(recordings: &[(String, Recording)]) -> Self {
        Self::new(&named(recordings))
    }
}

impl Figures {
    /// Computes all numbers that a report about `recording` shows.
    #[must_use]
    pub fn of(recording: &Recording) -> Self {
        Self::new(&recording.into())
    }
}

impl GateFigures {
    #[must_use]
    pub fn of(parts: &Parts<'_>) -> Self {
        parts.with_own(Self::new)
    }
}

/// The results of all steps of a gate, from which [`GateFigures`] are computed.
#[derive(Debug, Clone, Copy, Default)]
pub struct Parts<'a> {
    /// The recording of the checked run, if there is one.
    pub recording: Option<&'a Recording>,
    /// The recording of the baseline, if there is one.
    pub baseline: Option<&'a Recording>,
    /// The comparison of deterministic metrics, such as the hit ratio, with the baseline.
    pub exact: &'a [ExactGate],
    /// Whether the user gave a tolerance for this comparison.
    pub has_tolerance: bool,
    /// The result of the A/B test, if there was one.
    pub contest: Option<&'a Contested>,
    /// Why the A/B test ended early or did not run.
    pub stopped: Option<&'a Outcome>,
}

impl Parts<'_> {
    fn with_own<T>(&self, then: impl FnOnce(&crate::gate::Parts<'_>) -> T) -> T {
        let Self {
            recording,
            baseline,
            exact,
            has_tolerance,
            contest,
            stopped,
        } = *self;
        let (recording, baseline) = (recording.map(Into::into), baseline.map(Into::into));
        then(&crate::gate::Parts {
            recording: recording.as_ref(),
            baseline: baseline.as_ref(),
            exact,
            has_tolerance,
            contest,
            stopped,
        })
    }
}

impl Simulation {
    #[must_use]
    pub fn of(recording: &Recording, files: &[PathBuf]) -> Self {
        Self::new(&recording.into(), files)
    }
}

impl TrendFigures {
    #[must_use]
    pub fn of(recordings: &[(String, Recording)], question: &Question<'_>) -> Option<Self> {
        Self::new(&named(recordings), question)
    }

    pub fn svg(&self) -> Result<Option<String>, PlotError> {
        Ok(self.plot()?.map(|svg| svg.document))
    }
}
