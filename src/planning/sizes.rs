//! The sizes and TTLs that do not come from today's server: those of `--sizes` and those of a workload.

use std::collections::{BTreeMap, BTreeSet};

use super::patterns::{Groups, matcher};
use cachebench_model::plan::{Plan, TraceFormat, Ttl};
use cachebench_sizing::fit::evidence::Unshown;
use cachebench_sizing::sample::capture::Capture;
use cachebench_sizing::sample::key_sample::SampledKey;
use cachebench_traffic::ValueGenerator;

/// The number of values that stand for those of a workload.
const DRAWS: u64 = 10_000;

/// Gives the keys of a sample the patterns of the logged `names` that they match, and the others none.
pub(super) fn grouped(mut sizes: Capture, groups: &Groups, names: &[Vec<u8>]) -> Capture {
    let mut sampled = Vec::from_iter(
        sizes
            .shares()
            .into_keys()
            .map(|name| (matcher(&name), name)),
    );
    sampled.sort_by_key(|(_, name)| std::cmp::Reverse(name.len()));
    let mut matched = BTreeMap::<&str, BTreeSet<&str>>::new();
    for name in names {
        let group = &groups.names[usize::from(groups.of(name))];
        // The keys that fit no pattern of the sample say nothing about a pattern of the log.
        let found = sampled
            .iter()
            .find(|(matches, own)| (own != "*" || own == group) && matches(name));
        if let Some((_, own)) = found {
            matched.entry(own).or_default().insert(group);
        }
    }
    let (kinds, none) = (std::mem::take(&mut sizes.kinds), BTreeSet::from([""]));
    for key in std::mem::take(&mut sizes.sample.sampled) {
        for &group in matched.get(key.pattern.as_str()).unwrap_or(&none) {
            if let Some(kind) = kinds.get(&key.pattern) {
                sizes
                    .kinds
                    .entry(group.to_owned())
                    .or_insert_with(|| kind.clone());
            }
            sizes.sample.sampled.push(SampledKey {
                pattern: group.to_owned(),
                ..key
            });
        }
    }
    // The sizes must not be scaled to the memory of a server whose other keys do not count.
    sizes.sample.dataset_bytes = 0;
    sizes
}

pub(super) fn unshown(plan: &Plan) -> Unshown {
    let is_stated = plan.values.have_sizes();
    let values = ValueGenerator::of(&plan.keys, &plan.values, plan.seed);
    // The requests of all other phases carry their TTLs themselves.
    let mut logs = plan.loads().filter(|load| {
        load.recorded
            .as_ref()
            .is_some_and(|one| one.format == TraceFormat::Monitor)
    });
    Unshown {
        value_bytes: (0..DRAWS)
            .filter(|_| is_stated)
            .map(|key| values.length(key) as u64)
            .collect(),
        ttl_s: logs.find_map(|load| match load.ttl {
            Ttl::After(time) => Some(time.as_secs_f64()),
            _ => None,
        }),
    }
}
