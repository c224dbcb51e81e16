//! The memory beyond the mean that a server needs if it evicts nothing, because it then refuses writes at its highest moment.

use super::forecast::{Forecast, Scenario};
use super::predictor::Predictor;
use crate::chance::SIGMAS;
use crate::fit::fitted::FittedPattern;

impl FittedPattern {
    /// Whether the `new_ttl_s` of a scenario is shorter than today's.
    pub(crate) fn is_shortened_by(&self, new_ttl_s: Option<f64>) -> bool {
        new_ttl_s.is_some_and(|ttl_s| ttl_s < self.population.grid.longest_ttl_s())
    }

    /// The variance of the memory of so many `keys` with so many `bytes`, as keys and members come and go.
    fn variance(&self, keys: f64, bytes: f64, gained_bytes: f64) -> f64 {
        let (passing, member, rising) = self.executed.as_ref().map_or((0.0, 0.0, 0.0), |one| {
            let gains = one.contents.rising.iter().map(|key| key.gains);
            (
                one.contents.passing_share,
                one.contents.member_bytes,
                gains.sum(),
            )
        });
        let coming = if self.has_ttl() {
            keys * (1.0 - passing)
        } else {
            0.0
        };
        coming * self.shape.memory_bytes.powi(2) * self.by_use.idle_square
            + bytes * passing * member
            + gained_bytes.powi(2) / f64::max(rising, 1.0)
    }
}

impl Predictor {
    /// The room for bursts, for chance, and for hash tables while they double.
    pub(crate) fn peak_room(&self, forecast: &Forecast) -> f64 {
        let scenario = &forecast.scenario;
        let (mut bursts, mut chance, mut all_keys, mut with_ttl) = (0.0, 0.0, 0.0, 0.0);
        for (place, pattern) in self.fitted.patterns.iter().enumerate() {
            let Some(row) = forecast.patterns[place].last() else {
                continue;
            };
            let (keys, bytes) = (row.keys.median(), row.bytes.median());
            let living = (keys - row.expired.median()).max(f64::MIN_POSITIVE);
            let more = (living / self.recorded_keys(scenario, place, &forecast.ages)).max(1.0);
            // The log has seen its peak with today's TTL.
            let is_shortened = pattern.is_shortened_by(scenario.ttls_s[place]);
            let seen = if pattern.has_ttl() && !is_shortened {
                pattern.peak_bytes() * more * keys / living
            } else {
                0.0
            };
            bursts += (seen - bytes).max(pattern.burst_share * bytes);
            // The highest of n draws is about sqrt(2 ln n) deviations above the mean. Today's memory was one draw too.
            let draws = (scenario.lasts_s / pattern.population.grid.longest_ttl_s()).max(1.0);
            chance += (SIGMAS.powi(2) + 2.0 * draws.ln() + more)
                * pattern.variance(keys, bytes, forecast.appended_bytes[place]);
            all_keys += keys;
            with_ttl += if pattern.has_ttl() { keys } else { 0.0 };
        }
        // A sample shows only the sum of all bursts, and some of that is chance.
        let sampled = (self.fitted.rise_bytes * scenario.factor * self.fitted.today.busier)
            .hypot(chance.sqrt());
        let room = sampled.max(bursts + chance.sqrt());
        let higher = 1.0 + room / forecast.least_bytes.max(1.0);
        let table = |keys: f64| {
            self.fitted
                .server
                .table_bytes(u64::from((keys * higher) as u32)) as f64
        };
        room + table(all_keys) + table(with_ttl)
    }

    /// What the buffers of a node take beyond those of today's idle `clients`, if these grow with the traffic and are all busy.
    pub(crate) fn buffer_room(&self, scenario: &Scenario, clients: u64) -> f64 {
        if !scenario.policy.evicts_nothing() {
            return 0.0;
        }
        let [idle, busy] = self.fitted.server.client_bytes().map(|bytes| bytes as f64);
        let each =
            scenario.factor * self.fitted.today.busier * (busy + self.fitted.basis.mean_key_bytes)
                - idle;
        self.fitted.clients.unwrap_or(clients) as f64 * each.max(0.0)
    }
}
