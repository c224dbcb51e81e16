//! The memory that a real server needs for the hash tables of the keys in a simulated cache.

use super::setting::CacheSize;
use cachebench_model::server_memory::{KeyTables, TableOf};

/// The hash tables of a simulated cache.
pub(super) struct Tables {
    by_database: Vec<KeyTables>,
    empty: KeyTables,
    bytes: u64,
    /// The size of the cache in bytes. A table does not grow beyond it.
    limit_bytes: u64,
}

impl Tables {
    /// Returns the tables of an empty cache, or `None` if its size is not the memory of a real server.
    pub(super) fn of(size: CacheSize) -> Option<Box<Self>> {
        let CacheSize::Bytes { bytes, server } = size else {
            return None;
        };
        Some(Box::new(Self {
            by_database: Vec::new(),
            empty: KeyTables::new(server?.model()?),
            bytes: 0,
            limit_bytes: bytes,
        }))
    }

    #[inline]
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Adds `keys` keys to a table, or removes some if that is negative. All but the tables needs `used_bytes`.
    pub(super) fn add(&mut self, database: usize, table: TableOf, keys: i64, used_bytes: u64) {
        if database >= self.by_database.len() {
            self.by_database.resize(database + 1, self.empty.clone());
        }
        let free_bytes = self.limit_bytes.saturating_sub(used_bytes + self.bytes);
        let tables = &mut self.by_database[database];
        self.bytes -= tables.bytes();
        tables.add(table, None, keys, free_bytes);
        self.bytes += tables.bytes();
    }
}
