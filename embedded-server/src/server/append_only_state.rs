//! The state of the append-only file, as far as the server's thread knows it.
//!
//! Another thread writes the file, so that a slow disk does not hold up clients; see `persistence::aof_writer`. Both threads
//! count the bytes of the stream of write commands, and an offset is a number of bytes since the server's start.

use std::collections::BTreeSet;
use std::io;
use std::mem;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::thread::JoinHandle;

use tokio::sync::Notify;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::resp::Reply;
use crate::server::persistence_state::BaseFile;

/// How many bytes of commands may wait for the disk unless `appendfsync` is `always`. Beyond that, replies wait too.
const UNWRITTEN_BYTES_MAX: u64 = 64 << 20;
/// The writing thread is given commands at the latest when they have this many bytes. The processor's cache should hold them
/// until they are written.
const UNSENT_BYTES_MAX: usize = 256 * 1024;
/// The capacity in bytes of the buffers for commands, which have room for one more command than the maximum.
pub(crate) const BUFFER_BYTES: usize = UNSENT_BYTES_MAX + 16 * 1024;
/// How many empty buffers are kept. If the writing thread is behind, it has more.
const SPARES_MAX: usize = 4;

/// The directive `appendfsync`: when written commands are forced to the disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Fsync {
    /// Clients get their replies only when the commands are on the disk.
    Always,
    /// Once a second.
    #[default]
    EverySecond,
    /// When the operating system decides to.
    Never,
}

/// The settings of the thread that writes the append-only file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Settings {
    pub(crate) fsync: Fsync,
    /// Whether no fsync is wanted now, because of `no-appendfsync-on-rewrite` and a running background save. With
    /// [`Fsync::Always`], clients then get their replies when the operating system has the commands.
    pub(crate) is_fsync_paused: bool,
    /// Whether the files that a rewrite has replaced are kept, because of `aof-disable-auto-gc`.
    pub(crate) keeps_history: bool,
}

/// What the thread that writes the append-only file must do next.
#[derive(Debug)]
pub(crate) enum Order {
    /// Append these commands to the incremental file.
    Append(Vec<u8>),
    /// Follow new settings.
    Configure(Settings),
    /// Continue with a new incremental file, since the next base file contains everything up to this point. If
    /// `continues` is false, the older files do not lead to the present data set. They remain valid until the new
    /// base file is complete.
    Begin { continues: bool },
    /// Replace the older files by this base file, which is complete.
    Adopt(BaseFile),
    /// Close the incremental file, since `appendonly` is `no` now.
    Close,
}

/// What the thread that writes the append-only file has achieved.
#[derive(Debug, Default)]
pub(crate) struct Report {
    /// The offset up to which the thread has written commands to the append-only file.
    pub(crate) written: u64,
    /// The offset up to which commands are as safe as `appendfsync always` promises.
    pub(crate) synced: u64,
    /// The offset up to which commands are on the disk. It is lower than `synced` while `no-appendfsync-on-rewrite` applies.
    pub(crate) on_disk: u64,
    /// The total size in bytes of the base file and the incremental files.
    pub(crate) bytes: u64,
    /// Why the last attempt to write has failed.
    pub(crate) error: Option<io::Error>,
    /// The result of an [`Order::Adopt`].
    pub(crate) adopted: Option<io::Result<()>>,
    /// Empty buffers for further commands. New memory would cost more than writing the commands.
    pub(crate) buffers: Vec<Vec<u8>>,
}

/// The thread that writes the append-only file. It ends when `orders` is dropped and everything has been written.
#[derive(Debug)]
pub(crate) struct AofThread {
    pub(crate) orders: Sender<Order>,
    /// The result says whether the last commands could be written.
    pub(crate) thread: JoinHandle<io::Result<()>>,
}

/// The state of the append-only file.
#[derive(Debug)]
pub struct AppendOnly {
    /// Whether `appendonly` is `yes` and has an effect.
    pub is_on: bool,
    /// Whether the files on the disk do not lead to the present data set, so that a new base file is needed.
    pub(crate) needs_base: bool,
    /// Whether commands are appended now. They are not while a new base file is needed and not begun, since that file
    /// will contain their effects.
    pub(crate) is_fed: bool,
    /// Whether the writing thread is replacing the older files by a complete base file.
    pub(crate) is_adopting: bool,
    /// Whether BGREWRITEAOF waits for the end of a background save or of a transaction.
    pub is_scheduled: bool,
    /// The total size in bytes of the base file and the incremental files.
    pub bytes: u64,
    /// The size of the append-only file in bytes after the last rewrite, or at the server's start. The directive
    /// `auto-aof-rewrite-percentage` refers to this size.
    pub base_bytes: u64,
    /// The error reply for write commands after the file could not be written.
    pub(crate) refusal: Option<&'static str>,
    /// How many rewrites have succeeded.
    pub rewrites: u64,
    /// How many rewrites have failed since the last one that succeeded.
    pub failures: u64,
    /// Why the last rewrite failed; `None` if it succeeded.
    pub failure: Option<io::Error>,
    /// When the last rewrite began, in milliseconds since the Unix epoch.
    pub(crate) began_ms: i64,
    /// The duration of the last rewrite in milliseconds.
    pub took_ms: Option<i64>,
    /// The sequence number of the newest base file, complete or not.
    pub(crate) base_seq: u64,
    /// The settings that the writing thread has been told last.
    pub(crate) settings: Settings,
    /// The time of the last comment that `aof-timestamp-enabled` has added, in seconds since the Unix epoch.
    stamped_s: i64,
    pub(crate) thread: Option<AofThread>,
    pub(crate) reports: UnboundedSender<Report>,
    /// The other end of `reports`, until the event loop takes it.
    pub(crate) reported: Option<UnboundedReceiver<Report>>,
    /// The signal that `unsent` is no longer empty.
    pub(crate) filled: Arc<Notify>,
    /// Commands that the writing thread has not been given yet. The event loop passes them on.
    unsent: Vec<u8>,
    /// Buffers that take the place of `unsent` when the writing thread is given that one.
    spares: Vec<Vec<u8>>,
    /// The offset after the last command that was given to the append-only file.
    appended: u64,
    /// The offset up to which the thread has written commands to the append-only file.
    written: u64,
    /// The offset up to which commands are as safe as `appendfsync always` promises.
    synced: u64,
    /// The offset up to which commands are on the disk.
    on_disk: u64,
    /// Replies to commands up to this offset may be sent.
    released: u64,
    /// The clients whose replies wait for the disk, by their slots in the registry.
    waiting: BTreeSet<usize>,
}

impl Default for AppendOnly {
    fn default() -> Self {
        let (reports, reported) = unbounded_channel();
        Self {
            is_on: false,
            needs_base: false,
            is_fed: false,
            is_adopting: false,
            is_scheduled: false,
            bytes: 0,
            base_bytes: 0,
            refusal: None,
            rewrites: 0,
            failures: 0,
            failure: None,
            began_ms: 0,
            took_ms: None,
            base_seq: 0,
            settings: Settings::default(),
            stamped_s: 0,
            thread: None,
            reports,
            reported: Some(reported),
            filled: Arc::new(Notify::new()),
            unsent: Vec::new(),
            spares: Vec::new(),
            appended: 0,
            written: 0,
            synced: 0,
            on_disk: 0,
            released: u64::MAX,
            waiting: BTreeSet::new(),
        }
    }
}

impl AppendOnly {
    /// Appends commands to the file, if `appendonly` is `yes`.
    pub(crate) fn append(&mut self, commands: &[u8]) {
        self.append_with(|text| text.raw(commands));
    }

    /// Appends the commands that `encode` writes, if `appendonly` is `yes`.
    #[inline]
    pub(crate) fn append_with(&mut self, encode: impl FnOnce(&mut Reply)) {
        if !self.is_fed {
            return;
        }
        if self.unsent.is_empty() {
            self.filled.notify_one();
        }
        let before = self.unsent.len();
        let mut text = Reply::from(mem::take(&mut self.unsent));
        encode(&mut text);
        self.unsent = text.into();
        self.appended += (self.unsent.len() - before) as u64;
        if self.unsent.len() >= UNSENT_BYTES_MAX {
            self.send_commands();
        }
    }

    /// Appends a comment with the time, `#TS:` and the seconds since the Unix epoch, unless the last one is from the same second.
    /// `redis-check-aof --truncate-to-timestamp` can then restore the data set of an earlier time.
    #[cold]
    pub(crate) fn stamp(&mut self, now_ms: i64) {
        let now_s = now_ms / 1000;
        if self.is_fed && now_s > self.stamped_s {
            self.stamped_s = now_s;
            self.append(format!("#TS:{now_s}\r\n").as_bytes());
        }
    }

    /// The offset after the last command. Replies to the commands so far may be sent once [`AppendOnly::is_released`]
    /// returns true for it.
    #[inline]
    #[must_use]
    pub fn appended(&self) -> u64 {
        self.appended
    }

    /// Whether replies to commands up to this offset may be sent.
    #[inline]
    #[must_use]
    pub fn is_released(&self, offset: u64) -> bool {
        offset <= self.released
    }

    /// Whether the append-only file would restore the commands up to this offset after a power failure.
    pub(crate) fn is_durable(&self, offset: u64) -> bool {
        self.is_on && !self.needs_base && offset <= self.on_disk
    }

    /// Remembers that the client in `slot` must be woken when replies may be sent.
    pub(crate) fn wait(&mut self, slot: usize) {
        self.waiting.insert(slot);
    }

    /// The number of bytes that the writing thread has not been given yet.
    #[must_use]
    pub(crate) fn unsent_bytes(&self) -> usize {
        self.unsent.len()
    }

    /// Gives the writing thread the commands since the last call.
    pub(crate) fn send_commands(&mut self) {
        if !self.unsent.is_empty() {
            let spare = self.spares.pop();
            let empty = spare.unwrap_or_else(|| Vec::with_capacity(BUFFER_BYTES));
            let commands = mem::replace(&mut self.unsent, empty);
            self.order(Order::Append(commands));
        }
    }

    /// Whether commands may wait a moment before the writing thread is given them, so that it wakes up less often.
    pub(crate) fn may_wait(&self) -> bool {
        self.settings.fsync != Fsync::Always
    }

    /// Gives the writing thread an order, after the commands that came before.
    pub(crate) fn order(&mut self, order: Order) {
        if !matches!(order, Order::Append(_)) {
            self.send_commands();
        }
        let sent = self.thread.as_ref().map(|thread| thread.orders.send(order));
        if sent.is_some_and(|sent| sent.is_err()) {
            let error = io::Error::other("the thread that writes it has ended");
            // The event loop keeps the other end of this channel as long as it runs.
            let _ = self.reports.send(Report {
                error: Some(error),
                ..Report::default()
            });
        }
    }

    /// Takes over how far the writing thread has come.
    pub(crate) fn advance(&mut self, report: &mut Report) {
        self.spares.append(&mut report.buffers);
        self.spares.truncate(SPARES_MAX);
        self.written = self.written.max(report.written);
        self.synced = self.synced.max(report.synced);
        self.on_disk = self.on_disk.max(report.on_disk);
        self.bytes = report.bytes;
    }

    /// Decides which replies may be sent now. Returns the clients that have waited for that.
    pub(crate) fn release(&mut self) -> BTreeSet<usize> {
        self.released = match self.settings.fsync {
            _ if !self.is_fed => u64::MAX,
            Fsync::Always => self.synced,
            Fsync::EverySecond | Fsync::Never => self.written.saturating_add(UNWRITTEN_BYTES_MAX),
        };
        mem::take(&mut self.waiting)
    }
}
