//! Sends the commands of a log, and counts their hits and misses as the server does.
//!
//! Many replies do not show whether a key exists: HGET returns nil for a missing key and for a missing field. After such a reply, a probe
//! asks the server. Probes are no requests of the phase, so they are in no count and no latency.

use std::ops::Range;

use foldhash::HashMap;

use super::{Engine, RECORDED_KEY};
use crate::connection::{Connection, Sent, UNCOUNTED};
use crate::lookups::{Answer, Found};
use crate::replay::{Holder, Logged, LookedUp, Order, Turn};
use crate::resp::scan::{Reply, Scanner};
use cachebench_model::command_table::Miss;
use cachebench_traces::reactions::Verdict;
use cachebench_traffic::phase::encode::append_command;

/// In an open loop, so many commands can be in flight on a connection beyond its pipeline, if each depends on an earlier one. The
/// commands of a script or a pipeline would otherwise take one round trip each, and fall behind their recorded times.
const BEHIND_MAX: usize = 256;

/// The commands of a log that a worker has in flight.
#[derive(Debug, Default)]
pub(crate) struct LogInFlight {
    order: Order,
    /// The commands by their number.
    active: HashMap<u64, Active>,
    /// The added commands that are due, by the lookup for whose reply they wait. Each has its operation and its bytes.
    parked: HashMap<u64, Vec<(Logged, u16, Vec<u8>)>>,
    /// How many of those were sent in a replay with batches. Without batches, they would have been taken from the schedule.
    pub(crate) passed_in_batches: u64,
    commands: u64,
    connections: u64,
    /// The recorded time of the last command in milliseconds.
    latest_ms: u64,
    /// Whether the next command waits for an earlier one.
    is_waiting: bool,
    /// Whether the server has refused MEMORY USAGE.
    probes_with_exists: bool,
}

#[derive(Debug)]
struct Active {
    logged: Logged,
    holder: Holder,
    /// Number of commands for it that have no reply yet.
    open: usize,
    /// How its lookups are counted, from its reply until they are counted.
    counted: Option<Counted>,
}

#[derive(Debug, Clone, Copy)]
enum Counted {
    /// All keys, and this many missing fields if the key exists.
    All(u64),
    /// The command has failed at the first key that exists, or at the first that does not.
    Until { is_found: bool },
    /// A hit if the key is gone.
    Emptied,
}

/// Why a command was sent for the command of a log that has the number in its first field.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Purpose(u64, Role);

#[derive(Debug, Clone, Copy)]
enum Role {
    Recorded,
    /// It asks for the looked-up key with this index, with EXISTS or with MEMORY USAGE.
    Probe {
        key: usize,
        is_exists: bool,
    },
    /// It is a parked reaction, or one of the deletions that stand for FLUSHDB.
    Extra,
    Select,
}

impl Engine {
    /// Appends up to `limit` commands that are due to `out`, as far as their order allows.
    pub(super) fn fill_pipeline_from_log(
        &mut self,
        connection: &mut Connection,
        limit: usize,
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        if connection.number == 0 {
            self.log.connections += 1;
            connection.number = self.log.connections;
        }
        let may_queue = self.schedule.is_open_loop();
        let batching = self.schedule.replay().and_then(|replay| replay.batching);
        let mut count = 0;
        loop {
            let next = self.schedule.replay().and_then(|one| one.next_logged());
            let Some((at_ns, logged, verdict)) = next else {
                return self.note_room();
            };
            if verdict == Verdict::Wait {
                // Each hit has a refill for the case of a miss. If later commands waited for it, only one lookup would be in flight.
                let has_to_wait = !logged.cue.is_added || logged.lookup.is_some() || count >= limit;
                let keeps_hits = batching.is_none_or(|batching| {
                    let last = self.log.active.get(&self.log.commands);
                    last.is_some_and(|last| batching.may_pass(logged, &last.logged))
                });
                if has_to_wait || !keeps_hits || self.park(now_ns).is_none() {
                    self.log.is_waiting = true;
                    return;
                }
                continue;
            }
            let at_ms = at_ns / 1_000_000;
            // A command that moves a virtual clock must not let keys expire under earlier commands.
            let moves_clock = self.time.is_some() && at_ms > self.log.latest_ms;
            let holder = Holder {
                connection: connection.number,
                may_follow: logged.may_follow(),
                is_barrier: logged.is_barrier || moves_clock && logged.may_expire,
            };
            let holder = batching.map_or(holder, |batching| batching.holder(logged, holder));
            let turn = self.log.order.turn(&logged.locks, holder);
            self.log.is_waiting |= turn == Turn::Wait;
            let is_allowed = match turn {
                Turn::Behind if may_queue => connection.pending.len() < self.pipeline + BEHIND_MAX,
                Turn::Behind | Turn::Free => count < limit,
                Turn::Wait => false,
            };
            let Some(due_ns) = is_allowed.then(|| self.take(now_ns)).flatten() else {
                return;
            };
            if let Some(time) = &mut self.time {
                time.pass_to(at_ns, out);
                self.tally.seconds.send_at(time.told_ms(), self.in_flight);
            }
            self.log.latest_ms = at_ms;
            self.issue_logged(connection, holder, (due_ns, now_ns), out);
            count += 1;
        }
    }

    /// Sets the next command aside until its lookup is answered, if it is due.
    fn park(&mut self, now_ns: u64) -> Option<()> {
        let replay = self.schedule.replay()?;
        replay.due_ns(now_ns).filter(|due_ns| *due_ns <= now_ns)?;
        let (request, logged, bytes) = replay.take_logged()?;
        let parked = self.log.parked.entry(logged.cue.lookup()?).or_default();
        parked.push((logged, request.operation, bytes.to_vec()));
        Some(())
    }

    fn issue_logged(
        &mut self,
        connection: &mut Connection,
        holder: Holder,
        (due_ns, now_ns): (u64, u64),
        out: &mut Vec<u8>,
    ) {
        let Some(replay) = self.schedule.replay() else {
            return;
        };
        let Some((request, logged, bytes)) = replay.take_logged() else {
            return;
        };
        self.log.commands += 1;
        self.log.order.acquire(&logged.locks, holder);
        let mut sender = Sender {
            connection,
            number: self.log.commands,
            now_ns,
            sent: 0,
        };
        sender.select(logged.database, out);
        if logged.probes_first {
            for (index, key) in logged.looked_up.iter().enumerate() {
                sender.probe(index, &key.name, self.log.probes_with_exists, out);
            }
        }
        out.extend_from_slice(bytes);
        (0..logged.leading).for_each(|_| sender.note(Role::Extra, UNCOUNTED, now_ns));
        sender.note(Role::Recorded, request.operation, due_ns);
        self.in_flight += sender.sent as u64;
        replay.outcomes.note(&logged.cue, true);
        logged
            .cue
            .looks
            .iter()
            .for_each(|look| replay.outcomes.expect(look));
        let active = Active {
            logged,
            holder,
            open: sender.sent,
            counted: None,
        };
        self.log.active.insert(self.log.commands, active);
    }

    /// Processes the reply to `sent`, which was sent for `purpose`. `line` is the end of the reply.
    pub(super) fn count_logged(
        &mut self,
        connection: &mut Connection,
        (sent, Purpose(number, role)): (Sent, Purpose),
        (reply, line): (Reply, &[u8]),
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        self.in_flight -= 1;
        self.tally.begin_reply();
        let Some(mut active) = self.log.active.remove(&number) else {
            return;
        };
        if sent.operation != UNCOUNTED {
            self.tally.answered(sent.operation);
            (self.tally).record_latency(sent.operation, sent.due_ns, sent.sent_ns, now_ns);
        }
        let must_succeed =
            sent.operation != UNCOUNTED && !active.logged.may_fail || matches!(role, Role::Select);
        if reply == Reply::Error && must_succeed {
            self.tally.refused(&connection.scanner);
        }
        let scanner = &connection.scanner;
        let unknown = self.learn_from(
            &mut active,
            role,
            Answer {
                reply,
                line,
                scanner,
            },
        );
        let mut sender = Sender {
            connection,
            number,
            now_ns,
            sent: 0,
        };
        for (index, key) in unknown
            .clone()
            .zip(active.logged.looked_up.iter().skip(unknown.start))
        {
            if key.is_found.is_none() {
                sender.select(active.logged.database, out);
                sender.probe(index, &key.name, self.log.probes_with_exists, out);
            }
        }
        active.open -= 1;
        if active.open + sender.sent == 0 {
            self.count_lookups_of(&active);
            self.react(&mut active, &mut sender, out);
        }
        active.open += sender.sent;
        self.in_flight += sender.sent as u64;
        match active.open {
            0 => self.release(&active),
            _ => _ = self.log.active.insert(number, active),
        }
    }

    /// Notes what a reply shows about the keys of `active`. Returns the indices of the keys to probe if they are still unknown.
    fn learn_from(&mut self, active: &mut Active, role: Role, answer: Answer<'_>) -> Range<usize> {
        match role {
            Role::Recorded => {
                active.counted = self.read_reply(&mut active.logged, answer);
                return 0..active.counted.map_or(0, |_| active.logged.looked_up.len());
            }
            Role::Probe { key, is_exists } if !is_exists && answer.reply == Reply::Error => {
                self.log.probes_with_exists = true;
                // A probe before the command is repeated with the others after it.
                return key..key + usize::from(active.counted.is_some());
            }
            Role::Probe { key, .. } => {
                if let Some(key) = active.logged.looked_up.get_mut(key) {
                    key.is_found = Some(answer.reply == Reply::Value);
                }
            }
            Role::Extra | Role::Select => {}
        }
        0..0
    }

    /// Notes which keys the reply to a recorded command shows to exist. Returns `None` if no lookups are left to count.
    fn read_reply(&mut self, logged: &mut Logged, answer: Answer<'_>) -> Option<Counted> {
        let (lookup, keys) = (logged.lookup?, &mut logged.looked_up);
        if lookup.miss == Miss::Emptied {
            return (answer.reply == Reply::Value).then_some(Counted::Emptied);
        }
        if answer.reply == Reply::Error {
            let is_found = failed_at(answer.scanner)?;
            if let ([key], true) = (&mut keys[..], is_found) {
                key.is_found = Some(true);
            }
            return Some(Counted::Until { is_found });
        }
        let found = answer.found(lookup);
        let (all, nils, _) = answer.scanner.tally();
        // Beyond these elements, the scanner knows only how many are nil.
        let known = answer.scanner.elements();
        let has_reactions = !logged.cue.looks.is_empty();
        let needs_places = |key: &LookedUp| has_reactions || key.may_be_collection;
        let hits = match found {
            Found::Count(hits) if !has_reactions => Some(hits),
            Found::NotNil if !keys.iter().any(needs_places) => Some(all - nils),
            _ => None,
        };
        if let Some(hits) = hits {
            self.tally
                .reads(hits, (keys.len() as u64).saturating_sub(hits));
            return None;
        }
        let count = keys.len() as u64;
        for (place, key) in (0..).zip(keys) {
            key.is_found = key.is_found.or(match found {
                Found::All => Some(true),
                Found::Count(hits) if hits == count => Some(true),
                Found::None | Found::Count(0) => Some(false),
                Found::NotNil if place >= known => (nils == 0).then_some(true),
                Found::NotNil if !answer.scanner.is_nil(place) => Some(true),
                Found::NotNil => (!key.may_be_collection).then_some(false),
                Found::Count(_) | Found::Unknown => None,
            });
        }
        Some(Counted::All(answer.missing_fields(lookup)))
    }

    /// Counts the hits and misses of a command.
    fn count_lookups_of(&mut self, active: &Active) {
        let Some(counted) = active.counted else {
            return;
        };
        let times = active.logged.lookup.map_or(1, |lookup| lookup.times());
        for key in &active.logged.looked_up {
            let is_hit = key.is_found == Some(true);
            match counted {
                Counted::Emptied => self.tally.reads(u64::from(!is_hit), 0),
                Counted::Until { is_found } => {
                    self.tally.read(is_hit);
                    if is_hit == is_found {
                        return;
                    }
                }
                Counted::All(missing_fields) if is_hit => {
                    self.tally.reads(times, 0);
                    self.tally.fields.missing += missing_fields;
                }
                Counted::All(_) => self.tally.reads(0, times),
            }
        }
    }

    /// Notes what the lookups of a command have found, and sends the reactions that have waited for that.
    fn react(&mut self, active: &mut Active, sender: &mut Sender<'_>, out: &mut Vec<u8>) {
        let (counted, Some(replay)) = (active.counted.take(), self.schedule.replay()) else {
            return;
        };
        for look in std::mem::take(&mut active.logged.cue.looks) {
            let is_found = match (counted, active.logged.looked_up.get(look.index)) {
                (Some(Counted::All(1..)), _) if look.is_by_field => Some(false),
                (Some(Counted::All(_)), Some(key)) => Some(key.is_found == Some(true)),
                _ => None,
            };
            replay.outcomes.settle(&look, is_found);
            for (logged, operation, bytes) in
                self.log.parked.remove(&look.number).into_iter().flatten()
            {
                if self.closing || replay.outcomes.verdict(&logged.cue) != Verdict::Send {
                    continue;
                }
                replay.outcomes.note(&logged.cue, true);
                self.follow_ups += 1;
                self.log.passed_in_batches += u64::from(replay.batching.is_some());
                self.tally.sent(sender.now_ns, None, sender.now_ns);
                sender.select(logged.database, out);
                out.extend_from_slice(&bytes);
                sender.note(Role::Extra, operation, sender.now_ns);
            }
        }
    }

    pub(crate) fn is_batched(&mut self) -> bool {
        self.schedule
            .replay()
            .is_some_and(|replay| replay.batching.is_some())
    }

    fn release(&mut self, active: &Active) {
        self.log.order.release(&active.logged.locks, active.holder);
        // The commands behind the one that has waited can be sent on idle connections, which get no reply to wake them.
        self.has_room |= std::mem::take(&mut self.log.is_waiting) && !self.is_batched();
    }

    /// Lets later commands pass those on a connection that was lost.
    pub(super) fn release_lost(&mut self, connection: &Connection) {
        for Purpose(number, _) in &connection.purposes {
            if let (Some(active), Some(replay)) =
                (self.log.active.remove(number), self.schedule.replay())
            {
                for look in &active.logged.cue.looks {
                    replay.outcomes.settle(look, None);
                    self.log.parked.remove(&look.number);
                }
                self.release(&active);
            }
        }
    }
}

/// Whether the command with this error has ended at a key that exists or at one that does not. The result is none if the server has
/// rejected it before it looked up a key.
fn failed_at(error: &Scanner) -> Option<bool> {
    let before_lookup = [
        "unknown",
        "syntax",
        "wrong number",
        "value is not",
        "invalid",
        "source and destination",
    ];
    let text = error.error().get(4..).unwrap_or_default();
    let is_early = |start: &&str| text.starts_with(start.as_bytes());
    match error.word() {
        b"WRONGTYPE" => Some(true),
        b"NOGROUP" => Some(false),
        b"ERR" if !before_lookup.iter().any(is_early) => Some(false),
        _ => None,
    }
}

/// Notes the commands that are sent for one command of a log.
struct Sender<'a> {
    connection: &'a mut Connection,
    number: u64,
    now_ns: u64,
    sent: usize,
}

impl Sender<'_> {
    fn note(&mut self, role: Role, operation: u16, due_ns: u64) {
        self.connection
            .purposes
            .push_back(Purpose(self.number, role));
        self.connection.pending.push_back(Sent {
            key: RECORDED_KEY,
            due_ns,
            sent_ns: self.now_ns,
            operation,
        });
        self.sent += 1;
    }

    fn select(&mut self, database: u32, out: &mut Vec<u8>) {
        if std::mem::replace(&mut self.connection.database, database) != database {
            append_command(&[b"SELECT", database.to_string().as_bytes()], out);
            self.note(Role::Select, UNCOUNTED, self.now_ns);
        }
    }

    /// Neither command counts as an access to the key, and MEMORY USAGE also leaves `keyspace_hits` as it is.
    fn probe(&mut self, key: usize, name: &[u8], is_exists: bool, out: &mut Vec<u8>) {
        match is_exists {
            true => append_command(&[b"EXISTS", name], out),
            false => append_command(&[b"MEMORY", b"USAGE", name, b"SAMPLES", b"1"], out),
        }
        self.note(Role::Probe { key, is_exists }, UNCOUNTED, self.now_ns);
    }
}
