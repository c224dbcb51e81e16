//! Adds a watch to the model that was fitted to the sample before it.

use super::evidence::{Sources, WITHOUT_TTL};
use super::fitted::Fitted;
use crate::chance::FIGURE_ERROR_MAX;
use crate::policy::Policy;
use crate::sample::watch::length::Turnover;
use crate::sample::watch::record::Lookups;
use crate::watch::census::Census;
use crate::watch::miss_costs::MissCosts;
use crate::watch::observed::Observed;
use cachebench_model::stats::format;

/// The hit ratio is shown for so many periods, and the busiest of as many, each of at least a minute, is today's busiest time.
const PERIODS: usize = 30;
/// A period needs so many lookups for a hit ratio that is exact to a few points.
const LOOKUPS_MIN: f64 = 1000.0;

#[derive(Debug)]
pub(crate) struct Watched {
    pub(crate) observed: Observed,
    pub(crate) seconds: f64,
    pub(crate) evicts: bool,
    /// See [`Census::reach`].
    pub(crate) reach: f64,
    /// The memory of the keys and the lookups during the watch, divided by those during the sample.
    pub(crate) memory: f64,
    pub(crate) traffic: f64,
    /// The memory of the keys without a TTL at the end, divided by that of all keys during the watch.
    pub(crate) lasting: f64,
    pub(crate) own_bytes: f64,
    /// Whether `--rate` asks about other traffic than this.
    pub(crate) is_rate_given: bool,
    pub(crate) periods: Vec<(f64, Lookups)>,
}

impl Fitted {
    pub(crate) fn add_watch(&mut self, sources: &Sources<'_>) {
        let Some(capture) = sources.capture else {
            return;
        };
        let Some((watch, census)) = capture.watch.as_ref().zip(Census::of(capture)) else {
            return;
        };
        self.add_growth(&census);
        let policy = self.replayed_policy(&self.scenario(1.0).policy);
        let costs = match sources.log {
            Some(log) => MissCosts::of_log(watch, self, log),
            None => MissCosts::of_sample(watch, capture),
        };
        let assumed = self
            .today
            .hit_ratio
            .map(|hits| [self.today.reads_per_s, 1.0 - hits]);
        let Some((observed, reach)) =
            Observed::new(&census, policy, costs, assumed, self.replay).zip(census.reach())
        else {
            let lack = census.reach().map_or("too few polls", |_| "no lookups");
            self.add_caveat(&format!("The watch is not used, because it has {lack}."));
            return;
        };
        let lookups = Lookups::of(watch.polls()).count();
        let periods = (lookups / LOOKUPS_MIN).min(watch.seconds() / 10.0) as usize;
        let is_unchanged =
            census.evicts && self.reading.evicts || capture.sample.dataset_bytes == 0;
        let watched = Watched {
            seconds: watch.seconds(),
            evicts: census.evicts,
            lasting: census.lasting(),
            own_bytes: watch.own_bytes as f64,
            reach,
            memory: if is_unchanged {
                1.0
            } else {
                census.dataset_bytes / capture.sample.dataset_bytes as f64
            },
            traffic: observed.lookups_per_s / self.today.reads_per_s,
            is_rate_given: sources.given.requests_per_s.is_some(),
            periods: watch.periods(periods.clamp(2, PERIODS)),
            observed,
        };
        self.turnover = watched.evicts.then(|| Turnover {
            seconds: watched.observed.turnover_s(),
            watched_s: watched.seconds,
            memcached: None,
        });
        if !watched.is_rate_given {
            self.take_busiest_time(
                &watch.periods(periods.min(watch.seconds() as usize / 60).clamp(1, PERIODS)),
            );
        }
        // What the fit has assumed now matters only for other traffic.
        self.order_notes.extend(
            self.notes
                .extract_if(.., |note| !capture.sample.remarks.contains(note)),
        );
        self.notes.extend(watched.notes(sources));
        self.watched = Some(watched.into());
    }

    /// Keys without a TTL that today's policy cannot evict go on growing as the watch has counted, unless they are already slowing down.
    fn add_growth(&mut self, census: &Census<'_>) {
        let is_protected = self
            .policy
            .as_ref()
            .is_some_and(|policy| !policy.evicts_all());
        for pattern in self
            .patterns
            .iter_mut()
            .filter(|pattern| !pattern.has_ttl())
        {
            let gain = census.gain(pattern.name.trim_end_matches(WITHOUT_TTL));
            if let Some(gain) = gain.filter(|gain| gain.keys_per_s > 0.0)
                && (pattern.fixed.is_some() || is_protected && !gain.slows_down)
            {
                pattern.fixed.get_or_insert_default().new_per_s = gain.keys_per_s;
            }
        }
    }

    /// A cache that evicts nothing has LRU's misses at the sizes at which it accepts all writes.
    pub(crate) fn replayed_policy(&self, policy: &Policy) -> Policy {
        if policy.evicts_nothing() {
            Policy::all_keys()
        } else {
            policy.clone()
        }
    }

    fn take_busiest_time(&mut self, periods: &[(f64, Lookups)]) {
        let rates = periods
            .iter()
            .map(|(_, lookups)| lookups.count() / lookups.seconds);
        let more = rates.fold(0.0, f64::max) / (self.today.reads_per_s * self.today.busier);
        if more > 1.0 + FIGURE_ERROR_MAX && more.is_finite() {
            self.today.requests_per_s *= more;
            self.today.busier *= more;
            self.basis.requests_per_s *= more;
            // The rows of the model are stored by their multiple of the busiest traffic.
            self.tables.take();
            self.order_notes.push(format!(
                "Today's traffic is that of the busiest part of the watch, which had {more:.1} times the lookups of the sample."
            ));
        }
    }
}

impl Watched {
    fn notes(&self, sources: &Sources<'_>) -> impl Iterator<Item = String> {
        let hidden = (!self.observed.shows_accesses).then(|| {
            "The masters did not show which keys are read, so the watch observes only more memory with today's policy. Smaller sizes \
             and other policies come from a model."
                .to_owned()
        });
        let counted = self.observed.counted_per_replayed();
        let unexplained = (sources.log.is_none() && counted.ln().abs() > 2.0 * FIGURE_ERROR_MAX).then(|| {
            let reason = if counted > 1.0 { "Some lookups store nothing or are repeated" } else { "Some keys are stored without a miss" };
            format!(
                "The server counted {} misses for each key that the watch saw stored. {reason}, which widens the ranges. \
                 A log from `--with-log`, given as a second file, shows which.",
                format::short(counted)
            )
        });
        let ignored = (sources.given.hit_ratio.is_some()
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
