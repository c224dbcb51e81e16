//! The directives and the numbers of nodes that `compare` gives one variant.

use crate::context::Context;
use crate::directives;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::quantity::DirectiveValue;
use crate::syntax::Workload;
use cachebench_model::limits;
use cachebench_model::plan::{Capacity, Directive, Plan, Target};

const MASTERS: &str = "masters";
const REPLICAS: &str = "replicas";

/// The server directive that the setting `capacity` changes.
const MAXMEMORY: &str = "maxmemory";

/// The name of each entry, its position, and its value in this variant.
fn entries(workload: &Workload) -> impl Iterator<Item = (&str, Span, &Spanned<DirectiveValue>)> {
    let entries = workload.compare.get().map(|(compare, _)| &compare.0);
    entries.into_iter().flatten().filter_map(|(name, value)| {
        let (name, span) = name.get()?;
        Some((name.as_str(), span, value))
    })
}

/// The position of the entry for the directive `name`, if that is compared.
pub(super) fn span_of(name: &str, workload: &Workload) -> Option<Span> {
    entries(workload).find_map(|(own, span, _)| (own == name).then_some(span))
}

/// Gives a cluster its compared numbers of masters and replicas.
pub(super) fn resize(target: Target, workload: &Workload, cx: &Context<'_>) -> Target {
    let count = |wanted: &str, range: std::ops::RangeInclusive<u64>| {
        let (name, span, value) = entries(workload).find(|(name, ..)| *name == wanted)?;
        if target.cluster_size().is_none() {
            let message = format!(
                "`compare` accepts `{name}` only for a cluster that cachebench starts; remove `{name}`, or write target: embedded-cluster"
            );
            cx.report(span, message);
        }
        let (DirectiveValue(text), span) = value.get()?;
        let count = text.parse().ok().filter(|count| range.contains(count));
        if count.is_none() {
            let (least, most) = range.into_inner();
            let message = format!(
                "`{text}` is not a valid number of {name}; write a number from {least} to {most}"
            );
            cx.report(span, message);
        }
        Some(count? as u32)
    };
    let masters = count(MASTERS, limits::MASTERS);
    let replicas = count(REPLICAS, limits::REPLICAS);
    match target.cluster_size() {
        Some(size) => target.into_cluster(masters.unwrap_or(size.0), replicas.unwrap_or(size.1)),
        None => target,
    }
}

/// Puts the compared directives in the place of the target's.
pub(super) fn set_directives(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    for (name, span, value) in entries(workload) {
        if [MASTERS, REPLICAS].contains(&name) {
            continue;
        }
        if let Some(message) = directives::refusal(name, &plan.target) {
            cx.report(span, message);
        } else if let Some(value) = directives::value_of(name, value, plan.target.is_embedded(), cx)
        {
            plan.directives.retain(|old| old.name != name);
            plan.directives.push(Directive::new(name, value));
        }
    }
}

/// Reports a workload that sets `maxmemory` both with `capacity` and as a directive.
pub(super) fn check_conflicts(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    if plan.capacity != Capacity::AsConfigured && plan.directive(MAXMEMORY).is_some() {
        let other = span_of(MAXMEMORY, workload).map_or("target", |_| "compare");
        let message = format!(
            "`capacity` and the `maxmemory` in `{other}` both set the memory limit; remove `capacity`, or remove `maxmemory` from \
            `{other}`"
        );
        cx.report(workload.capacity.span().unwrap_or_default(), message);
    }
}
