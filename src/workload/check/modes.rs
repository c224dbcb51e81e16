//! Reports what the modes that a workload chooses itself refuse: a search, an application and memcached.

use super::phases;
use crate::context::Context;
use crate::problem::Span;
use crate::syntax::Workload;
use cachebench_model::plan::Plan;
use cachebench_model::plan::modes::{At, Mode, Refusal};

/// `span_of` gives the position of a refusal.
pub(super) fn check(mode: Mode, plan: &Plan, span_of: impl Fn(&Refusal) -> Span, cx: &Context<'_>) {
    for refusal in mode.refusals(plan) {
        cx.report(span_of(&refusal), refusal.message);
    }
}

/// The position of the setting that is refused.
pub(super) fn span(refusal: &Refusal, workload: &Workload, cx: &Context<'_>) -> Span {
    let cycle = || {
        phases::loads(workload)
            .get(refusal.phase?)?
            .as_ref()?
            .cycle
            .span()
    };
    let span = match refusal.at {
        At::Target => Some(cx.target_span(workload)),
        At::Client => workload.client.span(),
        At::Capacity => workload.capacity.span(),
        At::Keys => workload.keys.span(),
        At::Values => workload.values.span().or(workload.keys.span()),
        At::Phases => workload.phases.span(),
        At::Cycle => cycle(),
        At::ReadBack => workload.read_back.span().or(workload.expect.span()),
        At::Survival => workload.survival.span().or(workload.expect.span()),
    };
    span.unwrap_or(cx.document)
}
