//! What the measured errors of the method mean for the choice of nodes, and for the claim that none are enough.
//!
//! The prediction errors were measured with the applications in `tests/applications/`, and are listed in `docs/methods.md`.

use super::orders::Candidate;
use super::sale::Sale;
use super::situation::{ALIKE, Outcome};
use crate::answer::{Estimate, Goal};
use crate::details::Verdict;

/// In nine of ten plans, the true load of the database was at most this many times the predicted one.
const LOAD_MARGIN: f64 = 1.08;
/// The usual error of the memory that keys need.
const MEMORY_MARGIN: f64 = 1.05;
/// The largest share of today's load that did not grow with the traffic, which no source shows. It was that of a crawler, and made the
/// true load at three times the traffic 63% of the predicted one.
const CONSTANT_SHARE_MAX: f64 = 0.55;

/// The load for which nodes are chosen. A wide interval shows that this plan is less exact than the usual one.
pub(crate) fn cautious(load: Estimate) -> f64 {
    (LOAD_MARGIN * load.value).max(load.value.midpoint(load.high))
}

/// Returns the cheapest candidate that keeps the limit with the margin, or beyond which more memory hardly helps.
pub(crate) fn with_margin<'a>(
    sale: &Sale,
    goal: Goal,
    candidates: &'a [Candidate],
) -> Option<&'a Candidate> {
    let Goal::DatabaseLimitPerS(limit) = goal else {
        return None;
    };
    let largest = candidates
        .last()
        .filter(|largest| largest.order.satisfies_goal)?;
    let is_safe = |candidate: &&Candidate| {
        let order = &candidate.order;
        let fuller = sale.curve.at(order.cache_bytes as f64 / MEMORY_MARGIN);
        let load = order.database_per_s;
        order.satisfies_goal
            && fuller.database.value * sale.reads_per_s <= limit
            && (cautious(load) <= limit || load.value <= ALIKE * largest.order.database_per_s.value)
    };
    candidates.iter().find(is_safe).or(Some(largest))
}

/// The lowest load that neither the interval nor the measured errors rule out, with `factor` times today's traffic.
pub(crate) fn lowest(load: Estimate, factor: f64) -> f64 {
    load.low
        .min(load.value * (1.0 - CONSTANT_SHARE_MAX + CONSTANT_SHARE_MAX / factor.max(1.0)))
}

impl Outcome {
    pub(crate) fn verdict(&self, goal: Goal) -> Verdict {
        let may_be_enough = |candidate: &Candidate| {
            candidate.order.cache_bytes as f64 >= self.forecast.least_at_best_bytes
                && matches!(goal, Goal::DatabaseLimitPerS(limit) if lowest(candidate.order.database_per_s, self.scenario().factor) <= limit)
        };
        if self.order.satisfies_goal {
            Verdict::Enough
        } else if self.candidates.iter().any(may_be_enough) {
            Verdict::Undecided
        } else {
            Verdict::NotEnough
        }
    }

    /// Says what the margin costs, or that the recommended nodes lack it.
    pub(crate) fn margin_note(&self, goal: Goal) -> Option<String> {
        let Goal::DatabaseLimitPerS(limit) = goal else {
            return None;
        };
        let cheapest = self
            .candidates
            .iter()
            .find(|candidate| candidate.order.satisfies_goal)?;
        if cautious(self.order.database_per_s) > limit {
            Some("The predicted load is so close to the database's limit that a normal prediction error could exceed it. More memory \
             would hardly help.".to_owned())
        } else {
            (cheapest.cost < self.cost).then(|| {
                "Cheaper nodes would barely keep the database within its limit. The recommended ones leave a margin for prediction \
                 error.".to_owned()
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_measured_errors_count_where_an_interval_is_narrower() {
        let around_100 = |width: f64| Estimate {
            value: 100.0,
            low: 100.0 - width,
            high: 100.0 + width,
        };
        assert_eq!(
            [2.0, 50.0].map(|width| cautious(around_100(width)).round()),
            [108.0, 125.0]
        );
        assert_eq!(
            [2.0, 50.0].map(|width| lowest(around_100(width), 3.0).round()),
            [63.0, 50.0]
        );
        assert_eq!(lowest(around_100(2.0), 1.0), 98.0);
    }
}
