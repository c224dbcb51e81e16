//! The answer of `cachebench plan`: which nodes to order for more traffic, why, and how sure that is.
//!
//! Ratios are between 0 and 1. "Requests" are the reads and writes of the applications that use the cache. Everything with the
//! suffix `_per_s` counts per second at the busiest time, and memory is in bytes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use cachebench_model::server_memory::ServerMemory;

/// The version of the data model that this program writes into the field `schema` of an answer.
pub const SCHEMA: &str = "cachebench.plan/1";

/// The answer to the question how much cache is needed for more traffic.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Answer {
    /// The version of the data model: `cachebench.plan/1`.
    pub schema: String,
    /// The question, with defaults for the options that the user did not give.
    pub question: Question,
    /// The data from which the answer was computed.
    pub basis: Basis,
    /// Requests per second at the sale.
    pub requests_per_s: f64,
    /// The recommended order: the cheapest that satisfies the goal (from a sample alone, with a margin), or the best one if none does.
    pub order: Order,
    /// Memory in bytes for keys, values and hash tables on all masters together that satisfies the goal: a position on the curve
    /// of the sale. Absent if no amount of memory does.
    pub needed_cache_bytes: Option<f64>,
    /// The cheapest order that satisfies the goal even at the lower end of the hit ratio's interval. Absent if no order does, or
    /// if that is the recommended order.
    pub cautious_order: Option<Order>,
    /// All orders that are worth a look: each costs more than the previous one and has a better hit ratio. The recommended order
    /// is one of them. Without prices, the cost is the memory of all nodes plus 4 GiB for each node, since more nodes are more
    /// work.
    pub candidates: Vec<Order>,
    /// Hit ratio against memory with today's traffic.
    pub today: Curve,
    /// Hit ratio against memory with the traffic of the sale.
    pub sale: Curve,
    /// The second answer, for the case that many of the keys belong to one visitor each. Absent if the user said for all keys
    /// how their number grows with traffic.
    pub if_visitors: Option<VisitorCase>,
    /// The assumptions that change the answer if they are wrong, the most important one first.
    pub assumptions: Vec<Assumption>,
    /// The memory of one node of the recommended order as a stack. The sum of its parts is the memory of the node.
    pub node_memory: Vec<MemoryPart>,
    /// What happens to the database when a master of the recommended order is lost at the busiest time.
    pub node_loss: NodeLoss,
    /// How well the same method predicts today's hit ratios from a thinned trace. Empty without a trace.
    pub self_test: Vec<SelfTestPoint>,
    /// Notes for the user in complete sentences, such as what to do if the trace is too short.
    pub notes: Vec<String>,
    /// The paths of the files with the HTML page and the plots.
    #[serde(default)]
    pub files: Vec<String>,
}

/// A number that is not known exactly.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Estimate {
    /// The most probable value.
    pub value: f64,
    /// The lower end of the interval that contains the true value nine times in ten.
    pub low: f64,
    /// The upper end of the interval that contains the true value nine times in ten.
    pub high: f64,
}

/// The question that `cachebench plan` answers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Question {
    /// The traffic of the sale divided by today's, such as 6.
    pub traffic_factor: f64,
    /// What the order has to achieve.
    pub goal: Goal,
    /// The server that will be used. It determines how much memory a key of a trace needs.
    pub server: ServerMemory,
    /// The `maxmemory-policy` for which the hit ratios were computed.
    pub policy: String,
    /// Replicas of each master.
    pub replicas_per_master: u32,
    /// Whether the nodes were chosen from the user's price list. Otherwise they have common sizes and no price.
    pub has_price_list: bool,
}

/// What an order has to achieve.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Goal {
    /// The database gets no more than this number of requests per second, which are the cache's misses.
    DatabaseLimitPerS(f64),
    /// The user gave no limit: the hit ratio is at most this much below the best one that any amount of memory can reach.
    NearBestHitRatio(f64),
}

/// The data from which the answer was computed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Basis {
    /// Whether the answer was computed from requests or from a sample of keys.
    pub source: SourceKind,
    /// Number of requests in the trace; for a sample of keys, the number of sampled keys.
    pub observations: u64,
    /// Number of different keys in the trace or on the server.
    pub keys: u64,
    /// Time that the trace covers in seconds; 0 for a sample of keys.
    pub duration_s: f64,
    /// Today's requests per second at the busiest time.
    pub requests_per_s: f64,
    /// Mean memory of a key with its value in bytes. For a trace, this is the memory on the chosen server without the hash
    /// table; for a sample of keys, it is the memory on the sampled server with the hash table.
    pub mean_key_bytes: f64,
}

/// The kinds of data from which an answer can be computed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SourceKind {
    /// The requests of a trace or a workload.
    Requests,
    /// A sample of the keys of a server or an RDB file.
    KeySample,
}

/// Nodes to order, and what they achieve at the sale.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Order {
    /// The name of the node type in the price list; empty without a price list.
    pub node_type: String,
    /// Memory of one node in bytes.
    pub node_bytes: u64,
    /// Number of masters.
    pub masters: u32,
    /// Number of replicas of all masters together.
    pub replicas: u32,
    /// The `maxmemory` to set on each node in bytes.
    pub maxmemory_bytes: u64,
    /// Room in bytes for keys, values and hash tables on all masters together: the position of the order on the curves.
    pub cache_bytes: u64,
    /// Price of all nodes per month in the currency of the price list; absent without a price list.
    pub price_per_month: Option<f64>,
    /// Share of the reads that find their key.
    pub hit_ratio: Estimate,
    /// Requests per second that reach the database: the refills of missing and stale keys, during bursts if the traffic has any.
    pub database_per_s: Estimate,
    /// Requests per second of the busiest master.
    pub busiest_master_per_s: f64,
    /// Network traffic of the busiest master in Mbit/s.
    pub busiest_master_mbit_per_s: f64,
    /// Whether the order satisfies the goal.
    pub satisfies_goal: bool,
}

/// Hit ratio against memory under an LRU policy.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Curve {
    /// The points in ascending order of memory. The hit ratio never falls.
    pub points: Vec<CurvePoint>,
}

/// The hit ratio of caches with one size of memory.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CurvePoint {
    /// Memory in bytes for keys, values and hash tables on all masters together.
    pub memory_bytes: f64,
    /// Number of keys that fit into this memory.
    pub keys: f64,
    /// Share of the reads that find their key.
    pub hit_ratio: Estimate,
}

/// The answer for the case that a share of the keys belongs to one visitor each, as sessions and carts do.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VisitorCase {
    /// The assumed share of the keys that belong to one visitor each, among the keys for which the user did not say how their
    /// number grows with traffic.
    pub visitor_share: f64,
    /// The cheapest order that satisfies the goal in this case, or the best one if none does.
    pub order: Order,
    /// Hit ratio against memory with the traffic of the sale in this case.
    pub sale: Curve,
}

/// An assumption, and how the answer changes if another value is true.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Assumption {
    /// What was assumed. This also determines the unit of `assumed` and of the `value` in `low` and `high`.
    pub kind: AssumptionKind,
    /// The assumed value, from which the answer was computed.
    pub assumed: f64,
    /// The plausible value of the assumption that needs the least memory, and what follows from it.
    pub low: AssumptionCase,
    /// The plausible value of the assumption that needs the most memory, and what follows from it.
    pub high: AssumptionCase,
}

/// What `cachebench plan` has to assume, because the data do not show it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AssumptionKind {
    /// Share of the keys that belong to one visitor each, from 0 to 1, among the keys for which the user did not say how their
    /// number grows with traffic.
    VisitorShare,
    /// How the hit ratio changes with more traffic, as the difference from the predicted hit ratio (-0.02 is two points less).
    Prediction,
    /// The traffic of the sale divided by today's.
    TrafficFactor,
    /// Memory of a key with its value in bytes.
    KeyBytes,
    /// Memory that the process takes from the machine divided by the memory that it uses (`mem_fragmentation_ratio`).
    Fragmentation,
}

/// What follows if an assumption has another value than the assumed one.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AssumptionCase {
    /// The other value of the assumption, in the same unit as the assumed one.
    pub value: f64,
    /// Hit ratio of the recommended order in this case.
    pub hit_ratio: f64,
    /// Memory in bytes that each node needs to satisfy the goal, with the number of masters of the recommended order. Absent if
    /// no amount of memory is enough.
    pub node_bytes: Option<u64>,
}

/// A part of the memory of a node.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MemoryPart {
    /// What the memory is used for.
    pub kind: MemoryPartKind,
    /// Size of this part of the memory in bytes.
    pub bytes: u64,
}

/// What the memory of a node is used for, in the order of the stack from the bottom.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MemoryPartKind {
    /// Keys, their values and the hash tables: what `maxmemory` limits.
    Keys,
    /// Memory that the allocator cannot use.
    Fragmentation,
    /// Buffers of clients and replicas, and the process itself.
    Buffers,
    /// Copies of the pages that are written to while a child process saves or synchronizes a replica.
    ForkCopies,
    /// The operating system.
    System,
    /// Memory of the node that nothing uses.
    Free,
}

/// The database load when a master is lost at the busiest time of the sale.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeLoss {
    /// Share of all requests that the lost master served. The answer assumes that the busiest master is lost.
    pub request_share: f64,
    /// Highest number of requests per second that reach the database after the loss.
    pub peak_per_s: f64,
    /// Seconds until the database load is at most 10 % higher than before if an empty node replaces the lost one at once. Absent
    /// if that takes longer than the series covers.
    pub recovery_s: Option<f64>,
    /// The database load over time. The node is lost at 0 s.
    pub series: Vec<LossPoint>,
    /// Requests for the most popular key that reach the database together, while the first of them is being answered: the
    /// stampede. An application that lets only one request load a key avoids it. Absent if the most popular key is unknown.
    pub stampede_requests: Option<f64>,
    /// The response time of the database in seconds that `stampede_requests` assumes.
    pub database_response_s: f64,
}

/// The database load at a time after the loss of a master.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LossPoint {
    /// Seconds since the loss; negative before it.
    pub at_s: f64,
    /// Requests per second that reach the database if an empty node replaces the lost one at once.
    pub empty_node_per_s: f64,
    /// Requests per second that reach the database if a replica is promoted after the failover time; the same as
    /// `empty_node_per_s` without replicas.
    pub promoted_replica_per_s: f64,
}

/// A hit ratio of today that was predicted from a trace with fewer requests, and the true one.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SelfTestPoint {
    /// Memory in bytes for keys, values and hash tables.
    pub memory_bytes: f64,
    /// The hit ratio that was predicted from the thinned trace.
    pub predicted: f64,
    /// The hit ratio of the whole trace.
    pub actual: f64,
}
