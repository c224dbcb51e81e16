//! The fitted model beside what a watch has observed, and every adjustment that turns the model's curve into the predicted one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use super::anchor::Anchor;
use super::forecast::{Forecast, Tables};
use super::other_policy::ExtraMisses;
use super::reference::Reference;
use super::simulated_rows::Simulated;
use crate::advice::{FullMemcached, ServerKind};
use crate::error::SizingError;
use crate::fit::described::Described;
use crate::fit::evidence::Sources;
use crate::fit::fitted::Fitted;
use crate::fit::simulation::Miniature;
use crate::fit::source_notes::{Doubt, Notes, SCHEDULED_WRITES, caveats, flaw_of_log};
use crate::fit::today::Disagreement;
use crate::log::Log;
use crate::miss_curve::MissCurve;
use crate::sample::capture::Capture;
use crate::sample::watch::length::Turnover;
use crate::scaled_traffic::Replay;
use crate::watch::census::Census;
use crate::watch::watched::Watched;

#[derive(Debug)]
pub struct Predictor {
    pub(crate) fitted: Fitted,
    pub(crate) watched: Option<Watched>,
    pub(super) anchor: Option<Anchor>,
    /// Present if today's server evicts.
    pub(crate) turnover: Option<Turnover>,
    pub(crate) replay: Replay,
    pub(crate) simulated: Option<Simulated>,
    pub(super) miniature: Miniature,
    pub notes: Notes,
    pub(super) tables: RefCell<Tables>,
    /// The references that were computed so far, by policy.
    pub(super) references: RefCell<BTreeMap<String, Rc<Reference>>>,
    /// The comparisons of policies with LRU that were simulated so far.
    pub(super) policy_trials: RefCell<BTreeMap<String, Option<ExtraMisses>>>,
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
        let mut first = Self::of_model(
            Fitted::of_workload(sources, workload, traffic_factor),
            (sources.replay, sources.miniature),
        );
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

    pub(super) fn of_model(fitted: Fitted, (replay, miniature): (Replay, Miniature)) -> Self {
        Self {
            fitted,
            watched: None,
            anchor: None,
            turnover: None,
            simulated: None,
            miniature,
            replay,
            notes: Notes::default(),
            tables: RefCell::default(),
            references: RefCell::default(),
            policy_trials: RefCell::default(),
        }
    }

    fn of_all(sources: &Sources<'_>, traffic_factor: f64) -> Result<Self, SizingError> {
        let (fitted, mut notes) = Fitted::new(sources, traffic_factor)?;
        // The last step of the fit needs what the model says about today.
        let first = Self::of_model(fitted, (sources.replay, sources.miniature));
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
            self.replay,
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
