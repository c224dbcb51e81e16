//! Chooses the nodes: the cheapest number of masters and replicas that satisfies the goal.

use std::rc::Rc;

use super::node_memory::{FRAGMENTATION, Overhead};
use super::price_list::NodeType;
use super::sale::Sale;
use crate::answer::{Goal, Order};
use crate::fit::network::mbit;
use crate::miss_curve::{hits, scaled};
use crate::popularity::Popularity;
use cachebench_model::stats::format;

/// The numbers of masters that are tried. A cluster has at least three; a single master needs no cluster.
const MASTERS: [u32; 16] = [1, 3, 4, 5, 6, 8, 10, 12, 16, 20, 24, 32, 40, 48, 64, 96];
/// Without a price list, nodes have these sizes in GiB.
const COMMON_SIZES_GIB: [u64; 10] = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512];
/// Without a price list, a node costs as much as this amount of memory, besides its own.
const COST_PER_NODE_GIB: f64 = 4.0;
/// Requests per second that a node serves if the price list does not say it. Redis 7.0 and Valkey 9.1 need 6 microseconds of
/// processor time for a request without pipelining; half of the time is kept free.
pub(crate) const NODE_REQUESTS_PER_S: f64 = 80_000.0;
/// Any node serves this network traffic in Mbit/s.
const USUAL_NETWORK_MBIT_PER_S: f64 = 1000.0;
/// The fullest master has this number of times the mean number of keys.
const FULLEST_MASTER: f64 = 1.025;
/// A more expensive order is worth a look if its hit ratio is higher by at least this difference.
const BETTER: f64 = 0.0005;

/// An order with its cost per month. Without a price list, the cost is an amount of memory.
#[derive(Debug, Clone)]
pub(crate) struct Candidate {
    pub(crate) cost: f64,
    pub(crate) order: Order,
}

/// A type of node with the `maxmemory` that its provider allows, if the price list says it.
#[derive(Debug, Clone)]
pub(crate) struct Offer {
    pub(crate) node: NodeType,
    pub(crate) usable_bytes: Option<u64>,
    pub(crate) has_burst_network: bool,
}

impl Offer {
    /// The `maxmemory` that fits into the node. The reserve of a provider is taken to cover the usual fragmentation.
    fn maxmemory(&self, overhead: Overhead) -> f64 {
        match self.usable_bytes {
            Some(usable) => usable as f64 * (FRAGMENTATION / overhead.fragmentation).min(1.0),
            None => overhead.key_bytes(self.node.memory_bytes),
        }
    }
}

pub(crate) fn offer_of<'a>(offers: &'a [Offer], order: &Order) -> Option<&'a Offer> {
    offers.iter().find(|offer| {
        offer.node.name == order.node_type && offer.node.memory_bytes == order.node_bytes
    })
}

/// Returns a note if the price list gives the bandwidth of the ordered nodes as "up to".
pub(crate) fn burst_network(offers: &[Offer], order: &Order) -> Option<String> {
    let listed = offer_of(offers, order)
        .filter(|offer| offer.has_burst_network)?
        .node
        .network_mbit_per_s?;
    Some(format!(
        "Check that the baseline bandwidth of {} is above {} Mbit/s. Its \"up to\" {} Mbit/s holds only in bursts, and the baseline of \
         small nodes can be a hundredth of that.",
        order.node_type,
        format::estimated_count(order.busiest_master_mbit_per_s),
        format::estimated_count(listed)
    ))
}

/// Nodes of common sizes, whose price is their memory.
pub(crate) fn common_nodes() -> Vec<NodeType> {
    let node = |gib: &u64| NodeType {
        name: String::new(),
        memory_bytes: gib << 30,
        price_per_month: *gib as f64 + COST_PER_NODE_GIB,
        network_mbit_per_s: None,
        requests_per_s: None,
    };
    COMMON_SIZES_GIB.iter().map(node).collect()
}

/// Returns the orders that are worth a look: each costs more than the previous one and has a better hit ratio.
pub(crate) fn candidates(
    sale: &Sale,
    goal: Goal,
    nodes: &[Offer],
    replicas_per_master: u32,
) -> Vec<Candidate> {
    let orders = orders(sale, goal, nodes, replicas_per_master);
    let orders = orders.filter(|(node, order)| overload(node, order).is_none());
    let candidates = orders.map(|(node, order)| Candidate {
        cost: node.price_per_month * f64::from(order.masters + order.replicas),
        order,
    });
    let mut candidates: Vec<Candidate> = candidates.collect();
    let keeps_data = |candidate: &Candidate| candidate.order.cache_bytes as f64 >= sale.least_bytes;
    if candidates.iter().any(keeps_data) {
        candidates.retain(keeps_data);
    }
    let hit_ratio = |candidate: &Candidate| candidate.order.hit_ratio.value;
    candidates.sort_by(|a, b| {
        a.cost
            .total_cmp(&b.cost)
            .then(hit_ratio(b).total_cmp(&hit_ratio(a)))
    });
    let mut generous_bytes = sale.generous.map(|generous| generous.bytes);
    let mut best = f64::NEG_INFINITY;
    candidates.retain(|candidate| {
        // The cheapest order that satisfies the goal, and the cheapest generous one, stay however little better they are.
        let is_better = hit_ratio(candidate) > best + BETTER
            || (candidate.order.satisfies_goal && hit_ratio(candidate) > best);
        let is_generous = generous_bytes
            .take_if(|bytes| candidate.order.cache_bytes as f64 >= *bytes)
            .is_some();
        let is_better = is_better || is_generous;
        if is_better {
            best = hit_ratio(candidate);
        }
        is_better
    });
    candidates
}

/// Returns a note about the cheapest order that has enough memory but whose nodes are too slow, if it is cheaper than `chosen`.
pub(crate) fn too_slow(
    sale: &Sale,
    goal: Goal,
    nodes: &[Offer],
    replicas_per_master: u32,
    chosen: &Order,
) -> Option<String> {
    let orders = orders(sale, goal, nodes, replicas_per_master);
    let cheaper = orders.filter(|(_, order)| {
        order.satisfies_goal && order.price_per_month < chosen.price_per_month
    });
    let too_slow = cheaper.filter_map(|(node, order)| Some((overload(node, &order)?, order)));
    let price = |order: &Order| order.price_per_month.unwrap_or_default();
    let (overload, order) = too_slow.min_by(|(_, a), (_, b)| price(a).total_cmp(&price(b)))?;
    Some(format!(
        "{} nodes of the type {} would be cheaper and have enough memory, but the busiest master would get {overload}.",
        order.masters + order.replicas,
        order.node_type,
    ))
}

/// Returns a note if the busiest master has more network traffic than usual nodes can serve, and the network of the ordered ones
/// is unknown.
pub(crate) fn unknown_network(nodes: &[Offer], order: &Order) -> Option<String> {
    let is_known =
        offer_of(nodes, order).is_some_and(|offer| offer.node.network_mbit_per_s.is_some());
    let load = order.busiest_master_mbit_per_s;
    (!is_known && load > USUAL_NETWORK_MBIT_PER_S).then(|| {
        format!(
            "The busiest master would get {:.1} Gbit/s of network traffic, and many nodes cannot serve that much. Give a price \
             list with the column `network` in Mbit/s (`--nodes nodes.csv`): the answer then has enough masters.",
            load / 1000.0
        )
    })
}

/// Returns the orders of all numbers of masters and types of nodes.
fn orders<'a>(
    sale: &'a Sale,
    goal: Goal,
    nodes: &'a [Offer],
    replicas_per_master: u32,
) -> impl Iterator<Item = (&'a NodeType, Order)> {
    let pairs = nodes
        .iter()
        .flat_map(|offer| sale.loads.iter().map(move |load| (offer, *load)));
    pairs.map(move |(offer, load)| {
        (
            &offer.node,
            order(sale, goal, offer, load, replicas_per_master),
        )
    })
}

/// Says which load of the busiest master is too high for the node, if any is.
fn overload(node: &NodeType, order: &Order) -> Option<String> {
    let excess = |load: f64, max: f64, unit: &str| {
        let [load, max] = [load, max].map(format::estimated_count);
        format!("{load} {unit}, and the node can serve {max}")
    };
    let requests_per_s = node.requests_per_s.unwrap_or(NODE_REQUESTS_PER_S);
    let network = node.network_mbit_per_s.unwrap_or(f64::INFINITY);
    if order.busiest_master_mbit_per_s > network {
        let load = order.busiest_master_mbit_per_s;
        return Some(excess(load, network, "Mbit/s of network traffic"));
    }
    let load = order.busiest_master_per_s;
    (load > requests_per_s).then(|| excess(load, requests_per_s, "requests/s"))
}

/// The load of the busiest master in a cluster.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Load {
    /// Number of masters in the cluster.
    pub(crate) masters: u32,
    /// The share of the cluster's requests that the busiest master gets.
    pub(crate) request_share: f64,
    /// The network traffic of the busiest master in bytes, for each request to the cluster.
    bytes_per_request: f64,
}

impl Load {
    /// Returns the load for each number of masters that is tried.
    pub(crate) fn all(popularity: &Popularity) -> Rc<[Self]> {
        let loads = MASTERS.map(|masters| Self {
            masters,
            request_share: popularity.busiest_share(masters),
            bytes_per_request: popularity.busiest_bytes_per_request(masters),
        });
        loads.into()
    }
}

/// Returns the cheapest order that satisfies the goal or, if none does, the cheapest of those with nearly the best hit ratio.
pub(crate) fn recommended(candidates: &[Candidate]) -> Option<&Candidate> {
    let satisfying = candidates.iter().find(|one| one.order.satisfies_goal);
    let best = candidates.last()?.order.hit_ratio.value;
    satisfying.or_else(|| {
        candidates
            .iter()
            .find(|one| one.order.hit_ratio.value >= best - 0.001)
    })
}

/// Returns how much memory each node needs so that a cluster like `order` holds a cache with so many bytes.
pub(crate) fn node_bytes_needed(
    sale: &Sale,
    cache_bytes: f64,
    order: &Order,
    nodes: &[Offer],
) -> Option<u64> {
    let masters = order.masters;
    let keys = sale.room_for(cache_bytes, masters) * fullest(masters) / f64::from(masters);
    let maxmemory = keys + sale.server_bytes.min(keys);
    let overhead = sale.overhead(
        sale.busiest_share(masters),
        sale.curve.at(cache_bytes).misses.value,
    );
    let room = offer_of(nodes, order)?.maxmemory(overhead) / order.node_bytes as f64;
    Some((maxmemory / room).ceil() as u64)
}

fn fullest(masters: u32) -> f64 {
    if masters > 1 { FULLEST_MASTER } else { 1.0 }
}

/// Computes what a cluster of such nodes achieves.
fn order(sale: &Sale, goal: Goal, offer: &Offer, load: Load, replicas_per_master: u32) -> Order {
    let (node, masters) = (&offer.node, load.masters);
    // The room for keys depends on the number of writes, the writes depend on the misses, and the misses on the room. Starting at zero
    // would count every read as a miss, and the copy-on-write reserve for those refills would keep the room too small.
    let (mut room, mut cache_bytes) = (0.0, sale.least_bytes);
    for _ in 0..4 {
        let overhead = sale.overhead(load.request_share, sale.curve.at(cache_bytes).misses.value);
        room = offer.maxmemory(overhead);
        // Nodes of a few megabytes exist only in experiments, whose servers are smaller too.
        let keys = room - sale.server_bytes.min(room / 2.0);
        cache_bytes = sale
            .cache_in(keys * f64::from(masters) / fullest(masters), masters)
            .floor();
    }
    let cache = sale.curve.at(cache_bytes);

    Order {
        node_type: node.name.clone(),
        node_bytes: node.memory_bytes,
        masters,
        replicas: masters * replicas_per_master,
        maxmemory_bytes: room as u64,
        cache_bytes: cache_bytes as u64,
        price_per_month: (!node.name.is_empty())
            .then(|| node.price_per_month * f64::from(masters * (1 + replicas_per_master))),
        hit_ratio: hits(cache.misses),
        database_per_s: scaled(cache.database, sale.reads_per_s),
        busiest_master_per_s: sale.requests_per_s * load.request_share,
        busiest_master_mbit_per_s: mbit(sale.requests_per_s * load.bytes_per_request),
        satisfies_goal: sale.satisfies(goal, cache_bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_high_load_on_a_network_of_unknown_speed_is_told() {
        let mut order = crate::fixture::answer().order;
        let nodes = |network: &str| {
            let prices = format!(
                "name,memory,price,network\n{},26 GB,10,{network}\n",
                order.node_type
            );
            let node = crate::order::price_list::PriceList::read(&prices)
                .map(|list| list.nodes)
                .unwrap()
                .remove(0);
            [Offer {
                node,
                usable_bytes: None,
                has_burst_network: false,
            }]
        };
        let (unknown, known) = (nodes(""), nodes("5000"));
        assert_eq!(unknown_network(&unknown, &order), None);
        order.busiest_master_mbit_per_s = 2340.0;
        assert_eq!(unknown_network(&known, &order), None);
        for nodes in [&unknown[..], &[]] {
            let note = unknown_network(nodes, &order).unwrap();
            assert!(note.contains("2.3 Gbit/s"), "{note}");
        }
    }
}
