//! Makes the names of two traces comparable if they were hashed. Each trace has its own readable words, and may have its own secret.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::trace::Trace;
use crate::trace::recorded::Header;
use crate::trace::recorded::names::{for_each_part, word_length};
use cachebench_model::usage::vocabulary::is_ordinary;
use cachebench_traffic::slot::crc16;

#[derive(Debug, Default)]
pub(super) enum SharedWords {
    /// There is one trace, or no name is hashed.
    #[default]
    All,
    /// The traces have the same secret, so a word that one of them has kept is known in both. Each word has its hash.
    Restored(BTreeMap<String, String>),
    /// Only some words are readable in both traces. Of the others, only the lengths can be compared.
    Only {
        words: BTreeSet<String>,
        has_ordinary_words: bool,
    },
}

impl SharedWords {
    pub(super) fn of(traces: &[Trace]) -> Self {
        fn hashed(trace: &Trace) -> Option<(&Header, &BTreeMap<String, String>)> {
            let header = trace.header()?;
            Some((header, header.pattern_words.as_ref()?))
        }
        let all = Vec::from_iter(traces.iter().filter_map(hashed));
        let Some(&(first, mine)) = all.first().filter(|_| traces.len() > 1) else {
            return Self::All;
        };
        let is_readable = |word: &&String| {
            all.iter().all(|(header, theirs)| {
                theirs.contains_key(*word)
                    || header.has_ordinary_words && is_ordinary(word.as_bytes())
            })
        };
        let listed = || all.iter().flat_map(|(_, words)| words.keys());
        let common = || listed().filter(is_readable);
        let has_same_secret =
            all.iter().all(
                |(header, theirs)| match (&first.hash_check, &header.hash_check) {
                    (Some(one), Some(other)) => one == other,
                    // Traces of earlier releases show their secret only by their words.
                    _ => {
                        common().count() > 0
                            && common().all(|word| mine.get(word) == theirs.get(word))
                    }
                },
            );
        match has_same_secret && all.len() == traces.len() {
            true => Self::Restored(all.iter().flat_map(|(_, words)| (*words).clone()).collect()),
            false => Self::Only {
                words: common().cloned().collect(),
                has_ordinary_words: all.iter().all(|(header, _)| header.has_ordinary_words),
            },
        }
    }

    pub(super) fn restore_in(&self, trace: &mut Trace) {
        if let Self::Restored(words) = self {
            trace.restore_words(words);
        }
    }

    /// The name from which the pattern of a key is found. Words that cannot be compared become `xxx`, or a word for their checksum.
    pub(super) fn comparable<'a>(&self, name: &'a [u8]) -> Cow<'a, [u8]> {
        let Self::Only {
            has_ordinary_words, ..
        } = self
        else {
            return Cow::Borrowed(name);
        };
        let mut name = name.to_vec();
        for_each_part(&mut name, |part| {
            // A hexadecimal identifier must remain one.
            let is_hex = part.iter().all(u8::is_ascii_hexdigit);
            let length = word_length(part).unwrap_or(0);
            let word = &mut part[..length];
            if self.has(&String::from_utf8_lossy(word)) {
                return;
            }
            if is_hex {
                word.fill(b'a');
            } else if *has_ordinary_words && has_checksum_of_word(word) {
                spell_checksum(word);
            } else {
                word.fill(b'x');
            }
        });
        Cow::Owned(name)
    }

    /// Whether `pattern` has a word that [`Self::comparable`] has replaced.
    pub(super) fn lacks_word_of(&self, pattern: &str) -> bool {
        let mut words = pattern.split(|letter: char| !letter.is_ascii_alphabetic());
        words.any(|word| !word.is_empty() && !self.has(word))
    }

    fn has(&self, word: &str) -> bool {
        match self {
            Self::Only {
                words,
                has_ordinary_words,
            } => words.contains(word) || *has_ordinary_words && is_ordinary(word.as_bytes()),
            Self::All | Self::Restored(_) => true,
        }
    }
}

/// Whether `word` looks like a hashed word, whose CRC16 is that of the original and so the same in every recording.
/// Text that is longer or in mixed case is more likely a random ID.
fn has_checksum_of_word(word: &[u8]) -> bool {
    (4..16).contains(&word.len()) && word[1..].iter().all(u8::is_ascii_lowercase)
}

/// Replaces `word` by one of the same length that depends only on its checksum. It has vowels, so that patterns take it for a word.
fn spell_checksum(word: &mut [u8]) {
    const LETTERS: [&[u8]; 2] = [b"ghjklmnpqrstvwxz", b"aeiouy"];
    let mut rest = usize::from(crc16(0, word));
    for (letter, choices) in word.iter_mut().zip(LETTERS.iter().cycle()) {
        *letter = choices[rest % choices.len()];
        rest /= choices.len();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reduce::{Hashing, KeyedHash, NameHasher};

    #[test]
    fn hashed_words_stay_apart_and_match_under_any_secret() {
        let shared = SharedWords::Only {
            words: BTreeSet::new(),
            has_ordinary_words: true,
        };
        let seen = |word: &str, secret: &str, hashing| {
            let mut name = word.as_bytes().to_vec();
            NameHasher::new(KeyedHash::new(secret.as_bytes()), hashing).apply(&mut name);
            shared.comparable(&name).into_owned()
        };
        let first = seen("unleash", "first", Hashing::Ids);
        assert_eq!(seen("unleash", "second", Hashing::Ids), first);
        assert_eq!(seen("unleash", "", Hashing::Nothing), first);
        assert_ne!(seen("waffles", "first", Hashing::Ids), first);
    }
}
