//! What a run did not do as written, or could not verify. A count of 0 must not pass for a check that never ran.

use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure, Topic};
use cachebench_model::plan::{Effect, Operation, Plan};
use cachebench_model::recording::records::{Recording, Repetition};
use cachebench_model::recording::warning::{self, Warning};
use cachebench_support::lists::applying;
use cachebench_support::words::counted;

/// A part of a workload that has no valid result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    pub name: String,
    pub reason: String,
}

pub(super) fn gap(name: &str, reason: String) -> Gap {
    Gap {
        name: name.to_owned(),
        reason,
    }
}

pub(super) fn of_run(recording: &Recording) -> Vec<Gap> {
    let warnings = recording.warnings.iter();
    let voided = warnings.filter_map(|one| Some(gap(&voided(one, recording)?, one.told())));
    voided
        .chain(failed_events(recording))
        .chain(lost_writes(recording))
        .chain(values(recording))
        .collect()
}

/// The name of the check for a warning after which the results are not those of the workload as it was written.
fn voided(warning: &Warning, recording: &Recording) -> Option<String> {
    use warning::Kind as Of;
    let plan = recording.first_plan();
    let limits =
        |is_it: fn(AnyMetric) -> bool| plan.expect.iter().flat_map(|one| one.metrics()).any(is_it);
    // An objective for the recovery announces that the server may be restarted or replaced.
    let expects_outage = limits_recovery(plan, |_| true);
    let name = match warning.kind {
        Of::MissedEvent if warning.subject.is_empty() => "events",
        Of::MissedEvent => return Some(event(&warning.subject)),
        Of::WritesNotChecked => {
            let replays = plan.loads().any(|load| load.recorded.is_some());
            (replays || plan.operations().any(|one| one.is_write())).then_some("read_back.lost")?
        }
        Of::CommandsLeftOut
            if limits(|one| matches!(one, AnyMetric::Phase(_, _, PhaseMeasure::LeftOut))) =>
        {
            return None;
        }
        Of::CommandsLeftOut => "left_out",
        Of::Outage => (!has_recovery_limit(warning, recording)).then_some("outage")?,
        Of::CountersReset | Of::FullResyncs if expects_outage => return None,
        Of::Incident if warning.subject == Warning::RESTART && expects_outage => return None,
        // The restarts of a workload reset them too.
        Of::CountersReset => recording
            .repetitions()
            .all(|one| one.events.is_empty())
            .then_some("counters of the server")?,
        Of::FullResyncs => (!limits(|one| one == AnyMetric::Run(RunMeasure::FullResyncs)))
            .then_some("replication")?,
        Of::Incident | Of::ForeignDeletions | Of::LostKeys => "undisturbed server",
        Of::KeyCount | Of::IdlePages | Of::UnequalStarts => "capacity",
        Of::EvictedOthers => "keys of others",
        Of::HeldBack | Of::NeverSent => "load as written",
        Of::LateStart | Of::RepetitionLeftOut => "all parts together",
        Of::TraceGaps => "complete trace",
        Of::UnscaledTtls => "TTLs of the trace",
        Of::EmptyDatabase => "rows of the database",
        Of::UnreadKeys => "survival",
        // These only make the speed look worse, and a missed limit is weighed against them.
        Of::BusyGenerator
        | Of::BusyMachine
        | Of::BusySubscribers
        | Of::LateRequests
        | Of::Queued
        | Of::SearchLimited => return None,
        // These failures have their own checks.
        Of::LostDeliveries
        | Of::LimitCrossed
        | Of::Reconnected
        | Of::Unanswered
        | Of::UnchosenPolicy
        | Of::WrongValues => return None,
        // These explain what the server has really done, or how it was counted.
        Of::CoarseLruClock
        | Of::EvictedByReads
        | Of::FlushAllowed
        | Of::LazyEviction
        | Of::LeftBehind
        | Of::LfuDecay
        | Of::LittleMemoryForKeys
        | Of::NoRoomForKeys
        | Of::SavedMeanwhile
        | Of::UnclearReads
        | Of::UncountedEvictions
        | Of::Other => return None,
    };
    Some(name.to_owned())
}

/// Whether the workload limits the recovery in every phase that had the outage.
fn has_recovery_limit(outage: &Warning, recording: &Recording) -> bool {
    let plan = recording.first_plan();
    let mut phases = outage
        .places
        .iter()
        .filter_map(|place| place.phase.as_ref());
    phases.all(|phase| limits_recovery(plan, |name| name == phase))
}

/// Whether an objective is about the recovery in a phase whose name is `wanted`.
fn limits_recovery(plan: &Plan, wanted: impl Fn(&str) -> bool) -> bool {
    let mut named = plan
        .expect
        .iter()
        .flat_map(|expectation| expectation.metrics());
    named.any(|metric| {
        let phase = metric.phase().and_then(|index| plan.phases.get(index));
        metric.definition().topic == Topic::Recovery
            && phase.is_some_and(|phase| wanted(&phase.name))
    })
}

fn event(what: &str) -> String {
    format!("event: {what}")
}

fn failed_events(recording: &Recording) -> impl Iterator<Item = Gap> {
    let events = recording.repetitions().flat_map(|one| &one.events);
    events.filter_map(|one| {
        Some(gap(
            &event(&one.what),
            format!("it failed: {}", one.failure.as_ref()?),
        ))
    })
}

fn lost_writes(recording: &Recording) -> Option<Gap> {
    recording.first_plan().read_back.then_some(())?;
    let all = || recording.repetitions();
    let found = || all().filter_map(|one| one.read_back.as_ref());
    let applied = all()
        .flat_map(|one| &one.phases)
        .filter_map(|one| one.applied);
    let open = found()
        .map(|one| one.undetermined)
        .chain(applied.map(|one| one.undetermined));
    let open = open.fold(0, u64::saturating_add);
    let left_out = found().map(|one| one.left_out).fold(0, u64::saturating_add);
    let commands = recording.commands_not_read_back();
    let is_unchecked = |one: &Repetition| {
        one.read_back.as_ref().is_none_or(|found| found.keys == 0)
            && one.phases.iter().all(|phase| phase.applied.is_none())
    };
    let gaps = [
        (
            !commands.is_empty(),
            format!("writes with {} are not read back", commands.join(", ")),
        ),
        (
            commands.is_empty() && left_out > 0,
            format!(
                "the run could not follow the changes to {}",
                counted(left_out, "key")
            ),
        ),
        (
            open > 0,
            format!(
                "{} may have been evicted, overwritten or lost",
                counted(open, "write")
            ),
        ),
        (
            all().any(|one| one.journal.as_ref().is_some_and(|one| one.is_partial)),
            "only some keys were checked, because there were too many writes or a part is missing"
                .to_owned(),
        ),
        (
            all().any(is_unchecked),
            "no key was read back, for example because all had expired".to_owned(),
        ),
    ];
    let gaps = applying(gaps);
    (!gaps.is_empty()).then(|| gap("read_back.lost", gaps.join("; ")))
}

fn values(recording: &Recording) -> Option<Gap> {
    let mut phases = recording.repetitions().flat_map(|one| &one.phases);
    let has_hits = phases.clone().any(|one| one.hits > 0);
    let has_verified =
        phases.any(|one| one.verified.as_ref().is_some_and(|found| found.values > 0));
    let detail = "no value was verified, because the replies of these commands are not checked; read with `get`";
    // `read_back` implies `verify`, but only for the replies that are whole values.
    let returns_values = |one: &Operation| {
        matches!(one.effect, Effect::Read | Effect::ReadMany) && !one.uses_elements()
    };
    let is_asked = !recording.first_plan().read_back
        || recording.first_plan().operations().any(returns_values);
    (recording.first_plan().values.are_verified() && is_asked && has_hits && !has_verified)
        .then(|| gap("corrupt", detail.to_owned()))
}
