//! Tells the log of a cache from that of a job queue or another store.

use std::collections::HashSet;

use super::Treatment;
use crate::model::command_table::{Command, Flag, KeyType};
use crate::requests::trace::{Action, Trace};

/// Number of records that decide.
const LOOKED_AT: usize = 1 << 16;

/// Whether a log has no writes, or mostly commands for strings and hashes outside of scripts and transactions. A log with replies counts
/// as one of a cache too, because these say for each read whether a write is due.
pub(crate) fn is_of_a_cache(mut log: Trace) -> bool {
    let (mut plain, mut others, mut has_writes) = (0, 0, false);
    let mut in_transaction = HashSet::new();
    for _ in 0..LOOKED_AT {
        let Ok(Some((request, exchange))) = log.next_exchange() else {
            break;
        };
        let (Action::Command(words), None) = (request.action, exchange.reply) else {
            return true;
        };
        match Treatment::of(words) {
            Treatment::Execute(command) => {
                has_writes |= command.has(Flag::Write);
                let is_alone =
                    !exchange.is_in_script && !in_transaction.contains(&exchange.connection);
                match is_alone && is_plain(command, words) {
                    true => plain += 1,
                    false => others += 1,
                }
            }
            Treatment::Ignore(command) => match command.name {
                "multi" => _ = in_transaction.insert(exchange.connection),
                "exec" | "discard" => _ = in_transaction.remove(&exchange.connection),
                _ => {}
            },
            Treatment::Script | Treatment::LeaveOut(_) => {}
        }
    }
    !has_writes || plain >= others
}

/// Whether the command reads or writes a string or a hash, or deletes keys.
fn is_plain(command: &Command, words: &[Vec<u8>]) -> bool {
    let read = command.lookup(words).and_then(|lookup| lookup.fill);
    matches!(read, Some(KeyType::String | KeyType::Hash))
        || command.has(Flag::WholeValue)
        || command.has(Flag::Pairs)
        || command.split.is_some()
        || command.in_ms.is_some()
}
