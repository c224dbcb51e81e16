//! The command table: names, flags, arity, keys and documentation of all commands, but not their handlers. Dispatch, COMMAND,
//! ACL rules, statistics and cluster redirections use it.
//!
//! The data is in `commands.txt`. It is parsed once, into a hash table in which a lookup needs no allocation.

mod categories;
mod details;
mod flags;
mod group;
mod key_use;
mod keys;
mod renamed;

use std::ops::Range;
use std::sync::OnceLock;

use crate::resp::Arguments;

pub(crate) use categories::CATEGORIES;
pub(crate) use details::{Argument, Begin, Details, Find, KeySpec};
pub(crate) use flags::Flags;
pub(crate) use group::Group;
pub(crate) use key_use::{flags_of_key, key_use};
pub(crate) use keys::{FindKeys, Keys};
pub(crate) use renamed::{RenameError, Renames};

/// The Redis version that this server reports.
pub(crate) const REDIS_VERSION: &str = "7.0.15";

const TEXT: &str = include_str!("commands.txt");

/// A command that panics, for testing that only its connection is closed.
#[cfg(test)]
const TEST_TEXT: &str = "fail\n  summary Panics\n  since 1.0.0\n  group server\n  arity 1";
#[cfg(not(test))]
const TEST_TEXT: &str = "";

/// The index of a command or subcommand in the command table. Statistics of commands are stored under this index.
pub(crate) type CommandId = usize;

/// A command, or a subcommand such as `config|set`.
#[derive(Debug)]
pub struct Command {
    /// The index of the command in the command table.
    pub id: CommandId,
    /// The full name of the command, such as `get` or `config|set`.
    pub full_name: &'static str,
    /// The name of the command without that of its container, such as `set` for `config|set`.
    pub name: &'static str,
    /// The number of words in a call of the command, including the names of command and subcommand. A negative value
    /// is a minimum.
    pub arity: i16,
    /// The flags of the command, such as `write` or `fast`.
    pub flags: Flags,
    /// The positions of the command's keys, unless they depend on other arguments.
    pub keys: Keys,
    /// A function that finds the keys of the command, if it has the flag [`Flags::MOVABLE_KEYS`].
    pub find_keys: Option<FindKeys>,
    /// The group of the command in the documentation of Redis, such as `string`.
    pub group: Group,
    /// The indexes of the command's subcommands in the command table.
    pub subcommands: Range<CommandId>,
    /// The container command of this subcommand, such as `config` for `config|set`.
    pub container: Option<CommandId>,
    /// The position of the argument that names a member of the command's only key, as in HGET or SISMEMBER. The
    /// server prefetches this member.
    pub member: Option<usize>,
    /// Whether the command takes about constant time, so that only some of its calls are timed. This includes SET and similar
    /// commands, which do not have the flag `fast` in Redis.
    pub is_brief: bool,
    /// Whether the command is executed at once within a transaction, as EXEC is, instead of being queued.
    pub steers_transaction: bool,
    /// The documentation and the key specifications of the command. They are stored separately, so that the fields
    /// for executing commands use few cache lines.
    pub(crate) details: Box<Details>,
}

/// The table of all commands and subcommands.
#[derive(Debug)]
pub(crate) struct Table {
    /// All commands, followed by all subcommands, indexed by [`CommandId`].
    commands: Vec<Command>,
    /// The number of commands in the table, not counting subcommands.
    top_level: usize,
    /// A hash table with open addressing over the names of commands. It contains [`CommandId`] + 1, or 0 for an empty slot.
    slots: Vec<u16>,
}

/// The command table, which is created on first use.
#[must_use]
#[inline]
pub(crate) fn table() -> &'static Table {
    static TABLE: OnceLock<Table> = OnceLock::new();
    TABLE.get_or_init(|| Table::new(read(&[TEXT, TEST_TEXT])))
}

/// Parses the text of `commands.txt`. A command must come before its subcommands.
fn read(texts: &[&'static str]) -> Vec<Command> {
    let mut commands: Vec<Command> = Vec::new();
    let lines = texts.iter().flat_map(|text| text.lines());
    for line in lines.filter(|line| !line.starts_with('#')) {
        match (line.strip_prefix("  "), commands.last_mut()) {
            (Some(fact), Some(command)) => command.parse_line(fact),
            _ => commands.push(Command::named(line)),
        }
    }
    commands
}

impl Table {
    fn new(commands: Vec<Command>) -> Self {
        let is_top_level = |command: &Command| !command.full_name.contains('|');
        let mut containers = 0;
        let with_containers = commands.into_iter().map(|mut command| {
            if is_top_level(&command) {
                containers += 1;
            } else {
                command.container = Some(containers - 1);
            }
            command
        });
        let (mut commands, subcommands): (Vec<_>, Vec<_>) = with_containers.partition(is_top_level);
        let top_level = commands.len();
        for subcommand in subcommands {
            let id = commands.len();
            let container = subcommand.container.and_then(|at| commands.get_mut(at));
            if let Some(container) = container {
                let first = match container.subcommands.is_empty() {
                    true => id,
                    false => container.subcommands.start,
                };
                container.subcommands = first..id + 1;
            }
            commands.push(subcommand);
        }
        for (id, command) in commands.iter_mut().enumerate() {
            command.id = id;
            command.complete();
        }
        let mut table = Self {
            commands,
            top_level,
            slots: vec![0; (top_level * 4).next_power_of_two()],
        };
        (0..top_level).for_each(|id| table.enter(id));
        table
    }

    fn enter(&mut self, id: CommandId) {
        let Some(command) = self.commands.get(id) else {
            return;
        };
        let mut slot = hash(command.name.as_bytes());
        let mask = self.slots.len() - 1;
        while let Some(taken) = self.slots.get_mut(slot & mask) {
            if *taken == 0 {
                *taken = u16::try_from(id + 1).unwrap_or(0);
                return;
            }
            slot += 1;
        }
    }

    /// Finds a command by its name. Case is ignored.
    #[must_use]
    #[inline]
    pub(crate) fn find(&self, name: &[u8]) -> Option<&Command> {
        let mask = self.slots.len() - 1;
        let mut slot = hash(name);
        loop {
            let id = usize::from(*self.slots.get(slot & mask)?).checked_sub(1)?;
            let command = self.commands.get(id)?;
            if name.eq_ignore_ascii_case(command.name.as_bytes()) {
                return Some(command);
            }
            slot += 1;
        }
    }

    /// Finds a subcommand of `container` by its name, such as `set` for `config`. Case is ignored.
    #[must_use]
    pub(crate) fn find_subcommand(&self, container: &Command, name: &[u8]) -> Option<&Command> {
        let subcommands = self.commands.get(container.subcommands.clone())?;
        subcommands
            .iter()
            .find(|command| name.eq_ignore_ascii_case(command.name.as_bytes()))
    }

    /// The command or subcommand that a client calls with these `arguments`, which begin with its name.
    #[must_use]
    #[inline]
    pub(crate) fn resolve(&self, arguments: &Arguments<'_>) -> Option<&Command> {
        Some(self.meant(self.find(&arguments[0])?, arguments))
    }

    /// The subcommand of `command` that the second word names, or `command` itself if there is no such subcommand.
    #[must_use]
    #[inline]
    pub(crate) fn meant<'a>(
        &'a self,
        command: &'a Command,
        arguments: &Arguments<'_>,
    ) -> &'a Command {
        let subcommand = arguments
            .get(1)
            .and_then(|name| self.find_subcommand(command, name));
        subcommand.unwrap_or(command)
    }

    /// All commands, sorted by group, but not their subcommands.
    #[must_use]
    pub(crate) fn top_level(&self) -> &[Command] {
        self.commands.get(..self.top_level).unwrap_or_default()
    }

    /// All commands and subcommands, indexed by [`CommandId`].
    #[must_use]
    pub(crate) fn all(&self) -> &[Command] {
        &self.commands
    }

    /// The subcommands of the command `container`, such as those of CONFIG.
    #[must_use]
    pub(crate) fn subcommands(&self, container: &Command) -> &[Command] {
        self.commands
            .get(container.subcommands.clone())
            .unwrap_or_default()
    }
}

impl Command {
    /// Creates a command with this full name, and default values for all other fields.
    fn named(full_name: &'static str) -> Self {
        Self {
            id: 0,
            full_name,
            name: full_name.split('|').next_back().unwrap_or_default(),
            arity: 0,
            flags: Flags::NONE,
            keys: Keys::NONE,
            find_keys: keys::finder(full_name),
            group: Group::Generic,
            subcommands: 0..0,
            container: None,
            member: None,
            is_brief: false,
            steers_transaction: false,
            details: Box::default(),
        }
    }

    /// Adds a line of `commands.txt`, such as `arity 2`, to this command.
    fn parse_line(&mut self, fact: &'static str) {
        let (subject, rest) = fact.split_once(' ').unwrap_or((fact, ""));
        match subject {
            "arity" => self.arity = rest.parse().unwrap_or(0),
            "flags" => {
                let flags = rest.split(' ').filter_map(Flags::named);
                self.flags = flags.fold(Flags::NONE, Flags::and);
            }
            "group" => self.group = Group::named(rest).unwrap_or(Group::Generic),
            "positions" => self.keys = Keys::read(rest).unwrap_or(Keys::NONE),
            _ => self.details.parse_line(subject, rest),
        }
    }

    /// Computes the fields of the command that follow from its other fields.
    fn complete(&mut self) {
        let one_string = matches!(self.group, Group::String) && self.keys == Keys::ONE;
        // Subcommands never control a transaction, even if they have such a name, as SLOWLOG RESET does.
        self.steers_transaction = self.container.is_none()
            && matches!(
                self.name,
                "multi" | "exec" | "discard" | "watch" | "quit" | "reset"
            );
        self.member = match self.group {
            _ if self.keys != Keys::ONE || self.arity.abs() < 3 => None,
            Group::Hash | Group::Set => Some(2),
            Group::SortedSet if matches!(self.name, "zadd" | "zincrby") => Some(3),
            Group::SortedSet => Some(2),
            _ => None,
        };
        self.is_brief = self.flags.has(Flags::FAST) || one_string;
    }

    /// Whether the command can be called with `arguments` words, including its name.
    #[must_use]
    #[inline]
    pub fn accepts(&self, arguments: usize) -> bool {
        let arity = usize::from(self.arity.unsigned_abs());
        if self.arity < 0 {
            arguments >= arity
        } else {
            arguments == arity
        }
    }

    /// Whether the command neither has subcommands nor is a subcommand, so that the first word of a call identifies
    /// it.
    #[inline]
    pub(crate) fn stands_alone(&self) -> bool {
        self.subcommands.is_empty() && self.container.is_none()
    }

    /// Calls `visit` with each key among `arguments`. Commands with [`Flags::MOVABLE_KEYS`] are not supported.
    #[inline]
    pub fn for_each_key<'a>(&self, arguments: &Arguments<'a>, mut visit: impl FnMut(&'a [u8])) {
        let keys = self.keys;
        if keys.first == keys.last {
            if let Some(key) = self.first_key().and_then(|at| arguments.get(at)) {
                visit(key);
            }
        } else {
            let positions = keys.positions(arguments.len());
            positions.filter_map(|at| arguments.get(at)).for_each(visit);
        }
    }

    /// The position of the command's key, if it always has exactly one.
    #[inline]
    pub(crate) fn only_key(&self) -> Option<usize> {
        self.first_key()
            .filter(|_| self.keys.first == self.keys.last)
    }

    /// The position of the command's first key, unless it depends on the arguments.
    #[must_use]
    #[inline]
    pub fn first_key(&self) -> Option<usize> {
        usize::try_from(self.keys.first)
            .ok()
            .filter(|first| *first > 0)
    }

    /// Replaces the contents of `positions` with the positions of the command's keys among `arguments`.
    pub fn key_positions(&self, arguments: &Arguments<'_>, positions: &mut Vec<usize>) {
        positions.clear();
        match self.find_keys {
            Some(find) => find(arguments, positions),
            None => positions.extend(self.keys.positions(arguments.len())),
        }
    }
}

/// Hashes the name of a command and ignores case: FNV-1a over the bytes with the case bit set.
#[inline]
fn hash(name: &[u8]) -> usize {
    let hash = name.iter().take(32).fold(0x811c_9dc5_u32, |hash, byte| {
        (hash ^ u32::from(byte | 0x20)).wrapping_mul(0x0100_0193)
    });
    (hash ^ (hash >> 15)) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_word_about_a_command_is_understood() {
        for line in TEXT.lines().filter(|line| line.starts_with("  ")) {
            let (subject, rest) = line.trim_start().split_once(' ').unwrap_or((line, ""));
            let is_understood = match subject.trim_start() {
                "arity" => rest.parse::<i16>().is_ok(),
                "flags" => rest.split(' ').all(|name| Flags::named(name).is_some()),
                "group" => Group::named(rest).is_some(),
                "positions" => Keys::read(rest).is_some(),
                "summary" | "since" | "categories" | "complexity" | "deprecated" | "internal"
                | "tips" | "keys" | "arguments" => true,
                _ => false,
            };
            assert!(is_understood, "{line}");
        }
        for command in table().all() {
            let name = command.full_name;
            assert!(
                command.arity != 0 && !command.details.summary.is_empty(),
                "{name}"
            );
            let is_movable = command.flags.has(Flags::MOVABLE_KEYS);
            assert_eq!(command.find_keys.is_some(), is_movable, "{name}");
            let container = command.container.and_then(|id| table().all().get(id));
            let prefix =
                container.map_or(String::new(), |container| format!("{}|", container.name));
            assert_eq!(name, format!("{prefix}{}", command.name));
        }
    }
}
