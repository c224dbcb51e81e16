//! Reads a log into a [`Log`]. A server without a limit executes it, to tell which keys can exist at each use.

use embedded_server::embed::socketless::{DATABASES, Executable, KeyNote, Socketless, Words};

use super::{Act, Kind, Log, Mark, NONE, OnConnection, Use};
use crate::key_pattern::of_traces::KeyNames;
use crate::reactions::forms;
use crate::reactions::from_memory::Remainder;
use crate::trace::replayed::{Commands, Replayed, number};
use crate::trace::{Action, Outcome, Trace};
use cachebench_model::command_table::{Command, Flag, KeyType};
use cachebench_model::plan::Effect;
use cachebench_support::system::memory_limit;

/// The peak memory of the analysis for each use, with a margin: 60 million commands take 80 bytes each.
const BYTES_PER_USE: u64 = 100;
/// The analysis ends when its uses take half of the machine's memory, but always within this range.
const USES_MAX: std::ops::Range<u64> = 20_000_000..500_000_000;
/// It also ends at so many bytes of different commands.
const FORM_BYTES_MAX: usize = 1 << 30;
/// The peak memory of `cachebench plan` for each use and each key of a log, measured with a million commands for 5,000 and 800,000 keys.
const PLAN_BYTES_PER_USE: usize = 200;
const PLAN_BYTES_PER_KEY: usize = 450;

impl Log {
    pub(in crate::reactions) fn read(mut trace: Trace, limit: u64, bytes_max: usize) -> Self {
        let mut reader = Reader {
            log: Self::default(),
            server: Socketless::new([]),
            executables: Default::default(),
            words: Words::default(),
            names: KeyNames::default(),
            filled: Default::default(),
            unused_keys: Default::default(),
            keys: Vec::new(),
            connections: Default::default(),
            shapes: Vec::new(),
            databases: Vec::new(),
            flushed: Vec::new(),
            created_bytes: 0,
            now_ms: 0,
            remainder: Some(Remainder::default()),
        };
        let uses_max =
            (memory_limit().unwrap_or(0) / 2 / BYTES_PER_USE).clamp(USES_MAX.start, USES_MAX.end);
        let expected = trace.surveyed_commands().min(limit).min(uses_max) as usize;
        reader
            .log
            .reserve(expected.min(bytes_max / PLAN_BYTES_PER_USE));
        let (mut commands, mut is_complete) = (Commands::default(), false);
        while reader.log.commands < limit.min(NONE.into()) {
            let next = trace.next_exchange();
            let Ok(Some((request, exchange))) = next else {
                is_complete = next.is_ok();
                commands.finish(&mut |one| reader.add(one));
                break;
            };
            if reader.log.uses.len() as u64 >= uses_max
                || reader.log.forms.bytes() >= FORM_BYTES_MAX
                || reader.plan_bytes() >= bytes_max
            {
                reader.log.is_cut = true;
                break;
            }
            let words = match request.action {
                Action::Command(words) => words,
                Action::Access(_) => &[],
            };
            let mut uses_all_keys = false;
            commands.accept(&request, &exchange, &mut |one| {
                reader.add(one);
                uses_all_keys |= std::ptr::eq(one.words, words)
                    && reader.log.of_command(one.number).len() == one.keys.len();
            });
            if !uses_all_keys {
                reader.note_unused_keys(request.database, words);
            }
        }
        reader.log.has_unused_keys = !reader.unused_keys.is_empty();
        reader.log.has_replies = trace.is_recorded();
        let remainder = reader
            .remainder
            .filter(|_| is_complete && trace.is_monitor_log());
        reader.log.remainder =
            remainder.map(|remainder| remainder.with_coverage(commands.coverage().clone()));
        reader.log.with_kinds(reader.names, &reader.shapes)
    }

    /// A list that grows is in memory twice while it moves. If the system refuses, it grows all the same.
    fn reserve(&mut self, commands: usize) {
        let _ = self.uses.try_reserve_exact(commands);
        let _ = self.on_connections.try_reserve_exact(commands);
        let _ = self.first_uses.try_reserve_exact(commands);
    }

    /// Notes the connection of the next use, given the use `before` it there.
    #[inline]
    fn add_to_connection(&mut self, before: Option<u32>) {
        let own = self.places().end;
        let connection = before.map_or(own, |before| {
            let before = &mut self.on_connections[before as usize];
            before.after = own;
            before.connection
        });
        self.on_connections.push(OnConnection {
            connection,
            before: before.unwrap_or(NONE),
            after: NONE,
        });
    }

    fn with_kinds(mut self, names: KeyNames, shapes: &[u32]) -> Self {
        let patterns = names.patterns();
        self.key_patterns = shapes
            .iter()
            .map(|shape| patterns.of_shape(*shape as usize) as u32)
            .collect();
        self.is_written = self.for_keys(false);
        let mut of_patterns = vec![Vec::new(); patterns.names().len()];
        for one in &mut self.uses {
            let (pattern, command) = (
                self.key_patterns[one.key as usize] as usize,
                self.forms.command(one.form),
            );
            let is_it = |kind: &u32| std::ptr::eq(self.kinds[*kind as usize].command, command);
            one.kind = of_patterns[pattern]
                .iter()
                .copied()
                .find(is_it)
                .unwrap_or(self.kinds.len() as u32);
            if one.kind as usize == self.kinds.len() {
                of_patterns[pattern].push(one.kind);
                self.kinds.push(Kind {
                    pattern,
                    command,
                    is_by_field: false,
                    stores: 0,
                    lookups: 0,
                });
            }
            self.kinds[one.kind as usize].lookups += u32::from(one.act == Act::Lookup);
            if one.act == Act::Store {
                self.is_written[one.key as usize] = true;
                self.kinds[one.kind as usize].stores += 1;
            }
        }
        self.patterns = patterns.names().to_vec();
        self
    }
}

struct Reader {
    log: Log,
    server: Socketless,
    executables: foldhash::HashMap<*const Command, Option<Executable>>,
    words: Words,
    names: KeyNames,
    /// The keys and forms of the lookups in [`Log::replied_fills`].
    filled: foldhash::HashSet<(u32, u32)>,
    keys: Vec<KeySoFar>,
    /// The hashes of the keys that were named, but have no use so far.
    unused_keys: foldhash::HashSet<u64>,
    /// For each key, its shape among the `names`.
    shapes: Vec<u32>,
    databases: Vec<u32>,
    /// The last use of each connection.
    connections: foldhash::HashMap<u64, u32>,
    /// The databases that the log has emptied; none stands for all.
    flushed: Vec<Option<u32>>,
    /// The total size of the first write of each key. It estimates the memory of the values when `plan` executes the log.
    created_bytes: usize,
    now_ms: u64,
    /// None once the log cannot be replayed from memory.
    remainder: Option<Remainder>,
}

/// What the log has done to a key so far.
#[derive(Clone, Copy)]
struct KeySoFar {
    /// See [`Mark::Known`].
    is_known: bool,
    /// The last length of its string.
    length: u32,
    /// Whether the server had it when it was last asked, and the time from which it must be asked again.
    is_stored: bool,
    ask_at_ms: u64,
}

impl Reader {
    fn plan_bytes(&self) -> usize {
        self.log.uses.len() * PLAN_BYTES_PER_USE
            + self.keys.len() * PLAN_BYTES_PER_KEY
            + self.log.forms.bytes()
            + self.created_bytes
    }

    fn add(&mut self, one: &Replayed<'_>) {
        let first = self.log.places().end;
        self.log.commands += 1;
        self.log.first_uses.push(first);
        if one.at_ns / 1_000_000 > self.now_ms {
            self.now_ms = one.at_ns / 1_000_000;
            self.server.advance_to(self.now_ms);
            self.note_changes();
        }
        let executable = *self
            .executables
            .entry(std::ptr::from_ref(one.command))
            .or_insert_with(|| Executable::of(one.words));
        if let Some(executable) = executable {
            self.add_uses(one, executable);
        }
        // A simulation counts the commands that it cannot execute while it reads the file.
        if executable.is_none() || one.database >= DATABASES {
            self.remainder = None;
        } else if first == self.log.places().end {
            self.remainder = self
                .remainder
                .take()
                .and_then(|remainder| remainder.with(one));
        }
    }

    fn note_unused_keys(&mut self, database: u32, words: &[Vec<u8>]) {
        let Some(command) = Command::of(words) else {
            return;
        };
        let note = |place: usize| {
            let is_new = |name: &&Vec<u8>| self.log.keys.find(database, name).is_none();
            if let Some(name) = words.get(place).filter(is_new) {
                self.unused_keys
                    .insert(self.log.keys.prefetched_hash(database, name));
            }
        };
        command.for_each_key(words.len(), |place| &words[place], note);
    }

    /// Makes the next use of each key that has just changed ask the server.
    fn note_changes(&mut self) {
        for (_, database, name) in self
            .server
            .notes()
            .filter(|(note, ..)| *note == KeyNote::Changed)
        {
            if let Some(key) = self.log.keys.find(database, name) {
                self.keys[key as usize].ask_at_ms = 0;
            }
        }
    }

    fn add_uses(&mut self, one: &Replayed<'_>, executable: Executable) {
        let (command, first) = (one.command, self.log.uses.len());
        let writes = command.has(Flag::Write);
        let lookup = one
            .lookup()
            .filter(|lookup| !writes || lookup.fill.is_some());
        let act = match command.effect {
            _ if lookup.is_some() => Act::Lookup,
            _ if !writes => return,
            Some(Effect::Delete) => Act::Delete,
            _ if executable.needs_memory() || one.keys.len() > 1 => Act::Store,
            _ => Act::Change,
        };
        // A write with several keys counts for the one that gets the result.
        let places = match (lookup, one.keys) {
            (Some(lookup), keys) => lookup.among(keys),
            (_, keys) if keys.len() < 2 || command.split.is_some() => keys,
            (_, keys) if command.has(Flag::Trims) => &keys[1..2],
            (_, keys) => &keys[..1],
        };
        for (index, place) in places.iter().enumerate() {
            self.push(one, (index, *place), act);
            self.note_fill(one, index);
        }
        let names_fields = lookup.is_some_and(|lookup| lookup.no_field.is_some());
        let lists_members = lookup.is_some_and(|lookup| {
            matches!(
                lookup.fill,
                Some(KeyType::List | KeyType::Set | KeyType::SortedSet)
            )
        });
        if writes || names_fields || lists_members {
            self.execute(one, executable);
        }
        if let (Act::Lookup, [read]) = (act, &mut self.log.uses[first..]) {
            let is_stored = read.has(Mark::Stored);
            let lacks_field = is_stored && one.missing_fields(self.server.reply()) > 0;
            read.set(Mark::LacksField, lacks_field);
            let count = self
                .server
                .reply()
                .strip_prefix(b"*")
                .filter(|_| lists_members && !names_fields);
            read.members = count
                .and_then(|rest| number(rest.split(|byte| *byte == b'\r').next()?))
                .unwrap_or(0);
            // An empty reply can mean that the key lacks what was asked for.
            let sizes = one.exchange.sizes;
            let is_empty = |outcome| {
                matches!(outcome, Outcome::Nil | Outcome::Zero)
                    || !sizes.is_empty() && sizes.iter().all(Option::is_none)
            };
            let is_empty = one
                .exchange
                .reply
                .is_some_and(|reply| is_empty(reply.outcome));
            if is_empty && (names_fields || !is_stored) || lacks_field && sizes.contains(&None) {
                read.replied = Some(false);
            }
        }
    }

    /// Adds the last use to [`Log::replied_fills`], if it belongs there.
    fn note_fill(&mut self, one: &Replayed<'_>, index: usize) {
        let place = self.log.places().end - 1;
        let last = &self.log[place];
        let is_collection = last.replied == Some(true) && last.size == NONE;
        if is_collection && !last.has(Mark::Known) && self.filled.insert((last.key, last.form)) {
            self.log
                .replied_fills
                .extend(one.fill(index).map(|fill| (place, fill)));
        }
    }

    fn execute(&mut self, one: &Replayed<'_>, executable: Executable) {
        self.words.clear();
        for place in 0..one.words.len() {
            forms::kept(one, place, |word| self.words.push([word]));
        }
        let arguments = self.words.command(0..one.words.len());
        self.server.execute(one.database, executable, &arguments);
        self.note_changes();
        let database = (one.command.name == "flushdb").then_some(one.database);
        if one.command.name.starts_with("flush") && !self.flushed.contains(&database) {
            self.flushed.push(database);
        }
    }

    /// Adds the key that has just got the next number.
    fn add_key(&mut self, one: &Replayed<'_>, name: &[u8]) {
        self.keys.push(KeySoFar {
            is_known: false,
            length: NONE,
            is_stored: false,
            ask_at_ms: 0,
        });
        if one.database < DATABASES && !self.databases.contains(&one.database) {
            self.databases.push(one.database);
        }
        // A name counts once, in however many databases it is.
        let twin = self
            .databases
            .iter()
            .find_map(|other| self.shapes.get(self.log.keys.find(*other, name)? as usize))
            .copied();
        let new = || {
            self.names
                .add_new((name.len(), name), one.command.name, false) as u32
        };
        self.shapes.push(twin.unwrap_or_else(new));
    }

    /// Adds the use of the key with this index among those of the command, which is its word at `place`.
    fn push(&mut self, one: &Replayed<'_>, (index, place): (usize, usize), act: Act) {
        let name = &one.words[place];
        // The table of keys is too large for the processor's cache, so the form is found while its memory is loaded.
        let hash = self.log.keys.prefetched_hash(one.database, name);
        let (form, own) = (self.log.forms.number(one, place), self.log.places().end);
        let key = self.log.keys.number_by_hash(hash, one.database, name);
        if key as usize == self.keys.len() {
            self.unused_keys.remove(&hash);
            self.add_key(one, name);
        }
        let KeySoFar {
            is_known,
            length,
            is_stored,
            ask_at_ms,
        } = &mut self.keys[key as usize];
        if self.now_ms >= *ask_at_ms {
            let state = self.server.key_state(one.database, name);
            *is_stored = state.is_some();
            *ask_at_ms = self
                .now_ms
                .saturating_add(state.and_then(|state| state.ttl_ms).unwrap_or(u64::MAX));
        }
        let (log, is_stored) = (&mut self.log, *is_stored);
        *is_known |= is_stored
            || self
                .flushed
                .iter()
                .any(|only| only.is_none_or(|only| only == one.database));
        let size = if act == Act::Lookup {
            *length = one.found_length(index).unwrap_or(*length);
            *length
        } else {
            *length = one
                .whole_value(place)
                .map_or(*length, |value| value.len() as u32);
            forms::places(one, place)
                .map(|place| one.words[place].len())
                .sum::<usize>() as u32
        };
        if act == Act::Store && !*is_known {
            self.created_bytes += size as usize;
        }
        log.add_to_connection(self.connections.insert(one.exchange.connection, own));
        let mut added = Use {
            at_ns: one.at_ns,
            key,
            form,
            cause: NONE,
            group: NONE,
            size,
            act,
            replied: one.recorded_hit(index),
            ..Use::default()
        };
        added.set(Mark::BeginsCommand, index == 0);
        added.set(Mark::Stored, is_stored);
        added.set(Mark::Known, *is_known);
        added.set(Mark::InScript, one.exchange.is_in_script);
        added.set(Mark::SetsTtl, log.forms.sets_ttl(form));
        log.uses.push(added);
        *is_known |= matches!(act, Act::Store | Act::Delete);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reactions::test_log::TestLog;

    #[test]
    fn reading_ends_at_the_limit_of_memory() {
        let mut log = TestLog::default();
        (0..100).for_each(|id| log.send(&format!("GET page:{id}")));
        let read = |keys: usize| {
            let log = Log::read(
                log.trace(),
                u64::MAX,
                keys * (PLAN_BYTES_PER_USE + PLAN_BYTES_PER_KEY),
            );
            (log.commands, log.is_cut)
        };
        assert_eq!([read(10), read(100)], [(10, true), (100, false)]);
    }
}
