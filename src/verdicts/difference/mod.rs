//! Decides whether a metric differs between two sides. Gates, comparisons, trends and the ranking of variants all ask [`of`].
//!
//! Each of them supplies its kind of [`Evidence`]. [`runs`] derives that from the results of two runs, `gate::ab` from interleaved
//! measurements, and `gate::traces` from the traffic of an application.

mod calibration;
pub mod chance;
pub mod runs;
mod trades;

use schemars::JsonSchema;
use serde::Serialize;

use cachebench_model::plan::Better;

/// Differences up to this value are ignored, because sums have rounding errors.
pub(crate) const ROUNDING: f64 = 1e-9;

/// How a metric of the candidate relates to that of the baseline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", tag = "kind", content = "reason")]
#[schemars(rename = "MetricDifference")]
pub enum Difference {
    /// It is better by more than the tolerance and than chance.
    Better,
    /// It is worse by more than the tolerance and than chance.
    Worse,
    /// It differs by that much, and neither direction is better.
    Different,
    /// The candidate lacks a value that it must have.
    Missing,
    /// It has the same value.
    Same,
    /// It differs by too little to count.
    Within(Margin),
    /// It may or may not differ by more than the tolerance.
    Unclear(Doubt),
    /// Its values say nothing about the servers.
    NotCompared(Omission),
}

/// Why a change does not count.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Margin {
    /// It is within the tolerance.
    Tolerance,
    /// It is smaller than the variation between seeds or repetitions.
    Variation,
    /// It was traded for another metric, as when a full cache keeps some keys in the place of others.
    Trade,
    /// It follows from the change of another metric, which is judged instead.
    SideEffect,
}

/// What else than the candidate can have caused a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "DifferenceDoubt")]
pub enum Doubt {
    /// Chance, and the candidate may be worse.
    Chance,
    /// Chance or failures, but the candidate's value is the better one.
    Luck,
    /// A run had to wait for a CPU core.
    BusyMachine,
    /// The slower run has a warning about this metric.
    Warning,
    /// The side with the better value had failed requests, which are fast and are no misses.
    FailedRequests,
    /// An earlier release of cachebench recorded the baseline, and it gives other results for the same workload.
    OtherRelease,
    /// The machine of the load generator has limited the search for the highest rate.
    LimitedSearch,
}

/// Why a metric was not compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Omission {
    /// It differs between runs with the same seed, and has no tolerance.
    Varies,
    /// The candidate has no value for it, and the workload does not demand one.
    NotMeasured,
    /// It is a time that never ended in the baseline, so the candidate cannot be worse.
    NeverReached,
    /// It is a size in bytes, and only one of the two runs is a simulation.
    OtherMemory,
    /// It follows from a setting or a trace that has changed.
    FollowsChange,
    /// It is a speed, and the runs were on different machines.
    OtherMachine,
    /// It is a speed, and only one run used a Unix socket or shared a core with its server.
    OtherPath,
    /// It is the speed of whole batches, and not that of single commands.
    Batched,
    /// It is a speed on the virtual clock, which is meant for exact results.
    VirtualClock,
    /// It is the speed of a phase that was too short to be timed.
    ShortPhase,
    /// A tolerance for a related metric, or an objective, judges it instead.
    JudgedOtherwise,
    /// It is compared only if a tolerance or the workload's `answer` names it.
    OnRequest,
    /// It belongs to a warm-up.
    WarmUp,
    /// It depends on the speed of the machine.
    Speed,
}

/// What is known about the error of two values. Intervals are those of the candidate's value minus the baseline's.
#[derive(Debug, Clone, Copy)]
pub enum Evidence {
    /// Whole runs, one after the other. They are too few to prove equality, so their values decide whether a tolerance is kept.
    Runs {
        /// The standard deviation between seeds or repetitions.
        variation: f64,
        /// The confidence interval from the repetitions.
        interval: Option<(f64, f64)>,
        /// A larger change needs no interval. This is 0 for values that repeat exactly.
        chance: f64,
    },
    /// Interleaved measurements, which go on until their confidence interval lies on one side of the tolerance.
    Pairs { interval: (f64, f64) },
    /// A statistical test, which has already taken the tolerance into account.
    Test(Probabilities),
    /// Two traces of an application. `may_be_chance` says whether timing or other tests alone could have caused the change.
    Traces { may_be_chance: bool },
}

/// The result of a statistical test.
#[derive(Debug, Clone, Copy)]
pub struct Probabilities {
    /// The probabilities that chance alone looks like such a loss, and like such a gain.
    pub of_loss: f64,
    pub of_gain: f64,
    /// The probabilities up to which a change is certain, and a loss possible.
    pub certain: f64,
    pub possible: f64,
}

/// Compares the candidate's value `now` with the baseline's value `before`. `tolerance` is in their unit. A gain needs the same evidence
/// as a loss.
pub fn of(
    better: Better,
    [before, now]: [f64; 2],
    tolerance: f64,
    evidence: Evidence,
) -> Difference {
    // Two times that never ended are equal.
    let change = if before == now { 0.0 } else { now - before };
    let loss = match better {
        Better::Neither => Difference::Different,
        Better::Higher | Better::Lower => Difference::Worse,
    };
    let clear = |change: f64| {
        if better.worse_by(0.0, change) > 0.0 {
            loss
        } else {
            Difference::Better
        }
    };
    let unclear = Difference::Unclear(match clear(change) {
        Difference::Better => Doubt::Luck,
        _ => Doubt::Chance,
    });
    let size = change.abs();
    let tolerated = if size <= ROUNDING {
        Difference::Same
    } else {
        Difference::Within(Margin::Tolerance)
    };
    let exceeds = |(low, high): (f64, f64), limit: f64| low > limit || high < -limit;
    match evidence {
        Evidence::Pairs { interval } if exceeds(interval, tolerance) => clear(interval.0),
        Evidence::Pairs {
            interval: (low, high),
        } if better.worse_by(0.0, low).max(better.worse_by(0.0, high)) <= tolerance => tolerated,
        Evidence::Pairs { .. } => Difference::Unclear(Doubt::Chance),
        Evidence::Test(test) if test.of_loss <= test.certain => loss,
        Evidence::Test(test) if test.of_loss <= test.possible => Difference::Unclear(Doubt::Chance),
        Evidence::Test(test) if test.of_gain <= test.certain => Difference::Better,
        Evidence::Test(_) => tolerated,
        _ if size <= tolerance + ROUNDING => tolerated,
        Evidence::Traces { may_be_chance } if may_be_chance => unclear,
        Evidence::Traces { .. } => clear(change),
        Evidence::Runs {
            variation,
            interval,
            chance,
        } => {
            let lies_beyond = |limit| interval.is_some_and(|ends| exceeds(ends, limit));
            // Seeds may differ widely, and still agree that a tolerance is exceeded.
            if size < variation && !(tolerance > 0.0 && lies_beyond(tolerance)) {
                Difference::Within(Margin::Variation)
            } else if size > chance || size.is_infinite() || lies_beyond(0.0) {
                clear(change)
            } else {
                unclear
            }
        }
    }
}

impl Difference {
    pub const INCONCLUSIVE: Self = Self::Unclear(Doubt::Chance);

    /// Whether both sides certainly differ by more than the tolerance.
    pub fn is_clear(self) -> bool {
        matches!(self, Self::Better | Self::Worse | Self::Different)
    }

    /// Why the two sides were not compared, if that is the case.
    pub fn omission(self) -> Option<Omission> {
        match self {
            Self::NotCompared(why) => Some(why),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Difference::{Different, Same, Unclear, Within, Worse};
    use super::*;

    fn runs(variation: f64, interval: Option<(f64, f64)>, chance: f64) -> Evidence {
        Evidence::Runs {
            variation,
            interval,
            chance,
        }
    }

    fn of_hits(change: f64, tolerance: f64, evidence: Evidence) -> Difference {
        of(Better::Higher, [70.0, 70.0 + change], tolerance, evidence)
    }

    #[test]
    fn a_gain_needs_the_evidence_that_a_loss_needs() {
        let no_limit = f64::INFINITY;
        for sign in [-1.0_f64, 1.0] {
            let (clear, doubt) = if sign < 0.0 {
                (Worse, Doubt::Chance)
            } else {
                (Difference::Better, Doubt::Luck)
            };
            let around =
                |change: f64, half: f64| Some((sign * change - half, sign * change + half));
            for (change, tolerance, evidence, expected) in [
                (0.0, 0.0, runs(0.0, None, 0.0), Same),
                (0.01, 0.0, runs(0.0, None, 0.0), clear),
                (0.01, 0.0, runs(0.3, None, 0.0), Within(Margin::Variation)),
                (0.5, 1.0, runs(0.0, None, 0.0), Within(Margin::Tolerance)),
                (0.5, 0.0, runs(0.0, None, 1.0), Unclear(doubt)),
                (
                    1.5,
                    1.0,
                    runs(1.0, around(1.5, 2.0), no_limit),
                    Unclear(doubt),
                ),
                (3.0, 1.0, runs(1.0, around(3.0, 2.5), no_limit), clear),
                (2.0, 1.0, runs(5.0, around(2.0, 0.5), no_limit), clear),
            ] {
                let found = of_hits(sign * change, tolerance, evidence);
                assert_eq!(found, expected, "{sign} {change} {evidence:?}");
            }
        }
    }

    #[test]
    fn interleaved_pairs_pass_only_if_their_interval_rules_out_a_loss() {
        let of_pairs = |low: f64, high: f64| {
            let interval = (low, high);
            of_hits(low.midpoint(high), 3.0, Evidence::Pairs { interval })
        };
        assert_eq!(of_pairs(-9.0, -4.0), Worse);
        assert_eq!(of_pairs(-4.0, 4.0), Unclear(Doubt::Chance));
        assert_eq!(of_pairs(-2.0, 9.0), Within(Margin::Tolerance));
        assert_eq!(of_pairs(4.0, 9.0), Difference::Better);
    }

    #[test]
    fn a_time_that_never_ends_is_worse_than_any_other() {
        let never = f64::INFINITY;
        let of_times = |times| of(Better::Lower, times, 0.0, runs(0.0, None, never));
        assert_eq!(of_times([3600.0, never]), Worse);
        assert_eq!(of_times([never, 3600.0]), Difference::Better);
        assert_eq!(of_times([never, never]), Same);
    }

    #[test]
    fn a_metric_without_a_better_direction_only_differs() {
        for now in [3.0, 5.0] {
            let found = of(Better::Neither, [4.0, now], 0.0, runs(0.0, None, 0.0));
            assert_eq!(found, Different);
        }
    }
}
