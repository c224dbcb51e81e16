//! Runs the A/B tests of several phases and variants. All get their first pairs before any gets more, so that each has a row in the verdict,
//! and none is measured longer once the gate has failed. With a time limit, the tests that the gate cannot pass without are decided first.

use cachebench_model::plan::Experiment;
use std::time::Duration;

use super::servers::Side;
use super::timed::{AbRun, Shared, Tell, compared_commands};
use super::whole::{self, Whole};
use super::{AbTest, Timing, preparation};
use crate::{RunError, StopFlag, free_memory};
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::modes::Mode;
use cachebench_model::plan::{Load, Phase, Plan};
use cachebench_model::recording::records::Outcome;
use cachebench_targets::{self as targets};
use cachebench_traces::Traces;
use cachebench_traces::check_traces::look;
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::ab::suite::{AbSuite, Untimed};
use cachebench_verdicts::gate::ab::{LOOKS, Rules};

/// The indices of a variant and of one of its phases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Test {
    pub variant: usize,
    pub phase: usize,
    pub timing: Timing,
    /// Multiplies the length of the pairs, also where a slow preparation has lengthened them already.
    pub pair_factor: u32,
    /// Whether the user has named the phase, or it is the last one.
    pub is_chosen_phase: bool,
    /// Whether the user has named the variant, or it is the first one.
    pub is_chosen_variant: bool,
}

impl Test {
    /// Whether the gate needs a verdict on this test, however short its time is.
    pub fn is_required(&self) -> bool {
        self.is_chosen_phase && self.is_chosen_variant
    }
}

/// Tests, each with the load of its phase.
type Loads = Vec<(Test, Load)>;

/// Like [`AbTest`], for several tests.
#[derive(Debug, Clone, Copy)]
pub struct Suite<'a> {
    pub baseline: &'a Experiment,
    pub candidate: &'a Experiment,
    pub traces: &'a Traces,
    /// In the order of the variants, and then of the phases.
    pub tests: &'a [Test],
    /// Whether the user has named the phases, so that one which cannot be timed is an error.
    pub are_phases_chosen: bool,
}

/// Runs the whole workload on both sides, and then times the tests until the verdict is certain, or the maximum number of pairs or the
/// `time_limit` is reached.
///
/// # Errors
///
/// When a target is not allowed, cannot be started or fails, or when the user or the time limit stops the test, before the first pair is
/// measured. After that, the result says that it is incomplete.
pub fn measure_suite(
    suite: &Suite<'_>,
    (rules, mut time_limit): (&Rules, Option<Duration>),
    tell: &Tell<'_>,
    mut whole: Whole<'_, '_>,
    interrupt: &StopFlag,
) -> Result<AbSuite, RunError> {
    let (tests, untimed) = suite.sort_out(rules)?;
    let mut variants: Vec<usize> = tests.iter().map(|(test, _)| test.variant).collect();
    variants.dedup();
    for variant in &variants {
        suite.check_servers(*variant, interrupt)?;
    }
    let plans = [
        with_names_of(suite.baseline, suite.candidate),
        with_names_of(suite.candidate, suite.baseline),
    ];
    let mut rules = rules.clone();
    rules.set_suite(
        &tests
            .iter()
            .map(|(_, load)| compared_commands(load))
            .collect::<Vec<_>>(),
    );
    whole.runs.timed_phases = tests.iter().map(|(test, _)| test.phase).collect();
    whole::run_both(
        whole::shortened(plans.clone()).each_ref(),
        (&rules, &mut time_limit),
        &mut whole,
        interrupt,
    )?;
    let [baseline, candidate] = plans.each_ref().map(|experiment| {
        let look = look(experiment, suite.traces).map_err(RunError::Trace)?;
        crate::resolve(experiment, &look, interrupt)
    });
    let resolved = [baseline?, candidate?];
    let shared = Shared {
        rules: &rules,
        runs: whole.runs,
        tell,
        interrupt: &interrupt.for_one_run().with_time_limit(time_limit),
        has_time_limit: time_limit.is_some(),
    };
    let has_failed = whole.runs.both.is_some() && (whole.have_failed)(whole.runs);
    let mut runs = suite.runs(tests, &resolved, shared);
    let ended = match time_limit {
        _ if has_failed => Ok(()),
        Some(_) => time_within_limit(&mut runs, interrupt),
        None => time(&mut runs, |_| true),
    };
    let is_out_of_time = matches!(ended, Err(RunError::Interrupted)) && !interrupt.is_stopped();
    close(runs, untimed, (ended, is_out_of_time))
}

/// A test that is not required and gets too little time for a verdict counts as not timed.
fn time_within_limit(runs: &mut [AbRun<'_>], by_user: &StopFlag) -> Result<(), RunError> {
    let mut ended = time(runs, Test::is_required);
    if ended.is_ok() && !runs.iter().any(AbRun::has_wrong_reply) {
        ended = time(runs, |test| !test.is_required());
    }
    let is_out_of_time = matches!(ended, Err(RunError::Interrupted)) && !by_user.is_stopped();
    let has_failed = runs
        .iter()
        .any(|run| run.has_wrong_reply() || run.judgement().overall() == Difference::Worse);
    for run in runs
        .iter_mut()
        .filter(|run| !run.test.is_required() && run.wants_more())
    {
        let is_hurried = ended.is_ok() && run.test.timing.pair < Timing::default().pair;
        if (is_out_of_time || is_hurried) && !has_failed {
            run.leave_out("too little time was left for a verdict; raise --time-limit");
        }
    }
    ended
}

fn time(runs: &mut [AbRun<'_>], is_due: fn(&Test) -> bool) -> Result<(), RunError> {
    for wanted in LOOKS {
        for run in runs
            .iter_mut()
            .filter(|run| is_due(&run.test) && run.wants_more())
        {
            // The leases keep other runs away from the keys of this test on external servers.
            let reservation = targets::reserve(&run.contest.plans(), run.interrupt);
            let _reservation =
                reservation.map_err(|error| RunError::unless_interrupted(error, run.interrupt))?;
            run.measure_up_to(wanted)?;
            if run.has_wrong_reply() {
                return Ok(());
            }
        }
        if runs
            .iter()
            .any(|run| run.judgement().overall() == Difference::Worse)
        {
            break;
        }
    }
    Ok(())
}

fn close(
    runs: Vec<AbRun<'_>>,
    mut untimed: Vec<Untimed>,
    (ended, is_out_of_time): (Result<(), RunError>, bool),
) -> Result<AbSuite, RunError> {
    let has_pairs = runs.iter().any(|run| !run.pairs.is_empty());
    let (outcome, reason) = match ended {
        Err(_) if !has_pairs && is_out_of_time => {
            let why = "the time limit ended the A/B test before its first measurement; raise --time-limit, or shorten --warm-up and the \
                       phases before the measured one";
            return Err(RunError::Target(why.to_owned()));
        }
        Err(error) if !has_pairs => return Err(error),
        Ok(()) => (Outcome::Complete, None),
        Err(_) if is_out_of_time => (
            Outcome::Complete,
            Some("the time was up; raise --time-limit"),
        ),
        Err(RunError::Interrupted) => (Outcome::Interrupted, Some("the gate was interrupted")),
        Err(error) => (
            Outcome::Failed(error.to_string()),
            Some("the gate could not finish"),
        ),
    };
    let mut tests = Vec::new();
    for run in runs {
        if run.pairs.is_empty() && run.launches == 0 {
            untimed.push(Untimed {
                name: run.name.clone(),
                reason: run
                    .left_out
                    .or(reason)
                    .unwrap_or("the gate had already failed")
                    .to_owned(),
                is_missing: reason.is_some() && run.left_out.is_none(),
            });
        }
        tests.extend(run.close(outcome.clone(), is_out_of_time));
    }
    Ok(AbSuite { tests, untimed })
}

impl<'a> Suite<'a> {
    fn name(&self, test: Test) -> String {
        let phases = &self.baseline.plan(test.variant).phases;
        let phase = phases.get(test.phase).map_or("", |phase| &phase.name);
        match self.baseline.variants.get(test.variant) {
            Some(variant) if self.baseline.variants.len() > 1 => {
                format!("{}: {phase}", variant.label)
            }
            _ => phase.to_owned(),
        }
    }

    /// Returns the tests that can be timed, each with its load, and the others.
    fn sort_out(&self, rules: &Rules) -> Result<(Loads, Vec<Untimed>), RunError> {
        let mut tests = Vec::new();
        let mut refused = Vec::new();
        for test in self.tests {
            match self.load_of(*test) {
                Ok(load) => tests.push((*test, load)),
                Err(reason) => refused.push((*test, reason)),
            }
        }
        let is_needed = |phase| {
            tests.is_empty()
                || self.are_phases_chosen && tests.iter().all(|(test, _)| test.phase != phase)
        };
        if let Some((_, reason)) = refused.iter().rfind(|(test, _)| is_needed(test.phase)) {
            return Err(RunError::NotAllowed(reason.clone()));
        }
        if tests.iter().any(|(_, load)| load.reads()) && !rules.clone().leave_out_hit_ratio() {
            let without_reads = tests.extract_if(.., |(_, load)| !load.reads());
            refused.extend(without_reads.map(|(test, _)| {
                (
                    test,
                    "no reads, and only the hit ratio is judged".to_owned(),
                )
            }));
        }
        // If the last phase cannot be timed, the one before it stands in.
        if !tests.iter().any(|(test, _)| test.is_required()) {
            let first = tests.first().map(|(test, _)| test.variant);
            if let Some((test, _)) = tests
                .iter_mut()
                .rfind(|(test, _)| Some(test.variant) == first)
            {
                (test.is_chosen_phase, test.is_chosen_variant) = (true, true);
            }
        }
        let untimed = refused.into_iter().map(|(test, reason)| Untimed {
            name: self.name(test),
            reason,
            is_missing: false,
        });
        Ok((tests, untimed.collect()))
    }

    /// The error says why an A/B test cannot follow the phase.
    fn load_of(
        &self,
        Test {
            variant,
            phase,
            is_chosen_phase,
            ..
        }: Test,
    ) -> Result<Load, String> {
        let plans = [self.baseline, self.candidate].map(|plan| plan.plan(variant));
        let plan = plans[0];
        let Some(measured) = plan.phases.get(phase).and_then(Phase::load) else {
            return Err(
                "an A/B test cannot measure a pause; choose another phase with --phase NAME"
                    .to_owned(),
            );
        };
        let together = plan.together_with(phase);
        for beside in &plan.phases[together.clone()] {
            let name = &beside.name;
            if measured.recorded.is_none()
                && beside.load().is_some_and(|load| load.recorded.is_some())
            {
                return Err(format!(
                    "the `replay` in `parallel` would end before the A/B test does; measure the replay itself with --phase {name}"
                ));
            }
        }
        if !is_chosen_phase
            && together.len() == 1
            && measured
                .operations
                .iter()
                .any(|operation| operation.blocks())
        {
            return Err("its blocking commands would wait for data that no phase adds meanwhile; choose other phases with --phase".to_owned());
        }
        let has_one_external = plans[0].target.is_external() != plans[1].target.is_external();
        if has_one_external && plans.iter().any(|plan| plan.clean_up != CleanUp::Always) {
            return Err("this `clean_up` cannot be in the A/B test, because only its external server would begin with keys; remove it".to_owned());
        }
        for plan in plans {
            Mode::AbTest.check_phases(plan, plan.together_with(phase))?;
            refuse_shared_files(plan)?;
        }
        Ok(measured.clone())
    }

    /// Refuses what the servers do not allow, before anything is sent.
    fn check_servers(&self, variant: usize, interrupt: &StopFlag) -> Result<(), RunError> {
        for plan in [self.baseline, self.candidate].map(|plan| plan.plan(variant)) {
            targets::permit(plan).map_err(RunError::of_target)?;
            let plan = crate::detect_cluster::resolve(plan, interrupt)?;
            free_memory::check(&plan, self.traces, interrupt).map_err(RunError::of_target)?;
        }
        Ok(())
    }

    fn runs<'r>(
        &self,
        tests: Loads,
        plans: &'r [Experiment; 2],
        shared: Shared<'r>,
    ) -> Vec<AbRun<'r>>
    where
        'a: 'r,
    {
        let has_reads = tests.iter().any(|(_, load)| load.reads());
        let all: Vec<Test> = tests.iter().map(|(test, _)| *test).collect();
        let runs = tests.into_iter().map(|(test, load)| {
            let (variant, phase) = (test.variant, test.phase);
            let contest = AbTest {
                baseline: &plans[0],
                candidate: &plans[1],
                traces: self.traces,
                variant,
                phase,
                timing: test.timing,
            };
            let earlier = all
                .iter()
                .filter(|other| other.variant == variant && other.phase < phase);
            let records = shared
                .runs
                .both
                .as_ref()
                .and_then(|[baseline, _]| baseline.variants.get(variant)?.repetitions.first());
            let records = records.map_or(&[][..], |repetition| &repetition.phases);
            let shortened = preparation::shortened(
                plans[0].plan(variant),
                earlier.map(|other| other.phase),
                records,
            );
            let sides = plans
                .each_ref()
                .map(|plan| Side::new(plan, variant, self.traces, shared.interrupt));
            let mut rules = shared.rules.clone();
            if has_reads && !load.reads() {
                rules.leave_out_hit_ratio();
            }
            AbRun::new(
                (self.name(test), test, contest, load, rules),
                sides,
                shortened,
                shared,
            )
        });
        runs.collect()
    }
}

/// Keys have a prefix on an external server. A server beside it gets the same names, because longer ones need more memory.
fn with_names_of(experiment: &Experiment, others: &Experiment) -> Experiment {
    let mut experiment = experiment.clone();
    for (own, other) in experiment.plans_mut().zip(others.plans()) {
        if other.target.is_external() && !own.target.is_external() {
            own.keys.clone_from(&other.keys);
            own.phases.clone_from(&other.phases);
        }
    }
    experiment
}

/// All instances of a server would append to the same files, and each launch would begin with the keys of those before.
fn refuse_shared_files(plan: &Plan) -> Result<(), String> {
    let appends = plan.directive("appendonly") == Some("yes");
    // A spawned server has a working directory of its own.
    let is_shared = |dir: &str| plan.target.is_embedded() || dir.starts_with('/');
    if appends && !plan.target.is_external() && plan.directive("dir").is_some_and(is_shared) {
        let why = "the servers of an A/B test would share the append-only file in `dir`; remove `dir`, and each gets a temporary folder";
        return Err(why.to_owned());
    }
    Ok(())
}
