//! Converts the generated requests of a phase to steps. The commands are those that a run sends.

use std::rc::Rc;

use super::key_forms::named_keys;
use super::key_sampling::KeySampling;
use super::request::{Kind, Request};
use super::steps::{Reads, Role, Step, Steps, Writes};
use super::timing::GeneratedClock;
use super::value_sizes::ValueSizes;
use cachebench_model::command_table::Command;
use cachebench_model::plan::{Effect, FollowUpCondition, Operation};
use cachebench_traces::execution::Executable;
use cachebench_traffic::belady::Use;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::phase::regenerated_commands::RegeneratedCommands;
use cachebench_traffic::rng::mix;
use cachebench_traffic::{KeyNames, ValueGenerator};
use cachebench_workload::commands::effect_of;

/// The requests of a phase without a trace.
pub(super) struct GeneratedSteps {
    operations: Rc<[Operation]>,
    roles: Vec<Role>,
    commands: RegeneratedCommands,
    pub(super) clock: GeneratedClock,
    /// The requests for other keys are left out, whichever keys their commands name.
    pub(super) requested: KeySampling,
    names: KeyNames,
    values: ValueGenerator,
    /// Buffers for the keys of a request, and for an encoded command.
    keys: Vec<u64>,
    encoded: Vec<u8>,
}

/// A request of a workload.
#[derive(Clone, Copy)]
struct Sent<'k> {
    operation: usize,
    keys: &'k [u64],
    /// Whether it is sent only after a miss.
    is_after_miss: bool,
}

impl GeneratedSteps {
    pub(super) fn new(traffic: &PhaseTraffic<'_>, clock: GeneratedClock) -> Self {
        Self {
            operations: traffic.load.operations.as_slice().into(),
            roles: traffic.load.operations.iter().map(role).collect(),
            commands: RegeneratedCommands::new(traffic),
            clock,
            requested: KeySampling::new(1.0),
            names: KeyNames::new(traffic.keys),
            values: ValueGenerator::of(traffic.keys, traffic.values, traffic.seed),
            keys: Vec::new(),
            encoded: Vec::new(),
        }
    }

    /// Adds steps until the chunk is full or the turn of the phase has ended.
    pub(super) fn read(&mut self, steps: &mut Steps, sizes: &ValueSizes) {
        let mut keys = std::mem::take(&mut self.keys);
        while !steps.is_full() && self.clock.next().is_some() {
            let operation = self.commands.draw(&mut keys);
            if !self.requested.is_exact() {
                keys.retain(|key| self.requested.contains(mix(*key)));
            }
            if !keys.is_empty() {
                self.add_request(operation, &keys, steps, sizes);
            }
        }
        self.keys = keys;
    }

    pub(super) fn add_request(
        &mut self,
        operation: usize,
        keys: &[u64],
        steps: &mut Steps,
        sizes: &ValueSizes,
    ) {
        self.add(
            Sent {
                operation,
                keys,
                is_after_miss: false,
            },
            steps,
            sizes,
        );
    }

    /// The names of the keys in the command of an operation for `key`. An unknown command is taken to use that key itself.
    pub(super) fn key_names(&mut self, operation: usize, key: u64) -> Vec<Vec<u8>> {
        self.encoded.clear();
        let names = named_keys(
            &self
                .commands
                .words(operation, &[key], false, &mut self.encoded),
        );
        if names.is_empty() {
            vec![self.name(key)]
        } else {
            names
        }
    }

    /// Adds a request, and those that may follow its reply.
    fn add(&mut self, sent: Sent<'_>, steps: &mut Steps, sizes: &ValueSizes) {
        let operations = Rc::clone(&self.operations);
        let Some(operation) = operations.get(sent.operation) else {
            return;
        };
        let used = used(operation.effect);
        if !sent.is_after_miss {
            sent.keys.iter().for_each(|_| steps.sampling.count(used));
        }
        self.encoded.clear();
        let (number, is_certain) = (sent.operation, !sent.is_after_miss);
        let words = (self.commands).words(number, sent.keys, is_certain, &mut self.encoded);
        let first = steps.named.len();
        let is_added = match Executable::of(&words).filter(|_| is_executed(operation)) {
            Some(command) => {
                let role = Role {
                    writes: if sent.is_after_miss {
                        Writes::AfterMiss
                    } else {
                        Writes::Counted
                    },
                    requested: sent.keys.first().map(|key| *key as u32),
                    ..self.roles[number]
                };
                steps.push_command((&self.clock.progress, 0), command, &words, role)
            }
            None => self.add_by_effect(operation, sent, steps, sizes),
        };
        let Some(follow) = operation.follow else {
            return;
        };
        let named = steps.named.get(first..).unwrap_or_default().to_vec();
        for (place, key) in sent.keys.iter().enumerate() {
            let next = Sent {
                operation: follow.operation,
                keys: std::slice::from_ref(key),
                is_after_miss: sent.is_after_miss || follow.when == FollowUpCondition::Miss,
            };
            let missing = match sent.keys {
                [_] => None,
                _ if named.len() >= sent.keys.len() => named.get(place).copied(),
                _ => steps.keys.find(0, &self.name(*key)).or(Some(u32::MAX)),
            };
            match (is_added, follow.when) {
                (true, when) => {
                    steps.follow_up(when, missing, |steps| self.add(next, steps, sizes))
                }
                (false, FollowUpCondition::Always) => self.add(next, steps, sizes),
                (false, FollowUpCondition::Miss) => {}
            }
        }
    }

    /// Adds a request that the embedded server cannot execute, as what the workload says that it does to a whole key. Returns
    /// whether it was added.
    fn add_by_effect(
        &mut self,
        operation: &Operation,
        sent: Sent<'_>,
        steps: &mut Steps,
        sizes: &ValueSizes,
    ) -> bool {
        let (Some(used), Some(requested)) = (used(operation.effect), sent.keys.first()) else {
            return false;
        };
        let name = self.key_names(sent.operation, *requested).swap_remove(0);
        let Some(key) = steps.simulated(0, &name) else {
            return false;
        };
        let length = self.values.length(*requested);
        let kind = Kind::of(Some(used), false, false);
        let request = Request {
            bytes: sizes.key_bytes(name.len() as u64, length as u64, false),
            ..Request::new(self.clock.progress.when(), key, kind)
        };
        steps.list.push(Step::String(request, length as u32));
        true
    }

    fn name(&self, key: u64) -> Vec<u8> {
        let mut name = Vec::new();
        self.names.append(key, &mut name);
        name
    }
}

/// Whether the embedded server can execute the command of an operation without anything that was loaded into a server before.
pub(super) fn is_executed(operation: &Operation) -> bool {
    let command = Executable::of(&[operation.command()]);
    command.is_some_and(|command| {
        !command.name().starts_with("evalsha") && !command.name().starts_with("fcall")
    })
}

/// Whether the workload says what an operation does, and the table of commands does not.
pub(super) fn has_own_effect(operation: &Operation) -> bool {
    effect_of(operation.command()).unwrap_or(Effect::Other) != operation.effect
}

/// How the reads of an operation are counted.
fn role(operation: &Operation) -> Role {
    Role {
        reads: match operation.effect {
            effect if !effect.may_miss() => {
                operation.lookups().map_or(Reads::None, |_| Reads::Lookups)
            }
            effect if has_own_effect(operation) && effect != Effect::ReadMany => Reads::Reply {
                is_zero_missing: effect != Effect::Read,
            },
            _ => Reads::Lookups,
        },

        no_field: Command::named(operation.command())
            .and_then(|command| command.lookup(&[operation.command()])?.no_field),
        ..Role::UNCOUNTED
    }
}

fn used(effect: Effect) -> Option<Use> {
    match effect {
        Effect::Read | Effect::Search | Effect::ReadMany | Effect::Exists => Some(Use::Read),
        Effect::Write => Some(Use::Write),
        Effect::Delete => Some(Use::Delete),
        Effect::Alter | Effect::Other => None,
    }
}
