//! The thread that writes the append-only file. The server's thread gives it commands and never waits for the disk.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::mem;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;

use crate::clock::Stopwatch;
use crate::persistence::manifest::{Location, Manifest, Part};
use crate::server::append_only_state::{AofThread, BUFFER_BYTES, Fsync, Order, Report, Settings};
use crate::server::persistence_state::BaseFile;
use crate::system::page_cache::AppendWindow;
use crate::system::replace_file;

/// The interval at which `appendfsync everysec` forces commands to the disk.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// The pause before a failed write is tried again.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// The state of the thread that writes the append-only file.
pub(crate) struct AofWriter {
    location: Location,
    /// The manifest as it is on the disk.
    manifest: Manifest,
    /// The first incremental file after the base file that is being written.
    begun: Option<Part>,
    /// Why that incremental file could not be created.
    begin_error: Option<io::Error>,
    /// The highest sequence number that an incremental file has had.
    last_seq: u64,
    /// The newest incremental file, or `None` while `appendonly` is `no`.
    file: Option<File>,
    settings: Settings,
    unwritten: Vec<u8>,
    /// Empty buffers that the server's thread can use again.
    written_buffers: Vec<Vec<u8>>,
    written: u64,
    synced: u64,
    bytes: u64,
    window: AppendWindow,
    since_sync: Stopwatch,
    has_failed: bool,
    reports: UnboundedSender<Report>,
}

impl AofWriter {
    /// Prepares to write to the files of `manifest`, which may be empty. Opens no file yet. `offset` is the offset of the next
    /// command.
    pub(crate) fn new(
        location: Location,
        manifest: Manifest,
        settings: Settings,
        offset: u64,
        reports: UnboundedSender<Report>,
    ) -> Self {
        Self {
            last_seq: manifest.last_seq(),
            location,
            manifest,
            begun: None,
            begin_error: None,
            file: None,
            settings,
            unwritten: Vec::new(),
            written_buffers: Vec::new(),
            written: offset,
            synced: offset,
            bytes: 0,
            window: AppendWindow::default(),
            since_sync: Stopwatch::start(),
            has_failed: false,
            reports,
        }
    }

    /// Continues the newest incremental file, or creates the first one. Returns the size of all files in bytes.
    pub(crate) fn resume(&mut self) -> io::Result<u64> {
        match self.manifest.increments.last() {
            Some(last) => {
                let path = self.location.path(last);
                self.file = Some(OpenOptions::new().append(true).open(path)?);
            }
            None => {
                self.begin(true)?;
                self.begun = None;
            }
        }
        self.remove_history()?;
        replace_file::remove_abandoned_snapshots(&self.location.path(&self.location.increment(1)));
        self.bytes = self.measure();
        Ok(self.bytes)
    }

    /// Starts the thread.
    pub(crate) fn spawn(self) -> io::Result<AofThread> {
        let (orders, received) = mpsc::channel();
        let thread = thread::Builder::new()
            .name("aof".to_owned())
            .spawn(move || self.run(&received))?;
        Ok(AofThread { orders, thread })
    }

    fn run(mut self, orders: &Receiver<Order>) -> io::Result<()> {
        loop {
            let order = match self.pause() {
                Some(pause) => orders.recv_timeout(pause),
                None => orders.recv().map_err(|_| RecvTimeoutError::Disconnected),
            };
            let is_over = matches!(order, Err(RecvTimeoutError::Disconnected));
            let mut adopted = order.ok().and_then(|order| self.follow(order));
            // Everything that has arrived since the last write shares one fsync.
            while adopted.is_none()
                && let Ok(order) = orders.try_recv()
            {
                adopted = self.follow(order);
            }
            let outcome = self.write().and_then(|()| self.sync_if_due(is_over));
            if is_over && outcome.is_err() {
                return outcome;
            }
            self.has_failed = outcome.is_err();
            let report = Report {
                written: self.written,
                synced: self.safe(),
                on_disk: self.synced,
                bytes: self.bytes,
                error: outcome.err(),
                adopted,
                buffers: mem::take(&mut self.written_buffers),
            };
            if self.reports.send(report).is_err() || is_over {
                return Ok(());
            }
        }
    }

    /// The offset up to which commands are as safe as `appendfsync always` promises.
    fn safe(&self) -> u64 {
        if self.settings.is_fsync_paused {
            self.written
        } else {
            self.synced
        }
    }

    /// How long the thread may wait for an order, or `None` if it has nothing else to do.
    fn pause(&self) -> Option<Duration> {
        if self.has_failed {
            return Some(RETRY_DELAY);
        }
        let is_due_later = self.settings.fsync == Fsync::EverySecond
            && !self.settings.is_fsync_paused
            && self.synced < self.written;
        is_due_later.then(|| SYNC_INTERVAL.saturating_sub(self.since_sync()))
    }

    fn since_sync(&self) -> Duration {
        Duration::from_nanos(self.since_sync.elapsed_ns())
    }

    /// Follows an order. Returns the result of an [`Order::Adopt`].
    fn follow(&mut self, order: Order) -> Option<io::Result<()>> {
        match order {
            Order::Append(commands) => {
                // An error is reported when the thread tries again, after this order.
                if self.write().is_ok() {
                    let written = mem::replace(&mut self.unwritten, commands);
                    // After a backlog or a long command, a buffer can be larger.
                    if (1..=BUFFER_BYTES).contains(&written.capacity()) {
                        self.written_buffers.push(written);
                    }
                } else {
                    self.unwritten.extend_from_slice(&commands);
                }
            }
            Order::Configure(settings) => {
                self.settings = settings;
                // The next start deletes what cannot be deleted here.
                let _ = self.remove_history();
            }
            Order::Begin { continues } => {
                // The last rewrite may have failed, and its incremental file may not be in the manifest.
                let is_listed = |part: &Part| self.manifest.increments.contains(part);
                if let Some(part) = self.begun.take().filter(|part| !is_listed(part)) {
                    self.remove(&[part]);
                }
                self.begin_error = self.begin(continues).err();
            }
            Order::Adopt(base) => return Some(self.adopt(base)),
            Order::Close => {
                // The file is complete up to the last command that could be written.
                let _ = self.write().and_then(|()| self.sync());
                self.skip_unwritten();
                (self.file, self.begun) = (None, None);
            }
        }
        None
    }

    /// Continues with a new incremental file.
    fn begin(&mut self, continues: bool) -> io::Result<()> {
        if continues {
            // The new file must not be on the disk without the end of the old one.
            self.write()?;
            self.sync()?;
        } else {
            self.skip_unwritten();
            self.file = None;
        }
        self.last_seq += 1;
        let part = self.location.increment(self.last_seq);
        let mut options = OpenOptions::new();
        let options = options.create(true).write(true).truncate(true);
        let file = options.open(self.location.path(&part))?;
        if continues {
            let mut manifest = self.manifest.clone();
            manifest.increments.push(part.clone());
            manifest.write(&self.location)?;
            self.manifest = manifest;
        }
        (self.file, self.begun) = (Some(file), Some(part));
        Ok(())
    }

    /// Forgets the commands that were not written, since a new base file will contain their effects.
    fn skip_unwritten(&mut self) {
        self.written += self.unwritten.len() as u64;
        self.synced = self.written;
        self.unwritten.clear();
    }

    /// Lists a complete base file in the manifest, and deletes the files that it replaces.
    fn adopt(&mut self, base: BaseFile) -> io::Result<()> {
        let base = self.location.base(base);
        if let Some(error) = self.begin_error.take() {
            self.remove(&[base]);
            return Err(error);
        }
        // While `appendonly` is `no`, BGREWRITEAOF writes only a base file.
        let first = self.begun.take();
        let Manifest {
            base: old,
            increments,
            history,
        } = self.manifest.clone();
        let replaced = increments
            .into_iter()
            .filter(|part| Some(part) != first.as_ref());
        let manifest = Manifest {
            base: Some(base),
            history: replaced.chain(old).chain(history).collect(),
            increments: first.into_iter().collect(),
        };
        manifest.write(&self.location)?;
        self.manifest = manifest;
        self.bytes = self.measure();
        // The manifest already lists the new base file. The next start deletes what cannot be deleted here.
        let _ = self.remove_history();
        Ok(())
    }

    /// Deletes the files that a rewrite has replaced.
    fn remove_history(&mut self) -> io::Result<()> {
        if self.settings.keeps_history || self.manifest.history.is_empty() {
            return Ok(());
        }
        let history = mem::take(&mut self.manifest.history);
        self.remove(&history);
        self.manifest.write(&self.location)
    }

    /// Deletes files that the manifest no longer lists. One that cannot be deleted does no harm.
    fn remove(&self, parts: &[Part]) {
        for part in parts {
            let _ = fs::remove_file(self.location.path(part));
        }
    }

    /// The size of all files in bytes.
    fn measure(&self) -> u64 {
        let parts = self.manifest.base.iter().chain(&self.manifest.increments);
        let sizes = parts.filter_map(|part| fs::metadata(self.location.path(part)).ok());
        sizes.map(|about| about.len()).sum()
    }

    /// Writes the waiting commands. After an error, those that were not written stay in memory, and the next attempt
    /// continues in the middle of the command where this one stopped.
    fn write(&mut self) -> io::Result<()> {
        let mut rest = self.unwritten.as_slice();
        let outcome = match &mut self.file {
            _ if rest.is_empty() => return Ok(()),
            None => Err(io::Error::other("its folder is not writable")),
            Some(file) => loop {
                match file.write(rest) {
                    Ok(0) => break Err(io::ErrorKind::WriteZero.into()),
                    Ok(bytes) => {
                        rest = rest.get(bytes..).unwrap_or_default();
                        self.window.appended(file, bytes);
                    }
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    Err(error) => break Err(error),
                }
                if rest.is_empty() {
                    break Ok(());
                }
            },
        };
        let done = self.unwritten.len() - rest.len();
        self.unwritten.drain(..done);
        self.written += done as u64;
        self.bytes += done as u64;
        outcome
    }

    fn sync_if_due(&mut self, is_over: bool) -> io::Result<()> {
        let is_due = match self.settings.fsync {
            _ if is_over => true,
            _ if self.settings.is_fsync_paused => false,
            Fsync::Always => true,
            Fsync::EverySecond => self.since_sync() >= SYNC_INTERVAL,
            Fsync::Never => false,
        };
        if is_due { self.sync() } else { Ok(()) }
    }

    /// Forces the written commands to the disk.
    fn sync(&mut self) -> io::Result<()> {
        if let Some(file) = &self.file
            && self.synced < self.written
        {
            file.sync_data()?;
            self.synced = self.written;
            self.since_sync = Stopwatch::start();
        }
        Ok(())
    }
}
