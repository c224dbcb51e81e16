//! What went wrong in a run or a simulation. The warnings, the answer and the gate all read this one list.
//!
//! [`diagnose`] finds the problems that follow from the numbers of a recording. The runner stores a warning for each that only it can
//! see. A metric that a problem spoils is unknown: it meets no expectation, and wins no ranking.

pub mod failures;
mod unchecked;
pub mod warmth;
mod warned;

use std::fmt;

use cachebench_model::plan::Plan;
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::recording::steady_state::SteadyState;
use cachebench_model::recording::warning::Warning;
use failures::Failures;
pub use unchecked::Unchecked;
pub use warned::Harm;

#[derive(Debug, Clone)]
pub enum Problem<'a> {
    /// The run has warned that it harmed others, or that it did not do what the workload says. `check` names that for a gate.
    Warned {
        warning: &'a Warning,
        check: String,
        harm: Harm,
    },
    FailedEvent {
        what: &'a str,
        why: &'a str,
    },
    Failures(Failures),
    /// The cache of the variant with this index had not reached its steady state.
    NotWarm {
        variant: usize,
        state: &'a SteadyState,
    },
    Unchecked(Unchecked),
}

/// Returns all problems of `recording`, the worst first.
pub fn diagnose(recording: &Recording) -> Vec<Problem<'_>> {
    let mut problems: Vec<_> = warned::all(recording).collect();
    for event in recording
        .repetitions()
        .flat_map(|repetition| &repetition.events)
    {
        problems.extend(event.failure.as_ref().map(|why| Problem::FailedEvent {
            what: &event.what,
            why,
        }));
    }
    problems.extend(failures::all(recording).into_iter().map(Problem::Failures));
    problems.extend(
        recording
            .variants
            .iter()
            .enumerate()
            .filter_map(warmth::problem),
    );
    problems.extend(unchecked::all(recording).map(Problem::Unchecked));
    problems.sort_by_key(Problem::rank);
    problems
}

/// Returns a problem that makes `metric` of `variant` unknown, whatever its value is.
pub fn spoiler<'a>(
    recording: &'a Recording,
    variant: &VariantRecord,
    metric: Selector<'_>,
) -> Option<Problem<'a>> {
    warned::all(recording).find(|problem| {
        matches!(problem, Problem::Warned { warning, harm: Harm::SpoilsMetrics, .. }
            if warning.is_about(&variant.label, metric.phase(), metric.definition().kind))
    })
}

impl Problem<'_> {
    /// The worst problem has the lowest rank.
    fn rank(&self) -> u8 {
        match self {
            Self::Warned {
                harm: Harm::ToOthers,
                ..
            } => 0,
            Self::Warned {
                harm: Harm::SpoilsMetrics,
                ..
            }
            | Self::FailedEvent { .. } => 1,
            Self::Failures(_) => 2,
            Self::NotWarm { .. } => 3,
            Self::Unchecked(_) => 4,
            Self::Warned { .. } => 5,
        }
    }

    /// The name of the check with which a gate reports the problem, unless it concerns no gate.
    pub fn check(&self, plan: &Plan) -> Option<String> {
        match self {
            Self::Warned { check, .. } => (!check.is_empty()).then(|| check.clone()),
            Self::FailedEvent { what, .. } => Some(format!("event: {what}")),
            Self::Failures(failures) => Some(Selector::of(plan, failures.metric)?.name(plan)),
            Self::NotWarm { .. } => None,
            Self::Unchecked(unchecked) => Some(Selector::of(plan, unchecked.metric)?.name(plan)),
        }
    }
}

/// A sentence that begins with a small letter, and has no period.
impl fmt::Display for Problem<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Warned { warning, .. } => f.write_str(warning.told().trim_end_matches('.')),
            Self::FailedEvent { what, why } => write!(
                f,
                "the event \u{201c}{what}\u{201d} failed: {}",
                why.trim_end_matches('.')
            ),
            Self::Failures(failures) => failures.fmt(f),
            Self::NotWarm { state, .. } => f.write_str(&warmth::told(state)),
            Self::Unchecked(unchecked) => f.write_str(&unchecked.reason),
        }
    }
}
