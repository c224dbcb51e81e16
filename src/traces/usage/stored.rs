//! Counts what happens to the keys of each pattern in the server: lookups, sizes and TTLs.

use super::sent::is_pop;
use crate::execution::{EventKind, Executed, KeyState, Keys};
use crate::key_pattern::of_traces::Patterns;
use crate::reactions::{Reactions, Recorded};
use crate::trace::replayed::Replayed;
use cachebench_model::command_table::{Flag, Miss};
use cachebench_model::usage::{Effect, Stored, histogram::Histogram};

/// The time between sending a command and executing it can move a deadline by so much.
const SAME_DEADLINE_MS: u64 = 2;

/// A longer string is neither the token of a lock nor a version.
const TOKEN_BYTES_MAX: usize = 64;

/// A key from its creation to its removal.
#[derive(Debug, Default)]
struct Life {
    bytes: u64,
    most_bytes: u64,
    /// The bytes of a string.
    length: u64,
    deadline_ms: Option<u64>,
    /// Whether the last write has removed the TTL. The next command may set it again.
    has_just_lost_ttl: bool,
    has_lost_ttl: bool,
    /// Whether the key holds a value that someone is meant to read, unlike a lock, a counter or a queue.
    is_value: bool,
    is_read: bool,
    is_read_since_change: bool,
    /// Whether the key was read or changed after it last got a TTL.
    is_used_since_ttl: bool,
    rewrites: u64,
    /// The bytes that were stored after the last miss, which are a whole value.
    refill_bytes: Option<u64>,
    /// While it has had no TTL, the number of pops before its creation.
    waits_since: Option<u64>,
}

/// All lives of the keys with one name.
#[derive(Debug, Clone, Copy, Default)]
struct Name {
    has_value: bool,
    is_read: bool,
    lacks_ttl: bool,
    /// Whether the log has shown the key to be absent, or has replaced or removed its TTL.
    has_known_ttl: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Removal {
    Flush,
    Deletion,
}

#[derive(Debug, Default)]
struct Key {
    name: usize,
    pattern: usize,
    life: Option<Life>,
    /// The misses since the key was last created, and a bit for each of their connections.
    missed: (u64, u64),
    /// What has removed it, until that causes a miss.
    removal: Option<Removal>,
}

pub(super) struct StoredCounter<'a> {
    patterns: &'a Patterns,
    reactions: Option<&'a Reactions>,
    /// By their numbers in `patterns`.
    names: Vec<Name>,
    pub(super) stored: Vec<Stored>,
    /// The memory of each pattern now.
    bytes: Vec<u64>,
    /// The sizes of each pattern's refills.
    refills: Vec<Histogram>,
    /// By the numbers that the execution has given them.
    keys: Vec<Key>,
    pops: u64,
    has_flushed: bool,
    /// Whether a lookup has surely missed, and whether one has surely found a key from before the log.
    has_missed: bool,
    has_older_keys: bool,
}

impl<'a> StoredCounter<'a> {
    pub(super) fn new(patterns: &'a Patterns, reactions: Option<&'a Reactions>) -> Self {
        let count = patterns.names().len() + 1;
        Self {
            patterns,
            reactions,
            names: vec![Name::default(); patterns.keys() + 1],
            stored: std::iter::repeat_with(Stored::default)
                .take(count)
                .collect(),
            bytes: vec![0; count],
            refills: std::iter::repeat_with(Histogram::default)
                .take(count)
                .collect(),
            keys: Vec::new(),
            pops: 0,
            has_flushed: false,
            has_missed: false,
            has_older_keys: false,
        }
    }

    pub(super) fn count(&mut self, executed: &Executed<'_>) {
        for number in self.keys.len() as u32..executed.keys.len() {
            let (name, pattern) = self.patterns.of(executed.keys.name(number));
            self.keys.push(Key {
                name,
                pattern,
                ..Key::default()
            });
        }
        self.note_removals(executed.command);
        self.pops += u64::from(is_pop(executed.command.command));
        let mut lookups = 0;
        for event in executed.events {
            let key = event.key as usize;
            match event.kind {
                EventKind::Lookup { is_hit, is_access } => {
                    self.look_up(executed, (event.key, lookups), is_hit, is_access);
                    lookups += 1;
                }
                EventKind::Access => {}
                EventKind::Changed(state) => {
                    self.change(executed.command, executed.keys, event.key, state)
                }
                EventKind::Removed => {
                    let name = executed.command.command.name;
                    // A pop or a rename has used the value.
                    if let Some(life) = &mut self.keys[key].life {
                        life.is_read |= name.contains("pop") || name.starts_with("rename");
                    }
                    let takes_elements =
                        ["pop", "rem", "hdel"].iter().any(|one| name.contains(one));
                    self.stored[self.keys[key].pattern].is_drained |= takes_elements;
                    let removal = if name.starts_with("flush") {
                        Removal::Flush
                    } else {
                        Removal::Deletion
                    };
                    self.keys[key].removal = Some(removal);
                    self.end(key, removal == Removal::Deletion);
                }
                EventKind::Expired => self.end(key, false),
            }
        }
    }

    /// These commands cause no event for a key from before the log, because the execution does not have it.
    fn note_removals(&mut self, replayed: &Replayed<'_>) {
        self.has_flushed |= replayed.command.name.starts_with("flush");
        if matches!(
            replayed.command.name,
            "del" | "unlink" | "getdel" | "persist"
        ) {
            for name in replayed.words.iter().skip(1) {
                self.names[self.patterns.of(name).0].has_known_ttl = true;
            }
        }
    }

    /// `place` is the number of lookups of the command before this one.
    fn look_up(
        &mut self,
        executed: &Executed<'_>,
        (number, place): (u32, usize),
        is_in_keyspace: bool,
        is_access: bool,
    ) {
        let (command, key) = (executed.command, &mut self.keys[number as usize]);
        let stored = &mut self.stored[key.pattern];
        let name = executed.keys.name(number);
        let analysed = self
            .reactions
            .and_then(|all| all.recorded(command.number, place, name));
        let outcome = analysed.unwrap_or_else(|| Recorded {
            is_hit: command.recorded_hit(place).unwrap_or(is_in_keyspace),
            is_assumed: false,
        });
        stored.assumed += u64::from(outcome.is_assumed);
        if !outcome.is_assumed {
            self.has_missed |= !outcome.is_hit;
            self.has_older_keys |= outcome.is_hit && !is_in_keyspace;
            self.names[key.name].has_known_ttl |= !outcome.is_hit;
        }
        if !outcome.is_hit {
            key.miss(command, stored);
            return;
        }
        stored.hits += 1;
        self.names[key.name].is_read = true;
        let has_fields = command.lookup().is_some_and(|one| one.no_field.is_some());
        let lacks_field = match command.exchange.reply {
            Some(_) if !is_in_keyspace => has_fields && command.exchange.sizes.contains(&None),
            _ => executed.missing_fields > 0,
        };
        // That a set lacks a member is an answer, and no miss.
        let is_hash = command.command.name.starts_with('h');
        stored.incomplete_hits += u64::from(lacks_field && is_hash);
        if let Some(life) = &mut key.life {
            (life.is_read, life.is_read_since_change) = (true, true);
            life.is_used_since_ttl = true;
            life.has_lost_ttl |= life.has_just_lost_ttl;
        }
        let is_string = command
            .lookup()
            .is_some_and(|one| matches!(one.miss, Miss::Nil | Miss::EachNil));
        let sizes = command.exchange.sizes;
        let reads_value = match is_in_keyspace {
            true => is_access,
            false => {
                command.exchange.reply.is_some()
                    && command.lookup().is_some_and(|one| one.fill.is_some())
            }
        };
        let bytes = match (command.exchange.reply, is_string) {
            _ if !reads_value || lacks_field => None,
            (Some(_), true) if !sizes.is_empty() => {
                sizes.get(place).copied().flatten().map(u64::from)
            }
            (Some(reply), false) => Some(reply.bytes / command.keys.len().max(1) as u64),
            (_, true) => key.life.as_ref().map(|life| life.length),
            (None, false) => Some((executed.reply.len() / command.keys.len().max(1)) as u64),
        };
        if let Some(bytes) = bytes {
            stored.read_bytes.add(bytes);
            note_size(stored, name, bytes);
        } else if !is_in_keyspace && command.command.returns_whole_value(command.words) {
            let sampled = |all: &Reactions| all.sampled_bytes(command.database, name);
            add_older_read(stored, self.reactions.and_then(sampled));
        }
    }

    fn change(&mut self, replayed: &Replayed<'_>, keys: &Keys, number: u32, state: KeyState) {
        let key = &mut self.keys[number as usize];
        let (stored, bytes) = (&mut self.stored[key.pattern], &mut self.bytes[key.pattern]);
        let ((misses, readers), own) = (std::mem::take(&mut key.missed), connection_bit(replayed));
        if readers != own {
            stored.early_misses += misses - u64::from(readers & own != 0);
        }
        let (command, life) = (replayed.command, key.change(state, self.pops, stored));
        let is_short = command.has(Flag::WholeValue) && state.length <= TOKEN_BYTES_MAX as u64;
        if life.bytes > 0 && (is_short || life.is_read && command.name == "hset") {
            *stored
                .effects
                .entry((Effect::Bump, command.name))
                .or_default() += 1;
        }
        *bytes = *bytes + state.bytes - life.bytes;
        stored.memory_bytes = stored.memory_bytes.max(*bytes);
        stored.has_collections |= state.type_name != "string";
        note_size(stored, keys.name(number), state.bytes);
        (life.bytes, life.length) = (state.bytes, state.length);
        life.most_bytes = life.most_bytes.max(state.bytes);
        let refilled = if misses > 0 {
            Some(0)
        } else {
            life.refill_bytes
        };
        if command.has(Flag::WholeValue) {
            stored.written_bytes.add(state.length);
            life.refill_bytes = refilled.and(Some(state.length));
        } else if command.has(Flag::Elements) {
            let added = replayed
                .words
                .iter()
                .skip(2)
                .map(|word| word.len() as u64)
                .sum();
            stored.written_bytes.add(added);
            // Elements that replace others do not make the key larger.
            life.refill_bytes = refilled.map(|bytes| state.bytes.min(bytes + added));
        }
        life.is_value |= stores_value(replayed);
        life.is_read |= command.name.contains("incr") || command.name.starts_with("decr");
        life.set_ttl(replayed, state, stored);
        let replaces = command.has(Flag::WholeValue)
            && !keeps_ttl(replayed)
            && !command.is_conditional(replayed.words);
        self.names[key.name].has_known_ttl |=
            replaces || self.has_flushed || state.ttl_ms.is_some();
    }

    fn end(&mut self, number: usize, is_deleted: bool) {
        let key = &mut self.keys[number];
        let Some(life) = key.life.take() else {
            return;
        };
        self.bytes[key.pattern] -= life.bytes;
        let stored = &mut self.stored[key.pattern];
        if let Some(bytes) = life.refill_bytes {
            self.refills[key.pattern].add(bytes);
        }
        stored.bytes_per_key.add(life.most_bytes);
        stored.rewrites_per_key.add(life.rewrites);
        stored.read_last += u64::from(life.is_read_since_change);
        let name = &mut self.names[key.name];
        name.has_value |= life.is_value;
        name.is_read |= life.is_read;
        match life.deadline_ms {
            Some(_) if !life.has_lost_ttl => stored.keys_with_ttl += 1,
            _ if is_deleted => stored.deleted_keys += 1,
            _ => {
                stored.keys_without_ttl += 1;
                name.lacks_ttl = true;
            }
        }
        match life.is_read {
            _ if !life.is_value => {}
            true => stored.reused_keys += 1,
            false => stored.unread_keys += 1,
        }
    }

    pub(super) fn finish(&mut self) {
        (0..self.keys.len()).for_each(|number| self.end(number, false));
        let has_sample = self.reactions.is_some_and(Reactions::has_sample);
        for (stored, refills) in self.stored.iter_mut().zip(&self.refills) {
            estimate_unsized_reads(stored, refills, has_sample);
        }
        let began_empty = self.reactions.is_none() || self.has_missed && !self.has_older_keys;
        for key in &self.keys {
            let (name, stored) = (
                std::mem::take(&mut self.names[key.name]),
                &mut self.stored[key.pattern],
            );
            stored.unread_names += u64::from(name.has_value && !name.is_read);
            match began_empty || name.has_known_ttl {
                true => stored.names_without_ttl += u64::from(name.lacks_ttl),
                false => stored.names_with_unknown_ttl += u64::from(name.lacks_ttl),
            }
        }
    }
}

impl Life {
    /// Notes what a write has done to the TTL.
    fn set_ttl(&mut self, replayed: &Replayed<'_>, state: KeyState, stored: &mut Stored) {
        let command = replayed.command;
        let deadline_ms = state
            .ttl_ms
            .map(|ttl_ms| (replayed.at_ns / 1_000_000).saturating_add(ttl_ms));
        let before_ms = std::mem::replace(&mut self.deadline_ms, deadline_ms);
        self.has_just_lost_ttl =
            deadline_ms.is_none() && (before_ms.is_some() || self.has_just_lost_ttl);
        let is_kept = before_ms
            .zip(deadline_ms)
            .is_some_and(|(a, b)| a.abs_diff(b) <= SAME_DEADLINE_MS);
        let is_set = command.in_ms.is_some()
            || command.date.is_some()
            || command.has(Flag::WholeValue)
            || command
                .ttl_option
                .is_some_and(|at| replayed.words.len() > at);
        let is_new_ttl = !is_kept || is_set && !keeps_ttl(replayed);
        let ttl_ms = match state.ttl_ms {
            Some(ttl_ms) if is_new_ttl => ttl_ms,
            _ => {
                self.is_used_since_ttl = true;
                return;
            }
        };
        stored.ttls_ms.add(ttl_ms);
        stored.has_computed_ttls |= command.date.is_some() || !ttl_ms.is_multiple_of(100);
        let was_used = std::mem::take(&mut self.is_used_since_ttl);
        if before_ms.is_some() && (was_used || command.has(Flag::WholeValue)) {
            *stored
                .effects
                .entry((Effect::Renewal, command.name))
                .or_default() += 1;
        }
    }
}

fn keeps_ttl(replayed: &Replayed<'_>) -> bool {
    replayed
        .words
        .last()
        .is_some_and(|word| word.eq_ignore_ascii_case(b"keepttl"))
}

impl Key {
    fn miss(&mut self, command: &Replayed<'_>, stored: &mut Stored) {
        stored.misses += 1;
        self.missed = (self.missed.0 + 1, self.missed.1 | connection_bit(command));
        match self.removal.take() {
            Some(Removal::Flush) => stored.flushed_misses += 1,
            Some(Removal::Deletion) => stored.deleted_misses += 1,
            None => {}
        }
    }

    /// `pops` is the number of pops in the trace so far.
    fn change(&mut self, state: KeyState, pops: u64, stored: &mut Stored) -> &mut Life {
        self.removal = None;
        let life = self.life.get_or_insert_with(|| Life {
            waits_since: Some(pops),
            ..Life::default()
        });
        life.rewrites += u64::from(std::mem::take(&mut life.is_read_since_change));
        if let Some(since) = life.waits_since.take_if(|_| state.ttl_ms.is_some()) {
            stored.late_ttls += u64::from(life.rewrites > 0 || pops > since);
        }
        life
    }
}

fn add_older_read(stored: &mut Stored, sampled_bytes: Option<u64>) {
    match sampled_bytes {
        Some(bytes) => stored.read_bytes.add(bytes),
        None => stored.unsized_reads += 1,
    }
}

/// Values from before the log are taken to be as large as the refills of their pattern. If a sample lacks the pattern and there are no
/// refills, its other reads stand in.
fn estimate_unsized_reads(stored: &mut Stored, refills: &Histogram, has_sample: bool) {
    let known = if has_sample && refills.count() == 0 {
        &stored.read_bytes
    } else {
        refills
    };
    if let Some(mean) = known.sum().checked_div(known.count()) {
        (0..std::mem::take(&mut stored.unsized_reads)).for_each(|_| stored.read_bytes.add(mean));
    }
}

fn connection_bit(replayed: &Replayed<'_>) -> u64 {
    1 << (replayed.exchange.connection % 64)
}

fn note_size(stored: &mut Stored, name: &[u8], bytes: u64) {
    let (largest, most) = stored.largest.get_or_insert_default();
    if bytes > *most {
        name.clone_into(largest);
        *most = bytes;
    }
}

/// A write with NX takes a lock or marks something as done, and its reply is all that the application wants to know. The same command
/// fills a cache, but with a longer value.
fn stores_value(replayed: &Replayed<'_>) -> bool {
    let command = replayed.command;
    let is_token = replayed
        .words
        .get(2)
        .is_none_or(|value| value.len() <= TOKEN_BYTES_MAX);
    command.has(Flag::WholeValue) && !(command.is_conditional(replayed.words) && is_token)
        || matches!(command.name, "hset" | "hmset")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::execution::Execution;
    use crate::key_pattern::of_traces::KeyNames;
    use crate::trace::{Action, Exchange, Outcome, Reply, Request};
    use cachebench_model::server_memory::ServerMemory;

    #[test]
    fn a_reply_gives_the_size_of_a_value_from_before_the_trace() {
        let words = [b"GET".to_vec(), b"map:1".to_vec()];
        let request = Request {
            at_ns: 0,
            database: 0,
            action: Action::Command(&words),
        };
        let exchange = Exchange {
            reply: Some(Reply {
                outcome: Outcome::Value,
                bytes: 100_011,
                latency_ns: 0,
                number: Some(100_000),
                error: Default::default(),
            }),
            sizes: &[Some(100_000)],
            ..Exchange::default()
        };
        let patterns = KeyNames::default().patterns();
        let mut counter = StoredCounter::new(&patterns, None);
        Execution::new(ServerMemory::Redis88)
            .accept(&request, &exchange, &mut |executed| counter.count(executed));
        assert_eq!(counter.stored[0].read_bytes.sum(), 100_000);
    }
}
