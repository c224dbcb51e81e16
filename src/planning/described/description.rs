//! The traffic of one stage of a workload, with the keys that other stages leave.

use super::stages::{self, Stage};
use super::streams::{Stream, Streams};
use super::{leftovers, usage};
use cachebench_model::plan::Plan;
use cachebench_model::server_memory::ServerMemory;
use cachebench_simulator::key_effects::KeyEffects;

pub(super) struct Description<'a> {
    pub(super) plan: &'a Plan,
    pub(super) effects: KeyEffects,
    /// Those that read or store keys.
    pub(super) stages: Vec<Stage<'a>>,
}

impl<'a> Description<'a> {
    /// `given_per_s` is the rate of a closed loop.
    pub(super) fn of(
        plan: &'a Plan,
        server: Option<ServerMemory>,
        given_per_s: Option<f64>,
    ) -> Self {
        let mut description = Self {
            plan,
            effects: KeyEffects::of(plan, server),
            stages: Vec::new(),
        };
        let mut stages = stages::of(plan, given_per_s);
        stages.retain(|stage| !description.streams(stage).all.is_empty());
        description.stages = stages;
        description
    }

    pub(super) fn streams(&self, stage: &Stage<'_>) -> Streams {
        let mut streams = Streams::of(self.plan, &self.effects, stage);
        streams
            .all
            .retain(|stream| !usage::classes(stream).is_empty());
        let omissions = self.effects.omissions;
        streams.note(
            omissions.growth,
            "the size of a key depends on the commands that it has got",
        );
        streams.note(
            omissions.conditions,
            "what its commands do depends on values or on other keys",
        );
        streams
    }

    /// The streams of the stage at a `place`, with the keys of all stages before `end`. See [`leftovers::add`] for the time.
    pub(super) fn with_leftovers(&self, place: usize, end: usize) -> (Streams, Option<f64>) {
        let mut streams = self.streams(&self.stages[place]);
        let expiring_s = leftovers::add(
            &mut streams,
            self.plan,
            &self.effects,
            &self.stages[..end].concat(),
        );
        (streams, expiring_s)
    }

    pub(super) fn is_measured(&self, stage: &Stage<'_>) -> bool {
        stage
            .iter()
            .any(|sender| !sender.loads() && !self.plan.phases[sender.phase].is_warm_up)
    }

    /// The different keys that a stage reads in so many seconds.
    pub(super) fn read_keys(&self, stage: &Stage<'_>, seconds: f64) -> f64 {
        let streams = self.streams(stage).all.into_iter().filter(Stream::reads);
        let classes = streams.flat_map(|stream| usage::classes(&stream));
        classes
            .map(|class| class.keys_and_misses(Default::default(), seconds)[0])
            .sum()
    }

    pub(super) fn name(&self, stage: &Stage<'_>) -> String {
        stage
            .iter()
            .map(|sender| format!("`{}`", self.plan.phases[sender.phase].name))
            .collect::<Vec<_>>()
            .join(" with ")
    }
}
