//! What an encoded request does to the memory of a server, as far as its words and the command table tell.

use std::ops::Range;

use super::key_sizes::Key;
use crate::memcached::split;
use cachebench_model::command_table::{Command, Flag, Growth, Returns};

/// The header of an element in a reply.
pub(super) const ELEMENT_BYTES: u64 = 16;
/// Servers refuse to make a string larger.
const STRING_BYTES_MAX: u64 = 512 << 20;

/// The positions of the words and the indices of the keys in a request. They are kept, so that the next request allocates nothing.
#[derive(Debug, Default)]
pub(super) struct Places {
    pub(super) words: Vec<Range<usize>>,
    keys: Vec<usize>,
}

pub(super) struct Request<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) words: &'a [Range<usize>],
    keys: &'a [usize],
    /// None for the command of a module.
    pub(super) command: Option<&'static Command>,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Change {
    Nothing,
    Publishes,
    /// It writes whole values.
    Replaces,
    /// It makes no value larger, but may take memory for a counter, a TTL or the replication backlog.
    Alters,
    /// It adds `bytes` to a key, or fills it with zeros up to `end`.
    Adds {
        key: Key,
        bytes: u64,
        end: u64,
    },
    /// It stores what other keys contain.
    Copies,
    /// A script or the command of a module can do anything.
    Unknown,
}

impl<'a> Request<'a> {
    /// Returns the request at the position `at`, unless it is incomplete.
    #[inline]
    pub(super) fn at(requests: &'a [u8], at: usize, places: &'a mut Places) -> Option<Self> {
        let Places { words, keys } = places;
        let rest = requests.get(at..).filter(|rest| !rest.is_empty())?;
        let bytes = rest.get(..split(rest, 0, words)?)?;
        let mut request = Self {
            bytes,
            words,
            keys: &[],
            command: None,
        };
        let word = |place| request.word(place);
        let command = Command::named(word(0)).map(|command| match command.has_subcommands {
            true => command.subcommand(word(1)).unwrap_or(command),
            false => command,
        });
        keys.clear();
        match command {
            Some(command) => command.for_each_key(request.words.len(), word, |key| keys.push(key)),
            // Most commands of modules begin with their key.
            None => keys.push(1),
        }
        (request.command, request.keys) = (command, keys);
        Some(request)
    }

    fn word(&self, place: usize) -> &'a [u8] {
        let range = self.words.get(place).cloned();
        range
            .and_then(|range| self.bytes.get(range))
            .unwrap_or_default()
    }

    fn after_key(&self) -> impl Iterator<Item = &'a [u8]> {
        (2..self.words.len()).map(|place| self.word(place))
    }

    fn has_option(&self, option: &str) -> bool {
        self.after_key()
            .any(|word| word.eq_ignore_ascii_case(option.as_bytes()))
    }

    pub(super) fn name(&self) -> &'static str {
        self.command.map_or("", |command| command.name)
    }

    pub(super) fn has(&self, flag: Flag) -> bool {
        self.command.is_some_and(|command| command.has(flag))
    }

    pub(super) fn appends(&self) -> bool {
        self.command.and_then(|command| command.growth(|_| false)) == Some(Growth::Appends)
    }

    pub(super) fn for_each_key(&self, found: impl FnMut(&[u8])) {
        self.keys
            .iter()
            .map(|place| self.word(*place))
            .for_each(found);
    }

    pub(super) fn keys(&self) -> u64 {
        self.keys.len() as u64
    }

    pub(super) fn last_key(&self) -> Key {
        Key::of(self.keys.last().map_or(b"", |place| self.word(*place)))
    }

    pub(super) fn longest_argument(&self) -> u64 {
        self.after_key().map(<[u8]>::len).max().unwrap_or(0) as u64
    }

    pub(super) fn returns(&self) -> Option<Returns> {
        match self.command {
            Some(command) if !command.has(Flag::Scripting) => {
                command.returns(|option| self.has_option(option))
            }
            _ => Some(Returns::Unknown),
        }
    }

    /// Returns the most elements that the count or the indexes after the key select. None if they count from the end, or if there are
    /// options.
    pub(super) fn range(&self) -> Option<u64> {
        let most = self
            .after_key()
            .try_fold(0, |most, word| Some(number(word)?.max(most)));
        Some(most?.saturating_add(1))
    }

    /// Returns the number of elements in a random sample. An option adds a value or a score to each.
    pub(super) fn sample(&self) -> u64 {
        let count = self.word(2);
        let count = number(count.strip_prefix(b"-").unwrap_or(count)).unwrap_or(1);
        count.saturating_mul(if self.words.len() > 3 { 2 } else { 1 })
    }

    /// Returns the number of elements that a sample has however small its collection is. A negative count repeats them.
    pub(super) fn repeated_sample(&self) -> u64 {
        if self.returns() == Some(Returns::Sample) && self.word(2).starts_with(b"-") {
            self.sample()
        } else {
            0
        }
    }

    pub(super) fn change(&self) -> Change {
        let Some(command) = self.command else {
            return Change::Unknown;
        };
        if command.has(Flag::Pubsub) && command.name.ends_with("publish") {
            return Change::Publishes;
        }
        let is_script =
            command.has(Flag::Scripting) && (command.has_keys() || command.name.ends_with("|load"));
        match command.growth(|option| self.has_option(option)) {
            _ if command.has(Flag::Readonly) => Change::Nothing,
            _ if is_script => Change::Unknown,
            _ if !command.has(Flag::Write) => Change::Nothing,
            _ if command.has(Flag::WholeValue) => Change::Replaces,
            Some(Growth::Unknown) => Change::Copies,
            Some(Growth::ToOffset(units)) => self.adds_up_to(units),
            Some(Growth::Appends | Growth::Members) => self.adds(),
            None if command.has(Flag::Elements) => self.adds(),
            None => Change::Alters,
        }
    }

    fn adds(&self) -> Change {
        let bytes = self
            .after_key()
            .map(|word| word.len() as u64 + ELEMENT_BYTES);
        Change::Adds {
            // A command that moves an element names its destination last.
            key: self.last_key(),
            bytes: bytes.sum(),
            end: 0,
        }
    }

    /// For a command with offsets, of which so many `units` make a byte.
    fn adds_up_to(&self, units: u64) -> Change {
        // BITFIELD has each offset after a type such as `u8`, and multiplies one after `#` by at most 64 bits.
        let follows_type = |place: usize| {
            matches!(
                self.word(place - 1),
                [b'i' | b'u' | b'I' | b'U', b'0'..=b'9', ..]
            )
        };
        let places = (2..self.words.len()).filter(|place| *place == 2 || follows_type(*place));
        let offset = |place| match self.word(place) {
            [b'#', digits @ ..] => Some(number(digits)?.saturating_mul(64)),
            digits => number(digits),
        };
        let last = places.filter_map(offset).max().unwrap_or(0) / units;
        Change::Adds {
            key: Key::of(self.word(1)),
            bytes: 0,
            end: last.min(STRING_BYTES_MAX) + self.longest_argument(),
        }
    }
}

fn number(word: &[u8]) -> Option<u64> {
    str::from_utf8(word).ok()?.parse().ok()
}
