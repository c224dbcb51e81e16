//! Tells if the evictions of a run say less than they seem to.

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

/// Returns a warning if the server has evicted keys from one database that stands for several of a log.
pub(super) fn of_merged_databases(repetition: &Repetition) -> Option<String> {
    let (first, last) = (repetition.samples.first()?, repetition.samples.last()?);
    let text = "the databases of the log were replayed in one, which changes what is evicted: a server takes keys from each database \
                in turn. The embedded server, a spawned one and `cachebench simulate` keep them apart";
    (last.evicted_keys > first.evicted_keys).then(|| text.to_owned())
}
