//! Prefetches the keys of a batch of commands into the processor's cache, so that the cache misses overlap instead of adding
//! up. First the hash table buckets are fetched, then the entries, and then, for large hashes, sets and sorted sets, the same
//! for the members in the commands.

use crate::command_info::Command;
use crate::keyspace::{Db, Keyspace};
use crate::resp::Batch;
use crate::types::{PrefetchStep, Value};

/// `commands` has the entry in the command table for each command of `batch`, and `hashes` is a buffer.
#[inline(never)]
pub(super) fn prefetch(
    (keyspace, db): (&Keyspace, Db),
    (batch, input): (&Batch, &[u8]),
    commands: &[Option<&'static Command>],
    hashes: &mut Vec<u64>,
) {
    let (hash_of, mut has_members) = (keyspace.hasher(db), false);
    hashes.clear();
    for (arguments, command) in batch.commands(input).zip(commands) {
        let Some(command) = command else { continue };
        has_members |= command.member.is_some();
        match command.only_key() {
            // A single key is needed at once.
            Some(_) if commands.len() == 1 => return,
            Some(at) => hashes.push(hash_of(&arguments[at])),
            None => command.for_each_key(&arguments, |key| hashes.push(hash_of(key))),
        }
    }
    hashes.dedup();
    keyspace.prefetch_all(db, hashes);
    if batch.len() > 1 && has_members {
        prefetch_members((keyspace, db), (batch, input), commands);
    }
}

#[inline(never)]
fn prefetch_members(
    (keyspace, db): (&Keyspace, Db),
    (batch, input): (&Batch, &[u8]),
    commands: &[Option<&'static Command>],
) {
    let pairs = batch.commands(input).zip(commands);
    let mut before: (&[u8], Option<&Value>) = (b"", None);
    let members: Vec<(&Value, &[u8])> = pairs
        .filter_map(|(arguments, command)| {
            let command = (*command)?;
            let member = arguments.get(command.member?)?;
            let key = arguments.get(command.first_key()?)?;
            if key != before.0 {
                before = (key, spread_value(keyspace, db, key));
            }
            before.1.map(|value| (value, member))
        })
        .collect();
    for approach in PrefetchStep::ALL {
        members
            .iter()
            .for_each(|(value, member)| value.prefetch(member, approach));
    }
}

/// Returns the value of a key if the value has a hash table of its own, as large hashes, sets and sorted sets do.
fn spread_value<'a>(keyspace: &'a Keyspace, db: Db, key: &[u8]) -> Option<&'a Value> {
    let value = keyspace.view(db, key)?.object().ok()?;
    value.needs_prefetch().then_some(value)
}
