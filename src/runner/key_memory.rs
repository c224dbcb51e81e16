//! A rough size of the keys that a plan writes, for the outline before a run and for servers that cannot be watched.

use std::collections::HashMap;
use std::ops::ControlFlow;

use super::key_names::for_each_replayed_write;
use cachebench_model::command_table::Growth;
use cachebench_model::plan::Plan;
use cachebench_traces::Traces;
use cachebench_traffic::{KeyNames, ValueGenerator};

/// Number of keys from which the mean size of names and values is estimated.
const KEYS_SAMPLED: u64 = 256;
/// Estimated memory that a server needs for each key besides its name and its value, in bytes.
pub(super) const OVERHEAD_BYTES: u64 = 64;

/// Returns the mean size of a key's name and value together.
pub(super) fn data_bytes_per_key(plan: &Plan) -> u64 {
    let (names, count) = (KeyNames::new(&plan.keys), plan.keys.count);
    let values = ValueGenerator::of(&plan.keys, &plan.values, plan.seed);
    let sampled = count.min(KEYS_SAMPLED);
    let keys = (0..sampled)
        .map(|place| (u128::from(place) * u128::from(count) / u128::from(sampled)) as u64);
    let bytes = keys.map(|key| (names.length(key) + values.length(key)) as u64);
    bytes.sum::<u64>().checked_div(sampled).unwrap_or(0)
}

/// Returns the bytes that the generated requests of `plan` store, or none if their arguments do not tell.
pub(super) fn of_generated(plan: &Plan) -> Option<u64> {
    plan.application.is_none().then_some(())?;
    let (mut whole, mut sent, mut added) = (0, 0_u64, 0_u64);
    for load in plan.loads().filter(|load| load.recorded.is_none()) {
        for (index, operation) in load
            .operations
            .iter()
            .enumerate()
            .filter(|(_, one)| one.may_change_data())
        {
            let elements = load.options.command(index).handling.elements;
            let (requests, values) = (
                load.until.count(),
                u64::from(elements.unwrap_or(operation.values()).max(1)),
            );
            match operation.growth() {
                Some(Growth::Unknown | Growth::ToOffset(_)) => return None,
                Some(Growth::Appends | Growth::Members) => {
                    added = added.saturating_add(requests?.saturating_mul(values))
                }
                None => {
                    whole = whole.max(values / u64::from(operation.keys().max(1)));
                    sent = sent.saturating_add(requests.unwrap_or(u64::MAX).saturating_mul(values));
                }
            }
        }
    }
    // A few requests cannot fill a large key space.
    let values = plan
        .keys
        .count
        .saturating_mul(whole.max(1))
        .min(sent)
        .saturating_add(added);
    Some(values.saturating_mul(data_bytes_per_key(plan) + OVERHEAD_BYTES))
}

/// Whether `plan` with its traces stores at most `most` bytes.
pub(super) fn is_at_most(plan: &Plan, traces: &Traces, most: u64) -> bool {
    let Some(mut total) = of_generated(plan) else {
        return false;
    };
    let mut largest = HashMap::<Vec<u8>, u64>::new();
    let is_whole = for_each_replayed_write(plan, traces, &mut |name, stored| {
        let bytes = stored
            .bytes
            .saturating_add(name.len() as u64 + OVERHEAD_BYTES);
        let replaced = match stored.replaces {
            true => largest.insert(name.to_vec(), bytes).unwrap_or(0),
            false => 0,
        };
        total = total.saturating_add(bytes).saturating_sub(replaced);
        match total > most {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    });
    is_whole && total <= most
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_batches_of_a_large_collection_count() {
        let bytes = |elements| {
            of_generated(
                cachebench_workload::parse(&format!(
                    "keys: {{ count: 1, type: zset, elements: {elements} }}\nphases: [save: {{}}]"
                ))
                .unwrap()
                .first(),
            )
            .unwrap()
        };
        assert_eq!(bytes("1M"), 1000 * bytes("1k"));
    }
}
