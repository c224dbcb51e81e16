//! Words each check of a gate.

use super::first_line::{Change, Rank};
use super::{Check, Kind, Passage, ab, ab_summary, baseline, failures, in_variant};
use cachebench_model::plan::{Expectation, Plan};
use cachebench_model::recording::records::Recording;
use cachebench_verdicts::difference::Omission;
use cachebench_verdicts::gate::checks::{self, Results, Subject};

/// A check in words.
pub(super) struct Worded {
    pub(super) check: Check,
    /// The two values that the check compares, if it compares any.
    pub(super) change: Option<Change>,
}

pub(super) fn worded(all: &[checks::Check<'_>], results: &Results<'_>) -> Vec<Worded> {
    let run = results
        .recording
        .or(results.whole_runs.and_then(|runs| runs.candidate.as_ref()));
    let many = run.is_some_and(|run| run.variants.len() > 1);
    let objectives = results
        .recording
        .map(crate::expectations::rows)
        .unwrap_or_default();
    let word = |checks::Check { subject, passage }: &checks::Check<'_>| {
        let mut change = None;
        let (name, detail) = match subject {
            Subject::Figure(gate) => {
                let row = baseline::Row::of(gate, results.baseline);
                change = Some(row.change_in_words(many));
                (row.name(many), row.detail())
            }
            Subject::NoFigure => ("baseline".to_owned(), NO_FIGURE.to_owned()),
            Subject::UnusedTolerance(one, why) => unused_tolerance(&one.name, *why),
            Subject::Objective(index) => {
                let one = objectives.get(*index)?;
                let name = in_variant(&one.variant, &one.text, many);
                change = of_objective(results.recording?, *index, &name, &one.observed);
                (name, one.observed.clone())
            }
            Subject::Failures(one) => failures::unexpected(one, many),
            Subject::Unanswered(gate) => failures::answered(gate, results.recording?, many),
            Subject::WrongNils(nils) => failures::wrong_nils(nils, many),
            Subject::CrossedLimit(why) => ("stop_if".to_owned(), (*why).to_owned()),
            Subject::Unverified(gap) => (gap.name.clone(), gap.reason.clone()),
            Subject::UnverifiedBaseline(gap) => {
                (format!("baseline: {}", gap.name), gap.reason.clone())
            }
            Subject::WholeRuns => ("whole runs".to_owned(), NO_WHOLE_RUNS.to_owned()),
            Subject::Timed(test, timed) => {
                change = ab_summary::change(results.ab_test?, test, *timed);
                ab::check(results.ab_test?, test, *timed)
            }
            Subject::Untimed(one) => (
                format!("speed of {}", one.name),
                format!("not timed, because {}", one.reason),
            ),
            Subject::FailuresWhileTimed(gate) => {
                failures::of_contest(gate, *passage == Passage::CannotTell)
            }
        };
        Some(Worded {
            check: Check {
                kind: kind(subject),
                name,
                outcome: *passage,
                detail,
            },
            change,
        })
    };
    all.iter().filter_map(word).collect()
}

fn kind(subject: &Subject<'_>) -> Kind {
    match subject {
        Subject::Figure(_) | Subject::NoFigure | Subject::WholeRuns => Kind::Exact,
        _ if subject.is_of_ab_test() => Kind::Comparison,
        _ => Kind::Objective,
    }
}

fn unused_tolerance(name: &str, why: Option<Omission>) -> (String, String) {
    let why = why.map_or(
        "the baseline has no such value, or `never`; remove the option, or measure the metric",
        crate::difference::omission,
    );
    (
        format!("--tolerance {name}"),
        format!("nothing was compared, because {why}"),
    )
}

const NO_WHOLE_RUNS: &str = "the workload did not run to its end on both servers; both runs must fit into half of --time-limit, and without \
    them the hit ratio comes from the time slices";

const NO_FIGURE: &str = "nothing was compared, because the baseline has no hit ratio, survivors or memory. To compare speed, use \
    --baseline TARGET --candidate TARGET; to check only objectives, leave out --baseline";

fn of_objective(run: &Recording, index: usize, name: &str, observed: &str) -> Option<Change> {
    let verdict = run.expectations.get(index)?;
    let rank = rank_of_objective(run.first_plan(), &verdict.text);
    Some(Change::of_check(
        name,
        observed,
        [verdict.left?, verdict.right?],
        rank,
    ))
}

fn rank_of_objective(plan: &Plan, text: &str) -> Rank {
    let written = plan
        .expect
        .iter()
        .filter(|objective| objective.text == text);
    let ranks = written.flat_map(Expectation::metrics).map(Rank::of);
    ranks.max().unwrap_or(Rank::Symptom)
}
