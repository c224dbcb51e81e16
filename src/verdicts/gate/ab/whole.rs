//! Compares the whole runs of both sides of an A/B test in hit ratios, survivors and expected errors.

use super::judgement::Finding;
use super::metric::{AbMetric, Amount, Rules};
use super::wrong_nils::{self, WrongNils};
use crate::AbMetricExt as _;
use crate::RulesExt as _;
use crate::gate::ab_decision::Verdict;
use crate::gate::exact::{self, ExactGate, LEVEL, SEEDS_MIN};
use crate::gate::figures::{self, Figure};
use crate::gate::limits::{Stance, stance};
use crate::gate::warm_up;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{PhaseRecord, Recording, VariantRecord};
use cachebench_workload::AmountExt as _;

const SEEDS_MAX: usize = 8;
/// Standard errors beyond which chance does not explain a difference between two counts.
pub(super) const ERRORS: f64 = 4.0;

#[derive(Debug, Clone, Default)]
pub struct WholeRuns {
    /// The candidate's run with the workload's own seed. It may be incomplete.
    pub candidate: Option<Recording>,
    /// The baseline and the candidate with a repetition for each seed, once both have completed a run.
    pub both: Option<[Recording; 2]>,
    pub figures: Vec<WholeFigure>,
    pub wrong_nils: Vec<WrongNils>,
    /// The phases whose speed is measured. Their hit ratios are judged even if they are warm-ups.
    pub timed_phases: Vec<usize>,
}

#[derive(Debug, Clone)]
pub struct WholeFigure {
    variant: usize,
    metric: AnyMetric,
    pub gate: ExactGate,
    /// The tolerance without the scatter between seeds.
    pub allowed: Amount,
    /// The confidence interval of the candidate's value minus the baseline's.
    interval: Option<(f64, f64)>,
    /// Whether chance does not explain that the figure is worse.
    pub is_sure: bool,
}

impl WholeRuns {
    /// Adds a complete run of the baseline and one of the candidate, with the same seed.
    pub fn add(&mut self, runs: [Recording; 2], rules: &Rules) {
        let both = match self.both.take() {
            None => runs,
            Some(mut both) => {
                for (all, run) in both.iter_mut().zip(runs) {
                    for (all, variant) in all.variants.iter_mut().zip(run.variants) {
                        all.repetitions.extend(variant.repetitions);
                    }
                }
                both
            }
        };
        let both = self.both.insert(both);
        self.figures = compare(both, rules, &self.timed_phases);
        self.wrong_nils = wrong_nils::of_whole_runs(both, rules);
    }

    pub fn seeds(&self) -> usize {
        let first = self
            .both
            .as_ref()
            .and_then(|[baseline, _]| baseline.variants.first());
        first.map_or(0, |one| one.repetitions.len())
    }

    /// Whether further seeds can change a verdict.
    pub fn wants_more(&self) -> bool {
        if self.seeds() < SEEDS_MIN {
            // A better figure can be luck too.
            return self
                .figures
                .iter()
                .any(|one| one.gate.difference > one.allowed.beside(one.gate.baseline));
        }
        let is_beyond =
            |one: &WholeFigure| one.gate.worse_by > one.allowed.beside(one.gate.baseline);
        self.seeds() < SEEDS_MAX
            && self.figures.iter().any(is_beyond)
            && self.figures.iter().all(|one| one.gate.held || !one.is_sure)
    }

    /// The resident memory of the baseline and the candidate before the gate, if both are known.
    pub fn first_resident_bytes(&self) -> Option<[f64; 2]> {
        let [before, now] = self.both.as_ref()?.each_ref().map(|run| {
            let bytes = run
                .variants
                .first()?
                .repetitions
                .first()?
                .samples
                .first()?
                .rss_bytes;
            (bytes > 0).then_some(bytes as f64)
        });
        Some([before?, now?])
    }

    /// A phase in the first run of the baseline, or else of the candidate.
    pub fn record(&self, variant: usize, phase: usize) -> Option<&PhaseRecord> {
        let baseline = self.both.as_ref().map(|[baseline, _]| baseline);
        let run = baseline.or(self.candidate.as_ref())?;
        run.variants
            .get(variant)?
            .repetitions
            .first()?
            .phases
            .get(phase)
    }

    /// The hit ratio of a phase, for the table of the A/B test's metrics.
    pub fn hit_ratio(&self, variant: usize, phase: usize) -> Option<Finding> {
        let metric = AnyMetric::Phase(phase, Part::Whole, PhaseMeasure::HitRatio);
        let one = self
            .figures
            .iter()
            .find(|one| (one.variant, one.metric) == (variant, metric))?;
        let (before, now) = (one.gate.baseline, one.gate.candidate?);
        let relative = |difference: f64| difference / before.max(super::sample::HIT_RATIO_MIN);
        let (low, high) = one.interval.unwrap_or((now - before, now - before));
        let is_scatter = one.gate.tolerance > one.allowed.beside(before);
        Some(Finding {
            metric: AbMetric::HitRatio,
            values: Some([before, now]),
            change: relative(now - before),
            interval: one
                .interval
                .map(|_| [low, high].map(|end| relative(end).max(-1.0))),
            level: LEVEL,
            tolerance: if is_scatter {
                Amount::Relative(relative(one.gate.tolerance))
            } else {
                one.allowed
            },
            verdict: match (one.gate.held, one.is_sure) {
                (true, _) if low > one.gate.tolerance => Verdict::Better,
                (true, _) => Verdict::Same,
                (false, true) => Verdict::Worse,
                (false, false) => Verdict::CannotTell,
            },
            smallest_shown: relative(one.gate.tolerance.max((high - low) / 2.0)),
        })
    }
}

fn compare(
    [baseline, candidate]: &[Recording; 2],
    rules: &Rules,
    timed_phases: &[usize],
) -> Vec<WholeFigure> {
    let mut figures = figures::of(&baseline.plan);
    figures.retain(|figure| {
        figure.measure_in(timed_phases).is_some()
            || !warm_up::skips_figure(&candidate.plan, figure, &rules.allowances)
    });
    let variants = baseline
        .variants
        .iter()
        .zip(&candidate.variants)
        .enumerate();
    let all = variants.flat_map(|variant| figures.iter().map(move |figure| (variant, figure)));
    let compared = all.filter_map(|((variant, (before, now)), figure)| {
        let is_expected = figure.is_failure()
            && stance(&candidate.plan, variant, figure.metric) == Stance::Expected;
        let allowed = tolerance(figure, rules, is_expected)?;
        let gate = exact::gate(
            figure,
            [(&baseline.plan, before), (&candidate.plan, now)],
            (allowed, &rules.allowances),
            before,
        )?;
        let interval = exact::interval(Selector::of(&baseline.plan, figure.metric)?, before, now);
        let is_sure = match interval {
            _ if gate.candidate.is_none() => true,
            Some(ends) => exact::least_worse_by(figure.better(), ends) > 0.0,
            None => counting_error(figure, &gate, baseline, before)
                .is_some_and(|error| gate.worse_by > gate.tolerance + ERRORS * error),
        };
        Some(WholeFigure {
            variant,
            metric: figure.metric,
            gate,
            allowed,
            interval,
            is_sure,
        })
    });
    compared.collect()
}

/// `None` if the figure is not compared. Survivors are the hits of later reads, so they go with the hit ratio.
fn tolerance(figure: &Figure, rules: &Rules, is_expected_failure: bool) -> Option<Amount> {
    let of_hits = rules
        .judges(AbMetric::HitRatio)
        .then(|| rules.tolerance(AbMetric::HitRatio, 1.0));
    figure.tolerance(&rules.allowances).or(match figure.metric {
        AnyMetric::Phase(_, _, PhaseMeasure::HitRatio) => of_hits,
        AnyMetric::Run(RunMeasure::Survivors | RunMeasure::GroupSurvivors(_)) => {
            of_hits.map(|amount| Amount::Relative(amount.share_of(1.0)))
        }
        // A phase that ends after a time has more errors on a faster server, so their rate is compared.
        AnyMetric::Phase(_, _, PhaseMeasure::Errors | PhaseMeasure::Unanswered) => None,
        _ => is_expected_failure.then(|| AbMetric::HitRatio.default_tolerance()),
    })
}

/// The standard error of a difference if requests and keys were independent. It stands in for seeds that the time limit leaves no room for.
fn counting_error(
    figure: &Figure,
    gate: &ExactGate,
    run: &Recording,
    variant: &VariantRecord,
) -> Option<f64> {
    let mean = f64::midpoint(gate.baseline, gate.candidate?);
    let variance = match figure.metric {
        AnyMetric::Phase(phase, part, PhaseMeasure::HitRatio) => {
            let count = |measure| {
                Selector::of(&run.plan, AnyMetric::Phase(phase, part, measure))?.value(variant)
            };
            mean * (1.0 - mean) / (count(PhaseMeasure::Hits)? + count(PhaseMeasure::Misses)?)
        }
        _ if figure.unit() == Unit::Count => mean,
        _ => return None,
    };
    Some((2.0 * variance).sqrt())
}
