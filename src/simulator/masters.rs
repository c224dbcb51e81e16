//! The masters of a shared cache, for a caller that decides request by request what to send.

use super::topology;
pub use super::topology::{failover_time, restart_time, stop_time};

use cachebench_model::plan::Plan;
use cachebench_model::recording::cache_timeline::CacheState;
use cachebench_model::server_memory::ServerMemory;
use cachebench_traffic::slot;

use super::cache::SimulatedCache;
use super::executor::Holder;
use super::request::{self, Kind, Request};
use super::setting::UNLIMITED_BYTES;
use super::{CacheSetting, CacheSize, SimulateError, caches, room_for_keys, variants};

/// The index of the master that has a key, if so many `masters` share the slots evenly.
pub fn of_name(name: &[u8], masters: usize) -> usize {
    topology::even_owner(slot::of_key(name), masters)
}

/// One master, with its share of the memory.
pub struct Master {
    /// The memory that all masters together need without any key.
    pub empty_bytes: u64,
    cache: SimulatedCache,
    server: ServerMemory,
    has_limit: bool,
}

impl Master {
    /// Creates an empty master of `plan`, which counts memory as `server` does unless the plan names another.
    pub fn new(plan: &Plan, server: ServerMemory) -> Result<Self, SimulateError> {
        let server = variants::server_of(plan, Some(server)).unwrap_or(server);
        let setting = variants::of_plan(plan, Some(server))?;
        let bytes = match room_for_keys(plan, setting).size {
            CacheSize::Bytes { bytes, .. } => bytes / plan.masters(),
            CacheSize::Keys(_) | CacheSize::Unlimited => UNLIMITED_BYTES,
        };
        let own = CacheSetting {
            size: CacheSize::Bytes {
                bytes,
                server: Some(server),
            },
            ..setting
        };
        let cache = caches::of_masters(plan, own, 1.0, plan.seed, None)
            .ok_or(SimulateError::BeladyInBytes)?;
        Ok(Self {
            empty_bytes: super::empty_bytes(plan, server),
            cache: cache.executing(false),
            server,
            has_limit: bytes < UNLIMITED_BYTES,
        })
    }

    /// Tells the eviction policy about a hit.
    #[inline]
    pub fn read(&mut self, key: u32, now_ms: u64) {
        if self.has_limit {
            self.cache
                .run(&[Request::new((now_ms, 0), key, Kind::Read)]);
        }
    }

    /// Stores a string whose name and value have these lengths. Returns false if the master refuses it.
    pub fn write(&mut self, key: u32, [name, value]: [u64; 2], ttl_ms: u64, now_ms: u64) -> bool {
        let rejected = self.cache.counts().rejected;
        self.cache.run(&[Request {
            bytes: u32::try_from(self.server.key_bytes(name, value, true)).unwrap_or(u32::MAX),
            ttl_ms: request::ttl(Some(ttl_ms.max(1))),
            ..Request::new((now_ms, 0), key, Kind::Write)
        }]);
        self.cache.counts().rejected == rejected
    }

    pub fn delete(&mut self, key: u32, now_ms: u64) {
        self.cache
            .run(&[Request::new((now_ms, 0), key, Kind::Delete)]);
    }

    /// Removes all keys, as a restart or FLUSHALL does.
    pub fn clear(&mut self) {
        self.cache.clear();
    }

    /// Advances the master's clock, and runs its active expiry.
    pub fn advance_to(&mut self, now_ms: u64) {
        self.cache.advance_to(now_ms);
    }

    /// Returns a key that the master has evicted or found expired, and has not stored again.
    pub fn take_removed(&mut self) -> Option<u32> {
        while let Some(key) = self.cache.take_evicted() {
            if !self.cache.has(key) {
                return Some(key);
            }
        }
        None
    }

    /// The memory is that of the keys and their tables.
    pub fn state(&self) -> CacheState {
        let counts = self.cache.counts();
        CacheState {
            used_memory_bytes: counts.used_bytes + counts.table_bytes,
            keys: counts.keys,
            evicted_keys: counts.evicted,
            expired_keys: counts.expired,
        }
    }
}
