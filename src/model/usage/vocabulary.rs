//! Tells the words with which programmers name their keys from those that may name a person or a company.
//!
//! The form of a key cannot do that: `inbox:jane` looks like `config:flags`. `vocabulary.txt` must therefore have no word that is
//! mostly known as a name. A word that it lacks is only hidden more often than necessary.

use std::sync::LazyLock;

use foldhash::HashSet;

/// A word with so few letters names nobody. Patterns show initials too.
const INITIALS_MAX: usize = 2;
/// A shorter word is no part of a compound, because any name could be put together from such words.
const PART_LETTERS_MIN: usize = 3;
/// No compound is longer. That also bounds the search for its parts.
const LETTERS_MAX: usize = 32;

/// The words of the vocabulary with their plurals and participles.
static WORDS: LazyLock<HashSet<Vec<u8>>> = LazyLock::new(|| {
    let mut words = HashSet::default();
    for word in include_str!("vocabulary.txt").split_whitespace() {
        let stem = word.strip_suffix('e').unwrap_or(word);
        let mut forms = vec![
            [word, ""],
            [word, "s"],
            [word, "es"],
            [stem, "ed"],
            [stem, "ing"],
        ];
        forms.extend(word.strip_suffix('y').map(|stem| [stem, "ies"]));
        words.extend(forms.iter().map(|form| form.concat().into_bytes()));
    }
    words
});

/// Whether a run of letters is known to name nobody, as `cart`, `SESSIONS`, `jobqueue` and `getUserById` do.
pub fn is_ordinary(word: &[u8]) -> bool {
    word.len() <= INITIALS_MAX || humps(word).all(is_listed)
}

/// The words of a name in camel case.
pub(super) fn humps(word: &[u8]) -> impl Iterator<Item = &[u8]> {
    word.chunk_by(|a, b| !(a.is_ascii_lowercase() && b.is_ascii_uppercase()))
}

fn is_listed(word: &[u8]) -> bool {
    if word.len() > LETTERS_MAX {
        return false;
    }
    let word = word.to_ascii_lowercase();
    // A word such as `lastname` stands in for a name.
    WORDS.contains(&word) || !word.ends_with(b"name") && is_compound(&word)
}

fn is_compound(word: &[u8]) -> bool {
    (PART_LETTERS_MIN..=word.len().saturating_sub(PART_LETTERS_MIN)).any(|length| {
        let (first, rest) = word.split_at(length);
        WORDS.contains(first) && (WORDS.contains(rest) || is_compound(rest))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_of_programs_are_ordinary_and_names_are_not() {
        for word in "cart SESSIONS queries expired caching sqlblobstore getUserById wp".split(' ') {
            assert!(is_ordinary(word.as_bytes()), "{word}");
        }
        let names =
            "ann bob james mark bill smith carter lastname JaneDoe userJane acme globex aBcDeF";
        for word in names.split(' ') {
            assert!(!is_ordinary(word.as_bytes()), "{word}");
        }
    }
}
