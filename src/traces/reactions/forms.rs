//! Commands without their key and without the bytes of long values, so that those of a whole log fit into memory.

use std::ops::Range;

use xxhash_rust::xxh3::xxh3_64;

use crate::key_numbers::KeyNumbers;
use crate::trace::replayed::{Replayed, is_only_length, recorded_ttl_ms};
use cachebench_model::command_table::{Command, Flag};

/// Longer elements of collections are values rather than names that a later command asks for.
const NAME_BYTES_MAX: usize = 256;
/// The length that stands for the key.
const KEY: u32 = u32::MAX;

/// The different forms of commands, numbered from 0.
#[derive(Debug, Default)]
pub(super) struct Forms {
    numbers: KeyNumbers,
    forms: Vec<Form>,
    /// For each word its length, the number of bytes that are kept, and those.
    bytes: Vec<u8>,
}

#[derive(Debug)]
struct Form {
    command: &'static Command,
    /// Its place in [`Forms::bytes`].
    bytes: Range<usize>,
    /// The length of the string that it stores.
    value_length: Option<u32>,
    sets_ttl: bool,
    /// Whether all its words are kept in full.
    is_complete: bool,
}

/// Passes what is kept of the word at `place` to `keep`. Different elements stay different.
#[inline]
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
#[inline]
pub(super) fn places(one: &Replayed<'_>, key: usize) -> impl Iterator<Item = usize> + use<> {
    let arguments = match one.command.split {
        Some(_) => key..key + 1 + usize::from(one.command.has(Flag::Pairs)),
        None => 1..usize::MAX,
    };
    std::iter::once(0).chain(arguments.start..arguments.end.min(one.words.len()))
}

impl Forms {
    /// Returns the number of the form that `one` has for its key at the place `key`.
    #[inline]
    pub(super) fn number(&mut self, one: &Replayed<'_>, key: usize) -> u32 {
        let (start, mut is_complete) = (self.bytes.len(), true);
        for place in places(one, key) {
            if place == key {
                self.bytes.extend_from_slice(&u64::from(KEY).to_le_bytes());
                continue;
            }
            let length = one.words[place].len();
            kept(one, place, |kept| {
                let lengths = (kept.len() as u64) << 32 | u64::from(length as u32);
                self.bytes.extend_from_slice(&lengths.to_le_bytes());
                self.bytes.extend_from_slice(kept);
                is_complete &= kept.len() == length;
            });
        }
        let number = self.numbers.of(xxh3_64(&self.bytes[start..]));
        match number as usize == self.forms.len() {
            true => self.forms.push(Form {
                command: one.command,
                bytes: start..self.bytes.len(),
                value_length: one.whole_value(key).map(|value| value.len() as u32),
                sets_ttl: one.command.has(Flag::Write) && recorded_ttl_ms(one.words).is_some(),
                is_complete,
            }),
            false => self.bytes.truncate(start),
        }
        number
    }

    #[inline]
    pub(super) fn command(&self, form: u32) -> &'static Command {
        self.forms[form as usize].command
    }

    #[inline]
    pub(super) fn value_length(&self, form: u32) -> Option<u32> {
        self.forms[form as usize].value_length
    }

    #[inline]
    pub(super) fn sets_ttl(&self, form: u32) -> bool {
        self.forms[form as usize].sets_ttl
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// The length of each word of a form, and what is kept of it.
    #[inline]
    fn kept_words(&self, form: u32) -> impl Iterator<Item = (u32, &[u8])> {
        let mut rest = &self.bytes[self.forms[form as usize].bytes.clone()];
        std::iter::from_fn(move || {
            let (lengths, more) = rest.split_first_chunk()?;
            let lengths = u64::from_le_bytes(*lengths);
            let (kept, more) = more.split_at((lengths >> 32) as usize);
            rest = more;
            Some((lengths as u32, kept))
        })
    }

    /// The words of a command of this form for `key`, unless some were shortened.
    #[inline]
    pub(super) fn words<'a>(
        &'a self,
        form: u32,
        key: &'a [u8],
    ) -> Option<impl Iterator<Item = &'a [u8]>> {
        let words = self
            .kept_words(form)
            .map(move |(length, kept)| if length == KEY { key } else { kept });
        self.forms[form as usize].is_complete.then_some(words)
    }

    /// Replaces `words` by a command of this form for `key`. Returns the place of the key.
    pub(super) fn write(&self, form: u32, key: &[u8], words: &mut Vec<Vec<u8>>) -> usize {
        let (mut count, mut place) = (0, 0);
        for (length, kept) in self.kept_words(form) {
            if count == words.len() {
                words.push(Vec::new());
            }
            let word = &mut words[count];
            word.clear();
            if length == KEY {
                word.extend_from_slice(key);
                place = count;
            } else {
                word.extend_from_slice(kept);
                resize(word, length as usize);
            }
            count += 1;
        }
        words.truncate(count);
        place
    }
}

/// Cuts a value, or fills it up with digits, because it may be a counter.
#[inline]
pub(super) fn resize(value: &mut Vec<u8>, length: usize) {
    static DIGITS: [u8; 4096] = [b'1'; 4096];
    value.truncate(length);
    while value.len() < length {
        value.extend_from_slice(&DIGITS[..DIGITS.len().min(length - value.len())]);
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::TestLog;

    #[test]
    fn words_are_lent_only_if_they_were_kept_in_full() {
        let mut log = TestLog::default();
        log.send("HSET user:1 name ann");
        log.send(&format!("SET page:1 {} NX", "v".repeat(100)));
        let log = log.analysed().log;
        let words = |place: u32| {
            Some(Vec::from_iter(log.forms.words(log[place].form, b"other")?).join(&b' '))
        };
        assert_eq!(
            [0, 1].map(words),
            [Some(b"HSET other name ann".to_vec()), None]
        );
    }
}
