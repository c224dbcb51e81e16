//! Runs the workload as written on both sides of an A/B test, for all that is not speed.

use cachebench_model::plan::Experiment;
use std::time::{Duration, Instant};

use crate::{RunError, StopFlag};
use cachebench_model::plan::{Capacity, Load, PhaseEnd, Plan, Rate, Ttl};
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_verdicts::gate::ab::Rules;
use cachebench_verdicts::gate::ab::whole::WholeRuns;

/// The last phases of a whole run are shortened if they would take longer than [`LONG`].
const LONG: Duration = Duration::from_secs(10);
const SHORT: Duration = Duration::from_secs(3);
/// With equal numbers of requests, the faster server does not have more hits.
const SHORT_REQUESTS: u64 = 100_000;

/// The ordinary runner, with the caller's display of progress.
pub type Runner<'a> = dyn FnMut(&Experiment, &StopFlag) -> Result<Recording, RunError> + 'a;

/// How the whole runs are made and judged.
pub struct Whole<'a, 'r> {
    pub runner: &'a mut Runner<'r>,
    /// Keeps what was recorded, also if an error follows.
    pub runs: &'a mut WholeRuns,
    /// Whether the runs so far fail the gate, so that nothing more needs to be measured.
    pub have_failed: &'a dyn Fn(&WholeRuns) -> bool,
}

/// Whether more time could change what the whole run of `plan` is judged by, other than by giving rare errors more chances.
fn needs_its_time(plan: &Plan) -> bool {
    let may_lose_keys = plan.capacity != Capacity::AsConfigured
        || plan.target.is_external()
        || plan.directive("maxmemory").is_some()
        || plan.key_traffic.is_some()
        || plan.loads().any(|load| load.ttl != Ttl::None);
    !plan.expect.is_empty()
        || !plan.stop_if.is_empty()
        || !plan.events.is_empty()
        || plan.survival.probe
        || plan.read_back
        || plan.values.are_verified()
        || plan.application.is_some()
        || plan.searches().next().is_some()
        || may_lose_keys && plan.loads().any(Load::reads)
}

/// Returns both plans with their last phases cut short, if these are long and mainly there to be timed.
pub(super) fn shortened(mut plans: [Experiment; 2]) -> [Experiment; 2] {
    if plans.iter().flat_map(Experiment::plans).any(needs_its_time) {
        return plans;
    }
    let is_long = |load: &Load| {
        matches!(load.until, PhaseEnd::Elapsed(length) if length > LONG)
            && !matches!(load.pace, Rate::Profile(_))
            && load.recorded.is_none()
    };
    let shorten = |plan: &mut Plan| {
        let last = plan.together_with(plan.phases.len().saturating_sub(1));
        let phases = plan.phases.get_mut(last).unwrap_or_default();
        if !phases.iter().all(|phase| phase.load().is_some_and(is_long)) {
            return;
        }
        let until = match phases {
            [_] => PhaseEnd::Either {
                count: SHORT_REQUESTS,
                elapsed: SHORT,
            },
            _ => PhaseEnd::Elapsed(SHORT),
        };
        for load in phases.iter_mut().filter_map(|phase| phase.load_mut()) {
            load.until = until;
        }
        plan.warnings.push(format!(
            "errors and hit ratios were checked in at most the first {} s of the last phase; to run it whole, add an objective such as \"errors == 0\"",
            SHORT.as_secs()
        ));
    };
    plans
        .iter_mut()
        .flat_map(Experiment::plans_mut)
        .for_each(shorten);
    plans
}

/// How many times as long as in the whole run, which took `elapsed_s`, a phase is as it is `written`.
pub(super) fn length_factor(written: PhaseEnd, run: PhaseEnd, elapsed_s: f64) -> f64 {
    match written {
        PhaseEnd::Elapsed(length) if run != written => length.as_secs_f64() / elapsed_s,
        _ => 1.0,
    }
}

/// Runs both plans, and repeats that with other seeds while chance may explain a worse figure. This may take half of the `time_limit`,
/// which is then reduced by the time taken.
pub(super) fn run_both(
    [baseline, candidate]: [&Experiment; 2],
    (rules, time_limit): (&Rules, &mut Option<Duration>),
    Whole {
        runner,
        runs,
        have_failed,
    }: &mut Whole<'_, '_>,
    interrupt: &StopFlag,
) -> Result<(), RunError> {
    // The limit is that of the comparison. Objectives are always checked.
    if !candidate.first().expect.is_empty() {
        completed(
            runs.candidate.insert(runner(candidate, interrupt)?),
            "candidate",
        )?;
    }
    let began = Instant::now();
    let limited = interrupt.with_time_limit(time_limit.map(|limit| limit / 2));
    let ended = rounds(
        [baseline, candidate],
        rules,
        &mut |plan| runner(plan, &limited),
        (runs, *have_failed),
    );
    *time_limit = time_limit.map(|limit| limit.saturating_sub(began.elapsed()));
    match ended {
        Err(RunError::Interrupted) if !interrupt.is_stopped() => Ok(()),
        ended => ended,
    }
}

fn rounds(
    [baseline, candidate]: [&Experiment; 2],
    rules: &Rules,
    run: &mut dyn FnMut(&Experiment) -> Result<Recording, RunError>,
    (runs, have_failed): (&mut WholeRuns, &dyn Fn(&WholeRuns) -> bool),
) -> Result<(), RunError> {
    let now = match &runs.candidate {
        Some(recording) => recording.clone(),
        None => runs.candidate.insert(run(candidate)?).clone(),
    };
    completed(&now, "candidate")?;
    let mut complete = |plan: &Experiment, side: &str| {
        let recording = run(plan)?;
        completed(&recording, side).map(|()| recording)
    };
    runs.add([complete(baseline, "baseline")?, now], rules);
    while runs.wants_more() && !has_failures(runs, have_failed) {
        let [baseline, candidate] = [baseline, candidate].map(|plan| {
            let mut plan = plan.clone();
            for own in plan.plans_mut() {
                own.seed = own.seed.wrapping_add(runs.seeds() as u64);
                own.repeat = 1;
            }
            plan
        });
        runs.add(
            [
                complete(&baseline, "baseline")?,
                complete(&candidate, "candidate")?,
            ],
            rules,
        );
    }
    Ok(())
}

/// A hit ratio is judged only after all its seeds, so it does not count here.
fn has_failures(runs: &WholeRuns, have_failed: &dyn Fn(&WholeRuns) -> bool) -> bool {
    have_failed(&WholeRuns {
        figures: Vec::new(),
        ..runs.clone()
    })
}

fn completed(recording: &Recording, side: &str) -> Result<(), RunError> {
    match &recording.outcome {
        Outcome::Complete => Ok(()),
        Outcome::Interrupted => Err(RunError::Interrupted),
        Outcome::Failed(why) => Err(RunError::Target(format!("{side}: {why}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_phase_whose_results_need_no_time_is_shortened() {
        let is_shortened = |settings: &str, length: &str| {
            let text = format!("keys: 9\n{settings}\nphases: [ save, read: {{ for: {length} }} ]");
            let plan = cachebench_workload::parse(&text).unwrap();
            let [short, _] = shortened([plan.clone(), plan.clone()]);
            short.first().phases != plan.first().phases
        };
        assert!(is_shortened("", "180s"));
        assert!(!is_shortened("", "10s"));
        assert!(!is_shortened("capacity: 9mb", "180s"));
        assert!(!is_shortened("expect: [ read.errors == 0 ]", "180s"));
    }

    #[test]
    fn a_shortened_phase_keeps_its_written_length_in_the_timed_part() {
        let written = PhaseEnd::Elapsed(Duration::from_secs(120));
        assert_eq!(length_factor(written, PhaseEnd::Elapsed(SHORT), 3.0), 40.0);
        assert_eq!(length_factor(written, written, 121.0), 1.0);
    }
}
