//! Tells if a flood has not made the server evict.

use crate::model::plan::Plan;
use crate::model::recording::records::Repetition;
use crate::model::recording::warning::Warning;

/// Returns a remark if a flood has evicted nothing.
pub(super) fn look_at(plan: &Plan, repetition: &Repetition) -> Option<Warning> {
    if !repetition.is_flood_without_evictions(plan) || plan.variants.len() != 1 {
        return None;
    }
    let cure = match plan.target.is_external() {
        true => {
            "`capacity: { keys: N, scale: true }`, which scales the workload so that N of its keys fill the server"
        }
        false => "`capacity: { keys: N }`, which makes room for only N keys",
    };
    Some(Warning::remark(&format!(
        "the flood evicted nothing, because the server had room for all keys, so their survival says nothing about its eviction \
         policy. Write {cure}"
    )))
}
