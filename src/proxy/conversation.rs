//! Follows one connection: pairs its commands with their replies, and stores them in the order in which the server executed them.

use super::commands::Commands;
use super::journal::Journal;
use super::pushes::Pushes;
use super::replies::{Element, Replies};
use super::scripts::{ScriptRun, ScriptRuns};
use super::unanswered::{Kind, Queue, ReplyMode, Sent};
use cachebench_model::command_table::argument_roles::Returns;
use cachebench_traces::reduce::Words as _;
use cachebench_traces::trace::Outcome;
use cachebench_traces::trace::recorded::{Context, DISORDER_MAX_US};

/// Maximum memory in bytes for the commands of a connection that wait for their replies.
const UNANSWERED_BYTES_MAX: usize = 256 << 20;
/// Number of elements of the longest pub/sub message.
const MESSAGE_ELEMENTS: u64 = 4;
/// The first bytes of a handshake of TLS.
const TLS_HANDSHAKE: [u8; 2] = [0x16, 0x03];

/// Reads both directions of a connection. It never changes or delays them, so what it cannot read is only missing in the trace.
#[derive(Default)]
pub(super) struct Conversation {
    commands: Commands,
    replies: Replies,
    unanswered: Queue,
    session: Session,
    round_trip: u64,
    /// Whether a reply has arrived in this round trip.
    has_reply: bool,
    /// Whether a command has asked for a probe, which the proxy has not begun yet.
    pub(super) wants_probe: bool,
    /// Whether the proxy keeps replies back, so that the client cannot have waited for them.
    pub(super) is_probed: bool,
    previous_kind: u64,
    has_begun: bool,
    ignores_commands: bool,
    ignores_replies: bool,
}

/// What the server knows about the connection, after the commands that it has answered.
#[derive(Default)]
struct Session {
    connection: u64,
    database: u32,
    mode: ReplyMode,
    pushes: Pushes,
    transaction: Option<Box<Transaction>>,
    scripts: Option<ScriptRuns>,
    /// Number of scripts that were called without a reply, and whose commands are not stored yet.
    silent_scripts: u64,
    /// The context of the last stored command.
    context: Context,
}

struct Transaction {
    /// MULTI and the queued commands.
    commands: Queue,
    /// The reply to MULTI, and its latency.
    reply: (Option<Element>, u64),
    /// No aggregate that is needed of the reply to EXEC has more elements than the transaction has words.
    words: u64,
}

impl Conversation {
    pub(super) fn new(connection: u64, scripts: Option<ScriptRuns>) -> Self {
        let mut conversation = Self::default();
        conversation.session.connection = connection;
        conversation.session.scripts = scripts;
        conversation
    }

    /// Whether a command waits for a reply that the server sends as soon as it can.
    pub(super) fn expects_reply(&self) -> bool {
        (self.unanswered.first()).is_some_and(|sent| sent.kind != Kind::Blocking)
    }

    /// Reads bytes that the client has sent.
    pub(super) fn read_commands(&mut self, mut bytes: &[u8], now_us: u64, journal: &mut Journal) {
        if !std::mem::replace(&mut self.has_begun, true) && bytes.starts_with(&TLS_HANDSHAKE) {
            journal.totals.tls_clients += 1;
            (self.ignores_commands, self.ignores_replies) = (true, true);
        }
        if self.has_reply
            && !self.is_probed
            && self.unanswered.first().is_none()
            && !self.commands.is_within_command()
        {
            (self.round_trip, self.has_reply) = (self.round_trip + 1, false);
        }
        while !self.ignores_commands {
            match self.commands.next(&mut bytes) {
                Ok(Some(words)) => self.unanswered.push(|encoded| {
                    if !journal.has_ended(now_us)
                        && let Some(probes) = &mut journal.probes
                    {
                        self.wants_probe |= probes.is_due(&words, &mut self.previous_kind);
                    }
                    let command = journal.encode(&words, now_us, encoded);
                    Sent {
                        kind: command.map_or(Kind::Plain, |command| Kind::of(command, &words)),
                        returns: command
                            .map_or(Returns::Value, |command| command.arguments.returns),
                        words: words.count() as u32,
                        at_us: now_us,
                        round_trip: self.round_trip,
                    }
                }),
                Ok(None) => break,
                Err(_) => self.ignore_commands(journal),
            }
        }
        let queued = (self.session.transaction.as_ref()).map_or(0, |open| open.commands.memory());
        if self.unanswered.memory() + queued > UNANSWERED_BYTES_MAX {
            self.ignore_commands(journal);
        }
        self.complete_silent_commands(now_us, journal);
    }

    fn ignore_commands(&mut self, journal: &mut Journal) {
        let is_new = !std::mem::replace(&mut self.ignores_commands, true);
        journal.totals.end.unread_connections += u64::from(is_new);
    }

    /// Reads bytes that the server has sent.
    pub(super) fn read_replies(&mut self, mut bytes: &[u8], now_us: u64, journal: &mut Journal) {
        while !self.ignores_replies && !bytes.is_empty() {
            let waiting = self.unanswered.first();
            let needed = match (waiting, &self.session.transaction) {
                (_, Some(transaction)) => transaction.words,
                (Some(sent), _) if sent.returns == Returns::Elements => sent.words.into(),
                _ => 0,
            };
            match self.replies.next(&mut bytes, needed.max(MESSAGE_ELEMENTS)) {
                Ok(None) => {}
                Ok(Some(message)) if self.session.pushes.is_push(message, waiting) => {
                    journal.totals.end.pushes += 1;
                }
                Ok(Some(reply)) => {
                    self.has_reply = true;
                    match self.unanswered.pop() {
                        Some((sent, words)) => {
                            self.session
                                .complete((&sent, words), reply, now_us, journal)
                        }
                        // The server has refused CLIENT REPLY OFF.
                        None if is_error(reply) => self.session.mode = ReplyMode::On,
                        None => {}
                    }
                    self.complete_silent_commands(now_us, journal);
                }
                Err(_) => {
                    self.ignore_commands(journal);
                    self.ignores_replies = true;
                    self.close(now_us, journal);
                }
            }
        }
    }

    /// Stores the next commands if CLIENT REPLY has turned their replies off.
    #[inline]
    fn complete_silent_commands(&mut self, now_us: u64, journal: &mut Journal) {
        use ReplyMode::{Off, On, Skip};
        while let Some(first) = self.unanswered.first() {
            let is_queued = self.session.transaction.is_some();
            self.session.mode = match (first.kind, self.session.mode) {
                (Kind::SetReplyMode(On), _) if !is_queued => return,
                (Kind::SetReplyMode(mode), On | Skip) if !is_queued => mode,
                (_, On) | (Kind::Reset, Off) => return,
                (_, Off) => Off,
                (_, Skip) => On,
            };
            if let Some((sent, words)) = self.unanswered.pop() {
                self.session.complete((&sent, words), &[], now_us, journal);
            }
        }
    }

    /// Stores the commands that have got no reply, because the connection or the recording has ended.
    pub(super) fn close(&mut self, now_us: u64, journal: &mut Journal) {
        while let Some((sent, words)) = self.unanswered.pop() {
            self.session.complete((&sent, words), &[], now_us, journal);
        }
        self.session.set_time(0, now_us);
        self.session.end_transaction(None, journal);
        self.session.store_silent_scripts(journal);
    }
}

fn is_error(reply: &[Element]) -> bool {
    (reply.first()).is_some_and(|first| first.outcome == Outcome::Error)
}

impl Session {
    /// Handles a command that the server has answered with `reply`, or without one if that is empty.
    #[inline]
    fn complete(
        &mut self,
        (sent, words): (&Sent, &[u8]),
        reply: &[Element],
        now_us: u64,
        journal: &mut Journal,
    ) {
        let latency_us = if reply.is_empty() {
            0
        } else {
            now_us - sent.at_us
        };
        if sent.kind == Kind::Multi && !is_error(reply) && self.transaction.is_none() {
            self.transaction = Some(Box::new(Transaction {
                commands: Queue::default(),
                reply: (reply.first().copied(), latency_us),
                words: 0,
            }));
        }
        let ends = matches!(sent.kind, Kind::Discard | Kind::Reset) && !is_error(reply)
            || sent.kind == Kind::Exec;
        if let Some(transaction) = &mut self.transaction
            && !ends
            && !is_error(reply)
        {
            transaction.words += u64::from(sent.words);
            return transaction.commands.push(|queued| {
                queued.extend_from_slice(words);
                *sent
            });
        }
        // A blocking command takes effect after the command that it has waited for.
        self.set_time(
            if sent.kind == Kind::Blocking {
                now_us
            } else {
                sent.at_us
            },
            now_us,
        );
        self.context.latency_us = latency_us;
        if self.silent_scripts > 0 && !reply.is_empty() {
            self.store_silent_scripts(journal);
        }
        if ends && self.transaction.is_some() {
            // EXEC is nil or an error if the server has not executed the commands.
            let is_executed = sent.kind == Kind::Exec
                && (reply.first())
                    .is_none_or(|first| matches!(first.outcome, Outcome::Value | Outcome::Zero));
            let elements = reply.get(1..).unwrap_or_default();
            let inner_bytes = self.end_transaction(is_executed.then_some(elements), journal);
            let mut own = reply.first().copied();
            own.iter_mut().for_each(|own| own.bytes -= inner_bytes);
            return self.store((sent, words), own.as_slice(), journal);
        }
        self.store((sent, words), reply, journal);
    }

    /// Sets the time of the next stored commands, within the bounds of the format.
    #[inline]
    fn set_time(&mut self, at_us: u64, now_us: u64) {
        let earliest_us = now_us.saturating_sub(DISORDER_MAX_US);
        self.context.at_us = self.context.at_us.max(at_us).max(earliest_us);
    }

    /// Stores MULTI. If the transaction was executed, also stores its commands with the `elements` of the reply to EXEC, and returns the
    /// size of these.
    fn end_transaction(&mut self, elements: Option<&[Element]>, journal: &mut Journal) -> u64 {
        let Some(mut transaction) = self.transaction.take() else {
            return 0;
        };
        let (reply, latency_us) = transaction.reply;
        let of_exec_us = std::mem::replace(&mut self.context.latency_us, latency_us);
        if let Some((sent, words)) = transaction.commands.pop() {
            self.store((&sent, words), reply.as_slice(), journal);
        }
        self.context.latency_us = of_exec_us;
        let Some(elements) = elements else {
            return 0;
        };
        let (mut replies, mut bytes) = (elements.chunk_by(|_, next| next.depth > 1), 0);
        while let Some((sent, words)) = transaction.commands.pop() {
            let reply = replies.next().unwrap_or_default();
            bytes += reply.first().map_or(0, |first| first.bytes);
            self.store((&sent, words), reply, journal);
        }
        bytes
    }

    /// Stores an executed or refused command, and applies what it changes for the connection.
    #[inline]
    fn store(&mut self, (sent, words): (&Sent, &[u8]), reply: &[Element], journal: &mut Journal) {
        self.context.connection = self.connection;
        self.context.round_trip = sent.round_trip;
        self.context.database = self.database;
        journal.command(&self.context, false, (words, sent.returns), reply);
        match (sent.kind, is_error(reply)) {
            (Kind::Script, has_failed) => match &self.scripts {
                None => journal.totals.hidden_scripts += u64::from(!has_failed),
                Some(_) if reply.is_empty() => self.silent_scripts += 1,
                Some(scripts) => {
                    if let Some(run) = scripts.take(has_failed) {
                        store_script(&run, self.context, journal);
                    }
                }
            },
            (Kind::Select(database), false) => self.database = database,
            (Kind::SetReplyMode(ReplyMode::On), false) => self.mode = ReplyMode::On,
            (Kind::Monitor, false) => self.pushes.is_monitor = true,
            (Kind::Hello, false) => {
                self.pushes.is_resp3 = reply.first().is_some_and(|first| first.kind == b'%');
            }
            (Kind::Reset, false) => {
                (self.database, self.mode, self.pushes) = (0, ReplyMode::On, Pushes::default());
            }
            _ => {}
        }
    }

    /// Stores the commands of scripts without a reply. Only a later reply shows that they have ended.
    fn store_silent_scripts(&mut self, journal: &mut Journal) {
        for _ in 0..std::mem::take(&mut self.silent_scripts) {
            if let Some(run) = self
                .scripts
                .as_ref()
                .and_then(|scripts| scripts.take(false))
            {
                store_script(&run, self.context, journal);
            }
        }
    }
}

/// Stores the commands that a script has executed. `context` is that of its call.
fn store_script(run: &ScriptRun, mut context: Context, journal: &mut Journal) {
    if journal.has_ended(context.at_us) {
        return;
    }
    let (mut commands, mut replies) = (Commands::default(), Replies::default());
    let (mut sent, mut received, mut encoded) = (&run.commands[..], &run.replies[..], Vec::new());
    context.latency_us = 0;
    for database in &run.databases {
        let Ok(Some(words)) = commands.next(&mut sent) else {
            return;
        };
        encoded.clear();
        let command = journal.encode(&words, context.at_us, &mut encoded);
        let returns = command.map_or(Returns::Value, |command| command.arguments.returns);
        let reply = replies.next(&mut received, words.count() as u64);
        let reply = reply.ok().flatten().unwrap_or_default();
        context.database = *database;
        journal.command(&context, true, (&encoded, returns), reply);
    }
    if run.dropped > 0 {
        journal.skip(run.dropped);
    }
}
