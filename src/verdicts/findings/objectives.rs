//! The expectations that say what a workload is after, and the variants that meet them.

use super::topic::Topic;
use super::{Conclusion, Finding, ranking};
use crate::difference::chance;
use crate::gate::expectations::verdict;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::metric::FigureKind;
use cachebench_model::plan::{Better, Comparison, Expectation, Plan, Side};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::Recording;

/// An expectation and its metric.
pub type Objective<'a> = (&'a Expectation, Selector<'a>);

/// Returns the expectations that ask for a good enough result. Others, such as `errors == 0`, only guard a run.
pub fn all(plan: &Plan) -> impl Iterator<Item = Objective<'_>> {
    plan.expect.iter().filter_map(|expectation| {
        let is_left_higher = match expectation.comparison {
            Comparison::AtLeast | Comparison::Greater => true,
            Comparison::AtMost | Comparison::Less => false,
            Comparison::Equal | Comparison::NotEqual => return None,
        };
        let (metric, wants_more) = match expectation.sides {
            [Side::Metric(metric), Side::Number(_)] => (metric, is_left_higher),
            [Side::Number(_), Side::Metric(metric)] => (metric, !is_left_higher),
            _ => return None,
        };
        let metric = Selector::of(plan, metric)?;
        let is_goal = wants_more != (metric.definition().better == Better::Lower)
            && !chance::is_of_faults(metric)
            && !metric.phase().is_some_and(|name| plan.is_warm_up(name));
        is_goal.then_some((expectation, metric))
    })
}

/// Returns the metric of the first measured objective about one of the `topics`.
pub(super) fn first<'a>(recording: &'a Recording, topics: &[Topic]) -> Option<Selector<'a>> {
    let mut metrics = all(recording.first_plan()).map(|(_, metric)| metric);
    metrics.find(|metric| {
        topics.contains(&Topic::of(*metric)) && ranking::is_measured(recording, *metric)
    })
}

/// Returns the objectives of all variants. A miss of speed can be inconclusive, so those about speed are left to the list of checks.
pub fn shared(experiment: &Experiment) -> Vec<Objective<'_>> {
    let is_shared = |(expectation, metric): &Objective<'_>| {
        experiment.plans().all(|plan| plan.must_meet(expectation))
            && metric.definition().kind != FigureKind::Speed
    };
    all(experiment.first()).filter(is_shared).collect()
}

/// A variant that has refused writes meets none, because that makes its figures look good.
pub(super) fn are_met(recording: &Recording, objectives: &[Objective<'_>], variant: usize) -> bool {
    let holds = |(expectation, _): &Objective<'_>| {
        verdict(
            recording.first_plan(),
            expectation,
            &recording.variants[variant],
        )
        .held
    };
    chance::refused_writes(&recording.variants[variant]) == 0.0 && objectives.iter().all(holds)
}

/// Finds the variants that meet the [`shared`] objectives, if others do not.
pub(super) fn met_by_some(recording: &Recording) -> Option<Finding> {
    let objectives = shared(&recording.experiment);
    let (met, missed): (Vec<_>, Vec<_>) = (0..recording.variants.len())
        .partition(|variant| are_met(recording, &objectives, *variant));
    // That a variant has refused writes is told by itself, and says nothing about the objectives.
    let has_refused = |variant: &usize| chance::refused_writes(&recording.variants[*variant]) > 0.0;
    if met.is_empty()
        || missed.iter().all(has_refused)
        || !ranking::unfairness(recording).is_empty()
    {
        return None;
    }
    let conclusion = Conclusion::Objective {
        met,
        missed,
        inconclusive: Vec::new(),
        best: None,
    };
    Some(Finding::concluding(
        recording,
        objectives.first()?.1,
        conclusion,
    ))
}
