//! The load of the database when a master is lost at the busiest time of the sale.

use super::sale::Sale;
use super::warming::WARM;
use crate::answer::{LossPoint, NodeLoss, Order};

/// Seconds until a cluster with default settings has promoted a replica: `cluster-node-timeout` and an election.
const FAILOVER_S: f64 = 17.0;
/// A promoted replica has this number of times the misses that its master had. Reads on a master do not refresh the access
/// times on its replica, so that the promoted replica evicts the wrong keys at first.
const AFTER_FAILOVER: f64 = 1.19;
/// The response time of the database that the stampede assumes.
const DATABASE_RESPONSE_S: f64 = 0.01;
/// The times for which the database load is computed, in seconds since the loss.
const TIMES_S: [f64; 24] = [
    -10.0, 0.0, 1.0, 2.0, 3.0, 5.0, 7.0, 10.0, 13.0, 16.0, 17.0, 20.0, 30.0, 45.0, 60.0, 90.0,
    120.0, 180.0, 300.0, 600.0, 1200.0, 1800.0, 3600.0, 7200.0,
];

/// Computes what follows when the busiest master of an order is lost.
pub(crate) fn node_loss(sale: &Sale, order: &Order) -> NodeLoss {
    let share = sale.busiest_share(order.masters);
    let before = order.database_per_s.value;
    let misses = Misses {
        sale,
        before,
        share,
    };
    let series = TIMES_S.map(|at_s| LossPoint {
        at_s,
        empty_node_per_s: misses.with_empty_node(at_s),
        promoted_replica_per_s: match order.replicas {
            0 => misses.with_empty_node(at_s),
            _ => misses.with_replica(at_s, sale.curve.at(order.cache_bytes as f64).seconds),
        },
    });
    let recovered =
        |point: &&LossPoint| point.at_s >= 0.0 && point.empty_node_per_s <= WARM * before;
    let hottest_per_s = sale.hottest.map(|share| share * sale.reads_per_s);
    NodeLoss {
        request_share: share,
        peak_per_s: misses.with_empty_node(0.0),
        recovery_s: series.iter().find(recovered).map(|point| point.at_s),
        series: series.to_vec(),
        stampede_requests: hottest_per_s.map(|rate| rate * DATABASE_RESPONSE_S),
        database_response_s: DATABASE_RESPONSE_S,
    }
}

/// The misses per second around the loss of a master at 0 s.
struct Misses<'a> {
    sale: &'a Sale,
    /// Misses per second before the loss.
    before: f64,
    /// Share of the requests that the lost master served.
    share: f64,
}

impl Misses<'_> {
    /// Returns the misses per second if an empty node replaces the lost master at once. It finds only keys that were accessed
    /// since the loss.
    fn with_empty_node(&self, at_s: f64) -> f64 {
        if at_s < 0.0 {
            return self.before;
        }
        let lost = self.sale.database_after(at_s);
        self.before + self.share * (lost - self.before).max(0.0)
    }

    /// Returns the misses per second if a replica is promoted. Until then, all requests for the keys of the lost master reach
    /// the database. The replica has more misses than its master until it has replaced its keys, which takes `kept_s`.
    fn with_replica(&self, at_s: f64, kept_s: f64) -> f64 {
        if (0.0..FAILOVER_S).contains(&at_s) {
            return self.with_empty_node(0.0);
        }
        let is_affected = at_s >= 0.0 && at_s < FAILOVER_S + kept_s;
        let extra = if is_affected {
            AFTER_FAILOVER - 1.0
        } else {
            0.0
        };
        self.before * (1.0 + self.share * extra)
    }
}
