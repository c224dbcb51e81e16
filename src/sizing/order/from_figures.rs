//! What a few figures of a dashboard can promise for more traffic: a generous size, or nothing.

use schemars::JsonSchema;
use serde::Serialize;

use super::margin::Generous;
use super::node_memory::FRAGMENTATION;
use super::orders::{Load, burst_network, candidates, offer_of};
use super::plan::{PlanRequest, Wishes, offers};
use super::sale::Sale;
use crate::answer::{Estimate, Goal, Order};
use crate::details::Verdict;
use crate::error::SizingError;
use crate::miss_curve::{MissCurve, MissPoint};
use crate::monitoring::History;
use crate::popularity::Popularity;

/// Today's figures for all masters together.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Figures {
    /// At the busiest time, unless `is_average` is true.
    pub requests_per_s: f64,
    /// Whether the rate or the hit ratio is a mean since the start of the server.
    pub is_average: bool,
    /// Share of the reads that find their key; absent if it was not given.
    pub hit_ratio: Option<f64>,
    /// The queries of the database: the given ones, or else the misses.
    pub database_per_s: f64,
    /// The highest memory in use that the figures show, or else `maxmemory`.
    pub used_bytes: u64,
    /// From `used_memory_peak`; absent unless that is higher.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peak_bytes: Option<u64>,
    /// Whether today's policy can evict every key, so that the cache survives a short peak; absent if the policy is unknown.
    #[serde(skip)]
    pub evicts_all: Option<bool>,
    /// The commands per second of each master; empty if unknown.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands_by_master: Vec<f64>,
    /// Absent if it was not given, and 0 without a limit.
    pub maxmemory_bytes: Option<u64>,
    /// Whether INFO shows a full server that refuses writes, so that its memory is less than its keys need.
    pub refuses_writes: bool,
    /// The part of the requests per second that are no reads, as far as INFO shows it.
    pub writes_per_s: f64,
    /// Why these are not the figures of a whole cache; absent if nothing speaks against them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flaw: Option<Flaw>,
    /// The mean bytes of a request with its reply; absent if unknown.
    pub request_bytes: Option<f64>,
    /// Present if the figures are those of the busiest time and the highest memory of a history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub history: Option<History>,
}

/// Why no size follows from the figures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Flaw {
    /// They are those of some masters of a cluster.
    PartOfCluster,
    /// The memory is less than that of an empty server.
    ImpossibleMemory,
    /// INFO counts only the reads.
    UnknownWrites,
}

/// The answer of `cachebench plan` without a source of keys.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FromFigures {
    /// The name and version of this format: `cachebench.plan-from-figures/1`.
    pub schema: &'static str,
    /// Never `not_enough`, which figures cannot show.
    pub verdict: Verdict,
    /// The figures from which the answer follows.
    pub today: Figures,
    /// The traffic of the sale divided by today's.
    pub traffic_factor: f64,
    /// Requests per second at the sale.
    pub requests_per_s: f64,
    /// Absent if it was not given.
    pub database_limit_per_s: Option<f64>,
    /// The `maxmemory` of all masters together with which the database gets at most `database_at_most_per_s`.
    pub safe_bytes: u64,
    /// A bound, not a prediction. The true load is usually half of it or less.
    pub database_at_most_per_s: f64,
    /// Present if these two follow from the daily swing of a history. It is the bound that holds without that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub without_swing: Option<Generous>,
    /// The cheapest nodes with that memory; absent unless the verdict is `enough`. Their hit ratio and their load range from the
    /// bound, which is also their `value`, to no misses. Without `request_bytes`, their network traffic is that of 1 KB for each request.
    pub order: Option<Order>,
    /// Whether the provider's `maxmemory` of these nodes is known from the price list.
    pub knows_usable_memory: bool,
    /// The requests per second that today's busiest master would get beyond its part; absent unless no node can serve that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hot_spot_per_s: Option<f64>,
    /// Notes for the user in complete sentences.
    pub notes: Vec<String>,
}

/// # Errors
///
/// When no nodes can serve the requests.
pub fn plan(
    today: Figures,
    request: &PlanRequest,
    wishes: &Wishes,
) -> Result<FromFigures, SizingError> {
    let factor = request.traffic_factor;
    let (copies, swing) = bounds(&today, factor);
    let generous = swing.unwrap_or(copies);
    let requests_per_s = today.requests_per_s * factor;
    let offers = offers(request, wishes);
    let cheapest = |popularity: &Popularity| {
        let sale = sale(&today, generous, requests_per_s, popularity);
        let all = candidates(
            &sale,
            Goal::NearBestHitRatio(0.0),
            &offers,
            request.replicas_per_master,
        );
        all.into_iter().next().map(|candidate| candidate.order)
    };
    let mut popularity = Popularity::assumed(&[], today.request_bytes.unwrap_or(1024.0));
    cheapest(&popularity).ok_or(SizingError::NoNodes { requests_per_s })?;
    popularity.of_masters.clone_from(&today.commands_by_master);
    let cheapest = cheapest(&popularity);
    let hot_spot_per_s = cheapest
        .is_none()
        .then(|| requests_per_s * popularity.largest_piece().share);
    let keeps_limit = request
        .database_limit_per_s
        .is_none_or(|limit| generous.database_per_s <= limit && !today.is_average);
    let is_sound = keeps_limit && !today.refuses_writes && today.flaw.is_none();
    let order = cheapest.filter(|order| is_sound && order.cache_bytes as f64 >= generous.bytes);
    let notes = [
        today
            .history
            .as_ref()
            .map(|history| history_note(history, swing.err())),
        order
            .as_ref()
            .and_then(|order| super::hot_spot::note(&popularity, &[], order)),
        order
            .as_ref()
            .and_then(|order| burst_network(&offers, order)),
    ];
    Ok(FromFigures {
        schema: "cachebench.plan-from-figures/1",
        verdict: order
            .as_ref()
            .map_or(Verdict::Undecided, |_| Verdict::Enough),
        traffic_factor: request.traffic_factor,
        requests_per_s,
        database_limit_per_s: request.database_limit_per_s,
        safe_bytes: generous.bytes.ceil() as u64,
        database_at_most_per_s: generous.database_per_s,
        knows_usable_memory: order
            .as_ref()
            .and_then(|order| offer_of(&offers, order)?.usable_bytes)
            .is_some(),
        without_swing: swing.ok().map(|_| copies),
        notes: notes.into_iter().flatten().collect(),
        hot_spot_per_s,
        order,
        today,
    })
}

/// Returns the bound of `factor` copies of today's cache, and that from the daily swing or why there is none.
fn bounds(today: &Figures, factor: f64) -> (Generous, Result<Generous, &'static str>) {
    let used = today.used_bytes as f64;
    let peak = today.peak_bytes.unwrap_or(0) as f64;
    // Today's peak must fit in any case. If it cannot be evicted, it grows with the traffic like the rest.
    let grown = used.max(if today.evicts_all == Some(false) {
        peak
    } else {
        peak / factor
    });
    let Some(history) = &today.history else {
        return (
            Generous::of(grown, today.database_per_s, factor),
            Err("there is no history"),
        );
    };
    let swing = history.swing_bound(factor);
    (
        Generous::of(grown * factor, history.misses_of_copies(factor), 1.0),
        swing.map(|(bytes, misses)| Generous::of((bytes * grown / used).max(peak), misses, 1.0)),
    )
}

fn history_note(history: &History, without_swing: Option<&str>) -> String {
    let memory = (history.highest_bytes > 0)
        .then(|| format!(", and from the highest memory ({})", history.highest_at));
    let why =
        without_swing.map(|why| format!(" The daily swing gives no tighter bound, because {why}."));
    format!(
        "The plan starts from {}{}.{}",
        history.busiest_time(),
        memory.unwrap_or_default(),
        why.unwrap_or_default()
    )
}

/// A sale for which only the `generous` size is known.
fn sale(today: &Figures, generous: Generous, requests_per_s: f64, popularity: &Popularity) -> Sale {
    let up_to = |high: f64| Estimate {
        value: high,
        low: 0.0,
        high,
    };
    let misses = today.hit_ratio.map_or(1.0, |hits| {
        (Generous::of(0.0, 1.0 - hits, 1.0).database_per_s).min(1.0)
    });
    let writes_per_s = requests_per_s * today.writes_per_s / today.requests_per_s;
    let reads_per_s = requests_per_s - writes_per_s;
    let mut curve = MissCurve::from_bytes(generous.bytes, 0.0);
    curve.push(MissPoint {
        bytes: generous.bytes,
        misses: up_to(misses),
        database: up_to(generous.database_per_s / reads_per_s),
        ..curve.last()
    });
    Sale {
        curve,
        warming: Vec::new(),
        least_bytes: generous.bytes,
        reads_per_s,
        database_reads_per_s: reads_per_s,
        writes_per_s,
        requests_per_s,
        loads: Load::all(popularity),
        tagged: Vec::new(),
        hottest: None,
        mean_key_bytes: 0.0,
        fragmentation: FRAGMENTATION,
        // Today's used memory includes it.
        server_bytes: 0.0,
        is_doubted: false,
        generous: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::order::orders::{Offer, common_nodes};

    /// 50k requests/s with 1% misses write so little that a node of 8 GiB has room for over 6 GiB.
    fn figures() -> Figures {
        Figures {
            history: None,
            peak_bytes: None,
            evicts_all: None,
            commands_by_master: Vec::new(),
            requests_per_s: 500.0,
            is_average: false,
            hit_ratio: Some(0.99),
            database_per_s: 5.0,
            used_bytes: 50 << 20,
            maxmemory_bytes: None,
            refuses_writes: false,
            writes_per_s: 0.0,
            flaw: None,
            request_bytes: None,
        }
    }

    fn planned(today: Figures, traffic_factor: f64) -> FromFigures {
        let request = PlanRequest {
            traffic_factor,
            database_limit_per_s: None,
            requests_per_s: None,
            server: cachebench_model::server_memory::ServerMemory::USUAL,
            node_types: Vec::new(),
            replicas_per_master: 0,
        };
        let wishes = Wishes {
            node_requests_per_s: Some(1000.0),
            ..Wishes::default()
        };
        plan(today, &request, &wishes).unwrap()
    }

    #[test]
    fn a_peak_grows_with_the_traffic_only_if_it_cannot_be_evicted() {
        let safe_mib = |evicts_all| {
            let today = Figures {
                peak_bytes: Some(200 << 20),
                evicts_all: Some(evicts_all),
                ..figures()
            };
            planned(today, 2.0).safe_bytes >> 20
        };
        assert_eq!([false, true].map(safe_mib), [440, 220]);
    }

    #[test]
    fn a_master_with_most_requests_is_not_spread_over_more_nodes() {
        let with = |commands_by_master: &[f64]| {
            let today = Figures {
                commands_by_master: commands_by_master.to_vec(),
                ..figures()
            };
            let plan = planned(today, 4.0);
            (plan.verdict, plan.hot_spot_per_s.map(f64::round))
        };
        assert_eq!(with(&[166.0, 168.0, 166.0]), (Verdict::Enough, None));
        assert_eq!(
            with(&[25.0, 450.0, 25.0]),
            (Verdict::Undecided, Some(1700.0))
        );
    }

    #[test]
    fn hits_need_no_reserve_for_writes() {
        let today = figures();
        let sale = sale(
            &today,
            Generous::of(today.used_bytes as f64, 5.0, 100.0),
            50e3,
            &Popularity::assumed(&[], 1024.0),
        );
        let offers = Vec::from_iter(common_nodes().into_iter().map(|node| Offer {
            node,
            usable_bytes: None,
            has_burst_network: false,
        }));
        let order = candidates(&sale, Goal::NearBestHitRatio(0.0), &offers, 1)
            .remove(0)
            .order;
        assert_eq!((order.masters, order.node_bytes), (1, 8 << 30));
    }
}
