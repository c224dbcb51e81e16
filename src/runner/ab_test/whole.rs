//! Runs the workload as written on both sides of an A/B test, for all that is not speed.

use std::time::{Duration, Instant};

use crate::{RunError, StopFlag};
use cachebench_loadgen::StopFlagExt as _;
use cachebench_model::plan::Plan;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_verdicts::gate::ab::Rules;
use cachebench_verdicts::gate::ab::whole::WholeRuns;

/// The ordinary runner, with the caller's display of progress.
pub type Runner<'a> = dyn FnMut(&Plan, &StopFlag) -> Result<Recording, RunError> + 'a;

/// How the whole runs are made and judged.
pub struct Whole<'a, 'r> {
    pub runner: &'a mut Runner<'r>,
    /// Keeps what was recorded, also if an error follows.
    pub runs: &'a mut WholeRuns,
    /// Whether the runs so far fail the gate, so that nothing more needs to be measured.
    pub have_failed: &'a dyn Fn(&WholeRuns) -> bool,
}

/// Runs both plans, and repeats that with other seeds while chance may explain a worse figure. This may take half of the `time_limit`,
/// which is then reduced by the time taken.
pub(super) fn run_both(
    [baseline, candidate]: [&Plan; 2],
    (rules, time_limit): (&Rules, &mut Option<Duration>),
    Whole {
        runner,
        runs,
        have_failed,
    }: &mut Whole<'_, '_>,
    interrupt: &StopFlag,
) -> Result<(), RunError> {
    // The limit is that of the comparison. Objectives are always checked.
    if !candidate.expect.is_empty() {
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
    [baseline, candidate]: [&Plan; 2],
    rules: &Rules,
    run: &mut dyn FnMut(&Plan) -> Result<Recording, RunError>,
    (runs, have_failed): (&mut WholeRuns, &dyn Fn(&WholeRuns) -> bool),
) -> Result<(), RunError> {
    let now = match &runs.candidate {
        Some(recording) => recording.clone(),
        None => runs.candidate.insert(run(candidate)?).clone(),
    };
    completed(&now, "candidate")?;
    let mut complete = |plan: &Plan, side: &str| {
        let recording = run(plan)?;
        completed(&recording, side).map(|()| recording)
    };
    runs.add([complete(baseline, "baseline")?, now], rules);
    while runs.wants_more() && !has_failures(runs, have_failed) {
        let [baseline, candidate] = [baseline, candidate].map(|plan| {
            let mut plan = plan.clone();
            plan.change_all(|own| {
                (own.seed, own.repeat) = (own.seed.wrapping_add(runs.seeds() as u64), 1)
            });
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
