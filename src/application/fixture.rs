//! The settings of application servers for tests.

use std::time::Duration;

use cachebench_model::plan::{
    Application, Balance, CachePlace, Database, LocalCache, LocalCapacity, OnWrite, Origin,
};

/// Returns settings in which nothing expires during a test.
pub(super) fn settings(cache: CachePlace) -> Application {
    let ttl = Duration::from_secs(600);
    Application {
        cache,
        servers: 3,
        balance: Balance::RoundRobin,
        ttl,
        cache_timeout: Duration::from_secs(60),
        local: LocalCache {
            capacity: LocalCapacity::Pages(1000),
            ttl,
        },
        on_write: OnWrite::Invalidate,
        protection: cachebench_model::plan::Protection::SingleFlight,
        ttl_jitter: 0.0,
        objective: Duration::from_millis(200),
        origin: Origin {
            database: Database::Embedded {
                page_time: Duration::from_micros(500),
            },
            connections: 2,
        },
        events: Vec::new(),
    }
}
