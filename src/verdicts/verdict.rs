//! Turns differences into the verdict of a check, of a gate, and of several tests. The exit code follows from the [`Ending`].

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::difference::{Difference, Doubt};
use crate::gate::expectations;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_model::recording::warning::Kind;

/// The verdict of a gate or of one check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Passage {
    /// Every check passed.
    Passed,
    /// At least one check failed.
    Failed,
    /// No check failed, but at least one is inconclusive.
    CannotTell,
}

impl Passage {
    /// What was not compared did not pass.
    pub fn of(difference: Difference) -> Self {
        match difference {
            Difference::Worse | Difference::Different | Difference::Missing => Self::Failed,
            Difference::Better
            | Difference::Same
            | Difference::Within(_)
            | Difference::Unclear(Doubt::Luck) => Self::Passed,
            Difference::Unclear(_) | Difference::NotCompared(_) => Self::CannotTell,
        }
    }

    pub fn passed_if(is_met: bool) -> Self {
        if is_met { Self::Passed } else { Self::Failed }
    }

    pub(crate) fn failed_unless(is_excused: bool) -> Self {
        if is_excused {
            Self::CannotTell
        } else {
            Self::Failed
        }
    }

    /// A failure has the lowest number.
    pub fn urgency(self) -> u8 {
        match self {
            Self::Failed => 0,
            Self::CannotTell => 1,
            Self::Passed => 2,
        }
    }

    pub fn worst(passages: impl Iterator<Item = Self>) -> Self {
        passages
            .min_by_key(|passage| passage.urgency())
            .unwrap_or(Self::Passed)
    }
}

/// The verdict on all checks of a gate.
#[derive(Debug, Clone)]
pub struct GateVerdict {
    pub outcome: Outcome,
    pub passage: Passage,
    pub ending: Ending,
    /// Whether only the measurements of an A/B test have decided it, so that another measurement could give another verdict.
    pub rests_on_ab_test: bool,
}

impl GateVerdict {
    /// An incomplete gate never passes.
    pub(crate) fn of(
        checks: impl Iterator<Item = Passage>,
        outcome: Outcome,
        has_crossed_limit: bool,
    ) -> Self {
        let incomplete = (outcome != Outcome::Complete).then_some(Passage::CannotTell);
        let passage = Passage::worst(checks.chain(incomplete));
        Self {
            ending: Ending::of(passage, &outcome, has_crossed_limit),
            outcome,
            passage,
            rests_on_ab_test: false,
        }
    }
}

/// How a test has ended, the most urgent first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Ending {
    /// A check or an expectation has failed.
    Failed,
    /// The file is invalid, or the test could not finish.
    Error,
    /// The user has stopped the command before the test had its result.
    NotRun,
    /// No check has failed, but at least one is inconclusive.
    CannotTell,
    /// All checks have passed.
    Passed,
    /// The test needs what cachebench does not have.
    Skipped,
}

impl Ending {
    /// A run that a `stop_if` condition has ended has a verdict, unlike other incomplete runs.
    fn of(passage: Passage, outcome: &Outcome, has_crossed_limit: bool) -> Self {
        match (outcome, passage) {
            (Outcome::Interrupted, _) => Self::NotRun,
            (Outcome::Failed(_), _) if has_crossed_limit => Self::Failed,
            (Outcome::Failed(_), _) => Self::Error,
            (Outcome::Complete, Passage::Failed) => Self::Failed,
            (Outcome::Complete, Passage::CannotTell) => Self::CannotTell,
            (Outcome::Complete, Passage::Passed) => Self::Passed,
        }
    }

    /// How a run without a gate has ended. Only its expectations are checked.
    pub fn of_run(recording: &Recording) -> Self {
        let passages = recording
            .expectations
            .iter()
            .map(|verdict| expectations::passage(recording, verdict));
        Self::of(
            Passage::worst(passages),
            &recording.outcome,
            recording.has_warning(Kind::LimitCrossed),
        )
    }

    /// How several tests together have ended. A shard without any has nothing to object to.
    pub fn of_all(endings: &[Self], is_shard: bool) -> Self {
        match endings.iter().min() {
            _ if endings.contains(&Self::NotRun) => Self::NotRun,
            Some(Self::Skipped) | None if is_shard => Self::Passed,
            worst => worst.copied().unwrap_or(Self::Skipped),
        }
    }

    pub fn word(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::Error => "error",
            Self::NotRun => "unfinished",
            Self::CannotTell => "inconclusive",
            Self::Passed => "passed",
            Self::Skipped => "skipped",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gate_ends_like_its_worst_check_unless_it_is_incomplete() {
        use Passage::{CannotTell, Failed, Passed};
        let broken = Outcome::Failed("disk full".to_owned());
        for (checks, outcome, has_crossed_limit, expected) in [
            (
                [Passed, Passed],
                Outcome::Complete,
                false,
                (Passed, Ending::Passed),
            ),
            (
                [Passed, CannotTell],
                Outcome::Complete,
                false,
                (CannotTell, Ending::CannotTell),
            ),
            (
                [Failed, CannotTell],
                Outcome::Complete,
                false,
                (Failed, Ending::Failed),
            ),
            (
                [Passed, Passed],
                Outcome::Interrupted,
                false,
                (CannotTell, Ending::NotRun),
            ),
            (
                [Failed, Passed],
                broken.clone(),
                false,
                (Failed, Ending::Error),
            ),
            ([Failed, Passed], broken, true, (Failed, Ending::Failed)),
        ] {
            let verdict = GateVerdict::of(checks.into_iter(), outcome, has_crossed_limit);
            assert_eq!((verdict.passage, verdict.ending), expected, "{verdict:?}");
        }
    }
}
