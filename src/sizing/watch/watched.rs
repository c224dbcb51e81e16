//! All that a watch has observed.

use super::census::Census;
use super::commands;
use super::miss_costs::MissCosts;
use super::observed::Observed;
use crate::chance::FIGURE_ERROR_MAX;
use crate::log::Log;
use crate::sample::capture::Capture;
use crate::sample::watch::length::Turnover;
use crate::sample::watch::record::{Lookups, Watch};
use cachebench_formulas::Commands;
use cachebench_formulas::policy::Policy;
use cachebench_model::stats::format;

/// The hit ratio is shown for so many periods, and the busiest of as many, each of at least a minute, is today's busiest time.
const PERIODS: usize = 30;
/// A period needs so many lookups for a hit ratio that is exact to a few points.
const LOOKUPS_MIN: f64 = 1000.0;

#[derive(Debug)]
pub(crate) struct Watched {
    pub(crate) observed: Observed,
    patterns: Vec<String>,
    commands: Vec<Commands>,
    pub(crate) seconds: f64,
    pub(crate) evicts: bool,
    /// See [`Census::observed_multiple`].
    pub(crate) reach: f64,
    /// The memory of the keys during the watch, divided by that during the sample.
    pub(crate) memory: f64,
    /// The memory of the keys without a TTL at the end, divided by that of all keys during the watch.
    pub(crate) lasting: f64,
    pub(crate) own_bytes: f64,
    pub(crate) periods: Vec<(f64, Lookups)>,
    pub(crate) busiest_lookups_per_s: f64,
}

impl Watched {
    /// For `assumed`, see [`Observed::new`]. The error says what the watch lacks.
    pub(crate) fn new(
        capture: &Capture,
        census: &Census<'_>,
        log: Option<&Log>,
        policy: &Policy,
        assumed: Option<[f64; 2]>,
    ) -> Result<Self, &'static str> {
        if capture
            .watch
            .as_ref()
            .is_some_and(Watch::has_refused_writes)
        {
            return Err("seen the server refuse writes, which hides what more memory would give");
        }
        let (watch, reach) = capture
            .watch
            .as_ref()
            .zip(census.observed_multiple())
            .ok_or("too few polls")?;
        let costs = match log {
            Some(log) => MissCosts::of_log(watch, log),
            None => MissCosts::of_sample(watch, capture),
        };
        let lookups = Lookups::of(watch.polls()).count();
        let periods = (lookups / LOOKUPS_MIN).min(watch.seconds() / 10.0) as usize;
        let minutes = watch.periods(periods.min(watch.seconds() as usize / 60).clamp(1, PERIODS));
        let rates = minutes
            .iter()
            .map(|(_, lookups)| lookups.count() / lookups.seconds);
        let commands = commands::of(watch, capture, log);
        Ok(Self {
            observed: Observed::new(census, policy.replayed(), costs, &commands, assumed)
                .ok_or("no lookups")?,
            patterns: watch.patterns.clone(),
            commands,
            seconds: watch.seconds(),
            evicts: census.evicts,
            reach,
            memory: match capture.sample.dataset_bytes {
                0 => 1.0,
                sampled => census.dataset_bytes / sampled as f64,
            },
            lasting: census.lasting(),
            own_bytes: watch.own_bytes as f64,
            periods: watch.periods(periods.clamp(2, PERIODS)),
            busiest_lookups_per_s: rates.fold(0.0, f64::max),
        })
    }

    /// See [`commands::deciding_guess`].
    pub(crate) fn deciding_guess(&self, lfu: &Policy) -> Option<String> {
        // Policies differ only in a cache that evicts.
        let multiple = if self.evicts { 1.0 } else { 0.5 };
        let misses = |policy: &Policy, commands: &[Commands]| {
            self.observed.late_misses(policy, multiple, commands)
        };
        let of_lru = misses(&lfu.lru(), &self.commands)?;
        commands::deciding_guess(&self.patterns, &self.commands, |commands| {
            Some(misses(lfu, commands)? / of_lru - 1.0)
        })
    }

    pub(crate) fn turnover(&self) -> Option<Turnover> {
        self.evicts.then(|| Turnover {
            seconds: self.observed.turnover_s(),
            watched_s: self.seconds,
            reach: self.reach,
            memcached: None,
        })
    }

    pub(crate) fn notes(
        &self,
        has_log: bool,
        is_hit_ratio_given: bool,
    ) -> impl Iterator<Item = String> + use<> {
        let hidden = (!self.observed.shows_accesses).then(|| {
            "The masters did not show which keys are read, so the watch observes only more memory with today's policy. Smaller sizes \
             and other policies come from a model."
                .to_owned()
        });
        let counted = self.observed.counted_per_replayed();
        let unexplained = (!has_log && counted.ln().abs() > 2.0 * FIGURE_ERROR_MAX).then(|| {
            let reason = if counted > 1.0 { "Some lookups store nothing or are repeated" } else { "Some keys are stored without a miss" };
            format!(
                "The server counted {} misses for each key that the watch saw stored. {reason}, which widens the ranges. \
                 A log from `--with-log`, given as a second file, shows which.",
                format::short(counted)
            )
        });
        let ignored = (is_hit_ratio_given
            && self
                .periods
                .iter()
                .any(|(_, lookups)| lookups.seconds > 0.0))
        .then(|| {
            "The observed sizes use the hit ratio of the watch, and not that of `--hit-ratio`."
                .to_owned()
        });
        [hidden, unexplained, ignored].into_iter().flatten()
    }
}
