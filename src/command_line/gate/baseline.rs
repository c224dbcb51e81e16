//! Compares a run with a stored baseline. If chance or another release of cachebench could explain a difference, it runs the workload
//! again to check that.

use super::{old_baseline, unmeasured};
use crate::command_line::terminal::long_step::LongStep;
use cachebench_model::plan::Experiment;
use cachebench_model::recording::provenance::BEHAVIOUR;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_report::gate::Basis;
use cachebench_runner::{self as runner, NoObserver, StopFlag};
use cachebench_traces::Traces;
use cachebench_verdicts::difference::runs;
use cachebench_verdicts::gate::exact::{self, FigureGate};
use cachebench_verdicts::gate::settings;
use cachebench_workload::tolerance::Allowance;

/// Number of repetitions that show the scatter between seeds if the baseline has only one.
const SEEDS: u32 = 5;

/// What further runs need.
#[derive(Default)]
pub(super) struct Rerun {
    /// The plan with which the gate has made the candidate's recording; `None` for stored results.
    pub(super) experiment: Option<Experiment>,
    pub(super) traces: Traces,
    pub(super) interrupt: StopFlag,
    pub(super) is_quiet: bool,
}

#[derive(Default)]
pub(super) struct Compared {
    pub(super) gates: Vec<FigureGate>,
    /// The results that take the place of a baseline from an earlier release.
    pub(super) measured_again: Option<Recording>,
    /// They name the further runs that have failed.
    pub(super) notes: Vec<String>,
}

/// `candidate` keeps the variation between seeds if that is measured, so that its stored results give the same verdict.
pub(super) fn compare(
    baseline: &Recording,
    candidate: &mut Recording,
    (allowances, basis): (&[Allowance], &Basis<'_>),
    rerun: &Rerun,
) -> Compared {
    let mut compared = Compared::default();
    let update = |compared: &mut Compared, candidate: &Recording| {
        let again = compared.measured_again.as_ref();
        compared.gates = exact::compare(again.unwrap_or(baseline), candidate, allowances);
        if again.is_none() {
            exact::excuse_releases(
                &mut compared.gates,
                (baseline, &basis.baseline),
                (candidate, &basis.candidate),
            );
        }
    };
    update(&mut compared, candidate);
    if candidate.outcome != Outcome::Complete {
        return compared;
    }
    let is_outdated = basis.baseline.behaviour_of(baseline) < BEHAVIOUR
        && basis.candidate.behaviour_of(candidate) == BEHAVIOUR
        && old_baseline::is_of_own_server(baseline);
    // What this release has gained could make up for what a changed setting loses.
    if is_outdated && (compared.has_failed() || settings::are_changed(baseline, candidate)) {
        compared.measured_again = compared.attempt(
            "running the baseline's workload with this release",
            rerun,
            || old_baseline::measure_again(baseline, candidate, rerun),
        );
        update(&mut compared, candidate);
    }
    let is_exact = exact::repeat_exactly(baseline, candidate);
    // Another person's server gets no load that the workload does not state.
    let may_run_again = !exact::is_simulated(candidate)
        && !candidate
            .experiment
            .plans()
            .any(|plan| plan.target.is_external());
    let lacks_variation = baseline.first_plan().repeat < 2 && candidate.seed_variation.is_empty();
    // For results that vary, a tolerance takes the place of the variation.
    let needs_variation = compared
        .gates
        .iter()
        .any(|one| !one.gate.held && (is_exact || one.figure.tolerance(allowances).is_none()));
    if may_run_again && lacks_variation && needs_variation {
        let seeds = compared.attempt("measuring the variation between seeds", rerun, || {
            let mut experiment = match &rerun.experiment {
                Some(experiment) => experiment.clone(),
                None => unmeasured::repeatable_plan(candidate, &rerun.traces)?,
            };
            experiment.plans_mut().for_each(|plan| plan.repeat = SEEDS);
            rerun.run(&experiment)
        });
        candidate.seed_variation = seeds.iter().flat_map(runs::seed_variation).collect();
        update(&mut compared, candidate);
    }
    compared
}

impl Compared {
    fn has_failed(&self) -> bool {
        self.gates.iter().any(|one| !one.gate.held)
    }

    fn attempt(
        &mut self,
        what: &str,
        rerun: &Rerun,
        run: impl FnOnce() -> Result<Recording, String>,
    ) -> Option<Recording> {
        let _step = LongStep::begin(what, rerun.is_quiet);
        let result = run().inspect_err(|why| {
            self.notes
                .push(format!("The verdict was made without {what}: {why}."))
        });
        result.ok()
    }
}

impl Rerun {
    /// Returns the results of a complete run, or why there are none.
    pub(super) fn run(&self, experiment: &Experiment) -> Result<Recording, String> {
        let recording = runner::run(
            experiment,
            &self.traces,
            Vec::new(),
            &mut NoObserver,
            &self.interrupt,
        )
        .map_err(|error| error.to_string())?;
        match &recording.outcome {
            Outcome::Complete => Ok(recording),
            Outcome::Interrupted => Err("interrupted".to_owned()),
            Outcome::Failed(why) => Err(why.clone()),
        }
    }
}

/// Lets `plan` poll its keys on a real server if `baseline` has, because the polls take memory from the keys.
pub(super) fn poll_as_in(baseline: &Recording, experiment: &mut Experiment) {
    let has_ages = baseline.repetitions().any(|repetition| {
        repetition
            .fates
            .as_ref()
            .is_some_and(|fates| fates.all.eviction_age.is_some())
    });
    if has_ages && !exact::is_simulated(baseline) && !baseline.first_plan().target.is_embedded() {
        for own in experiment.plans_mut() {
            own.following.wants_fates |= own.survival.probe && !own.target.is_embedded();
        }
    }
}
