//! `capacity` with `scale: true`, with which an external server keeps its own memory limit.

use crate::context::Context;
use crate::permission::prefix_of;
use crate::syntax::{Capacity, Target, TargetMap, Workload};
use cachebench_model::plan::{self, Plan, Scaling};

/// Replaces the memory limit of `plan` by a scaling of its keys, if the workload asks for that and the server is external.
pub(super) fn decide(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let Some((Capacity::Limit(limit), _)) = workload.capacity.get() else {
        return;
    };
    let Some((true, span)) = limit.scale.get().map(|(scale, span)| (*scale, span)) else {
        let message = "`up_to` has no effect without `scale: true`; add that, or remove `up_to`";
        cx.refuse(limit.up_to.span(), message);
        return;
    };
    let plan::Capacity::Keys(keys) = plan.capacity else {
        return cx.report(
            span,
            "`scale` needs the number of keys that stands for a full server; write capacity: { keys: 6000, scale: true }",
        );
    };
    let is_generated = |load: &plan::Load| load.recorded.is_none() && load.fan_out.is_none();
    if !plan.keys.spaces.is_empty() || !plan.loads().all(is_generated) {
        cx.report(
            span,
            "`scale` works with one kind of keys and the phases save, read, flood and mix; remove `scale`, or remove key spaces, \
             `replay` and `fan_out`",
        );
    }
    // Filling the server would overwrite and delete keys that do not have the prefix of the workload.
    if plan.reads_existing_keys()
        || plan.target.is_external() && !plan.keys.name.before.starts_with(&prefix_of(plan))
    {
        return cx.report(
            span,
            "`scale` fills the server with keys of its own; remove `scale`, or remove `existing`",
        );
    }
    if !plan.target.is_external() || cx.is_simulated {
        return;
    }
    // The directives of a server that cachebench would start go with the limit that it would set.
    if !matches!(
        workload.target.get(),
        Some((Target::Map(TargetMap::Endpoint(_)), _))
    ) {
        let is_common = |own: &mut plan::Directive| !cx.compared.has(&own.name);
        for plan::Directive { name, .. } in plan.directives.extract_if(.., is_common) {
            cx.refuse_given(
                &name,
                "with `scale` a running server keeps its configuration; remove it",
            );
        }
    }
    plan.capacity = plan::Capacity::AsConfigured;
    let up_to_bytes = limit.up_to.value().0;
    plan.scaling = Some(Scaling { keys, up_to_bytes });
}
