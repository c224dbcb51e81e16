//! Learns from a log of commands what its application sends after a lookup, by the state in which it finds the key.
//!
//! A recorded write after a miss is that key's refill. A replay in another cache must leave it out where the lookup hits, and add it
//! where the lookup misses. The steps are these, and `docs/replay.md` has their limits:
//!
//! 1. [`uses`] reads the log, and follows its keys in a server without a limit.
//! 2. [`join`] gives each lookup the writes of its key that answer it, and [`other_keys`] the commands for other keys.
//! 3. [`states`] finds what each lookup has found, also without replies. [`recorded`] counts that as a server does, for reports and gates.
//! 4. [`table`] counts the reactions in each state, and chooses one for a state that was not recorded. [`examples`] has those of each key.
//! 5. [`Script`] turns the log into commands with conditions, and the [`Outcomes`] of each cache decide which of them it gets.
//!    It begins with the keys that [`initial`] finds to have existed before the log. A simulation gets the commands
//!    [from memory](from_memory), so the file is parsed only once.
//! 6. For a plan, [`touches`] divides the log into the traffic that is the same for any cache, and what follows from it.
//!    A [`Sample`] of the server settles the lookups that the log leaves open, and [`sizes`] the bytes that they read.

mod choice;
mod classes;
mod examples;
mod forms;
mod from_memory;
mod initial;
mod join;
mod other_keys;
mod outcomes;
mod recorded;
mod renaming;
mod sample;
mod script;
mod second_reads;
mod shares;
mod sizes;
mod states;
mod summary;
mod table;
#[cfg(test)]
pub(crate) mod test_log;
mod touches;
mod uses;

pub use join::WAIT_NS;
pub use outcomes::{Cue, Look, Outcomes, Verdict};
pub(crate) use recorded::Recorded;
pub use sample::Sample;
pub use script::{Interned, Script, Sink};
pub use sizes::SampledSizes;
pub use touches::{Role, Touches};

use std::sync::OnceLock;

use super::numbered_keys::Keys;
use super::trace::Trace;
use super::trace::replayed::Coverage;
use cachebench_model::reactions::Learned;
use classes::{Shape, State};
use examples::Examples;
use initial::Initial;
use states::Inferred;
use table::Table;
use uses::Log;

/// All that a log shows about the reactions of its application.
#[derive(Debug, Default)]
pub struct Reactions {
    log: Log,
    inferred: Inferred,
    recorded: OnceLock<Vec<Option<Recorded>>>,
    /// One for each kind of use.
    tables: Vec<Table>,
    /// Only a replay needs them.
    examples: OnceLock<Examples>,
    learned: OnceLock<Vec<Learned>>,
    initial: Initial,
    /// For each key, see [`Self::sampled_bytes`]; none without a sample.
    sampled_bytes: Option<Vec<u64>>,
}

impl Reactions {
    /// Learns from the first `commands` of a log. A damaged log counts up to the damage, which its replay reports.
    pub fn learn(trace: Trace, commands: u64) -> Self {
        Self::learn_within(trace, commands, usize::MAX)
    }

    /// Also ends where a plan for the commands so far needs about `bytes_max` of memory.
    pub fn learn_within(trace: Trace, commands: u64, bytes_max: usize) -> Self {
        let mut log = Log::read(trace, commands, bytes_max);
        join::own_keys(&mut log);
        // Which commands depend on a miss shows only once the misses are roughly known.
        let (mut inferred, revision) = (states::infer(&mut log), log.revision);
        join::release_coincidences(&mut log);
        other_keys::after_misses(&mut log);
        other_keys::after_hits(&mut log);
        other_keys::after_lists(&mut log);
        if log.revision != revision {
            inferred = states::infer(&mut log);
        }
        let tables = Table::all(&log);
        Self {
            initial: Initial::of(&log, &tables, &inferred),
            tables,
            examples: OnceLock::new(),
            learned: OnceLock::new(),
            inferred,
            recorded: OnceLock::new(),
            sampled_bytes: None,
            log,
        }
    }

    /// Frees what only [`Self::touches`] needs, which must not be called afterwards.
    pub(crate) fn only_for_replays(mut self) -> Self {
        self.all_recorded();
        self.learned();
        self.log.forget_analysis();
        self
    }

    #[inline]
    fn examples(&self) -> &Examples {
        self.examples.get_or_init(|| Examples::of(&self.log))
    }

    /// What was done with the records of the log, if all its commands can be rebuilt.
    pub fn coverage_in_memory(&self) -> Option<&Coverage> {
        Some(&self.log.remainder.as_ref()?.coverage)
    }

    /// The keys to which [`Interned::key`] refers.
    #[inline]
    pub fn keys(&self) -> &Keys {
        &self.log.keys
    }

    /// The words of an [`Interned`] command; none if a long value must be filled up, as [`Self::write_command`] does.
    #[inline]
    pub fn words(&self, command: Interned) -> Option<impl Iterator<Item = &[u8]>> {
        self.log
            .forms
            .words(command.form, self.log.keys.name(command.key))
    }

    /// Replaces `words` by the command of an [`Interned::form`] for the key `name`.
    #[inline]
    pub fn write_command(&self, form: u32, name: &[u8], words: &mut Vec<Vec<u8>>) {
        self.log.forms.write(form, name, words);
    }

    pub(crate) fn with_sizes(mut self, sample: Option<&SampledSizes>) -> Self {
        self.sampled_bytes = sample.map(|sample| sample.value_bytes(&self.log));
        self
    }

    pub(crate) fn has_sample(&self) -> bool {
        self.sampled_bytes.is_some()
    }

    /// The estimated bytes of the value that a key had before the log.
    pub(crate) fn sampled_bytes(&self, database: u32, name: &[u8]) -> Option<u64> {
        let bytes = self.sampled_bytes.as_ref()?[self.log.keys.find(database, name)? as usize];
        (bytes > 0).then_some(bytes)
    }
}
