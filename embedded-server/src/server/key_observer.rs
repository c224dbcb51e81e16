//! Tells a program that embeds the server what becomes of each key.

use super::Server;
use crate::command_info::Command;
use crate::keyspace::Db;
use crate::resp::Arguments;

/// Something that has happened to a key.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub enum KeyEvent {
    /// The command with this name has been executed for the key.
    Named {
        /// The name of the command in lower case.
        command: &'static str,
        /// Whether the command has counted a miss for any of its keys.
        has_missed: bool,
        /// Whether the key exists now.
        is_present: bool,
        /// When it expires, in milliseconds since the Unix epoch.
        expire_ms: Option<i64>,
    },
    /// A command for the key was refused for lack of memory.
    Refused,
    /// The key was evicted.
    Evicted,
}

/// Gets the time in microseconds since the Unix epoch, the database, the key and the event.
pub(super) type KeyObserver = Box<dyn FnMut(u64, Db, &[u8], KeyEvent) + Send>;

impl Server {
    /// From now on, calls `observer` for each key that a command names, and for each evicted key.
    #[doc(hidden)]
    pub fn observe_keys(
        &mut self,
        observer: impl FnMut(u64, Db, &[u8], KeyEvent) + Send + 'static,
    ) {
        self.key_observer = Some(Box::new(observer));
        self.record_removals();
    }

    #[inline(always)]
    pub(crate) fn observes_keys(&self) -> bool {
        self.key_observer.is_some()
    }

    /// Reports the keys of a command that was executed when there had been so many `misses`, or without them was refused.
    #[inline(never)]
    pub(crate) fn report_keys(
        &mut self,
        db: Db,
        (command, arguments): (&Command, &Arguments<'_>),
        misses: Option<u64>,
    ) {
        let Some(observer) = &mut self.key_observer else {
            return;
        };
        let report = |key: &[u8]| {
            let event = misses.map_or(KeyEvent::Refused, |before| {
                let entry = self.keyspace.view(db, key);
                KeyEvent::Named {
                    command: command.name,
                    has_missed: self.keyspace.counters().misses > before,
                    is_present: entry.is_some(),
                    expire_ms: entry.and_then(|entry| entry.expire_ms()),
                }
            });
            observer(self.now_us, db, key, event);
        };
        if command.only_key().is_some() {
            return command.for_each_key(arguments, report);
        }
        let mut positions = Vec::new();
        command.key_positions(arguments, &mut positions);
        positions
            .iter()
            .filter_map(|at| arguments.get(*at))
            .for_each(report);
    }

    pub(super) fn report_eviction(&mut self, db: Db, key: &[u8]) {
        if let Some(observer) = &mut self.key_observer {
            observer(self.now_us, db, key, KeyEvent::Evicted);
        }
    }
}
