//! Counts the commands and round trips of each pattern.

use foldhash::HashMap;

use super::polls::{Call, CallKind, TIMER_KEYS_MAX, Timer, Waiter};
use crate::key_pattern::of_traces::Patterns;
use crate::trace::replayed::can_block;
use cachebench_model::command_table::Write;
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::usage::{Effect, Sent, Step};
use cachebench_traffic::slot;

/// A client may write a longer pipeline in pieces, and get replies between them.
const PIECE_BYTES_MIN: usize = 4096;
/// A key is used again if at most so many steps lie between the uses.
const REPEATED_WITHIN: u64 = 3;
/// A worker that sends more commands between two pops on an empty queue is not idle.
const IDLE_COMMANDS_MAX: usize = 32;
const SEQUENCES_MAX: usize = 100_000;
const ORDER_MAX: usize = 4_000_000;
/// A log has no ends of connections, so all are forgotten when there are so many.
const CONNECTIONS_MAX: usize = 100_000;
const ERROR_KINDS_MAX: usize = 20;

/// A command as a client has sent it, or as a script has executed it.
pub(super) struct SentCommand<'a> {
    pub(super) database: u32,
    pub(super) connection: u64,
    /// Without it, each command is a round trip. A transaction is always one.
    pub(super) round_trip: Option<u64>,
    pub(super) is_in_script: bool,
    pub(super) command: &'static Command,
    pub(super) words: &'a [Vec<u8>],
    /// The indices of the keys in `words`.
    pub(super) keys: &'a [usize],
    /// The first word of the reply, if that is an error.
    pub(super) error: Option<&'a str>,
    /// When it was sent.
    pub(super) sent_ns: u64,
}

/// A call that waits if its keys have no data, as BLPOP does.
struct BlockingCall {
    connection: u64,
    command: &'static str,
    sent_ns: u64,
    patterns: Vec<usize>,
}

#[derive(Default)]
struct Connection {
    /// The number of round trips with keys so far.
    serial: u64,
    recorded_round_trip: Option<u64>,
    is_in_transaction: bool,
    /// The bytes that were sent since the last reply.
    piece_bytes: usize,
    /// What the current round trip has used: patterns, commands and numbers of keys.
    uses: Vec<(usize, &'static Command, u64)>,
    /// The number of commands with keys so far, and the same with each transaction counted once.
    commands: u64,
    steps: u64,
    series: Option<OpenSeries>,
    previous: Step,
    /// Whether `previous` describes the current command or transaction.
    has_step: bool,
    writes: u64,
    /// The patterns and commands that were used since a pop has found nothing.
    since_empty_pop: Option<Vec<(usize, &'static str)>>,
    timer: Timer,
}

struct OpenSeries {
    pattern: usize,
    command: &'static str,
    length: u64,
    joined: u64,
}

/// The uses of a key since the last flush.
#[derive(Default)]
struct KeyUses {
    pattern: usize,
    commands: u64,
    /// The connection that has used the key last, and its serial number at that time.
    last: (u64, u64),
    last_command: u64,
    last_step: u64,
    streak: u64,
    visit_round_trips: u64,
    visit_commands: u64,
    waiter: Waiter,
}

pub(super) struct SentCounter<'a> {
    patterns: &'a Patterns,
    /// Otherwise only keys, commands and round trips are counted.
    pub(super) is_for_gate: bool,
    /// For each pattern, and then for the commands without keys.
    pub(super) sent: Vec<Sent>,
    pub(super) round_trips: u64,
    pub(super) sequences: HashMap<[Step; 2], u64>,
    pub(super) order: Vec<u16>,
    connections: HashMap<u64, Box<Connection>>,
    test_commands: u64,
    /// By database and number of the name.
    keys: HashMap<u32, HashMap<usize, KeyUses>>,
    /// The commands of each name in the whole trace.
    commands_of_names: Vec<u64>,
    /// The patterns of the current command, with their numbers of keys.
    widths: Vec<(usize, u64)>,
    /// For each pattern, the connection and the time of its last write that was no pop.
    last_writes: Vec<Option<(u64, u64)>>,
    /// The current command, unless it cannot block or has turned out to find its data at once.
    blocking: Option<BlockingCall>,
}

impl<'a> SentCounter<'a> {
    pub(super) fn new(patterns: &'a Patterns, is_for_gate: bool) -> Self {
        let sent = std::iter::repeat_with(Sent::default).take(patterns.names().len() + 1);
        Self {
            patterns,
            is_for_gate,
            sent: sent.collect(),
            round_trips: 0,
            sequences: HashMap::default(),
            order: Vec::new(),
            connections: HashMap::default(),
            test_commands: 0,
            keys: HashMap::default(),
            commands_of_names: vec![0; patterns.keys() + 1],
            widths: Vec::new(),
            last_writes: vec![None; patterns.names().len() + 1],
            blocking: None,
        }
    }

    pub(super) fn count(&mut self, one: &SentCommand<'_>) {
        self.end_blocking_call();
        if self.connections.len() >= CONNECTIONS_MAX {
            self.end_connections();
        }
        let mut connection = self.connections.remove(&one.connection).unwrap_or_default();
        connection.timer.runs_tests |= one.command.name.starts_with("flush");
        connection.timer.step(&mut self.test_commands);
        let mut is_joined = false;
        if !one.is_in_script {
            is_joined = self.continues_round_trip(&mut connection, one);
            if !is_joined {
                self.end_round_trip(&mut connection);
                self.round_trips += 1;
            }
            connection.has_step &= connection.is_in_transaction;
            match one.command.name {
                "multi" => connection.is_in_transaction = true,
                "exec" | "discard" | "reset" => connection.is_in_transaction = false,
                _ if one.keys.is_empty() => self.count_keyless(&mut connection, one),
                _ => connection.commands += 1,
            }
        }
        let mut widths = std::mem::take(&mut self.widths);
        for name in one.keys.iter().filter_map(|place| one.words.get(*place)) {
            let (number, pattern) = self.patterns.of(name);
            match widths.iter_mut().find(|(used, _)| *used == pattern) {
                Some((_, keys)) => *keys += 1,
                None => {
                    widths.push((pattern, 1));
                    self.note_in_order(pattern);
                    self.count_command(&mut connection, one, pattern);
                }
            }
            self.count_name(name, number, pattern);
            if !one.is_in_script {
                self.count_key(&mut connection, one, number, pattern);
            } else if self.is_for_gate
                && one.command.has(Flag::Write)
                && let Some(key) = self.keys.entry(one.database).or_default().get_mut(&number)
            {
                key.waiter.changed_by(one.connection);
            }
        }
        let counts_forms = self.is_for_gate && !one.is_in_script;
        if counts_forms && !connection.is_in_transaction && can_block(one.command, one.words) {
            self.blocking = Some(BlockingCall {
                connection: one.connection,
                command: one.command.name,
                sent_ns: one.sent_ns,
                patterns: widths.iter().map(|(pattern, _)| *pattern).collect(),
            });
        }
        for width in widths.drain(..).filter(|_| counts_forms) {
            self.count_form(&mut connection, one.command.name, width, is_joined);
        }
        self.widths = widths;
        connection.writes += u64::from(one.command.has(Flag::Write));
        self.connections.insert(one.connection, connection);
    }

    pub(super) fn note_in_order(&mut self, pattern: usize) {
        if self.is_for_gate
            && self.order.len() < ORDER_MAX
            && self.order.last() != Some(&(pattern as u16))
        {
            self.order.push(pattern as u16);
        }
    }

    fn count_form(
        &mut self,
        connection: &mut Connection,
        command: &'static str,
        (pattern, keys): (usize, u64),
        is_joined: bool,
    ) {
        let uses = self.sent[pattern].by_command.entry(command).or_default();
        *uses.widths.entry(keys).or_default() += 1;
        match connection.is_in_transaction {
            true => uses.in_transactions += keys,
            false => uses.joined += u64::from(is_joined),
        }
        match &mut connection.series {
            Some(open) if (open.pattern, open.command) == (pattern, command) => {
                open.length += 1;
                open.joined += u64::from(is_joined);
            }
            other => self.end_series(other.replace(OpenSeries {
                pattern,
                command,
                length: 1,
                joined: 0,
            })),
        }
    }

    fn end_series(&mut self, open: Option<OpenSeries>) {
        if let Some(open) = open.filter(|open| open.length > 1) {
            let uses = self.sent[open.pattern].by_command.entry(open.command);
            let series = uses.or_default().series.entry(open.length).or_default();
            series.count += 1;
            series.joined += open.joined;
        }
    }

    fn continues_round_trip(&self, connection: &mut Connection, one: &SentCommand<'_>) -> bool {
        let Some(number) = one.round_trip else {
            return connection.is_in_transaction;
        };
        let bytes = one.words.iter().map(Vec::len).sum();
        if connection.recorded_round_trip.replace(number) == Some(number) {
            connection.piece_bytes += bytes;
            return true;
        }
        let was_long = std::mem::replace(&mut connection.piece_bytes, bytes) >= PIECE_BYTES_MIN;
        let name = one.keys.first().and_then(|place| one.words.get(*place));
        let is_alike = |name: &Vec<u8>| {
            let pattern = self.patterns.of(name).1;
            let mut uses = connection.uses.iter();
            uses.any(|(used, command, _)| *used == pattern && command.name == one.command.name)
        };
        connection.is_in_transaction || was_long && name.is_some_and(is_alike)
    }

    fn count_keyless(&mut self, connection: &mut Connection, one: &SentCommand<'_>) {
        let command = one.command;
        // How often a client logs in and loads scripts depends on the number of its connections.
        let is_setup = connection.serial == 0
            || command.has(Flag::Connection)
            || command.has(Flag::Scripting)
            || command.name.starts_with("client");
        if !is_setup {
            let pattern = self.sent.len() - 1;
            self.count_command(connection, one, pattern);
            self.note_step(connection, command, pattern, false);
            add_use(connection, pattern, command);
        }
    }

    fn count_command(
        &mut self,
        connection: &mut Connection,
        one: &SentCommand<'_>,
        pattern: usize,
    ) {
        let sent = &mut self.sent[pattern];
        sent.commands += u64::from(!one.is_in_script);
        sent.commands_in_scripts += u64::from(one.is_in_script);
        if !self.is_for_gate {
            return;
        }
        sent.is_used_by_scripts |= one.is_in_script || one.command.has(Flag::Scripting);
        if one.command.has(Flag::Write) && !is_pop(one.command) {
            self.last_writes[pattern] = Some((one.connection, one.sent_ns));
        }
        count_effects(sent, one);
        let idle = &mut connection.since_empty_pop;
        idle.take_if(|patterns| patterns.len() >= IDLE_COMMANDS_MAX);
        idle.iter_mut()
            .for_each(|patterns| patterns.push((pattern, one.command.name)));
        if one.is_in_script {
            let uses = sent.by_script_command.entry(one.command.name).or_default();
            uses.commands += 1;
            uses.whole_reads += u64::from(one.command.returns_whole_value(one.words));
            return;
        }
        let uses = sent.by_command.entry(one.command.name).or_default();
        uses.commands += 1;
        uses.is_write = one.command.has(Flag::Write);
        uses.whole_reads += u64::from(one.command.returns_whole_value(one.words));
        if let Some(error) = one.error.filter(|_| sent.errors.len() < ERROR_KINDS_MAX) {
            *sent.errors.entry(error.to_owned()).or_default() += 1;
        }
    }

    fn count_name(&mut self, name: &[u8], number: usize, pattern: usize) {
        let (sent, commands) = (&mut self.sent[pattern], &mut self.commands_of_names[number]);
        if *commands == 0 {
            let slot = slot::of_key(name);
            sent.keys += 1;
            sent.has_other_slots |= *sent.first_slot.get_or_insert(slot) != slot;
        }
        *commands += 1;
        let (hottest, most) = sent.hottest.get_or_insert_default();
        if *commands > *most {
            name.clone_into(hottest);
            *most = *commands;
        }
    }

    fn count_key(
        &mut self,
        connection: &mut Connection,
        one: &SentCommand<'_>,
        number: usize,
        pattern: usize,
    ) {
        let no_key = self.sent.len() - 1;
        if connection.uses.iter().all(|(used, ..)| *used == no_key) {
            connection.serial += 1;
        }
        add_use(connection, pattern, one.command);
        if !self.is_for_gate {
            return;
        }
        let sent = &mut self.sent[pattern];
        let key = self.keys.entry(one.database).or_default().entry(number);
        let key = key.or_insert_with(|| KeyUses {
            pattern,
            ..KeyUses::default()
        });
        let is_same_connection = key.commands > 0 && key.last.0 == one.connection;
        let distance = is_same_connection.then(|| connection.serial.wrapping_sub(key.last.1));
        if distance.is_none_or(|distance| distance > 1) {
            key.end_visit(sent);
        }
        if !is_same_connection || connection.commands.wrapping_sub(key.last_command) > 1 {
            key.end_streak(sent);
        }
        connection.steps += u64::from(!connection.has_step);
        let steps = connection.steps.wrapping_sub(key.last_step);
        (key.last_command, key.last_step) = (connection.commands, connection.steps);
        key.commands += 1;
        key.streak += 1;
        key.visit_round_trips += u64::from(distance != Some(0));
        key.visit_commands += 1;
        key.last = (one.connection, connection.serial);
        sent.key_uses += 1;
        add_polls(
            sent,
            one.command.name,
            key.waiter.polls(connection.call(one)),
        );
        connection.timer.note(pattern, one.command.name, number);
        let is_repeated = is_same_connection && steps <= REPEATED_WITHIN + 1;
        self.note_step(connection, one.command, pattern, is_repeated);
    }

    fn note_step(
        &mut self,
        connection: &mut Connection,
        command: &'static Command,
        pattern: usize,
        is_repeated: bool,
    ) {
        if std::mem::replace(&mut connection.has_step, true) {
            return;
        }
        let step = Step {
            command: command.name,
            pattern,
            is_repeated,
        };
        let sequence = [std::mem::replace(&mut connection.previous, step), step];
        if self.sequences.len() < SEQUENCES_MAX || self.sequences.contains_key(&sequence) {
            *self.sequences.entry(sequence).or_default() += 1;
        }
    }

    fn end_round_trip(&mut self, connection: &mut Connection) {
        let uses = &connection.uses;
        let is_batch = uses.iter().map(|(_, _, keys)| keys).sum::<u64>() > 1;
        for (index, &(pattern, command, keys)) in uses.iter().enumerate() {
            let sent = &mut self.sent[pattern];
            sent.round_trips += u64::from(uses[..index].iter().all(|(used, ..)| *used != pattern));
            if !self.is_for_gate {
                continue;
            }
            let counts = sent.by_command.entry(command.name).or_default();
            match is_batch {
                true => *counts.batches.entry(keys).or_default() += 1,
                false => counts.alone += keys,
            }
        }
        connection.uses.clear();
    }

    /// Whether a connection other than `reader` has written the pattern last, at `since_ns` or later.
    fn is_fed_by_other(&self, pattern: usize, reader: u64, since_ns: u64) -> bool {
        self.last_writes[pattern]
            .is_some_and(|(writer, at_ns)| writer != reader && at_ns >= since_ns)
    }

    /// Notes that the connection `reader` has tried to take an element from a queue.
    ///
    /// Finding nothing makes it an idle worker if that happens twice in a row, or if another connection fills the queue. A test that empties
    /// its own queue ends with one such pop, however fast it runs.
    pub(super) fn note_pop(&mut self, reader: u64, is_empty: bool) {
        let is_served_at_once = |call: &BlockingCall| {
            let mut patterns = call.patterns.iter();
            call.connection == reader
                && !patterns.any(|pattern| self.is_fed_by_other(*pattern, reader, call.sent_ns))
        };
        if !is_empty && self.blocking.as_ref().is_some_and(is_served_at_once) {
            self.blocking = None;
        }
        let Some(connection) = self.connections.get_mut(&reader) else {
            return;
        };
        let between = std::mem::replace(&mut connection.since_empty_pop, is_empty.then(Vec::new));
        if !is_empty {
            return;
        }
        let uses = connection
            .uses
            .iter()
            .filter(|(_, command, _)| is_pop(command) || command.has(Flag::Scripting));
        let mut queues: Vec<_> = uses
            .map(|(pattern, command, _)| (*pattern, command.name))
            .collect();
        queues
            .retain(|(pattern, _)| between.is_some() || self.is_fed_by_other(*pattern, reader, 0));
        for (pattern, command) in between.into_iter().flatten().chain(queues) {
            mark_idle(&mut self.sent[pattern], command);
        }
    }

    /// A blocking call that has not found its data before the next command of the trace has waited.
    fn end_blocking_call(&mut self) {
        if let Some(call) = self.blocking.take() {
            for pattern in call.patterns {
                mark_idle(&mut self.sent[pattern], call.command);
            }
        }
    }

    pub(super) fn note_expiry(&mut self, name: &[u8]) {
        let (number, pattern) = self.patterns.of(name);
        for (command, polls) in self
            .keys
            .values_mut()
            .filter_map(|keys| keys.get_mut(&number)?.waiter.expired())
        {
            add_polls(&mut self.sent[pattern], command, polls);
        }
    }

    /// Ends the uses of the keys in `database`, or in all databases.
    pub(super) fn flush(&mut self, database: Option<u32>) {
        let is_flushed = |number: &u32, _: &mut _| database.is_none_or(|one| one == *number);
        for (_, keys) in self.keys.extract_if(is_flushed) {
            for mut key in keys.into_values() {
                let sent = &mut self.sent[key.pattern];
                key.end_visit(sent);
                key.end_streak(sent);
                sent.commands_per_key.add(key.commands);
            }
        }
    }

    fn end_connections(&mut self) {
        for mut connection in std::mem::take(&mut self.connections).into_values() {
            self.end_round_trip(&mut connection);
            self.end_series(connection.series);
            for (pattern, command) in connection.timer.ticks() {
                if self.sent[pattern].keys <= TIMER_KEYS_MAX {
                    mark_idle(&mut self.sent[pattern], command);
                }
            }
        }
    }

    pub(super) fn finish(&mut self) {
        self.end_blocking_call();
        self.end_connections();
        self.flush(None);
    }
}

/// Whether `command` takes elements from a queue.
pub(super) fn is_pop(command: &Command) -> bool {
    command.has(Flag::Blocking) || command.name.contains("pop") || command.name == "lmove"
}

fn count_effects(sent: &mut Sent, call: &SentCommand<'_>) {
    let command = call.command;
    let mut count = |effect, name| *sent.effects.entry((effect, name)).or_default() += 1;
    let is_limit = |word: &Vec<u8>| {
        word.eq_ignore_ascii_case(b"maxlen") || word.eq_ignore_ascii_case(b"minid")
    };
    if command.name == "xadd" && call.words.iter().take(5).any(is_limit) {
        count(Effect::Trim, "xadd|maxlen");
    }
    let is_ttl = |word: &Vec<u8>| {
        [&b"ex"[..], b"px", b"exat", b"pxat"]
            .iter()
            .any(|option| word.eq_ignore_ascii_case(option))
    };
    let sets_field_ttl = match command.name {
        "hexpire" | "hpexpire" | "hexpireat" | "hpexpireat" => true,
        "hsetex" | "hgetex" => call.words.iter().take(4).any(is_ttl),
        _ => false,
    };
    if sets_field_ttl {
        count(Effect::FieldTtl, command.name);
    }
    match command.write {
        Some(Write::Delete) => count(Effect::Invalidation, command.name),
        _ if command.in_ms.is_some()
            && command.name.ends_with("expire")
            && call
                .words
                .get(2)
                .is_some_and(|time| time == b"0" || time.starts_with(b"-")) =>
        {
            count(Effect::Invalidation, command.name)
        }
        Some(Write::Remove(_)) => count(Effect::Removal, command.name),
        Some(Write::Pop(_)) => count(Effect::Pop, command.name),
        Some(Write::Trim | Write::Cut(_)) => count(Effect::Trim, command.name),
        Some(Write::Increment | Write::Decrement | Write::Raise(_)) => {
            count(Effect::Bump, command.name)
        }
        _ if command.has(Flag::WholeValue)
            || command.has(Flag::Elements)
            || command.name == "hsetex" =>
        {
            count(Effect::Write, command.name)
        }
        _ => {}
    }
}

fn add_use(connection: &mut Connection, pattern: usize, command: &'static Command) {
    let mut uses = connection.uses.iter_mut().rev();
    match uses.find(|(used, by, _)| *used == pattern && by.name == command.name) {
        Some((.., keys)) => *keys += 1,
        None => connection.uses.push((pattern, command, 1)),
    }
}

impl KeyUses {
    fn end_streak(&mut self, sent: &mut Sent) {
        if self.streak > 0 {
            sent.commands_per_streak
                .add(std::mem::take(&mut self.streak));
        }
    }

    fn end_visit(&mut self, sent: &mut Sent) {
        if self.visit_commands > 0 {
            sent.round_trips_per_visit.add(self.visit_round_trips);
            sent.commands_per_visit.add(self.visit_commands);
        }
        (self.visit_round_trips, self.visit_commands) = (0, 0);
    }
}

impl Connection {
    fn call(&self, sent: &SentCommand<'_>) -> Call {
        let command = sent.command;
        let kind = if command.has(Flag::Readonly) {
            CallKind::Read
        } else if command.has(Flag::Scripting) || command.is_conditional(sent.words) {
            CallKind::Attempt
        } else {
            CallKind::Write
        };
        Call {
            connection: sent.connection,
            command: command.name,
            kind,
            writes: self.writes,
            round_trip: self.serial,
        }
    }
}

fn add_polls(sent: &mut Sent, command: &str, polls: u64) {
    if polls > 0
        && let Some(uses) = sent.by_command.get_mut(command)
    {
        uses.is_polled = true;
        sent.polls += polls;
    }
}

fn mark_idle(sent: &mut Sent, command: &str) {
    sent.is_of_idle_worker = true;
    add_polls(sent, command, 1);
}
