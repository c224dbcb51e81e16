//! Finds the keys that a repetition may have written by generating its requests again, so that only these must be deleted.

use crate::key_numbers::KeyNumbers;
use cachebench_model::plan::{KeyChoice, KeyDistribution, Load, Operation};
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::phase::requested_keys::RegeneratedRequests;

/// If the requests name each key of the workload more often than this, all its keys are deleted.
const DRAWS_PER_KEY_MAX: u64 = 4;

/// Returns the keys that `phases` may have written. Each comes with the number of requests of each of its workers. The result is
/// `None` if the requests cannot be generated again, or if that would take longer than deleting all keys.
pub fn written_keys(phases: &[(PhaseTraffic<'_>, &[u64])]) -> Option<KeyNumbers> {
    let mut written = Vec::new();
    for (traffic, taken) in phases {
        let load = traffic.load;
        let writes = |operation: &Operation| operation.follow.is_some() || !operation.only_reads();
        let writes: Vec<bool> = load.operations.iter().map(writes).collect();
        // Only its trace tells whether a replay writes.
        let only_reads = load.recorded.is_none() && !writes.contains(&true);
        if load.fan_out.is_some() || only_reads {
            continue;
        }
        if !is_regenerated(traffic, taken) {
            return None;
        }
        let mut requests = RegeneratedRequests::of(traffic, taken);
        written.push(std::iter::from_fn(move || {
            loop {
                let (key, _) = requests.next()?;
                if writes.get(requests.operation()) == Some(&true) {
                    return Some(key);
                }
            }
        }));
    }
    Some(KeyNumbers::of(&mut written.into_iter().flatten()))
}

/// Whether the requests of a phase can be generated again, in less time than it takes to delete all keys.
pub fn is_regenerated(traffic: &PhaseTraffic<'_>, taken: &[u64]) -> bool {
    let operations = traffic.load.operations.iter();
    let keys_per_request: f64 = operations
        .map(|one| one.share * f64::from(one.keys()))
        .sum();
    let draws = taken.iter().sum::<u64>() as f64 * keys_per_request;
    repeats_exactly(traffic.load) && draws.round() as u64 / DRAWS_PER_KEY_MAX <= traffic.keys.count
}

/// Whether the keys of `load` depend only on the seed, and not on a trace or on the order of replies.
fn repeats_exactly(load: &Load) -> bool {
    let operations = || load.operations.iter();
    let prefers_new_keys = matches!(
        load.order,
        KeyDistribution::Latest { .. } | KeyDistribution::Exponential(_)
    );
    let inserts = operations().any(|operation| operation.key == KeyChoice::New);
    let mut follow_ups = operations().filter_map(|one| load.operations.get(one.follow?.operation));
    let follows_same_key = follow_ups.all(|follow_up| follow_up.keys() == 1);
    let has_draws = operations().any(|operation| operation.draws() > 0);
    load.recorded.is_none() && !has_draws && follows_same_key && !(prefers_new_keys && inserts)
}
