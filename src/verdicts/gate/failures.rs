//! Decides what the problems of a run mean for a gate. Each failure fails it, unless the user limits or expects that kind. Otherwise a
//! server that rejects requests would look fast.

use super::AbResult;
use super::ab::{Figures, Samples};
use super::limits::{self, Stance, stance};
use crate::problems::Problem;
use crate::problems::failures::{Failure, Failures};
use crate::verdict::Passage;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{PhaseRecord, Recording};
use cachebench_model::recording::starved::Excuse;

/// If the baseline has failures too, the candidate's share of failures may be higher by this much, because failures can
/// occur by chance.
const CHANCE: f64 = 0.01;

/// Returns `None` if `problem` does not keep a gate from passing.
pub(super) fn passage(run: &Recording, problem: &Problem<'_>) -> Option<Passage> {
    match problem {
        Problem::Failures(failures) => {
            let is_named = stance(run.experiment.plan(failures.variant), failures.metric)
                != Stance::Unexpected;
            // A client that sends a request again does what its library is meant to do.
            if is_named || failures.failure == Failure::Duplicates {
                return None;
            }
            Some(Passage::failed_unless(
                excuse(run, failures).is_some_and(|excuse| excuse.suffices),
            ))
        }
        _ => problem.check(run.first_plan()).map(|_| Passage::CannotTell),
    }
}

/// What a busy machine has to do with requests that got no reply.
pub fn excuse(run: &Recording, failures: &Failures) -> Option<Excuse> {
    let AnyMetric::Phase(phase, _, PhaseMeasure::Unanswered) = failures.metric else {
        return None;
    };
    let variant = run.variants.get(failures.variant)?;
    let name = &run.first_plan().phases.get(phase)?.name;
    let all = Scope::phase(name)
        .phases(&variant.repetitions)
        .map(PhaseRecord::unanswered)
        .sum();
    run.excuse_for_unanswered(variant, name, all)
}

/// The failures of one kind that both servers of an A/B test had while their speed was measured.
#[derive(Debug, Clone)]
pub struct WhileTimed<'a> {
    pub test: &'a AbResult,
    /// `Errors` or `Corrupt`.
    pub measure: PhaseMeasure,
    /// Those of the baseline, and those of the candidate.
    pub counts: [u64; 2],
}

impl WhileTimed<'_> {
    fn shares(&self) -> [f64; 2] {
        let requests = totals(self.test, |figures| figures.requests);
        [0, 1].map(|side| self.counts[side] as f64 / requests[side].max(1) as f64)
    }

    /// Whether the baseline has failures too, and the candidate hardly more.
    pub fn is_like_baseline(&self) -> bool {
        let [before, now] = self.shares();
        before > 0.0 && now <= before + CHANCE
    }
}

fn totals(test: &AbResult, count: fn(&Figures) -> u64) -> [u64; 2] {
    let add = |[before, now]: [u64; 2], pair: &Samples| {
        [
            before + count(&pair.baseline.figures),
            now + count(&pair.candidate.figures),
        ]
    };
    test.samples.iter().fold([0; 2], add)
}

/// Returns the failures of the candidate that fail an A/B test. `experiment` is the candidate's, if it has expectations or objectives.
/// Where these allow failures without naming a rate, the candidate may have as many as the baseline.
pub fn while_timed<'a>(test: &'a AbResult, experiment: Option<&Experiment>) -> Vec<WhileTimed<'a>> {
    let is_allowed = |found: &WhileTimed<'_>| {
        let plan = experiment?.plan(experiment?.index_of(&test.variant)?);
        let phase = plan
            .phases
            .iter()
            .position(|phase| phase.name == test.phase)?;
        let is_named = |measure| {
            stance(plan, AnyMetric::Phase(phase, Part::Whole, measure)) != Stance::Unexpected
        };
        Some(match (found.measure, limits::error_rate(plan, phase)) {
            (PhaseMeasure::Errors, Some(most)) => found.shares()[1] <= most,
            (PhaseMeasure::Errors, None) => {
                is_named(PhaseMeasure::Errors) && found.is_like_baseline()
            }
            _ => {
                (is_named(PhaseMeasure::Corrupt) || is_named(PhaseMeasure::Foreign))
                    && found.is_like_baseline()
            }
        })
    };
    let all = [
        (PhaseMeasure::Errors, totals(test, |figures| figures.errors)),
        (
            PhaseMeasure::Corrupt,
            totals(test, |figures| figures.damaged_values),
        ),
    ];
    let all = all.into_iter().map(|(measure, counts)| WhileTimed {
        test,
        measure,
        counts,
    });
    all.filter(|found| found.counts[1] > 0 && is_allowed(found) != Some(true))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::demand;
    use crate::problems::diagnose;
    use cachebench_model::recording::fixture::{deliveries, zipf_read};
    use cachebench_model::recording::records::Verified;
    use cachebench_workload::objectives::objective;

    fn recording(errors: u64, corrupt: u64) -> Recording {
        let mut recording = zipf_read();
        let phases = "keys: { count: 9 }\nphases: [save: {}, mix: { operations: get, count: 9 }]\n";
        for own in recording.experiment.plans_mut() {
            own.phases = cachebench_workload::parse(phases)
                .unwrap()
                .first()
                .phases
                .clone();
        }
        let mix = &mut recording.variants[0].repetitions[0].phases[1];
        (mix.due, mix.errors) = (10_000, [("OOM".to_owned(), errors)].into());
        mix.verified = Some(Verified {
            values: 10_000,
            corrupt,
            foreign: 0,
        });
        recording
    }

    fn failed(run: &Recording) -> Vec<String> {
        let mut problems = diagnose(run);
        problems.retain(|problem| passage(run, problem) == Some(Passage::Failed));
        problems
            .iter()
            .filter_map(|problem| problem.check(run.first_plan()))
            .collect()
    }

    #[test]
    fn each_kind_of_failure_fails_the_gate() {
        assert_eq!(failed(&recording(1, 0)), ["mix.errors"]);
        assert_eq!(failed(&recording(0, 1)), ["mix.corrupt"]);
        assert!(failed(&recording(0, 0)).is_empty());
        let mut run = recording(0, 0);
        let phase = &mut run.variants[0].repetitions[0].phases[1];
        phase.fan_out = Some(deliveries(6000, 1, &phase.latency));
        assert_eq!(failed(&run), ["mix.lost"]);
    }

    /// Twenty requests had no reply at the end of the phase, and three timed out.
    fn frozen(errors: u64, limit: &str) -> Recording {
        let mut run = recording(errors, 0);
        let mix = &mut run.variants[0].repetitions[0].phases[1];
        mix.in_flight = 20;
        mix.errors.insert("timeout".to_owned(), 3);
        let objectives = objective("--objective", limit, run.first_plan()).unwrap();
        demand(&mut run, &objectives);
        run
    }

    #[test]
    fn a_limit_set_by_the_user_replaces_the_default() {
        assert_eq!(failed(&frozen(0, "mix.hits > 0")), ["mix.unanswered"]);
        assert!(failed(&frozen(0, "mix.unanswered <= 23")).is_empty());
        assert_eq!(failed(&frozen(4, "mix.unanswered <= 23")), ["mix.errors"]);
        assert!(failed(&frozen(4, "error_rate < 5%")).is_empty());
    }

    #[test]
    fn unanswered_requests_are_errors_with_their_own_metric() {
        let value = |text| frozen(4, text).expectations.last().unwrap().left;
        assert_eq!(value("mix.unanswered == 0"), Some(23.0));
        assert_eq!(value("mix.errors == 0"), Some(27.0));
    }
}
