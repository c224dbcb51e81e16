//! Finds the pattern of a name among known ones.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use embedded_server::text::glob;

use crate::Traces;
use crate::key_uses::key_uses;
use crate::trace::Key;
use cachebench_model::plan::Plan;

/// The patterns of a trace are taken from so many of its first requests.
const REQUESTS_READ: usize = 100_000;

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

/// The patterns of the keys in the traces of `plan`, if it follows their fates. The first one is `*`, for all other keys.
pub fn followed_patterns(plan: &Plan, traces: &Traces) -> Vec<String> {
    if !plan.follows_fates() || !plan.has_trace() {
        return Vec::new();
    }
    let mut names = BTreeSet::new();
    // The replay reports a trace that cannot be read.
    for mut trace in plan
        .loads()
        .filter_map(|load| traces.open(load.recorded.as_ref()?).ok())
    {
        let mut requests = 0..REQUESTS_READ;
        let _ = trace.for_each_replayed(|request| {
            key_uses(request, &mut |one| {
                if let Key::Name(name) = one.key {
                    names.insert(name.to_vec());
                }
            });
            requests
                .next()
                .map_or(ControlFlow::Break(()), |_| ControlFlow::Continue(()))
        });
    }
    let mut found = BTreeSet::from_iter(super::patterns(&Vec::from_iter(names)));
    found.remove("*");
    std::iter::once("*".to_owned())
        .chain(found)
        .take(u8::MAX.into())
        .collect()
}
