//! The checks and notes that the whole runs of an A/B test add to the result of a gate.

use super::{Check, Kind, Passage, failures, unchecked};
use cachebench_model::plan::Plan;
use cachebench_support::words::counted;
use cachebench_verdicts::gate::ab::suite::AbSuite;
use cachebench_verdicts::gate::ab::whole::WholeRuns;
use cachebench_verdicts::gate::failures::unexpected;

/// `is_checked` says whether the gate has the checks of the candidate's run already.
pub(super) fn checks(runs: &WholeRuns, is_checked: bool) -> Vec<Check> {
    if let Some([baseline, _]) = &runs.both {
        // Whatever is wrong with the baseline's run is no fault of the candidate.
        let of_baseline = |check: Check| Check {
            name: format!("baseline: {}", check.name),
            outcome: Passage::CannotTell,
            ..check
        };
        return unchecked::of_run(baseline)
            .into_iter()
            .map(of_baseline)
            .collect();
    }
    let mut checks = vec![Check {
        kind: Kind::Exact,
        name: "whole runs".to_owned(),
        outcome: Passage::CannotTell,
        detail: "the workload did not run to its end on both servers; both runs must fit into half of --time-limit, and without them \
         the hit ratio comes from the time slices".to_owned(),
    }];
    if let Some(cut_short) = runs.candidate.as_ref().filter(|_| !is_checked) {
        let many = cut_short.variants.len() > 1;
        checks.extend(
            unexpected(cut_short, None)
                .iter()
                .map(|one| failures::unexpected(one, many)),
        );
    }
    checks
}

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
        [only] => &only.result.contested,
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
