//! The metrics that a comparison of recordings contains.

use cachebench_model::SurvivalExt as _;
use cachebench_model::plan::Plan;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure, Topic, compared};
use cachebench_model::recording::metric::{Scope, Selector, phase_names};
use cachebench_model::recording::records::{FigureKind, Recording};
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

/// A metric in a comparison.
pub(super) struct MetricSpec<'a> {
    pub(super) name: String,
    /// The unit, the direction and the warnings of the metric follow from this value. The index of its phase has no meaning.
    pub(super) metric: AnyMetric,
    pub(super) selector: Selector<'a>,
}

impl MetricSpec<'_> {
    /// The kind of metric, which determines the warnings that concern it.
    pub(super) fn kind(&self) -> FigureKind {
        self.metric.definition().kind
    }
}

/// Returns all metrics with which `others` can be compared with the recording `first`.
pub(super) fn specs<'a>(
    first: &'a Recording,
    others: &[(String, Recording)],
) -> Vec<MetricSpec<'a>> {
    let groups = &first.plan.survival.group_names();
    let of_run = RunMeasure::with_groups(groups).into_iter();
    let of_run = of_run.filter(|measure| measure.is_in_expressions());
    // The cache server is only one of an application's caches, and in some variants none.
    let has_application = first.plan.application.is_some();
    let of_run = of_run.filter(|measure| !has_application || *measure != RunMeasure::UsedMemory);
    let of_run = of_run.map(|measure| MetricSpec {
        name: measure.title(groups),
        metric: AnyMetric::Run(measure),
        selector: Selector::Run(measure),
    });
    let mut specs: Vec<MetricSpec<'a>> = of_run.collect();
    for name in phases(first) {
        let mut plans = others.iter().map(|(_, one)| &one.plan).chain([&first.plan]);
        let has_events = plans.any(|plan| has_events(plan, name));
        // A phase that runs in parallel with one with events would only repeat its recovery.
        let measures = compared().filter(|one| has_events || one.topic() != Topic::Recovery);
        let of_application = OF_APPLICATIONS.into_iter().filter(|_| has_application);
        let timed = first.plan.timed_goals().into_iter().filter(|(phase, _)| {
            first
                .plan
                .phases
                .get(*phase)
                .is_some_and(|phase| phase.name == name)
        });
        let is_replay = first
            .plan
            .phases
            .iter()
            .any(|phase| phase.name == name && has_fixed_requests(phase));
        let measures = of_application
            .chain(is_replay.then_some(PhaseMeasure::Operations))
            .chain(measures)
            .chain(IF_MEASURED)
            .chain(timed.map(|(_, measure)| measure));
        specs.extend(measures.map(|measure| MetricSpec {
            name: format!("{name}: {}", measure.title()),
            metric: AnyMetric::Phase(0, Part::Whole, measure),
            selector: Scope::phase(name).metric(measure),
        }));
        let spaces = first.plan.keys.spaces.iter().enumerate();
        specs.extend(
            spaces
                .filter(|_| first.plan.keys.spaces.len() > 1)
                .map(|(index, space)| MetricSpec {
                    name: format!("{name}: hit ratio of {}", space.name),
                    metric: AnyMetric::Phase(0, Part::Space(index), PhaseMeasure::HitRatio),
                    selector: Scope::phase(name)
                        .space(&space.name)
                        .metric(PhaseMeasure::HitRatio),
                }),
        );
    }
    specs
}

fn has_events(plan: &Plan, phase: &str) -> bool {
    let phases = plan.events.iter();
    let mut phases = phases.filter_map(|event| plan.phases.get(event.phase));
    phases.any(|one| one.name == phase)
}

/// Returns the names of all phases that sent requests, in the order of their first appearance.
fn phases(recording: &Recording) -> Vec<&str> {
    phase_names(recording.variants.iter().flat_map(|one| &one.repetitions))
}
