//! Which of the warnings in a recording are problems, and what they harm.

use super::Problem;
use cachebench_model::plan::Plan;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure, Topic};
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::warning::{Kind, Warning};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Harm {
    /// The run may have changed the data or the settings of other applications.
    ToOthers,
    /// The metrics that the warning concerns are unknown.
    SpoilsMetrics,
    /// The metrics are true, but of another situation than the workload describes.
    OtherSituation,
}

pub(super) fn all(recording: &Recording) -> impl Iterator<Item = Problem<'_>> {
    recording.warnings.iter().filter_map(|warning| {
        let (check, harm) = weigh(warning.kind)?;
        if is_expected(warning, recording) {
            return None;
        }

        let check = match warning.kind {
            Kind::MissedEvent if !warning.subject.is_empty() => {
                format!("event: {}", warning.subject)
            }
            _ => check.to_owned(),
        };
        Some(Problem::Warned {
            warning,
            check,
            harm,
        })
    })
}

/// A warning that the workload expects is no problem.
fn is_expected(warning: &Warning, recording: &Recording) -> bool {
    let plan = recording.first_plan();
    // A workload that limits the recovery time expects a restart or a failover.
    let expects_outage = limits_recovery(plan, |_| true);
    let mut phases = warning
        .places
        .iter()
        .filter_map(|place| place.phase.as_ref());
    match warning.kind {
        Kind::WritesNotChecked => {
            !plan.has_trace() && !plan.operations().any(|operation| operation.is_write())
        }
        Kind::CommandsLeftOut => limits(plan, |metric| {
            matches!(metric, AnyMetric::Phase(_, _, PhaseMeasure::LeftOut))
        }),
        Kind::Outage => phases.all(|phase| limits_recovery(plan, |name| name == phase)),
        Kind::Incident => expects_outage && warning.subject == Warning::RESTART,
        // The restarts of a workload reset the counters too.
        Kind::CountersReset => {
            expects_outage
                || recording
                    .repetitions()
                    .any(|repetition| !repetition.events.is_empty())
        }
        Kind::FullResyncs => {
            expects_outage
                || limits(plan, |metric| {
                    metric == AnyMetric::Run(RunMeasure::FullResyncs)
                })
        }
        _ => false,
    }
}

/// Returns the name of the gate's check for a warning of this `kind`, and its harm.
fn weigh(kind: Kind) -> Option<(&'static str, Harm)> {
    use Harm::{OtherSituation, SpoilsMetrics, ToOthers};
    Some(match kind {
        Kind::EvictedOthers => ("keys of others", ToOthers),
        Kind::LeftBehind => ("", ToOthers),
        Kind::MissedEvent => ("events", SpoilsMetrics),
        Kind::CountersReset => ("counters of the server", SpoilsMetrics),
        Kind::Incident | Kind::ForeignDeletions | Kind::LostKeys => {
            ("undisturbed server", SpoilsMetrics)
        }
        Kind::HeldBack | Kind::NeverSent => ("load as written", SpoilsMetrics),
        Kind::LateStart | Kind::RepetitionLeftOut => ("all parts together", SpoilsMetrics),
        Kind::TraceGaps => ("complete trace", SpoilsMetrics),
        Kind::UnscaledTtls => ("TTLs of the trace", SpoilsMetrics),
        Kind::EmptyDatabase => ("rows of the database", SpoilsMetrics),
        Kind::UnreadKeys => ("survival", SpoilsMetrics),
        Kind::WritesNotChecked => ("read_back.lost", OtherSituation),
        Kind::CommandsLeftOut => ("left_out", OtherSituation),
        Kind::Outage => ("outage", OtherSituation),
        Kind::FullResyncs => ("replication", OtherSituation),
        Kind::KeyCount | Kind::IdlePages | Kind::UnequalStarts => ("capacity", OtherSituation),
        // These only make the speed look worse, and a missed limit is weighed against them.
        Kind::BusyGenerator
        | Kind::BusyMachine
        | Kind::BusySubscribers
        | Kind::LateRequests
        | Kind::Queued
        | Kind::SearchLimited => return None,
        // The numbers show these failures.
        Kind::LostDeliveries
        | Kind::LimitCrossed
        | Kind::Reconnected
        | Kind::Unanswered
        | Kind::UnchosenPolicy
        | Kind::WrongValues => return None,
        // These explain what the server has really done, or how it was counted.
        Kind::CoarseLruClock
        | Kind::EvictedByReads
        | Kind::FlushAllowed
        | Kind::LazyEviction
        | Kind::LfuDecay
        | Kind::LittleMemoryForKeys
        | Kind::NoRoomForKeys
        | Kind::SavedMeanwhile
        | Kind::UnclearReads
        | Kind::UncountedEvictions
        | Kind::Other => return None,
    })
}

/// Whether an expectation names a metric that `is_wanted`.
fn limits(plan: &Plan, is_wanted: impl Fn(AnyMetric) -> bool) -> bool {
    plan.expect
        .iter()
        .flat_map(|expectation| expectation.metrics())
        .any(is_wanted)
}

fn limits_recovery(plan: &Plan, is_phase: impl Fn(&str) -> bool) -> bool {
    limits(plan, |metric| {
        let phase = metric.phase().and_then(|index| plan.phases.get(index));
        metric.definition().topic == Topic::Recovery
            && phase.is_some_and(|phase| is_phase(&phase.name))
    })
}
