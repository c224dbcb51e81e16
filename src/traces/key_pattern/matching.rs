//! Finds the pattern of a name among known ones.

use embedded_server::text::glob;

/// In the pattern of a sample, only `*` and `?` stand for other characters.
pub fn as_glob(pattern: &str) -> Vec<u8> {
    pattern
        .replace('\\', "\\\\")
        .replace('[', "\\[")
        .into_bytes()
}

/// A pattern as a report shows it, or the glob of an option. These differ if it has brackets, so both are tried.
#[derive(Debug)]
pub(crate) struct Pattern([Vec<u8>; 2]);

impl Pattern {
    pub(crate) fn new(text: &str) -> Self {
        Self([as_glob(text), text.into()])
    }

    pub(crate) fn matches(&self, name: &[u8]) -> bool {
        self.0.iter().any(|own| glob::matches(own, name))
    }
}

/// Returns a function that gives the place of the longest pattern of a name. A pattern is that of a key space, or the glob of an option.
pub fn classifier(patterns: &[String]) -> impl Fn(&[u8]) -> u8 + use<> {
    let mut patterns: Vec<_> = patterns
        .iter()
        .map(|text| Pattern::new(text))
        .zip(0..=u8::MAX)
        .collect();
    patterns.sort_by_key(|(Pattern([_, text]), _)| std::cmp::Reverse(text.len()));
    move |name| {
        let found = patterns.iter().find(|(pattern, _)| pattern.matches(name));
        found.map_or(0, |(_, place)| *place)
    }
}
