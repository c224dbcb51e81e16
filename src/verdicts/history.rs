//! Finds the runs at which a metric has changed in a series of them.

use crate::difference::runs::{Compared, Measured, Metric, Side};
use crate::difference::{self, Difference, Evidence, Probabilities};
use cachebench_model::stats::change_points::{ChangePoint, SIGNIFICANT, change_points};

/// A run at which a metric has changed, or may have.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Step {
    pub change: ChangePoint,
    pub difference: Difference,
}

#[derive(Debug, Default)]
pub struct Steps {
    pub changes: Vec<Step>,
    /// How the newest run clearly differs from the one before, if values vary and no later run has confirmed that yet.
    pub unconfirmed: Option<Difference>,
    /// Whether the values repeat exactly, so that two runs are enough to show a change.
    pub are_exact: bool,
}

/// For each of the `runs`, the index of the first one in which `metric` was measured in the same way.
pub fn methods(metric: Metric<'_>, runs: &[Side<'_>]) -> Vec<usize> {
    let first = |own: &Side<'_>| {
        let mut others = runs.iter();
        others.position(|other| !metric.is_speed || own.run.has_path_like(other.run))
    };
    runs.iter().map(|own| first(own).unwrap_or(0)).collect()
}

/// The `runs` are in the order of time, and have these `values`.
pub fn steps(metric: Metric<'_>, runs: &[Side<'_>], values: &[f64]) -> Steps {
    let measured = |from: usize, to: usize| Measured::of(metric, [runs[from], runs[to]]);
    let step = |from: usize, to: usize| {
        let Compared {
            values: [before, after],
            difference,
            ..
        } = measured(from, to)?.compare(None);
        Some(Step {
            difference,
            change: ChangePoint {
                index: to,
                before,
                after,
                p_value: 0.0,
            },
        })
    };
    let mut steps = Steps {
        are_exact: runs.len() > 1
            && (1..runs.len()).all(|to| measured(to - 1, to).is_some_and(|one| one.is_exact())),
        ..Steps::default()
    };
    if !steps.are_exact {
        steps.changes = of_series(metric, values, &methods(metric, runs));
        let newest = runs
            .len()
            .checked_sub(2)
            .and_then(|from| step(from, from + 1));
        steps.unconfirmed = newest
            .map(|step| step.difference)
            .filter(|one| one.is_clear());
        return steps;
    }
    // Each run is compared with the first one since the last change, so that many small steps add up. A change that other seeds
    // may explain is listed too, because a gate can fail on it.
    let is_listed = |step: &Step| {
        step.difference.is_clear() || matches!(step.difference, Difference::Unclear(_))
    };
    for index in 1..runs.len() {
        let start = steps.changes.last().map_or(0, |step| step.change.index);
        steps.changes.extend(step(start, index).filter(is_listed));
    }
    steps
}

/// Finds the changes among the `values` of each method.
fn of_series(metric: Metric<'_>, values: &[f64], methods: &[usize]) -> Vec<Step> {
    let mut steps = Vec::new();
    for method in std::collections::BTreeSet::from_iter(methods) {
        let own: Vec<_> = (0..values.len())
            .filter(|index| methods[*index] == *method)
            .collect();
        for change in change_points(&own.iter().map(|index| values[*index]).collect::<Vec<_>>()) {
            let is_loss = metric.better.worse_by(change.before, change.after) > 0.0;
            let evidence = Evidence::Test(Probabilities {
                of_loss: if is_loss { change.p_value } else { 1.0 },
                of_gain: if is_loss { 1.0 } else { change.p_value },
                certain: SIGNIFICANT,
                possible: SIGNIFICANT,
            });
            steps.push(Step {
                difference: difference::of(
                    metric.better,
                    [change.before, change.after],
                    0.0,
                    evidence,
                ),
                change: ChangePoint {
                    index: own[change.index],
                    ..change
                },
            });
        }
    }
    steps.sort_by_key(|step| step.change.index);
    steps
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::metric::PhaseMeasure;
    use cachebench_model::recording::fixture::zipf_read;
    use cachebench_model::recording::metric::Scope;
    use cachebench_model::recording::records::Recording;

    /// The steps in exact runs with these hits among 10,000 reads, each with the index of its run.
    fn steps_of(hits: &[u64]) -> Vec<(usize, Difference)> {
        let run = |hits: &u64| {
            let mut run = zipf_read();
            run.variants[0].repetitions.truncate(1);
            let phase = &mut run.variants[0].repetitions[0].phases[1];
            (phase.hits, phase.misses) = (*hits, 10_000 - hits);
            run
        };
        let runs: Vec<Recording> = hits.iter().map(run).collect();
        let sides: Vec<_> = runs
            .iter()
            .map(|run| Side {
                run,
                variant: &run.variants[0],
            })
            .collect();
        let values: Vec<f64> = hits.iter().map(|hits| *hits as f64 / 1e4).collect();
        let metric = Metric::of(
            runs[0].first_plan(),
            Scope::phase("mix").metric(PhaseMeasure::HitRatio),
        );
        let found = steps(metric, &sides, &values).changes;
        found
            .iter()
            .map(|step| (step.change.index, step.difference))
            .collect()
    }

    #[test]
    fn one_exact_run_is_enough_for_a_change() {
        assert_eq!(steps_of(&[7250, 7250, 5710]), [(2, Difference::Worse)]);
    }

    #[test]
    fn small_steps_count_once_they_add_up() {
        assert_eq!(steps_of(&[7250, 7250, 7249, 7249]), []);
        let unclear = Difference::Unclear(difference::Doubt::Chance);
        assert_eq!(steps_of(&[7250, 7248, 7246, 7246]), [(2, unclear)]);
    }

    #[test]
    fn runs_that_were_measured_alike_are_compared_across_others() {
        let values: Vec<_> = (0..40)
            .map(
                |run| if run % 2 == 1 && run > 20 { 2.0 } else { 1.0 } + f64::from(run % 7) / 100.0,
            )
            .collect();
        let metric = Metric::of(
            zipf_read().first_plan(),
            Scope::ALL.metric(PhaseMeasure::Throughput),
        );
        let found = of_series(metric, &values, &[0, 1].repeat(20));
        let found: Vec<_> = found
            .iter()
            .map(|step| (step.change.index, step.difference))
            .collect();
        assert_eq!(found, [(21, Difference::Better)]);
    }
}
