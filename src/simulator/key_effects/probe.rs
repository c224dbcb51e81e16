//! Sends single requests of a workload to a server without sockets, and observes what they do to keys.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::executor::{Change, Executor, Holder};
use crate::generated_steps::GeneratedSteps;
use crate::key_sampling::KeySampling;
use crate::request::Request;
use crate::steps::{Role, SharedKeys, Steps, Writes};
use crate::timing::{GeneratedClock, Progress};
use crate::value_sizes::ValueSizes;
use cachebench_model::plan::{Argument, ArgumentPart, Load, Plan, Ttl};
use cachebench_model::server_memory::ServerMemory;
use cachebench_traces::execution::{Executable, KeyState};
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;

/// Takes the place of a TTL that a phase draws at random, so that it can be recognized in the key.
pub(super) const DRAWN_TTL_MS: u64 = 7_777_777_777_000;

/// Which value each random number in a command gets.
#[derive(Clone, Copy)]
pub(super) enum Numbers {
    Lowest,
    Highest,
}

/// An operation of a phase with its followers, for one requested key.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sent {
    pub(super) phase: usize,
    pub(super) operation: usize,
    pub(super) key: u64,
}

/// What the last request has done with a key.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Observed {
    pub(super) hits: u32,
    pub(super) misses: u32,
    pub(super) accesses: u32,
    pub(super) first_write: Option<Writes>,
    pub(super) replied_bytes: u64,
    pub(super) names_fields: bool,
    pub(super) exists: bool,
    pub(super) bytes: u32,
    pub(super) ttl_ms: Option<u64>,
    pub(super) state: Option<KeyState>,
}

pub(super) struct Probe {
    /// By the index of their phase, and then by [`Numbers`].
    commands: BTreeMap<usize, [GeneratedSteps; 2]>,
    pub(super) executor: Executor,
    pub(super) sizes: ValueSizes,
    steps: Steps,
    observer: Observer,
}

impl Probe {
    pub(super) fn new(plan: &Plan, server: Option<ServerMemory>) -> Self {
        Self {
            commands: BTreeMap::new(),
            executor: Executor::new(server, &plan.directives),
            sizes: ValueSizes::new(plan, server, true),
            steps: Steps::new(KeySampling::new(1.0), SharedKeys::Known(Default::default())),
            observer: Observer::default(),
        }
    }

    pub(super) fn add_phase(&mut self, plan: &Plan, phase: usize, load: &Load) {
        let commands = [Numbers::Lowest, Numbers::Highest].map(|numbers| {
            let load = without_chance(load, numbers);
            let traffic = PhaseTraffic {
                key_traffic: None,
                ..PhaseTraffic::of(plan, &load, phase, 0, 1)
            };
            GeneratedSteps::new(
                &traffic,
                GeneratedClock::new(&load, 1.0, traffic.arrivals(), 0),
            )
        });
        self.commands.insert(phase, commands);
    }

    /// The names of the keys in the first command of a request.
    pub(super) fn names(&mut self, sent: Sent, numbers: Numbers) -> Vec<Vec<u8>> {
        let commands = self.commands.get_mut(&sent.phase);
        commands.map_or(Vec::new(), |commands| {
            commands[numbers as usize].key_names(sent.operation, sent.key)
        })
    }

    pub(super) fn send(&mut self, sent: Sent, numbers: Numbers) {
        for key in self.observer.0.values_mut() {
            *key = Observed {
                exists: key.exists,
                bytes: key.bytes,
                ..Observed::default()
            };
        }
        if let Some(commands) = self.commands.get_mut(&sent.phase) {
            commands[numbers as usize].add_request(
                sent.operation,
                &[sent.key],
                &mut self.steps,
                &self.sizes,
            );
        }
        self.run();
    }

    pub(super) fn execute(&mut self, words: &[&[u8]]) {
        if let Some(command) = Executable::of(words) {
            self.steps.push_command(
                (&Progress::new(0, 1, 1), 0),
                command,
                words,
                Role::UNCOUNTED,
            );
        }
        self.run();
    }

    fn run(&mut self) {
        self.executor.run(&mut self.observer, &self.steps);
        self.steps.clear();
    }

    pub(super) fn set_ttl(&mut self, name: &[u8], ttl_ms: Option<u64>) {
        match ttl_ms {
            Some(ttl_ms) => self.execute(&[b"PEXPIRE", name, ttl_ms.to_string().as_bytes()]),
            None => self.execute(&[b"PERSIST", name]),
        }
    }

    pub(super) fn remove_all(&mut self) {
        for key in std::mem::take(&mut self.observer.0).into_keys() {
            self.executor.store.remove(key, &self.steps.keys);
        }
    }

    pub(super) fn observed(&mut self, name: &[u8]) -> Observed {
        let key = self.steps.number(0, name);
        Observed {
            ttl_ms: self.executor.store.ttl_ms(key),
            state: self.executor.store.state(key, &self.steps.keys),
            ..self.observer.0.get(&key).copied().unwrap_or_default()
        }
    }
}

/// Returns the operations of `load` with constants in place of all that is drawn.
fn without_chance(load: &Load, numbers: Numbers) -> Load {
    let mut fixed = Load::of(load.operations.clone(), 0..1);
    for operation in &mut fixed.operations {
        (operation.space, operation.share) = (None, 1.0);
        for word in &mut operation.words {
            let Argument::One(parts) = word else { continue };
            for part in parts {
                if let ArgumentPart::Number(range) = part {
                    let number = match numbers {
                        Numbers::Lowest => range.start,
                        Numbers::Highest if range.is_empty() => range.start + 1,
                        Numbers::Highest => range.end - 1,
                    };
                    *part = ArgumentPart::Text(number.to_string());
                }
            }
        }
    }
    let constant = |ttl: &Ttl| match ttl {
        Ttl::None | Ttl::After(_) => *ttl,
        _ => Ttl::After(Duration::from_millis(DRAWN_TTL_MS)),
    };

    fixed.options.space_ttls = load.options.space_ttls.iter().map(constant).collect();
    fixed.ttl = constant(&load.ttl);
    fixed
}

/// A cache without a limit.
#[derive(Default)]
struct Observer(BTreeMap<u32, Observed>);

impl Holder for Observer {
    fn has(&self, key: u32) -> bool {
        self.0.get(&key).is_some_and(|key| key.exists)
    }

    fn apply(&mut self, request: &Request, change: Change) {
        let key = self.0.entry(request.key).or_default();
        match change {
            Change::Count { is_hit: true, .. } => key.hits += 1,
            Change::Count { is_hit: false, .. } => key.misses += 1,
            Change::Access => key.accesses += u32::from(key.exists),
            Change::MissingFields(_) => key.names_fields = true,
            Change::Reply(bytes) => {
                key.replied_bytes += bytes.map_or(key.bytes.into(), |bytes| bytes as u64)
            }
            Change::Write(writes) => {
                key.first_write.get_or_insert(writes);
                (key.exists, key.bytes) = (true, request.bytes);
            }
            Change::Remove => key.exists = false,
            Change::Name | Change::Refuse(_) => {}
        }
    }
}
