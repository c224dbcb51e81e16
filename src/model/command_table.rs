//! What cachebench knows about each command of Redis and Valkey. Routing, permissions, hit counting, replay and simulation ask here.
//!
//! `command_table.txt` has a line for every command of Redis 7.0, Redis 8.8 and Valkey 9.1, such as
//! `mset -3 write 1:-1:2:0 ; effect=write pairs split=status`. Before the `;` is what servers report in their replies to COMMAND: the
//! name, the arity, the flags and the key specifications. The servers differ only in arities, of which the file has the most
//! permissive. `tests/` compares this part with the installed servers, and prints the lines that are missing. After the `;` is what
//! cachebench adds: further [`Flag`]s, and the fields of [`Command`] that name their word.

pub mod argument_roles;
pub mod command_keys;
mod key_type;
pub(crate) mod lookup;
mod write;

use std::sync::LazyLock;
use std::time::Duration;

use serde::Deserialize;
use serde::de::value::{Error, StrDeserializer};

use super::plan::Effect;
use crate::command_table::argument_roles::ArgumentRoles;
use crate::command_table::command_keys::{KnownArgument, UnknownKeys};
use cachebench_support::words::counted;

pub use crate::command_table::command_keys::FirstKey;
pub use key_type::KeyType;
pub use lookup::{Lookup, Miss, NoField};
pub use write::Write;

const TEXT: &str = include_str!("command_table.txt");

/// A command, or a subcommand such as `config|set`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Command {
    /// The name of the command in lower case.
    pub name: &'static str,
    /// The number of words including the name. A negative number stands for at least that many.
    arity: isize,
    /// A bit for each [`Flag`].
    flags: u16,
    /// The key specifications, separated by spaces.
    pub keys: &'static str,
    /// `route=INDEX` gives the first key of a command whose key specifications lack it.
    pub first_key: FirstKey,
    /// `effect=`: what the command does to its keys, and how its reply counts as a hit or a miss.
    pub effect: Option<Effect>,
    /// `split=`: how the replies are combined, if a client may split the command by the hash slots of its keys.
    pub split: Option<Merge>,
    /// `in_ms=`: if the second argument is a TTL, the command that takes it in milliseconds.
    pub in_ms: Option<&'static str>,
    /// `date_s=` or `date_ms=`: if the second argument is the time at which the key expires, the milliseconds per unit of that time,
    /// and the command that takes a TTL in milliseconds instead.
    pub date: Option<(u64, &'static str)>,
    /// `ttl_option=`: the index of the first argument that can be an option such as `EX`.
    pub ttl_option: Option<usize>,
    pub has_subcommands: bool,
    lookup: Lookup,
    /// `args=`: which arguments are values, members or passwords.
    pub arguments: ArgumentRoles,
    /// `grows=`: how the command can store more than its arguments, which otherwise replace what it has written before.
    growth: Option<Growth>,
    /// `grows=with_store`: the growth needs the option `STORE` or `STOREDIST`.
    grows_with_store: bool,
    /// `returns=`: how the reply can be larger than a status or a number for each argument.
    returns: Option<Returns>,
    /// `returns=with_get`: the value is returned only with the option `GET`.
    returns_with_get: bool,
    /// `writes=`: what the command leaves in its keys. Without it, they cannot be checked for lost writes.
    pub write: Option<Write>,
}

/// What bounds the size of a reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Returns {
    /// `elements`: at most one element for each argument.
    Elements,
    /// `range`: the elements that a count or two indexes after the key select.
    Range,
    /// `sample`: as many random elements as the count after the key says. With a negative count, they can repeat.
    Sample,
    /// `value`: anything that its keys contain.
    Value,
    /// `unknown`: something else, such as the names of keys.
    Unknown,
}

/// How the memory of a key grows with a write command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Growth {
    /// `appends`: also if the same command was sent before.
    Appends,
    /// `members`: by each member that is new.
    Members,
    /// `to_byte` and `to_bit`: up to an offset, of which so many units make a byte.
    ToOffset(u64),
    /// `unknown`: by an amount that its arguments do not show, such as the contents of other keys.
    Unknown,
}

/// A property of a command. Those up to `Blocking` are flags or ACL categories that servers report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Flag {
    Admin,
    Write,
    Readonly,
    Pubsub,
    Scripting,
    /// It can wait until another client adds an element to a key.
    Blocking,
    /// It changes the state of its connection, such as the database, the user or the transaction, or makes the server send messages
    /// without a request.
    Connection,
    /// It affects other databases than the selected one.
    OtherDatabases,
    /// It ends with pairs of arguments, which its arity does not express.
    Pairs,
    /// It replaces the whole value of a key, and not a part such as one field of a hash.
    WholeValue,
    /// It writes fields or elements of a collection.
    Elements,
    /// It writes only keys that do not exist.
    IfAbsent,
    /// It takes elements out of a list or a stream.
    Trims,
}

/// How to combine the replies to the parts of a split request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Merge {
    /// Concatenate the lists in the replies, as for MGET.
    List,
    /// Add the numbers in the replies, as for DEL.
    Sum,
    /// Reply `OK` if all replies are `OK`, as for MSET.
    Status,
}

/// All commands with a hash table over their names. A client of a cluster looks up every request, so a lookup neither allocates nor
/// converts the name to lower case, which a `HashMap` would need.
struct Table {
    commands: Vec<Command>,
    /// The [`digest`] of the name of each command.
    digests: Vec<u64>,
    /// Indices of `commands`, found by linear probing. An index beyond the last command marks a free bucket.
    buckets: Box<[u16; BUCKETS]>,
}

/// With about ten buckets per command, few names collide.
const BUCKETS: usize = 4096;

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    let mut commands: Vec<Command> = TEXT.lines().filter_map(Command::parse).collect();
    let containers = commands
        .iter()
        .filter_map(|one| Some(one.name.split_once('|')?.0));
    let containers: Vec<&str> = containers.collect();
    let (mut buckets, mut digests) = (Box::new([u16::MAX; BUCKETS]), Vec::new());
    for (index, command) in (0..).zip(&mut commands) {
        command.has_subcommands = containers.contains(&command.name);
        let own = digest(EMPTY_DIGEST, command.name.as_bytes());
        let mut at = bucket(own);
        while buckets[at % BUCKETS] != u16::MAX {
            at += 1;
        }
        buckets[at % BUCKETS] = index;
        digests.push(own);
    }
    Table {
        commands,
        digests,
        buckets,
    }
});

impl Table {
    #[inline]
    fn find(&self, digest: u64, is_it: impl Fn(&[u8]) -> bool) -> Option<&Command> {
        let mut at = bucket(digest);
        loop {
            let index = usize::from(self.buckets[at % BUCKETS]);
            let command = self.commands.get(index)?;
            if self.digests.get(index) == Some(&digest) && is_it(command.name.as_bytes()) {
                return Some(command);
            }
            at += 1;
        }
    }
}

const EMPTY_DIGEST: u64 = 0;

/// Continues the digest `before` with `name` in lower case. Up to eight bytes fit into it unchanged.
#[inline]
fn digest(before: u64, name: &[u8]) -> u64 {
    let add = |digest: u64, byte: &u8| digest.rotate_left(8) ^ u64::from(byte.to_ascii_lowercase());
    name.iter().fold(before, add)
}

/// Fibonacci hashing.
#[inline]
fn bucket(digest: u64) -> usize {
    (digest.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - BUCKETS.ilog2())) as usize
}

impl Command {
    #[cfg(test)]
    pub(crate) fn all() -> &'static [Self] {
        &TABLE.commands
    }

    /// The command or subcommand with the given name, such as `get` or `config|set`. Upper and lower case are equal.
    #[inline]
    pub fn named(name: impl AsRef<[u8]>) -> Option<&'static Self> {
        let name = name.as_ref();
        TABLE.find(digest(EMPTY_DIGEST, name), |known| {
            known.len() == name.len()
                && (name.len() <= size_of::<u64>() || known.eq_ignore_ascii_case(name))
        })
    }

    /// The subcommand of this command with the given name, such as `set` for `config`.
    pub fn subcommand(&self, name: &[u8]) -> Option<&'static Self> {
        let own = self.name.as_bytes();
        TABLE.find(
            [own, b"|", name].into_iter().fold(EMPTY_DIGEST, digest),
            |known| {
                let rest = known
                    .strip_prefix(own)
                    .and_then(|rest| rest.strip_prefix(b"|"));
                rest.is_some_and(|rest| rest.eq_ignore_ascii_case(name))
            },
        )
    }

    /// The command or subcommand that `arguments` begin with. The result is none if it is unknown.
    pub fn find(arguments: &[KnownArgument<'_>]) -> Option<&'static Self> {
        let Some(KnownArgument::Text(name)) = arguments.first() else {
            return None;
        };
        let command = Self::named(name)?;
        match arguments.get(1) {
            Some(KnownArgument::Text(name)) if command.has_subcommands => {
                command.subcommand(name.as_bytes())
            }
            Some(_) if command.has_subcommands => None,
            _ => Some(command),
        }
    }

    /// The command or subcommand of a recorded request. The result is none if it is unknown.
    #[inline]
    pub fn of(words: &[Vec<u8>]) -> Option<&'static Self> {
        let command = Self::named(words.first()?)?;
        match words.get(1) {
            Some(name) if command.has_subcommands => command.subcommand(name),
            _ => Some(command),
        }
    }

    /// Replaces `indices` by those of the keys in a recorded request. Returns false if keys are missing or cannot be found.
    #[inline]
    pub fn find_keys(&self, words: &[Vec<u8>], indices: &mut Vec<usize>) -> bool {
        indices.clear();
        self.for_each_key(words.len(), |place| &words[place], |key| indices.push(key));
        self.keys.is_empty() || !indices.is_empty()
    }

    /// Calls `found` with the index of each key among the `count` words of a recorded request. `word` returns one of them.
    #[inline]
    pub fn for_each_key<'a>(
        &self,
        count: usize,
        word: impl Fn(usize) -> &'a [u8],
        found: impl FnMut(usize),
    ) {
        match self.keys {
            "" => {}
            // Nearly all requests have one of these forms, which need no allocation.
            "1" => (1..count.min(2)).for_each(found),
            "1:-1:1:0" => (1..count).for_each(found),
            "1:-1:2:0" => (1..count).step_by(2).for_each(found),
            _ => {
                let known = |place| {
                    str::from_utf8(word(place)).map_or(KnownArgument::Other, KnownArgument::Text)
                };
                let keys = self.keys(&(0..count).map(known).collect::<Vec<_>>());
                keys.into_iter().flatten().for_each(found);
            }
        }
    }

    /// Whether a server can accept the command with this number of `words`, which include its name.
    pub fn takes(&self, words: usize) -> bool {
        let least = self.arity.unsigned_abs();
        words == least || self.arity < 0 && words > least
    }

    #[inline]
    pub fn has(&self, flag: Flag) -> bool {
        self.flags & 1 << flag as u16 != 0
    }

    /// Whether the command waits for data with these `arguments`. Those for streams do so only if they are told to.
    pub fn blocks(&self, arguments: &[KnownArgument<'_>]) -> bool {
        self.longest_wait(arguments) != Some(Duration::ZERO)
    }

    /// For how long the command may wait for data; `None` if it has no timeout, or that is unknown.
    pub(crate) fn longest_wait(&self, arguments: &[KnownArgument<'_>]) -> Option<Duration> {
        let is_block = |argument: &&KnownArgument<'_>| matches!(argument, KnownArgument::Text(text) if text.eq_ignore_ascii_case("block"));
        let mut from_option = arguments.iter().skip_while(|argument| !is_block(argument));
        let (timeout, unit_s) = if !self.has(Flag::Blocking) {
            return Some(Duration::ZERO);
        } else if self.name.starts_with("xread") {
            if from_option.next().is_none() {
                return Some(Duration::ZERO);
            }
            (from_option.next(), 1e-3)
        } else if self.name.ends_with("mpop") {
            (arguments.get(1), 1.0)
        } else {
            (arguments.last(), 1.0)
        };
        let KnownArgument::Text(timeout) = timeout? else {
            return None;
        };
        let wait = Duration::try_from_secs_f64(timeout.parse::<f64>().ok()? * unit_s).ok();
        wait.filter(|wait| !wait.is_zero())
    }

    /// The place of the string that the command stores under its key at the place `key`, if it replaces whole values.
    pub fn value_after(&self, key: usize) -> Option<usize> {
        // SETEX has its TTL between the key and the value.
        self.has(Flag::WholeValue)
            .then(|| key + 1 + usize::from(self.in_ms.is_some()))
    }

    /// How the command makes a value larger. `has_option` says whether the request has a word, in any case.
    pub fn growth(&self, has_option: impl Fn(&str) -> bool) -> Option<Growth> {
        self.growth
            .filter(|_| !self.grows_with_store || has_option("store") || has_option("storedist"))
    }

    /// What bounds the size of the reply, if it can be large.
    pub fn returns(&self, has_option: impl Fn(&str) -> bool) -> Option<Returns> {
        (self.returns).filter(|_| !self.returns_with_get || has_option("get"))
    }

    /// What the command takes, such as `2 arguments`, if every server rejects it with this number of `words`, which include its name.
    pub fn other_arity(&self, words: usize) -> Option<String> {
        let least = self.arity.unsigned_abs();
        let arguments = counted(least.saturating_sub(1) as u64, "argument");
        if self.arity > 0 {
            (words != least).then_some(arguments)
        } else if words < least {
            Some(format!("at least {arguments}"))
        } else {
            let is_odd = self.has(Flag::Pairs) && !(words - least).is_multiple_of(2);
            is_odd.then(|| format!("{arguments} and further pairs"))
        }
    }

    /// Whether the command can have keys among its arguments.
    pub fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// The indices of the keys in `arguments`. The name of the command has index 0.
    pub fn keys(&self, arguments: &[KnownArgument<'_>]) -> Result<Vec<usize>, UnknownKeys> {
        command_keys::indices(self.keys, arguments)
    }

    /// Parses a line of the table. The result is none if the line has a word that is unknown.
    fn parse(line: &'static str) -> Option<Self> {
        let (reported, added) = line.split_once(" ; ").unwrap_or((line, ""));
        let mut columns = reported.splitn(4, ' ');
        let (name, arity, flags) = (columns.next()?, columns.next()?, columns.next()?);
        let keys = columns.next().unwrap_or_default();
        let mut command = Self {
            name,
            arity: arity.parse().ok()?,
            keys,
            first_key: FirstKey::of(keys),
            lookup: match flags.contains("readonly") && !keys.is_empty() {
                true => Lookup::of_readonly(),
                false => Lookup::default(),
            },
            ..Self::default()
        };
        for word in flags.split(',').chain(added.split_whitespace()) {
            match word.split_once('=') {
                None if word == "-" => {}
                None => command.flags |= 1 << flag(word)? as u16,
                Some(("effect", name)) => {
                    command.effect = Some(serde_json::from_value(name.into()).ok()?)
                }
                Some(("args", text)) => command.arguments = ArgumentRoles::parse(text)?,
                Some(("grows", name)) => {
                    command.growth = Some(growth(name)?);
                    command.grows_with_store = name == "with_store";
                }
                Some(("returns", name)) => {
                    command.returns = Some(returns(name)?);
                    command.returns_with_get = name == "with_get";
                }
                Some(("writes", word)) => command.write = Some(Write::parse(word)?),
                Some(("split", "list")) => command.split = Some(Merge::List),
                Some(("split", "sum")) => command.split = Some(Merge::Sum),
                Some(("split", "status")) => command.split = Some(Merge::Status),
                Some(("route", index)) => command.first_key = FirstKey::At(index.parse().ok()?),
                Some(("in_ms", name)) => command.in_ms = Some(name),
                Some(("date_s", name)) => command.date = Some((1000, name)),
                Some(("date_ms", name)) => command.date = Some((1, name)),
                Some(("ttl_option", index)) => command.ttl_option = Some(index.parse().ok()?),
                Some((name, value)) => command.lookup.set(name, value)?,
            }
        }
        if command.has(Flag::Readonly) {
            command.effect = command.effect.or(command.lookup.effect());
        }
        Some(command)
    }
}

fn growth(word: &str) -> Option<Growth> {
    Some(match word {
        "appends" => Growth::Appends,
        "members" => Growth::Members,
        "to_byte" => Growth::ToOffset(1),
        "to_bit" => Growth::ToOffset(8),
        "unknown" | "with_store" => Growth::Unknown,
        _ => return None,
    })
}

fn returns(word: &str) -> Option<Returns> {
    Some(match word {
        "elements" => Returns::Elements,
        "range" => Returns::Range,
        "sample" => Returns::Sample,
        "value" | "with_get" => Returns::Value,
        "unknown" => Returns::Unknown,
        _ => return None,
    })
}

fn flag(word: &str) -> Option<Flag> {
    Flag::deserialize(StrDeserializer::<Error>::new(word)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timeout_of_a_blocking_command_is_its_longest_wait() {
        for (line, wait_ms) in [
            ("GET a", Some(0)),
            ("BLPOP a b 0.25", Some(250)),
            ("BLPOP a 0", None),
            ("BLMPOP 2 1 a LEFT", Some(2000)),
            ("XREAD COUNT 1 STREAMS a 0", Some(0)),
            ("XREADGROUP GROUP g c block 500 STREAMS a >", Some(500)),
            ("XREAD BLOCK 0 STREAMS a $", None),
        ] {
            let arguments: Vec<_> = line.split(' ').map(KnownArgument::Text).collect();
            let wait = Command::find(&arguments).unwrap().longest_wait(&arguments);
            assert_eq!(wait, wait_ms.map(Duration::from_millis), "{line}");
        }
    }

    #[test]
    fn every_line_is_found_by_its_name_in_any_case() {
        assert!(TEXT.lines().count() > 400);
        for line in TEXT.lines() {
            let name = line.split(' ').next().unwrap();
            let found = match name.to_uppercase().split_once('|') {
                Some((container, name)) => Command::named(container)
                    .unwrap()
                    .subcommand(name.as_bytes()),
                None => Command::named(name.to_uppercase()),
            };
            assert_eq!(found.map(|found| found.name), Some(name), "{line}");
        }
        for name in ["", "ge", "gett", "json.get", "config\\set"] {
            assert_eq!(Command::named(name), None, "{name}");
        }
    }

    #[test]
    fn no_command_has_two_lines() {
        assert!(Command::all().is_sorted_by(|one, next| one.name < next.name));
    }

    #[test]
    fn what_commands_store_of_other_keys_is_unknown() {
        let growth =
            |name: &str, option: &str| Command::named(name).unwrap().growth(|word| word == option);
        for command in Command::all() {
            if command.name.ends_with("store") && command.has_keys() {
                assert_eq!(growth(command.name, ""), Some(Growth::Unknown));
            }
        }
        assert_eq!(growth("georadius", "storedist"), Some(Growth::Unknown));
        assert_eq!(growth("georadius", "asc"), None);
    }

    #[test]
    fn effects_agree_with_the_flags_of_servers() {
        for command in Command::all() {
            if let Some(Effect::Write | Effect::Alter | Effect::Delete) = command.effect {
                assert!(command.has(Flag::Write), "{}", command.name);
            }
        }
    }
}
