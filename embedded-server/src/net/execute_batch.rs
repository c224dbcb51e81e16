//! Executes batches of commands, with the server and the buffers that all connections share.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

use super::prefetch_batch::prefetch;
use crate::command::dispatch;
use crate::command_info::Command;
use crate::config::REPLY_BYTES_MAX;
use crate::log::Level;
use crate::resp::parser::{Limits, Progress};
use crate::resp::{Arguments, Batch, Parser, Reply};
use crate::server::Server;
use crate::server::client::{Client, Close};
use crate::server::fault_injection::Verdict;

/// The size in bytes of the input buffer that all connections share. A connection copies only an incomplete command out
/// of it.
pub(super) const INPUT_BYTES: usize = 256 * 1024;
/// The replies of a batch are sent when they reach this size, so that the same memory can be reused while it is in the
/// processor's cache.
const REPLY_BYTES_TO_SEND: usize = 256 * 1024;
/// The capacity in bytes that the shared reply buffer keeps when it is empty.
pub(super) const REPLY_BYTES_KEPT: usize = 2 << 20;

/// The executor, which all tasks of the server's thread share.
pub(super) type SharedExecutor = Rc<RefCell<Executor>>;

/// The server, and the buffers that all connections share.
pub(super) struct Executor {
    pub(super) server: Server,
    /// The bytes that the current connection has received.
    pub(super) input: Vec<u8>,
    pub(super) buffers: Buffers,
}

/// The memory in which commands are parsed and answered. Its contents can be reached only through a [`Turn`].
#[derive(Default)]
pub(super) struct Buffers {
    reply: Reply,
    batch: Batch,
    commands: Vec<Option<&'static Command>>,
    /// The hash of each key that the commands of the batch use.
    hashes: Vec<u64>,
}

/// One client's use of the shared buffers. A turn belongs to its client and always begins without replies, so no client can get
/// those of another, however the turn before has ended.
pub(super) struct Turn<'a> {
    pub(super) server: &'a mut Server,
    pub(super) client: &'a mut Client,
    /// The replies that have not been passed on to the client yet.
    pub(super) reply: &'a mut Reply,
    batch: &'a mut Batch,
    commands: &'a mut Vec<Option<&'static Command>>,
    hashes: &'a mut Vec<u64>,
}

/// The result of executing a batch of commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Done {
    /// The number of input bytes that belong to executed commands.
    pub(super) consumed: usize,
    /// Whether the remaining input cannot be executed now: it is an incomplete command, or the client is blocked or
    /// being disconnected.
    pub(super) starved: bool,
}

/// The result for a batch of which not all commands were executed.
struct Interrupted {
    /// The total size in bytes of the commands that were executed.
    bytes: usize,
    /// Whether the remaining commands must wait until the client is unblocked, or must not be executed because its
    /// connection ends. Otherwise they are executed once the replies have been sent.
    waits: bool,
}

/// The commands that a batch has used so far, by their names as sent. Most batches have only a few different commands.
#[derive(Default)]
struct RecentCommands([(u64, Option<&'static Command>); 8]);

impl RecentCommands {
    #[inline]
    fn resolve(
        &mut self,
        name: &[u8],
        look_up: impl FnOnce() -> Option<&'static Command>,
    ) -> Option<&'static Command> {
        if name.len() >= size_of::<u64>() {
            return look_up();
        }
        // The leading 1 tells names apart that begin with zeros.
        let word = match *name {
            [a, b, c] => u32::from_be_bytes([1, a, b, c]).into(),
            _ => (name.iter()).fold(1, |word, byte| word << 8 | u64::from(*byte)),
        };
        let recent = &mut self.0[(word.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 61) as usize];
        if recent.0 == word {
            return recent.1;
        }
        let command = look_up();
        // The next call of a command with subcommands may mean another one.
        if command.is_some_and(Command::stands_alone) {
            *recent = (word, command);
        }
        command
    }
}

impl Executor {
    pub(super) fn new(server: Server) -> Self {
        Self {
            server,
            input: vec![0; INPUT_BYTES],
            buffers: Buffers::default(),
        }
    }
}

impl Buffers {
    /// Lends the buffers to a client.
    #[inline]
    pub(super) fn turn<'a>(
        &'a mut self,
        server: &'a mut Server,
        client: &'a mut Client,
    ) -> Turn<'a> {
        self.reply.clear(REPLY_BYTES_KEPT);
        Turn {
            server,
            client,
            reply: &mut self.reply,
            batch: &mut self.batch,
            commands: &mut self.commands,
            hashes: &mut self.hashes,
        }
    }
}

impl Turn<'_> {
    /// Returns whether the last batch contained more than one command.
    pub(super) fn is_pipelined(&self) -> bool {
        self.batch.len() > 1
    }

    /// Executes the complete commands at the start of `input`, until the replies reach [`REPLY_BYTES_TO_SEND`].
    pub(super) fn run(&mut self, parser: &mut Parser, input: &mut [u8]) -> Done {
        self.server.enter(self.client);
        self.client.input_bytes = input.len();
        let mut consumed = 0;
        loop {
            let rest = input.get_mut(consumed..).unwrap_or_default();
            self.batch.clear();
            let limits = Limits {
                bulk_bytes_max: self.server.config.proto_max_bulk_len,
                authenticated: self.client.login.is_authenticated
                    || !self.server.users.requires_password(),
            };
            let Progress {
                consumed: parsed,
                starved,
                error,
            } = parser.parse(rest, limits, self.batch);
            if let Some(Interrupted { bytes, waits }) = self.execute(rest) {
                // The remaining commands are parsed again when they can be executed, so the parser starts anew.
                *parser = Parser::default();
                return Done {
                    consumed: consumed + bytes,
                    starved: waits,
                };
            }
            consumed += parsed;
            if let Some(error) = error.filter(|_| self.client.close == Close::No) {
                self.refuse(&format!("ERR {error}"));
            }
            let starved = starved || self.client.close != Close::No;
            if starved || self.reply.len() > REPLY_BYTES_TO_SEND {
                return Done { consumed, starved };
            }
        }
    }

    /// Executes the commands of the batch. The execution stops early if a command blocks the client or ends the
    /// connection, or if the replies reach [`REPLY_BYTES_TO_SEND`]. If a command panics, only its connection is
    /// closed.
    fn execute(&mut self, input: &[u8]) -> Option<Interrupted> {
        let mut begun = 0;
        let ran = catch_unwind(AssertUnwindSafe(|| {
            self.resolve(input);
            self.reply.set_protocol(self.client.protocol);
            let ceiling = self
                .client
                .reply_bytes_max(&self.server.config.output_limits);
            self.reply.set_limit(ceiling);
            // As in Redis, a client with a hard limit is closed when the replies to one batch exceed the limit, even if it
            // reads fast enough.
            let reply_bytes_max = if ceiling < REPLY_BYTES_MAX {
                ceiling
            } else {
                REPLY_BYTES_TO_SEND
            };
            let commands = self
                .batch
                .commands(input)
                .zip(self.commands.iter().copied());
            run_all(
                self.server,
                self.client,
                self.reply,
                commands,
                reply_bytes_max,
                &mut begun,
            )
        }));
        let carried_out = ran.unwrap_or_else(|_| {
            self.server.log(
                Level::Warning,
                &format!(
                    "A command of client {} panicked. The connection is closed",
                    self.client.id
                ),
            );
            self.client.end(Close::Now);
            Some(begun + 1)
        });
        if self.reply.is_over() {
            self.close_over_limit();
        }
        let count = carried_out?;
        let is_postponed = count == 0;
        let waits = is_postponed || self.client.blocked || self.client.close != Close::No;
        if !waits && count == self.batch.len() {
            return None;
        }
        let bytes = if is_postponed {
            0
        } else {
            self.batch.byte_end(count - 1)?
        };
        Some(Interrupted { bytes, waits })
    }

    /// Closes the connection of a client whose replies exceed `client-output-buffer-limit`. None of these replies are
    /// sent.
    #[cold]
    fn close_over_limit(&mut self) {
        self.reply.clear(0);
        self.server.note_overflow(self.client.id);
        self.client.end(Close::Now);
    }

    /// Looks up the commands of the batch in the command table, and prefetches their keys.
    #[inline(never)]
    fn resolve(&mut self, input: &[u8]) {
        let names = &self.server.config.renames;
        let mut recent = RecentCommands::default();
        self.commands.clear();
        for arguments in self.batch.commands(input) {
            self.commands
                .push(recent.resolve(&arguments[0], || names.resolve(&arguments)));
        }
        prefetch(
            (&self.server.keyspace, self.client.db),
            (self.batch, input),
            self.commands,
            self.hashes,
        );
    }

    fn refuse(&mut self, message: &str) {
        self.reply.error(message);
        if let Some(code) = self.reply.take_error_code() {
            self.server.stats.count_error(code);
        }
        self.client.end(Close::AfterReply);
    }
}

/// Executes `commands`, and sets `begun` to the index of each before it runs. If the batch has to stop early, returns the number of
/// commands that were executed.
#[inline(never)]
fn run_all<'a>(
    server: &mut Server,
    client: &mut Client,
    reply: &mut Reply,
    commands: impl Iterator<Item = (Arguments<'a>, Option<&'static Command>)>,
    reply_bytes_max: usize,
    begun: &mut usize,
) -> Option<usize> {
    let is_watched = server.faults.any() || server.keyspace.memory_model().is_some();
    for (index, (arguments, command)) in commands.enumerate() {
        *begun = index;
        if server.pause.is_on() && server.postpone(client, &arguments, command) {
            return Some(index);
        }
        if is_watched {
            run_watched(server, client, reply, &arguments, command);
        } else {
            dispatch::run_inlined(server, client, reply, &arguments, command);
        }
        if client.blocked || client.close != Close::No || reply.len() > reply_bytes_max {
            return Some(index + 1);
        }
    }
    None
}

/// Executes one command on a server that has injected faults or counts the buffers of a real one.
#[inline(never)]
fn run_watched(
    server: &mut Server,
    client: &mut Client,
    reply: &mut Reply,
    arguments: &Arguments<'_>,
    command: Option<&'static Command>,
) {
    let counted = server
        .model_of_buffers(client)
        .zip(command.filter(|command| !server.steers_clock(command)));
    let start = reply.len();
    if let Some((model, _)) = counted {
        server.count_command(model, client, arguments);
    }
    if server.faults.any() {
        run_with_faults(server, client, reply, arguments, command);
    } else {
        dispatch::run(server, client, reply, arguments, command);
    }
    if let Some((model, command)) = counted {
        server.count_reply(
            model,
            client,
            command,
            reply.bytes().get(start..).unwrap_or_default(),
        );
    }
}

/// Executes one command, unless an injected fault prevents that.
#[cold]
fn run_with_faults(
    server: &mut Server,
    client: &mut Client,
    reply: &mut Reply,
    arguments: &Arguments<'_>,
    command: Option<&'static Command>,
) {
    let start = reply.len();
    match server.faults.strike(command) {
        Verdict::Execute => dispatch::run(server, client, reply, arguments, command),
        Verdict::Refuse(text) => {
            reply.error(&text);
            if let Some(code) = reply.take_error_code() {
                server.stats.count_error(code);
            }
        }
        // The connection is closed once the replies to earlier commands have been sent.
        Verdict::Drop => client.end(Close::AfterReply),
        Verdict::Cut(bytes) => {
            dispatch::run(server, client, reply, arguments, command);
            reply.truncate(reply.len().min(start + bytes));
            client.end(Close::AfterReply);
        }
    }
}
