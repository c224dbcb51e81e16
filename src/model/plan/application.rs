//! An application between the users and a database: its servers, the place of its cache, and the database.
//!
//! With an application, the requests of a phase are page views and updates instead of commands for the cache.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::target::{ClockKind, Target};

/// The application servers that answer the requests of all phases.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Application {
    /// Where pages are cached.
    pub cache: CachePlace,
    /// The number of application servers.
    pub servers: u32,
    /// How requests are distributed over the application servers.
    pub balance: Balance,
    /// The time to live of a page in the cache server.
    pub ttl: Duration,
    /// The share by which the time to live of a page may be shorter or longer, in each cache.
    #[serde(default)]
    pub ttl_jitter: f64,
    /// How long an application server waits for the cache server, before it continues without the cache.
    pub cache_timeout: Duration,
    /// The cache in the memory of each application server.
    pub local: LocalCache,
    /// What happens to the cached page when its row changes.
    pub on_write: OnWrite,
    /// What keeps requests that miss the same page from each sending a query.
    #[serde(alias = "single_flight", deserialize_with = "protection_or_flag")]
    pub protection: Protection,
    /// The response time that 95% of the requests should not exceed. Reports compare the results with it.
    pub objective: Duration,
    /// The database.
    pub origin: Origin,
    /// What happens to the servers during the run, in order of phase and time.
    pub events: Vec<ApplicationEvent>,
}

/// What an application does about a stampede, in which many requests miss the same page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "protection", rename_all = "snake_case")]
pub enum Protection {
    /// Each request sends its own query.
    None,
    /// The requests of one application server share a query.
    SingleFlight,
    /// The requests of all servers share a query, for which one of them takes a lock in the shared cache.
    Lock,
    /// As with `lock`, but for one more TTL the requests get the old page, and do not wait.
    StaleWhileRevalidate,
    /// A hit starts a query in the background, with a probability that rises shortly before the page expires.
    EarlyRefresh,
}

impl Protection {
    pub fn of_flag(has_single_flight: bool) -> Self {
        if has_single_flight {
            Self::SingleFlight
        } else {
            Self::None
        }
    }

    /// Whether the requests of one application server share a query.
    pub fn shares_queries(self) -> bool {
        self == Self::SingleFlight || self.takes_lock()
    }

    pub fn takes_lock(self) -> bool {
        matches!(self, Self::Lock | Self::StaleWhileRevalidate)
    }
}

/// Stored results can have the flag `single_flight` instead.
fn protection_or_flag<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Protection, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Stored {
        Flag(bool),
        Named(Protection),
    }
    Ok(match Stored::deserialize(deserializer)? {
        Stored::Flag(flag) => Protection::of_flag(flag),
        Stored::Named(protection) => protection,
    })
}

/// An event at a given time in a phase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApplicationEvent {
    /// The index of the phase in which the event happens.
    pub phase: usize,
    /// The time of the event, counted from the start of the phase.
    pub at: Duration,
    /// What happens.
    pub action: ApplicationAction,
}

/// Something that happens to an application server or to the shared cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ApplicationAction {
    /// The cache server stops at once, as in a crash. In a cluster, the first master does.
    KillCache,
    /// The cache server starts again, without data.
    RestartCache,
    /// All pages are deleted from the shared cache (FLUSHALL).
    FlushCache,
    /// An application server restarts with an empty cache. Numbers start at 1.
    RestartServer(u32),
}

/// The number of masters in a distributed cache of embedded servers.
const MASTERS: u32 = 3;

/// The number of replicas of each of these masters.
const REPLICAS: u32 = 1;

impl Application {
    /// The target for the cache server of this application, instead of the workload's `target`. A distributed cache needs a
    /// cluster; if the target is a single server that was already running, the cluster consists of embedded servers.
    pub(super) fn cache_target(&self, target: Target) -> Target {
        match (self.cache, &target) {
            (CachePlace::Distributed, _) if target.is_cluster() => target,
            (CachePlace::Distributed, Target::Endpoint(_)) => Target::EmbeddedCluster {
                masters: MASTERS,
                replicas: REPLICAS,
            },
            (CachePlace::Distributed, _) => target.into_cluster(MASTERS, REPLICAS),
            (_, Target::EmbeddedCluster { .. }) => Target::Embedded {
                clock: ClockKind::Real,
            },
            (_, Target::SpawnCluster { program, .. }) => Target::Spawn {
                program: program.clone(),
            },
            _ => target,
        }
    }

    /// Within this time, a second query for an unchanged row is a duplicate.
    pub fn shortest_ttl(&self) -> Duration {
        self.ttl.mul_f64(1.0 - self.ttl_jitter)
    }

    /// Whether an event deletes all pages from the shared cache.
    #[must_use]
    pub fn flushes_cache(&self) -> bool {
        let mut events = self.events.iter();
        events.any(|event| event.action == ApplicationAction::FlushCache)
    }

    /// Whether an event stops the shared cache or starts it again.
    #[must_use]
    pub fn stops_cache(&self) -> bool {
        let mut events = self.events.iter();
        events.any(|event| event.action.stops_cache())
    }
}

impl ApplicationAction {
    /// Whether the action stops the shared cache or starts it again.
    #[must_use]
    pub fn stops_cache(self) -> bool {
        matches!(self, Self::KillCache | Self::RestartCache)
    }
}

impl fmt::Display for ApplicationAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::KillCache => f.write_str("kill cache"),
            Self::RestartCache => f.write_str("restart cache"),
            Self::FlushCache => f.write_str("flush cache"),
            Self::RestartServer(number) => write!(f, "restart server {number}"),
        }
    }
}

/// Where an application caches its pages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "cache_place", rename_all = "snake_case")]
pub enum CachePlace {
    /// There is no cache: every page view queries the database.
    None,
    /// Each application server has its own cache in its memory.
    Local,
    /// All application servers share one cache server.
    Global,
    /// All application servers share a cluster of cache servers.
    Distributed,
    /// Each application server has its own cache in front of the shared cache server, which tells it when a page has
    /// changed (CLIENT TRACKING).
    Near,
}

impl CachePlace {
    /// Whether each application server has a cache in its own memory.
    #[must_use]
    pub fn is_in_application_servers(self) -> bool {
        matches!(self, Self::Local | Self::Near)
    }

    /// Whether the application servers share a cache server or a cluster.
    #[must_use]
    pub fn is_shared(self) -> bool {
        matches!(self, Self::Global | Self::Distributed | Self::Near)
    }
}

/// How requests are distributed over application servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "balance", rename_all = "snake_case")]
pub enum Balance {
    /// Each request goes to the next server in turn.
    RoundRobin,
    /// Each request goes to a random server.
    Random,
    /// All requests for a page go to the same server.
    ByKey,
}

/// The cache in the memory of each application server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LocalCache {
    /// The size at which pages are evicted.
    pub capacity: LocalCapacity,
    /// The time to live of a page.
    pub ttl: Duration,
}

/// The capacity of a local cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LocalCapacity {
    /// The number of pages.
    Pages(u64),
    /// The size of all keys and pages in bytes.
    Bytes(u64),
}

/// What an application does with a cached page when its row changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "on_write", rename_all = "snake_case")]
pub enum OnWrite {
    /// The application deletes the page from the cache after the update.
    Invalidate,
    /// The application stores the new page in the cache after the update.
    WriteThrough,
    /// The application leaves the old page in the cache until it expires.
    Nothing,
}

/// The database that answers what the cache does not.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Origin {
    /// Which database it is.
    pub database: Database,
    /// The number of database connections of each application server.
    pub connections: u32,
}

/// A database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Database {
    /// SQLite in a temporary folder, with the tables of a small shop.
    Embedded {
        /// How long the query for a page takes if the database has nothing else to do. The amount of data is chosen
        /// accordingly.
        page_time: Duration,
    },
    /// A PostgreSQL server that cachebench starts in a temporary folder, with the tables of a small shop.
    Spawn {
        /// The name of the program on `PATH`, or its path, such as `postgres`.
        program: PathBuf,
        /// How long the query for a page takes if the database has nothing else to do.
        page_time: Duration,
    },
    /// A database that waits instead of computing.
    Fixed {
        /// How long the query for a page takes.
        page_time: Duration,
        /// How long an update takes.
        update_time: Duration,
        /// The size of each page in bytes.
        page_bytes: u64,
    },
    /// A PostgreSQL server that is already running.
    Postgres {
        /// The URL of the database, without the password.
        url: String,
        /// The password, or an empty text. It is never written to a recording.
        #[serde(skip)]
        password: String,
        /// The environment variable that holds the password, or an empty text.
        password_env: String,
        /// The query for a page. `$1` is the key.
        query: String,
        /// The statement that changes the row of a page, or an empty text. `$1` is the key.
        update: String,
    },
}
