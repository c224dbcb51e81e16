//! The time and the load of the database when the sale begins with empty nodes.

use super::sale::Sale;
use crate::answer::{Goal, Order};
use crate::details::Warming;

/// Nodes are warm when the load of the database is at most this number of times that with the full cache, and within its limit.
pub(crate) const WARM: f64 = 1.1;
/// A load that exceeds that of the full cache by less than this share of the reads counts as warm too.
const WARM_SHARE: f64 = 0.002;

pub(crate) fn warming(sale: &Sale, goal: Goal, order: &Order) -> Warming {
    let warm = order.database_per_s.value;
    let limit = match goal {
        Goal::DatabaseLimitPerS(limit) => Some(limit),
        Goal::NearBestHitRatio(_) => None,
    };
    let reachable = limit.filter(|limit| *limit >= warm);
    let nearly_warm = (WARM * warm).max(warm + WARM_SHARE * sale.reads_per_s);
    let (seconds, requests) = until(sale, nearly_warm.min(reachable.unwrap_or(f64::INFINITY)));
    let extra_requests = (requests - warm * seconds).max(0.0);
    Warming {
        seconds,
        peak_per_s: sale.database_reads_per_s,
        extra_requests,
        over_limit_s: reachable.map(|limit| until(sale, limit).0),
        preload_s: limit.map(|limit| extra_requests / limit),
    }
}

/// Returns the seconds until the load of the database has fallen to `load`, and its requests until then.
fn until(sale: &Sale, load: f64) -> (f64, f64) {
    let (mut from_s, mut from, mut requests) = (0.0, sale.database_reads_per_s, 0.0);
    for &(to_s, to) in &sale.warming {
        if from <= load {
            break;
        }
        let part = if to < load {
            (from - load) / (from - to)
        } else {
            1.0
        };
        let (seconds, to) = ((to_s - from_s) * part, to.max(load));
        requests += seconds * f64::midpoint(from, to);
        (from_s, from) = (from_s + seconds, to);
    }
    (from_s, requests)
}
