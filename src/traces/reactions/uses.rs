//! A log as a list of the uses of its keys, with numbers in place of names and commands.

mod reader;

use std::iter::successors;
use std::ops::{Index, IndexMut, Range};
use std::sync::{Arc, OnceLock};

use super::classes::{Shape, State};
use super::forms::Forms;
use super::from_memory::Remainder;
use crate::numbered_keys::Keys;
use crate::trace::replayed::Fill;
use cachebench_model::command_table::{Command, KeyType};

/// In place of a number that is unknown, or the place of a use that does not exist.
pub(super) const NONE: u32 = u32::MAX;

#[inline]
pub(super) fn some(number: u32) -> Option<u32> {
    (number != NONE).then_some(number)
}

/// What a command does with a key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Act {
    #[default]
    Lookup,
    /// It reads the key of the lookup to whose reaction it belongs.
    Repeat,
    /// It can create the key.
    Store,
    Change,
    Delete,
}

/// A property of a [`Use`].
#[derive(Debug, Clone, Copy)]
pub(super) enum Mark {
    /// It is the first use by its command.
    BeginsCommand,
    /// It begins a group of writes that change one key together, such as DEL, RPUSH and EXPIRE.
    BeginsGroup,
    /// Its group writes the whole key.
    Whole,
    /// A server without a limit, which was empty at first, has the key before this use.
    Stored,
    /// The key is stored there, but without a field or member that the lookup names.
    LacksField,
    /// That is a miss for the application.
    MissesField,
    /// The log has written or deleted the key before, so it does not matter what the server had at first.
    Known,
    InScript,
    SetsTtl,
    /// The log shows nothing about what the lookup has found.
    Assumed,
    /// The refill for an earlier lookup is under way.
    Overlaps,
}

/// The use of a key by a command. Other uses are given by their places in the log.
///
/// These take most of the memory of a replay or a simulation, so their 48 bytes have no padding.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Use {
    pub(super) at_ns: u64,
    pub(super) key: u32,
    pub(super) form: u32,
    pub(super) kind: u32,
    /// The lookup to whose reaction it belongs, and the next use in that reaction.
    pub(super) cause: u32,
    sibling: u32,
    /// The first use in its own reaction.
    reaction: u32,
    /// For a write, the next one of its group, as EXPIRE is for HSET. For a lookup, the last group that has written the whole key.
    pub(super) group: u32,
    /// The bytes that a write sends, or the length of the string that a lookup finds.
    pub(super) size: u32,
    /// The number of members that a server without a limit returns to a lookup.
    pub(super) members: u16,
    /// A bit for each [`Mark`].
    marks: u16,
    pub(super) act: Act,
    /// Whether the recorded reply shows a hit.
    pub(super) replied: Option<bool>,
    pub(super) state: State,
    pub(super) shape: Shape,
}

/// The connection of a [`Use`], and the uses before and after it there.
#[derive(Debug, Clone, Copy)]
struct OnConnection {
    connection: u32,
    before: u32,
    after: u32,
}

impl Use {
    #[inline]
    pub(super) fn has(&self, mark: Mark) -> bool {
        self.marks & 1 << mark as u16 != 0
    }

    #[inline]
    pub(super) fn set(&mut self, mark: Mark, holds: bool) {
        self.marks = self.marks & !(1 << mark as u16) | u16::from(holds) << mark as u16;
    }

    #[inline]
    pub(super) fn reads(&self) -> bool {
        matches!(self.act, Act::Lookup | Act::Repeat)
    }

    #[inline]
    pub(super) fn refills(&self) -> bool {
        self.shape == Shape::Refill
    }

    #[inline]
    pub(super) fn is_sure_miss(&self) -> bool {
        !self
            .replied
            .unwrap_or(self.has(Mark::Stored) || !self.has(Mark::Known))
    }

    #[inline]
    pub(super) fn is_likely_miss(&self) -> bool {
        !self
            .replied
            .unwrap_or(self.has(Mark::Stored) && !self.has(Mark::LacksField))
    }
}

/// The uses of one key pattern by one command.
#[derive(Debug)]
pub(super) struct Kind {
    pub(super) pattern: usize,
    pub(super) command: &'static Command,
    /// Whether the application refills single fields, so that a missing field is a miss for it.
    pub(super) is_by_field: bool,
    /// How many of them are an [`Act::Store`], and how many were an [`Act::Lookup`] at first.
    pub(super) stores: u32,
    lookups: u32,
}

impl Kind {
    /// The type of the value that its lookups ask for. EXISTS and TTL ask for none.
    pub(super) fn value_type(&self) -> Option<KeyType> {
        self.command.lookup(&[b""])?.fill
    }

    /// Whether its lookups ask for certain fields or members.
    pub(super) fn names_fields(&self) -> bool {
        self.command
            .lookup(&[b""])
            .is_some_and(|lookup| lookup.no_field.is_some())
    }
}

#[derive(Debug, Default)]
pub(super) struct Log {
    pub(super) uses: Vec<Use>,
    /// One for each use, until [`Self::forget_analysis`].
    on_connections: Vec<OnConnection>,
    /// For each command, the number of uses before it.
    first_uses: Vec<u32>,
    /// Present if the whole log can be replayed without its file.
    pub(super) remainder: Option<Remainder>,
    pub(super) keys: Keys,
    pub(super) forms: Forms,
    /// For each key, its index in `patterns`.
    pub(super) key_patterns: Vec<u32>,
    /// For each key, whether the log stores it at some time.
    pub(super) is_written: Vec<bool>,
    pub(super) kinds: Vec<Kind>,
    pub(super) patterns: Vec<String>,
    pub(super) has_replies: bool,
    /// What replies show about the collections that lookups find before the log has written them, by the place of the lookup.
    pub(super) replied_fills: foldhash::HashMap<u32, Fill>,
    /// The number of commands that were read, and whether a limit of memory has ended the reading.
    pub(super) commands: u64,
    pub(super) is_cut: bool,
    /// Whether commands name keys that have no use, as WATCH and the call of a script can.
    pub(super) has_unused_keys: bool,
    /// Whether nothing has changed since the last [`Self::link`], which can then skip its pass over the log.
    is_linked: bool,
    /// Rises whenever reactions or known outcomes have changed. Until then, another pass of the analysis would find nothing new.
    pub(super) revision: u64,
    lookups: OnceLock<Arc<[Vec<u32>]>>,
}

impl Index<u32> for Log {
    type Output = Use;

    #[inline]
    fn index(&self, place: u32) -> &Use {
        &self.uses[place as usize]
    }
}

impl IndexMut<u32> for Log {
    #[inline]
    fn index_mut(&mut self, place: u32) -> &mut Use {
        &mut self.uses[place as usize]
    }
}

impl Log {
    #[inline]
    pub(super) fn places(&self) -> Range<u32> {
        0..self.uses.len() as u32
    }

    /// The uses by the command with this number.
    #[inline]
    pub(super) fn of_command(&self, command: u64) -> Range<u32> {
        self.uses_before(command)..self.uses_before(command + 1)
    }

    #[inline]
    pub(super) fn uses_before(&self, command: u64) -> u32 {
        let first = self.first_uses.get(command as usize);
        first.copied().unwrap_or(self.places().end)
    }

    /// The first use by the command that has the use at `place`.
    #[inline]
    pub(super) fn command_start(&self, place: u32) -> u32 {
        match self[place].has(Mark::BeginsCommand) {
            true => place,
            false => self.first_uses[self.first_uses.partition_point(|first| *first <= place) - 1],
        }
    }

    #[inline]
    pub(super) fn is_same_command(&self, earlier: u32, later: u32) -> bool {
        self.command_start(later) <= earlier
    }

    #[inline]
    pub(super) fn connection(&self, place: u32) -> u32 {
        self.on_connections[place as usize].connection
    }

    /// Frees the connections and the lists of lookups, which are a quarter of the memory.
    pub(super) fn forget_analysis(&mut self) {
        self.lookups.take();
        self.on_connections = Vec::new();
    }

    #[inline]
    pub(super) fn kind(&self, place: u32) -> &Kind {
        &self.kinds[self[place].kind as usize]
    }

    /// The form of a lookup if it names what is cached, and otherwise 0.
    #[inline]
    pub(super) fn field_form(&self, lookup: u32) -> u32 {
        if self.kind(lookup).is_by_field {
            self[lookup].form
        } else {
            0
        }
    }

    /// A list with `value` for each key.
    pub(super) fn for_keys<T: Clone>(&self, value: T) -> Vec<T> {
        vec![value; self.keys.len() as usize]
    }

    /// The lookups of each kind.
    pub(super) fn lookups(&self) -> Arc<[Vec<u32>]> {
        Arc::clone(self.lookups.get_or_init(|| self.find_lookups().into()))
    }

    fn find_lookups(&self) -> Vec<Vec<u32>> {
        let mut all = Vec::from_iter(
            self.kinds
                .iter()
                .map(|kind| Vec::with_capacity(kind.lookups as usize)),
        );
        for place in self
            .places()
            .filter(|place| self[*place].act == Act::Lookup)
        {
            all[self[place].kind as usize].push(place);
        }
        all
    }

    /// The uses before one on its connection, the nearest first.
    #[inline]
    pub(super) fn before(&self, place: u32) -> impl Iterator<Item = u32> {
        let before = |one: &u32| some(self.on_connections[*one as usize].before);
        successors(before(&place), before)
    }

    #[inline]
    pub(super) fn after(&self, place: u32) -> impl Iterator<Item = u32> {
        let after = |one: &u32| some(self.on_connections[*one as usize].after);
        successors(after(&place), after)
    }

    #[inline]
    pub(super) fn group(&self, first: u32) -> impl Iterator<Item = u32> {
        successors(Some(first), |one| some(self[*one].group))
    }

    #[inline]
    pub(super) fn reaction(&self, lookup: u32) -> impl Iterator<Item = u32> {
        successors(some(self[lookup].reaction), |one| some(self[*one].sibling))
    }

    /// The group in the reaction to a lookup that writes all that it has asked for.
    #[inline]
    pub(super) fn refill(&self, lookup: u32) -> Option<u32> {
        self.reaction(lookup).find(|one| {
            let write = &self[*one];
            let adds_field = write.has(Mark::BeginsGroup)
                && write.act == Act::Store
                && self.kind(lookup).is_by_field;
            write.key == self[lookup].key && (write.has(Mark::Whole) || adds_field)
        })
    }

    #[inline]
    pub(super) fn delay_ns(&self, earlier: u32, later: u32) -> u64 {
        self[later].at_ns.saturating_sub(self[earlier].at_ns)
    }

    /// Gives a read, or a write with the rest of its group, another cause. [`Self::link`] must follow.
    pub(super) fn attach(&mut self, mut place: u32, cause: u32) {
        while place != NONE {
            self.is_linked &= self[place].cause == cause;
            self[place].cause = cause;
            place = if self[place].reads() {
                NONE
            } else {
                self[place].group
            };
        }
    }

    /// Makes a lookup and its reaction a part of the reaction to an `earlier` lookup of its key. [`Self::link`] must follow.
    pub(super) fn repeat(&mut self, earlier: u32, place: u32) {
        for one in Vec::from_iter(self.reaction(place).chain([place])) {
            self[one].cause = earlier;
        }
        self[place].act = Act::Repeat;
        self.is_linked = false;
        self.lookups.take();
    }

    /// Sets [`Kind::is_by_field`]. [`Self::link`] must follow.
    pub(super) fn refill_by_field(&mut self, kind: usize) {
        self.kinds[kind].is_by_field = true;
        self.is_linked = false;
    }

    /// Renews the reactions and their shapes from the causes.
    pub(super) fn link(&mut self) {
        if std::mem::replace(&mut self.is_linked, true) {
            return;
        }
        self.revision += 1;
        self.uses.iter_mut().for_each(|one| one.reaction = NONE);
        for place in self.places().rev() {
            if let Some(cause) = some(self[place].cause) {
                self[place].sibling = std::mem::replace(&mut self[cause].reaction, place);
            }
            self[place].shape = match self[place].reaction {
                NONE => Shape::Nothing,
                _ if self.refill(place).is_some() => Shape::Refill,
                _ => Shape::Other,
            };
        }
    }
}
