//! Decides what is stored of each word of a command: all that a replay needs, and no values or passwords.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use super::commands::Words;
use super::keyed_hash::{KeyedHash, integer, smallest_like};
use super::layouts::{Layout, Layouts, is_module_command};
use cachebench_model::command_table::Command;
use cachebench_model::command_table::argument_roles::{Role, is_keyword};
use cachebench_support::mask::MASK;
use cachebench_traces::trace::recorded::COMMAND_BYTES_MAX;
use cachebench_traces::trace::recorded::write::Word;

/// Maximum length in bytes of a member that is permuted. Of a longer one, a hash is stored.
const SHORT_MEMBER_BYTES: usize = 16;
/// Maximum length in bytes of a number, a SHA-1, or the name of a function.
const SHORT_WORD_BYTES: usize = 64;
/// Maximum size in bytes of a stored command.
const STORED_BYTES_MAX: usize = 16 << 20;
const REMEMBERED_MEMBERS: usize = 1024;
/// Maximum number of names from which patterns are learned.
const SAMPLED_NAMES_MAX: usize = 10_000;

/// Encodes commands for a trace.
pub(super) struct Redactor {
    hash: Arc<KeyedHash>,
    /// If names are hashed, a uniform sample of the different names: those with the smallest digests.
    sample: Option<BTreeMap<u64, Vec<u8>>>,
    has_new_names: bool,
    layouts: Layouts,
    /// Short members with their replacements, in the slot of their digest. The fields of hashes repeat, and permuting is slow.
    members: Vec<(Vec<u8>, Vec<u8>)>,
    buffer: Vec<u8>,
}

impl Redactor {
    pub(super) fn new(hash: Arc<KeyedHash>, hashes_names: bool) -> Self {
        Self {
            hash,
            sample: hashes_names.then(BTreeMap::new),
            has_new_names: false,
            layouts: Layouts::default(),
            members: vec![Default::default(); REMEMBERED_MEMBERS],
            buffer: Vec::new(),
        }
    }

    /// Returns the sample of names if it has changed since the last call.
    pub(super) fn new_sample(&mut self) -> Option<Vec<Vec<u8>>> {
        let sample = (self.sample.as_ref()).filter(|_| std::mem::take(&mut self.has_new_names))?;
        Some(sample.values().cloned().collect())
    }

    /// Appends what is stored of a command to `out`, or nothing if it is too large. Returns its line in the command table.
    #[inline]
    pub(super) fn encode(
        &mut self,
        words: &Words<'_>,
        out: &mut Vec<u8>,
    ) -> Option<&'static Command> {
        let (start, mut layouts) = (out.len(), std::mem::take(&mut self.layouts));
        let Layout { command, roles, .. } = layouts.of(words);
        let (command, mut bytes) = (*command, 0);
        let name = words.get(0).unwrap_or_default();
        Word::Literal(match command.is_some() || is_module_command(name) {
            true => name,
            false => b"UNKNOWN",
        })
        .append_to(out);
        for (place, role) in roles.iter().enumerate().skip(1) {
            bytes += u64::from(words.length(place)) + MASK.len() as u64;
            self.word(words, place, *role).append_to(out);
        }
        self.layouts = layouts;
        if words.is_cut
            || out.len() - start > STORED_BYTES_MAX
            || bytes + SHORT_WORD_BYTES as u64 > COMMAND_BYTES_MAX
        {
            out.truncate(start);
        }
        command
    }

    #[inline(always)]
    fn word<'a>(&'a mut self, words: &Words<'a>, place: usize, role: Role) -> Word<'a> {
        let length = words.length(place);
        match (role, words.get(place)) {
            (Role::Secret, _) => Word::Literal(MASK.as_bytes()),
            (Role::Name, Some(name)) if self.sample.is_none() => Word::Literal(name),
            (Role::Name, Some(name)) => self.hashed_name(name),
            (Role::Value, Some(value @ [b'0'..=b'9' | b'-', ..])) => self.number_like(value),
            (Role::Public, Some(word)) if is_identifier(word) => Word::Literal(word),
            (Role::Coordinate, Some(word)) if is_number(word) => Word::Literal(coarse(word)),
            (Role::Value | Role::Public | Role::Coordinate, _) => Word::Size(length),
            (Role::Option, Some(word)) if is_keyword(word) || is_number(word) => {
                Word::Literal(word)
            }
            (Role::Option, Some(word @ [b'[' | b'(', ..])) => self.lexical_bound(word),
            (_, Some(word)) if word.len() <= SHORT_MEMBER_BYTES || integer(word).is_some() => {
                self.short_member(word)
            }
            _ => {
                let digest = words.digest(place).to_le_bytes();
                Word::Hash(length, self.hash.hash(u64::MAX, &digest))
            }
        }
    }

    fn short_member(&mut self, word: &[u8]) -> Word<'_> {
        let (member, permuted) = &mut self.members[xxh3_64(word) as usize % REMEMBERED_MEMBERS];
        if member != word {
            word.clone_into(member);
            word.clone_into(permuted);
            self.hash.member(permuted);
        }
        Word::Literal(permuted)
    }

    /// Replaces the member in a bound of ZRANGEBYLEX, such as `[jane`.
    fn lexical_bound(&mut self, word: &[u8]) -> Word<'_> {
        word.clone_into(&mut self.buffer);
        self.hash.member(&mut self.buffer[1..]);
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

    #[inline(never)]
    fn hashed_name(&mut self, name: &[u8]) -> Word<'_> {
        if let Some(sample) = &mut self.sample {
            let digest = xxh3_64(name);
            let is_small = sample.len() < SAMPLED_NAMES_MAX
                || (sample.last_key_value()).is_some_and(|(largest, _)| digest < *largest);
            if is_small && !sample.contains_key(&digest) {
                sample.insert(digest, name.to_vec());
                self.has_new_names = true;
                if sample.len() > SAMPLED_NAMES_MAX {
                    sample.pop_last();
                }
            }
        }
        name.clone_into(&mut self.buffer);
        self.hash.name(&mut self.buffer);
        Word::HashedName(&self.buffer)
    }
}

/// Each of the `words` that stay readable, with its hash.
pub(super) fn pattern_words(
    words: &BTreeSet<String>,
    hash: &KeyedHash,
) -> BTreeMap<String, String> {
    let with_hash = |word: &String| {
        let mut hashed = word.as_bytes().to_vec();
        hash.name(&mut hashed);
        (word.clone(), String::from_utf8_lossy(&hashed).into_owned())
    };
    words.iter().map(with_hash).collect()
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
