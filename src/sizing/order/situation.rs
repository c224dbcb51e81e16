//! The fitted model and the question, from which the order for any scenario is computed.

use std::rc::Rc;

use super::margin::with_margin;
use super::node_memory::FRAGMENTATION;
use super::orders::{Candidate, Load, Offer, candidates, recommended};
use super::sale::Sale;
use crate::answer::{Goal, Order};
use crate::fit::fitted::Fitted;
use crate::predict::forecast::{Forecast, Scenario};
use crate::predict::predictor::Predictor;

/// The connections of a node, if no source shows what they take.
const CLIENTS: u64 = 10;
/// Two amounts of memory or two loads of the database are alike if they differ by less than this factor.
pub(crate) const ALIKE: f64 = 1.05;

/// The model and the question of `cachebench plan`.
pub(crate) struct Situation<'a> {
    pub(crate) predictor: &'a Predictor,
    /// The model of `predictor`.
    pub(crate) fitted: &'a Fitted,
    pub(crate) goal: Goal,
    pub(crate) offers: &'a [Offer],
    pub(crate) replicas_per_master: u32,
    pub(crate) loads: Rc<[Load]>,
}

/// The order for a scenario.
pub(crate) struct Outcome {
    pub(crate) forecast: Forecast,
    pub(crate) sale: Sale,
    pub(crate) candidates: Vec<Candidate>,
    pub(crate) order: Order,
    pub(crate) cost: f64,
    pub(crate) needed_bytes: Option<f64>,
}

impl Situation<'_> {
    pub(crate) fn sale(&self, forecast: &Forecast) -> Sale {
        let (fitted, scenario) = (self.fitted, &forecast.scenario);
        let warming = forecast.warming(self.predictor);
        // An empty cache misses all lookups, but not all of them cost a query.
        let spared = fitted
            .patterns
            .iter()
            .enumerate()
            .filter_map(|(place, one)| {
                let queries = scenario.queries(one, place);
                Some(
                    one.reads_per_s?
                        - queries.others_per_s
                        - queries.per_refill * one.costs.cached_per_s.or(one.reads_per_s)?,
                )
            });
        let (today, reads_per_s) = (&fitted.today, forecast.reads_per_s * fitted.today.burst);
        let requests_per_read = today.requests_per_s / today.busier / today.reads_per_s;
        Sale {
            curve: self.predictor.curve(forecast),
            warming,
            least_bytes: forecast.least_bytes,
            reads_per_s,
            database_reads_per_s: reads_per_s
                * (1.0 - spared.sum::<f64>() / today.reads_per_s).max(0.0),
            writes_per_s: reads_per_s * (requests_per_read - 1.0).max(0.0),
            loads: Rc::clone(&self.loads),
            hottest: fitted.network.popularity.hottest(),
            mean_key_bytes: fitted.basis.mean_key_bytes,
            fragmentation: FRAGMENTATION,
            server_bytes: fitted
                .other_bytes
                .unwrap_or_else(|| fitted.server.memory().without_keys_bytes(CLIENTS))
                as f64
                + self.predictor.buffer_room(scenario, CLIENTS),
        }
    }

    /// Returns the order for a scenario, or nothing if no nodes can serve its requests.
    pub(crate) fn outcome(&self, scenario: &Scenario) -> Option<Outcome> {
        let forecast = self.predictor.forecast(scenario);
        let sale = self.sale(&forecast);
        let candidates = candidates(&sale, self.goal, self.offers, self.replicas_per_master);
        let chosen =
            with_margin(&sale, self.goal, &candidates).or_else(|| recommended(&candidates))?;
        Some(Outcome {
            order: chosen.order.clone(),
            cost: chosen.cost,
            needed_bytes: sale.needed_bytes(self.goal),
            forecast,
            sale,
            candidates,
        })
    }
}

impl Outcome {
    pub(crate) fn scenario(&self) -> &Scenario {
        &self.forecast.scenario
    }

    /// Whether this outcome needs more: first whether any order is enough counts, then the cost, then the memory.
    pub(crate) fn is_worse_than(&self, other: &Self) -> bool {
        let (load, other_load) = (
            self.order.database_per_s.value,
            other.order.database_per_s.value,
        );
        match (self.order.satisfies_goal, other.order.satisfies_goal) {
            (true, true) if self.cost != other.cost => self.cost > other.cost,
            (true, true) => self.needed_bytes > other.needed_bytes.map(|bytes| bytes * ALIKE),
            (false, false) => load > other_load * ALIKE,
            (is_enough, _) => !is_enough,
        }
    }
}
