//! Decides whether caches must execute the commands of a plan.
//!
//! Requests for whole keys are about ten times faster, and need no memory for values. They suffice if every command has the same
//! effect on its key, whatever the key contains.

use super::key_effects::{KeyEffects, has_written_conditions};
use super::key_forms::KeyForms;
use cachebench_model::plan::Plan;

/// Whether `plan` replays a log of commands.
pub(super) fn has_log(plan: &Plan) -> bool {
    let mut traces = plan.loads().filter_map(|load| load.recorded.as_deref());
    traces.any(|trace| trace.is_log())
}

/// Whether the caches must execute the commands of `plan`. `is_in_bytes` tells whether the memory of keys matters.
pub(super) fn executes(plan: &Plan, is_in_bytes: bool) -> bool {
    if has_log(plan) || has_written_conditions(plan, &KeyForms::of(plan)) {
        return true;
    }
    // A request with several keys fails as a whole if the master of one of them is down.
    let mut operations = plan.loads().flat_map(|load| &load.operations);
    if !plan.events.is_empty() && operations.any(|operation| operation.keys() > 1) {
        return true;
    }
    let omissions = KeyEffects::of(plan, None).omissions;
    omissions.conditions || omissions.partial_reads || is_in_bytes && omissions.growth
}
