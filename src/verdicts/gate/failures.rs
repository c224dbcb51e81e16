//! Finds error replies, errors of a database, failed checks, damaged values, and lost writes and deliveries. Each of them fails a gate, unless the user
//! limits or expects that kind. Otherwise a server that rejects requests would look fast.

use cachebench_model::plan::Experiment;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::AbResult;
use super::ab::{Figures, Samples};
use super::comparable::matching_variants;
use super::limits::{self, Stance, stance};
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{ApplicationAction, Plan};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{PhaseRecord, Recording, Repetition, VariantRecord};

/// If the baseline has failures too, the candidate's share of failures may be higher by this much, because failures can
/// occur by chance.
const CHANCE: f64 = 0.01;

/// A kind of failure that a gate counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    /// An error reply.
    Error,
    /// A value that differs from what was written to the key.
    DamagedValue,
}

/// A number of failures, and the number of requests, values or deliveries among which they occurred.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Failed {
    /// Number of failed requests, damaged values or lost deliveries.
    pub failed: u64,
    /// Number of all requests, verified values or expected deliveries.
    pub all: u64,
}

/// The comparison of one kind of failure in one phase between baseline and candidate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailureGate {
    /// The variant's label.
    pub variant: String,
    /// The phase's name.
    pub phase: String,
    /// The kind of failure that is compared, such as error replies.
    pub failure: Failure,
    /// How many of the baseline's requests, values or deliveries failed; absent if there is no baseline.
    pub baseline: Option<Failed>,
    /// How many of the candidate's requests, values or deliveries failed.
    pub candidate: Failed,
}

impl Failed {
    fn share(self) -> f64 {
        self.failed as f64 / self.all.max(1) as f64
    }

    fn plus(self, other: Self) -> Self {
        Self {
            failed: self.failed.saturating_add(other.failed),
            all: self.all.saturating_add(other.all),
        }
    }
}

impl FailureGate {
    /// Whether `other` counts the same kind of failure in the same variant and phase.
    pub(super) fn counts_like(&self, other: &Unexpected) -> bool {
        let measures: &[PhaseMeasure] = match self.failure {
            Failure::Error => &[PhaseMeasure::Errors],
            Failure::DamagedValue => &[PhaseMeasure::Corrupt, PhaseMeasure::Foreign],
        };
        let is_counted =
            |measure: &PhaseMeasure| other.name == format!("{}.{}", self.phase, measure.name());
        self.variant == other.variant && measures.iter().any(is_counted)
    }

    /// Whether the candidate is no worse than the baseline. If the baseline has failures, the candidate may have the same share of
    /// them, and a little more by chance. Otherwise the candidate must have none.
    #[must_use]
    pub fn held(&self) -> bool {
        match self.baseline.filter(|baseline| baseline.failed > 0) {
            None => self.candidate.failed == 0,
            Some(baseline) => self.candidate.share() <= baseline.share() + CHANCE,
        }
    }
}

/// A kind of failure in a variant, which the user has neither limited nor expected.
#[derive(Debug, Clone)]
pub struct Unexpected {
    pub variant: String,
    /// The name of `metric` in objectives, such as `mix.errors`.
    pub name: String,
    pub metric: AnyMetric,
    /// What has happened to the failed ones, such as `requests got an error reply`.
    pub what: &'static str,
    /// The kinds of error replies, the most frequent one first.
    pub kinds: Vec<String>,
    /// In all repetitions together.
    pub candidate: Failed,
    /// The largest number in one repetition.
    pub most: u64,
    pub baseline: Option<Failed>,
}

/// Returns the failures of `recording` that the user has neither limited nor expected.
pub fn unexpected(recording: &Recording, baseline: Option<&Recording>) -> Vec<Unexpected> {
    let mut found = counted(recording, baseline);
    found.retain(|one| one.candidate.failed > 0);
    found
}

/// How a kind of failure is counted in a phase.
struct Kind {
    measure: PhaseMeasure,
    what: &'static str,
    /// The failed ones, and all.
    count: fn(&PhaseRecord) -> Option<(u64, u64)>,
}

const OF_PHASES: [Kind; 6] = [
    Kind {
        measure: PhaseMeasure::Errors,
        what: "requests got an error reply",
        count: |phase| Some((phase.failed().saturating_sub(phase.unanswered()), phase.due)),
    },
    Kind {
        measure: PhaseMeasure::CacheErrors,
        what: "requests had a command to the cache that failed or timed out",
        count: |phase| {
            let failed = phase.application.as_ref()?.cache_errors;
            Some((failed.min(phase.due), phase.due))
        },
    },
    Kind {
        measure: PhaseMeasure::Corrupt,
        what: "values differ from what was written",
        count: |phase| phase.verified.map(|values| (values.corrupt, values.values)),
    },
    Kind {
        measure: PhaseMeasure::Foreign,
        what: "values were written under another key",
        count: |phase| phase.verified.map(|values| (values.foreign, values.values)),
    },
    Kind {
        measure: PhaseMeasure::FailedChecks,
        what: "replies failed their `check`",
        count: |phase| {
            let checked = phase.replies.iter().filter_map(|replies| replies.passed);
            let counts = checked.map(|passed| (passed.all.saturating_sub(passed.some), passed.all));
            counts.reduce(|sum, own| (sum.0.saturating_add(own.0), sum.1.saturating_add(own.1)))
        },
    },
    Kind {
        measure: PhaseMeasure::Lost,
        what: "deliveries of acknowledged messages were lost",
        count: |phase| phase.fan_out.as_ref().map(|all| (all.lost, all.expected)),
    },
];

/// Counts each kind of failure about which the user has said nothing, also if there is none.
fn counted(recording: &Recording, baseline: Option<&Recording>) -> Vec<Unexpected> {
    let pairs = baseline.map_or(Vec::new(), |one| matching_variants(one, recording));
    let mut found = Vec::new();
    for (index, variant) in recording.variants.iter().enumerate() {
        let partner = pairs.iter().find(|(_, other)| *other == index);
        let before = partner.and_then(|(first, _)| baseline?.variants.get(*first));
        let plan = recording.experiment.plan(index);
        let phases = plan.phases.iter().enumerate();
        let of_phases = phases.flat_map(|(place, phase)| {
            let kinds = OF_PHASES.iter();
            kinds
                .filter(move |kind| {
                    kind.measure != PhaseMeasure::CacheErrors || !stops_cache(plan, place)
                })
                .map(move |kind| of_phase(kind, (place, &phase.name), variant, before))
        });
        let all = of_phases.chain([lost_writes(variant, before)]);
        found.extend(all.filter(|one| stance(plan, one.metric) == Stance::Unexpected));
    }
    found
}

/// Whether the workload itself takes the cache away from its application, in the phase with the index `phase` or before.
fn stops_cache(plan: &Plan, phase: usize) -> bool {
    let mut own = plan.application.iter().flat_map(|one| &one.events);
    own.any(|event| {
        event.phase <= phase
            && matches!(
                event.action,
                ApplicationAction::KillCache | ApplicationAction::RestartCache
            )
    }) || plan.events.iter().any(|event| event.phase <= phase)
}

fn of_phase(
    kind: &Kind,
    (index, phase): (usize, &str),
    variant: &VariantRecord,
    baseline: Option<&VariantRecord>,
) -> Unexpected {
    let count = |one: &Repetition| Scope::phase(phase).phases([one]).find_map(kind.count);
    let mut errors: BTreeMap<&String, u64> = BTreeMap::new();
    let records = Scope::phase(phase).phases(&variant.repetitions);
    for (name, count) in records.flat_map(PhaseRecord::error_replies) {
        let sum = errors.entry(name).or_default();
        *sum = sum.saturating_add(*count);
    }
    let mut kinds: Vec<String> = errors.keys().map(|name| (*name).clone()).collect();
    kinds.retain(|_| kind.measure == PhaseMeasure::Errors);
    kinds.sort_by_key(|name| Reverse(errors.get(name).copied()));
    let (candidate, most) = total(variant, count);
    Unexpected {
        variant: variant.label.clone(),
        name: format!("{phase}.{}", kind.measure.name()),
        metric: AnyMetric::Phase(index, Part::Whole, kind.measure),
        what: kind.what,
        kinds,
        candidate,
        most,
        baseline: baseline.map(|variant| total(variant, count).0),
    }
}

fn lost_writes(variant: &VariantRecord, baseline: Option<&VariantRecord>) -> Unexpected {
    let count = |one: &Repetition| {
        let increments = one.phases.iter().filter_map(|phase| phase.applied);
        let keys = one.read_back.as_ref()?.keys;
        let checked = increments.fold(keys, |sum, one| sum.saturating_add(one.acknowledged));
        Some((one.lost_writes()?, checked))
    };
    let (candidate, most) = total(variant, count);
    Unexpected {
        variant: variant.label.clone(),
        name: RunMeasure::LostWrites.name(&[]),
        metric: AnyMetric::Run(RunMeasure::LostWrites),
        what: "acknowledged writes were lost or cannot be read",
        kinds: Vec::new(),
        candidate,
        most,
        baseline: baseline.map(|variant| total(variant, count).0),
    }
}

/// The sum of all repetitions, and the most failures in one.
fn total(
    variant: &VariantRecord,
    count: impl Fn(&Repetition) -> Option<(u64, u64)>,
) -> (Failed, u64) {
    let each = variant.repetitions.iter().filter_map(count);
    each.fold((Failed::default(), 0), |(sum, most), (failed, all)| {
        (sum.plus(Failed { failed, all }), most.max(failed))
    })
}

/// Returns the failures of the candidate that fail an A/B test. `experiment` is the candidate's, if it has expectations or objectives.
/// Where these allow failures without naming a rate, the candidate may have as many as the baseline.
pub fn unexpected_in_contest(
    contest: &AbResult,
    experiment: Option<&Experiment>,
) -> Vec<FailureGate> {
    let place = experiment.and_then(|experiment| {
        let plan = experiment.plan(experiment.index_of(&contest.variant)?);
        let phase = plan
            .phases
            .iter()
            .position(|one| one.name == contest.phase)?;
        Some((plan, phase))
    });
    let is_allowed = |gate: &FailureGate| {
        let (plan, phase) = place?;
        let is_named = |measure| {
            stance(plan, AnyMetric::Phase(phase, Part::Whole, measure)) != Stance::Unexpected
        };
        Some(match (gate.failure, limits::error_rate(plan, phase)) {
            (Failure::Error, Some(most)) => gate.candidate.share() <= most,
            (Failure::Error, None) => is_named(PhaseMeasure::Errors) && gate.held(),
            _ => {
                (is_named(PhaseMeasure::Corrupt) || is_named(PhaseMeasure::Foreign)) && gate.held()
            }
        })
    };
    let mut gates = of_contest(contest);
    gates.retain(|gate| gate.candidate.failed > 0 && is_allowed(gate) != Some(true));
    gates
}

/// Compares the failures of both servers in an A/B test.
#[must_use]
pub fn of_contest(contest: &AbResult) -> Vec<FailureGate> {
    let gate = |failure, of: fn(&Figures) -> Failed| {
        let total = |side: fn(&Samples) -> &Figures| {
            let sides = contest.samples.iter().map(side);
            sides.map(of).fold(Failed::default(), Failed::plus)
        };
        FailureGate {
            variant: contest.variant.clone(),
            phase: contest.phase.clone(),
            failure,
            baseline: Some(total(|pair| &pair.baseline.figures)),
            candidate: total(|pair| &pair.candidate.figures),
        }
    };
    vec![
        gate(Failure::Error, |one| Failed {
            failed: one.errors,
            all: one.requests,
        }),
        gate(Failure::DamagedValue, |one| Failed {
            failed: one.damaged_values,
            all: one.requests,
        }),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::demand;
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

    fn failed(baseline: &Recording, candidate: &Recording) -> Vec<String> {
        let found = unexpected(candidate, Some(baseline));
        found.into_iter().map(|failure| failure.name).collect()
    }

    #[test]
    fn errors_missing_in_the_baseline_fail_the_gate() {
        assert_eq!(failed(&recording(0, 0), &recording(1, 0)), ["mix.errors"]);
        assert_eq!(failed(&recording(0, 0), &recording(0, 1)), ["mix.corrupt"]);
        assert!(failed(&recording(1, 1), &recording(0, 0)).is_empty());
    }

    #[test]
    fn errors_fail_although_the_baseline_has_as_many() {
        assert_eq!(
            failed(&recording(5000, 0), &recording(5000, 0)),
            ["mix.errors"]
        );
    }

    #[test]
    fn lost_deliveries_fail_with_and_without_a_baseline() {
        let lost = |lost| {
            let mut recording = recording(0, 0);
            let phase = &mut recording.variants[0].repetitions[0].phases[1];
            phase.fan_out = Some(deliveries(6000, lost, &phase.latency));
            recording
        };
        assert_eq!(failed(&lost(0), &lost(1)), ["mix.lost"]);
        assert!(unexpected(&lost(0), None).is_empty());
        assert_eq!(unexpected(&lost(1), None).len(), 1);
    }

    #[test]
    fn a_limit_set_by_the_user_replaces_the_default() {
        let mut candidate = recording(100, 0);
        let objectives =
            objective("--objective", "error_rate < 5%", candidate.first_plan()).unwrap();
        demand(&mut candidate, &objectives);
        assert!(failed(&recording(0, 0), &candidate).is_empty());
    }
}
