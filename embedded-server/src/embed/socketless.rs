//! A server without sockets, threads and a memory limit. It executes one command at a time, at the times that its caller gives, and
//! tells what the command did with keys.

use std::ops::Range;
use std::sync::OnceLock;
use std::time::Duration;

use crate::acl::Login;
use crate::clock::VIRTUAL_EPOCH_US;
use crate::command_info::{Command, Flags, Group, table};
pub use crate::keyspace::KeyNote;
use crate::keyspace::{Db, Expiry, Value};
pub use crate::resp::Arguments;
use crate::resp::Reply;
use crate::resp::parser::Span;
use crate::server::client::{Address, Client, Endpoints};
use crate::server::context::{Context, Handler};
use crate::server::{Options, Server};

/// The number of databases. Each takes some memory and slows FLUSHALL down, and few servers have more than 16.
pub const DATABASES: u32 = 256;

/// The time at which a server starts, in Unix milliseconds.
const START_MS: i64 = (VIRTUAL_EPOCH_US / 1000) as i64;

/// The reply buffer shrinks to this size after a larger reply.
const REPLY_BYTES_KEPT: usize = 1 << 20;

/// The reply to a script that runs for longer than `busy-reply-threshold`, and to all later commands.
const BUSY: &str = "BUSY a script did not end";

/// The words of several commands in two buffers that are reused.
#[derive(Debug, Default)]
pub struct Words {
    bytes: Vec<u8>,
    spans: Vec<Span>,
}

impl Words {
    /// Appends the words of a command, and returns their positions.
    #[inline]
    pub fn push<W: AsRef<[u8]>>(&mut self, words: impl IntoIterator<Item = W>) -> Range<usize> {
        let first = self.spans.len();
        for word in words {
            let start = self.bytes.len();
            self.bytes.extend_from_slice(word.as_ref());
            self.spans.push(Span::new(start, self.bytes.len()));
        }
        first..self.spans.len()
    }

    /// Returns the command whose words are at these positions.
    #[must_use]
    #[inline]
    pub fn command(&self, words: Range<usize>) -> Arguments<'_> {
        Arguments::new(&self.bytes, self.spans.get(words).unwrap_or_default())
    }

    /// Returns the memory that all words take, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes.len() + size_of_val(self.spans.as_slice())
    }

    /// Removes all words.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.spans.clear();
    }
}

/// A command that a [`Socketless`] server can execute.
#[derive(Clone, Copy)]
pub struct Executable(&'static Command);

impl Executable {
    /// Finds the command that `words` name. Returns `None` if it is unknown, or needs a connection or anything else outside the
    /// keyspace.
    #[must_use]
    #[inline]
    pub fn of(words: &[impl AsRef<[u8]>]) -> Option<Self> {
        let command = table().find(words.first()?.as_ref())?;
        let subcommand = |name: &[u8]| table().find_subcommand(command, name);
        let subcommand = words.get(1).and_then(|name| subcommand(name.as_ref()));
        let command = subcommand.unwrap_or(command);
        is_executable(command).then_some(Self(command))
    }

    /// Returns the name in lower case. For a subcommand, this is only its second word.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.0.name
    }

    /// Whether the command can change keys.
    #[must_use]
    pub fn writes(self) -> bool {
        self.0.flags.has(Flags::WRITE) || self.0.group == Group::Scripting
    }

    /// Whether the command can look up or change other keys than those at its [key positions](Self::key_positions).
    #[must_use]
    #[inline]
    pub fn uses_unnamed_keys(self) -> bool {
        match self.0.group {
            Group::Scripting => true,
            Group::Server => self.0.flags.has(Flags::WRITE),
            Group::Generic => matches!(self.0.name, "sort" | "sort_ro" | "move" | "copy"),
            _ => false,
        }
    }

    /// Whether a server refuses the command if it is full and cannot evict a key.
    #[must_use]
    pub fn needs_memory(self) -> bool {
        self.0.flags.has(Flags::DENYOOM)
    }

    /// Replaces the contents of `positions` with the positions of the keys among `arguments`.
    #[inline]
    pub fn key_positions(self, arguments: &Arguments<'_>, positions: &mut Vec<usize>) {
        match self.0.accepts(arguments.len()) {
            true => self.0.key_positions(arguments, positions),
            false => positions.clear(),
        }
    }
}

fn is_executable(command: &Command) -> bool {
    let is_meant = match command.group {
        Group::Cluster | Group::Transactions => false,
        Group::Connection => matches!(command.full_name, "ping" | "echo" | "select"),
        Group::PubSub => command.full_name.ends_with("publish"),
        Group::Generic => !matches!(command.full_name, "migrate" | "wait" | "waitaof"),
        _ => true,
    };
    is_meant && !command.flags.has(Flags::ADMIN)
}

/// The handlers of a socketless server. Scripts call their commands through them too.
fn handlers() -> &'static [Handler] {
    fn refuse(context: &mut Context<'_>, _: &Arguments<'_>) {
        context.reply.error("ERR this command needs a real server");
    }
    static HANDLERS: OnceLock<Vec<Handler>> = OnceLock::new();
    HANDLERS.get_or_init(|| {
        let all = table().all().iter().zip(crate::command::handlers());
        let chosen = all.map(|(command, handler)| match is_executable(command) {
            true => *handler,
            false => refuse,
        });
        chosen.collect()
    })
}

/// A key that exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyState {
    /// The type of the value, as TYPE replies it.
    pub type_name: &'static str,
    /// The memory of the key with its value, without its share of the database's hash tables.
    pub bytes: u64,
    /// The number of bytes of a string, or else the number of elements.
    pub length: u64,
    /// The remaining time to live in milliseconds; `None` if the key does not expire.
    pub ttl_ms: Option<u64>,
}

/// See the [module documentation](self).
pub struct Socketless {
    server: Box<Server>,
    client: Box<Client>,
    reply: Reply,
}

impl Socketless {
    /// Creates an empty server at the time 0. Directives that it does not accept have no effect.
    #[must_use]
    pub fn new<'a>(directives: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let mut options = Options::for_tests();
        for (name, value) in directives {
            let _ = options.config.set(name, value);
        }
        let databases = DATABASES.to_string();
        // The limit is never reached. A real server with a limit stores small integers differently, which `memory-like` follows.
        let limit = i64::MAX.to_string();
        for (name, value) in [
            ("databases", &*databases),
            ("maxmemory", &limit),
            ("save", ""),
        ] {
            // These directives exist, and the values are valid.
            let _ = options.config.set(name, value);
        }
        let mut server = Box::new(Server::new(options, 0));
        server.handlers = handlers();
        let nowhere = Address::Path("".into());
        let endpoints = Endpoints {
            peer: nowhere.clone(),
            local: nowhere,
            fd: 0,
        };
        let mut client = Box::new(Client::new(endpoints, Login::of_master(), server.now_ms));
        client.deny_blocking = true;
        server.enter(&client);
        server.keyspace.begin_journal();
        Self {
            server,
            client,
            reply: Reply::default(),
        }
    }

    /// Moves the clock forward to `now_ms` after the start, and removes the fields of hashes that have expired by then. Keys that
    /// have expired are hidden, and stay until a command names them or the caller removes them.
    pub fn advance_to(&mut self, now_ms: u64) {
        let server = &mut *self.server;
        server.keyspace.begin_journal();
        let passed_ms = now_ms.saturating_sub(server.now_ms.abs_diff(START_MS));
        server.clock.advance(Duration::from_millis(passed_ms));
        server.read_clock();
        while server.field_expiries.is_used && server.expire_fields() {}
    }

    /// Executes a command in the database with this number. A command that would block returns at once, as in a transaction.
    #[inline]
    pub fn execute(&mut self, database: u32, command: Executable, arguments: &Arguments<'_>) {
        let Executable(command) = command;
        self.server.keyspace.begin_journal();
        self.reply.clear(REPLY_BYTES_KEPT);
        let (Some(db), Some(handler)) = (self.db(database), self.server.handlers.get(command.id))
        else {
            return self.reply.error("ERR DB index is out of range");
        };
        if !command.accepts(arguments.len()) {
            return self.reply.error("ERR wrong number of arguments");
        }
        if self.server.is_busy() {
            return self.reply.error(BUSY);
        }
        self.client.db = db;
        self.client.last_command = Some(command);
        let mut context = Context::new(&mut self.server, &mut self.client, &mut self.reply);
        handler(&mut context, arguments);
        if self.server.is_busy() {
            self.reply.error(BUSY);
        }
        // A very long reply with random elements would be written in parts. Its start tells enough.
        self.client.pending_reply = None;
        self.client.blocked = false;
    }

    /// Sets whether scripts behave as in a server that is above `maxmemory` and cannot evict a key.
    #[doc(hidden)]
    pub fn set_full(&mut self, is_full: bool) {
        self.server.scripting.lacks_memory = is_full;
    }

    /// Whether a script did not end in time. The server then executes no more commands.
    #[must_use]
    pub fn is_stuck(&self) -> bool {
        self.server.is_busy()
    }

    /// Returns the reply to the last command in RESP2.
    #[must_use]
    pub fn reply(&self) -> &[u8] {
        self.reply.bytes()
    }

    /// Returns what the last call of [`execute`](Self::execute) or [`advance_to`](Self::advance_to) did with keys, each with the
    /// number of its database and its name.
    #[inline]
    pub fn notes(&self) -> impl Iterator<Item = (KeyNote, u32, &[u8])> {
        let journal = self.server.keyspace.journal().into_iter();
        let notes = journal.flat_map(|journal| journal.iter());
        notes.map(|(note, db, name)| (note, db.index() as u32, name))
    }

    /// Describes a key, or returns `None` if it does not exist.
    #[must_use]
    pub fn key_state(&self, database: u32, name: &[u8]) -> Option<KeyState> {
        let entry = self.server.keyspace.view(self.db(database)?, name)?;
        let now_ms = self.server.now_ms;
        Some(KeyState {
            type_name: entry.type_name(),
            bytes: self.server.keyspace.info_of(&entry).bytes as u64,
            length: match entry.value() {
                Value::String(bytes) => bytes.len() as u64,
                Value::Object(value) => value.len() as u64,
            },
            ttl_ms: entry.expire_ms().map(|at_ms| at_ms.abs_diff(now_ms)),
        })
    }

    /// Returns the memory of all keys, as `used_memory` counts it.
    #[must_use]
    pub fn used_bytes(&self) -> u64 {
        self.server.keyspace.used_memory()
    }

    /// Sets a key to a string without a command.
    pub fn set_string(&mut self, database: u32, name: &[u8], value: &[u8], ttl_ms: Option<u64>) {
        let at = |ttl_ms| Expiry::At(self.server.now_ms.saturating_add_unsigned(ttl_ms));
        let expiry = ttl_ms.map_or(Expiry::Never, at);
        if let Some(db) = self.db(database) {
            self.server.keyspace.set_string(db, name, value, expiry);
        }
    }

    /// Removes a key without a command, as an eviction does.
    pub fn remove(&mut self, database: u32, name: &[u8]) {
        if let Some(db) = self.db(database) {
            self.server.keyspace.remove(db, name);
        }
    }

    #[inline]
    fn db(&self, database: u32) -> Option<Db> {
        self.server.keyspace.db(database as usize)
    }
}
