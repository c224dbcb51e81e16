//! Chooses the patterns whose fates a replay follows.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use crate::Traces;
use crate::key_uses::key_uses;
use crate::trace::Key;
use cachebench_model::plan::Plan;

/// The patterns of a trace are taken from so many of its first requests.
const REQUESTS_READ: usize = 100_000;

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
