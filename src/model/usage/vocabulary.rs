//! Tells the words with which programmers name their keys from those that may name a person or a company.
//!
//! The form of a key cannot do that: `inbox:jane` looks like `config:flags`. `vocabulary.txt` must therefore have no word that is
//! mostly known as a name. A word that it lacks is only hidden more often than necessary.

use std::sync::LazyLock;

use foldhash::HashSet;

/// A word with so few letters names nobody. Patterns show initials too.
const INITIALS_MAX: usize = 2;
/// Each ending of a plural or a participle, with what the word has in its place.
const ENDINGS: [(&str, &str); 8] = [
    ("", ""),
    ("s", ""),
    ("es", ""),
    ("ies", "y"),
    ("ed", ""),
    ("ed", "e"),
    ("ing", ""),
    ("ing", "e"),
];

static WORDS: LazyLock<HashSet<&str>> =
    LazyLock::new(|| include_str!("vocabulary.txt").split_whitespace().collect());

/// Whether a run of letters is known to name nobody, as `cart`, `SESSIONS` and `getUserById` do.
pub fn is_ordinary(word: &[u8]) -> bool {
    word.len() <= INITIALS_MAX || humps(word).all(is_listed)
}

/// The words of a name in camel case.
pub(super) fn humps(word: &[u8]) -> impl Iterator<Item = &[u8]> {
    word.chunk_by(|a, b| !(a.is_ascii_lowercase() && b.is_ascii_uppercase()))
}

fn is_listed(word: &[u8]) -> bool {
    let word = String::from_utf8_lossy(word).to_ascii_lowercase();
    ENDINGS.iter().any(|(ending, replaced)| {
        word.strip_suffix(ending)
            .is_some_and(|stem| WORDS.contains([stem, replaced].concat().as_str()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_of_programs_are_ordinary_and_names_are_not() {
        for word in "cart SESSIONS queries expired caching getUserById wp".split(' ') {
            assert!(is_ordinary(word.as_bytes()), "{word}");
        }
        let names = "ann bob james mark bill smith carter JaneDoe userJane acme globex aBcDeF";
        for word in names.split(' ') {
            assert!(!is_ordinary(word.as_bytes()), "{word}");
        }
    }
}
