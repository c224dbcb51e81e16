//! Commands without their key and without the bytes of long values, so that those of a whole log fit into memory.

use std::ops::Range;

use xxhash_rust::xxh3::xxh3_64;

use crate::model::command_table::{Command, Flag};
use crate::requests::key_numbers::KeyNumbers;
use crate::requests::trace::replayed::{Replayed, is_only_length};

/// Longer elements of collections are values rather than names that a later command asks for.
const NAME_BYTES_MAX: usize = 256;
/// The length that stands for the key.
const KEY: u32 = u32::MAX;

/// The different forms of commands, numbered from 0.
#[derive(Debug, Default)]
pub(super) struct Forms {
    numbers: KeyNumbers,
    /// For each form its command, its place in `bytes`, and the length of the string that it stores.
    forms: Vec<(&'static Command, Range<usize>, Option<u32>)>,
    /// For each word its length, the number of bytes that are kept, and those.
    bytes: Vec<u8>,
}

/// Passes what is kept of the word at `place` to `keep`. Different elements stay different.
pub(super) fn kept<T>(one: &Replayed<'_>, place: usize, keep: impl FnOnce(&[u8]) -> T) -> T {
    let word = &one.words[place];
    if !is_only_length(word) || one.command.name == "restore" || one.keys.contains(&place) {
        keep(word)
    } else if one.command.has(Flag::WholeValue) {
        keep(b"x")
    } else if word.len() > NAME_BYTES_MAX {
        keep(&xxh3_64(word).to_le_bytes())
    } else {
        keep(word)
    }
}

/// The places of the words that concern the key at `key`: all, unless the command does the same to each of its keys, as MSET does.
pub(super) fn places(one: &Replayed<'_>, key: usize) -> impl Iterator<Item = usize> + use<> {
    let arguments = match one.command.split {
        Some(_) => key..key + 1 + usize::from(one.command.has(Flag::Pairs)),
        None => 1..usize::MAX,
    };
    std::iter::once(0).chain(arguments.start..arguments.end.min(one.words.len()))
}

impl Forms {
    /// Returns the number of the form that `one` has for its key at the place `key`.
    pub(super) fn number(&mut self, one: &Replayed<'_>, key: usize) -> u32 {
        let start = self.bytes.len();
        let mut add = |length: u32, kept: &[u8]| {
            self.bytes.extend_from_slice(&length.to_le_bytes());
            self.bytes
                .extend_from_slice(&(kept.len() as u32).to_le_bytes());
            self.bytes.extend_from_slice(kept);
        };
        for place in places(one, key) {
            match place == key {
                true => add(KEY, b""),
                false => kept(one, place, |kept| add(one.words[place].len() as u32, kept)),
            }
        }
        let number = self.numbers.of(xxh3_64(&self.bytes[start..]));
        match number as usize == self.forms.len() {
            true => self.forms.push((
                one.command,
                start..self.bytes.len(),
                one.whole_value(key).map(|value| value.len() as u32),
            )),
            false => self.bytes.truncate(start),
        }
        number
    }

    #[inline]
    pub(super) fn command(&self, form: u32) -> &'static Command {
        self.forms[form as usize].0
    }

    #[inline]
    pub(super) fn value_length(&self, form: u32) -> Option<u32> {
        self.forms[form as usize].2
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Replaces `words` by a command of this form for `key`. Returns the place of the key.
    pub(super) fn write(&self, form: u32, key: &[u8], words: &mut Vec<Vec<u8>>) -> usize {
        let mut rest = &self.bytes[self.forms[form as usize].1.clone()];
        let (mut count, mut place) = (0, 0);
        while let Some((length, more)) = rest.split_first_chunk()
            && let Some((kept, more)) = more.split_first_chunk()
        {
            let (kept, more) = more.split_at(u32::from_le_bytes(*kept) as usize);
            words.resize_with(words.len().max(count + 1), Vec::new);
            match u32::from_le_bytes(*length) {
                KEY => {
                    key.clone_into(&mut words[count]);
                    place = count;
                }
                length => {
                    kept.clone_into(&mut words[count]);
                    resize(&mut words[count], length as usize);
                }
            }
            (rest, count) = (more, count + 1);
        }
        words.truncate(count);
        place
    }
}

/// Cuts a value, or fills it up with digits, because it may be a counter.
pub(super) fn resize(value: &mut Vec<u8>, length: usize) {
    static DIGITS: [u8; 4096] = [b'1'; 4096];
    value.truncate(length);
    while value.len() < length {
        value.extend_from_slice(&DIGITS[..DIGITS.len().min(length - value.len())]);
    }
}
