//! Decides what is stored of each word of an application's command: all that a replay needs, and no values, passwords or IDs.
//!
//! Every recording passes through here when it is read, whether it comes from the proxy, from MONITOR or from memcached's `watch`.

mod keyed_hash;
mod layouts;
pub mod lines;
mod names;
mod same_slot;

use std::io::Write as _;

use xxhash_rust::xxh3::xxh3_64;

pub use keyed_hash::{KeyedHash, integer};
pub use names::{Hashing, NameHasher, NameSample};

use crate::key_pattern::NAME_BYTES_MAX;
use crate::trace::recorded::write::Word;
use cachebench_model::command_table::Command;
use cachebench_model::command_table::argument_roles::{Role, is_keyword};
use cachebench_support::mask::MASK;
use keyed_hash::smallest_like;
use layouts::{Layout, Layouts, is_module_command};

/// Maximum length in bytes of a member that is permuted. Of a longer one, a hash is stored.
const SHORT_MEMBER_BYTES: usize = 16;
/// Maximum length in bytes of a number, a SHA-1, or the name of a function.
const SHORT_WORD_BYTES: usize = 64;
const REMEMBERED_MEMBERS: usize = 1024;
const REMEMBERED_NAMES: usize = 1 << 14;

/// The name and the arguments of a command.
pub trait Words<'a> {
    fn count(&self) -> usize;

    fn length(&self, place: usize) -> u32;

    /// The word at `place`, unless it is missing or was too long to be kept.
    fn get(&self, place: usize) -> Option<&'a [u8]>;

    /// A hash of the word at `place`, also of a long one.
    fn digest(&self, place: usize) -> u64;
}

impl<'a> Words<'a> for &'a [Vec<u8>] {
    fn count(&self) -> usize {
        self.len()
    }

    fn length(&self, place: usize) -> u32 {
        Words::get(self, place).map_or(0, |word| word.len() as u32)
    }

    fn get(&self, place: usize) -> Option<&'a [u8]> {
        <[Vec<u8>]>::get(self, place).map(Vec::as_slice)
    }

    fn digest(&self, place: usize) -> u64 {
        xxh3_64(Words::get(self, place).unwrap_or_default())
    }
}

/// The latest words with their replacements, in the slot of their digest. Names and fields repeat, and permuting them is slow.
struct Remembered(Vec<(Vec<u8>, Vec<u8>)>);

impl Remembered {
    fn new(slots: usize) -> Self {
        Self(vec![Default::default(); slots])
    }

    fn get(&mut self, word: &[u8], replace: impl FnOnce(&mut [u8])) -> &[u8] {
        let slot = xxh3_64(word) as usize % self.0.len();
        let (known, replaced) = &mut self.0[slot];
        if known != word {
            word.clone_into(known);
            word.clone_into(replaced);
            replace(replaced);
        }
        replaced
    }
}

/// Reduces the commands of one recording.
pub struct Reducer {
    hasher: NameHasher,
    pub sample: NameSample,
    /// Whether the members of sets that look like the ends of key names are hashed as those are. A plan then finds the sets that list keys.
    links_members: bool,
    layouts: Layouts,
    members: Remembered,
    /// It has no slots if names are kept.
    names: Remembered,
    buffer: Vec<u8>,
}

impl Reducer {
    pub fn new(hasher: NameHasher) -> Self {
        let name_slots = if hasher.hashes_names() {
            REMEMBERED_NAMES
        } else {
            0
        };
        Self {
            hasher,
            sample: NameSample::default(),
            links_members: false,
            layouts: Layouts::default(),
            members: Remembered::new(REMEMBERED_MEMBERS),
            names: Remembered::new(name_slots),
            buffer: Vec::new(),
        }
    }

    /// Returns the command's line in the command table, for a command that is not stored.
    pub fn look_up<'a>(&mut self, words: &impl Words<'a>) -> Option<&'static Command> {
        self.layouts.of(words).command
    }

    /// Passes what is stored of each word to `store`. Returns the command's line in the command table.
    #[inline]
    pub fn reduce<'a>(
        &mut self,
        words: &impl Words<'a>,
        mut store: impl FnMut(Word<'_>),
    ) -> Option<&'static Command> {
        let mut layouts = std::mem::take(&mut self.layouts);
        let Layout { command, roles, .. } = layouts.of(words);
        let command = *command;
        let name = words.get(0).unwrap_or_default();
        if command.is_some() || is_module_command(name) {
            store(Word::Literal(name));
        } else {
            store(Word::Literal(b"UNKNOWN"));
        }
        for (place, role) in roles.iter().enumerate().skip(1) {
            match (role, words.get(place)) {
                (Role::Member, Some(member)) if self.is_like_name(command, member) => {
                    store(self.name(member, false));
                }
                _ => store(self.word(words, place, *role)),
            }
        }
        self.layouts = layouts;
        command
    }

    #[inline(always)]
    fn word<'s, 'a: 's>(
        &'s mut self,
        words: &impl Words<'a>,
        place: usize,
        role: Role,
    ) -> Word<'s> {
        let length = words.length(place);
        match (role, words.get(place)) {
            (Role::Secret, _) => Word::Literal(MASK.as_bytes()),
            (Role::Name, Some(name)) => self.name(name, true),
            (Role::Value, Some(value @ [b'0'..=b'9' | b'-', ..])) => self.number_like(value),
            (Role::Public, Some(word)) if is_identifier(word) => Word::Literal(word),
            (Role::Coordinate, Some(word)) if is_number(word) => Word::Literal(coarse(word)),
            (Role::Value | Role::Public | Role::Coordinate, _) => Word::Size(length),
            (Role::Option, Some(word)) if is_keyword(word) || is_number(word) => {
                Word::Literal(word)
            }
            (Role::Option, Some(word @ [b'[' | b'(', ..])) => self.lexical_bound(word),
            (_, Some(word)) if word.len() <= SHORT_MEMBER_BYTES || integer(word).is_some() => {
                Word::Literal(self.members.get(word, |word| self.hasher.hash.member(word)))
            }
            _ => {
                let digest = words.digest(place).to_le_bytes();
                Word::Hash(length, self.hasher.hash.hash(u64::MAX, &digest))
            }
        }
    }

    /// Whether a `member` is stored as a name is.
    #[inline]
    fn is_like_name(&self, command: Option<&Command>, member: &[u8]) -> bool {
        let is_field = || command.is_some_and(|command| command.name.starts_with('h'));
        self.hasher.hashing == Hashing::Nothing && is_field()
            || self.links_members && may_end_a_name(command, member)
    }

    /// Only the names of keys and channels have patterns, so only for them `is_sampled` is true.
    #[inline]
    fn name<'s>(&'s mut self, name: &'s [u8], is_sampled: bool) -> Word<'s> {
        if !self.hasher.hashes_names() {
            return Word::Literal(name);
        }
        Word::HashedName(self.names.get(name, |name| {
            if is_sampled {
                self.sample.add(name);
            }
            self.hasher.apply(name);
        }))
    }

    /// Replaces the member in a bound of ZRANGEBYLEX, such as `[jane`.
    fn lexical_bound(&mut self, word: &[u8]) -> Word<'_> {
        word.clone_into(&mut self.buffer);
        self.hasher.hash.member(&mut self.buffer[1..]);
        Word::Literal(&self.buffer)
    }

    /// For a value that is a number, returns another of the same length, on which INCR or INCRBYFLOAT works as well.
    #[inline(never)]
    fn number_like(&mut self, value: &[u8]) -> Word<'_> {
        self.buffer.clear();
        if let Some(number) = integer(value) {
            // Writing to a vector cannot fail.
            let _ = write!(self.buffer, "{}", smallest_like(number));
        } else if value.len() >= 3 && float(value).is_some() {
            self.buffer.extend_from_slice(b"1.");
            self.buffer.resize(value.len(), b'1');
        } else {
            return Word::Size(value.len() as u32);
        }
        Word::Literal(&self.buffer)
    }
}

/// Whether `member` is one of a set or a sorted set, and has the form of an ID or of a key's name.
fn may_end_a_name(command: Option<&Command>, member: &[u8]) -> bool {
    let is_of_set = |name: &str| name.starts_with(['s', 'z']) || name.starts_with("geo");
    let is_in_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"_-.:{}".contains(byte);
    command.is_some_and(|command| is_of_set(command.name))
        && member.len() <= NAME_BYTES_MAX
        && member.iter().all(is_in_name)
        && member.iter().any(u8::is_ascii_digit)
}

fn is_identifier(word: &[u8]) -> bool {
    let is_allowed = |byte: &u8| byte.is_ascii_alphanumeric() || b"_-.:".contains(byte);
    word.len() <= SHORT_WORD_BYTES && word.iter().all(is_allowed)
}

fn float(word: &[u8]) -> Option<f64> {
    let text = str::from_utf8(word.get(..=SHORT_WORD_BYTES).map_or(word, |_| b""));
    text.ok()?.parse().ok()
}

/// Whether an option is a number, a bound of scores, the ID of a stream's entry, a sign such as `~`, or a type of BITFIELD.
fn is_number(word: &[u8]) -> bool {
    let is_allowed = |byte: &u8| {
        matches!(
            byte,
            b'0'..=b'9' | b'.' | b'+' | b'-' | b'(' | b'*' | b'$' | b'>' | b'=' | b'~' | b'#'
        )
    };
    match word {
        _ if word.len() > SHORT_WORD_BYTES => false,
        _ if word.iter().all(is_allowed) => true,
        [b'i' | b'u' | b'I' | b'U', bits @ ..] if integer(bits).is_some_and(|bits| bits <= 64) => {
            true
        }
        [b'(', score @ ..] | score => float(score).is_some(),
    }
}

/// Shortens a coordinate to a tenth of a degree, which is about 10 km.
fn coarse(coordinate: &[u8]) -> &[u8] {
    let point = coordinate.iter().position(|byte| *byte == b'.');
    let short = point.and_then(|point| coordinate.get(..point + 2));
    short.unwrap_or(coordinate)
}
