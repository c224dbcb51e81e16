//! Objectives for stored results can ask for what their run has skipped to save time, because nothing asked for it then.

use cachebench_model::plan::Experiment;
use embedded_server::config::directives;

use cachebench_model::command_table::{Command, Flag};
use cachebench_model::plan::metric::{AnyMetric, FigureKind, PhaseMeasure};
use cachebench_model::plan::{Directive, Expectation, Plan, Target};
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_runner::complete_optimums;
use cachebench_traces::Traces;
use cachebench_traces::check_traces;
use cachebench_verdicts::gate;

/// Evaluates the `objectives` for `recording`, and first finds the optimal hit ratios that they name. Returns a note if it cannot.
pub(super) fn demand(
    recording: &mut Recording,
    traces: &Traces,
    objectives: &[Expectation],
) -> Option<String> {
    let completed = find_optimums(recording, traces, objectives);
    gate::demand(recording, objectives);
    completed.err().map(|why| {
        format!("The stored run has only an upper bound of the optimal hit ratio. Its value is unknown, because {why}.")
    })
}

fn find_optimums(
    recording: &mut Recording,
    traces: &Traces,
    objectives: &[Expectation],
) -> Result<(), String> {
    let is_optimum = |metric| matches!(metric, AnyMetric::Phase(_, _, PhaseMeasure::IdealHitRatio));
    let mut metrics = objectives.iter().flat_map(Expectation::metrics);
    let has_bound = recording.any_phase(|phase| !phase.requests_by_worker.is_empty());
    if !has_bound || !metrics.any(is_optimum) {
        return Ok(());
    }
    check_unchanged(&recording.experiment, traces)?;
    for (index, variant) in recording.variants.iter_mut().enumerate() {
        let mut plan = recording.experiment.plan(index).clone();
        plan.expect.extend_from_slice(objectives);
        for (number, repetition) in (0..).zip(&mut variant.repetitions) {
            complete_optimums(&plan, traces, number, repetition)?;
        }
    }
    Ok(())
}

pub(super) fn lacks_speed(recording: &Recording, objectives: &[Expectation]) -> bool {
    let mut metrics = objectives.iter().flat_map(Expectation::metrics);
    recording.any_phase(|phase| phase.batched)
        && metrics.any(|metric| metric.definition().kind == FigureKind::Speed)
}

/// The plan of `recording`, or why it is not run again.
pub(super) fn repeatable_plan(
    recording: &Recording,
    traces: &Traces,
) -> Result<Experiment, String> {
    check_repeatable(recording, &recording.experiment, traces, untrusted_part)?;
    Ok(recording.experiment.clone())
}

/// Checks that the stored workload of `recording` may be run again, and returns the reason if not. `untrusted` names what it must not use.
pub(super) fn check_repeatable(
    recording: &Recording,
    experiment: &Experiment,
    traces: &Traces,
    untrusted: impl Fn(&Plan) -> Option<String>,
) -> Result<(), String> {
    if recording.outcome != Outcome::Complete || !recording.parts.is_empty() {
        return Err("it was incomplete or had several parts".to_owned());
    }
    if let Some(part) = experiment.plans().find_map(untrusted) {
        return Err(format!("a stored workload is not trusted with {part}"));
    }
    check_unchanged(experiment, traces)
}

fn check_unchanged(experiment: &Experiment, traces: &Traces) -> Result<(), String> {
    if let Ok(look) = check_traces::look(experiment, traces) {
        let mut now = experiment.clone();
        look.add_to(&mut now);
        if now == *experiment {
            return Ok(());
        }
    }
    let traces = experiment
        .first()
        .loads()
        .filter_map(|load| Some(load.recorded.as_ref()?.name()));
    Err(format!(
        "the trace `{}` has changed, or cannot be read again from this folder",
        Vec::from_iter(traces).join("` or `")
    ))
}

/// Names what `plan` uses besides keys in the memory of an embedded server. Stored results can come from anyone, such as a fork's pull
/// request, so they must not make a server write files or connect to another host.
pub(super) fn untrusted_part(plan: &Plan) -> Option<String> {
    if !matches!(plan.target, Target::Embedded { .. })
        || plan.application.is_some()
        || !plan.events.is_empty()
    {
        return Some(
            "another target than one embedded server, an application or events".to_owned(),
        );
    }
    untrusted_directive(plan, &[]).or_else(|| untrusted_command(plan))
}

/// Names a directive of `plan` that can reach outside its server, unless it is among the `trusted` ones.
pub(super) fn untrusted_directive(plan: &Plan, trusted: &[&Directive]) -> Option<String> {
    let can_reach_outside =
        |name: &str| directives::find(name).is_none_or(|(_, known)| known.can_reach_outside());
    plan.directives
        .iter()
        .find(|directive| can_reach_outside(&directive.name) && !trusted.contains(directive))
        .map(|directive| format!("`{}`", directive.name))
}

/// Names a command of `plan` that does more than read and write keys.
pub(super) fn untrusted_command(plan: &Plan) -> Option<String> {
    let uses_keys = |command: &Command| {
        (command.has(Flag::Write) || command.has(Flag::Readonly))
            && !command.has(Flag::Admin)
            && command.name != "migrate"
    };
    let generated = plan.loads().filter(|load| load.recorded.is_none());
    let command = generated
        .flat_map(|load| &load.operations)
        .map(|one| one.command())
        .find(|name| !Command::named(name).is_some_and(uses_keys));
    command.map(|name| format!("`{name}`"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_workload::parse;

    #[test]
    fn only_a_plan_that_stays_in_its_server_is_run_again() {
        for (yaml, expected) in [
            (
                "capacity: 1mb\npolicy: allkeys-lfu\nphases: [ save, read ]",
                None,
            ),
            (
                "target: { embedded: { appendonly: yes } }\nphases: [ save ]",
                Some("`appendonly`"),
            ),
            (
                "target: { embedded: { hz: 50, hash-max-listpack-entries: 64 } }\nphases: [ save ]",
                None,
            ),
            (
                "target: spawn:redis-server\nphases: [ save ]",
                Some("another target than one embedded server, an application or events"),
            ),
            (
                "phases: [ mix: { count: 1, operations: { away: { share: 100%, send: [ 'GET {key}', 'MIGRATE 127.0.0.1 1 {key} 0 1' ] } } } ]",
                Some("`MIGRATE`"),
            ),
        ] {
            assert_eq!(
                untrusted_part(parse(&format!("keys: 10\n{yaml}")).unwrap().first()).as_deref(),
                expected,
                "{yaml}"
            );
        }
    }
}
