//! Compares a metric of two runs that were made one after the other, for `gate`, `compare` and `trend`.

use super::chance::{self, ERRORS_BETWEEN_RUNS, ERRORS_WITH_SAME_REQUESTS, LEVEL};
use super::{Difference, Doubt, Evidence, Margin, Omission, calibration, trades};
use crate::gate::exact::repeat_exactly;
use crate::gate::figures;
use cachebench_model::plan::metric::{FigureKind, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Better, Phase, Plan, Unit};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::{Recording, Repetition, SeedVariation, VariantRecord};
use cachebench_model::recording::starved::suffers;
use cachebench_model::stats::Summary;
use cachebench_workload::tolerance::Amount;

/// Two seeds give the same difference too often by chance.
pub(crate) const SEEDS_MIN: usize = 3;
/// Two single runs may differ by this many standard deviations of one run. That is three standard deviations of their difference.
const DEVIATIONS: f64 = 4.2;
/// The machine decides how the requests of parallel phases without a rate mix, and five runs often underestimate how much that varies.
const DEVIATIONS_OF_RACES: f64 = 10.0;
/// If a share varies only as independent requests do, five runs show a standard deviation of up to so many counting errors of the
/// difference in 999 of 1,000 cases.
const DEVIATION_BY_COUNTING_MAX: f64 = 1.52;
/// The buffers of a few connections, which may or may not be open when the memory is sampled.
const BUFFER_BYTES: f64 = 65_536.0;
/// Equal servers that are measured one after the other differ by about 15% in speed, however often each run repeats. This is twice as
/// much.
pub const SPEED_DRIFT: f64 = 0.3;
/// A shorter phase measures mostly the start of its connections and the scheduler.
const TIMED_MIN_S: f64 = 0.1;
/// The relative change that reports round to 0%.
const INVISIBLE: f64 = 0.0005;
/// Repetitions that leave room for a larger relative change do not show that two runs agree.
const NEGLIGIBLE: f64 = 0.1;

/// A variant of a run.
#[derive(Debug, Clone, Copy)]
pub struct Side<'a> {
    pub run: &'a Recording,
    pub variant: &'a VariantRecord,
}

impl<'a> Side<'a> {
    pub fn of(run: &'a Recording, variant: usize) -> Option<Self> {
        let variant = run.variants.get(variant)?;
        Some(Self { run, variant })
    }
}

/// What is compared.
#[derive(Debug, Clone, Copy)]
pub struct Metric<'a> {
    pub selector: Selector<'a>,
    pub better: Better,
    pub is_speed: bool,
    /// Whether a gain in another metric makes up for a loss in this one.
    pub may_be_traded: bool,
}

impl<'a> Metric<'a> {
    pub fn of(plan: &Plan, selector: Selector<'a>) -> Self {
        let definition = selector.definition();
        let is_answer = plan
            .answer_metrics()
            .any(|metric| Selector::of(plan, metric) == Some(selector));
        // The requests of a trace are work that the application asks for, so fewer are better.
        let is_demand = matches!(selector, Selector::Requests(scope, PhaseMeasure::Operations) if scope.is_whole_phase())
            && plan.phases.iter().any(|phase| {
                Some(phase.name.as_str()) == selector.phase() && figures::has_fixed_requests(phase)
            });
        Self {
            selector,
            better: if is_demand {
                Better::Lower
            } else {
                definition.better
            },
            is_speed: definition.kind == FigureKind::Speed && !is_demand,
            may_be_traded: !(is_answer && trades::is_of_group(selector)),
        }
    }
}

/// The result of comparing a metric.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Compared {
    /// The values of the baseline and of the candidate. A time that never ended is infinite.
    pub values: [f64; 2],
    pub difference: Difference,
    /// By how much the candidate is worse, without what it has traded.
    pub worse_by: f64,
    /// The change that was accepted as the usual variation.
    pub variation: f64,
}

/// A metric that a baseline and a candidate have both measured.
pub struct Measured<'a> {
    metric: Metric<'a>,
    sides: [Side<'a>; 2],
    pub(crate) values: [f64; 2],
    has_same_seed: bool,
}

impl<'a> Measured<'a> {
    /// Returns `None` if one of the `sides` has no value.
    pub fn of(metric: Metric<'a>, sides: [Side<'a>; 2]) -> Option<Self> {
        let has_same_seed =
            sides[0].run.first_plan().seed == sides[1].run.first_plan().seed && !metric.is_speed;
        // Only repetitions with the same number have the same seed.
        let [before, now] = sides.map(|side| side.variant.repetitions.len());
        let used = if has_same_seed {
            before.min(now)
        } else {
            usize::MAX
        };
        let value = |side: Side<'_>| {
            let repetitions = side.variant.repetitions.iter().take(used);
            metric
                .selector
                .over(repetitions)
                .filter(|one| !one.is_nan())
        };
        Some(Self {
            metric,
            sides,
            values: [value(sides[0])?, value(sides[1])?],
            has_same_seed,
        })
    }

    /// Whether the same two workloads would give these values again.
    pub fn is_exact(&self) -> bool {
        self.has_same_seed
            && !is_sampled(self.metric.selector)
            && repeat_exactly(self.sides[0].run, self.sides[1].run)
    }

    /// Decides how the two values differ. With a `tolerance`, the user has said how much is too much, so a loss is doubted only if
    /// repetitions or the machine give a reason. Without one, chance is also estimated.
    pub fn compare(&self, tolerance: Option<Amount>) -> Compared {
        let Metric { selector, .. } = self.metric;
        let evidence = self.evidence(tolerance.is_some());
        let accepted = tolerance.map_or(0.0, |amount| amount.beside(self.values[0]));
        let mut compared = self.compare_with(accepted, evidence);
        let agrees = matches!(
            compared.difference,
            Difference::Same | Difference::Within(_)
        );
        if tolerance.is_none()
            && !agrees
            && !self.is_exact()
            && let Some(margin) = calibration::margin(selector, self.sides)
        {
            compared = self.compare_with(margin, evidence);
        }
        if let Some(omission) = self
            .metric
            .is_speed
            .then(|| untimed(selector, self.sides))
            .flatten()
        {
            compared.difference = Difference::NotCompared(omission);
        } else if let Some(doubt) = self.doubt(compared.difference, tolerance.is_some()) {
            compared.difference = Difference::Unclear(doubt);
        }
        compared
    }

    /// Compares a metric that varies between runs and has no tolerance. A change within the usual noise passes. A larger one fails if it
    /// exceeds the measured variation. If that was not measured, it fails beyond `chance::wide_margin`, and is inconclusive below.
    pub fn compare_varying(&self) -> Compared {
        let selector = self.metric.selector;
        let variants = self.sides.map(|side| side.variant);
        let wide = chance::wide_margin(selector, variants, self.values, ERRORS_BETWEEN_RUNS);
        let error = self.counting_error();
        let usual = error.map_or(wide, |error| ERRORS_WITH_SAME_REQUESTS * error);
        let margins = [calibration::margin(selector, self.sides), self.buffers()];
        let usual = margins.into_iter().flatten().fold(usual, f64::max);
        let interval = self.interval();
        let has_race = has_race(self.sides[1].run.first_plan());
        let (measured, chance) = match (self.measured_variation(), interval) {
            (Some(deviation), None) if has_race => (
                DEVIATIONS * deviation,
                wide.max(DEVIATIONS_OF_RACES * deviation),
            ),
            // Five runs can overestimate the variation by far, which must not excuse a loss that counting cannot explain.
            (Some(deviation), None)
                if selector.definition().unit == Unit::Share
                    && error
                        .is_some_and(|error| deviation <= DEVIATION_BY_COUNTING_MAX * error) =>
            {
                (wide.min(DEVIATIONS * deviation), 0.0)
            }
            (Some(deviation), None) => (DEVIATIONS * deviation, 0.0),
            (None, None) if has_race => (0.0, f64::INFINITY),
            (deviation, _) => (
                deviation.unwrap_or(0.0),
                wide.max(ERRORS_BETWEEN_RUNS * error.unwrap_or(0.0)),
            ),
        };
        let has_overlap = interval.is_some() && self.have_overlap();
        let evidence = Evidence::Runs {
            variation: usual.max(measured),
            interval,
            chance: if has_overlap { f64::INFINITY } else { chance },
        };
        self.compare_with(0.0, evidence)
    }

    /// By how much the buffers of connections alone can change a figure of the server's memory.
    fn buffers(&self) -> Option<f64> {
        match self.metric.selector {
            Selector::Run(RunMeasure::UsedMemory | RunMeasure::FinalMemory) => Some(BUFFER_BYTES),
            Selector::Run(RunMeasure::BytesPerKey) => {
                let all = Selector::Run(RunMeasure::FinalMemory).value(self.sides[0].variant)?;
                Some(self.values[0] * BUFFER_BYTES / all)
            }
            _ => None,
        }
    }

    /// Like [`Self::compare`], for a caller that has its own evidence.
    pub(crate) fn compare_with(&self, tolerance: f64, evidence: Evidence) -> Compared {
        let (better, [before, now]) = (self.metric.better, self.values);
        let mut compared = Compared {
            values: self.values,
            difference: super::of(better, self.values, tolerance, evidence),
            worse_by: better.worse_by(before, now),
            variation: match evidence {
                Evidence::Runs { variation, .. } => variation,
                _ => 0.0,
            },
        };
        let traded = self.traded();
        if traded > 0.0 {
            let rest = ((now - before).abs() - traded).max(0.0);
            let now = before + rest.copysign(now - before);
            compared.worse_by = better.worse_by(before, now);
            compared.difference = match super::of(better, [before, now], tolerance, evidence) {
                Difference::Same if compared.difference.is_clear() => {
                    Difference::Within(Margin::Trade)
                }
                Difference::Same => Difference::Within(Margin::Variation),
                of_rest => of_rest,
            };
        }
        compared
    }

    /// The part of the change that was traded for another metric, in either direction.
    fn traded(&self) -> f64 {
        let [better_side, worse_side] = self.in_order();
        let plans = [better_side, worse_side].map(|side| side.run.first_plan());
        let pairs = better_side.variant.repetitions.iter();
        let pairs: Vec<_> = pairs.zip(&worse_side.variant.repetitions).collect();
        let is_trade = |(a, b): &&(&Repetition, &Repetition)| {
            self.metric.may_be_traded && trades::is_trade(self.metric.selector, plans, a, b)
        };
        if pairs.iter().all(|pair| is_trade(&pair)) {
            return (self.values[1] - self.values[0]).abs();
        }
        let trades = pairs.iter().filter(is_trade);
        let values = trades.filter_map(|(a, b)| self.finite(a).zip(self.finite(b)));
        let losses = values.map(|(a, b)| self.metric.better.worse_by(a, b));
        losses.sum::<f64>() / pairs.len() as f64
    }

    fn is_loss(&self) -> bool {
        self.metric.better.worse_by(self.values[0], self.values[1]) > 0.0
    }

    /// The sides, with the one that has the better value first.
    fn in_order(&self) -> [Side<'a>; 2] {
        let [before, now] = self.sides;
        if self.is_loss() {
            [before, now]
        } else {
            [now, before]
        }
    }

    fn summaries(&self) -> Option<[Summary; 2]> {
        let [before, now] = self
            .sides
            .map(|side| self.metric.selector.summary(side.variant));
        Some([before?, now?])
    }

    /// The narrowest confidence interval that the repetitions give for the change.
    fn interval(&self) -> Option<(f64, f64)> {
        let width = |(low, high): &(f64, f64)| high - low;
        let intervals = [
            self.by_seed(),
            self.summaries().as_ref().and_then(chance::interval),
        ];
        intervals
            .into_iter()
            .flatten()
            .min_by(|a, b| width(a).total_cmp(&width(b)))
    }

    /// Whether the repetitions of the two sides do not lie apart.
    fn have_overlap(&self) -> bool {
        let variants = self.sides.map(|side| side.variant);
        self.summaries()
            .is_some_and(|both| !chance::are_apart(self.metric.selector, variants, &both))
    }

    fn evidence(&self, has_tolerance: bool) -> Evidence {
        let selector = self.metric.selector;
        let summaries = self.summaries();
        let interval = self.interval();
        let variants = self.sides.map(|side| side.variant);
        let overlap = self.have_overlap();
        if has_tolerance && self.is_loss() {
            let may_be_chance = overlap && interval.is_some() && !self.is_exact();
            return Evidence::Runs {
                variation: self.variation().unwrap_or(0.0),
                interval,
                chance: if may_be_chance { f64::INFINITY } else { 0.0 },
            };
        }
        let [before, now] = self.values;
        let drift = SPEED_DRIFT * before.min(now);
        let may_be_drift = self.metric.is_speed && (now - before).abs() <= drift;
        let chance = if self.is_exact() {
            // The counting error stands in for the variation between seeds. Failures are no matter of the seed.
            let is_needed = self.variation().is_none() && !chance::is_of_faults(selector);
            let error = self.counting_error().filter(|_| is_needed);
            ERRORS_WITH_SAME_REQUESTS * error.unwrap_or(0.0)
        } else if overlap {
            f64::INFINITY
        } else {
            // A few repetitions of a speed often lie apart by chance, so for these the gap between them must have the margin.
            let spread = summaries
                .filter(|_| self.metric.is_speed)
                .map_or(0.0, |[a, b]| {
                    (now - before).abs() - (a.min - b.max).max(b.min - a.max)
                });
            spread + chance::wide_margin(selector, variants, self.values, ERRORS_BETWEEN_RUNS)
        };
        Evidence::Runs {
            variation: self.agreement(interval),
            interval: interval.filter(|_| !may_be_drift),
            chance,
        }
    }

    /// The change below which two runs with this confidence `interval` agree, if the user has given no tolerance.
    fn agreement(&self, interval: Option<(f64, f64)>) -> f64 {
        let before = Some(self.values[0].abs()).filter(|value| value.is_finite());
        let [invisible, negligible] =
            [INVISIBLE, NEGLIGIBLE].map(|share| share * before.unwrap_or(0.0));
        match interval {
            Some((low, high)) if !self.is_exact() && (low < -negligible || high > negligible) => {
                invisible
            }
            Some(_) if self.metric.is_speed => negligible,
            _ => self.variation().unwrap_or(invisible),
        }
    }

    /// What else than chance speaks against a `difference`.
    fn doubt(&self, difference: Difference, has_tolerance: bool) -> Option<Doubt> {
        let selector = self.metric.selector;
        let [better_side, worse_side] = self.in_order();
        let can_be_slowed = self.metric.is_speed && suffers(selector.definition());
        let is_starved = |side: Side<'_>| {
            can_be_slowed && side.run.starved(side.variant, selector.phase()).is_some()
        };
        // A machine or a load generator can only make a run slower, so a run that is clearly faster in spite of them counts.
        if is_starved(worse_side) || is_starved(better_side) && !difference.is_clear() {
            return Some(Doubt::BusyMachine);
        }
        if !difference.is_clear() {
            return None;
        }
        if selector.differs_by_scale_alone([better_side.variant, worse_side.variant]) {
            return Some(Doubt::Chance);
        }
        let Side { run, variant } = worse_side;
        if can_be_slowed
            && !run
                .warnings_about(&variant.label, selector.phase(), FigureKind::Speed)
                .is_empty()
        {
            return Some(Doubt::Warning);
        }
        let is_unfair = chance::is_flattered(selector, better_side.variant)
            && !chance::is_flattered(selector, variant);
        // The failures have their own check in a gate, so there they only keep a gain from being called one.
        match (has_tolerance, difference) {
            (false, _) => is_unfair.then_some(Doubt::FailedRequests),
            (true, Difference::Better) => is_unfair.then_some(Doubt::Luck),
            (true, _) => None,
        }
    }

    pub(crate) fn counting_error(&self) -> Option<f64> {
        let variants = self.sides.map(|side| side.variant);
        chance::counting_error(self.metric.selector, variants, self.values)
    }

    fn finite(&self, repetition: &Repetition) -> Option<f64> {
        let value = self.metric.selector.of_repetition(repetition);
        value.filter(|value| value.is_finite())
    }

    /// The candidate's value minus the baseline's, for each seed that both have.
    pub(crate) fn differences(&self) -> Vec<f64> {
        let [before, now] = self.sides.map(|side| side.variant.repetitions.iter());
        let pairs = before.zip(now).filter(|_| self.has_same_seed);
        pairs
            .filter_map(|(a, b)| Some(self.finite(b)? - self.finite(a)?))
            .collect()
    }

    /// The confidence interval of [`Self::differences`].
    pub(crate) fn by_seed(&self) -> Option<(f64, f64)> {
        let differences = Summary::of(&self.differences())?;
        (differences.count >= SEEDS_MIN).then(|| differences.mean_interval(LEVEL))?
    }

    /// The standard deviation between seeds: that of the baseline's repetitions, or else the one that a gate has stored.
    fn measured_variation(&self) -> Option<f64> {
        let [before, now] = self.sides;
        let selector = self.metric.selector;
        standard_deviation(selector, before.variant)
            .or_else(|| stored_variation(now, selector))
            .or_else(|| stored_variation(before, selector))
    }

    /// The standard deviation between seeds. One that an earlier gate has stored is used only if the results are deterministic.
    pub(crate) fn variation(&self) -> Option<f64> {
        if self.is_exact() {
            return self.measured_variation();
        }
        standard_deviation(self.metric.selector, self.sides[0].variant)
    }
}

/// Whether a phase without a rate runs in parallel with another.
fn has_race(plan: &Plan) -> bool {
    let mut steps = plan.phases.chunk_by(|_, next| next.beside);
    steps.any(|step| {
        step.len() > 1
            && step
                .iter()
                .filter_map(Phase::load)
                .any(|load| !load.is_open_loop())
    })
}

fn standard_deviation(metric: Selector<'_>, variant: &VariantRecord) -> Option<f64> {
    let repetitions = variant.repetitions.iter();
    let each: Vec<f64> = repetitions
        .filter_map(|one| metric.of_repetition(one))
        .collect();
    let summary = Summary::of(&each).filter(|summary| summary.count > 1)?;
    Some(summary.standard_deviation)
}

/// The variation of all figures between the repetitions of `seeds`, in the form in which a recording keeps it.
pub fn seed_variation(seeds: &Recording) -> Vec<SeedVariation> {
    let figures = figures::of(seeds.first_plan());
    let of_variant = |(index, variant)| {
        figures.iter().filter_map(move |figure| {
            Some(SeedVariation {
                variant: index,
                figure: figure.name.clone(),
                standard_deviation: standard_deviation(
                    Selector::of(seeds.first_plan(), figure.metric)?,
                    variant,
                )?,
            })
        })
    };
    seeds
        .variants
        .iter()
        .enumerate()
        .flat_map(of_variant)
        .collect()
}

fn stored_variation(Side { run, variant }: Side<'_>, metric: Selector<'_>) -> Option<f64> {
    if run.seed_variation.is_empty() {
        return None;
    }
    let index = run
        .variants
        .iter()
        .position(|one| one.label == variant.label)?;
    let mut figures = figures::of(run.first_plan()).into_iter();
    let figure =
        figures.find(|figure| Selector::of(run.first_plan(), figure.metric) == Some(metric))?;
    let mut all = run.seed_variation.iter();
    let stored = all.find(|one| one.variant == index && one.figure == figure.name)?;
    Some(stored.standard_deviation)
}

/// Why the speed that `metric` measures says nothing about the servers of `sides`, if it does not.
pub fn untimed(metric: Selector<'_>, sides: [Side<'_>; 2]) -> Option<Omission> {
    let scope = metric.phase().map_or(Scope::ALL, Scope::phase);
    let is_virtual = |side: &Side<'_>| {
        side.run
            .plan_of(&side.variant.label)
            .target
            .has_virtual_clock()
    };
    let is_short = |side: &Side<'_>| {
        let phases = scope.phases(&side.variant.repetitions);
        phases.map(|phase| phase.elapsed_s).sum::<f64>()
            < TIMED_MIN_S * side.variant.repetitions.len() as f64
    };
    if sides.iter().any(is_virtual) {
        Some(Omission::VirtualClock)
    } else if sides.iter().any(|side| side.run.is_batched()) {
        Some(Omission::Batched)
    } else if !sides[0].run.has_path_like(sides[1].run) {
        Some(Omission::OtherPath)
    } else {
        sides.iter().any(is_short).then_some(Omission::ShortPhase)
    }
}

/// Whether the value depends on the real times at which samples were taken, even on a virtual clock.
pub(crate) fn is_sampled(metric: Selector<'_>) -> bool {
    use PhaseMeasure::{PeakErrors, PeakLength, PeakQueries, TimeToLength};
    matches!(
        metric,
        Selector::Run(RunMeasure::UsedMemory)
            | Selector::Requests(_, PeakErrors | PeakLength | PeakQueries | TimeToLength(_))
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::{ClockKind, Target};
    use cachebench_model::recording::fixture::zipf_read;

    const HITS: PhaseMeasure = PhaseMeasure::HitRatio;
    const ONE_POINT: Option<Amount> = Some(Amount::Absolute(0.01));

    /// A run with a repetition for each of the `values`, which are its hit ratios in percent and its thousands of replies per second.
    fn run(clock: ClockKind, values: &[f64]) -> Recording {
        let mut run = zipf_read();
        run.experiment = cachebench_workload::parse(
            "keys: 9\nphases: [save, mix: { operations: get, count: 9 }]",
        )
        .unwrap();
        for own in run.experiment.plans_mut() {
            own.target = Target::Embedded { clock };
        }
        let first = run.variants[0].repetitions.remove(0);
        let repetition = |value: &f64| {
            let mut repetition = first.clone();
            let (phase, hits) = (&mut repetition.phases[1], (value * 200.0).round() as u64);
            (phase.hits, phase.misses, phase.throughput) = (hits, 20_000 - hits, value * 1e3);
            repetition
        };
        run.variants[0].repetitions = values.iter().map(repetition).collect();
        run
    }

    fn difference(
        measure: PhaseMeasure,
        runs: [&Recording; 2],
        tolerance: Option<Amount>,
    ) -> Difference {
        let metric = Metric::of(runs[0].first_plan(), Scope::phase("mix").metric(measure));
        let sides = runs.map(|run| Side {
            run,
            variant: &run.variants[0],
        });
        Measured::of(metric, sides)
            .unwrap()
            .compare(tolerance)
            .difference
    }

    /// The values are from runs of one workload on Redis 7.0.
    #[test]
    fn an_evicting_server_is_neither_better_nor_worse_than_itself() {
        let first = run(ClockKind::Real, &[60.83, 60.04, 61.42, 60.51, 62.03]);
        let second = run(ClockKind::Real, &[60.41, 60.53, 61.46, 60.15, 61.17]);
        let dropped = run(ClockKind::Real, &[57.41, 57.53, 58.46, 57.15, 58.17]);
        for tolerance in [None, Some(Amount::Absolute(0.0))] {
            for runs in [[&first, &second], [&second, &first]] {
                assert_eq!(
                    difference(HITS, runs, tolerance),
                    Difference::Within(Margin::Variation)
                );
            }
        }
        for tolerance in [None, ONE_POINT] {
            assert_eq!(
                difference(HITS, [&first, &dropped], tolerance),
                Difference::Worse
            );
            assert_eq!(
                difference(HITS, [&dropped, &first], tolerance),
                Difference::Better
            );
        }
    }

    #[test]
    fn repetitions_that_disagree_decide_nothing_in_either_direction() {
        let first = run(ClockKind::Real, &[60.0, 61.0, 59.0, 61.5, 60.5]);
        let second = run(ClockKind::Real, &[55.0, 61.0, 60.5, 56.0, 61.5]);
        assert_eq!(
            difference(HITS, [&first, &second], ONE_POINT),
            Difference::Unclear(Doubt::Chance)
        );
        let second = run(ClockKind::Real, &[65.0, 61.0, 59.5, 66.0, 59.5]);
        assert_eq!(
            difference(HITS, [&first, &second], ONE_POINT),
            Difference::Unclear(Doubt::Luck)
        );
    }

    #[test]
    fn the_stored_variation_between_seeds_counts_with_and_without_a_tolerance() {
        let (before, mut now) = (
            run(ClockKind::Virtual, &[72.5]),
            run(ClockKind::Virtual, &[72.3]),
        );
        let exactly = Some(Amount::Absolute(0.0));
        assert_eq!(
            difference(HITS, [&before, &now], exactly),
            Difference::Worse
        );
        assert_eq!(
            difference(HITS, [&before, &now], None),
            Difference::Unclear(Doubt::Chance)
        );
        for (seeds, expected) in [
            ([72.0, 72.5, 73.0], Difference::Within(Margin::Variation)),
            ([72.4, 72.5, 72.6], Difference::Worse),
        ] {
            now.seed_variation = seed_variation(&run(ClockKind::Virtual, &seeds));
            for tolerance in [exactly, None] {
                assert_eq!(difference(HITS, [&before, &now], tolerance), expected);
            }
        }
    }

    #[test]
    fn speed_needs_the_real_clock_a_long_phase_and_more_than_the_drift_of_a_machine() {
        let speed = |runs: [&Recording; 2], tolerance| {
            difference(PhaseMeasure::Throughput, runs, tolerance)
        };
        let around = |clock, value: f64| run(clock, &[value - 1.0, value, value + 1.0]);
        let [fast, slower, mut slow] =
            [90.0, 75.0, 45.0].map(|value| around(ClockKind::Real, value));
        assert_eq!(speed([&fast, &slow], None), Difference::Worse);
        assert_eq!(
            speed([&fast, &slower], None),
            Difference::Unclear(Doubt::Chance)
        );
        assert_eq!(
            speed([&fast, &slower], Some(Amount::Relative(0.1))),
            Difference::Worse
        );
        let [first, other] = [90.0, 45.0].map(|value| around(ClockKind::Virtual, value));
        assert_eq!(
            speed([&first, &other], None),
            Difference::NotCompared(Omission::VirtualClock)
        );
        for repetition in &mut slow.variants[0].repetitions {
            repetition.phases[1].elapsed_s = 0.005;
        }
        assert_eq!(
            speed([&fast, &slow], None),
            Difference::NotCompared(Omission::ShortPhase)
        );
    }
}
