//! Generates or reads the steps of a plan, phase by phase.

use std::collections::HashSet;

use super::generated_steps::GeneratedSteps;
use super::key_sampling::KeySampling;
use super::plan_requests::fills;
use super::recorded_steps::{Defaults, RecordedSteps};
use super::steps::{SharedKeys, Steps};
use super::timing::{GeneratedClock, ReplayClock, closed_loop_rate, wait_ms};
use super::value_sizes::ValueSizes;
use super::{SimulateError, read_ahead};
use crate::loadgen::PhaseTraffic;
use crate::trace::replayed::{Commands, Coverage};
use crate::traffic::{KeyNames, ValueGenerator};
use crate::workload::plan::{Action, Plan};

/// The steps of a plan in virtual time. Phases that run in parallel follow each other here.
pub(super) struct PlanSteps<'a> {
    plan: &'a Plan,
    pub(super) defaults: Defaults,
    now_ms: u64,
    source: Source<'a>,
    /// What was done with the records of the trace of each phase that has ended.
    pub(super) coverage: Vec<(usize, Coverage)>,
}

enum Source<'a> {
    /// No more steps, because the phase has ended or is a pause.
    None,
    Recorded(usize, Box<RecordedSteps>),
    Generated(Box<GeneratedSteps<'a>>),
}

impl<'a> PlanSteps<'a> {
    pub(super) fn new(plan: &'a Plan, sizes: ValueSizes) -> Self {
        Self {
            plan,
            defaults: Defaults {
                names: KeyNames::new(&plan.keys),
                values: ValueGenerator::of(&plan.keys, &plan.values, plan.seed),
                sizes,
            },
            now_ms: 0,
            source: Source::None,
            coverage: Vec::new(),
        }
    }

    /// Returns an empty chunk for the steps of `plan`. If only some keys are sampled, this reads the whole plan once.
    pub(super) fn chunk(plan: &Plan, sampling: KeySampling) -> Result<Steps, SimulateError> {
        let mut shared = HashSet::new();
        if !sampling.is_exact()
            && let SharedKeys::Collecting(all) = Self::after_all(plan, sampling)?.shared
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
    pub(super) fn after_all(plan: &Plan, sampling: KeySampling) -> Result<Steps, SimulateError> {
        let mut steps = Steps::new(sampling, SharedKeys::Collecting(HashSet::new()));
        let mut reader = PlanSteps::new(plan, ValueSizes::new(plan, None, false));
        for index in 0..plan.phases.len() {
            reader.begin(index)?;
            while reader.read(&mut steps)? {}
        }
        Ok(steps)
    }

    /// Starts the phase with this `index`.
    pub(super) fn begin(&mut self, index: usize) -> Result<(), SimulateError> {
        let plan = self.plan;
        let Some(phase) = plan.phases.get(index) else {
            return Ok(());
        };
        self.now_ms = self.now_ms.saturating_add(wait_ms(plan, phase));
        let Action::Load(load) = &phase.action else {
            return Ok(());
        };
        self.source = match &load.recorded {
            Some(recorded) => {
                let steps = RecordedSteps {
                    trace: read_ahead::open(recorded).map_err(SimulateError::Trace)?,
                    commands: Commands::default(),
                    clock: ReplayClock::new(plan, load, recorded, self.now_ms),
                    fills: fills(load),
                };
                Source::Recorded(index, Box::new(steps))
            }
            None => {
                let traffic = PhaseTraffic::of(plan, load, index, 0, 1);
                let clock = GeneratedClock::new(
                    load,
                    closed_loop_rate(plan),
                    traffic.arrivals(),
                    self.now_ms,
                );
                Source::Generated(Box::new(GeneratedSteps::new(&traffic, clock)))
            }
        };
        Ok(())
    }

    /// Replaces the steps in `steps` by the next ones of the phase. Returns false at the end of the phase.
    pub(super) fn read(&mut self, steps: &mut Steps) -> Result<bool, SimulateError> {
        steps.clear();
        match &mut self.source {
            Source::None => {}
            Source::Recorded(_, source) => {
                source.read(steps, &mut self.defaults)?;
                self.now_ms = source.clock.now_ms;
            }
            Source::Generated(source) => {
                source.read(steps, &self.defaults.sizes);
                self.now_ms = source.clock.now_ms;
            }
        }
        // With `--sample`, a chunk can be full of the words of commands that are not executed.
        let has_more = !steps.list.is_empty() || steps.is_full();
        if !has_more
            && let Source::Recorded(index, source) =
                std::mem::replace(&mut self.source, Source::None)
        {
            self.coverage
                .push((index, source.commands.coverage().clone()));
        }
        Ok(has_more)
    }
}
