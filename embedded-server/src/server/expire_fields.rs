//! Removes the expired fields of hashes, both before a command reads a hash and in the background.

use crate::keyspace::event_classes::Events;
use crate::keyspace::{Access, Db, Entry};
use crate::server::Server;
use crate::types::Value;

/// The background cycle visits at most this many hashes in one call, and removes at most this many expired fields from
/// each of them.
const BATCH: usize = 1000;

/// When the first field of a hash expires, in milliseconds since the Unix epoch. `None` means that no field has a time
/// to live, or that the value is not a hash.
fn first_expiry(entry: Entry<'_>) -> Option<u64> {
    match entry.object() {
        Ok(Value::Hash(hash)) => hash.next_expire_time(),
        _ => None,
    }
}

fn unsigned(now_ms: i64) -> u64 {
    u64::try_from(now_ms).unwrap_or(0)
}

impl Server {
    /// Runs the background cycle that removes expired fields of hashes. Returns whether there may be more expired
    /// fields.
    pub fn expire_fields(&mut self) -> bool {
        if !self.keyspace.has_active_expiry() {
            return false;
        }
        let now_ms = unsigned(self.now_ms);
        for _ in 0..BATCH {
            let Some((db, key)) = self.field_expiries.take_due(now_ms) else {
                return false;
            };
            self.expire_fields_of(db, &key, BATCH);
        }
        true
    }

    pub(super) fn has_due_fields(&self) -> bool {
        self.keyspace.has_active_expiry() && self.field_expiries.has_due(unsigned(self.now_ms))
    }

    /// Whether any hash has a field with a time to live.
    pub(crate) fn has_expiring_fields(&self) -> bool {
        self.field_expiries.keys().any(|(db, key)| {
            let entry = self.keyspace.view(*db, key);
            entry.and_then(first_expiry).is_some()
        })
    }

    /// Updates the index of hashes with expiring fields after the value of `key` has changed.
    pub(crate) fn update_field_expiry(&mut self, db: Db, key: &[u8]) {
        let first = self.first_expiry(db, key);
        if self.field_expiries.is_used || first.is_some() {
            self.field_expiries.set((db, key.into()), first);
        }
    }

    fn first_expiry(&mut self, db: Db, key: &[u8]) -> Option<u64> {
        first_expiry(self.keyspace.lookup(db, key, Access::Silent)?)
    }

    /// Removes up to `fields_max` expired fields of the hash at `key`, and the hash itself once it is empty.
    pub(crate) fn expire_fields_of(&mut self, db: Db, key: &[u8], fields_max: usize) {
        let now_ms = unsigned(self.now_ms);
        let Some(first) = self.first_expiry(db, key) else {
            return;
        };
        if first > now_ms {
            return self.field_expiries.set((db, key.into()), Some(first));
        }
        let removed = self.keyspace.edit_object(db, key, |value| match value {
            Value::Hash(hash) => Some((
                hash.remove_expired(now_ms, fields_max),
                hash.next_expire_time(),
                hash.is_empty(),
            )),
            _ => None,
        });
        let Ok(Some(Some((count, next, is_empty)))) = removed else {
            return;
        };
        self.field_expiries.set((db, key.into()), next);
        if count > 0 {
            self.notify(Events::HASH, "hexpired", db, key);
        }
        if is_empty {
            self.notify(Events::GENERIC, "del", db, key);
        }
    }
}
