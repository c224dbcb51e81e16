//! What the answer of a report is about: the metrics in `answer`, the `labels`, and the phases that are only a warm-up.

use std::collections::BTreeMap;

use super::phases::warm_ups;
use crate::context::Context;
use crate::expression;
use crate::from_yaml::{Entries, Spanned};
use crate::quantity::WarmUp;
use crate::syntax::{AnswerMetrics, Workload};
use cachebench_model::plan::{Labels, Operation, Plan};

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

pub(super) fn labels(workload: &Workload, cx: &Context<'_>) -> Labels {
    let words = |written: &Spanned<Entries<String>>| {
        let entries = written
            .get()
            .into_iter()
            .flat_map(|(entries, _)| &entries.0);
        let mut labels = BTreeMap::new();
        for ((name, _), (label, span)) in
            entries.filter_map(|(name, label)| name.get().zip(label.get()))
        {
            let label = label.trim();
            if label.is_empty() {
                cx.report(
                    span,
                    format!("the label of `{name}` is empty; write some words, or remove it"),
                );
            } else if let Some((other, _)) = labels.iter().find(|(_, known)| *known == label) {
                cx.report(span, format!("`{other}` has this label too, so a reader could not tell them apart; choose another"));
            }
            labels.insert(name.clone(), label.to_owned());
        }
        labels
    };
    workload
        .labels
        .get()
        .map_or_else(Labels::default, |(labels, _)| Labels {
            phases: words(&labels.phases),
            keys: words(&labels.keys),
            variants: words(&labels.variants),
            metrics: words(&labels.metrics),
        })
}

/// This is no error, because an option may have removed what a label is for. Options replace compared values too often to warn of those.
pub(super) fn warn_of_unused_labels(plan: &Plan, cx: &Context<'_>) {
    let is_of_keys = |name: &str| {
        plan.keys.spaces.iter().any(|space| space.name == name)
            || plan.survival.group_names().contains(&name)
    };
    let Labels {
        phases,
        keys,
        metrics,
        variants: _,
    } = &plan.labels;
    let phases = phases
        .keys()
        .filter(|name| plan.phase(name).is_none())
        .map(|name| (name, "phase"));
    let keys = keys
        .keys()
        .filter(|name| !is_of_keys(name))
        .map(|name| (name, "key space or survival group"));
    let metrics = metrics
        .keys()
        .filter(|name| expression::single_metric(name, plan).is_err())
        .map(|name| (name, "metric"));
    for (name, kind) in phases.chain(keys).chain(metrics) {
        cx.warn(format!(
            "the label of `{name}` is not used, because the workload has no such {kind}"
        ));
    }
}

#[cfg(test)]
mod tests {
    fn with_labels(labels: &str) -> Result<super::Plan, String> {
        let yaml = format!("keys: 9\nphases: [ save, read ]\nlabels: {labels}");
        crate::parse(&yaml)
            .map_err(|problems| problems.to_string())
            .map(|experiment| experiment.first().clone())
    }

    #[test]
    fn a_label_must_tell_its_phase_from_the_others() {
        let plan = with_labels("{ phases: { read: ' at noon ' } }").unwrap();
        assert_eq!(plan.labels.phases["read"], "at noon");
        let empty = with_labels("{ phases: { read: ' ' } }").unwrap_err();
        assert!(empty.contains("the label of `read` is empty"), "{empty}");
        let twice = with_labels("{ phases: { save: now, read: now } }").unwrap_err();
        assert!(twice.contains("`save` has this label too"), "{twice}");
    }

    #[test]
    fn a_label_of_nothing_gets_a_warning() {
        let plan = with_labels("{ phases: { raed: at noon } }").unwrap();
        assert_eq!(
            plan.ignored_settings,
            ["the label of `raed` is not used, because the workload has no such phase"]
        );
    }
}
