//! How exact the figures of a scaled-down simulation and of a steady state are.

use super::metric::Selector;
use super::records::VariantRecord;
use super::steady_state::Relation;
use crate::plan::Unit;
use crate::plan::metric::{PhaseMeasure, RunMeasure, Topic};

/// The time to a goal is as exact as the time of so many simulated reads, which tell a hit ratio to about two points.
const READS_FOR_A_GOAL: f64 = 2500.0;
/// A curve is flat where it nears a goal, so the time of the crossing varies by about this share between seeds of a scaled simulation.
const GOAL_ERROR_MIN: f64 = 0.12;
/// A peak is the largest of hundreds of random counts, so it lies up to this many standard errors above their mean.
const PEAK_ERRORS: f64 = 4.0;
/// Rounded numbers of keys and the sizes of their values add an error of about this share.
const ERROR_MIN: f64 = 0.01;

/// Formats a `value`, and adds its `error` if that is above one point or 5% of the value.
pub fn format_estimate(unit: Unit, value: f64, error: Option<f64>) -> String {
    let text = unit.format(value);
    match error {
        Some(error) if unit == Unit::Share && error > 0.01 => {
            format!("{text} ±{:.0}", 100.0 * error.min(1.0))
        }
        Some(error) if unit != Unit::Share && error > 0.05 * value => {
            format!("{text} ±{}", unit.format(error))
        }
        _ => text,
    }
}

impl Selector<'_> {
    /// Returns two standard errors of the metric in its unit, if its value is an estimate.
    pub fn error(self, variant: &VariantRecord) -> Option<f64> {
        if let (Self::Requests(_, PhaseMeasure::HitRatio), Some((_, state))) =
            (self, variant.steady_state())
            && state.relation == Relation::Computed
        {
            let space = state
                .spaces
                .iter()
                .find(|space| Some(space.name.as_str()) == self.part());
            return Some(space.map_or(state.hit_ratio_error, |space| space.hit_ratio_error));
        }
        let (share, value) = (
            variant.repetitions.first()?.key_share?,
            self.value(variant)?,
        );
        if let Self::Requests(
            scope,
            measure @ (PhaseMeasure::PeakMisses | PhaseMeasure::PeakErrors),
        ) = self
        {
            let phase = scope.phases(&variant.repetitions).next()?;
            let peak = if measure == PhaseMeasure::PeakMisses {
                &phase.peak_misses
            } else {
                &phase.peak_errors
            };
            let of_one_second = (PEAK_ERRORS * (value / share).sqrt()).round();
            return Some(
                peak.as_ref()?
                    .error
                    .map_or(of_one_second, |error| error as f64),
            );
        }
        if self.definition().unit == Unit::Count {
            return Some((2.0 * (value / share).sqrt()).round());
        }
        if let Self::Requests(scope, measure) = self
            && measure.goal().is_some()
        {
            let phase = scope.phases(&variant.repetitions).next()?;
            let reads_per_s =
                (phase.hits + phase.misses) as f64 / phase.cache_timeline.as_ref()?.elapsed_s();
            return Some((READS_FOR_A_GOAL / (reads_per_s * share)).max(GOAL_ERROR_MIN * value));
        }
        let count = (self.population(variant)? * share).max(1.0);
        let variance = match self.definition().unit {
            // The last term keeps the error above 0 if a few keys all had the same fate.
            Unit::Share => value * (1.0 - value) + 1.0 / count,
            _ => value * value,
        };
        Some(2.0 * (variance / count).sqrt())
    }

    /// Whether two simulations had different shares of their keys, and the errors of these explain the difference in the metric.
    pub fn differs_by_scale_alone(self, variants: [&VariantRecord; 2]) -> bool {
        let [one, other] = variants.map(|variant| {
            let value = self.value(variant).unwrap_or(0.0);
            let share = variant
                .repetitions
                .first()
                .and_then(|first| first.key_share);
            (
                share,
                value,
                self.error(variant).unwrap_or(0.0).max(ERROR_MIN * value),
            )
        });
        one.0 != other.0 && (one.1 - other.1).abs() <= one.2.hypot(other.2)
    }

    /// The number of keys or reads that the metric sums up.
    fn population(self, variant: &VariantRecord) -> Option<f64> {
        let repetition = variant.repetitions.first()?;
        let count = match self {
            Self::Requests(scope, PhaseMeasure::MissRate) => {
                return scope.metric(PhaseMeasure::Misses).value(variant);
            }
            Self::Requests(scope, PhaseMeasure::HitRatio) => {
                let counts = [PhaseMeasure::Hits, PhaseMeasure::Misses];
                return counts
                    .into_iter()
                    .map(|count| scope.metric(count).value(variant))
                    .sum();
            }
            Self::Run(RunMeasure::GroupSurvival(group)) => {
                let group = repetition.survival.as_ref()?.groups.get(group)?;
                group.written + group.refused
            }
            Self::Run(RunMeasure::EvictionAge(of)) => variant.fates(of.group)?.keys.evicted,
            Self::Run(measure) if self.definition().topic == Topic::Fate => {
                variant.fates(measure.group())?.keys.total()
            }
            _ => return None,
        };
        Some(count as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::fixture;

    #[test]
    fn only_an_error_that_matters_is_shown() {
        let shares = [0.004, 0.031].map(|error| format_estimate(Unit::Share, 0.5, Some(error)));
        assert_eq!(shares, ["50%", "50% ±3"]);
        assert_eq!(format_estimate(Unit::Count, 200.0, Some(40.0)), "200 ±40");
    }

    #[test]
    fn a_survival_rate_is_as_exact_as_its_simulated_keys_allow() {
        let mut variant = fixture::lru_flood().variants.remove(0);
        variant.repetitions.truncate(1);
        let read = Selector::Run(RunMeasure::GroupSurvival(0));
        assert_eq!(read.error(&variant), None);
        let repetition = &mut variant.repetitions[0];
        repetition.key_share = Some(0.01);
        let group = &mut repetition.survival.as_mut().unwrap().groups[0];
        (group.written, group.present) = (1_000_000, 500_000);
        // Two standard errors of 10,000 throws of a coin are one point.
        assert!((read.error(&variant).unwrap() - 0.01).abs() < 1e-5);
    }
}
