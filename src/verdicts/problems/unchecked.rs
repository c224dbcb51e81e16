//! What a run could not verify. A count of 0 must not pass for a check that never ran.

use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Effect, Operation};
use cachebench_model::recording::records::{Recording, Repetition};
use cachebench_model::stats::format;
use cachebench_support::lists::applying;
use cachebench_support::words::counted;

#[derive(Debug, Clone, PartialEq)]
pub struct Unchecked {
    /// The metric that may have missed failures.
    pub metric: AnyMetric,
    pub reason: String,
}

pub(super) fn all(recording: &Recording) -> impl Iterator<Item = Unchecked> {
    [writes(recording), values(recording), deliveries(recording)]
        .into_iter()
        .flatten()
}

fn writes(recording: &Recording) -> Option<Unchecked> {
    if !recording.first_plan().read_back {
        return None;
    }
    let found = || {
        recording
            .repetitions()
            .filter_map(|repetition| repetition.read_back.as_ref())
    };
    let applied = recording
        .repetitions()
        .flat_map(|repetition| &repetition.phases)
        .filter_map(|phase| phase.applied);
    let open = found()
        .map(|found| found.undetermined)
        .chain(applied.map(|applied| applied.undetermined));
    let open = open.fold(0, u64::saturating_add);
    let left_out = found()
        .map(|found| found.left_out)
        .fold(0, u64::saturating_add);
    let commands = recording.commands_not_read_back();
    let gaps = applying([
        (
            !commands.is_empty(),
            format!(
                "writes with {} were not checked",
                format::list(&commands, usize::MAX)
            ),
        ),
        (
            commands.is_empty() && left_out > 0,
            format!("{} could not be checked", counted(left_out, "key")),
        ),
        (
            open > 0,
            format!(
                "{} may have been evicted, overwritten or lost",
                counted(open, "write")
            ),
        ),
        (
            recording.repetitions().any(is_partial),
            "only some keys were checked, because there were too many writes or a part is missing"
                .to_owned(),
        ),
        (
            recording.repetitions().any(is_unchecked),
            "no key was read back, as in a simulation or if all have expired".to_owned(),
        ),
    ]);
    (!gaps.is_empty()).then(|| Unchecked {
        metric: AnyMetric::Run(RunMeasure::LostWrites),
        reason: format!(
            "it is unknown whether writes were lost: {}",
            gaps.join("; ")
        ),
    })
}

fn is_partial(repetition: &Repetition) -> bool {
    repetition
        .journal
        .as_ref()
        .is_some_and(|journal| journal.is_partial)
}

fn is_unchecked(repetition: &Repetition) -> bool {
    repetition
        .read_back
        .as_ref()
        .is_none_or(|found| found.keys == 0)
        && repetition
            .phases
            .iter()
            .all(|phase| phase.applied.is_none())
}

fn values(recording: &Recording) -> Option<Unchecked> {
    let plan = recording.first_plan();
    // `read_back` implies `verify`, but only for the replies that are whole values.
    let returns_values = |operation: &Operation| {
        matches!(operation.effect, Effect::Read | Effect::ReadMany) && !operation.uses_elements()
    };
    let is_asked =
        plan.values.are_verified() && (!plan.read_back || plan.operations().any(returns_values));
    if !is_asked
        || recording.any_phase(|phase| phase.verified.is_some_and(|verified| verified.values > 0))
    {
        return None;
    }
    let phase = recording
        .repetitions()
        .find_map(|repetition| repetition.phases.iter().position(|phase| phase.hits > 0))?;
    Some(Unchecked {
        metric: AnyMetric::Phase(phase, Part::Whole, PhaseMeasure::Corrupt),
        reason: "no value was verified, because the replies of these commands are not checked; read with `get`".to_owned(),
    })
}

fn deliveries(recording: &Recording) -> Option<Unchecked> {
    let mut phases = recording
        .repetitions()
        .flat_map(|repetition| repetition.phases.iter().enumerate());
    phases.find_map(|(index, phase)| {
        let fan_out = phase
            .fan_out
            .as_ref()
            .filter(|fan_out| fan_out.is_partial || fan_out.undetermined > 0)?;
        let cause = if fan_out.is_partial {
            "a part of the run is missing".to_owned()
        } else {
            format!(
                "{} got no reply",
                counted(fan_out.unanswered, "PUBLISH command")
            )
        };
        Some(Unchecked {
            metric: AnyMetric::Phase(index, Part::Whole, PhaseMeasure::Lost),
            reason: format!("it is unknown whether all deliveries arrived, because {cause}"),
        })
    })
}
