//! What the answer of a report is about: the metrics in `answer`, and the phases that are only a warm-up.

use super::phases::warm_ups;
use crate::model::plan::Plan;
use crate::model::plan::metric::{AnyMetric, Topic};
use crate::requests::workload::context::Context;
use crate::requests::workload::expression;
use crate::requests::workload::syntax::{AnswerMetrics, Workload};

const ANSWER: &str = "answer";
const WARM_UP: &str = "warm_up";

/// More metrics do not fit into a few sentences.
const METRICS_MAX: usize = 4;

impl Plan {
    /// The metrics that the workload names as its answer, the deciding one first.
    pub(crate) fn answer_metrics(&self) -> Vec<AnyMetric> {
        let metric = |text| expression::single_metric(text, self).ok();
        self.kept(ANSWER).filter_map(metric).collect()
    }

    /// Whether the workload marks the phase called `name` as a warm-up.
    pub(crate) fn is_warm_up(&self, name: &str) -> bool {
        self.kept(WARM_UP).any(|marked| marked == name)
    }

    /// Whether the run must measure something about `topic` for its answer.
    pub(super) fn answers_with(&self, topic: Topic) -> bool {
        let mut metrics = self.answer_metrics().into_iter();
        metrics.any(|metric| metric.definition().topic == topic)
    }
}

/// Adds both settings to `plan`, whose phases are complete.
pub(super) fn keep(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let marks = warm_ups(workload);
    let phases = plan.phases.iter().zip(&marks);
    let marked = phases.filter_map(|(phase, span)| Some((phase.name.clone(), (*span)?)));
    let marked: Vec<_> = marked.collect();
    if let Some((_, span)) = marked
        .last()
        .filter(|_| marked.len() >= plan.loads().count())
    {
        let message = "every phase is a warm-up, so nothing would be measured; remove `warm_up` here, or add a phase after it";
        cx.report(*span, message);
    }
    marked.iter().for_each(|(name, _)| plan.keep(WARM_UP, name));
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
            (_, Some(phase)) if plan.is_warm_up(&phase.name) => {
                let name = &phase.name;
                cx.report(span, format!("`{name}` is a warm-up, which the answer leaves out; name another phase, or remove its `warm_up`"));
            }
            _ => plan.keep(ANSWER, text.trim()),
        }
    }
}
