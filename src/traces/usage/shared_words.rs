//! Makes the names of two traces comparable if they were hashed. Each trace has its own readable words, and may have its own secret.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::trace::Trace;
use crate::trace::recorded::Header;
use crate::trace::recorded::names::{for_each_part, word_length};

#[derive(Debug, Default)]
pub(super) enum SharedWords {
    /// There is one trace, or no name is hashed.
    #[default]
    All,
    /// The traces have the same secret, so a word that one of them has kept is known in both. Each word has its hash.
    Restored(BTreeMap<String, String>),
    /// Only these words are readable in both traces. Of the others, only the lengths can be compared.
    Only(BTreeSet<String>),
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
        let common = || {
            mine.keys()
                .filter(|word| all.iter().all(|(_, theirs)| theirs.contains_key(*word)))
        };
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
            false => Self::Only(common().cloned().collect()),
        }
    }

    pub(super) fn restore_in(&self, trace: &mut Trace) {
        if let Self::Restored(words) = self {
            trace.restore_words(words);
        }
    }

    /// The name from which the pattern of a key is found. Words that cannot be compared become `xxx`.
    pub(super) fn comparable<'a>(&self, name: &'a [u8]) -> Cow<'a, [u8]> {
        if !matches!(self, Self::Only(_)) {
            return Cow::Borrowed(name);
        }
        let mut name = name.to_vec();
        for_each_part(&mut name, |part| {
            // A hexadecimal identifier must remain one.
            let is_hex = part.iter().all(u8::is_ascii_hexdigit);
            let length = word_length(part).unwrap_or(0);
            if !self.has(&String::from_utf8_lossy(&part[..length])) {
                part[..length].fill(if is_hex { b'a' } else { b'x' });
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
            Self::Only(words) => words.contains(word),
            Self::All | Self::Restored(_) => true,
        }
    }
}
