//! Finds the assumptions that change the answer most: computes how much memory a node needs with a low and with a high value of
//! each assumption.

use super::orders::node_bytes_needed;
use super::sale::{Sale, at_end};
use super::situation::{Outcome, Situation};
use crate::answer::{Assumption, AssumptionCase, AssumptionKind};
use crate::miss_curve::MissPoint;
use crate::predict::forecast::Scenario;
use cachebench_formulas::key_growth::KeyGrowth;

/// The traffic of the sale may be lower or higher than expected by this factor.
const TRAFFIC: f64 = 1.25;
/// Keys may become smaller or larger by this factor.
const KEY_BYTES: f64 = 1.1;
/// The low and the high `mem_fragmentation_ratio` for which the memory of a node is computed.
const FRAGMENTATION: [f64; 2] = [1.03, 1.3];

/// Computes how much memory a node needs with a low and with a high value of each assumption. The assumption with the largest
/// difference comes first.
pub(crate) fn assumptions(situation: &Situation<'_>, outcome: &Outcome) -> Vec<Assumption> {
    let (sale, order, scenario) = (&outcome.sale, &outcome.order, outcome.scenario());
    // What the order achieves in a sale for which it was not chosen, and how much memory its nodes would need there.
    let case = |value: f64, sale: &Sale| AssumptionCase {
        value,
        hit_ratio: 1.0 - sale.curve.at(order.cache_bytes as f64).misses.value,
        node_bytes: sale.needed_bytes(situation.goal).and_then(|needed| {
            // With the ordered `maxmemory`, a server keeps all keys that fit, whether the goal needs them or not.
            let is_fragmented = sale.fragmentation != outcome.sale.fragmentation;
            let stored = f64::from(is_fragmented) * sale.curve.used_bytes(order.cache_bytes as f64);
            node_bytes_needed(sale, needed.max(stored), order, situation.offers)
        }),
    };
    let other = |value: f64, other: Scenario| {
        case(
            value,
            &situation.sale(&situation.predictor.forecast(&other)),
        )
    };
    let with_factor = |factor: f64| {
        other(
            factor,
            Scenario {
                factor,
                ..scenario.clone()
            },
        )
    };
    let mut assumptions = vec![
        prediction(sale, &case),
        Assumption {
            kind: AssumptionKind::TrafficFactor,
            assumed: scenario.factor,
            low: with_factor((scenario.factor / TRAFFIC).max(1.0)),
            high: with_factor(scenario.factor * TRAFFIC),
        },
        key_bytes(sale, &case),
        fragmentation(sale, &case),
    ];
    let mut patterns = situation.fitted.patterns.iter();
    if scenario.factor > 1.0 && patterns.any(|one| one.options.growth == KeyGrowth::Unknown) {
        let with_growth = |share: f64, unknown_growth| {
            other(
                share,
                Scenario {
                    unknown_growth,
                    ..scenario.clone()
                },
            )
        };
        assumptions.push(Assumption {
            kind: AssumptionKind::VisitorShare,
            assumed: f64::from(scenario.unknown_growth == KeyGrowth::PerVisitor),
            low: with_growth(0.0, KeyGrowth::Same),
            high: with_growth(1.0, KeyGrowth::PerVisitor),
        });
    }
    assumptions.sort_by(|a, b| span(b).total_cmp(&span(a)));
    assumptions
}

type Case<'a> = dyn Fn(f64, &Sale) -> AssumptionCase + 'a;

fn prediction(sale: &Sale, case: &Case<'_>) -> Assumption {
    let predicted = case(0.0, sale).hit_ratio;
    let [low, high] = [false, true].map(|has_most| {
        let sale = Sale {
            curve: sale.curve.map(|point| at_end(point, has_most)),
            ..sale.clone()
        };
        let shifted = case(0.0, &sale);
        AssumptionCase {
            value: shifted.hit_ratio - predicted,
            ..shifted
        }
    });
    Assumption {
        kind: AssumptionKind::Prediction,
        assumed: 0.0,
        low,
        high,
    }
}

fn key_bytes(sale: &Sale, case: &Case<'_>) -> Assumption {
    let with = |factor: f64| {
        let larger = |point: MissPoint| MissPoint {
            bytes: point.bytes * factor,
            ..point
        };
        let sale = Sale {
            curve: sale.curve.map(larger),
            least_bytes: sale.least_bytes * factor,
            ..sale.clone()
        };
        case(sale.mean_key_bytes * factor, &sale)
    };
    Assumption {
        kind: AssumptionKind::KeyBytes,
        assumed: sale.mean_key_bytes,
        low: with(1.0 / KEY_BYTES),
        high: with(KEY_BYTES),
    }
}

fn fragmentation(sale: &Sale, case: &Case<'_>) -> Assumption {
    let [low, high] = FRAGMENTATION.map(|fragmentation| {
        let sale = Sale {
            fragmentation,
            ..sale.clone()
        };
        case(fragmentation, &sale)
    });
    Assumption {
        kind: AssumptionKind::Fragmentation,
        assumed: sale.fragmentation,
        low,
        high,
    }
}

/// Returns how many bytes more a node needs with the high value of an assumption than with the low one. This is infinite if no
/// amount of memory is enough for the high value. If none is enough for either value, the difference between the hit ratios is
/// returned instead.
fn span(assumption: &Assumption) -> f64 {
    let bytes = |case: AssumptionCase| case.node_bytes.map_or(f64::INFINITY, |bytes| bytes as f64);
    match (bytes(assumption.low), bytes(assumption.high)) {
        (f64::INFINITY, f64::INFINITY) => assumption.low.hit_ratio - assumption.high.hit_ratio,
        (low, high) => high - low,
    }
}
