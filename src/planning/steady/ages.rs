//! The eviction ages of a steady state, as a recording has them.

use crate::described::steady_traffic::SteadyTraffic;
use cachebench_model::plan::{Group, Plan};
use cachebench_model::recording::fates::{EvictionAge, FateRecord, GroupFates};
use cachebench_simulator::miniature::Steady;
use cachebench_traffic::fates::Spells;

/// Keys that are never evicted stay longer than these ten years, which no objective exceeds.
const NEVER_S: f64 = 3650.0 * 86_400.0;

/// The index of the key space that has exactly the keys of `group`. A workload without named spaces has one.
pub(super) fn space_of(plan: &Plan, group: &Group) -> Option<usize> {
    if group.was_read.is_some() {
        return None;
    }
    if plan.keys.spaces.is_empty() {
        return (group.keys == (0..plan.keys.count)).then_some(0);
    }
    plan.keys
        .spaces
        .iter()
        .position(|space| space.keys == group.keys)
}

pub(super) fn record(plan: &Plan, traffic: &SteadyTraffic, steady: &Steady) -> FateRecord {
    let age = |space: Option<usize>| {
        let own = steady
            .spells
            .iter()
            .zip(&traffic.spaces)
            .filter(|(_, own)| space.is_none_or(|space| **own == space));
        let mut spells = Spells::default();
        for (more, _) in own {
            spells.merge(more);
        }
        let age = spells.estimate();
        // The miniature has no keys that the policy may not evict, and is not needed if all keys fit.
        if age.observed_s == 0.0 {
            EvictionAge {
                observed_s: NEVER_S,
                ..age
            }
        } else {
            age
        }
    };
    let fates = |name: &str, eviction_age| GroupFates {
        name: name.to_owned(),
        eviction_age,
        ..GroupFates::default()
    };
    let groups = plan.survival.groups.iter().map(|group| {
        fates(
            &group.name,
            space_of(plan, group).map(|space| age(Some(space))),
        )
    });
    FateRecord {
        all: fates("all", Some(age(None))),
        groups: groups.collect(),
        ..FateRecord::default()
    }
}
