//! The state of persistence: the last save, a running save, and an RDB file or snapshot that is being loaded.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread::JoinHandle;

use tokio::sync::Notify;
use tokio::sync::mpsc::Sender;

use crate::keyspace::SnapshotId;

/// The size of a slice of a compressed snapshot in bytes. Serializing a slice takes some tenths of a millisecond, during
/// which no client is served.
pub(crate) const SLICE_BYTES: usize = 16 * 1024;
/// The size of a slice of an uncompressed snapshot in bytes, for which serializing takes about as long.
pub(crate) const PLAIN_SLICE_BYTES: usize = 64 * 1024;

/// The state of saving to an RDB file.
#[derive(Debug)]
pub struct Saving {
    /// The number of changes to the data set since the last successful save, which INFO shows as
    /// `rdb_changes_since_last_save`.
    pub changes: u64,
    /// The time of the last successful save, or of the server's start, in milliseconds since the Unix epoch.
    pub saved_ms: i64,
    /// Whether the last BGSAVE failed.
    pub failed: bool,
    /// The duration of the last BGSAVE in milliseconds.
    pub took_ms: Option<i64>,
    /// The number of successful saves since the server's start.
    pub saves: u64,
    /// How many background saves, rewrites of the append-only file and snapshots for replicas have begun. Redis forks a process
    /// for each of them.
    pub background_snapshots: u64,
    /// How many keys the server has loaded from an RDB file when it started.
    pub loaded: Loaded,
    /// Whether BGSAVE SCHEDULE waits for the end of a rewrite of the append-only file.
    pub(crate) is_scheduled: bool,
    pub(crate) began_ms: i64,
    /// The number of changes to the data set that the running save includes. They are subtracted from `changes` when
    /// the save succeeds.
    pub(crate) changes_under_way: u64,
    /// The thread that writes the running save.
    pub(crate) under_way: Option<SaveThread>,
    /// The snapshot that the running save writes, or `None` once all of it is serialized.
    pub(crate) unwritten: Option<Unwritten>,
    pub(crate) begun: Arc<Notify>,
}

/// A base file of the append-only file, complete or not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BaseFile {
    /// The sequence number.
    pub(crate) seq: u64,
    /// Whether the file contains commands and not a snapshot, because `aof-use-rdb-preamble` is `no`.
    pub(crate) has_commands: bool,
}

/// What a background save writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The RDB file that `dbfilename` names.
    DataFile,
    /// This base file of the append-only file.
    BaseFile(BaseFile),
}

/// The thread that writes an RDB file.
#[derive(Debug)]
pub(crate) struct SaveThread {
    pub(crate) purpose: Purpose,
    pub(crate) thread: JoinHandle<io::Result<()>>,
    /// Tells the thread that writes the RDB file to stop and to delete the incomplete file.
    pub(crate) is_cancelled: Arc<AtomicBool>,
}

/// A snapshot that the server is still serializing for the thread that writes it.
#[derive(Debug)]
pub(crate) struct Unwritten {
    pub(crate) snapshot: SnapshotId,
    /// The size in bytes of the slices into which the snapshot is cut.
    pub(crate) slice_bytes: usize,
    pub(crate) slices: Sender<Slice>,
}

impl Saving {
    /// The state of saving to an RDB file when the server has just started.
    #[must_use]
    pub fn new(now_ms: i64) -> Self {
        Self {
            changes: 0,
            saved_ms: now_ms,
            failed: false,
            took_ms: None,
            saves: 0,
            background_snapshots: 0,
            loaded: Loaded::default(),
            is_scheduled: false,
            began_ms: 0,
            changes_under_way: 0,
            under_way: None,
            unwritten: None,
            begun: Arc::new(Notify::new()),
        }
    }

    /// The signal that a background save has begun, after which `Server::continue_save` must be called.
    pub(crate) fn begun(&self) -> Arc<Notify> {
        Arc::clone(&self.begun)
    }

    /// The time since the running BGSAVE began, in milliseconds.
    #[must_use]
    pub(crate) fn under_way_ms(&self, now_ms: i64) -> Option<i64> {
        let running = self.under_way.as_ref();
        let is_meant = running.is_some_and(|save| save.purpose == Purpose::DataFile);
        is_meant.then_some(now_ms - self.began_ms)
    }

    pub(crate) fn succeeded(&mut self, changes: u64, now_ms: i64) {
        self.changes = self.changes.saturating_sub(changes);
        self.saved_ms = now_ms;
        self.saves += 1;
        self.failed = false;
    }
}

/// The result of loading an RDB file at the server's start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Loaded {
    /// The number of keys that were loaded from the RDB file.
    pub keys: usize,
    /// The number of keys in the RDB file that were not loaded because they had expired.
    pub expired: usize,
    /// The number of keys in the RDB file that were not loaded because their values have no elements.
    pub empty: usize,
}

/// The progress of loading an RDB file or a master's snapshot. Most commands get a LOADING error meanwhile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Loading {
    /// The time at which loading began, in milliseconds since the Unix epoch.
    pub began_ms: i64,
    /// The size of the file or snapshot in bytes, or 0 if it is unknown.
    pub bytes: u64,
    /// How many bytes of the file or snapshot have been loaded.
    pub done: u64,
    /// The `used-mem` field of the file: the memory of the server that wrote it, or 0 without such a field.
    pub used_memory: u64,
}

impl Loading {
    /// The size in bytes of the file or snapshot that is being loaded, and whether this size is exact. An unknown size
    /// is estimated from `used_memory`.
    pub(crate) fn total(&self) -> (u64, bool) {
        match self.bytes {
            0 => (self.used_memory, false),
            bytes => (bytes, true),
        }
    }

    /// How much of the RDB file or snapshot has been loaded, in percent.
    #[must_use]
    pub fn percent(&self) -> f64 {
        let (total, is_known) = self.total();
        let percent = 100.0 * self.done as f64 / total.max(1) as f64;
        match (total, is_known) {
            (0, _) => 0.0,
            (_, true) => percent,
            (_, false) => percent.min(99.99),
        }
    }

    /// The estimated time in seconds until the RDB file or snapshot is loaded.
    #[must_use]
    pub(crate) fn eta_s(&self, now_ms: i64) -> i64 {
        let elapsed_s = (now_ms - self.began_ms) / 1000;
        let left = self.total().0.saturating_sub(self.done).max(1);
        match elapsed_s {
            ..=0 => 1,
            _ => (elapsed_s as f64 * left as f64 / (self.done + 1) as f64) as i64,
        }
    }
}

/// A part of a serialized snapshot, on its way to the thread that writes the RDB file.
pub(crate) struct Slice {
    pub(crate) bytes: Vec<u8>,
    pub(crate) is_last: bool,
}
