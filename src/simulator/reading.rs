//! Decides whether caches must execute the commands of a plan.
//!
//! Requests for whole keys are about ten times faster, and need no memory for values. They suffice if every command has the same
//! effect on its key, whatever the key contains.

use super::key_effects::{KeyEffects, has_written_conditions};
use super::key_forms::KeyForms;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Directive, MEMORY_LIKE, Plan};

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
    let omissions = KeyEffects::of(plan, None).omissions;
    omissions.conditions || omissions.partial_reads || is_in_bytes && omissions.growth
}

/// Whether the same collections take other memory in some variants. Only caches that execute commands tell that apart.
pub(super) fn compares_encodings(experiment: &Experiment) -> bool {
    let mut compared = experiment.compared_directives();
    let effects = KeyEffects::of(experiment.first(), None);
    compared.any(|own| Directive::limits_encoding(&own.name) || own.name == MEMORY_LIKE)
        && effects.created().any(|key| key.type_name != "string")
}
