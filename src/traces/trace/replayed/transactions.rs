//! Holds the commands of a transaction until its EXEC.
//!
//! MONITOR shows them only then, but a log that another tool has written can have them where they were sent, or discarded.

use super::Held;
use crate::trace::exchange::Exchange;
use cachebench_model::command_table::Command;

/// A transaction that stays open longer belongs to a connection that was closed, and whose address another one may have now.
const OPEN_MAX_NS: u64 = 60_000_000_000;
/// Limits of open transactions, and of the bytes in each. Beyond them, commands are executed where they are in the log.
const OPEN_MAX: usize = 1024;
const BYTES_MAX: usize = 16 << 20;

#[derive(Debug, Default)]
pub(super) struct Transactions {
    /// The oldest is the first.
    open: Vec<Open>,
    committed: Vec<Held>,
}

#[derive(Debug)]
struct Open {
    connection: u64,
    began_ns: u64,
    bytes: usize,
    commands: Vec<Held>,
}

impl Transactions {
    /// Begins or ends a transaction, if `command` does that.
    pub(super) fn see(&mut self, command: &Command, exchange: &Exchange, now_ns: u64) {
        let connection = exchange.connection;
        match command.name {
            // A log with replies has only the commands that were executed.
            "multi" if exchange.reply.is_none() => {
                self.commit(connection);
                if self.open.len() < OPEN_MAX {
                    self.open.push(Open {
                        connection,
                        began_ns: now_ns,
                        bytes: 0,
                        commands: Vec::new(),
                    });
                }
            }
            "exec" => self.commit(connection),
            "discard" | "reset" | "quit" => self.open.retain(|open| open.connection != connection),
            _ => {}
        }
    }

    /// Keeps a command if its connection is in a transaction, and returns whether it is.
    #[inline]
    pub(super) fn hold(&mut self, database: u32, words: &[Vec<u8>], exchange: &Exchange) -> bool {
        let mut open = self.open.iter_mut();
        let Some(open) = open.find(|open| open.connection == exchange.connection) else {
            return false;
        };
        open.bytes += size_of::<Held>() + size_of_val(words);
        open.bytes += words.iter().map(Vec::len).sum::<usize>();
        open.commands.push(Held {
            database,
            words: words.to_vec(),
            exchange: exchange.without_sizes(),
        });
        if open.bytes > BYTES_MAX {
            self.commit(exchange.connection);
        }
        true
    }

    /// Returns the commands of the transactions that have ended by `now_ns`.
    #[inline]
    pub(super) fn take_committed(&mut self, now_ns: u64) -> Vec<Held> {
        while let Some(oldest) = self.open.first()
            && now_ns.saturating_sub(oldest.began_ns) > OPEN_MAX_NS
        {
            self.commit(oldest.connection);
        }
        std::mem::take(&mut self.committed)
    }

    fn commit(&mut self, connection: u64) {
        let ended = (self.open).extract_if(.., |open| open.connection == connection);
        self.committed.extend(ended.flat_map(|open| open.commands));
    }
}
