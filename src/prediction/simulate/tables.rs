//! The memory that a real server needs for the hash tables of the keys in a simulated cache.

use super::request::{KEEP, NEVER, Request};
use super::setting::CacheSize;
use crate::model::server_memory::{KeyTables, TableOf};

/// The hash tables of a simulated cache.
pub(super) struct Tables {
    tables: KeyTables,
    /// The size of the cache in bytes. A table does not grow beyond it.
    limit_bytes: u64,
    /// For each key, whether it is in the table of the keys with a TTL. Keys after the last one with a TTL are missing.
    has_ttl: Vec<bool>,
}

impl Tables {
    /// Returns the tables of an empty cache, or `None` if its size is not the memory of a real server.
    pub(super) fn of(size: CacheSize) -> Option<Box<Self>> {
        let CacheSize::Bytes { bytes, server } = size else {
            return None;
        };
        Some(Box::new(Self {
            tables: KeyTables::new(server?.model()?),
            limit_bytes: bytes,
            has_ttl: Vec::new(),
        }))
    }

    #[inline]
    pub(super) fn bytes(&self) -> u64 {
        self.tables.bytes()
    }

    /// Adds the key of `request`. All keys together need `used_bytes`.
    pub(super) fn insert(&mut self, request: &Request, used_bytes: u64) {
        self.add(TableOf::Keys, 1, used_bytes);
        self.set_ttl(request, used_bytes);
    }

    /// Follows the TTL that `request` gives its key.
    pub(super) fn set_ttl(&mut self, request: &Request, used_bytes: u64) {
        if request.ttl_ms != KEEP {
            self.set_has_ttl(request.key as usize, request.ttl_ms != NEVER, used_bytes);
        }
    }

    pub(super) fn remove(&mut self, key: u32) {
        self.add(TableOf::Keys, -1, 0);
        self.set_has_ttl(key as usize, false, 0);
    }

    fn set_has_ttl(&mut self, key: usize, has_ttl: bool, used_bytes: u64) {
        if has_ttl && key >= self.has_ttl.len() {
            self.has_ttl.resize(key + 1, false);
        }
        if let Some(known) = self.has_ttl.get_mut(key) {
            let had_ttl = std::mem::replace(known, has_ttl);
            self.add(
                TableOf::Expires,
                i64::from(has_ttl) - i64::from(had_ttl),
                used_bytes,
            );
        }
    }

    fn add(&mut self, table: TableOf, keys: i64, used_bytes: u64) {
        let free_bytes = self.limit_bytes.saturating_sub(used_bytes + self.bytes());
        self.tables.add(table, None, keys, free_bytes);
    }
}
