//! The order of the edits, and the other differences between the origins of workloads. Scripts and baselines of earlier releases rely on each.

use super::places;
use crate::changes::{Changes, Edit, Origin, Setting};
use crate::directives::POLICY;
use crate::yaml::Node;
use cachebench_model::plan::MEMORY_LIKE;
use cachebench_model::plan::compared::Dimension;

/// When an edit is applied. A later edit replaces an earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// The options from which cachebench has written the workload. `--set` changes what they give.
    BeforeSet,
    Set,
    /// Only if the tree lacks the setting after `--set`, which may have replaced the whole target.
    IfAbsent,
    AfterSet,
}

pub(super) fn stage(origin: Origin, edit: &Edit) -> Stage {
    use Setting::{Capacity, LastPath, Masters, MemoryLike, Path, Policy, Seed, Speed, Values};
    match (origin, edit.setting) {
        (_, Path) => Stage::Set,
        // These name the servers that `bench` compares.
        (Origin::Tool, LastPath) => Stage::BeforeSet,
        (_, LastPath | Masters) => Stage::AfterSet,
        (_, Policy | MemoryLike) | (Origin::Trace, _) if edit.is_default => Stage::IfAbsent,
        (Origin::Trace | Origin::Tool, Policy | MemoryLike) => Stage::IfAbsent,
        (Origin::File, _) | (Origin::Keys, Capacity | Policy | MemoryLike | Seed) => {
            Stage::AfterSet
        }
        (Origin::Trace, Capacity | Values | Speed) | (Origin::Keys | Origin::Tool, _) => {
            Stage::BeforeSet
        }
        (Origin::Trace, _) => Stage::AfterSet,
    }
}

/// The keys with which a workload or `--set` can give `setting` in another place than its option does.
pub(super) fn rival_keys(setting: Setting) -> &'static [&'static str] {
    match setting {
        Setting::Capacity => &[Dimension::CAPACITY, places::MAXMEMORY],
        Setting::Policy => &["policy", POLICY],
        Setting::MemoryLike => &[MEMORY_LIKE],
        Setting::Values => &["fixed"],
        _ => &[],
    }
}

/// Whether a single value becomes an entry of `compare`, and so a part of the variants' labels. Expectations and baselines name these.
pub(super) fn is_labelled(
    setting: Setting,
    dimension: &str,
    tree: &Node,
    changes: &Changes,
) -> bool {
    let is_run_of_file = changes.origin == Origin::File && !changes.is_simulated;
    match setting {
        Setting::Capacity | Setting::Policy => {
            dimension == places::MAXMEMORY || places::compares(tree, dimension)
        }
        Setting::Values => is_run_of_file,
        // A compared target can replace the one that would get the setting.
        Setting::MemoryLike | Setting::Masters if places::compares(tree, Dimension::TARGET) => {
            changes.origin != Origin::Keys
        }
        Setting::MemoryLike => is_run_of_file,
        _ => false,
    }
}

/// A full server refuses writes by default, which is hardly what a user of `--capacity` asks about.
pub(super) fn implied_policy(changes: &Changes) -> Option<Edit> {
    let given = |setting| changes.edits.iter().find(|edit| edit.setting == setting);
    let capacity = given(Setting::Capacity)
        .filter(|_| !changes.is_simulated && given(Setting::Policy).is_none())?;
    Some(Edit::default(
        &capacity.option,
        Setting::Policy,
        "allkeys-lru",
    ))
}

/// Whether the target of `tree` gets a default for `setting`. A running server keeps its own policy, and memcached has only one.
pub(super) fn takes_default(setting: Setting, tree: &Node, changes: &Changes) -> bool {
    let target = places::target(tree, changes.target.as_deref());
    match (changes.origin, setting) {
        (Origin::File | Origin::Tool, Setting::Policy) => {
            !places::compares(tree, Dimension::TARGET)
                && target
                    .is_some_and(|target| !target.is_external() && !places::is_memcached(&target))
        }
        (_, Setting::MemoryLike) => target.is_some_and(|target| target.is_embedded()),
        _ => true,
    }
}
