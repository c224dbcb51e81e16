//! Hashes the names of keys, and learns which of their words belong to patterns and may be read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use super::keyed_hash::{KeyedHash, integer, smallest_like};
use super::same_slot::Form;
use crate::key_pattern::patterns;
use crate::key_pattern::spans::{Kind, spans};
use cachebench_model::usage::vocabulary::is_ordinary;
use cachebench_support::mask::is_small_number;

/// Maximum number of names from which patterns are learned.
const SAMPLED_NAMES_MAX: usize = 10_000;
/// An ID with digits and letters stays if its form allows no more values than a [small number](is_small_number), as `i18n` does.
const SMALL_FORM_MAX: u64 = 100_000;

/// What is hashed of the names in a recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hashing {
    /// The names of keys and of fields stay as they are.
    Nothing,
    /// The names of keys stay, as suits a test suite.
    Fields,
    /// Also the IDs in the names of keys. Patterns and hash slots stay as they are.
    Ids,
    /// Every word and number, apart from the first words of patterns. The hash slots change.
    Words,
}

/// Turns the names of one recording into those that are stored.
#[derive(Clone)]
pub struct NameHasher {
    pub(super) hash: Arc<KeyedHash>,
    pub hashing: Hashing,
}

impl NameHasher {
    pub fn new(hash: KeyedHash, hashing: Hashing) -> Self {
        Self {
            hash: Arc::new(hash),
            hashing,
        }
    }

    pub fn hashes_names(&self) -> bool {
        matches!(self.hashing, Hashing::Ids | Hashing::Words)
    }

    /// A text that is the same where names get the same hashes, and does not give the secret away.
    pub fn check(&self) -> String {
        let purpose = u64::MAX - 1 - u64::from(self.hashing == Hashing::Ids);
        format!("{:016x}", self.hash.hash(purpose, b""))
    }

    /// Hashes the IDs in `name`, and the words that may be IDs. Equal ones stay equal in all names, and so do hash tags.
    pub fn apply(&self, name: &mut [u8]) {
        match self.hashing {
            Hashing::Nothing | Hashing::Fields => {}
            Hashing::Ids => self.hash_ids(name),
            Hashing::Words => self.hash.name(name),
        }
    }

    fn hash_ids(&self, name: &mut [u8]) {
        for (kind, at) in spans(name) {
            let follows_percent = name[..at.start].ends_with(b"%");
            let id = &mut name[at];
            if kind == Kind::Word {
                self.hash_word(id);
                continue;
            }
            let form = Form::of(id, follows_percent);
            let is_small = if id.iter().any(u8::is_ascii_alphabetic) {
                form.count() <= SMALL_FORM_MAX && id.iter().any(u8::is_ascii_digit)
            } else {
                is_small_number(id)
            };
            if kind == Kind::Text || !is_small {
                // The ID can also be the member of a set, where an integer takes less memory than other texts.
                let class = |id: &[u8]| integer(id).map(smallest_like);
                let wanted = class(id);
                form.permute(id, &self.hash, |id| class(id) == wanted);
            }
        }
    }

    fn hash_word(&self, word: &mut [u8]) {
        if self.hashing == Hashing::Words {
            self.hash.name(word);
        } else if !is_ordinary(word) {
            Form::of(word, false).permute(word, &self.hash, |word| !is_ordinary(word));
        }
    }

    /// The hashed words that a reader gets back, because they are constant in the patterns of a `sample` of the real names.
    pub fn constant_words(&self, sample: &[Vec<u8>]) -> BTreeSet<String> {
        let patterns = BTreeSet::from_iter(patterns(sample));
        self.words_of(patterns.iter().map(String::as_str))
    }

    /// The hashed words that a reader gets back for these `patterns`.
    pub fn words_of<'a>(&self, patterns: impl Iterator<Item = &'a str>) -> BTreeSet<String> {
        let mut kept = BTreeSet::new();
        for pattern in patterns {
            let words = pattern.split(|letter: char| !letter.is_ascii_alphabetic());
            let mut words = words.filter(|word| !word.is_empty());
            let is_known = |word: &&str| is_ordinary(word.as_bytes());
            match self.hashing {
                Hashing::Nothing | Hashing::Fields => {}
                Hashing::Ids => kept.extend(words.filter(|word| !is_known(word))),
                // The only user of a trace looks like a constant, so a word that may be a name is never taken.
                Hashing::Words => {
                    let start = pattern.split('*').next().unwrap_or_default();
                    kept.extend(
                        words
                            .next()
                            .filter(|word| is_known(word) && start.contains(word)),
                    );
                }
            }
        }
        kept.into_iter().map(str::to_owned).collect()
    }

    /// Each of the `words` with its hash.
    pub fn with_hashes(&self, words: &BTreeSet<String>) -> BTreeMap<String, String> {
        let with_hash = |word: &String| {
            let mut hashed = word.as_bytes().to_vec();
            self.hash_word(&mut hashed);
            (word.clone(), String::from_utf8_lossy(&hashed).into_owned())
        };
        words.iter().map(with_hash).collect()
    }
}

/// A uniform sample of different names: those with the smallest digests. It is never stored.
#[derive(Debug, Default)]
pub struct NameSample {
    names: BTreeMap<u64, Vec<u8>>,
    /// Whether a name was added since this was last reset.
    pub has_changed: bool,
}

impl NameSample {
    pub fn add(&mut self, name: &[u8]) {
        let digest = xxh3_64(name);
        let is_small = self.names.len() < SAMPLED_NAMES_MAX
            || self
                .names
                .last_key_value()
                .is_some_and(|(largest, _)| digest < *largest);
        if is_small && !self.names.contains_key(&digest) {
            self.names.insert(digest, name.to_vec());
            self.has_changed = true;
            if self.names.len() > SAMPLED_NAMES_MAX {
                self.names.pop_last();
            }
        }
    }

    pub fn names(&self) -> Vec<Vec<u8>> {
        self.names.values().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace::recorded::names::PatternWords;

    /// The names as a reader gets them.
    fn stored(names: &[String], hashing: Hashing) -> Vec<Vec<u8>> {
        let hasher = NameHasher::new(KeyedHash::new(b"secret"), hashing);
        let mut names: Vec<Vec<u8>> = names.iter().map(|name| name.clone().into_bytes()).collect();
        let words = PatternWords::new(&hasher.with_hashes(&hasher.constant_words(&names)));
        for name in &mut names {
            hasher.apply(name);
            words.restore(name);
        }
        names
    }

    fn person(number: u64) -> String {
        let letter = |step: u64| char::from(b'a' + (number / step % 26) as u8);
        format!("jan{}ko{}", letter(1), letter(26))
    }

    #[test]
    fn ids_are_gone_and_patterns_lengths_and_slots_stay() {
        let (mut names, mut secrets) = (Vec::new(), Vec::new());
        for number in 0..60_u64 {
            let random = xxhash_rust::xxh3::xxh3_128(&number.to_le_bytes());
            let hex = format!("{random:032x}");
            let uuid = [
                &hex[..8],
                &hex[8..12],
                &hex[12..16],
                &hex[16..20],
                &hex[20..],
            ]
            .join("-");
            let [a, b, c, ..] = random.to_le_bytes().map(|byte| 100 + byte % 150);
            for (form, secret) in [
                ("sess:#", hex),
                ("zwolle:gadget:#:stock", (71_000_000 + number).to_string()),
                ("{user:#}:cart", uuid),
                ("rate:#", format!("203.{a}.{b}.{c}")),
                ("card_#", format!("4111-1111-1111-{}", 1000 + number)),
                ("mail:#:unread", format!("{}@example.com", person(number))),
                ("avatar:#", person(number)),
                ("search:#", format!("blue {} socks", person(number))),
            ] {
                names.push(form.replace('#', &secret));
                secrets.push(secret);
            }
            names.push(format!(":1:product:{number}"));
        }
        let stored = stored(&names, Hashing::Ids);
        let real: Vec<Vec<u8>> = names.into_iter().map(String::into_bytes).collect();
        assert_eq!(patterns(&stored), patterns(&real));
        assert_eq!(patterns(&real)[1], "zwolle:gadget:*:stock");
        assert_eq!(BTreeSet::from_iter(&stored).len(), real.len());
        for (stored, real) in stored.iter().zip(&real) {
            let look = |name: &[u8]| (name.len(), embedded_server::cluster::slot::of_key(name));
            assert_eq!(look(stored), look(real), "{}", real.escape_ascii());
        }
        let all = String::from_utf8_lossy(&stored.join(&b' ')).into_owned();
        assert_eq!(secrets.iter().find(|secret| all.contains(*secret)), None);
    }

    #[test]
    fn an_id_is_the_same_in_every_name_and_only_small_numbers_stay() {
        let names = [
            "order:90210733",
            "lock:order:90210733:1",
            "ip:10.1.2.3",
            "otp:493817",
        ];
        let stored = stored(&names.map(str::to_owned), Hashing::Ids);
        assert_eq!(stored[1], [b"lock:", &stored[0][..], b":1"].concat());
        assert!(
            names
                .iter()
                .zip(&stored)
                .all(|(real, stored)| real.as_bytes() != stored)
        );
    }

    #[test]
    fn hashing_all_words_keeps_only_an_ordinary_first_one() {
        for (form, readable) in [
            ("inbox:jane:#", "inbox"),
            ("jane:inbox:#", ""),
            (":1:product:#", "product"),
        ] {
            let names: Vec<_> = (0..30)
                .map(|id| form.replace('#', &id.to_string()))
                .collect();
            let first = String::from_utf8(stored(&names, Hashing::Words).remove(0)).unwrap();
            let found = ["inbox", "jane", "product"]
                .into_iter()
                .filter(|word| first.contains(word));
            assert_eq!(found.collect::<String>(), readable);
        }
    }
}
