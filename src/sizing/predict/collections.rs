//! The memory of collections in the sale. Shared ones get the members of more visitors, some gain members for as long as the sale
//! lasts, and those that list the keys of a catalogue end with it.

use super::forecast::Scenario;
use super::predictor::Predictor;
use crate::chance::SIGMAS;
use crate::fit::fitted::FittedPattern;
use crate::fit::fitted::PASSING_MAX;
use crate::log::window_counts::log_growth_over_time;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_model::key_contents::Rising;

/// The memory that a key gains from so many `times` the writes of the log.
fn gained_bytes(key: &Rising, times: f64) -> f64 {
    let [.., half, all] = key.early_gains;
    // Members that come from a limited number are new less and less often.
    let slows_down = half - (all - half) > SIGMAS * (all * (1.0 - all / key.counted)).sqrt();
    let slower = log_growth_over_time(key.early_gains, times * key.writes / key.counted)
        .filter(|_| slows_down);
    key.bytes * slower.map_or(times, |growth| (all * growth.exp() / key.gains).min(times))
}

impl FittedPattern {
    /// The share of the memory that grows in proportion to the traffic, even if the keys stay the same.
    pub(crate) fn passing_share(&self, scenario: &Scenario) -> f64 {
        match &self.executed {
            _ if scenario.growth(self) == KeyGrowth::PerVisitor => 0.0,
            Some(executed) => executed.contents.passing_share,
            // A wrong guess costs refused writes only here. Hashes are mostly records.
            None => f64::from(
                scenario.policy.evicts_nothing()
                    && !matches!(self.shape.value_type.as_str(), "" | "string" | "hash"),
            ),
        }
    }

    /// The share of the memory that follows from the number of members, whatever the number of keys, and its bytes at `factor` times
    /// the recorded traffic.
    pub(crate) fn members(&self, scenario: &Scenario, factor: f64) -> (f64, f64) {
        // Without a sample, the log shows only a part of the members that a longer TTL keeps.
        let ttl_s = Some(self.population.grid.longest_ttl_s())
            .filter(|ttl_s| ttl_s.is_finite() && self.keys_today == 0.0);
        let longer = ttl_s
            .zip(self.executed.as_ref())
            .map_or(1.0, |(ttl_s, one)| (ttl_s / one.seconds).max(1.0));
        let today = (self.keys_today * self.shape.memory_bytes).max(self.peak_bytes() * longer);
        let passing = self.passing_share(scenario);
        let shared = self
            .executed
            .as_ref()
            .filter(|_| scenario.growth(self) != KeyGrowth::PerVisitor);
        let lasting = shared.map_or(0.0, |one| one.contents.lasting_share);
        (passing + lasting, today * (passing * factor + lasting))
    }

    /// The most memory that its keys had together during the log.
    pub(crate) fn peak_bytes(&self) -> f64 {
        self.executed
            .as_ref()
            .map_or(0.0, |one| one.contents.peak_bytes / one.coverage)
    }

    /// The memory that its keys gain until the end of the sale, at `factor` times the recorded traffic.
    pub(crate) fn gained_bytes(&self, scenario: &Scenario, factor: f64) -> f64 {
        let Some(executed) = self.executed.as_ref().filter(|_| !scenario.is_today) else {
            return 0.0;
        };
        // The key of a visitor grows only during the visit, and then expires.
        if self.has_ttl() && scenario.growth(self) == KeyGrowth::PerVisitor {
            return 0.0;
        }
        // A key may have got its TTL before the log began.
        let ttl_s =
            Some(self.population.grid.longest_ttl_s()).filter(|ttl_s| *ttl_s > executed.seconds);
        let lasts_s = scenario.lasts_s.min(ttl_s.unwrap_or(f64::INFINITY));
        let gained = executed
            .contents
            .rising
            .iter()
            .map(|key| gained_bytes(key, factor * lasts_s.min(key.lasts_s) / executed.seconds));
        gained.sum::<f64>() / executed.coverage
    }
}

impl Predictor {
    /// The most memory that a pattern without a TTL can have if it lists the keys of a catalogue: that for each of them once.
    pub(crate) fn listing_bytes(
        &self,
        pattern: &FittedPattern,
        scenario: &Scenario,
        oldest_s: f64,
    ) -> Option<f64> {
        let own = pattern.executed.as_ref().filter(|_| !pattern.has_ttl())?;
        let listed = &self.fitted.patterns[own.lists?];
        let (population, factor) = (
            &listed.population,
            scenario.factor * self.fitted.today.busier,
        );
        // The sample has the members for the keys that today's server has seen.
        let seen_s = if self.fitted.reading.uses_sample && pattern.keys_today > 0.0 {
            self.fitted.age_s
        } else {
            0.0
        };
        let used = population.total(|class| {
            let newcomers = if self.fitted.passing > PASSING_MAX {
                factor * class.deaths * oldest_s
            } else {
                0.0
            };
            newcomers
                + ((-class.touches * seen_s).exp() - (-factor * class.touches * oldest_s).exp())
                    .max(0.0)
        });
        let keys = own.contents.at_end.len() as u64;
        let logged = own.contents.peak_bytes + self.fitted.server.table_bytes(keys) as f64;
        let all = logged * used / listed.executed.as_ref()?.contents.written;

        (scenario.growth(listed) != KeyGrowth::PerVisitor)
            .then_some(pattern.keys_today * pattern.shape.memory_bytes + all)
    }
}
