//! An index of the hashes that have fields with a time to live.

use std::collections::{BTreeMap, BTreeSet};

use crate::keyspace::Db;

type Key = (Db, Box<[u8]>);

/// An index of hashes, sorted by the time at which their first field expires.
///
/// The index may be out of date, since a key can be deleted, renamed or overwritten without notice here. Commands therefore
/// check the hash itself; the index only tells the background cycle where to look.
#[derive(Debug, Default)]
pub struct FieldExpiries {
    by_key: BTreeMap<Key, u64>,
    by_time: BTreeSet<(u64, Key)>,
    /// Whether any field of a hash has ever had a time to live. Until then, commands need not look for expired fields.
    pub(crate) is_used: bool,
}

impl FieldExpiries {
    /// Records when the first field of a hash expires, in milliseconds since the Unix epoch; `None` if no field has a
    /// time to live.
    pub(super) fn set(&mut self, key: Key, first_ms: Option<u64>) {
        self.is_used |= first_ms.is_some();
        if let Some(old) = self.by_key.remove(&key) {
            self.by_time.remove(&(old, key.clone()));
        }
        if let Some(at) = first_ms {
            self.by_time.insert((at, key.clone()));
            self.by_key.insert(key, at);
        }
    }

    /// The keys of the hashes in the index.
    pub(super) fn keys(&self) -> impl Iterator<Item = &Key> {
        self.by_key.keys()
    }

    pub(super) fn has_due(&self, now_ms: u64) -> bool {
        self.by_time.first().is_some_and(|(at, _)| *at <= now_ms)
    }

    /// Removes and returns the key of the hash whose field expires first, if that field has expired at `now_ms`.
    pub(super) fn take_due(&mut self, now_ms: u64) -> Option<Key> {
        if !self.has_due(now_ms) {
            return None;
        }
        let (_, key) = self.by_time.pop_first()?;
        self.by_key.remove(&key);
        Some(key)
    }
}
