//! The state of transactions: commands queued since MULTI, and the keys of WATCH.

use std::collections::{BTreeMap, BTreeSet};

use crate::command_info::{Command, Flags};
use crate::keyspace::Db;
use crate::resp::{Arguments, OwnedArguments};

/// A command that a client has queued between MULTI and EXEC.
#[derive(Debug)]
pub struct Queued {
    /// The queued command's entry in the command table.
    pub command: &'static Command,
    /// The name and the arguments of the queued command.
    pub words: OwnedArguments,
}

/// The commands that a client has queued since MULTI.
#[derive(Debug, Default)]
pub struct Transaction {
    queued: Vec<Queued>,
    bytes: usize,
    /// Whether a command of the transaction could not be queued, so that EXEC must fail.
    pub is_broken: bool,
    /// All command flags that at least one queued command has.
    any: Flags,
    /// Those flags of [`PERMISSIVE_FLAGS`] that at least one queued command does not have.
    lacking: Flags,
}

/// The flags `loading` and `stale`, which allow a command to run while most commands are refused: while the data set is
/// loading, or on a replica with stale data.
const PERMISSIVE_FLAGS: Flags = Flags::LOADING.and(Flags::STALE);

impl Transaction {
    /// Queues a command with the command flags that this call has. Returns `false` if the queued commands are now larger than
    /// `bytes_max`.
    pub fn queue(
        &mut self,
        (command, flags): (&'static Command, Flags),
        arguments: &Arguments<'_>,
        bytes_max: usize,
    ) -> bool {
        let words = OwnedArguments::from(*arguments);
        self.bytes += words.bytes();
        self.any = self.any.and(flags);
        self.lacking = self.lacking.and(PERMISSIVE_FLAGS.without(flags));
        self.queued.push(Queued { command, words });
        self.bytes <= bytes_max
    }

    /// The command flags of EXEC for this transaction, which depend on the queued commands. `exec` contains the flags
    /// that EXEC always has.
    #[must_use]
    pub fn flags(&self, exec: Flags) -> Flags {
        const DONE: Flags = Flags::WRITE.and(Flags::MAY_REPLICATE).and(Flags::DENYOOM);
        exec.and(self.any.common(DONE)).without(self.lacking)
    }

    /// The size of the queued commands in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The number of queued commands.
    #[must_use]
    pub fn len(&self) -> usize {
        self.queued.len()
    }

    /// Whether no command is queued.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.queued.is_empty()
    }

    /// The queued commands in order.
    pub fn iter(&self) -> impl Iterator<Item = &Queued> {
        self.queued.iter()
    }

    /// Converts the transaction to its queued commands, in order.
    #[must_use]
    pub(crate) fn into_commands(self) -> Vec<Queued> {
        self.queued
    }
}

/// A key that a client watches with WATCH, and the database that contains it.
pub(crate) type WatchedKey = (Db, Box<[u8]>);

/// The keys that clients watch with WATCH, and the clients of which a watched key has changed. Clients are identified
/// by their slots in the registry.
#[derive(Debug, Default)]
pub struct Watches {
    by_key: BTreeMap<WatchedKey, Vec<usize>>,
    changed: BTreeSet<usize>,
}

impl Watches {
    /// Whether no client watches a key.
    #[must_use]
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }

    /// Records that the client in `slot` watches a key. The client must not watch it yet.
    pub fn watch(&mut self, key: WatchedKey, slot: usize) {
        self.by_key.entry(key).or_default().push(slot);
    }

    /// Ends the watching of `keys` by the client in `slot`, and forgets that watched keys of this client have changed.
    pub fn forget(&mut self, keys: &[WatchedKey], slot: usize) {
        for key in keys {
            if let Some(slots) = self.by_key.get_mut(key) {
                slots.retain(|other| *other != slot);
                if slots.is_empty() {
                    self.by_key.remove(key);
                }
            }
        }
        self.changed.remove(&slot);
    }

    /// Records that a key has changed, for the clients that watch it with WATCH.
    pub fn touch(&mut self, db: Db, key: &[u8]) {
        if let Some(slots) = self.by_key.get(&(db, key.into())) {
            self.changed.extend(slots);
        }
    }

    /// Records that keys of `db` have changed, for the clients that watch them. This concerns only the keys for which
    /// `is_concerned` returns `true`.
    pub(crate) fn touch_where(&mut self, db: Db, mut is_concerned: impl FnMut(&[u8]) -> bool) {
        for ((of, key), slots) in &self.by_key {
            if *of == db && is_concerned(key) {
                self.changed.extend(slots);
            }
        }
    }

    /// Whether a key that the client in `slot` watches has changed.
    #[must_use]
    pub fn has_changed(&self, slot: usize) -> bool {
        self.changed.contains(&slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_seen_by_whoever_watches_the_key_until_they_begin_anew() {
        let key = |name: &[u8]| (Db::ZERO, name.into());
        let mut watches = Watches::default();
        watches.watch(key(b"a"), 1);
        watches.watch(key(b"a"), 2);
        watches.watch(key(b"b"), 3);
        watches.touch(Db::ZERO, b"a");
        assert_eq!(
            [1, 2, 3].map(|slot| watches.has_changed(slot)),
            [true, true, false]
        );
        watches.forget(&[key(b"a")], 1);
        watches.touch_where(Db::ZERO, |name| name == b"b");
        assert_eq!(
            [1, 2, 3].map(|slot| watches.has_changed(slot)),
            [false, true, true]
        );
        watches.forget(&[key(b"a")], 2);
        watches.forget(&[key(b"b")], 3);
        assert!(watches.is_empty());
    }
}
