//! The steps that caches execute if a plan has whole commands.
//!
//! What a command does depends on what its cache has evicted: a hash that gets one field after its eviction is small again. So each
//! cache executes the commands itself. Only requests for whole strings mean the same in every cache, and need no server.

use std::collections::HashSet;
use std::ops::Range;

use super::key_sampling::KeySampling;
use super::request::Request;
use super::timing::Progress;
use cachebench_model::command_table::NoField;
use cachebench_model::plan::FollowUpCondition;
use cachebench_traces::execution::{Executable, Keys, NamedKeys, Words};
use cachebench_traces::key_uses::number;
use cachebench_traces::reactions::{Cue, Look};
use cachebench_traffic::rng::mix;

/// A chunk is full with this many steps, or with this many bytes of commands.
const STEPS_MAX: usize = 1 << 15;
const BYTES_MAX: usize = 4 << 20;

/// The database and the name of a key that never exists. It stands for missing keys that no command names, as SORT looks them up.
pub(super) const UNNAMED: (u32, &[u8]) = (u32::MAX, b"");

pub(super) enum Step {
    /// A request for a string. It writes a value with this length, if any.
    String(Request, u32),
    Command(CommandStep),
    /// The next `steps` steps follow the reply for one key of the last command, if the condition holds.
    FollowUp {
        when: FollowUpCondition,
        /// The key whose miss is the condition; `None` for any key.
        key: Option<u32>,
        steps: usize,
    },
    /// The next `steps` steps are a command of the log of a phase, which depends on an earlier lookup.
    Cued {
        phase: usize,
        cue: Cue,
        steps: usize,
    },
    /// Later commands of that log depend on whether the last step has found this key.
    Look {
        phase: usize,
        look: Look,
        key: u32,
        no_field: Option<NoField>,
    },
}

pub(super) struct CommandStep {
    pub(super) at_ms: u64,
    pub(super) batch: u8,
    pub(super) database: u32,
    pub(super) command: Executable,
    /// The positions of the command in [`Steps::words`].
    pub(super) words: Range<usize>,
    /// The positions of its keys in [`Steps::named`].
    pub(super) named: Range<usize>,
    pub(super) role: Role,
}

/// How a command is counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Role {
    pub(super) reads: Reads,
    /// Whether its changes count as writes. Those that follow a miss do not, nor do changes of only a TTL.
    pub(super) writes: Writes,
    /// The number of the workload's key that was requested, for the hits of its key space; `None` if that is the key's own number.
    pub(super) requested: Option<u32>,
    /// What stands for a missing field or member in its reply, if it names any.
    pub(super) no_field: Option<NoField>,
}

impl Role {
    pub(super) const UNCOUNTED: Self = Self {
        reads: Reads::None,
        writes: Writes::OnlyTtl,
        requested: None,
        no_field: None,
    };
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reads {
    None,
    /// Each lookup is a hit or a miss.
    Lookups,
    /// The command is one read, which has missed if the reply is nil, or with `is_zero_missing` also 0 or empty.
    Reply {
        is_zero_missing: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Writes {
    Counted,
    AfterMiss,
    OnlyTtl,
}

/// The next steps of a plan, and all keys so far.
pub(super) struct Steps {
    pub(super) list: Vec<Step>,
    pub(super) words: Words,
    pub(super) named: Vec<u32>,
    pub(super) keys: Keys,
    /// Whether each key is outside of the sample; empty if all keys are simulated. No cache counts or evicts such a key.
    is_unsampled: Vec<bool>,
    unsampled: u64,
    pub(super) sampling: KeySampling,
    pub(super) shared: SharedKeys,
    finder: NamedKeys,
    /// The names of the different commands so far. Frequent ones move to the front.
    pub(super) commands: Vec<&'static str>,
}

/// The hashes of the keys that one write command uses together with others, as RENAME and LMOVE do. Their commands are executed
/// even if they are not in the sample, because their values can move to keys that are.
pub(super) enum SharedKeys {
    Collecting(HashSet<u64>),
    Known(HashSet<u64>),
}

impl Steps {
    pub(super) fn new(sampling: KeySampling, shared: SharedKeys) -> Self {
        Self {
            list: Vec::new(),
            words: Words::default(),
            named: Vec::new(),
            keys: Keys::new(),
            is_unsampled: Vec::new(),
            unsampled: 0,
            sampling,
            shared,
            finder: NamedKeys::default(),
            commands: Vec::new(),
        }
    }

    pub(super) fn clear(&mut self) {
        self.list.clear();
        self.words.clear();
        self.named.clear();
    }

    pub(super) fn is_full(&self) -> bool {
        self.list.len() >= STEPS_MAX || self.words.bytes() >= BYTES_MAX
    }

    #[inline]
    pub(super) fn is_sampled(&self, key: u32) -> bool {
        self.is_unsampled.get(key as usize) != Some(&true)
    }

    #[inline]
    pub(super) fn first_key(&self, step: &Step) -> Option<u32> {
        match step {
            Step::String(request, _) => Some(request.key),
            Step::Command(command) => self.named.get(command.named.start).copied(),
            Step::FollowUp { .. } | Step::Cued { .. } | Step::Look { .. } => None,
        }
    }

    /// Returns the number of different keys in the sample so far.
    pub(super) fn sampled_keys(&self) -> u64 {
        u64::from(self.keys.len()) - self.unsampled
    }

    /// Returns the number of a key, which it gets now if it is new.
    #[inline]
    pub(super) fn number(&mut self, database: u32, name: &[u8]) -> u32 {
        let key = self.keys.number(database, name);
        if !self.sampling.is_exact() && key as usize == self.is_unsampled.len() {
            let is_unsampled = !self.sampling.contains(hash(database, name));
            self.is_unsampled.push(is_unsampled);
            self.unsampled += u64::from(is_unsampled);
        }
        key
    }

    /// Returns the number of a key whose requests are simulated.
    #[inline]
    pub(super) fn simulated(&mut self, database: u32, name: &[u8]) -> Option<u32> {
        let is_simulated = self.sampling.is_exact() || {
            let hash = hash(database, name);
            self.sampling.contains(hash)
                || matches!(&self.shared, SharedKeys::Known(shared) if shared.contains(&hash))
        };
        is_simulated.then(|| self.number(database, name))
    }

    #[inline]
    pub(super) fn note_command(&mut self, command: Executable) {
        let name = command.name();
        match (self.commands.iter()).position(|known| std::ptr::eq(*known, name)) {
            Some(place) => self.commands.swap(place, place.saturating_sub(1)),
            None => self.commands.push(name),
        }
    }

    /// Adds a command, unless none of its keys is simulated. Returns whether it was added.
    #[inline]
    pub(super) fn push_command(
        &mut self,
        (progress, database): (&Progress, u32),
        command: Executable,
        words: &[impl AsRef<[u8]>],
        role: Role,
    ) -> bool {
        self.note_command(command);
        let (mut all_words, mut finder) = (
            std::mem::take(&mut self.words),
            std::mem::take(&mut self.finder),
        );
        let words = all_words.push(words);
        let arguments = all_words.command(words.clone());
        let (first, mut keys) = (self.named.len(), 0);
        finder.for_each((database, command, &arguments), |database, name| {
            keys += 1;
            let key = self.simulated(database, name);
            self.named.extend(key);
        });
        let is_sharing =
            keys > 1 && command.writes() && !matches!(command.name(), "del" | "unlink" | "mset");
        if is_sharing && let SharedKeys::Collecting(shared) = &mut self.shared {
            finder.for_each((database, command, &arguments), |database, name| {
                shared.insert(hash(database, name));
            });
        }
        if command.uses_unnamed_keys() {
            self.number(UNNAMED.0, UNNAMED.1);
            for (database, name) in NamedKeys::swapped(command, &arguments, &self.keys) {
                self.simulated(database, &name);
            }
        }
        (self.words, self.finder) = (all_words, finder);
        let named = first..self.named.len();
        let is_added = keys == 0 || !named.is_empty();
        if is_added {
            self.list.push(Step::Command(CommandStep {
                at_ms: progress.now_ms,
                batch: progress.batch(),
                database,
                command,
                words,
                named,
                role,
            }));
        }
        is_added
    }

    /// Adds a command that uses only `key`, and whose `words` were just added.
    #[inline]
    pub(super) fn push_command_for(
        &mut self,
        (progress, database, key): (&Progress, u32, u32),
        command: Executable,
        words: Range<usize>,
        role: Role,
    ) {
        self.named.push(key);
        self.list.push(Step::Command(CommandStep {
            at_ms: progress.now_ms,
            batch: progress.batch(),
            database,
            command,
            words,
            named: self.named.len() - 1..self.named.len(),
            role,
        }));
    }

    /// Makes the steps that `add` adds depend on the reply to the last command.
    pub(super) fn follow_up(
        &mut self,
        when: FollowUpCondition,
        key: Option<u32>,
        add: impl FnOnce(&mut Self),
    ) {
        let place = self.list.len();
        let steps = 0;
        self.list.push(Step::FollowUp { when, key, steps });
        add(self);
        let added = self.list.len() - place - 1;
        if let Some(Step::FollowUp { steps, .. }) = self.list.get_mut(place) {
            *steps = added;
        }
    }
}

/// Returns the hash by which a key is sampled.
fn hash(database: u32, name: &[u8]) -> u64 {
    match database {
        0 => number(name),
        _ => number(name) ^ mix(u64::from(database)),
    }
}
