//! Gives a key space with few keys its true share of the memory in a scaled-down plan.
//!
//! A share of a thousand keys with very different sizes has the largest ones or lacks them, and a few keys are rounded coarsely. So
//! their sizes are not drawn: each simulated key gets about the mean of the real keys, all of which are looked at.

use std::ops::Range;

use cachebench_model::plan::{Plan, SizeDistribution, Space, Values};
use cachebench_model::server_memory::ServerMemory;
use cachebench_traffic::ValueGenerator;

/// The memory of a space may be off by this share of its true part.
const ERROR_MAX: f64 = 0.02;
/// The sizes of up to so many keys of a space are added up, which takes a few milliseconds.
const COUNTED_MAX: u64 = 1 << 19;
/// Allocators round sizes up in steps, so the sizes are corrected several times.
const CORRECTIONS: usize = 6;

/// A key space whose values take more than this share of a cache decides how much room the other keys have.
const NOTABLE_MEMORY: f64 = 0.05;
/// It needs so many simulated keys for each master. With fewer, each gets far fewer requests than a real key, and the steps of the allocator show.
const NOTABLE_KEYS_MIN: f64 = 4.0;

/// Returns the key space that needs the largest share of its keys in a cache of so many `bytes`, and that share.
pub(super) fn most_demanding(plan: &Plan, bytes: u64) -> Option<(&Space, f64)> {
    let count = |space: &Space| (space.keys.end - space.keys.start) as f64;
    let few = (plan.keys.spaces.iter()).filter(|space| count(space) <= COUNTED_MAX as f64);
    let notable =
        few.filter(|space| value_bytes(plan, &space.keys, None) > NOTABLE_MEMORY * bytes as f64);
    let fewest = notable.min_by_key(|space| space.keys.end - space.keys.start)?;
    Some((
        fewest,
        (NOTABLE_KEYS_MIN * plan.masters() as f64 / count(fewest)).min(1.0),
    ))
}

/// `plan` has this `share` of the keys of `full`.
pub(super) fn even_out(plan: &mut Plan, full: &Plan, share: f64, server: Option<ServerMemory>) {
    let ranges: Vec<_> = if full.keys.spaces.is_empty() {
        vec![[0..plan.keys.count, 0..full.keys.count]]
    } else {
        let spaces = plan.keys.spaces.iter().zip(&full.keys.spaces);
        spaces
            .map(|(own, real)| [own.keys.clone(), real.keys.clone()])
            .collect()
    };
    for (space, [keys, real_keys]) in ranges.into_iter().enumerate() {
        let wanted = share * value_bytes(full, &real_keys, server);
        let mut mean = wanted / (keys.end - keys.start) as f64;
        let mut found = value_bytes(plan, &keys, server);
        if keys.end - keys.start > COUNTED_MAX || (found - wanted).abs() <= ERROR_MAX * wanted {
            continue;
        }
        for _ in 0..CORRECTIONS {
            let values = plan
                .keys
                .spaces
                .get_mut(space)
                .map_or(&mut plan.values, |space| &mut space.values);
            let Values::Sized(values) = values else { break };
            // Sizes that differ are spread over the steps of the allocator, as the real ones are.
            values.sizes = SizeDistribution::Uniform {
                min: ((0.5 * mean) as u64).max(1),
                max: ((1.5 * mean) as u64).max(1),
            };
            found = value_bytes(plan, &keys, server);
            if (found - wanted).abs() <= ERROR_MAX / 2.0 * wanted {
                break;
            }
            mean *= wanted / found;
        }
    }
}

/// The memory of the values of some `keys` of `plan`.
fn value_bytes(plan: &Plan, keys: &Range<u64>, server: Option<ServerMemory>) -> f64 {
    let values = ValueGenerator::of(&plan.keys, &plan.values, plan.seed);
    let count = keys.end - keys.start;
    let counted = keys.start..keys.start + count.min(COUNTED_MAX);
    let lengths = counted.map(|key| values.length(key) as u64);
    let sum: u64 = lengths
        .map(|length| server.map_or(length, |server| server.string_bytes(length)))
        .sum();
    sum as f64 * count as f64 / count.clamp(1, COUNTED_MAX) as f64
}
