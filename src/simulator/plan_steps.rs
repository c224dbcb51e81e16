//! Generates or reads the steps of a plan, phase by phase.

use std::collections::HashSet;
use std::sync::Arc;

use super::command_shape::Translation;
use super::driver::{self, TurnStart};
use super::error::SimulateError;
use super::generated_steps::GeneratedSteps;
use super::key_sampling::KeySampling;
use super::plan_requests::fills;
use super::read_ahead;
use super::recorded_steps::{Defaults, RecordedSteps};
use super::steps::{SharedKeys, Steps};
use super::timing::{GeneratedClock, Progress, ReplayClock, closed_loop_rate_of};
use super::turns::{self, Turns};
use super::value_sizes::ValueSizes;
use cachebench_model::plan::{PhaseEnd, Plan};
use cachebench_traces::Traces;
use cachebench_traces::reactions::Script;
use cachebench_traces::trace::replayed::{Commands, Coverage};
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::{Births, KeyNames, ValueGenerator};

/// The steps of a plan in virtual time.
pub(super) struct PlanSteps<'a> {
    plan: &'a Plan,
    traces: &'a Traces,
    pub(super) defaults: Defaults,
    /// Whether a replay begins by writing the keys that existed before its log.
    pub(super) has_initial_keys: bool,
    pub(super) turns: Turns<'a, Source>,
    births: Births,
    /// The number of the repetition, from 0.
    pub(super) repetition: u64,
    /// See [`GeneratedSteps::requested`].
    pub(super) requested: KeySampling,
    /// What was done with the records of the trace of each phase that has ended.
    pub(super) coverage: Vec<(usize, Coverage)>,
}

pub(super) enum Source {
    Recorded(Box<RecordedSteps>),
    Generated(Box<GeneratedSteps>),
}

impl turns::Source for Source {
    fn progress(&mut self) -> &mut Progress {
        match self {
            Self::Recorded(source) => &mut source.clock.progress,
            Self::Generated(source) => &mut source.clock.progress,
        }
    }
}

impl<'a> PlanSteps<'a> {
    pub(super) fn new(plan: &'a Plan, traces: &'a Traces, sizes: ValueSizes) -> Self {
        Self {
            plan,
            traces,
            defaults: Defaults {
                names: KeyNames::new(&plan.keys),
                values: ValueGenerator::of(&plan.keys, &plan.values, plan.seed),
                sizes,
            },
            has_initial_keys: true,
            turns: Turns::new(plan),
            births: Births::default(),
            repetition: 0,
            requested: KeySampling::new(1.0),
            coverage: Vec::new(),
        }
    }

    /// Returns an empty chunk for the steps of `plan`. If only some keys are sampled, this reads the whole plan once.
    pub(super) fn chunk(
        plan: &Plan,
        traces: &Traces,
        sampling: KeySampling,
    ) -> Result<Steps, SimulateError> {
        let mut shared = HashSet::new();
        if !sampling.is_exact()
            && let SharedKeys::Collecting(all) = Self::after_all(plan, traces, sampling)?.shared
        {
            shared = all;
        }
        let mut steps = Steps::new(sampling, SharedKeys::Known(shared));
        if plan.survival.probe {
            // Survival is reported by the numbers that the keys have in the workload.
            let (names, mut name) = (KeyNames::new(&plan.keys), Vec::new());
            for key in 0..plan.keys.count {
                name.clear();
                names.append(key, &mut name);
                steps.number(0, &name);
            }
        }
        Ok(steps)
    }

    /// Reads all steps of `plan` without executing them, and returns the empty chunk that follows them. It knows all keys.
    pub(super) fn after_all(
        plan: &Plan,
        traces: &Traces,
        sampling: KeySampling,
    ) -> Result<Steps, SimulateError> {
        let mut steps = Steps::new(sampling, SharedKeys::Collecting(HashSet::new()));
        let mut reader = PlanSteps::new(plan, traces, ValueSizes::new(plan, None, false));
        driver::read_all(&mut reader, &mut steps, |_| ())?;
        Ok(steps)
    }
}

impl driver::Source for PlanSteps<'_> {
    type Chunk = Steps;

    fn next_turn(&mut self) -> Result<Option<TurnStart>, SimulateError> {
        let (plan, traces) = (self.plan, self.traces);
        let turn = self.turns.next(|index, load, began_ms| {
            let Some(recorded) = &load.recorded else {
                let traffic =
                    PhaseTraffic::of(plan, load, index, self.repetition, 1).after(&self.births);
                let clock = GeneratedClock::new(
                    load,
                    closed_loop_rate_of(plan, index),
                    traffic.arrivals(),
                    began_ms,
                );
                let mut steps = GeneratedSteps::new(&traffic, clock);
                steps.requested = self.requested;
                return Ok(Source::Generated(Box::new(steps)));
            };
            let reactions = traces.reactions(load).map_err(SimulateError::Trace)?;
            // A phase that ends early must count the records up to its end.
            let needs_file =
                reactions.coverage_in_memory().is_none() || load.until != PhaseEnd::Count(u64::MAX);
            Ok(Source::Recorded(Box::new(RecordedSteps {
                trace: needs_file
                    .then(|| read_ahead::open(recorded, traces))
                    .transpose()
                    .map_err(SimulateError::Trace)?,
                translation: Translation::new(Arc::clone(&reactions)),
                commands: Commands::default(),
                script: Script::new(reactions, load, self.defaults.values.clone()),
                is_loading: self.has_initial_keys && plan.starts_empty(index),
                phase: index,
                clock: ReplayClock::new(plan, traces, load, recorded, began_ms),
                fills: fills(load),
            })))
        });
        for (index, source) in self.turns.ended.drain(..) {
            if let Source::Recorded(source) = source {
                self.coverage.push((index, source.coverage().clone()));
            }
        }
        turn
    }

    fn share_done(&mut self) -> Option<f64> {
        self.turns.share_done()
    }

    fn read(&mut self, steps: &mut Steps) -> Result<bool, SimulateError> {
        steps.clear();
        match self.turns.current() {
            None => {}
            Some(Source::Recorded(source)) => source.read(steps, &mut self.defaults)?,
            Some(Source::Generated(source)) => source.read(steps, &self.defaults.sizes),
        }
        // With `--sample`, a chunk can be full of the words of commands that are not executed.
        Ok(!steps.list.is_empty() || steps.is_full())
    }
}
