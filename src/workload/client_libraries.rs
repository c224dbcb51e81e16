//! The client libraries that cachebench can emulate, with their default settings.
//!
//! The numbers follow from the source code of the given versions. Where a library has no such setting, they were fitted to measurements
//! on Redis 8.6 in which a master was killed, and in which replies were lost. `tests/cli/peers/client_libraries.rs` compares redis-py and
//! ioredis with their rows.

use std::time::Duration;

use serde_json::{Value, json};

use super::from_yaml::{FromText, FromYaml, Node, from_text};
use super::json_schema::{Definitions, join};
use super::problem::ProblemList;
use super::quantity::scalar;
use cachebench_model::plan::{Client, ClientLibrary, Resend, Resubscribe, Resubscriptions};
use cachebench_support::words;

/// The settings of one library, with times in milliseconds.
struct Row {
    name: &'static str,
    attempts: u32,
    /// The first delay, its growth factor, and the minimum and the maximum of all delays.
    backoff: (u64, u32, u64, u64),
    queue_timeout: Option<u64>,
    reply_timeout: Option<u64>,
    connect_timeout: u64,
    resend: Resend,
    asks_any_master: bool,
    reports_timeouts: bool,
    /// The time from a failure until the topology is queried, and the minimum time between two queries.
    refresh: Option<(u64, u64)>,
    cluster_down: Option<u64>,
    refresh_when_down: bool,
    /// What subscribers do after the loss of a node, after the loss of a shard, and after a moved slot; `None` if the library cannot
    /// subscribe in a cluster.
    subscriptions: Option<(Resubscribe, Resubscribe, Resubscribe)>,
}

const NEVER: Resubscribe = Resubscribe::Never;
const SAME: Resubscribe = Resubscribe::OnSameNode;

const fn after(milliseconds: u64) -> Resubscribe {
    Resubscribe::After(Duration::from_millis(milliseconds))
}

/// A library without time limits for requests, which sends no request again.
const SIMPLE: Row = Row {
    name: "custom",
    attempts: 1,
    backoff: (100, 2, 0, 1_000),
    queue_timeout: None,
    reply_timeout: None,
    connect_timeout: 5_000,
    resend: Resend::Never,
    asks_any_master: false,
    reports_timeouts: false,
    refresh: Some((0, 0)),
    cluster_down: None,
    refresh_when_down: true,
    subscriptions: Some((NEVER, NEVER, NEVER)),
};

#[rustfmt::skip]
const LIBRARIES: [Row; 7] = [
    Row { name: "redis-py-8.2", attempts: 11, backoff: (20, 2, 0, 1_000), reply_timeout: Some(5_000), resend: Resend::AfterBackoff,
        refresh: Some((0, 1_000)), cluster_down: Some(250), subscriptions: Some((SAME, after(5_100), NEVER)), ..SIMPLE },
    Row { name: "valkey-py-6.2", attempts: 4, backoff: (20, 1, 20, 20), reply_timeout: Some(5_000), resend: Resend::AfterBackoff,
        cluster_down: Some(250), subscriptions: Some((SAME, SAME, NEVER)), ..SIMPLE },
    // Shard channels need its option `shardedSubscribers`.
    Row { name: "ioredis-6", attempts: 17, backoff: (130, 1, 130, 130), connect_timeout: 10_000, resend: Resend::AfterBackoff,
        asks_any_master: true, reports_timeouts: true, cluster_down: Some(0),
        subscriptions: Some((after(100), after(5_800), after(200))), ..SIMPLE },
    Row { name: "node-redis-6", attempts: u32::MAX, backoff: (200, 2, 100, 500), queue_timeout: Some(5_000),
        refresh: Some((5_700, 5_000)), subscriptions: Some((after(5_800), after(5_700), after(200))), ..SIMPLE },
    Row { name: "valkey-glide-2", attempts: 4, backoff: (1_280, 1, 1_280, 1_280), queue_timeout: Some(250), reply_timeout: Some(250),
        connect_timeout: 2_000, cluster_down: Some(0), refresh_when_down: false,
        subscriptions: Some((after(200), after(5_000), after(1_000))), ..SIMPLE },
    // It has 17 attempts, but after a lost connection, every second one is spent on a redirection from another node.
    Row { name: "redis-rs-1", attempts: 9, backoff: (40, 4, 1_280, 655_000), connect_timeout: 1_000, resend: Resend::AtOnce,
        cluster_down: Some(0), refresh_when_down: false, subscriptions: Some((SAME, SAME, NEVER)), ..SIMPLE },
    Row { name: "redis-rs-1-blocking", attempts: 17, backoff: (0, 1, 0, 0), connect_timeout: 1_000, resend: Resend::AtOnce,
        refresh: None, cluster_down: Some(1_280), refresh_when_down: false, subscriptions: None, ..SIMPLE },
];

/// The name of the load generator's own clients.
const PLAIN: &str = "plain";
/// The clients with the name `name`, such as `plain` or `redis-py-8.2`.
///
/// # Errors
///
/// A message with all known names.
pub(super) fn client(name: &str) -> Result<Client, String> {
    if name == PLAIN {
        return Ok(Client::Plain);
    }
    match LIBRARIES.iter().find(|row| row.name == name) {
        Some(row) => Ok(Client::Library(Box::new(row.settings()))),
        None => {
            let names = std::iter::once(PLAIN).chain(LIBRARIES.iter().map(|row| row.name));
            Err(words::unknown("client", name, &names.collect::<Vec<_>>()))
        }
    }
}

/// The settings of a client that is described only by its parts. It never sends a request again.
pub(super) fn custom() -> ClientLibrary {
    SIMPLE.settings()
}

impl Row {
    fn settings(&self) -> ClientLibrary {
        let time = Duration::from_millis;
        let resubscriptions = |(node_lost, shard_lost, slot_moved)| Resubscriptions {
            node_lost,
            shard_lost,
            slot_moved,
        };
        let (backoff, backoff_factor, backoff_min, backoff_max) = self.backoff;
        ClientLibrary {
            name: self.name.to_owned(),
            attempts: self.attempts,
            backoff: time(backoff),
            backoff_factor,
            backoff_min: time(backoff_min),
            backoff_max: time(backoff_max),
            queue_timeout: self.queue_timeout.map(time),
            reply_timeout: self.reply_timeout.map(time),
            connect_timeout: time(self.connect_timeout),
            resend: self.resend,
            asks_any_master: self.asks_any_master,
            reports_timeouts: self.reports_timeouts,
            refresh: self.refresh.map(|(delay, _)| time(delay)),
            refresh_interval: time(self.refresh.map_or(0, |(_, interval)| interval)),
            cluster_down: self.cluster_down.map(time),
            refresh_when_down: self.refresh_when_down,
            resubscriptions: self.subscriptions.map(resubscriptions),
        }
    }
}

impl FromText for Client {
    const EXPECTED: &'static str = "the name of a client, such as redis-py-8.2";

    fn from_text(text: &str) -> Result<Self, String> {
        client(text)
    }
}

scalar!(Client, "client_name", "`plain` for the load generator's own clients, or the name of a client library with its version, such as `redis-py-8.2`.", { "type": "string" });
