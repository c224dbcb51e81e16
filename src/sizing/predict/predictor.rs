//! The fitted model beside what a watch has observed, and every adjustment that turns the model's curve into the predicted one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use super::anchor::Anchor;
use super::forecast::Scenario;
use super::forecast::{Forecast, Tables};
use super::other_policy::ExtraMisses;
use super::reference::Reference;
use crate::advice::{FullMemcached, ServerKind};
use crate::error::SizingError;
use crate::fit::described::Described;
use crate::fit::described::Simulation;
use crate::fit::evidence::Sources;
use crate::fit::fitted::Fitted;
use crate::fit::source_notes::SIMULATE_SALE;
use crate::fit::source_notes::{Doubt, Notes, SCHEDULED_WRITES, caveats, flaw_of_log};
use crate::fit::today::Disagreement;
use crate::log::Log;
use crate::miss_curve::MissCurve;
use crate::sample::capture::Capture;
use crate::sample::watch::length::Turnover;
use crate::watch::census::Census;
use crate::watch::watched::Watched;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_simulator::steady_curve::{SteadyCache, SteadyCurve, Unsettled};

#[derive(Debug)]
pub struct Predictor {
    pub(crate) fitted: Fitted,
    pub(crate) watched: Option<Watched>,
    pub(super) anchor: Option<Anchor>,
    /// Present if today's server evicts.
    pub(crate) turnover: Option<Turnover>,
    pub(crate) simulated: Option<Simulated>,
    pub notes: Notes,
    pub(super) tables: RefCell<Tables>,
    /// The references that were computed so far, by policy.
    pub(super) references: RefCell<BTreeMap<String, Rc<Reference>>>,
    /// The comparisons of policies with LRU that were simulated so far.
    pub(super) policy_trials: RefCell<BTreeMap<String, Option<ExtraMisses>>>,
}

/// The simulation of a workload that has no formula.
#[derive(Debug)]
pub(crate) struct Simulated {
    curve: Rc<SteadyCurve>,
    /// Only the sale and today are simulated. Other traffic has the hit ratios of the nearer one.
    sale_factor: f64,
    /// Whether more traffic means more keys, instead of more requests for each.
    pub(super) is_per_visitor: bool,
    /// For each pattern, the size of its keys divided by the simulated one.
    pub(super) size_factors: Vec<f64>,
}

impl Simulated {
    /// Returns the caches, and the multiple of the workload's rates that they have got.
    pub(super) fn caches(
        &self,
        scenario: &Scenario,
        busier: f64,
    ) -> Result<(Vec<SteadyCache>, f64), Unsettled> {
        let is_near_sale =
            (scenario.factor / self.sale_factor).ln().abs() < scenario.factor.ln().abs();
        let factor = if self.is_per_visitor {
            1.0
        } else if is_near_sale {
            busier * self.sale_factor
        } else {
            busier
        };
        Ok((
            self.curve.caches(factor, &scenario.policy.replayed().0)?,
            factor,
        ))
    }
}

impl Predictor {
    /// Fits the model to all sources, for a sale with `traffic_factor` times today's traffic.
    ///
    /// # Errors
    ///
    /// When the sources lack something that is needed.
    pub fn new(sources: &Sources<'_>, traffic_factor: f64) -> Result<Self, SizingError> {
        SizingError::check_traffic_factor(traffic_factor)?;
        let Some(flaw) = flaw_of_log(sources, traffic_factor) else {
            return Self::of_all(sources, traffic_factor);
        };
        let sample = Sources {
            log: None,
            ..sources.clone()
        };
        let (mut predictor, note) = match Self::of_all(&sample, traffic_factor) {
            Ok(predictor) if predictor.disagreement().is_none() => (
                predictor,
                format!("The model is made from the sample alone, because the log {flaw}."),
            ),
            _ => (
                Self::of_all(sources, traffic_factor)?,
                format!(
                    "The log {flaw}. It is used anyway, because the sample alone is not enough."
                ),
            ),
        };
        // The advice must know the log that was of no use.
        predictor.turnover = predictor.turnover.map(|turnover| Turnover {
            memcached: predictor.full_memcached(sources),
            ..turnover
        });
        predictor.notes.sources.insert(0, note);
        if sources.log.is_some_and(|log| {
            log.patterns
                .iter()
                .any(|pattern| pattern.schedule.is_some())
        }) {
            let doubt = Doubt::about_misses(SCHEDULED_WRITES);
            predictor.notes.doubts.push(doubt);
        }
        Ok(predictor)
    }

    /// Takes the model from a steady `workload`, and checks the figures in `sources` against it.
    ///
    /// # Errors
    ///
    /// When the traffic factor is out of range.
    pub fn of_workload(
        sources: &Sources<'_>,
        workload: &Described,
        traffic_factor: f64,
    ) -> Result<Self, SizingError> {
        SizingError::check_traffic_factor(traffic_factor)?;
        let mut first = Self::of_model(Fitted::of_workload(sources, workload, traffic_factor));
        let mut notes = Notes::default();
        if let Some(simulation) = &workload.simulation {
            first.simulate(sources, simulation, traffic_factor, &mut notes);
        }
        let curve = first.curve(&first.forecast(&first.scenario_of_today(1.0)));
        let fitted = first
            .fitted
            .checked_against(&sources.given, &curve, &mut notes);
        Ok(Self {
            fitted,
            notes,
            ..first
        })
    }

    /// Lets the simulator give the figures from now on, or notes why it cannot.
    fn simulate(
        &mut self,
        sources: &Sources<'_>,
        simulation: &Simulation,
        sale_factor: f64,
        notes: &mut Notes,
    ) {
        let all_grow = |growth| {
            let mut options = self.fitted.patterns.iter().map(|pattern| pattern.options);
            options.all(|options| {
                options.growth == growth
                    && options.new_ttl_s.is_none()
                    && options.constant_share == 0.0
            })
        };
        let mut simulated = Simulated {
            curve: Rc::clone(&simulation.curve),
            sale_factor,
            is_per_visitor: all_grow(KeyGrowth::PerVisitor),
            size_factors: Vec::new(),
        };
        let caches = simulated.caches(&self.scenario(sale_factor), self.fitted.today.busier);
        let (cache, failure) = match caches {
            Ok((mut caches, _)) if simulated.is_per_visitor || all_grow(KeyGrowth::Same) => (caches.pop(), None),
            Ok((mut caches, _)) => (caches.pop(), Some("a simulation cannot follow `--ttl`, `--constant` or different kinds of `--growth`".to_owned())),
            Err(Unsettled { reason, cache }) => (cache, Some(reason)),
        };
        if let Some(cache) = cache {
            simulated.size_factors = self.fitted.resize(sources, &cache);
        }
        match (failure, simulation.obstacle) {
            (None, obstacle) => {
                let obstacle = obstacle.unwrap_or("it reads keys in a sequence");
                notes.sources.push(format!("The hit ratios and the memory come from a simulation of the workload, because {obstacle}."));
                self.simulated = Some(simulated);
            }
            (Some(failure), Some(obstacle)) => {
                notes.caveats.push(format!(
                    "The figures are rough. No formula holds for the workload, because {obstacle}, and {failure}."
                ));
                let why = "the workload could not be simulated to a steady state";
                notes.doubts.push(Doubt::new(why, SIMULATE_SALE));
            }
            (Some(_), None) => {
                for pattern in &mut self.fitted.patterns {
                    let usage = pattern.population.grid.usage;
                    pattern.options.is_kept |= usage.sequence_jitter.is_some() && usage.reads > 0.0;
                }
                notes.sources.push("Keys that are read in a sequence hardly hit unless all of them fit, so the plan keeps them.".to_owned());
            }
        }
    }

    pub(crate) fn of_model(fitted: Fitted) -> Self {
        Self {
            fitted,
            watched: None,
            anchor: None,
            turnover: None,
            simulated: None,
            notes: Notes::default(),
            tables: RefCell::default(),
            references: RefCell::default(),
            policy_trials: RefCell::default(),
        }
    }

    fn of_all(sources: &Sources<'_>, traffic_factor: f64) -> Result<Self, SizingError> {
        let (fitted, mut notes) = Fitted::new(sources, traffic_factor)?;
        // The last step of the fit needs what the model says about today.
        let first = Self::of_model(fitted);
        let has_expired = first.fitted.reading.uses_sample && !sources.is_dump;
        let fitted = if let Some(counted) = first.fitted.counted_misses {
            let curve = first.as_recorded().modelled_curve(&first);
            first
                .fitted
                .compared_with(&curve, counted, &sources.given, &mut notes)
        } else if has_expired && let Some(bytes) = first.expired_bytes() {
            first.fitted.without_expired(bytes)
        } else {
            first.fitted
        };
        let mut predictor = Self {
            fitted,
            notes,
            ..first
        };
        if predictor.disagreement().is_none() {
            if predictor.fitted.today.other_traffic(sources).is_none() {
                predictor.anchor = predictor.find_anchor();
            }
            let counted_s = sources.capture.and_then(Capture::turnover_s);
            predictor.turnover = predictor.fitted.reading.evicts.then_some(Turnover {
                seconds: counted_s.unwrap_or(predictor.fitted.age_s),
                watched_s: 0.0,
                reach: 1.0,
                memcached: predictor.full_memcached(sources),
            });
            predictor = predictor.with_watch(sources);
        }
        predictor
            .notes
            .caveats
            .extend(caveats(sources, predictor.watched.is_some()));
        Ok(predictor)
    }

    fn with_watch(self, sources: &Sources<'_>) -> Self {
        let Some((capture, census)) = sources
            .capture
            .and_then(|capture| Some((capture, Census::of(capture)?)))
        else {
            return self;
        };
        let today = &self.fitted.today;
        let assumed = today.hit_ratio.map(|hits| [today.reads_per_s, 1.0 - hits]);
        let watched = Watched::new(
            capture,
            &census,
            sources.log,
            &self.scenario(1.0).policy,
            assumed,
        );
        let fitted = self.fitted.with_growth(&census);
        let mut notes = self.notes;
        let watched = match watched {
            Ok(watched) => watched,
            Err(lack) => {
                notes
                    .caveats
                    .push(format!("The watch is not used, because it has {lack}."));
                return Self {
                    fitted,
                    notes,
                    ..self
                };
            }
        };
        let fitted = fitted.at_busiest_time(
            (
                watched.busiest_lookups_per_s,
                "the busiest part of the watch",
            ),
            &mut notes,
        );
        // What the fit has assumed now matters only for other traffic.
        notes.order.extend(notes.sources.extract_if(.., |note| {
            capture.sample.all_remarks().all(|remark| remark != note)
        }));
        notes
            .sources
            .extend(watched.notes(sources.log.is_some(), sources.given.hit_ratio.is_some()));
        Self {
            fitted,
            notes,
            turnover: watched.turnover(),
            watched: Some(watched),
            // Rows are stored by their multiple of the busiest traffic, which may have changed.
            tables: RefCell::default(),
            ..self
        }
    }

    fn full_memcached(&self, sources: &Sources<'_>) -> Option<FullMemcached> {
        (self.fitted.server_kind == ServerKind::Memcached).then(|| FullMemcached {
            keys: sources.keys() / self.fitted.masters,
            reads_per_s: self.fitted.today.reads_per_s / self.fitted.masters,
            logged_s: sources.log.map_or(0.0, |log| log.seconds),
            logged_reads: sources.log.map_or(0.0, Log::reads),
            logged_keys: sources.log.map_or(0.0, |log| log.keys.len() as f64),
        })
    }

    /// Whether the traffic is the random one that the start of a sale and the written workloads assume.
    pub fn has_formulas(&self) -> bool {
        let mut usages = self
            .fitted
            .patterns
            .iter()
            .map(|pattern| pattern.population.grid.usage);
        self.simulated.is_none()
            && !usages.any(|usage| usage.sequence_jitter.is_some() && usage.reads > 0.0)
    }

    /// Today's `maxmemory-policy`, and the `maxmemory` of all masters together, as far as the sources tell them.
    pub fn todays_limits(&self) -> (Option<&str>, Option<u64>) {
        let policy = self.fitted.policy.as_ref();
        (
            policy.map(|policy| policy.0.as_str()),
            self.fitted.maxmemory_bytes,
        )
    }

    /// Present if the model must not be used.
    pub fn disagreement(&self) -> Option<&Disagreement> {
        self.fitted.disagreement.as_ref()
    }

    /// What must be said before any answer, because it can make that wrong.
    pub fn caveat(&self) -> Option<String> {
        Some(self.notes.caveats.join(" ")).filter(|text| !text.is_empty())
    }

    /// Returns the misses of caches of all sizes.
    pub(crate) fn curve(&self, forecast: &Forecast) -> MissCurve {
        let (policy, unsampled_bytes) = (&forecast.scenario.policy, self.fitted.unsampled_bytes);
        let mut curve = forecast.modelled_curve(self);
        if let Some(reference) = self.reference(policy) {
            curve = reference.correct(&curve, forecast, self);
        }
        if let Some(today_bytes) = self.today_bytes()
            && unsampled_bytes > 0.0
            && !policy.evicts_nothing()
        {
            curve = curve.with_evictable(unsampled_bytes, today_bytes);
        }
        curve
    }
}
