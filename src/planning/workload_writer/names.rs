//! Names the key spaces of a workload. On request, no name has a word of the source.

use std::collections::BTreeSet;

use super::NEVER_STORED;
use cachebench_formulas::Model;
use cachebench_sizing::details::KeySpaceName;

/// Names that a key space cannot have, because a workload already uses them, such as `latency` in `today.latency.p99`.
const RESERVED: [&str; 4] = ["all", NEVER_STORED, "latency", "delivery"];

/// Returns the key space of each pattern of `model`.
pub fn of(model: &Model, keeps_words: bool) -> Vec<KeySpaceName> {
    let patterns: Vec<&str> = model.patterns.iter().map(|own| own.name.as_str()).collect();
    let names = if keeps_words {
        with_words(&patterns)
    } else {
        (1..=patterns.len())
            .map(|number| format!("keys{number}"))
            .collect()
    };
    let named = |(name, pattern): (String, &str)| KeySpaceName {
        name,
        pattern: pattern.to_owned(),
    };
    names.into_iter().zip(patterns).map(named).collect()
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

/// Returns a different name for each of the `patterns`.
fn with_words(patterns: &[&str]) -> Vec<String> {
    // The keys of the space `user` match `user:*`, so no other pattern may get that name.
    let is_plain = |pattern: &str| pattern == format!("{}:*", words(pattern));
    let mut order: Vec<usize> = (0..patterns.len()).collect();
    order.sort_by_key(|index| !is_plain(patterns[*index]));
    let mut taken = BTreeSet::from(RESERVED.map(str::to_owned));
    let mut names = vec![String::new(); patterns.len()];
    for index in order {
        let base = words(patterns[index]);
        let numbered = (2..).map(|number| format!("{base}-{number}"));
        let mut candidates = std::iter::once(base.clone()).chain(numbered);
        names[index] = candidates
            .find(|name| taken.insert(name.clone()))
            .unwrap_or_default();
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_goes_to_the_pattern_that_it_stands_for_and_hides_no_metric() {
        assert_eq!(
            with_words(&["user-*", "User:*", "user:*", "latency:*"]),
            ["user-2", "user-3", "user", "latency-2"]
        );
    }
}
