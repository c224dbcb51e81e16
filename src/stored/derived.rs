//! Completes the plan of a recording with what this release derives from a workload, whatever the version of the file is.

use crate::labels;
use cachebench_model::plan::following::SurvivalSource;
use cachebench_model::plan::metric::AnyMetric;
use cachebench_model::plan::{Experiment, Plan};
use cachebench_workload::expression;

/// `behaviour` is that of the release which has measured the recording. A plan that this release has checked stays as it is.
pub(crate) fn complete(experiment: &mut Experiment, behaviour: u32) {
    let later_labels = labels::later_labels(experiment, behaviour);
    experiment.later_labels.extend(later_labels);
    for plan in experiment.plans_mut() {
        // Metrics can name the implied groups, and can imply the check of survival.
        plan.imply_groups(false);
        read_metrics_from_texts(plan);
        if plan.following.source != SurvivalSource::Implied {
            plan.imply_survival();
        }
    }
}

/// Replaces each metric of a phase that the plan does not have with the metric that its text names. An expectation whose text cannot be
/// read keeps that phase, so it is not met.
fn read_metrics_from_texts(plan: &mut Plan) {
    for (name, metric) in std::mem::take(&mut plan.answer) {
        if !lacks_phase(plan, metric) {
            plan.answer.push((name, metric));
        } else if let Some(named) = expression::metric_of(&name, plan) {
            plan.answer.push((name, named));
        }
    }
    for mut expectation in std::mem::take(&mut plan.expect) {
        if expectation
            .metrics()
            .any(|metric| lacks_phase(plan, metric))
            && let Some(sides) = expression::sides_of(&expectation.text, plan)
        {
            expectation.sides = sides;
        }
        plan.expect.push(expectation);
    }
}

fn lacks_phase(plan: &Plan, metric: AnyMetric) -> bool {
    metric
        .phase()
        .is_some_and(|index| index >= plan.phases.len())
}
