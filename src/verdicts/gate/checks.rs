//! Collects the checks of a gate from the results of its steps, and decides each of them.

use super::ab::suite::{AbSuite, TimedTest, Untimed};
use super::ab::whole::WholeRuns;
use super::ab::wrong_nils::WrongNils;
use super::ab::{AbMetric, CommandFinding, Finding};
use super::exact::{self, FigureGate};
use super::failures::{self, WhileTimed};
use super::{AbResult, changes, coverage, expectations};
use crate::difference::{Difference, Omission};
use crate::problems::failures::Failure;
use crate::problems::{Harm, Problem, diagnose};
use crate::verdict::{GateVerdict, Passage};
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_model::recording::warning;
use cachebench_workload::tolerance::Allowance;

/// The results of all steps of a gate.
#[derive(Debug, Clone, Copy, Default)]
pub struct Results<'a> {
    /// The checked run, and the stored baseline.
    pub recording: Option<&'a Recording>,
    pub baseline: Option<&'a Recording>,
    /// The comparison with the stored baseline, or that of the whole runs of an A/B test.
    pub figures: &'a [FigureGate],
    pub allowances: &'a [Allowance],
    pub ab_test: Option<&'a AbSuite>,
    pub whole_runs: Option<&'a WholeRuns>,
    /// Why the A/B test or a further run ended early.
    pub stopped: Option<&'a Outcome>,
}

#[derive(Debug, Clone)]
pub struct Check<'a> {
    pub subject: Subject<'a>,
    pub passage: Passage,
}

/// What a check is about.
#[derive(Debug, Clone)]
pub enum Subject<'a> {
    Figure(&'a FigureGate),
    /// The baseline has no figure that can be compared.
    NoFigure,
    /// The values have changed, and a run has no memory to compare.
    NoMemory,
    /// A tolerance asks for a comparison, so it does not pass without one.
    UnusedTolerance(&'a Allowance, Option<Omission>),
    /// The index of one of the run's expectations.
    Objective(usize),
    Problem(&'a Recording, Problem<'a>),
    /// Each request of the run got a reply. This is the only check of a gate that has no baseline and no objective.
    AllAnswered,
    WrongNils(&'a WrongNils),
    /// A `stop_if` condition has ended the run with this message.
    CrossedLimit(&'a str),
    /// Whatever is wrong with the baseline's run is no fault of the candidate.
    BaselineProblem(&'a Recording, Problem<'a>),
    /// The workload did not run to its end on both servers of an A/B test.
    WholeRuns,
    /// The remaining subjects come from the measurements of an A/B test.
    Timed(&'a TimedTest, Timed<'a>),
    Untimed(&'a Untimed),
    FailuresWhileTimed(WhileTimed<'a>),
    /// Requests that wait for an allowance measure the free memory of a server, and not its speed.
    HeldBack(&'a str),
}

/// What is checked in one test of an A/B suite.
#[derive(Debug, Clone, Copy)]
pub enum Timed<'a> {
    Metric(&'a Finding),
    /// A command of a mix that is worse.
    Command(&'a CommandFinding, &'a Finding),
    /// The user has asked for a metric that was not measured.
    Unmeasured(AbMetric),
    TooFewPairs,
}

impl<'a> Subject<'a> {
    fn is(self, passage: Passage) -> Check<'a> {
        Check {
            subject: self,
            passage,
        }
    }

    pub fn is_of_ab_test(&self) -> bool {
        matches!(
            self,
            Self::Timed(..) | Self::Untimed(_) | Self::FailuresWhileTimed(_)
        )
    }

    /// Whether a busy machine is the reason for an inconclusive result, which then does not keep the gate from passing.
    fn is_excused(&self) -> bool {
        matches!(self, Self::Timed(test, Timed::Metric(finding))
            if test.result.judgement.not_judged.contains(&finding.metric))
    }
}

impl Check<'_> {
    /// Whether this check says nothing that the `earlier` one has not said.
    fn repeats(&self, earlier: &Self) -> bool {
        let is_same = match (&self.subject, &earlier.subject) {
            (Subject::HeldBack(_), Subject::HeldBack(_)) => true,
            (Subject::WrongNils(nils), Subject::WrongNils(other)) => {
                (&nils.variant, &nils.phase) == (&other.variant, &other.phase)
            }
            (Subject::FailuresWhileTimed(found), Subject::FailuresWhileTimed(other)) => {
                (found.measure, &found.test.phase) == (other.measure, &other.test.phase)
            }
            (Subject::FailuresWhileTimed(found), Subject::Problem(_, Problem::Failures(other))) => {
                (found.measure == PhaseMeasure::Errors) == (other.failure == Failure::Requests)
            }
            _ => false,
        };
        is_same && earlier.passage.urgency() <= self.passage.urgency()
    }
}

impl<'a> Results<'a> {
    /// The A/B test that scripts find in the fields of a gate with a single one.
    pub fn contest(&self) -> Option<&'a AbResult> {
        Some(&self.ab_test?.primary()?.result)
    }

    /// The whole runs of the baseline and the candidate in an A/B test.
    pub fn both_runs(&self) -> Option<&'a [Recording; 2]> {
        self.whole_runs?.both.as_ref()
    }

    /// The candidate's run, which in an A/B test is its whole run.
    pub fn checked_run(&self) -> Option<&'a Recording> {
        self.recording
            .or_else(|| self.whole_runs?.candidate.as_ref())
    }

    pub fn baseline_run(&self) -> Option<&'a Recording> {
        self.baseline.or_else(|| self.both_runs()?.first())
    }

    pub fn verdict(&self, checks: &[Check<'_>]) -> GateVerdict {
        let run = self.recording.map(|one| &one.outcome);
        let outcomes = [run, self.contest().map(|one| &one.outcome), self.stopped];
        let incomplete = outcomes
            .into_iter()
            .flatten()
            .find(|one| **one != Outcome::Complete);
        let judged = checks.iter().filter(|check| !check.subject.is_excused());
        let mut verdict = GateVerdict::of(
            judged.map(|check| check.passage),
            incomplete.cloned().unwrap_or(Outcome::Complete),
            self.recording.and_then(crossed_limit).is_some(),
        );
        let mut deciding = checks
            .iter()
            .filter(|check| check.passage == verdict.passage);
        verdict.rests_on_ab_test = deciding.all(|check| check.subject.is_of_ab_test());
        verdict
    }

    /// All checks, in the order in which they are shown.
    pub fn checks(&self) -> Vec<Check<'a>> {
        let problems = self
            .checked_run()
            .map_or(Vec::new(), |run| self.of_problems(run));
        let mut checks = self.of_figures(&problems);
        if let Some(run) = self.recording {
            let objectives = run.expectations.iter().enumerate();
            checks.extend(objectives.map(|(index, verdict)| {
                Subject::Objective(index).is(expectations::passage(run, verdict))
            }));
            checks.extend(
                crossed_limit(run).map(|why| Subject::CrossedLimit(why).is(Passage::Failed)),
            );
            if !run.any_phase(|phase| phase.unanswered() > 0) {
                checks.push(Subject::AllAnswered.is(Passage::Passed));
            }
        }
        checks.extend(problems);
        checks.extend(self.of_stored_baseline());
        let nils = self
            .whole_runs
            .into_iter()
            .flat_map(|runs| &runs.wrong_nils);
        checks.extend(nils.map(|nils| Subject::WrongNils(nils).is(Passage::Failed)));
        if let Some(suite) = self.ab_test {
            checks.extend(suite.tests.iter().flat_map(|test| of_test(test, suite)));
            let missing = suite.untimed.iter().filter(|untimed| untimed.is_missing);
            checks.extend(missing.map(|one| Subject::Untimed(one).is(Passage::CannotTell)));
            for check in suite.tests.iter().flat_map(|test| self.beside_test(test)) {
                if !checks.iter().any(|earlier| check.repeats(earlier)) {
                    checks.push(check);
                }
            }
            checks.extend(self.of_whole_runs());
        }
        let is_unused =
            |one: &&Allowance| !self.figures.iter().any(|gate| gate.figure.answers_to(one));
        let unused = self.allowances.iter().filter(is_unused);
        checks.extend(
            unused.map(|one| {
                Subject::UnusedTolerance(one, self.untimed(one)).is(Passage::CannotTell)
            }),
        );
        checks
    }

    fn untimed(&self, tolerance: &Allowance) -> Option<Omission> {
        coverage::untimed([self.baseline?, self.recording?], tolerance)
    }

    fn of_figures(&self, problems: &[Check<'a>]) -> Vec<Check<'a>> {
        let stored = self.baseline.zip(self.recording).map(<[_; 2]>::from);
        let Some(runs) = stored.or(self.both_runs().map(<[_; 2]>::each_ref)) else {
            return Vec::new();
        };
        if self.figures.is_empty() && stored.is_some() {
            return vec![Subject::NoFigure.is(Passage::Failed)];
        }
        // The check of a failure has the baseline's number too.
        let has_own_check = |gate: &FigureGate| {
            problems.iter().any(|check| {
                matches!(&check.subject, Subject::Problem(_, Problem::Failures(failures))
                if (failures.variant, failures.metric) == (gate.variant, gate.figure.metric))
            })
        };
        let gates = exact::telling(self.figures, runs)
            .into_iter()
            .filter(|gate| !has_own_check(gate));
        gates
            .map(|gate| Subject::Figure(gate).is(Passage::of(gate.difference)))
            .collect()
    }

    /// A tolerance for a kind of failure is a limit for it.
    fn of_problems(&self, run: &'a Recording) -> Vec<Check<'a>> {
        let is_tolerated = |problem: &Problem<'_>| {
            let is_its_tolerance = |gate: &FigureGate| {
                matches!(problem, Problem::Failures(failures) if failures.metric == gate.figure.leader())
                    && gate.figure.tolerance(self.allowances).is_some()
            };
            self.baseline.is_some() && self.figures.iter().any(is_its_tolerance)
        };
        let problems = diagnose(run)
            .into_iter()
            .filter(|problem| !is_tolerated(problem));
        let check = |problem| {
            let passage = failures::passage(run, &problem)?;
            Some(Subject::Problem(run, problem).is(passage))
        };
        problems.filter_map(check).collect()
    }

    /// What went wrong while the speed of `test` was measured.
    fn beside_test(&self, test: &'a TimedTest) -> Vec<Check<'a>> {
        let held_back = test.result.held_back.iter();
        let mut checks: Vec<_> = held_back
            .map(|why| Subject::HeldBack(why).is(Passage::CannotTell))
            .collect();
        let experiment = self.recording.map(|one| &one.experiment);
        for gate in failures::while_timed(&test.result, experiment) {
            // The endless load can fill a server that the workload does not. If it does so to both, it has only spoilt their speed.
            let passage =
                Passage::failed_unless(self.both_runs().is_some() && gate.is_like_baseline());
            checks.push(Subject::FailuresWhileTimed(gate).is(passage));
        }
        checks.extend(
            test.wrong_nils
                .iter()
                .map(|nils| Subject::WrongNils(nils).is(Passage::Failed)),
        );
        checks
    }

    /// What the comparison with a stored baseline cannot show.
    fn of_stored_baseline(&self) -> Vec<Check<'a>> {
        let (Some(baseline), Some(run)) = (self.baseline, self.recording) else {
            return Vec::new();
        };
        let spoiling = diagnose(baseline).into_iter().filter(|problem| {
            matches!(
                problem,
                Problem::Warned {
                    harm: Harm::SpoilsMetrics,
                    ..
                }
            )
        });
        let lacks_memory = !changes::have_same_values([baseline, run].map(Recording::first_plan))
            && self
                .figures
                .iter()
                .all(|gate| gate.figure.unit() != Unit::Bytes);
        let subjects = spoiling
            .map(|problem| Subject::BaselineProblem(baseline, problem))
            .chain(lacks_memory.then_some(Subject::NoMemory));
        subjects
            .map(|subject| subject.is(Passage::CannotTell))
            .collect()
    }

    fn of_whole_runs(&self) -> Vec<Check<'a>> {
        let Some([baseline, _]) = self.both_runs() else {
            return self
                .whole_runs
                .iter()
                .map(|_| Subject::WholeRuns.is(Passage::CannotTell))
                .collect();
        };
        let mut problems = diagnose(baseline);
        problems.retain(|problem| {
            !matches!(problem, Problem::Failures(_))
                && problem.check(baseline.first_plan()).is_some()
        });
        problems
            .into_iter()
            .map(|problem| Subject::BaselineProblem(baseline, problem).is(Passage::CannotTell))
            .collect()
    }
}

fn crossed_limit(run: &Recording) -> Option<&str> {
    match &run.outcome {
        Outcome::Failed(why) if run.has_warning(warning::Kind::LimitCrossed) => Some(why),
        _ => None,
    }
}

fn of_test<'a>(test: &'a TimedTest, suite: &AbSuite) -> Vec<Check<'a>> {
    let judgement = &test.result.judgement;
    let metrics = judgement.candidate.iter();
    let metrics = metrics.map(|one| (Timed::Metric(one), Passage::of(judgement.of(one))));
    let commands =
        worse_commands(test).map(|(command, one)| (Timed::Command(command, one), Passage::Failed));
    let missing = judgement
        .missing
        .iter()
        .map(|metric| (Timed::Unmeasured(*metric), Passage::CannotTell));
    let mut all: Vec<_> = metrics.chain(commands).chain(missing).collect();
    let is_timed = suite
        .untimed
        .iter()
        .all(|untimed| untimed.name != test.name);
    if all.is_empty() && is_timed && judgement.wants_more() {
        all.push((Timed::TooFewPairs, Passage::CannotTell));
    }
    all.into_iter()
        .map(|(timed, passage)| Subject::Timed(test, timed).is(passage))
        .collect()
}

/// Returns the findings about single commands that fail `test`.
pub fn worse_commands(test: &TimedTest) -> impl Iterator<Item = (&CommandFinding, &Finding)> {
    let commands = test.result.judgement.commands.iter();
    let findings =
        commands.flat_map(|command| command.findings().map(move |finding| (command, finding)));
    findings.filter(|(_, finding)| finding.verdict == Difference::Worse)
}
