//! Prefetches the keys of a batch of commands into the processor's cache, so that the cache misses overlap instead of adding
//! up. First the hash table buckets are fetched, then the entries, and then, for large hashes, sets and sorted sets, the same
//! for the members in the commands.

use crate::command_info::Command;
use crate::keyspace::{Db, Keyspace};
use crate::resp::{Arguments, Batch};
use crate::types::{PrefetchStep, Value};

/// The keys of a batch whose buckets are on their way.
pub(super) struct Ahead<'a> {
    keyspace: &'a Keyspace,
    db: Db,
    hashes: &'a mut Vec<u64>,
    has_members: bool,
}

impl<'a> Ahead<'a> {
    /// `hashes` is a buffer for the hashes of the keys.
    pub(super) fn new(keyspace: &'a Keyspace, db: Db, hashes: &'a mut Vec<u64>) -> Self {
        hashes.clear();
        Self {
            keyspace,
            db,
            hashes,
            has_members: false,
        }
    }

    #[inline(always)]
    pub(super) fn fetch_buckets(&mut self, command: &Command, arguments: &Arguments<'_>) {
        self.has_members |= command.member.is_some();
        match command.only_key() {
            Some(at) => self.fetch_bucket(&arguments[at]),
            None => command.for_each_key(arguments, |key| self.fetch_bucket(key)),
        }
    }

    /// The entry of a single key is not prefetched, since it is needed at once.
    pub(super) fn fetch_entries(
        &self,
        batch: &Batch,
        commands: &[Option<&'static Command>],
        input: &[u8],
    ) {
        if self.hashes.len() > 1 {
            self.keyspace.prefetch_entries(self.db, self.hashes);
        }
        if batch.len() > 1 && self.has_members {
            self.fetch_members(batch, commands, input);
        }
    }

    #[inline(never)]
    fn fetch_members(&self, batch: &Batch, commands: &[Option<&'static Command>], input: &[u8]) {
        let pairs = batch.commands(input).zip(commands);
        let mut before: (&[u8], Option<&Value>) = (b"", None);
        let members: Vec<(&Value, &[u8])> = pairs
            .filter_map(|(arguments, command)| {
                let command = (*command)?;
                let member = arguments.get(command.member?)?;
                let key = arguments.get(command.first_key()?)?;
                if key != before.0 {
                    before = (key, self.spread_value(key));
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
    fn spread_value(&self, key: &[u8]) -> Option<&'a Value> {
        let value = self.keyspace.view(self.db, key)?.object().ok()?;
        value.needs_prefetch().then_some(value)
    }

    #[inline(always)]
    fn fetch_bucket(&mut self, key: &[u8]) {
        let hash = self.keyspace.prefetch(self.db, key);
        if self.hashes.last() != Some(&hash) {
            self.hashes.push(hash);
        }
    }
}
