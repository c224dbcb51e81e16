//! Finds the words with which patterns begin, such as `session` in `session:*`. Only these stay readable in hashed names.
//!
//! How often a word occurs says nothing, because a user can have many keys. A later word is never taken, because the only user of a
//! trace looks like a constant. A first word is data too if others stand in its place, as in `jane:inbox:*` and `john:inbox:*`.

use std::collections::{BTreeMap, BTreeSet};

use super::of_traces::{of_name, split_django_version};
use super::{KEYS_MIN, PATTERNS_MAX, next_word};

/// An application has several prefixes before a bare identifier, as in `cart:*` and `page:*`. More of them are taken for users.
const BARE_STARTS_MAX: usize = 8;

/// A pattern that begins with a word.
struct Start<'a> {
    word: &'a str,
    /// The text before the word, with what follows the word, and with what follows a longer name such as `jane.doe`. The latter two end
    /// with their first word, because the words after that may vary.
    places: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> Start<'a> {
    fn of(pattern: &'a str) -> Option<Self> {
        let word = next_word(pattern, 0)?;
        let (before, after) = (&pattern[..word.start], &pattern[word.end..]);
        let after_name = after.find([':', '/', '|', '}']).map(|at| &after[at..]);
        let place = |rest: &'a str| {
            let end = next_word(rest, 0).map_or(rest.len(), |word| word.end);
            (before, &rest[..end])
        };
        (!before.contains('*')).then(|| Self {
            word: &pattern[word],
            places: after_name.into_iter().chain([after]).map(place).collect(),
        })
    }
}

/// The constant first words of the patterns of `names`, which must differ from each other.
pub fn constant_starts(names: &[Vec<u8>]) -> BTreeSet<String> {
    let pattern = |name: &Vec<u8>| of_name(split_django_version(name).1);
    let patterns: Vec<String> = names.iter().map(pattern).collect();
    let starts: Vec<Start<'_>> = patterns.iter().filter_map(|one| Start::of(one)).collect();
    let mut words_at = BTreeMap::<(&str, &str), BTreeMap<&str, usize>>::new();
    for start in &starts {
        for place in &start.places {
            *words_at
                .entry(*place)
                .or_default()
                .entry(start.word)
                .or_default() += 1;
        }
    }
    words_at.retain(|(_, rest), words| match next_word(rest, 0) {
        Some(_) => words.len() > 1,
        // A single key, such as `lock:1`, is no pattern.
        None => words.values().filter(|keys| **keys > 1).count() > BARE_STARTS_MAX,
    });
    let varies = |place: &(&str, &str)| words_at.contains_key(place);
    let mut counts = BTreeMap::<&str, [usize; 2]>::new();
    for start in &starts {
        counts.entry(start.word).or_default()[usize::from(start.places.iter().any(varies))] += 1;
    }
    counts.retain(|_, [constant, varying]| *constant >= KEYS_MIN && constant > varying);
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, [constant, _])| std::cmp::Reverse(*constant));
    let most = counts.into_iter().take(PATTERNS_MAX);
    most.map(|(word, _)| word.to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const USERS: &str = "ann bob cyd dora eve finn gus hal ida joe kim lou";

    #[test]
    fn only_a_constant_first_word_is_kept() {
        for (forms, users, expected) in [
            ("inbox:USER:N", 12, "inbox"),
            ("inbox:USER:N", 1, "inbox"),
            ("USER:inbox:N session:N", 2, "session"),
            ("{USER}:inbox:N", 2, ""),
            ("USER_inbox_N", 2, ""),
            ("USER.USER:N:mail", 2, ""),
            ("USER:N", 12, ""),
            ("USERN", 12, ""),
            ("N:USER", 1, ""),
            ("USER@example.com:N", 1, ""),
            (":1:product:N /api/USER/N", 1, "api product"),
            ("cart:N page:N user:N user:N:cart", 1, "cart page user"),
            ("cart:N cart:list page:N page:list", 1, "cart page"),
        ] {
            let mut names = BTreeSet::new();
            for user in USERS.split(' ').take(users) {
                for number in 0..30 {
                    let all = forms
                        .replace("USER", user)
                        .replace('N', &number.to_string());
                    names.extend(all.split(' ').map(|name| name.as_bytes().to_vec()));
                }
            }
            let found = Vec::from_iter(constant_starts(&Vec::from_iter(names)));
            assert_eq!(found.join(" "), expected, "{forms}");
        }
    }
}
