//! Which keys of a command a server counts in `keyspace_hits` and `keyspace_misses`, and what the reply says about them.
//!
//! No server reports this, so `tests/` compares it with their counters. A command with the flag `readonly` looks up all its keys,
//! and another command none, unless its line in the table has a word for a field of [`Lookup`].

use serde::Deserialize;
use serde::de::value::{Error, StrDeserializer};

use super::key_type::KeyType;
use super::{Command, Flag};
use crate::command_table::command_keys::{KnownArgument, known_arguments};
use crate::plan::{Effect, Operation};

/// The lookups of a command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Lookup {
    /// `miss=`
    pub miss: Miss,
    /// `looks_up=`
    keys: LookedUp,
    /// `no_field=`: if the arguments after the key are fields or members, the reply for one that does not exist.
    pub no_field: Option<NoField>,
    /// `fill=`: the type of the key that an application would write after a miss.
    pub fill: Option<KeyType>,
}

/// How a reply shows that a key does not exist.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Miss {
    /// The command looks up no key.
    #[default]
    Uncounted,
    /// The reply is nil (GET).
    Nil,
    /// The reply is 0 or has no elements, which is impossible for a collection that exists (HGETALL, LLEN).
    Empty,
    /// The reply is -2 or `none` (TTL, TYPE).
    Marker,
    /// The reply is the number of keys that exist (EXISTS).
    Count,
    /// The reply has a nil for the key, as it has for a key that is no string (MGET).
    EachNil,
    /// The reply is nil, 0 or empty, as it can be for a key that exists (HGET, LRANGE).
    MaybeEmpty,
    /// All elements of the reply are nil or 0, as they can be for a key that exists (HMGET).
    MaybeAllEmpty,
    /// The reply is an error (XREADGROUP).
    Error,
    /// The reply does not show it (HSCAN, SUNION).
    Hidden,
    /// There are no misses, and a hit is counted only if the command removes the whole key (SPOP with a count).
    Emptied,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum LookedUp {
    #[default]
    All,
    First,
    /// All keys but the first, which gets the result.
    Sources,
    /// All keys, once for parsing the arguments and once for reading.
    Twice,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NoField {
    Nil,
    Zero,
}

impl Lookup {
    /// The lookups of a command with keys before the words of its line are applied.
    pub(super) fn of_readonly() -> Self {
        Self {
            miss: Miss::Hidden,
            ..Self::default()
        }
    }

    /// Applies the word `name=value` of the table. The result is none if the word is unknown.
    pub(super) fn set(&mut self, name: &str, value: &str) -> Option<()> {
        let value = StrDeserializer::<Error>::new(value);
        match name {
            "miss" => self.miss = Miss::deserialize(value).ok()?,
            "looks_up" => self.keys = LookedUp::deserialize(value).ok()?,
            "no_field" => self.no_field = Some(NoField::deserialize(value).ok()?),
            "fill" => self.fill = Some(KeyType::deserialize(value).ok()?),
            _ => return None,
        }
        Some(())
    }

    /// The effect of a command that only reads, if its line has none.
    pub(super) fn effect(self) -> Option<Effect> {
        match self.miss {
            Miss::Uncounted => None,
            Miss::Marker => Some(Effect::Exists),
            _ => Some(Effect::Search),
        }
    }

    /// Whether a reply can leave open whether the keys exist.
    pub fn may_be_unclear(self) -> bool {
        use Miss::{Count, EachNil, Empty, Marker, Nil};
        !matches!(self.miss, Nil | Empty | Marker | Count | EachNil)
    }

    /// The keys that are looked up, out of all `keys` of the command.
    pub fn among<T>(self, keys: &[T]) -> &[T] {
        match self.keys {
            LookedUp::All | LookedUp::Twice => keys,
            LookedUp::First => keys.get(..1).unwrap_or_default(),
            LookedUp::Sources => keys.get(1..).unwrap_or_default(),
        }
    }

    /// How often the server counts each of these keys.
    pub fn times(self) -> u64 {
        1 + u64::from(self.keys == LookedUp::Twice)
    }
}

impl Command {
    /// Whether a hit returns about all that its key holds, so that the size of the key tells that of the reply.
    pub fn returns_whole_value(&self, words: &[Vec<u8>]) -> bool {
        let ends = words.get(2).zip(words.get(3));
        let is_whole_range = ends.is_some_and(|(start, stop)| {
            matches!(
                (&start[..], &stop[..]),
                (b"0", b"-1") | (b"-", b"+") | (b"-inf", b"+inf" | b"inf")
            )
        });
        let is_limited = || {
            words.iter().skip(4).any(|word| {
                word.eq_ignore_ascii_case(b"limit") || word.eq_ignore_ascii_case(b"count")
            })
        };
        matches!(
            self.name,
            "get"
                | "mget"
                | "getex"
                | "getdel"
                | "getset"
                | "hgetall"
                | "hkeys"
                | "hvals"
                | "smembers"
        ) || self.name.contains("range")
            && self.has(Flag::Readonly)
            && is_whole_range
            && !is_limited()
    }

    /// Whether it writes only if its key is missing, as a command that takes a lock does.
    pub fn is_conditional(&self, words: &[Vec<u8>]) -> bool {
        self.has(Flag::IfAbsent)
            || words
                .iter()
                .skip(3)
                .any(|word| word.eq_ignore_ascii_case(b"nx"))
    }

    /// The lookups of this command with the arguments `words`, which begin with its name. The result is none if it has none.
    pub fn lookup(&self, words: &[impl AsRef<[u8]>]) -> Option<Lookup> {
        if self.lookup.miss == Miss::Uncounted {
            return None;
        }
        let has = |from: usize, option: &str| {
            let mut options = words.iter().skip(from);
            options.any(|word| word.as_ref().eq_ignore_ascii_case(option.as_bytes()))
        };
        let is_counted = !self.has(Flag::Write)
            || match self.name {
                "set" => has(3, "get"),
                "bitfield" => !has(2, "set") && !has(2, "incrby"),
                "delex" | "spop" => words.len() > 2,
                _ => true,
            };
        is_counted.then_some(self.lookup)
    }
}

impl Operation {
    /// The operation `set` as it is for keys that do not expire. Others stay as they are.
    pub fn without_ttl(&self) -> Self {
        let mut plain = self.clone();
        if self.words == Self::set(true).words {
            plain.words = Self::set(false).words;
        }
        plain
    }

    /// The lookups of a request, and how many keys it looks up. The result is none if the table knows of none, or if the workload has
    /// given a read another effect.
    pub fn lookups(&self) -> Option<(Lookup, u64)> {
        let arguments = known_arguments(&self.words);
        let command = Command::find(&arguments)?;
        let texts = arguments.iter().map(|argument| match argument {
            KnownArgument::Text(text) => *text,
            KnownArgument::Key | KnownArgument::Other => "",
        });
        let lookup = command.lookup(&texts.collect::<Vec<_>>())?;
        let keys = lookup.among(&command.keys(&arguments).ok()?).len() as u64;
        let is_read = self.effect.may_miss()
            || command.has(Flag::Write)
            || command.name.contains('|')
            || self.keys() > 1;
        (is_read && lookup.miss != Miss::Emptied).then_some((lookup, keys))
    }

    /// The result of [`Self::lookups`], unless the effect of the operation already says how the server counts it.
    pub fn special_lookups(&self) -> Option<(Lookup, u64)> {
        self.lookups().filter(|(lookup, keys)| {
            !matches!(
                (lookup.miss, self.effect, keys),
                (Miss::Nil, Effect::Read, _)
                    | (Miss::Empty, Effect::Search, _)
                    | (Miss::Count, Effect::Exists | Effect::Search, 1)
                    | (Miss::EachNil, ..)
            )
        })
    }

    pub fn has_unclear_misses(&self) -> bool {
        self.lookups()
            .is_some_and(|(lookup, _)| lookup.may_be_unclear())
    }
}
