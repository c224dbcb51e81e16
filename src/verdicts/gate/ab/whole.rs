//! Compares the whole runs of both sides of an A/B test in hit ratios, survivors and expected errors.

use super::judgement::{Finding, Tolerance, plain};
use super::metric::{AbMetric, Amount, Rules};
use super::wrong_nils::{self, WrongNils};
use crate::difference::Evidence;
use crate::difference::chance::{ERRORS_BETWEEN_RUNS, LEVEL};
use crate::difference::runs::{Measured, SEEDS_MIN};
use crate::gate::exact::{self, FigureGate};
use crate::gate::figures::{self, Figure};
use crate::gate::limits::{Stance, stance};
use crate::gate::warm_up;
use crate::verdict::Passage;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::recording::records::{PhaseRecord, Recording};

const SEEDS_MAX: usize = 8;

#[derive(Debug, Clone, Default)]
pub struct WholeRuns {
    /// The candidate's run with the workload's own seed. It may be incomplete.
    pub candidate: Option<Recording>,
    /// The baseline and the candidate with a repetition for each seed, once both have completed a run.
    pub both: Option<[Recording; 2]>,
    pub figures: Vec<FigureGate>,
    pub wrong_nils: Vec<WrongNils>,
    /// The phases whose speed is measured. Their hit ratios are judged even if they are warm-ups.
    pub timed_phases: Vec<usize>,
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
            |one: &FigureGate| one.gate.worse_by > one.allowed.beside(one.gate.baseline);
        self.seeds() < SEEDS_MAX
            && self.figures.iter().any(is_beyond)
            && self
                .figures
                .iter()
                .all(|one| Passage::of(one.difference) != Passage::Failed)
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
            .find(|one| (one.variant, one.figure.metric) == (variant, metric))?;
        let (before, now) = (one.gate.baseline, one.gate.candidate?);
        let relative = |difference: f64| difference / before.max(super::sample::HIT_RATIO_MIN);
        let (low, high) = one.interval.unwrap_or((now - before, now - before));
        Some(Finding {
            metric: AbMetric::HitRatio,
            values: Some([before, now]),
            change: relative(now - before),
            interval: one
                .interval
                .map(|_| [low, high].map(|end| relative(end).max(-1.0))),
            level: LEVEL,
            tolerance: Tolerance::new(one.allowed, before).at_least(relative(one.gate.tolerance)),
            verdict: plain(one.difference),
            smallest_shown: relative(one.gate.tolerance.max((high - low) / 2.0)),
        })
    }
}

fn compare(
    [baseline, candidate]: &[Recording; 2],
    rules: &Rules,
    timed_phases: &[usize],
) -> Vec<FigureGate> {
    let mut figures = figures::of(baseline.first_plan());
    figures.retain(|figure| {
        figure.measure_in(timed_phases).is_some()
            || !warm_up::skips_figure(candidate.first_plan(), figure, &rules.allowances)
    });
    let variants = 0..baseline.variants.len().min(candidate.variants.len());
    let all = variants.flat_map(|variant| figures.iter().map(move |figure| (variant, figure)));
    let compared = all.filter_map(|(variant, figure)| {
        let is_expected = figure.is_failure()
            && stance(candidate.experiment.plan(variant), figure.metric) == Stance::Expected;
        let allowed = tolerance(figure, rules, is_expected)?;
        let compare = |measured: &Measured<'_>| {
            let tolerance = allowed.beside(measured.values[0]);
            measured.compare_with(tolerance, evidence(measured, tolerance))
        };
        exact::gate(
            figure,
            [baseline, candidate],
            (variant, variant),
            (allowed, &rules.allowances),
            &compare,
        )
    });
    compared.collect()
}

/// Further seeds can be run, so only their agreement counts. The counting error stands in for those that the time limit leaves no room for.
fn evidence(measured: &Measured<'_>, tolerance: f64) -> Evidence {
    let interval = measured.by_seed();
    let error = measured.counting_error().filter(|_| interval.is_none());
    Evidence::Runs {
        variation: measured.variation().unwrap_or(0.0),
        interval,
        chance: error.map_or(f64::INFINITY, |error| {
            tolerance + ERRORS_BETWEEN_RUNS * error
        }),
    }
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
