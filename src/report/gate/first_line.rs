//! The first line of a verdict, which names the worst change.

use super::{Check, Explained, Kind, Passage};
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_verdicts::gate::figures::counts_failures;

/// Later variants are named first. The size of a change decides only within a rank, because a symptom often moves much further than
/// its cause: evictions can rise from none to thousands while the hit ratio loses a point.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    /// Such as evictions, which nobody notices by themselves.
    SideEffect,
    /// Such as latency, throughput and memory.
    Symptom,
    /// Larger keys, more requests, more CPU time or a stall.
    Cause,
    /// One command of a mix, which explains the figures of the whole mix.
    Command,
    Survivors,
    HitRatio,
    Failure,
}

impl Rank {
    pub(super) fn of(metric: AnyMetric) -> Self {
        match metric {
            _ if counts_failures(metric) => Self::Failure,
            AnyMetric::Phase(_, _, PhaseMeasure::HitRatio) => Self::HitRatio,
            AnyMetric::Run(
                RunMeasure::Survivors
                | RunMeasure::GroupSurvivors(_)
                | RunMeasure::GroupSurvival(_),
            ) => Self::Survivors,
            AnyMetric::Phase(_, _, PhaseMeasure::Operations | PhaseMeasure::CpuPerRequest)
            | AnyMetric::Run(RunMeasure::BytesPerKey) => Self::Cause,
            AnyMetric::Phase(..)
            | AnyMetric::Run(RunMeasure::UsedMemory | RunMeasure::FinalMemory) => Self::Symptom,
            AnyMetric::Run(_) => Self::SideEffect,
        }
    }
}

/// The two figures behind a check.
#[derive(Debug, Clone)]
pub(super) struct Change {
    sentence: String,
    pub(super) weight: (Rank, f64),
}

impl Change {
    pub(super) fn of(name: &str, values: [f64; 2], [before, now]: [String; 2], rank: Rank) -> Self {
        let verb = if values[1] < values[0] {
            "fell"
        } else {
            "rose"
        };
        Self {
            sentence: format!("{name} {verb} from {before} to {now}"),
            weight: (rank, apart(values)),
        }
    }

    /// For a check that has found no change. It comes last.
    pub(super) fn open(sentence: String) -> Self {
        Self {
            sentence,
            weight: (Rank::SideEffect, -1.0),
        }
    }

    pub(super) fn of_check(name: &str, detail: &str, sides: [f64; 2], rank: Rank) -> Self {
        Self {
            sentence: found(name, detail),
            weight: (rank, apart(sides)),
        }
    }

    /// Adds a `reservation` to the sentence.
    pub(super) fn but(mut self, reservation: Option<&str>) -> Self {
        self.sentence
            .extend(reservation.map(|text| format!(", but {text}")));
        self
    }
}

/// From 0 for equal values to 1, so that half is as far away as twice as much.
fn apart([one, other]: [f64; 2]) -> f64 {
    (one - other).abs() / one.abs().max(other.abs()).max(f64::MIN_POSITIVE)
}

/// The detail of a check without its advice.
fn observed(detail: &str) -> &str {
    let sentence = detail.split(". ").next().unwrap_or_default();
    sentence
        .split("; ")
        .next()
        .unwrap_or_default()
        .trim_end_matches('.')
}

fn found(name: &str, detail: &str) -> String {
    format!("{name}: {}", observed(detail))
}

/// Says why the gate did not pass. A check without a change counts failures or voids the run, which is worse than any change.
pub(super) fn reason(gate: &Explained) -> Option<String> {
    let checks = gate.checks.iter().enumerate();
    let deciding =
        checks.filter(|(_, one)| one.outcome == gate.verdict && one.outcome != Passage::Passed);
    let weighed = deciding.map(
        |(
            index,
            Check {
                name, detail, kind, ..
            },
        )| match gate.changes.get(index) {
            Some(Some(change)) => (change.weight, change.sentence.clone()),
            // The checks of two traces are whole sentences, with the worst one first.
            _ if gate.traces.is_some() => {
                let sentence = if *kind == Kind::Objective {
                    found(name, detail)
                } else {
                    observed(detail).to_owned()
                };
                ((Rank::Cause, 0.0), sentence)
            }
            _ => ((Rank::Failure, f64::INFINITY), found(name, detail)),
        },
    );
    let (_, sentence) = weighed.reduce(|worst, one| if one.0 > worst.0 { one } else { worst })?;
    Some(sentence + "." + gate.default_tolerances.as_deref().unwrap_or_default())
}
