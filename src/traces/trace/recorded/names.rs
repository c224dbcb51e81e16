//! The parts of a name that are hashed one by one, and how a reader restores the words of patterns.
//!
//! Whether a word belongs to a pattern, as `session` does, or is data, as `jane` is, shows only after many keys. Therefore the writer
//! hashes all words, and later puts those of patterns into the header.

use std::collections::{BTreeMap, HashMap};

/// Whether a byte belongs to the parts that are hashed. Spaces and punctuation are kept, and with them hash tags.
pub fn is_hashed(byte: u8) -> bool {
    byte != b' ' && !byte.is_ascii_punctuation()
}

/// Calls `change` with each run of bytes between punctuation.
pub fn for_each_part(name: &mut [u8], mut change: impl FnMut(&mut [u8])) {
    let mut follows_percent = false;
    for part in name.chunk_by_mut(|a, b| is_hashed(*a) && is_hashed(*b)) {
        // `%40` is the `@` by which patterns recognize an e-mail address.
        let kept = if follows_percent && part.starts_with(b"40") {
            2
        } else {
            0
        };
        follows_percent = part == b"%";
        if part.get(kept).is_some_and(|byte| is_hashed(*byte)) {
            change(&mut part[kept..]);
        }
    }
}

/// The number of letters if a part consists of letters and then digits, as in `user12`. Either may be missing.
pub fn word_length(part: &[u8]) -> Option<usize> {
    let letters = part.iter().take_while(|byte| byte.is_ascii_alphabetic());
    let letters = letters.count();
    part[letters..]
        .iter()
        .all(u8::is_ascii_digit)
        .then_some(letters)
}

/// Restores the words of patterns in hashed names.
#[derive(Debug, Default)]
pub(crate) struct PatternWords(HashMap<Vec<u8>, Vec<u8>>);

impl PatternWords {
    /// `hashes` has the hash of each word.
    pub(crate) fn new(hashes: &BTreeMap<String, String>) -> Self {
        let mut words: HashMap<&str, &str> = HashMap::new();
        words.extend(hashes.iter().map(|(word, hash)| (&**hash, &**word)));
        // The hash of a rare word can equal a restored word. To keep them apart, it becomes one of the hashes that are no longer used.
        for word in hashes.keys() {
            if !words.contains_key(&**word) {
                let chain = std::iter::successors(Some(word), |word| hashes.get(*word));
                let unused = chain.take(hashes.len() + 1).last();
                words.extend(unused.map(|unused| (&**word, &**unused)));
            }
        }
        let pairs = words
            .into_iter()
            .filter(|(from, to)| from.len() == to.len());
        Self(pairs.map(|(from, to)| (from.into(), to.into())).collect())
    }

    pub(crate) fn restore(&self, name: &mut [u8]) {
        for_each_part(name, |part| {
            if let Some(length @ 1..) = word_length(part)
                && let Some(word) = self.0.get(&part[..length])
            {
                part[..length].copy_from_slice(word);
            }
        });
    }
}
