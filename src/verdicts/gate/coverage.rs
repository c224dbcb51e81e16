//! Decides which metrics of a stored baseline a gate compares, and gives the reason for each of the others.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use super::comparable::{self, matching_variants};
use super::exact::{FigureGate, is_simulated, repeat_exactly};
use super::figures::{self, Figure};
use super::limits::{Stance, stance};
use super::{changes, warm_up};
use crate::difference::Omission;
use crate::difference::runs::{self, Side};
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure, Topic};
use cachebench_model::plan::{Better, Unit};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_workload::tolerance::{Allowance, Amount};

/// The metrics of the baseline that were not compared for one reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct NotCompared {
    /// Why they were not compared, in at least one variant.
    pub reason: Omission,
    /// Their names, as in `exact`.
    pub figures: Vec<String>,
    /// Those of them that a gate always shows, or that answer the workload.
    #[serde(skip)]
    pub main: Vec<String>,
}

/// What decides whether the figures of two recordings are compared.
pub(super) struct Coverage<'a> {
    baseline: &'a Recording,
    candidate: &'a Recording,
    allowances: &'a [Allowance],
    pub(super) figures: Vec<Figure>,
    tolerated: Vec<Figure>,
    is_exact: bool,
    is_changed: bool,
    /// The phases that have replayed another trace.
    retraced: Vec<usize>,
}

impl<'a> Coverage<'a> {
    pub(super) fn of(
        baseline: &'a Recording,
        candidate: &'a Recording,
        allowances: &'a [Allowance],
    ) -> Self {
        let mut coverage = Self {
            baseline,
            candidate,
            allowances,
            figures: [figures::of, figures::of_speed]
                .map(|list| list(baseline.first_plan()))
                .concat(),
            tolerated: Vec::new(),
            is_exact: repeat_exactly(baseline, candidate),
            is_changed: !changes::described(baseline, candidate).is_empty(),
            retraced: changes::phases_with_other_trace(baseline, candidate),
        };
        let is_tolerated = |figure: &&Figure| {
            figure.tolerance(allowances).is_some() && coverage.obstacle(figure).is_none()
        };
        coverage.tolerated = coverage
            .figures
            .iter()
            .filter(is_tolerated)
            .cloned()
            .collect();
        coverage
    }

    /// How much worse `figure` may be in two matching variants with these indices, or why it is not compared.
    pub(super) fn allowed(
        &self,
        figure: &Figure,
        (first, variant): (usize, usize),
    ) -> Result<Amount, Omission> {
        let tolerance = figure.tolerance(self.allowances);
        if figure.is_speed && tolerance.is_none() {
            return Err(Omission::Speed);
        }
        if let Some(obstacle) = self
            .obstacle(figure)
            .or_else(|| self.untimed(figure, [first, variant]))
        {
            return Err(obstacle);
        }
        if let Some(tolerance) = tolerance {
            return Ok(tolerance);
        }
        let is_sampled =
            Selector::of(self.baseline.first_plan(), figure.metric).is_some_and(runs::is_sampled);
        let is_limited = figure.is_failure()
            && stance(self.candidate.experiment.plan(variant), figure.metric) == Stance::Limited;
        if self.is_secondary(figure) && !self.is_answer(figure) {
            Err(Omission::OnRequest)
        } else if self.follows_change(figure) {
            Err(Omission::FollowsChange)
        } else if is_limited
            || self
                .tolerated
                .iter()
                .any(|other| figure.is_covered_by(other))
        {
            Err(Omission::JudgedOtherwise)
        } else if (!self.is_exact || is_sampled) && !self.is_always_compared(figure) {
            Err(Omission::Varies)
        } else if self.is_optional(figure)
            && self
                .candidate
                .variants
                .get(variant)
                .is_some_and(|now| value(self.candidate, now, figure).is_none())
        {
            Err(Omission::NotMeasured)
        } else {
            Ok(Amount::Absolute(0.0))
        }
    }

    /// Whether `figure` is compared even if it varies between runs.
    fn is_always_compared(&self, figure: &Figure) -> bool {
        use RunMeasure::{BytesPerKey, FinalMemory, GroupSurvivors, Survivors};
        let is_of_cache = match figure.metric {
            AnyMetric::Phase(_, _, PhaseMeasure::HitRatio)
            | AnyMetric::Run(Survivors | GroupSurvivors(_) | BytesPerKey) => true,
            // A faster machine writes more keys in the same time.
            AnyMetric::Run(FinalMemory) => {
                let mut loads = self.candidate.first_plan().loads();
                loads.all(|load| load.until.elapsed().is_none() || load.is_open_loop())
            }
            _ => false,
        };
        is_of_cache || figure.is_requests() || self.is_answer(figure)
    }

    /// Why not even a tolerance has `figure` compared.
    fn obstacle(&self, figure: &Figure) -> Option<Omission> {
        // A simulated cache does not count the memory of the server itself, and may not count memory at all.
        if figure.unit() == Unit::Bytes
            && is_simulated(self.baseline) != is_simulated(self.candidate)
        {
            return Some(Omission::OtherMemory);
        }
        let is_skipped =
            warm_up::skips_figure(self.candidate.first_plan(), figure, self.allowances);
        (is_skipped && !self.is_answer(figure)).then_some(Omission::WarmUp)
    }

    /// Why `figure` is a speed that the variants with these indices cannot be compared in.
    fn untimed(&self, figure: &Figure, [first, other]: [usize; 2]) -> Option<Omission> {
        let metric =
            Selector::of(self.baseline.first_plan(), figure.metric).filter(|_| figure.is_speed)?;
        if !comparable::obstacles(self.baseline, self.candidate, true).is_empty() {
            return Some(Omission::OtherMachine);
        }
        let before = Side::of(self.baseline, first)?;
        runs::untimed(metric, [before, Side::of(self.candidate, other)?])
    }

    fn is_answer(&self, figure: &Figure) -> bool {
        let mut answers = [self.baseline, self.candidate]
            .into_iter()
            .flat_map(|run| run.first_plan().answer_metrics());
        answers.any(|metric| metric == figure.metric)
    }

    /// Whether `figure` can get worse in a cache that is no worse. A single moment scatters widely, the share of one fate rises when that
    /// of a worse one falls, and a policy need not agree with exact LRU unless the workload asks about that.
    fn is_secondary(&self, figure: &Figure) -> bool {
        match figure.metric {
            AnyMetric::Phase(_, _, measure) => {
                measure.is_momentary() || measure == PhaseMeasure::ByteMissRatio
            }
            AnyMetric::Run(RunMeasure::Fidelity) => !self.baseline.first_plan().asks_for_survival(),
            AnyMetric::Run(measure) => measure.definition().topic == Topic::Fate,
        }
    }

    /// Whether a run can rightly lack `figure`, as the eviction age of a cache that no longer evicts, or survivors that nobody asked for.
    fn is_optional(&self, figure: &Figure) -> bool {
        match figure.metric.definition().topic {
            Topic::Fate => true,
            Topic::Survival => !self.baseline.first_plan().asks_for_survival(),
            _ => false,
        }
    }

    fn follows_change(&self, figure: &Figure) -> bool {
        match figure.measure_in(&self.retraced) {
            // A trace that repeats its reads has more hits, and a shorter one has fewer.
            Some(PhaseMeasure::Hits) => true,
            None if figure.is_requests() => true,
            _ if figure.metric == AnyMetric::Run(RunMeasure::EvictedKeys) => {
                warm_up::has_other_length(self.baseline.first_plan(), self.candidate.first_plan())
            }
            _ => self.is_changed && !figure.is_requests() && figure.better() == Better::Neither,
        }
    }
}

fn value(recording: &Recording, variant: &VariantRecord, figure: &Figure) -> Option<f64> {
    Selector::of(recording.first_plan(), figure.metric)?.value(variant)
}

/// Why the speed for which the user has given a `tolerance` was not compared, if it is one.
pub(super) fn untimed(
    [baseline, candidate]: [&Recording; 2],
    tolerance: &Allowance,
) -> Option<Omission> {
    let coverage = Coverage::of(baseline, candidate, &[]);
    let mut own = coverage
        .figures
        .iter()
        .filter(|figure| figure.answers_to(tolerance));
    let (first, other) = *matching_variants(baseline, candidate).first()?;
    own.find_map(|figure| coverage.untimed(figure, [first, other]))
}

/// Lists each metric that the baseline has and that none of the `gates` compares. The reasons that hide most come first.
pub fn not_compared(
    baseline: &Recording,
    candidate: &Recording,
    allowances: &[Allowance],
    gates: &[FigureGate],
) -> Vec<NotCompared> {
    let coverage = Coverage::of(baseline, candidate, allowances);
    let mut by_reason = BTreeMap::new();
    for (first, other) in matching_variants(baseline, candidate) {
        let before = &baseline.variants[first];
        // A figure that should be compared has no gate if it is an optimum for another size, or a goal that the baseline never reached.
        let reasons = coverage.figures.iter().map(|figure| {
            let without_gate = match value(baseline, before, figure) {
                Some(f64::INFINITY) => Omission::NeverReached,
                _ => Omission::FollowsChange,
            };
            (
                figure,
                coverage
                    .allowed(figure, (first, other))
                    .err()
                    .unwrap_or(without_gate),
            )
        });
        for (figure, reason) in reasons {
            let is_compared = gates
                .iter()
                .any(|gate| gate.variant == other && gate.figure.metric == figure.metric);
            if is_compared || value(baseline, before, figure).is_none() {
                continue;
            }
            let group = by_reason.entry(reason).or_insert_with(|| NotCompared {
                reason,
                figures: Vec::new(),
                main: Vec::new(),
            });
            if !group.figures.contains(&figure.name) {
                group.figures.push(figure.name.clone());
                if figure.is_main()
                    || coverage.is_answer(figure)
                    || figure.is_speed && reason != Omission::Speed
                {
                    group.main.push(figure.name.clone());
                }
            }
        }
    }
    by_reason.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::exact::compare;
    use cachebench_model::plan::following::SurvivalSource;
    use cachebench_model::plan::{ClockKind, Target};
    use cachebench_model::recording::fixture;

    /// A flood whose workload has no `survival`.
    fn flood() -> Recording {
        let mut recording = fixture::lru_flood();
        recording.variants.truncate(1);
        recording.variants[0].repetitions.truncate(1);
        for own in recording.experiment.plans_mut() {
            own.following.source = SurvivalSource::Implied;
        }
        for own in recording.experiment.plans_mut() {
            own.answer.clear();
        }
        for own in recording.experiment.plans_mut() {
            own.phases = cachebench_workload::parse("keys: 9\nphases: [save, read, flood]")
                .unwrap()
                .first()
                .phases
                .clone();
        }
        recording
    }

    fn reason(baseline: &Recording, candidate: &Recording, name: &str) -> Option<Omission> {
        let gates = compare(baseline, candidate, &[]);
        let groups = not_compared(baseline, candidate, &[], &gates);
        let mut own = groups
            .iter()
            .filter(|group| group.figures.iter().any(|figure| figure == name));
        let reason = own.next().map(|group| group.reason);
        assert_eq!(
            reason.is_none(),
            gates.iter().any(|gate| gate.figure.name == name),
            "{name}"
        );
        reason
    }

    #[test]
    fn the_survivors_of_a_flood_are_compared_although_nobody_asked_for_them() {
        let (baseline, mut candidate) = (flood(), flood());
        let survival = candidate.variants[0].repetitions[0]
            .survival
            .as_mut()
            .unwrap();
        survival.groups[0].present -= 1;
        survival.present -= 1;
        let gates = compare(&baseline, &candidate, &[]);
        assert!(
            gates
                .iter()
                .any(|gate| gate.figure.name == "survival.read" && !gate.gate.held)
        );
        candidate.variants[0].repetitions[0].survival = None;
        assert_eq!(
            reason(&baseline, &candidate, "survival.read"),
            Some(Omission::NotMeasured)
        );
    }

    #[test]
    fn a_secondary_metric_is_compared_if_it_is_the_answer() {
        let mut run = flood();
        assert_eq!(
            reason(&run, &run, "survival.fidelity"),
            Some(Omission::OnRequest)
        );
        for own in run.experiment.plans_mut() {
            own.answer.push((
                "survival.fidelity".to_owned(),
                AnyMetric::Run(RunMeasure::Fidelity),
            ));
        }
        assert_eq!(reason(&run, &run, "survival.fidelity"), None);
    }

    #[test]
    fn what_does_not_repeat_is_listed_with_its_reason() {
        let mut run = flood();
        assert_eq!(
            reason(&run, &run, "server.used_memory"),
            Some(Omission::Varies)
        );
        assert_eq!(
            reason(&run, &run, "save.latency.p99"),
            Some(Omission::Speed)
        );
        assert_eq!(reason(&run, &run, "survivors"), None);
        for own in run.experiment.plans_mut() {
            own.target = Target::Embedded {
                clock: ClockKind::Real,
            };
        }
        assert_eq!(reason(&run, &run, "survivors"), None);
        assert_eq!(
            reason(&run, &run, "server.evicted_keys"),
            Some(Omission::Varies)
        );
    }
}
