//! The first line of a verdict, which names the worst change.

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

/// What the first line says if a check decides the gate. Of several such checks, that with the largest weight is named.
#[derive(Debug, Clone)]
pub(super) struct Reason {
    pub(super) sentence: String,
    pub(super) weight: (Rank, f64),
}

impl Reason {
    pub(super) fn of_change(
        name: &str,
        values: [f64; 2],
        [before, now]: [String; 2],
        rank: Rank,
    ) -> Self {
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

    pub(super) fn of_failure(name: &str, observed: &str) -> Self {
        Self {
            sentence: format!("{name}: {}", observed.trim_end_matches('.')),
            weight: (Rank::Failure, f64::INFINITY),
        }
    }
}

/// From 0 for equal values to 1, so that half is as far away as twice as much.
pub(super) fn apart([one, other]: [f64; 2]) -> f64 {
    (one - other).abs() / one.abs().max(other.abs()).max(f64::MIN_POSITIVE)
}

/// Returns the first of the `items` with the largest weight.
pub(super) fn heaviest<T>(items: impl Iterator<Item = (T, (Rank, f64))>) -> Option<T> {
    let (item, _) = items.reduce(|worst, next| if next.1 > worst.1 { next } else { worst })?;
    Some(item)
}
