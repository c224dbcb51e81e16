//! Whether the ranking of LRU and LFU depends on a number of commands that no source shows.

use super::predictor::Predictor;
use crate::watch::commands::deciding_guess;
use cachebench_formulas::policy::Policy;

impl Predictor {
    /// Returns the sentences for [`super::outlook::Outlook::unranked`]. It runs several simulations.
    pub fn deciding_guess(&self, policies: &[String]) -> Option<String> {
        let lfu = Policy::lfu_among(policies)?;
        if self.is_observed(&lfu) {
            return self.watched.as_ref()?.deciding_guess(&lfu);
        }
        let forecast = self.forecast(&self.scenario_of_today(1.0).with_policy(lfu.lru()));
        // Policies differ only in a cache that evicts.
        let bytes = self
            .today_bytes()
            .unwrap_or(forecast.memory.last()?.median())
            / if self.turnover.is_some() { 1.0 } else { 2.0 };
        let row = forecast
            .memory
            .partition_point(|memory| memory.median() < bytes);
        let age_s = self.idle_s(&forecast, row.min(forecast.ages.len() - 1));
        let patterns = &self.fitted.patterns;
        let places: Vec<_> = (0..patterns.len())
            .filter(|place| !forecast.protected[*place])
            .collect();
        let (names, commands): (Vec<_>, Vec<_>) = patterns
            .iter()
            .map(|pattern| (pattern.name.clone(), pattern.population.grid.usage.commands))
            .unzip();
        let evictable = self.evictable(&forecast, &places);
        // LRU does not count commands, so all guesses share its simulation.
        let mut baselines = None;
        deciding_guess(&names, &commands, |commands| {
            let baselines = baselines
                .get_or_insert_with(|| evictable.baselines(&lfu, age_s))
                .as_mut()?;
            for baseline in &mut *baselines {
                for (pattern, place) in baseline.patterns.iter_mut().zip(&evictable.places) {
                    pattern.usage.commands = commands[*place];
                }
            }
            let extra = evictable.compare(baselines, &lfu)?;
            Some(extra.values().map(|share| share.mean()).sum())
        })
    }
}
