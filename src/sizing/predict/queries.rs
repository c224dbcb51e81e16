//! Which lookups ask the database in a scenario.

use super::forecast::Scenario;
use crate::fit::fitted::FittedPattern;
use cachebench_formulas::key_growth::KeyGrowth;

/// The load of the database that a pattern causes.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Queries {
    /// For each lookup that finds its key missing or stale.
    pub(crate) per_refill: f64,
    /// Per second with the recorded traffic, whatever the cache has.
    pub(crate) others_per_s: f64,
}

impl Scenario {
    pub(crate) fn queries(&self, pattern: &FittedPattern, place: usize) -> Queries {
        let costs = pattern.costs;
        if !self.reach_database[place] {
            return Queries::default();
        }
        let is_named = pattern.options.reaches_database.is_some();
        // A new visitor needs what a visitor with a lost key needs, such as a login.
        let births_per_s =
            f64::from(self.growth(pattern) == KeyGrowth::PerVisitor) * costs.births_per_s;
        let absent_per_s =
            f64::from(self.absent_is_query.unwrap_or(is_named)) * costs.unasked_per_s;
        Queries {
            per_refill: if is_named { 1.0 } else { costs.queries },
            others_per_s: costs.other_queries_per_s + costs.queries * births_per_s + absent_per_s,
        }
    }
}
