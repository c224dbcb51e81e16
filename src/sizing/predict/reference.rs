//! The best known curve of today's traffic: observed where a watch reaches, and continued beyond. Every other curve is the model's,
//! corrected by how far the model is from this one.

use std::rc::Rc;

use super::forecast::{Forecast, Scenario};
use super::predictor::Predictor;
use super::unobserved::larger_multiples;
use crate::answer::Estimate;
use crate::fit::uncertainty::POLICY_EFFECT_ERROR;
use crate::miss_curve::{MissCurve, MissPoint, combined};
use crate::watch::observed::Point;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::sorted;
use cachebench_formulas::policy::Policy;

/// Keeps quotients of miss ratios finite.
const TINY: f64 = 1e-9;

#[derive(Debug)]
pub(crate) struct Reference {
    policy: Policy,
    known: MissCurve,
    model: MissCurve,
    today_bytes: f64,
    /// The smallest observed size, as a multiple of today's.
    pub(crate) smallest: f64,
}

impl Predictor {
    /// The memory of the keys on today's server.
    pub(crate) fn today_bytes(&self) -> Option<f64> {
        Some(self.fitted.check.memory_bytes? * self.watched_memory())
    }

    /// The memory of the keys during the watch, divided by that during the sample.
    pub(super) fn watched_memory(&self) -> f64 {
        let changed = self
            .watched
            .as_ref()
            .filter(|watched| !(watched.evicts && self.fitted.reading.evicts));
        changed.map_or(1.0, |watched| watched.memory)
    }

    /// The traffic of the watch, or else of the sample, divided by that of today's busiest time.
    pub(crate) fn observed_traffic(&self) -> f64 {
        self.watched.as_ref().map_or(1.0, |watched| {
            watched.observed.lookups_per_s / self.fitted.today.reads_per_s
        }) / self.fitted.today.busier
    }

    pub(crate) fn is_observed(&self, policy: &Policy) -> bool {
        self.watched.is_some()
            && self
                .reference(policy)
                .is_some_and(|reference| reference.policy == policy.replayed())
    }

    /// Returns that of today's policy if a watch does not show this one, and `None` if nothing is known better than by the model.
    pub(crate) fn reference(&self, policy: &Policy) -> Option<Rc<Reference>> {
        let policy = policy.replayed();
        if let Some(known) = self.references.borrow().get(&policy.0) {
            return Some(Rc::clone(known));
        }
        let today_bytes = self
            .today_bytes()
            .filter(|bytes| *bytes > self.fitted.unsampled_bytes)?;
        let points = match &self.watched {
            Some(watched) => Some(watched.observed.curve(&policy)),
            None if self.turnover.is_some() || self.anchor.is_some() => None,
            None => return None,
        };
        let reference = if points.as_ref().is_some_and(Vec::is_empty) {
            self.reference(&self.scenario(1.0).policy)?
        } else {
            let today = self.scenario_of_today(self.observed_traffic());
            let scenario = today.with_policy(policy.clone());
            let model = self.forecast(&scenario).modelled_curve(self);
            let points = points.unwrap_or_else(|| vec![(1.0, model.at(today_bytes).misses)]);
            Rc::new(Reference {
                known: self.known_curve(&points, &model, today_bytes)?,
                smallest: points.first()?.0,
                policy: policy.clone(),
                model,
                today_bytes,
            })
        };
        self.references
            .borrow_mut()
            .insert(policy.0, Rc::clone(&reference));
        Some(reference)
    }

    fn known_curve(
        &self,
        observed: &[Point],
        model: &MissCurve,
        today_bytes: f64,
    ) -> Option<MissCurve> {
        let unit = today_bytes - self.fitted.unsampled_bytes;
        let bytes = |multiple: f64| self.fitted.unsampled_bytes + multiple * unit;
        let (&(smallest, first), &(largest, edge)) = observed.first().zip(observed.last())?;
        let mut curve = MissCurve::from_bytes(0.0, 0.0);
        let add = |curve: &mut MissCurve, bytes: f64, misses| {
            curve.push(MissPoint {
                bytes,
                misses,
                ..model.last()
            })
        };

        let (at_first, below) = (
            model.at(bytes(smallest)).misses.value,
            self.continuation(first),
        );
        for point in model
            .points()
            .iter()
            .filter(|point| point.bytes < 0.999 * bytes(smallest))
        {
            let shifted = |ratio: f64, least: f64| {
                (ratio + (first.value - at_first) * (1.0 - ratio) / (1.0 - at_first + TINY))
                    .max(least)
            };
            let mut misses = combined(point.misses, first, shifted);
            misses.high = misses
                .high
                .max(below.most_below(point.bytes / bytes(smallest), self.fitted.check.misfit));
            add(&mut curve, point.bytes, misses);
        }
        for &(multiple, misses) in observed {
            add(&mut curve, bytes(multiple), misses);
        }
        let beyond = match &self.watched {
            Some(watched) => self
                .continuation(edge)
                .after_watch(watched, largest, |multiple| {
                    curve.at(bytes(multiple)).misses.value
                }),
            None => Some(self.continuation(edge)),
        };
        let Some(beyond) = beyond else {
            return Some(curve);
        };
        let at_edge = model.at(bytes(largest)).misses.value;
        for multiple in larger_multiples() {
            let bytes = bytes(largest * multiple);
            let modelled = combined(model.at(bytes).misses, edge, |ratio, _| {
                (ratio + TINY) * edge.value / (at_edge + TINY)
            });
            let continued = self.turnover.map(|turnover| match turnover.memcached {
                Some(_) => beyond.open_at(multiple, modelled),
                None => beyond.at(multiple, modelled),
            });
            add(&mut curve, bytes, continued.unwrap_or(modelled));
        }
        Some(curve)
    }

    /// How many times as much memory keeps keys as long as today, because more visitors have more keys of their own.
    pub(crate) fn copies(&self, scenario: &Scenario) -> f64 {
        let (mut all, mut own) = (f64::MIN_POSITIVE, 0.0);
        for pattern in &self.fitted.patterns {
            let bytes = pattern.keys_today * pattern.bytes_today;
            all += bytes;
            own += bytes * f64::from(scenario.growth(pattern) == KeyGrowth::PerVisitor);
        }
        1.0 + own / all * (scenario.factor / self.observed_traffic() - 1.0)
    }
}

/// The size beyond which a cache gains nothing. What larger ones gain with today's TTLs is no reason for memory that the keys cannot fill
/// with shorter ones.
fn filled_bytes(model: &MissCurve, scenario: &Scenario, predictor: &Predictor) -> f64 {
    let mut ttls_s = scenario.ttls_s.iter().zip(&predictor.fitted.patterns);
    if ttls_s.any(|(ttl_s, pattern)| pattern.is_shortened_by(*ttl_s)) {
        model.last().bytes
    } else {
        f64::INFINITY
    }
}

impl Reference {
    pub(super) fn correct(
        &self,
        model: &MissCurve,
        forecast: &Forecast,
        predictor: &Predictor,
    ) -> MissCurve {
        let (scenario, copies) = (&forecast.scenario, predictor.copies(&forecast.scenario));
        let fixed = predictor.fitted.unsampled_bytes * (1.0 - copies)
            + forecast.appended_bytes.iter().sum::<f64>();
        let in_scenario = |bytes: f64| fixed + bytes * copies;
        let distance = match scenario.ttls_s.iter().all(Option::is_none) {
            true => (scenario.factor / predictor.observed_traffic())
                .log2()
                .abs()
                .min(1.0),
            false => 1.0,
        };
        let level = (model.at(in_scenario(self.today_bytes)).misses.value + TINY)
            / (self.model.at(self.today_bytes).misses.value + TINY);
        let sizes = self
            .known
            .points()
            .iter()
            .map(|point| in_scenario(point.bytes));
        let sizes = sorted(sizes.chain(model.points().iter().map(|point| point.bytes)));
        let filled_bytes = filled_bytes(model, scenario, predictor);
        let mut curve = MissCurve::from_bytes(0.0, 0.0);
        for bytes in sizes {
            let own = model.at(bytes);
            let [known, usual] = [&self.known, &self.model]
                .map(|curve| curve.at((bytes.min(filled_bytes) - fixed) / copies).misses);
            let change = (own.misses.value + TINY) / (usual.value + TINY);
            // Where the model has hardly any misses left, their quotient says nothing about those that it lacks.
            let value = own.misses.value
                + (known.value - usual.value)
                    * if known.value < usual.value {
                        change
                    } else {
                        level.min(1.0)
                    };
            let of_policy = POLICY_EFFECT_ERROR * change.ln() * (1.0 - distance);
            let corrected = |ratio: Estimate| {
                let value = ((ratio.value + TINY) * value / (own.misses.value + TINY)).min(1.0);
                let spread = |end: fn(Estimate) -> f64| {
                    let [of_known, of_model] = [known, ratio]
                        .map(|all| ((end(all) + TINY) / (all.value + TINY)).ln().abs());
                    of_known.hypot(of_policy).max(distance * of_model).exp()
                };
                Estimate {
                    value,
                    low: value / spread(|all| all.low),
                    high: (value * spread(|all| all.high)).min(1.0),
                }
            };
            curve.push(MissPoint {
                bytes,
                keys: own.keys * bytes / own.bytes,
                misses: corrected(own.misses),
                database: corrected(own.database),
                ..own
            });
        }
        curve.filled_up_to(model.last().bytes)
    }
}
