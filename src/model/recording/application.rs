//! What application servers, their caches and the database did in a phase. This is part of the data model of
//! recordings.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::Latency;

/// What an application and its database did in a phase.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ApplicationRecord {
    /// The results of each application server.
    pub servers: Vec<ApplicationServer>,
    /// Number of page queries that the database answered, also for requests that failed meanwhile.
    pub queries: u64,
    /// Number of page queries that the application asked for, including those that never got a connection; absent if they were not counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asked_queries: Option<u64>,
    /// Number of page queries whose answer was already known: the database had answered the same query within the TTL,
    /// and the row had not changed since.
    pub duplicate_queries: u64,
    /// Number of requests that failed or took longer than the objective; absent if they were not counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow_requests: Option<u64>,
    /// Number of rows that were changed.
    pub updates: u64,
    /// Number of failed or timed out commands to the cache server. The application continues without the cache, so they
    /// are not errors for its users.
    pub cache_errors: u64,
    /// Time that the database took for a page query.
    pub query_time: Latency,
    /// Time that page queries waited for a free connection to the database.
    pub connection_wait: Latency,
    /// Number of page views that returned a row older than the last change committed before the request; absent if the
    /// rows have no versions.
    pub stale_reads: Option<u64>,
    /// For stale reads, the time since the row had changed.
    pub stale_age: Latency,
    /// The memory of all caches at the end of the phase.
    pub memory: CacheMemory,
    /// The load of the database over time.
    pub timeline: Vec<OriginInterval>,
}

/// The results of one application server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApplicationServer {
    /// Number of page views.
    pub views: u64,
    /// Number of page views answered from the server's own cache.
    pub local_hits: u64,
    /// Number of page views answered from the shared cache.
    pub shared_hits: u64,
    /// Number of page views that needed a row from the database, including those that waited for another request's query.
    pub misses: u64,
    /// Number of pages in the server's own cache at the end of the phase.
    pub cached_pages: u64,
    /// Size of these pages with their keys in bytes.
    pub cached_bytes: u64,
}

/// The memory that caches use, in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CacheMemory {
    /// Pages and keys in the caches of the application servers.
    pub local_bytes: u64,
    /// Increase of the memory that the cache servers use, compared with the empty servers.
    pub shared_bytes: u64,
    /// The part of `local_bytes` for pages that another cache holds too.
    pub repeated_bytes: u64,
    /// Number of different pages in all caches.
    pub distinct_pages: u64,
    /// Largest share of these pages that is missing when one server, an application server or a cache server, stops.
    pub largest_loss: f64,
}

/// The load of the database in a short period.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OriginInterval {
    /// Start in seconds since the start of the repetition.
    pub at_s: f64,
    /// Length in seconds.
    pub length_s: f64,
    /// Number of page queries that the database answered.
    pub queries: u64,
    /// Number of page queries that the application asked for.
    #[serde(default)]
    pub asked_queries: u64,
    /// Number of answered queries whose answer was already known.
    pub duplicate_queries: u64,
    /// Number of stale page views.
    pub stale_reads: u64,
    /// Longest time in seconds that a query waited for a connection.
    pub connection_wait_max_s: f64,
}
