//! Names the key spaces of a workload. On request, no name has a word of the source.

use std::collections::BTreeSet;

use super::NEVER_STORED;
use cachebench_sizing::details::KeySpaceName;
use cachebench_sizing::model::Model;

/// Returns the key space of each pattern of `model`.
pub fn of(model: &Model, keeps_words: bool) -> Vec<KeySpaceName> {
    let mut taken = BTreeSet::from(["all".to_owned(), NEVER_STORED.to_owned()]);
    let names = model
        .patterns
        .iter()
        .zip(1..)
        .map(|(one, number)| KeySpaceName {
            name: match keeps_words {
                true => with_words(&one.name, &mut taken),
                false => format!("keys{number}"),
            },
            pattern: one.name.clone(),
        });
    names.collect()
}

/// The name of a key space for a pattern, such as `user-cart` for `user:*:cart`.
pub(crate) fn words(pattern: &str) -> String {
    const LETTERS_MAX: usize = 24;
    let words = pattern.split(|letter: char| !letter.is_ascii_alphabetic());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let mut name = words.join("-").to_ascii_lowercase();
    name.truncate(LETTERS_MAX);
    if name.is_empty() {
        name.push_str("other");
    }
    name
}

/// Returns a name for the key space of a pattern that is not `taken` yet.
fn with_words(pattern: &str, taken: &mut BTreeSet<String>) -> String {
    let base = words(pattern);
    let numbered = (2..).map(|number| format!("{base}-{number}"));
    let mut names = std::iter::once(base.clone()).chain(numbered);
    names
        .find(|name| taken.insert(name.clone()))
        .unwrap_or_default()
}
