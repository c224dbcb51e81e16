//! What the answer of a report is about: the metrics in `answer`, and the phases that are only a warm-up.

use super::phases::warm_ups;
use crate::context::Context;
use crate::expression;
use crate::syntax::{AnswerMetrics, Workload};
use cachebench_model::plan::Plan;

/// More metrics do not fit into a few sentences.
const METRICS_MAX: usize = 4;

/// Adds both settings to `plan`, whose phases are complete.
pub(super) fn keep(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let marks = warm_ups(workload);
    let marked: Vec<_> = marks
        .iter()
        .take(plan.phases.len())
        .flatten()
        .copied()
        .collect();
    if let Some(span) = marked
        .last()
        .filter(|_| marked.len() >= plan.loads().count())
    {
        let message = "every phase is a warm-up, so nothing would be measured; remove `warm_up` here, or add a phase after it";
        cx.report(*span, message);
    }
    for (phase, mark) in plan.phases.iter_mut().zip(&marks) {
        phase.is_warm_up = mark.is_some();
    }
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
