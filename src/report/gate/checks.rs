//! Words each check of a gate.

use super::first_line::{Rank, apart};
use super::{Check, Kind, Passage, ab, baseline, in_variant};
use crate::difference::omission;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format::count;
use cachebench_verdicts::gate::checks::{self, Results, Subject};
use cachebench_verdicts::gate::{expectations, failures};
use cachebench_verdicts::problems::{self, Problem};

const NO_WHOLE_RUNS: &str = "the workload did not run to its end on both servers";
const NO_FIGURE: &str =
    "nothing was compared, because the baseline has no hit ratio, survivors or memory";

pub(super) fn worded(all: &[checks::Check<'_>], results: &Results<'_>) -> Vec<Check> {
    let many = results
        .checked_run()
        .is_some_and(|run| run.variants.len() > 1);
    let word = |checks::Check { subject, passage }: &checks::Check<'_>| {
        let kind = match subject {
            Subject::Figure(_) | Subject::NoFigure | Subject::NoMemory | Subject::WholeRuns => {
                Kind::Exact
            }
            _ if subject.is_of_ab_test() => Kind::Comparison,
            _ => Kind::Objective,
        };
        let check = |name: &str, observed: &str| {
            Check::new(kind, name.to_owned(), *passage, observed.to_owned())
        };
        Some(match subject {
            Subject::Figure(gate) => baseline::check(gate, many),
            Subject::NoFigure => check("baseline", NO_FIGURE).advising("to compare speed, use --baseline TARGET --candidate TARGET; to check only objectives, leave out --baseline"),
            Subject::NoMemory => check("memory", "the values have changed, but the memory was not compared").advising("a simulation counts it only if its `capacity` is in bytes, or with --steady"),
            Subject::UnusedTolerance(tolerance, why) => {
                let why = why.map_or("the baseline has no such value, or `never`", omission);
                check(&format!("--tolerance {}", tolerance.name), &format!("nothing was compared, because {why}")).advising("remove the option, or measure the metric")
            }
            Subject::Objective(index) => of_objective(results.recording?, *index, *passage, many)?,
            Subject::Problem(run, problem) => of_problem(run, problem, *passage, results)?,
            Subject::AllAnswered => check("unanswered == 0", "all requests were answered"),
            Subject::WrongNils(nils) => {
                let name = format!("{}.misses", nils.phase);
                let observed = format!("{} of {} reads got nil for a stored key, which the baseline has found", count(nils.wrong), count(nils.reads));
                check(&in_variant(&nils.variant, &name, many), &observed).advising("no eviction, TTL or deletion explains that").advising(&limit(&format!("{name} <= N")))
            }
            Subject::CrossedLimit(why) => check("stop_if", why),
            Subject::BaselineProblem(run, problem) => check(&format!("baseline: {}", problem.check(run.first_plan())?), &problem.to_string()),
            Subject::WholeRuns => check("whole runs", NO_WHOLE_RUNS).advising("both runs must fit into half of --time-limit, and without them the hit ratio comes from the time slices"),
            Subject::Timed(test, timed) => ab::check(results.ab_test?, test, *timed, *passage),
            Subject::Untimed(untimed) => check(&format!("speed of {}", untimed.name), &format!("not timed, because {}", untimed.reason)),
            Subject::FailuresWhileTimed(found) => {
                let (name, what, limited) = match found.measure {
                    PhaseMeasure::Errors => ("errors", "requests got an error reply", "error_rate < 1%"),
                    _ => ("damaged values", "values differed from what was written", "corrupt < 100"),
                };
                let ([before, now], phase) = (found.counts.map(count), &found.test.phase);
                check(&format!("{phase}.{name}"), &format!("while speed was measured, {now} {what}")).advising(&format!("baseline: {before}")).advising(&limit(&format!("{phase}.{limited}")))
            }
            Subject::HeldBack(why) => check("load as written", why),
        })
    };
    all.iter().filter_map(word).collect()
}

fn limit(objective: &str) -> String {
    format!("if that is expected, set a limit, as in --objective \"{objective}\"")
}

fn of_problem(
    run: &Recording,
    problem: &Problem<'_>,
    passage: Passage,
    results: &Results<'_>,
) -> Option<Check> {
    let name = problem.check(run.first_plan())?;
    let Problem::Failures(found) = problem else {
        return Some(Check::new(
            Kind::Objective,
            name,
            passage,
            problem.to_string(),
        ));
    };
    let label = &run.variants[found.variant].label;
    let mut check = Check::new(
        Kind::Objective,
        in_variant(label, &name, run.variants.len() > 1),
        passage,
        problem.to_string(),
    );
    if let Some(baseline) = results.baseline_run()
        && let Some(variant) = baseline
            .variants
            .iter()
            .find(|variant| variant.label == *label)
    {
        check = check.advising(&format!(
            "baseline: {}",
            count(problems::failures::count(
                baseline.first_plan(),
                variant,
                found.metric
            ))
        ));
    }
    if let Some(excuse) = failures::excuse(run, found) {
        check = check.advising(&excuse.text);
    }
    Some(check.advising(&limit(&format!("{name} <= {}", found.count))))
}

fn of_objective(run: &Recording, index: usize, passage: Passage, many: bool) -> Option<Check> {
    let verdict = run.expectations.get(index)?;
    let name = in_variant(&verdict.variant, &verdict.text, many);
    let mut check = Check::new(
        Kind::Objective,
        name,
        passage,
        crate::expectations::row(run, verdict).observed,
    );
    let rank = expectations::origin(run, verdict)
        .and_then(|(expectation, _)| expectation.metrics().map(Rank::of).max());
    if let (Some(left), Some(right)) = (verdict.left, verdict.right) {
        check.reason.weight = (rank.unwrap_or(Rank::Symptom), apart([left, right]));
    }
    Some(check)
}
