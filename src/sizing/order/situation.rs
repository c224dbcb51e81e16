//! The fitted model and the question, from which the order for any scenario is computed.

use std::rc::Rc;

use super::margin::{Generous, with_margin};
use super::node_memory::FRAGMENTATION;
use super::orders::{Candidate, Load, Offer, candidates, recommended};
use super::sale::Sale;
use crate::answer::{Goal, Order};
use crate::fit::fitted::Fitted;
use crate::popularity::Piece;
use crate::predict::forecast::{Forecast, Scenario};
use crate::predict::predictor::Predictor;
use cachebench_formulas::members::Members;

/// The connections of a node, if no source shows what they take.
pub(super) const CLIENTS: u64 = 10;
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
    /// Whether the order meets the goal in the middle of the interval. Its `satisfies_goal` says whether that is proven.
    pub(crate) is_likely_enough: bool,
    /// The cheapest order of which that holds, if the margin has made the recommended one dearer.
    pub(crate) cheaper: Option<Order>,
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
        let visitors_reads_per_s = reads_per_s * today.visitors_share;
        let writes_per_s = visitors_reads_per_s * (requests_per_read - 1.0).max(0.0);
        // The misses do not matter if the database could take all reads, and no keys must stay.
        let needs_no_cache = forecast.least_bytes == 0.0
            && matches!(self.goal, Goal::DatabaseLimitPerS(limit) if reads_per_s + today.job.reads_per_s <= limit);
        let mut doubts = self.predictor.notes.doubts.iter();
        let is_doubted = doubts.any(|doubt| !(doubt.is_about_misses && needs_no_cache));
        Sale {
            is_doubted,
            generous: self.generous(scenario).filter(|_| is_doubted),
            curve: self.predictor.curve(forecast).map(|mut point| {
                // Whether a recording has such a peak is chance, so it widens the interval instead of moving the prediction.
                let high = point.database.high;
                point.database.high =
                    today.peak_queries_per_s(high * reads_per_s, high) / reads_per_s;
                point
            }),
            warming,
            least_bytes: forecast.least_bytes,
            reads_per_s,
            database_reads_per_s: reads_per_s
                * (1.0 - spared.sum::<f64>() / today.reads_per_s).max(0.0),
            writes_per_s,
            requests_per_s: visitors_reads_per_s + writes_per_s + today.job.reads_per_s,
            tagged: self.tagged(forecast),
            loads: Rc::clone(&self.loads),
            hottest: fitted.network.popularity.hottest,
            mean_key_bytes: fitted.basis.mean_key_bytes,
            fragmentation: FRAGMENTATION,
            server_bytes: fitted
                .other_bytes
                .unwrap_or_else(|| fitted.server.without_keys_bytes(CLIENTS))
                as f64
                + self.predictor.buffer_room(scenario, CLIENTS),
        }
    }

    fn tagged(&self, forecast: &Forecast) -> Vec<(f64, Vec<Piece>)> {
        let of_row = |(row, memory): (usize, &Members)| {
            let patterns = self.fitted.patterns.iter().enumerate();
            let tags = patterns.flat_map(|(place, pattern)| {
                let bytes =
                    forecast.patterns[place][row].bytes.median() + forecast.appended_bytes[place];
                pattern.tag_pieces(place, bytes / memory.median().max(1.0))
            });
            (memory.median(), tags.collect::<Vec<_>>())
        };
        let rows = forecast.memory.iter().enumerate().map(of_row);
        rows.filter(|(_, tags)| !tags.is_empty()).collect()
    }

    /// Only a server's own figures prove anything, and only for its own TTLs and policy.
    fn generous(&self, scenario: &Scenario) -> Option<Generous> {
        let fitted = self.fitted;
        let is_unchanged = scenario.ttls_s.iter().all(Option::is_none)
            && fitted.policy.as_ref() == Some(&scenario.policy);
        let patterns = fitted.patterns.iter().enumerate();
        let others: f64 = patterns
            .map(|(place, pattern)| scenario.queries(pattern, place).others_per_s)
            .sum();
        let has_stale_hits = fitted
            .patterns
            .iter()
            .any(|pattern| pattern.population.grid.usage.stale_s.is_finite());
        let queries = (fitted.today.misses_per_s()? + others) * fitted.today.burst;
        let queries = fitted
            .today
            .peak_queries_per_s(queries, 1.0 - fitted.today.hit_ratio?);
        let bytes = self
            .predictor
            .today_bytes()
            .filter(|_| is_unchanged && !has_stale_hits && fitted.other_bytes.is_some())?;
        Some(Generous::of(
            bytes,
            queries,
            scenario.factor * fitted.today.busier,
        ))
    }

    /// Returns the order for a scenario, or nothing if no nodes can serve its requests.
    pub(crate) fn outcome(&self, scenario: &Scenario) -> Option<Outcome> {
        let forecast = self.predictor.forecast(scenario);
        let sale = self.sale(&forecast);
        let mut candidates = candidates(&sale, self.goal, self.offers, self.replicas_per_master);
        let mut chosen = with_margin(&sale, self.goal, &candidates)
            .or_else(|| recommended(&candidates))?
            .clone();
        let cheapest = candidates
            .iter()
            .position(|candidate| candidate.order.satisfies_goal && candidate.cost < chosen.cost);
        let is_likely_enough = chosen.order.satisfies_goal;
        for Candidate { order, .. } in candidates.iter_mut().chain([&mut chosen]) {
            order.satisfies_goal =
                sale.is_enough(self.goal, order.cache_bytes as f64, order.database_per_s);
            sale.widen(order);
        }
        Some(Outcome {
            order: chosen.order,
            cost: chosen.cost,
            is_likely_enough,
            cheaper: cheapest.map(|place| candidates[place].order.clone()),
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
        match (self.is_likely_enough, other.is_likely_enough) {
            (true, true) if self.cost != other.cost => self.cost > other.cost,
            (true, true) => self.needed_bytes > other.needed_bytes.map(|bytes| bytes * ALIKE),
            (false, false) => load > other_load * ALIKE,
            (is_enough, _) => !is_enough,
        }
    }
}
