//! Finds the names that a test suite makes up anew in each run, such as those of its users.
//!
//! Only the names of the keys count here. How a key is used says nothing, because that may be the change that a gate looks for.

use std::collections::{HashMap, HashSet};

use super::{ANY, RANDOM_PREFIXES_MIN, Shape};

/// One word in the place of another may have been renamed. Two in the place of two others hardly have, unless they are prefixes.
const NAMES_MIN: usize = 2;

/// A place in keys that differ only in words that one of the traces lacks.
#[derive(PartialEq, Eq, Hash)]
struct Slot<'a> {
    /// The words of the keys, with `None` for those of only one trace.
    words: Vec<Option<&'a str>>,
    place: usize,
    /// Whether the word may name a kind of key, as `product` does in `shop:product:*`.
    may_be_prefix: bool,
}

/// The words of `shapes` that are random names or contain one. A name that is recognized in one key counts in all others too.
pub(super) fn find<'a>(shapes: impl Iterator<Item = &'a Shape> + Clone) -> HashSet<String> {
    if shapes.clone().all(|shape| shape.keys[1] == 0) {
        return HashSet::new();
    }
    let mut traces = HashMap::<&str, [bool; 2]>::new();
    for shape in shapes.clone() {
        for word in shape.words().filter(|word| has_letters(word)) {
            let seen = traces.entry(word).or_default();
            *seen = [0, 1].map(|trace| seen[trace] || shape.keys[trace] > 0);
        }
    }
    traces.retain(|_, [first, second]| first != second);
    let mut slots = HashMap::<Slot<'_>, [HashSet<&str>; 2]>::new();
    for shape in shapes {
        let shared = |word: &'a str| (!traces.contains_key(word)).then_some(word);
        let words: Vec<_> = shape.words().map(shared).collect();
        for (place, word) in shape
            .words()
            .enumerate()
            .filter(|(place, _)| words[*place].is_none())
        {
            let may_be_prefix = match words.get(place + 1).copied().flatten() {
                Some(next) => next == ANY,
                None => shape.most_keys() > 1 || !words.iter().copied().flatten().any(has_letters),
            };
            let slot = Slot {
                words: words.clone(),
                place,
                may_be_prefix,
            };
            slots.entry(slot).or_default()[usize::from(shape.keys[1] > 0)].insert(word);
        }
    }
    slots.retain(|slot, [first, second]| {
        first.len().min(second.len())
            >= if slot.may_be_prefix {
                RANDOM_PREFIXES_MIN
            } else {
                NAMES_MIN
            }
    });
    let names: HashSet<&str> = slots.into_values().flatten().flatten().collect();
    let found = traces.into_keys().filter(|word| has_name(word, &names));
    found.map(str::to_owned).collect()
}

pub(super) fn has_letters(word: &str) -> bool {
    word.contains(char::is_alphabetic)
}

/// Whether `word` is one of `names`, or contains one as `lock_jane` and `jane.doe*` do.
pub(super) fn has_name(word: &str, names: &HashSet<&str>) -> bool {
    let pieces = word.split(|letter: char| !letter.is_alphabetic());
    pieces
        .chain([word, word.trim_matches('*')])
        .any(|piece| names.contains(piece))
}
