//! What each operation of a workload does to the keys of each key space: the one description that `simulate` and `plan` use.
//!
//! No command is interpreted here. A server without sockets executes the commands that a run sends, with their keys missing and with
//! their keys present, and reports the accesses, the memory and the TTL.

mod effect;
mod probe;
mod shape;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use crate::generated_steps::{has_own_effect, is_executed};
use crate::key_forms::KeyForms;
use crate::request::Accesses;
use crate::steps::Writes;
use cachebench_model::plan::{Effect, FollowUpCondition, Load, Operation, Plan, Ttl, chain};
use cachebench_model::server_memory::ServerMemory;
use cachebench_traces::execution::{Executable, KeyState};
use cachebench_traffic::{KeyNames, ValueGenerator};
pub use effect::KeyEffect;
use probe::{DRAWN_TTL_MS, Numbers, Observed, Probe, Sent};
pub use shape::KeyShape;
use shape::Named;

/// A key that still has this TTL after a request has kept it.
const OLD_TTL_MS: u64 = 2 * DRAWN_TTL_MS;

/// What the effects leave out. A cache that needs it must execute every command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Omissions {
    /// What a request does depends on the contents of its key, or on other keys.
    pub conditions: bool,
    /// The memory of a key depends on the requests that it has got.
    pub growth: bool,
    /// A read returns only a part of its key.
    pub partial_reads: bool,
}

/// The effects of all generated requests of a plan.
pub struct KeyEffects {
    /// By the indices of the phase, the operation and the key space.
    effects: BTreeMap<[usize; 3], Vec<KeyEffect>>,
    pub shapes: Vec<KeyShape>,
    pub omissions: Omissions,
    probe: Probe,
    names: KeyNames,
    values: ValueGenerator,
}

/// A request for a key of a key space.
struct Trial {
    sent: Sent,
    space: usize,
    drawn_ttl: Ttl,
    /// The shapes of the keys that it names.
    shapes: BTreeMap<usize, Named>,
}

/// The keys of each key space. A workload without any has one range.
pub fn space_ranges(plan: &Plan) -> Vec<Range<u64>> {
    let named = plan.keys.spaces.iter().map(|space| space.keys.clone());
    named
        .chain(plan.keys.spaces.is_empty().then_some(0..plan.keys.count))
        .collect()
}

/// The phases that generate requests for keys, with their indices.
fn generated(plan: &Plan) -> impl Iterator<Item = (usize, &Load)> {
    let loads = plan
        .phases
        .iter()
        .enumerate()
        .filter_map(|(index, phase)| Some((index, phase.load()?)));
    loads.filter(|(_, load)| load.recorded.is_none() && load.fan_out.is_none())
}

/// Whether the text of the commands shows conditions that a trial need not meet: scripts, dates, and keys that depend on each other.
pub(crate) fn has_written_conditions(plan: &Plan, forms: &KeyForms) -> bool {
    let has_condition = |load: &Load, operation: &Operation| {
        let own = forms.of_operation(operation);
        let has_other_key = |other: &Operation| {
            forms
                .of_operation(other)
                .iter()
                .any(|form| own.first() != Some(form))
        };
        let after_miss = operation
            .follow
            .filter(|follow| follow.when == FollowUpCondition::Miss);
        let mut refill = after_miss
            .into_iter()
            .flat_map(|follow| chain(&load.operations, follow.operation, |_| true));
        let is_opaque = has_own_effect(operation) && operation.effect.may_miss()
            || Executable::of(&[operation.command()]).is_some_and(Executable::uses_unnamed_keys);
        is_executed(operation)
            && (is_opaque || operation.expires_at_a_date() || has_other_key(operation))
            || refill.any(|index| load.operations.get(index).is_some_and(has_other_key))
    };
    forms.are_random()
        || generated(plan).any(|(_, load)| {
            load.operations
                .iter()
                .any(|operation| has_condition(load, operation))
        })
}

impl KeyEffects {
    /// Keys take as much memory as on `server`.
    pub fn of(plan: &Plan, server: Option<ServerMemory>) -> Self {
        let forms = KeyForms::of(plan);
        let mut all = Self {
            effects: BTreeMap::new(),
            shapes: Vec::new(),
            omissions: Omissions {
                conditions: has_written_conditions(plan, &forms),
                ..Omissions::default()
            },
            probe: Probe::new(plan, server),
            names: KeyNames::new(&plan.keys),
            values: ValueGenerator::of(&plan.keys, &plan.values, plan.seed),
        };
        let trials: Vec<_> = generated(plan)
            .flat_map(|(phase, load)| all.trials(plan, &forms, phase, load))
            .collect();
        trials.iter().for_each(|trial| all.find_created_keys(trial));
        for trial in &trials {
            let effects = all.effects_of(trial);
            all.effects.insert(
                [trial.sent.phase, trial.sent.operation, trial.space],
                effects,
            );
        }
        // A collection whose size varies disappears with its last element.
        let may_take_elements = |operation: &Operation| {
            matches!(operation.effect, Effect::Alter | Effect::Other)
                && operation.is_write()
                && !operation.command().to_ascii_lowercase().ends_with("expire")
        };
        all.omissions.conditions |= all.omissions.growth
            && generated(plan).any(|(_, load)| load.operations.iter().any(may_take_elements));
        all
    }

    /// What an operation of a phase does if it requests a key of this key space.
    pub fn of_request(&self, phase: usize, operation: usize, space: usize) -> &[KeyEffect] {
        self.effects
            .get(&[phase, operation, space])
            .map_or(&[], Vec::as_slice)
    }

    /// The memory of the key with a `shape` that belongs to the requested `key`, whose values have `value_bytes`.
    #[inline]
    pub fn bytes(&mut self, shape: usize, key: u64, value_bytes: u64, has_ttl: bool) -> u32 {
        self.shapes[shape].bytes(
            &mut self.probe,
            key,
            self.names.length(key),
            value_bytes,
            has_ttl,
        )
    }

    /// The name of the key with a `shape` that belongs to the requested `key`.
    pub fn name(&mut self, shape: usize, key: u64) -> Vec<u8> {
        self.shapes[shape]
            .named
            .name(&mut self.probe, key, Numbers::Lowest)
    }

    /// A key of each shape that the workload writes.
    pub(crate) fn created(&self) -> impl Iterator<Item = KeyState> {
        self.shapes
            .iter()
            .filter_map(|shape| Some(shape.created?.1))
    }

    fn trials(&mut self, plan: &Plan, forms: &KeyForms, phase: usize, load: &Load) -> Vec<Trial> {
        self.probe.add_phase(plan, phase, load);

        let separate = load.cycle.iter().flat_map(|cycle| &cycle.separate);
        let ranges: Vec<_> = separate.map(|own| &own.keys).chain([&load.keys]).collect();
        let mut trials = Vec::new();
        for (space, keys) in space_ranges(plan).into_iter().enumerate() {
            let is_reached = ranges
                .iter()
                .any(|range| range.start < keys.end && keys.start < range.end.max(1));
            for (index, operation) in load.operations.iter().enumerate() {
                if operation.share <= 0.0 || !operation.space.map_or(is_reached, |own| own == space)
                {
                    continue;
                }
                let sent = Sent {
                    phase,
                    operation: index,
                    key: keys.end.saturating_sub(1),
                };
                let mut shapes = BTreeMap::new();
                for operation in chain(&load.operations, index, |_| true) {
                    for (place, form) in forms
                        .of_operation(&load.operations[operation])
                        .into_iter()
                        .enumerate()
                    {
                        let named = Named {
                            command: Sent { operation, ..sent },
                            place,
                        };
                        shapes
                            .entry(self.shape_index(form, space, named))
                            .or_insert(named);
                    }
                }
                let drawn_ttl = *load.options.space_ttls.get(space).unwrap_or(&load.ttl);
                trials.push(Trial {
                    sent,
                    space,
                    drawn_ttl,
                    shapes,
                });
            }
        }
        trials
    }

    fn shape_index(
        &mut self,
        form: &crate::key_forms::KeyForm,
        space: usize,
        named: Named,
    ) -> usize {
        if let Some(known) = self
            .shapes
            .iter()
            .position(|shape| shape.form == *form && shape.space == space)
        {
            return known;
        }
        let key = named.command.key;
        let name = named.name(&mut self.probe, key, Numbers::Lowest);
        for other in 0..self.shapes.len() {
            // `user:{i}` can be another way to write `{key}`.
            self.omissions.conditions |=
                self.shapes[other].space == space && self.name(other, key) == name;
        }
        self.shapes.push(KeyShape {
            form: form.clone(),
            space,
            named,
            created: None,
            may_lack_ttl: false,
            has_unknown_size: false,
            string_name_bytes: Some(name.len() as isize - self.names.length(key) as isize),
            measured: Default::default(),
        });
        self.shapes.len() - 1
    }

    fn find_created_keys(&mut self, trial: &Trial) {
        let key = trial.sent.key;
        self.probe.remove_all();
        self.probe.send(trial.sent, Numbers::Lowest);
        for (index, named) in &trial.shapes {
            let name = named.name(&mut self.probe, key, Numbers::Lowest);
            let lacks_ttl = self.probe.observed(&name).ttl_ms.is_none();
            // The memory of two keys is comparable only if both have a TTL.
            self.probe.set_ttl(&name, Some(OLD_TTL_MS));
            let Some(state) = self.probe.observed(&name).state else {
                continue;
            };
            let shape = &mut self.shapes[*index];
            shape.may_lack_ttl |= lacks_ttl;
            if state.type_name != "string" || state.length != self.values.length(key) as u64 {
                shape.string_name_bytes = None;
            }
            let (_, known) = *shape.created.get_or_insert((trial.sent, state));
            self.omissions.growth |= known != state;
            if state.bytes > known.bytes {
                shape.created = Some((trial.sent, state));
            }
        }
    }

    /// Sends a request, and returns what it does to each of its keys.
    fn observe(&mut self, trial: &Trial, numbers: Numbers) -> Vec<Observed> {
        let errors = self.probe.executor.errors;
        self.probe.send(trial.sent, numbers);
        let has_failed = self.probe.executor.errors > errors;
        let observed = |(index, named): (&usize, &Named)| {
            let name = named.name(&mut self.probe, trial.sent.key, numbers);
            let observed = self.probe.observed(&name);
            let shape = &mut self.shapes[*index];
            if shape.created.is_none() && observed.exists {
                shape.has_unknown_size |= has_failed;
            } else {
                self.omissions.conditions |= has_failed;
            }
            observed
        };
        trial.shapes.iter().map(observed).collect()
    }

    fn on_missing_keys(&mut self, trial: &Trial, numbers: Numbers) -> Vec<Observed> {
        self.probe.remove_all();
        self.observe(trial, numbers)
    }

    fn on_existing_keys(
        &mut self,
        trial: &Trial,
        numbers: Numbers,
        ttl_ms: Option<u64>,
    ) -> Vec<Observed> {
        self.probe.remove_all();
        // The request that creates one key can change the TTL of another, so each gets its TTL a second time.
        for shape in trial.shapes.keys().chain(trial.shapes.keys()) {
            self.shapes[*shape].create(&mut self.probe, trial.sent.key, ttl_ms);
        }
        self.observe(trial, numbers)
    }

    fn effects_of(&mut self, trial: &Trial) -> Vec<KeyEffect> {
        let both = [Numbers::Lowest, Numbers::Highest];
        let missing = both.map(|numbers| self.on_missing_keys(trial, numbers));
        let existing = both.map(|numbers| self.on_existing_keys(trial, numbers, Some(OLD_TTL_MS)));
        let with_other_ttls = [Some(1), None].map(|ttl_ms| {
            (
                ttl_ms,
                self.on_existing_keys(trial, Numbers::Lowest, ttl_ms),
            )
        });
        let mut effects = Vec::new();
        for (place, shape) in trial.shapes.keys().copied().enumerate() {
            let [missing, existing] =
                [&missing, &existing].map(|both| [both[0][place], both[1][place]]);
            let miss = missing[0];
            let hit = existing[0];
            let keeps_ttl = hit.ttl_ms == Some(OLD_TTL_MS);
            let effect = KeyEffect {
                shape,
                reads: miss.hits + miss.misses,
                creates: miss.exists.then(|| ttl(missing, trial.drawn_ttl)),
                is_refill: miss.first_write == Some(Writes::AfterMiss),
                deletes: !hit.exists,
                changes: hit.first_write.is_some(),
                new_ttl: (hit.exists && !keeps_ttl).then(|| ttl(existing, trial.drawn_ttl)),
                accesses: Accesses::new(hit.accesses, miss.accesses),
            };
            let depends_on_ttl = with_other_ttls.iter().any(|(before, after)| {
                let can_occur = before.is_some() || self.shapes[shape].may_lack_ttl;
                can_occur && after[place].ttl_ms != if keeps_ttl { *before } else { hit.ttl_ms }
            });
            let sees_own_writes =
                miss.hits + hit.misses > 0 || miss.first_write.is_some() && !miss.exists;
            self.omissions.conditions |= effect.steps().is_none()
                || depends_on_ttl
                || sees_own_writes
                || hit.exists != existing[1].exists;
            self.compare_with_shape(shape, trial.sent.key, existing);
            effects.push(effect);
        }
        effects
    }

    fn compare_with_shape(&mut self, shape: usize, key: u64, after: [Observed; 2]) {
        let shape = &self.shapes[shape];
        let Some((_, before)) = shape.created else {
            return;
        };
        let whole_bytes = shape.elements() * self.values.length(key) as u64;
        for after in after {
            self.omissions.growth |= after
                .state
                .is_some_and(|state| state.length != before.length);
            self.omissions.partial_reads |= after.names_fields
                || after.hits > 0 && after.accesses > 0 && after.replied_bytes < whole_bytes;
        }
    }
}

/// The TTL that a request sets, from the key after that request with the lowest and with the highest random numbers.
fn ttl(after: [Observed; 2], drawn: Ttl) -> Ttl {
    match after.map(|key| key.ttl_ms) {
        [None, _] => Ttl::None,
        [Some(DRAWN_TTL_MS), _] => drawn,
        [Some(min), Some(max)] if min < max => Ttl::Uniform {
            min: Duration::from_millis(min),
            max: Duration::from_millis(max),
        },
        [Some(ttl_ms), _] => Ttl::After(Duration::from_millis(ttl_ms)),
    }
}
