//! Decides what is done with each command of a log, so that a run, a simulation, a plan and a gate read a log alike.
//!
//! [`Commands`] gets the records of a log, and passes on the commands that a server has executed on its keys, in the order in which it
//! has executed them and in a form that never blocks. [`Coverage`] counts the rest.

mod blocking;
mod coverage;
mod fill;
mod transactions;
mod ttl;

use std::ops::ControlFlow;

pub use coverage::{Coverage, Reason};
pub use fill::COUNTER_DIGITS;
pub(crate) use fill::Fill;
pub use ttl::{recorded_ttl_ms, shorten_ttls};

use super::exchange::Exchange;
use super::{Action, Outcome, Reply, Request, Trace, TraceError};
use blocking::WaitingPops;
pub(crate) use blocking::can_block;
use cachebench_model::command_table::{Command, Flag, Lookup, Miss, NoField};
use transactions::Transactions;

/// What is done with a recorded command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Treatment {
    /// It uses the keys that it names, or all keys of a database.
    Execute(&'static Command),
    /// It calls a script, whose commands follow in the log.
    Script,
    /// It neither reads nor changes keys, as PING, SELECT, MULTI and PUBLISH.
    Ignore(&'static Command),
    LeaveOut(Reason),
}

impl Treatment {
    #[inline]
    pub(crate) fn of(words: &[Vec<u8>]) -> Self {
        let Some(command) = Command::of(words) else {
            // Client libraries try subcommands of CLIENT that only some servers have.
            return match words.first().and_then(Command::named) {
                Some(command) if command.name == "client" => Self::Ignore(command),
                _ => Self::LeaveOut(Reason::Unknown),
            };
        };
        let uses_keys = command.has(Flag::Write) || command.has(Flag::Readonly);
        if command.has(Flag::Scripting) {
            match command.has_keys() {
                true => Self::Script,
                false => Self::Ignore(command),
            }
        } else if command.has(Flag::Admin) {
            let only_tells = ["|get", "|list", "|len", "|latest", "role", "lastsave"];
            match only_tells.iter().any(|end| command.name.ends_with(end)) {
                true => Self::Ignore(command),
                false => Self::LeaveOut(Reason::Server),
            }
        } else if !uses_keys || command.name == "lolwut" {
            Self::Ignore(command)
        } else if matches!(command.name, "migrate" | "trimslots") {
            Self::LeaveOut(Reason::Server)
        } else if !command.takes(words.len()) {
            Self::LeaveOut(Reason::Invalid)
        } else {
            Self::Execute(command)
        }
    }
}

/// A command to execute. It never blocks, and needs no state of a connection apart from the database.
#[derive(Debug, Clone, Copy)]
pub struct Replayed<'a> {
    /// How many commands of the log were passed on before it.
    pub number: u64,
    /// Nanoseconds since the first record of the log. The time never goes back.
    pub at_ns: u64,
    pub database: u32,
    pub words: &'a [Vec<u8>],
    pub command: &'static Command,
    /// The indices of the keys in `words`. There are none for FLUSHDB, FLUSHALL, SWAPDB, KEYS, SCAN, DBSIZE and RANDOMKEY.
    pub keys: &'a [usize],
    pub exchange: Exchange<'a>,
}

impl<'a> Replayed<'a> {
    pub fn request(&self) -> Request<'a> {
        Request {
            at_ns: self.at_ns,
            database: self.database,
            action: Action::Command(self.words),
        }
    }

    #[inline]
    pub fn lookup(&self) -> Option<Lookup> {
        self.command.lookup(self.words)
    }

    /// The names of the keys that the server counts as hits or misses.
    pub fn looked_up(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        let (words, keys) = (self.words, self.keys);
        let keys = self.lookup().map_or(&[][..], |lookup| lookup.among(keys));
        keys.iter()
            .filter_map(move |place| Some(words.get(*place)?.as_slice()))
    }

    /// Whether the recorded reply shows that the key at `place` among [those](Self::looked_up) was there. The result is none if it does
    /// not show that. A server may have had the key before the trace began, or may have evicted it.
    #[inline]
    pub(crate) fn recorded_hit(&self, place: usize) -> Option<bool> {
        let (reply, sizes) = (self.exchange.reply?, self.exchange.sizes);
        let has_value = reply.outcome == Outcome::Value;
        match self.lookup()?.miss {
            Miss::Nil | Miss::Empty => Some(has_value),
            Miss::EachNil => Some(sizes.get(place)?.is_some()),
            Miss::Count => match u64::try_from(reply.number?).ok()? {
                0 => Some(false),
                found => (found == self.keys.len() as u64).then_some(true),
            },
            Miss::Marker if self.command.name != "type" => Some(reply.number? != -2),
            Miss::MaybeEmpty if sizes.is_empty() => has_value.then_some(true),
            Miss::MaybeEmpty | Miss::MaybeAllEmpty => {
                sizes.iter().any(Option::is_some).then_some(true)
            }
            _ => None,
        }
    }

    /// The length of the string that the recorded reply has for that key.
    #[inline]
    pub fn found_length(&self, place: usize) -> Option<u32> {
        let length = (*self.exchange.sizes.get(place)?)?;
        matches!(self.lookup()?.miss, Miss::Nil | Miss::EachNil)
            .then_some(length.min(super::SIZE_MAX))
    }

    /// The string that the command stores under the key that is its word at `place`.
    #[inline]
    pub fn whole_value(&self, place: usize) -> Option<&'a [u8]> {
        Some(self.words.get(self.command.value_after(place)?)?)
    }

    /// How many of the fields or members that the command names are missing, according to its `reply` in RESP2. They count only if
    /// the key exists.
    pub(crate) fn missing_fields(&self, reply: &[u8]) -> u64 {
        let no_field = self.lookup().and_then(|lookup| lookup.no_field);
        no_field.map_or(0, |no_field| missing_fields(no_field, reply))
    }
}

/// Counts the parts of a `reply` in RESP2 that stand for a missing field or member.
pub fn missing_fields(no_field: NoField, reply: &[u8]) -> u64 {
    let (mut rest, mut missing) = (reply, 0);
    while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
        let (line, after) = rest.split_at(end + 1);
        missing += u64::from(match no_field {
            NoField::Nil => line.ends_with(b"-1\r\n") && !line.starts_with(b":"),
            NoField::Zero => line == b":0\r\n",
        });
        let length = line.strip_prefix(b"$").and_then(number::<usize>);
        rest = (after.get(length.map_or(0, |length| length + 2)..)).unwrap_or_default();
    }
    missing
}

/// Whether the server has answered with an error such as NOSCRIPT or MOVED instead of executing the command. The client mostly sends
/// it again.
fn was_rejected(reply: Reply) -> bool {
    let of_execution = [
        "",
        "ERR",
        "WRONGTYPE",
        "NOGROUP",
        "BUSYGROUP",
        "BUSYKEY",
        "OTHER",
    ];
    !of_execution.contains(&reply.error.as_str())
}

/// Whether only the length of a string matters. A short one can be a number, or the token of a lock that a command compares, and a
/// HyperLogLog is a string too.
pub fn is_only_length(value: &[u8]) -> bool {
    value.len() > 64 && !value.starts_with(b"HYLL")
}

/// Parses an argument that is a number.
pub fn number<T: std::str::FromStr>(word: &[u8]) -> Option<T> {
    std::str::from_utf8(word).ok()?.trim_end().parse().ok()
}

/// A command that is executed later than it is read.
#[derive(Debug)]
struct Held {
    database: u32,
    words: Vec<Vec<u8>>,
    exchange: Exchange<'static>,
}

/// Turns the records of a log into the commands to execute.
#[derive(Debug, Default)]
pub struct Commands {
    transactions: Transactions,
    waiting: WaitingPops,
    coverage: Coverage,
    keys: Vec<usize>,
    passed: u64,
    now_ns: u64,
}

impl Commands {
    /// Takes the next record of the log, and calls `execute` for each command that is due. Mostly that is the command of the record.
    pub fn accept(
        &mut self,
        request: &Request<'_>,
        exchange: &Exchange,
        execute: &mut impl FnMut(&Replayed<'_>),
    ) {
        let Action::Command(words) = request.action else {
            return self.coverage.count_access();
        };
        if !exchange.is_in_script {
            self.serve_waiting(request.at_ns, Some(exchange.connection), execute);
        }
        self.now_ns = request.at_ns;
        if exchange.reply.is_some_and(was_rejected) {
            return self.coverage.count_rejected();
        }
        let treatment = Treatment::of(words);
        self.coverage.count(words, treatment, exchange);
        match treatment {
            Treatment::Execute(command) => {
                if !self.transactions.hold(request.database, words, exchange) {
                    self.run(request.database, words, command, exchange, execute);
                }
            }
            Treatment::Ignore(command) => self.transactions.see(command, exchange, self.now_ns),
            Treatment::Script | Treatment::LeaveOut(_) => {}
        }
        for held in self.transactions.take_committed(self.now_ns) {
            self.run_held(&held, execute);
        }
    }

    /// Calls `execute` for the commands that still wait at the end of the log.
    pub fn finish(&mut self, execute: &mut impl FnMut(&Replayed<'_>)) {
        for held in self.transactions.take_committed(u64::MAX) {
            self.run_held(&held, execute);
        }
        self.serve_waiting(self.now_ns, None, execute);
    }

    /// What was done with the records so far.
    pub fn coverage(&self) -> &Coverage {
        &self.coverage
    }

    /// Counts a command that was passed on to be executed as left out after all.
    pub fn leave_out(&mut self, name: &[u8], reason: Reason) {
        self.coverage.leave_out(name, reason);
    }

    #[inline]
    fn run(
        &mut self,
        database: u32,
        words: &[Vec<u8>],
        command: &'static Command,
        exchange: &Exchange,
        execute: &mut impl FnMut(&Replayed<'_>),
    ) {
        let Some((words, timeout_ns)) = blocking::unblocked(command, words) else {
            return self.pass_on(database, words, command, exchange, execute);
        };
        let held = Held {
            database,
            words,
            exchange: exchange.without_sizes(),
        };
        // A log with replies has a blocking command where it has ended.
        let may_wait = !exchange.is_in_script && exchange.reply.is_none();
        let due = match timeout_ns.filter(|_| may_wait) {
            Some(timeout_ns) => (self.waiting).hold(held, self.now_ns.saturating_add(timeout_ns)),
            None => Some(held),
        };
        if let Some(held) = due {
            self.run_held(&held, execute);
        }
    }

    /// Executes a command without waiting, as servers do in a transaction.
    fn run_held(&mut self, held: &Held, execute: &mut impl FnMut(&Replayed<'_>)) {
        let unblocked =
            Command::of(&held.words).and_then(|command| blocking::unblocked(command, &held.words));
        let words = unblocked.as_ref().map_or(&held.words, |(words, _)| words);
        if let Some(command) = Command::of(words) {
            self.pass_on(held.database, words, command, &held.exchange, execute);
        }
    }

    /// Executes the pops that get an element, and those that end before a command of `connection` at `at_ns`. Without a connection,
    /// all end.
    #[inline]
    fn serve_waiting(
        &mut self,
        at_ns: u64,
        connection: Option<u64>,
        execute: &mut impl FnMut(&Replayed<'_>),
    ) {
        while let Some(held) = self.waiting.take_due(at_ns, connection) {
            self.run_held(&held, execute);
        }
    }

    #[inline]
    fn pass_on(
        &mut self,
        database: u32,
        words: &[Vec<u8>],
        command: &'static Command,
        exchange: &Exchange,
        execute: &mut impl FnMut(&Replayed<'_>),
    ) {
        if !command.find_keys(words, &mut self.keys) {
            let name = command.name.as_bytes();
            return self.coverage.leave_out(name, Reason::Invalid);
        }
        let replayed = Replayed {
            number: self.passed,
            at_ns: self.now_ns,
            database,
            words,
            command,
            keys: &self.keys,
            exchange: *exchange,
        };
        self.passed += 1;
        self.waiting.see(&replayed);
        execute(&replayed);
    }
}

impl Trace {
    /// Passes each request that a replay sends to `tell`, until that returns [`ControlFlow::Break`]. Returns what was done with the
    /// records up to there.
    pub(crate) fn for_each_replayed(
        &mut self,
        mut tell: impl FnMut(&Request<'_>) -> ControlFlow<()>,
    ) -> Result<Coverage, TraceError> {
        let (mut commands, mut flow) = (Commands::default(), ControlFlow::Continue(()));
        while flow.is_continue() {
            let mut pass_on = |request: &Request<'_>| {
                if flow.is_continue() {
                    flow = tell(request);
                }
            };
            let Some((request, exchange)) = self.next_exchange()? else {
                commands.finish(&mut |one| pass_on(&one.request()));
                break;
            };
            if let Action::Access(_) = request.action {
                pass_on(&request);
            }
            commands.accept(&request, &exchange, &mut |one| pass_on(&one.request()));
        }
        Ok(commands.coverage)
    }
}

#[cfg(test)]
mod tests;
