//! The note that the whole runs of an A/B test add to the result of a gate.

use cachebench_model::plan::Plan;
use cachebench_support::words::counted;
use cachebench_verdicts::gate::ab::suite::AbSuite;
use cachebench_verdicts::gate::ab::whole::WholeRuns;

/// Says which figures come from which load.
pub(super) fn note(runs: &WholeRuns, suite: &AbSuite, plan: &Plan) -> Option<String> {
    runs.both.as_ref()?;
    let start = format!(
        "Hit ratios, survivors and failures come from {} of the whole workload on each server.",
        counted(runs.seeds() as u64, "run")
    );
    let timed: Vec<_> = suite.timed().collect();
    let contest = match timed.as_slice() {
        [] => return Some(start),
        [only] => &only.result,
        _ => {
            return Some(format!(
                "{start} Speed and memory come from each test as a closed loop, with its parallel phases and without events."
            ));
        }
    };
    let measured = plan
        .phases
        .iter()
        .position(|one| one.name == contest.phase)?;
    let together = plan.together_with(measured);
    let beside = plan.phases[together.clone()]
        .iter()
        .filter(|one| one.name != contest.phase);
    let beside: String = beside
        .map(|one| format!(", with `{}` in parallel", one.name))
        .collect();
    let events = match plan.events.iter().any(|one| together.contains(&one.phase)) {
        true => ", and without its events",
        false => "",
    };
    Some(format!(
        "{start} Speed and memory come from `{}` as a closed loop{beside}{events}.",
        contest.phase
    ))
}
