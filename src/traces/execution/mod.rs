//! Executes a log of commands in the keyspace of the embedded server, without sockets and in virtual time, and tells what each
//! command does to keys. The rules of commands are therefore written only once, in the server.
//!
//! [`Execution`] is a server without a memory limit. A simulated cache has a [`Store`] of its own, from which it removes the keys
//! that it evicts.

mod deadlines;
mod named_keys;
mod store;

pub use crate::key_numbers::KeyNumbers;
pub use crate::numbered_keys::Keys;
pub use deadlines::Deadlines;
pub use embedded_server::embed::socketless::{Arguments, DATABASES, Executable, KeyState, Words};
pub use named_keys::NamedKeys;
pub use store::Store;

use crate::trace::replayed::{Commands, Coverage, Reason, Replayed};
use crate::trace::{Exchange, Request};
use cachebench_model::server_memory::ServerMemory;

/// Something that happens to a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Event {
    /// The number of the key among the [`Keys`].
    pub key: u32,
    pub kind: EventKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventKind {
    /// A server counts this in `keyspace_hits` or `keyspace_misses`. Some hits, such as those of EXISTS and TTL, are no access for
    /// the eviction policy.
    Lookup {
        is_hit: bool,
        is_access: bool,
    },
    /// A write command has found the key, which is an access for the eviction policy.
    Access,
    /// The key was created or changed. This is its state after the command.
    Changed(KeyState),
    /// A command has removed the key, as DEL, FLUSHDB or the pop of the last element do.
    Removed,
    Expired,
}

/// What a command has done.
pub struct Executed<'a> {
    pub command: &'a Replayed<'a>,
    /// The reply in RESP2.
    pub reply: &'a [u8],
    /// How many of the fields or members that the command has asked for are missing in a key that exists.
    pub missing_fields: u64,
    /// The expirations since the previous command, then the lookups and accesses, then one change for each changed key.
    pub events: &'a [Event],
    pub keys: &'a Keys,
}

/// A server without a memory limit that executes a log.
pub struct Execution {
    commands: Commands,
    store: Store,
    keys: Keys,
    words: Words,
}

impl Execution {
    /// Creates an empty server that counts memory like `server`.
    pub fn new(server: ServerMemory) -> Self {
        Self {
            commands: Commands::default(),
            store: Store::new(server, std::iter::empty()),
            keys: Keys::new(),
            words: Words::default(),
        }
    }

    /// Takes the next record of the log, and calls `tell` for each command that is executed now. Mostly that is the command of the
    /// record.
    pub fn accept(
        &mut self,
        request: &Request<'_>,
        exchange: &Exchange,
        tell: &mut impl FnMut(&Executed<'_>),
    ) {
        self.execute(Some((request, exchange)), tell);
    }

    /// Executes the commands that still wait at the end of the log.
    pub fn finish(&mut self, tell: &mut impl FnMut(&Executed<'_>)) {
        self.execute(None, tell);
    }

    fn execute(
        &mut self,
        record: Option<(&Request<'_>, &Exchange)>,
        tell: &mut impl FnMut(&Executed<'_>),
    ) {
        let (store, keys) = (&mut self.store, &mut self.keys);
        for_each_executable(&mut self.commands, record, &mut |replayed, command| {
            self.words.clear();
            let words = self.words.push(replayed.words);
            store.events.clear();
            store.advance_to(replayed.at_ns / 1_000_000, keys);
            let arguments = self.words.command(words);
            store.execute((replayed.database, command, &arguments), &[], keys);
            store.note_uses(|database, name| Some(keys.number(database, name)), true);
            store.note_changes(keys);
            tell(&Executed {
                command: replayed,
                reply: store.reply(),
                missing_fields: missing_fields(replayed, store),
                events: &store.events,
                keys,
            });
        });
    }

    pub fn keys(&self) -> &Keys {
        &self.keys
    }

    /// What was done with the records so far.
    pub fn coverage(&self) -> &Coverage {
        self.commands.coverage()
    }
}

fn missing_fields(replayed: &Replayed<'_>, store: &Store) -> u64 {
    let is_hit = |event: &Event| matches!(event.kind, EventKind::Lookup { is_hit: true, .. });
    match store.events.iter().any(is_hit) {
        true => replayed.missing_fields(store.reply()),
        false => 0,
    }
}

/// Gives the next record of a log to `commands`, or tells it of the end of the log. Calls `execute` for each command that is due,
/// and counts those as left out that the embedded server lacks.
#[inline]
pub fn for_each_executable(
    commands: &mut Commands,
    record: Option<(&Request<'_>, &Exchange)>,
    execute: &mut impl FnMut(&Replayed<'_>, Executable),
) {
    let mut left_out = Vec::new();
    let mut pass_on = |replayed: &Replayed<'_>| match Executable::of(replayed.words) {
        Some(command) if replayed.database < DATABASES => execute(replayed, command),
        Some(_) => left_out.push((replayed.command.name, Reason::Database)),
        None => left_out.push((replayed.command.name, Reason::NotEmbedded)),
    };
    match record {
        Some((request, exchange)) => commands.accept(request, exchange, &mut pass_on),
        None => commands.finish(&mut pass_on),
    }
    for (name, reason) in left_out {
        commands.leave_out(name.as_bytes(), reason);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace::Trace;
    use cachebench_model::plan::TraceFormat;

    #[test]
    fn lookups_follow_the_writes_and_the_times_of_a_log() {
        let log = r#"1700000000.0 [0 127.0.0.1:5001] "HSET" "cart" "a" "1"
1700000000.0 [0 127.0.0.1:5001] "EXPIRE" "cart" "5"
1700000001.0 [0 127.0.0.1:5001] "HGET" "cart" "b"
1700000009.0 [0 127.0.0.1:5001] "HGET" "cart" "a"
"#;
        let mut trace = Trace::new("log", log.as_bytes(), &TraceFormat::Monitor).unwrap();
        let (mut execution, mut lookups) = (Execution::new(ServerMemory::Redis88), Vec::new());
        let mut tell = |executed: &Executed<'_>| {
            for event in executed.events {
                if let EventKind::Lookup { is_hit, .. } = event.kind {
                    lookups.push((is_hit, executed.missing_fields));
                }
            }
        };
        while let Some(request) = trace.next().unwrap() {
            execution.accept(&request, &Exchange::default(), &mut tell);
        }
        execution.finish(&mut tell);
        assert_eq!(lookups, [(true, 1), (false, 0)]);
    }
}
