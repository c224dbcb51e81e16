//! What the answer of a report is about: the metrics in `answer`, and the phases that are only a warm-up.

use super::phases::warm_ups;
use crate::context::Context;
use crate::expression;
use crate::quantity::WarmUp;
use crate::syntax::{AnswerMetrics, Workload};
use cachebench_model::OperationExt as _;
use cachebench_model::plan::{Operation, Plan};

/// More metrics do not fit into a few sentences.
const METRICS_MAX: usize = 4;

/// Marks the warm-ups of `plan`, whose phases are complete.
pub(super) fn mark_warm_ups(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let marks = warm_ups(workload);
    let marked: Vec<_> = marks
        .iter()
        .take(plan.phases.len())
        .flatten()
        .copied()
        .collect();
    if let Some((_, span)) = marked
        .last()
        .filter(|_| marked.len() >= plan.loads().count())
    {
        let message = "every phase is a warm-up, so nothing would be measured; remove `warm_up` here, or add a phase after it";
        cx.report(*span, message);
    }
    for (index, mark) in marks.into_iter().enumerate().take(plan.phases.len()) {
        let Some((kind, span)) = mark else { continue };
        let is_predictable = plan.application.is_none()
            && plan.key_fill(index).is_none()
            && plan.phases[index].search.is_none()
            && plan.phases[index].load().is_some_and(|load| {
                load.recorded.is_none() && load.operations.iter().any(Operation::is_write)
            });
        if kind == WarmUp::Auto && !is_predictable {
            cx.report(span, "`warm_up: auto` needs a phase that generates requests and stores keys itself, such as a `read` with \
            `on_miss: set`; write `warm_up: true` with a `count` instead");
        }
        let phase = &mut plan.phases[index];
        (phase.is_warm_up, phase.lasts_until_steady) = (true, kind == WarmUp::Auto);
    }
}

/// Adds the metrics in `answer` to `plan`.
pub(super) fn keep(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let Some((AnswerMetrics(metrics), span)) = workload.answer.get() else {
        return;
    };
    cx.is_too_long(span, metrics.len(), METRICS_MAX, "metrics in `answer`");
    for (text, span) in metrics.iter().take(METRICS_MAX).filter_map(|one| one.get()) {
        let metric = expression::single_metric(text, plan);
        let phase = metric
            .as_ref()
            .ok()
            .and_then(|one| plan.phases.get(one.phase()?));
        match (metric, phase) {
            (Err(problem), _) => cx.problems.add(problem.at(span, text)),
            (_, Some(phase)) if phase.is_warm_up => {
                let name = &phase.name;
                cx.report(span, format!("`{name}` is a warm-up, which the answer leaves out; name another phase, or remove its `warm_up`"));
            }
            (Ok(metric), _) => plan.answer.push((text.trim().to_owned(), metric)),
        }
    }
}
