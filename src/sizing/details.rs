//! The parts of the answer of `cachebench plan` that explain it: the check against today, the patterns of keys, the open questions
//! and the changes that were tried. The units are those of [`super::answer`].

use schemars::JsonSchema;
use serde::Serialize;

use super::advice::ServerKind;
use super::answer::Estimate;
use super::answer::{Answer, Curve, Order};
use cachebench_formulas::key_growth::KeyGrowth;

/// The answer to the question how much cache is needed for more traffic.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DetailedAnswer {
    #[serde(flatten)]
    pub answer: Answer,
    #[serde(flatten)]
    pub details: Details,
}

#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct Details {
    #[serde(skip)]
    pub server_kind: ServerKind,
    /// Whether the sources do not show the traffic that has stored today's keys. `caveat` says why.
    #[serde(skip)]
    pub is_guess: bool,
    /// What the sources lack that can make the whole answer wrong, as complete sentences.
    pub caveat: Option<String>,
    /// Whether any available node size and count meets the goal.
    pub verdict: Option<Verdict>,
    /// Why the model is not proven well enough for its interval to call an order enough.
    pub doubts: Vec<String>,
    /// What would settle the first of the doubts.
    #[serde(skip)]
    pub remedy: Option<&'static str>,
    /// A warning if the recommended nodes would evict keys that visitors still need, such as sessions.
    #[serde(skip)]
    pub lost_keys: Option<String>,
    /// A cheaper order that meets the goal in the middle of the interval, but without a margin.
    pub cheaper_order: Option<Order>,
    /// Whether the provider's `maxmemory` of the ordered nodes is known from the price list.
    pub knows_usable_memory: bool,
    /// Whether the traffic is that which a workload states, and not fitted to requests.
    pub is_of_workload: bool,
    /// Whether the traffic has no reads, and so no hit ratio.
    pub lacks_reads: bool,
    /// What today's server would do in the sale; absent if no source shows its `maxmemory`.
    pub todays_server: Option<TodaysServer>,
    /// The command that would observe the recommended size; absent unless that size is extrapolated.
    pub advised_watch: Option<String>,
    /// Today's server next to the model of it.
    pub today_check: TodayCheck,
    /// The server that will be used, as `--memory-like` names it. In `question`, Redis 8.2 and 8.8 are both `redis-8.2`.
    pub server_name: Option<&'static str>,
    /// The key spaces of sale.yaml with the patterns for which they stand.
    pub key_spaces: Vec<KeySpaceName>,
    /// Today's `maxmemory-policy`; absent if no source shows it.
    pub policy_today: Option<String>,
    /// The traffic in bursts divided by the usual one; 1 without bursts. The loads of the database and of the nodes include it.
    pub burst_factor: f64,
    /// Whether the upper end of the database's load includes a burst of misses or a job.
    pub has_short_peaks: bool,
    /// For how many seconds the sale is taken to last.
    pub sale_lasts_s: f64,
    /// The memory in bytes for keys on all masters below which the server would reject writes, or evict keys that must stay.
    pub least_cache_bytes: f64,
    /// The patterns of key names, the one with the most memory at the sale first.
    pub patterns: Vec<PatternResult>,
    /// What no source shows and changes the answer.
    pub open_questions: Vec<OpenQuestion>,
    /// The orders with other TTLs or another policy. The first one is that without any change. Empty if nothing was tried.
    pub changes: Vec<Change>,
    /// The place in `changes` of the cheapest one that satisfies the goal; absent if none does.
    pub cheapest_change: Option<usize>,
    /// What happens if the sale begins with empty nodes.
    pub warming: Option<Warming>,
    /// What happens if it begins with today's keys. All other figures describe the steady state that follows.
    pub start: Option<Start>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// The recommended nodes meet the goal even at the bad end of the interval, and the model reproduces today's server.
    Enough,
    /// That is not proven for any nodes, but the goal lies within the error of the prediction.
    Undecided,
    /// None do, even at the good end of that error.
    NotEnough,
}

/// Today's server next to the model of it. A figure is absent if no source has the server's.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct TodayCheck {
    /// The position of today's server on the curve `today`: the memory of its keys on the server that will be used.
    pub memory_bytes: Option<f64>,
    /// Share of the reads that find their key.
    pub hit_ratio: Option<Compared>,
    /// Number of keys.
    pub keys: Option<Compared>,
    /// Keys that are evicted or expire per second.
    pub removed_per_s: Option<Compared>,
    /// The traffic between the clients and all servers in Mbit/s. `model` is what the sizes of the keys explain; the plan uses `server`.
    pub network_mbit_per_s: Option<Compared>,
    /// The mean deviance of the counts of the pattern that the model describes worst. It is about 1 if only chance causes it.
    pub misfit: f64,
}

/// Today's server with the traffic, the TTLs and the policy of the sale.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct TodaysServer {
    /// That of all masters together; 0 without a limit.
    pub maxmemory_bytes: u64,
    /// Whether that memory meets the goal.
    pub memory: Verdict,
    /// Whether it has room for the keys that must stay.
    pub holds_keys: bool,
    /// Whether the figures are clearly better with other answers to the open questions.
    pub is_worst_case: bool,
    /// Whether its busiest master gets no more requests than `--node-rate`.
    pub is_fast_enough: bool,
    /// Share of the reads that find their key.
    pub hit_ratio: Estimate,
    /// Requests per second that reach the database.
    pub database_per_s: Estimate,
}

/// A key space of a workload that was written from a model.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct KeySpaceName {
    /// Its name in the workload, such as `keys1`.
    pub name: String,
    /// The pattern of the source for which it stands, such as `session:*`.
    pub pattern: String,
}

impl KeySpaceName {
    /// Says for which patterns key spaces stand, as in "`keys1` is `cart:*`, `keys2` is `page:*`".
    pub fn list(all: &[Self]) -> String {
        let names = all
            .iter()
            .map(|one| format!("`{}` is `{}`", one.name, one.pattern));
        names.collect::<Vec<_>>().join(", ")
    }
}

/// Today's server next to a model that does not reproduce it.
#[derive(Debug, Clone)]
pub struct Mismatch {
    /// What disagrees and what to do, as an error message.
    pub reason: String,
    /// The figure that disagrees with its name, unless `check` has it.
    pub cause: Option<(&'static str, Quantity, Compared)>,
    pub check: TodayCheck,
    /// The model's hit ratio against memory with today's traffic.
    pub curve: Curve,
}

#[derive(Debug, Clone, Copy)]
pub enum Quantity {
    Bytes,
    PerSecond,
}

/// A figure of today.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct Compared {
    /// The value that the server has counted.
    pub server: f64,
    /// The value of the fitted model.
    pub model: f64,
}

/// The keys whose names have the same pattern.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PatternResult {
    /// Such as `session:*`.
    pub pattern: String,
    /// How the keys are taken to grow with traffic.
    pub growth: KeyGrowth,
    /// Why, in words.
    pub growth_reason: &'static str,
    /// Their longest TTL in the sale; absent without one.
    pub ttl_s: Option<f64>,
    /// Whether the policy or the size of the order prevents their eviction.
    pub is_never_evicted: bool,
    /// Whether their misses are taken to reach the database.
    pub reaches_database: bool,
    /// The figures at today's busiest time.
    pub today: PatternFigures,
    /// The figures at the sale, with the recommended order.
    pub sale: PatternFigures,
}

impl PatternResult {
    pub const GIVEN: &str = "given with --growth";
}

/// What the keys of a pattern need and cause. A figure is absent if the sources do not show it.
#[derive(Debug, Clone, Copy, Default, Serialize, JsonSchema)]
pub struct PatternFigures {
    /// Number of keys in the cache.
    pub keys: Option<f64>,
    /// Their memory with the hash tables.
    pub memory_bytes: Option<f64>,
    /// Share of their reads that find the key.
    pub hit_ratio: Option<f64>,
    /// Their reads that do not find the key.
    pub misses_per_s: Option<f64>,
    /// The queries that they cause: the refills after misses and after stale hits.
    pub database_per_s: Option<f64>,
    /// Keys that are evicted.
    pub evicted_per_s: Option<f64>,
    /// Keys that are evicted although they are used again before their TTL ends. For sessions and carts, these are lost.
    pub lost_per_s: Option<f64>,
}

/// Something that no source shows.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct OpenQuestion {
    /// The option that answers it, such as `--growth`.
    pub option: &'static str,
    /// The question as a sentence.
    pub question: String,
    /// The answer for which the recommended order is, and then the other one. The first is the worse one.
    pub answers: [PossibleAnswer; 2],
}

/// One answer to an open question, and what follows from it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PossibleAnswer {
    /// The answer in words.
    pub answer: String,
    /// The options that give this answer.
    pub options: String,
    /// The cheapest order that satisfies the goal, or the best one if none does.
    pub order: Order,
    /// The memory for keys that satisfies the goal; absent if none does.
    pub needed_cache_bytes: Option<f64>,
    /// Hit ratio against memory with the traffic of the sale.
    pub sale: Curve,
}

/// Other TTLs or another policy, and what follows from them.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Change {
    /// The options that plan with this change; empty for no change.
    pub options: String,
    /// Whether the recommended order is for this change.
    pub is_planned: bool,
    /// The cheapest order that satisfies the goal, or the best one if none does.
    pub order: Order,
    /// The memory for keys that satisfies the goal; absent if none does.
    pub needed_cache_bytes: Option<f64>,
    /// What the change does besides, such as which keys it deletes, as sentences.
    pub consequences: Vec<String>,
}

/// The load of the database when the sale begins with empty nodes. Keys that are never evicted are taken to be copied there.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct Warming {
    /// Seconds until the load is at most 10 % higher than that of warm nodes.
    pub seconds: f64,
    /// The load in the first moment.
    pub peak_per_s: f64,
    /// The requests to the database until then, beyond those of warm nodes.
    pub extra_requests: f64,
    /// Seconds for which the load exceeds the limit of the database; absent without a limit, or if it always does.
    pub over_limit_s: Option<f64>,
    /// Seconds that the database needs at its limit for the `extra_requests`; absent without a limit.
    pub preload_s: Option<f64>,
}

/// The load of the database when the sale begins at the time of day of the capture, with today's keys in the ordered nodes, and then
/// follows the usual day.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct Start {
    /// Seconds in which the traffic rises evenly from today's to that of the sale; 0 for a jump.
    pub rise_s: f64,
    /// Whether a source shows how large today's cache is. If not, it is taken to be as large as the ordered one.
    pub knows_todays_memory: bool,
    /// The highest load.
    pub peak_per_s: f64,
    /// The times in which the load exceeds the limit of the database, the earliest first.
    pub overloads: Vec<Overload>,
    /// The keys to load before the sale; absent without an overload, if no order satisfies the goal, or if no number clearly helps.
    pub preload: Option<Preload>,
    /// The shortest rise that helps without loaded keys; absent in the same cases.
    pub slow_rise: Option<SlowRise>,
    /// Today's load, and then that until the end of the sale, but for at most five days.
    pub series: Vec<StartPoint>,
}

/// The load of the database at one time.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct StartPoint {
    /// Seconds since the traffic began to rise.
    pub at_s: f64,
    /// Requests per second that reach the database.
    pub database_per_s: f64,
}

/// A time in which the database gets more than its limit.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct Overload {
    /// Its start in seconds since the traffic began to rise.
    pub from_s: f64,
    /// Its length, at most until the end of the series.
    pub seconds: f64,
    /// Its highest load.
    pub peak_per_s: f64,
}

/// What a measure against an overload achieves.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct Relief {
    /// The highest load in the first `holds_s` seconds. It exceeds the limit only if more of this measure does not keep it either.
    pub peak_per_s: f64,
    /// The time for which the measure was chosen: until the next night, or under even traffic the whole series.
    pub holds_s: f64,
    /// The highest load after that time; 0 if the series ends there.
    pub later_peak_per_s: f64,
}

/// The most popular keys are written just before the sale, each with a random part of its TTL.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Preload {
    /// Their number, including those that the cache has anyway.
    pub keys: f64,
    /// Their patterns, the one with the most keys first.
    pub patterns: Vec<LoadedKeys>,
    #[serde(flatten)]
    pub relief: Relief,
}

/// The keys of one pattern that are loaded before the sale.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct LoadedKeys {
    /// Such as `product:*`.
    pub pattern: String,
    /// The number of its most popular keys.
    pub keys: f64,
}

/// The traffic rises evenly from today's to that of the sale.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct SlowRise {
    /// The length of the rise.
    pub seconds: f64,
    #[serde(flatten)]
    pub relief: Relief,
}
