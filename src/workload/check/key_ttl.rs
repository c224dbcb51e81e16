//! The `ttl` of keys and key spaces, for the phases that have none of their own.

use super::key_classes::setting_for_traffic;
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::syntax::{Keys, Workload};
use cachebench_model::plan::{Effect, Load, Operation, Plan, Space, Ttl};

/// One setting for each key space, or one for all keys.
fn written(workload: &Workload) -> Vec<Spanned<Ttl>> {
    match workload.keys.get() {
        None => Vec::new(),
        Some((Keys::One(keys), _)) => vec![keys.ttl.clone()],
        Some((Keys::Spaces(entries), _)) => {
            let spaces = entries.0.iter().map(|(_, space)| space.get());
            spaces
                .map(|space| {
                    space
                        .map(|(space, _)| space.ttl.clone())
                        .unwrap_or_default()
                })
                .collect()
        }
    }
}

/// The TTL of each key space or of all keys; empty if no key has one.
pub(super) fn of(workload: &Workload) -> Vec<Ttl> {
    let all: Vec<Ttl> = written(workload).iter().map(Spanned::value).collect();
    let is_used = !workload.has_application() && all.iter().any(|ttl| *ttl != Ttl::None);
    if is_used { all } else { Vec::new() }
}

/// Whether a request of `load` for a key of the key space `index` can lead to an operation that `is_meant`.
fn reaches(
    load: &Load,
    (index, spaces): (usize, &[Space]),
    is_meant: impl Fn(&Operation) -> bool,
) -> bool {
    let overlaps =
        |space: &Space| space.keys.start < load.keys.end && load.keys.start < space.keys.end;
    let is_drawn = spaces.get(index).is_none_or(overlaps);
    let next = |one: &&Operation| load.operations.get(one.follow?.operation);
    load.operations.iter().any(|first| {
        let mut chain = std::iter::successors(Some(first), next).take(load.operations.len());
        first.share > 0.0
            && first.space.map_or(is_drawn, |own| own == index)
            && chain.any(&is_meant)
    })
}

/// Gives `load`, whose `set` was made with a TTL, the `ttls` of the keys that it writes.
pub(super) fn apply(load: &mut Load, ttls: &[Ttl], spaces: &[Space], span: Span, cx: &Context<'_>) {
    let mut used = Vec::new();
    for (index, ttl) in ttls.iter().enumerate() {
        if reaches(load, (index, spaces), |one| {
            one.expires() || one.effect == Effect::Write
        }) {
            used.push(*ttl);
        }
        if let (Ttl::None, Some(Space { name, .. })) = (ttl, spaces.get(index))
            && reaches(load, (index, spaces), |one| one.without_ttl().expires())
        {
            cx.report(span, format!("an operation of this phase needs a time to live, but the key space `{name}` has none; write one there, as in ttl: 1h"));
        }
    }
    load.ttl = used
        .iter()
        .copied()
        .min_by_key(crate::ttl::earliest)
        .unwrap_or_default();
    if load.ttl == Ttl::None {
        load.operations = load.operations.iter().map(Operation::without_ttl).collect();
    } else if used.iter().any(|ttl| *ttl != load.ttl) {
        load.options.space_ttls = ttls.to_vec();
    }
}

/// Whether the key space `index` has traffic of its own, whose commands set its TTL.
fn has_traffic(workload: &Workload, index: usize) -> bool {
    let Some((Keys::Spaces(entries), _)) = workload.keys.get() else {
        return false;
    };
    let space = entries.0.get(index).and_then(|(_, space)| space.get());
    space.is_some_and(|(space, _)| setting_for_traffic(space).is_some())
}

/// Reports a `ttl` that no key gets.
pub(super) fn check(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    if cx.problems.count() > 0 {
        return;
    }
    for (index, written) in written(workload).iter().enumerate() {
        let Some((ttl, span)) = written.get().filter(|(ttl, _)| **ttl != Ttl::None) else {
            continue;
        };
        let sets_it = |load: &Load| {
            load.options.space_ttls.get(index).unwrap_or(&load.ttl) == ttl
                && reaches(load, (index, &plan.keys.spaces), Operation::expires)
        };
        if !has_traffic(workload, index) && !plan.loads().any(sets_it) {
            cx.report(span, "`ttl` has no effect, because no phase without a `ttl` of its own sends `set` or `pexpire` for these keys; \
                add such a phase, write `then: pexpire` in an operation, or remove `ttl` (a replay and an application have their own)");
        }
    }
}
