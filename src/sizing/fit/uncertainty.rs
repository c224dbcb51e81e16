//! How far the true misses may be from those of the model, beyond the spread of the members of the fit.

use super::fitted::MISFIT_NOTED;
use super::reading::{Attempt, Reader};
use crate::answer::Estimate;
use cachebench_formulas::members::Members;

/// By how much the logarithm of the misses may be wrong if the model fits well, with a log and with a sample alone.
const LOG_ERROR: f64 = 0.05;
const SAMPLE_ERROR: f64 = 0.07;
/// The same with neither a log nor idle times, where a Zipf law is all that connects the keys and the hit ratio.
const COUNTERS_ERROR: f64 = 0.25;
/// The same if all reads are for keys that are popular only for a while.
const PASSING_ERROR: f64 = 0.3;
/// The share of a policy's simulated difference from LRU that may be wrong.
pub(crate) const POLICY_EFFECT_ERROR: f64 = 0.4;
/// The same as [`LOG_ERROR`] for each factor of e by which a new TTL exceeds today's, because the rare keys that it keeps have not been seen.
const LONGER_TTL_ERROR: f64 = 0.2;
/// The added error of ln(misses) for a cache that is larger than the captured full server, per unit of ln(size / today's size).
const LARGER_CACHE_ERROR: f64 = 0.1;
/// An error only towards fewer misses, per unit of ln(traffic factor), because a sample alone hardly shows where a catalogue ends. At three
/// times the traffic, real applications had about 15% fewer misses than the model.
const SAMPLE_GROWTH_ERROR: f64 = 0.15;
/// OBJECT IDLETIME counts whole seconds, so it does not show how popular keys are if the server evicts them sooner than this. For a
/// cache with more than [`UNSEEN_FROM`] times today's keys, the interval then reaches a hit ratio of 100%.
const SHOWN_AGE_MIN_S: f64 = 5.0;
const UNSEEN_FROM: f64 = 1.5;
/// Raises the upper bound of the misses where a trace's footprint is extrapolated. On real traces, the true misses were up to this
/// factor above that bound.
const CONTINUED_MISSES: f64 = 1.15;
/// Keys that a log does not contain may usually get this number of requests in the same time: three visits, since what does not
/// happen in n trials happens at most three times in as many others with 95 % certainty (J. A. Hanley and A. Lippman-Hand, "If
/// nothing goes wrong, is everything all right?", JAMA 249:13, 1983), of ten requests each.
const UNKNOWN_REQUESTS: f64 = 30.0;
/// If the model describes a sample only roughly and leaves more than this share of the misses unexplained, these may as well be
/// misses that more memory avoids. The interval then reaches a hit ratio of 100% too.
const UNEXPLAINED_MAX: f64 = 0.5;

/// What a fit leaves open.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Uncertainty {
    /// By how much the logarithm of the misses may be wrong, nine times in ten.
    error: f64,
    /// The share of the reads that may be for keys of which the log contains none.
    unknown_reads: f64,
    /// The keys of today's server, if it evicts and only a sample shows it.
    sampled_keys: Option<f64>,
    /// Whether that server evicts so soon that idle times say little.
    evicts_soon: bool,
    is_unexplained: bool,
    growth_error: f64,
}

/// How a cache differs from what the sources show.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Extrapolation {
    pub(crate) keys: f64,
    /// The highest factor by which a TTL is longer than today.
    pub(crate) longer_ttl: f64,
    /// The logarithms of the factors by which a simulated policy and the anchor have changed its misses.
    pub(crate) policy_effect: f64,
    pub(crate) correction: f64,
    /// From 0 for the cache whose hit ratio was measured to 1 for one about which that says nothing.
    pub(crate) distance: f64,
    /// The error of that measurement.
    pub(crate) chance: f64,
    /// The logarithm of its memory divided by that of a measured server that evicts, if it is larger.
    pub(crate) beyond_full: f64,
    /// Its traffic divided by today's.
    pub(crate) traffic_factor: f64,
    pub(crate) continues_footprint: bool,
}

impl Uncertainty {
    /// `missed_share` is the share of the stored keys that follows a miss.
    pub(crate) fn of(reader: &Reader<'_>, attempt: &Attempt, missed_share: f64) -> Self {
        let least = match (reader.log, reader.sources.has_idle_times()) {
            (Some(_), _) => LOG_ERROR,
            (None, true) => SAMPLE_ERROR,
            (None, false) => COUNTERS_ERROR,
        };
        let errors = [
            least * attempt.misfit.0.clamp(1.0, 1000.0).cbrt(),
            PASSING_ERROR * attempt.passing.min(1.0),
            missed_share.max(0.6).ln(),
            // All members share one curve of the day, and one count of the reads.
            SAMPLE_ERROR * f64::from(!attempt.reading.day.is_even()),
            2.0 / (reader.today.reads_per_s
                * reader.log.map_or(reader.today.seconds, |log| log.seconds))
            .max(1.0)
            .sqrt(),
        ];
        let misses_per_s = reader.today.misses_per_s().unwrap_or(f64::INFINITY);
        let is_sample_of_full = attempt.reading.evicts && reader.log.is_none();
        Self {
            error: errors.into_iter().fold(0.0, f64::hypot),
            unknown_reads: reader
                .log
                .map_or(0.0, |log| UNKNOWN_REQUESTS / log.requests.max(1) as f64),
            sampled_keys: is_sample_of_full.then(|| reader.sources.keys()),
            growth_error: reader.log.map_or(SAMPLE_GROWTH_ERROR, |_| 0.0),
            evicts_soon: attempt.fit.age < SHOWN_AGE_MIN_S,
            is_unexplained: reader.log.is_none()
                && attempt.misfit.0 > MISFIT_NOTED
                && attempt.fit.other_misses.median() > UNEXPLAINED_MAX * misses_per_s,
        }
    }

    /// With known classes, only the formulas are approximate.
    pub(super) fn of_formulas() -> Self {
        Self {
            error: LOG_ERROR,
            ..Self::default()
        }
    }

    /// Allows for an error as large as that of a figure of today.
    pub(crate) fn widen(&mut self, model: f64, server: f64) {
        self.error = self.error.hypot((model / server).clamp(0.1, 10.0).ln());
    }

    /// Returns the median of the members' miss `ratios` with its interval.
    pub(crate) fn estimate(&self, ratios: Members, cache: Extrapolation) -> Estimate {
        let larger = self
            .sampled_keys
            .map_or(1.0, |today| (cache.keys / today).clamp(1.0, 10.0));
        let errors = [
            cache.distance * self.error,
            cache.chance,
            cache.correction,
            POLICY_EFFECT_ERROR * cache.policy_effect,
            LONGER_TTL_ERROR * cache.longer_ttl.clamp(1.0, 100.0).ln(),
            LARGER_CACHE_ERROR * larger.ln().max(cache.beyond_full),
        ];
        let error = errors.into_iter().fold(0.0, f64::hypot);
        let [value, low, high] = [0.5, 0.05, 0.95].map(|share| ratios.quantile(share).max(1e-12));
        let factor = |end: f64| (end / value).ln().hypot(error).exp();
        let continued = if cache.continues_footprint {
            CONTINUED_MISSES
        } else {
            1.0
        };
        let is_unseen = self.is_unexplained || larger > UNSEEN_FROM && self.evicts_soon;
        Estimate {
            value: value.min(1.0),
            low: if is_unseen {
                0.0
            } else {
                (value
                    / factor(low)
                        .ln()
                        .hypot(self.growth_error * cache.traffic_factor.max(1.0).ln())
                        .exp())
                .min(1.0)
            },
            high: (value * factor(high) * continued + self.unknown_reads * cache.distance).min(1.0),
        }
    }
}
