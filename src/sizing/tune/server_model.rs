//! The model of one server that gets the keys of some patterns.

use std::collections::BTreeMap;

use super::settings::{self, Settings};
use crate::fit::fitted::Fitted;
use crate::predict::forecast::{Forecast, Scenario};
use crate::predict::other_policy::yardstick;
use crate::predict::predictor::Predictor;
use cachebench_formulas::Pattern;
use cachebench_formulas::day::DAY_S;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::{Between, MEMBERS, Members};
use cachebench_formulas::policy::Policy;
use cachebench_simulator::miniature::warming::first_peak;

/// The multiples of today's traffic for which a remedy is checked.
const TRAFFIC_FACTORS: [f64; 7] = [1.0, 1.1, 1.25, 1.5, 2.0, 3.0, 5.0];

/// How `maxmemory` relates to the memory of the keys.
#[derive(Clone, Copy)]
pub(super) struct Overhead {
    pub(super) fixed_bytes: f64,
    pub(super) per_key_byte: f64,
}

impl Overhead {
    pub(super) fn room(self, maxmemory: f64) -> f64 {
        ((maxmemory - self.fixed_bytes) / self.per_key_byte).max(0.0)
    }

    fn maxmemory(self, key_bytes: f64) -> f64 {
        self.fixed_bytes + key_bytes * self.per_key_byte
    }
}

pub(super) struct ServerModel {
    predictor: Predictor,
    overhead: Overhead,
    /// The captured traffic with an LRU policy, and with any TTLs that the proposed configuration changes.
    scenario: Scenario,
    /// See [`Self::starting_empty`].
    first_wave_bytes: f64,
}

impl ServerModel {
    /// A server with the patterns of `whole` at these `places`. Large keys that a sample has missed go to it if it `has_the_rest`.
    pub(super) fn new(
        whole: &Predictor,
        places: &[usize],
        has_the_rest: bool,
        overhead: Overhead,
    ) -> Self {
        let patterns: Vec<_> = places
            .iter()
            .map(|place| whole.fitted.patterns[*place].clone())
            .collect();
        let unsampled_bytes = if has_the_rest {
            whole.fitted.unsampled_bytes
        } else {
            0.0
        };
        let mut fitted = Fitted {
            patterns,
            unsampled_bytes,
            ..whole.fitted.clone()
        };
        if places.len() < whole.fitted.patterns.len() {
            let stored = fitted.sum(|pattern| pattern.keys_today * pattern.bytes_today);
            fitted.check.memory_bytes = fitted.check.memory_bytes.map(|_| stored + unsampled_bytes);
            fitted.rise_bytes = 0.0;
        }
        let predictor = Predictor::of_model(fitted);
        let ttls_s = (predictor.fitted.patterns.iter())
            .map(|pattern| pattern.population.grid.longest_ttl_s());
        let today = predictor.scenario(1.0);
        let scenario = Scenario {
            // Keys with a long TTL reach their steady number only after that time.
            lasts_s: ttls_s
                .filter(|ttl_s| ttl_s.is_finite())
                .fold(DAY_S, f64::max),
            policy: today.policy.lru(),
            ..today
        };
        Self {
            predictor,
            overhead,
            scenario,
            first_wave_bytes: 0.0,
        }
    }

    /// Gives each pattern the TTL at its place, if there is one.
    pub(super) fn set_ttls(&mut self, ttls_s: Vec<Option<f64>>) {
        self.scenario.ttls_s = ttls_s;
    }

    fn forecast(&self, policy: Policy) -> Forecast {
        self.predictor
            .forecast(&self.scenario.clone().with_policy(policy))
    }

    /// The least `maxmemory` with which `policy` evicts no key of --keep and refuses no write, at so many times today's traffic. Where the
    /// source leaves it open, this is the upper end of the range.
    pub(super) fn needed_bytes(&self, policy: &Policy, factor: f64) -> f64 {
        let least = |policy: Policy| {
            let scenario = Scenario {
                factor,
                policy,
                unknown_growth: KeyGrowth::PerVisitor,
                ..self.scenario.clone()
            };
            let forecast = self.predictor.forecast(&scenario);
            (forecast.least_bytes, forecast.peak_bytes)
        };
        let (for_all_keys, peak) = least(Policy("noeviction".to_owned()));
        let (with_lru, _) = least(policy.lru());
        // Other policies than LRU evict young keys too, so they spare a key with a TTL only if they evict none.
        let patterns = self.predictor.fitted.patterns.iter();
        let are_protected = policy.evicts_only_with_ttl()
            && patterns
                .filter(|pattern| pattern.options.is_kept)
                .all(|pattern| !pattern.has_ttl());
        let may_evict = !policy.evicts_nothing() && (are_protected || !policy.differs_from_lru());
        let evicts_others = may_evict && with_lru < 0.98 * (for_all_keys - peak);
        self.overhead.maxmemory(if evicts_others {
            with_lru
        } else {
            for_all_keys + factor * self.first_wave_bytes
        })
    }

    /// A server that starts empty stores its popular keys at once, and has more of them just before they expire than ever after.
    pub(super) fn starting_empty(mut self) -> Self {
        let forecast = self.forecast(self.scenario.policy.clone());
        let places: Vec<usize> = (0..forecast.patterns.len()).collect();
        let patterns = self.predictor.evictable(&forecast, &places).patterns;
        let extra_bytes = |pattern: &Pattern| {
            (first_peak(pattern) - pattern.stored_keys(self.scenario.lasts_s)).max(0.0)
                * pattern.shape.memory_bytes
        };
        let expiring = patterns
            .iter()
            .filter(|pattern| pattern.usage.ttl_s.is_finite());
        self.first_wave_bytes = expiring.map(extra_bytes).sum();
        self
    }

    /// The highest multiple of today's traffic at which this `maxmemory` keeps the keys; `None` if it does not even today.
    pub(super) fn holds_for_traffic(&self, policy: &Policy, maxmemory: f64) -> Option<f64> {
        let factors = TRAFFIC_FACTORS.into_iter();
        factors
            .take_while(|factor| self.needed_bytes(policy, *factor) <= maxmemory)
            .last()
    }

    /// The misses per second of each pattern.
    pub(super) fn misses(&self, maxmemory: f64, settings: &Settings) -> BTreeMap<String, f64> {
        let [abrupt, lasting] = self
            .readings(maxmemory, std::slice::from_ref(settings))
            .swap_remove(0);
        let patterns = self.predictor.fitted.patterns.iter();
        let misses = abrupt
            .iter()
            .zip(lasting)
            .map(|(one, other)| one.midpoint(other));
        patterns
            .map(|pattern| pattern.name.clone())
            .zip(misses)
            .collect()
    }

    /// The settings with the fewest misses in this `maxmemory`.
    pub(super) fn best_settings(
        &self,
        maxmemory: f64,
        today: &Settings,
        is_volatile: bool,
    ) -> Settings {
        let Ok(best) = settings::search::<!>(today, is_volatile, |candidates| {
            let readings = self.readings(maxmemory, candidates).into_iter();
            Ok(readings
                .map(|both| both.iter().map(|misses| misses.iter().sum()).collect())
                .collect())
        });
        best
    }

    /// Predicts the misses per second of each pattern, for each of the `candidates`.
    ///
    /// A short capture does not show how hot keys cool down, so there are two predictions: one for keys that stop being
    /// read suddenly, and one for keys that lose their popularity slowly.
    fn readings(&self, maxmemory: f64, candidates: &[Settings]) -> Vec<[Vec<f64>; 2]> {
        let mut readings = Vec::new();
        let lru = |settings: &Settings| Policy(settings.policy.clone()).lru();
        for same_scope in candidates.chunk_by(|a, b| lru(a) == lru(b)) {
            readings.extend(self.readings_in_scope(maxmemory, &lru(&same_scope[0]), same_scope));
        }
        readings
    }

    /// The formulas give the misses of `lru`, and miniatures tell by how much those of the `candidates` differ.
    fn readings_in_scope(
        &self,
        maxmemory: f64,
        lru: &Policy,
        candidates: &[Settings],
    ) -> Vec<[Vec<f64>; 2]> {
        let forecast = self.forecast(lru.clone());
        let room = self.overhead.room(maxmemory);
        let places = 0..forecast.patterns.len();
        let with_lru: Vec<f64> = places
            .clone()
            .map(|place| forecast.median(place, room, |row| &row.misses_per_s))
            .collect();
        let evictable: Vec<usize> = places.filter(|place| !forecast.protected[*place]).collect();
        let sum = |value: fn(&_) -> &Members| -> f64 {
            evictable
                .iter()
                .map(|place| forecast.median(*place, room, value))
                .sum()
        };
        let age_s = eviction_age_s(&self.predictor, &forecast, room);
        let unit = yardstick(sum(|row| &row.misses_per_s), sum(|row| &row.keys) / age_s);

        let is_plain = |settings: &Settings| {
            *settings == Settings::of(&lru.0) || Policy(settings.policy.clone()).evicts_nothing()
        };
        let patterns = self.predictor.evictable(&forecast, &evictable);
        let is_tried = sum(|row| &row.evicted_per_s) > 0.0 && !candidates.iter().all(is_plain);
        let baselines = is_tried.then(|| patterns.baselines(lru, age_s)).flatten();
        let readings = |settings: &Settings| {
            let extra = match &baselines {
                Some(baselines) if !is_plain(settings) => patterns
                    .compare(baselines, &Policy(settings.text()))
                    .unwrap_or_default(),
                _ => Default::default(),
            };
            [0, MEMBERS - 1].map(|member| {
                let misses = with_lru.iter().enumerate();
                misses
                    .map(|(place, misses)| {
                        (misses + unit * extra.get(&place).map_or(0.0, |share| share[member]))
                            .max(0.0)
                    })
                    .collect()
            })
        };
        candidates.iter().map(readings).collect()
    }
}

/// The usual idle time at which LRU evicts, if the keys have this much `room`.
pub(super) fn eviction_age_s(predictor: &Predictor, forecast: &Forecast, room: f64) -> f64 {
    let found = Between::find(&forecast.memory, room);
    Members::of(|member| found[member].value(|row| predictor.idle_s(forecast, row))).median()
}
