//! Adds to a migrated recording what version 1 did not store, because its reader derived it from the rest.

use super::expectations::PHASE_IN_TEXT;
use super::labels;
use cachebench_model::plan::following::SurvivalSource;
use cachebench_model::plan::{Plan, elements};
use cachebench_model::recording::records::Recording;
use cachebench_workload::expression;

/// `behaviour` is that of the release which has written the file.
pub(crate) fn complete(recording: &mut Recording, behaviour: u32) {
    let later_labels = labels::later_labels(&recording.plan, behaviour);
    recording.plan.change_all(|plan| {
        // Metrics can name the implied groups, and can imply the check of survival.
        plan.imply_groups();
        read_metrics_from_texts(plan);
        if plan.following.source != SurvivalSource::Implied {
            plan.imply_survival();
        }
        plan.has_early_elements = behaviour < elements::STORED_SINCE && names_elements(plan);
        plan.later_labels.clone_from(&later_labels);
    });
    mark_shared_processes(recording);
}

/// An expectation whose text cannot be read keeps a phase that no plan has, so it is not met.
fn read_metrics_from_texts(plan: &mut Plan) {
    for (name, _) in std::mem::take(&mut plan.answer) {
        if let Some(metric) = expression::metric_of(&name, plan) {
            plan.answer.push((name, metric));
        }
    }
    for mut expectation in std::mem::take(&mut plan.expect) {
        let is_in_text = expectation
            .metrics()
            .any(|metric| metric.phase() == Some(PHASE_IN_TEXT as usize));
        if is_in_text && let Some(sides) = expression::sides_of(&expectation.text, plan) {
            expectation.sides = sides;
        }
        plan.expect.push(expectation);
    }
}

fn names_elements(plan: &Plan) -> bool {
    plan.operations()
        .flat_map(|operation| &operation.words)
        .any(|word| elements::named_by(word).is_some())
}

/// Early releases stored the resident memory of cachebench itself as that of an embedded server.
fn mark_shared_processes(recording: &mut Recording) {
    for index in 0..recording.variants.len() {
        let server = recording.server_of(&recording.variants[index].label);
        if !server.target.starts_with("embedded") {
            continue;
        }
        for repetition in &mut recording.variants[index].repetitions {
            repetition.has_shared_rss =
                repetition.samples.iter().any(|sample| sample.rss_bytes > 0);
        }
    }
}
