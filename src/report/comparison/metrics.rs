//! The metrics that a comparison of recordings contains.

use cachebench_model::plan::Plan;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure, Topic, compared};
use cachebench_model::recording::metric::{Scope, Selector, phase_names};
use cachebench_model::recording::records::Recording;
use cachebench_verdicts::gate::figures::has_fixed_requests;

const OF_APPLICATIONS: [PhaseMeasure; 6] = [
    PhaseMeasure::LatencyPercentile(95.0),
    PhaseMeasure::CacheMemory,
    PhaseMeasure::Queries,
    PhaseMeasure::DuplicateQueries,
    PhaseMeasure::StaleReads,
    PhaseMeasure::StaleAgeMax,
];

/// Metrics that only verified values and clusters have.
const IF_MEASURED: [PhaseMeasure; 3] = [
    PhaseMeasure::Corrupt,
    PhaseMeasure::Foreign,
    PhaseMeasure::BusiestNodeShare,
];

/// Returns the name and the selector of each metric with which `others` can be compared with the recording `first`.
pub(super) fn all<'a>(
    first: &'a Recording,
    others: &[(String, Recording)],
) -> Vec<(String, Selector<'a>)> {
    let (plan, groups) = (
        first.first_plan(),
        first.first_plan().survival.group_names(),
    );
    let has_application = plan.application.is_some();
    let mut of_run = RunMeasure::with_groups(&groups);
    // The cache server is only one of an application's caches, and in some variants none.
    of_run.retain(|measure| {
        measure.is_in_expressions() && !(has_application && *measure == RunMeasure::UsedMemory)
    });
    let mut metrics: Vec<_> = of_run
        .into_iter()
        .map(|measure| (measure.title(&groups), Selector::Run(measure)))
        .collect();
    for name in phase_names(first.repetitions()) {
        let mut measures = Vec::new();
        if has_application {
            measures.extend(OF_APPLICATIONS);
        }
        if plan
            .phases
            .iter()
            .any(|phase| phase.name == name && has_fixed_requests(phase))
        {
            measures.push(PhaseMeasure::Operations);
        }
        // A phase that runs in parallel with one with events would only repeat its recovery.
        let has_events = has_events(plan, name)
            || others
                .iter()
                .any(|(_, run)| has_events(run.first_plan(), name));
        measures
            .extend(compared().filter(|measure| has_events || measure.topic() != Topic::Recovery));
        measures.extend(IF_MEASURED);
        let is_own = |index: usize| {
            plan.phases
                .get(index)
                .is_some_and(|phase| phase.name == name)
        };
        measures.extend(
            plan.timed_goals()
                .into_iter()
                .filter_map(|(phase, measure)| is_own(phase).then_some(measure)),
        );
        let scope = Scope::phase(name);
        metrics.extend(measures.into_iter().map(|measure| {
            (
                format!("{name}: {}", measure.title()),
                scope.metric(measure),
            )
        }));
        if plan.keys.spaces.len() > 1 {
            metrics.extend(plan.keys.spaces.iter().map(|space| {
                (
                    format!("{name}: hit ratio of {}", space.name),
                    scope.space(&space.name).metric(PhaseMeasure::HitRatio),
                )
            }));
        }
    }
    metrics
}

fn has_events(plan: &Plan, phase: &str) -> bool {
    let phases = plan.events.iter();
    let mut phases = phases.filter_map(|event| plan.phases.get(event.phase));
    phases.any(|one| one.name == phase)
}
