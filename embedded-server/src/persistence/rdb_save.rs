//! Saves the data set to an RDB file: SAVE, BGSAVE and the `save` directive.
//!
//! Redis forks a process for BGSAVE, which a library cannot do. Here the data set is serialized in slices between commands, in
//! the state in which it was at the beginning, and a thread writes the slices to the file.

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use thiserror::Error;
use tokio::sync::mpsc::{self, Receiver};

use crate::clock::Stopwatch;
use crate::log::Level;
use crate::persistence::snapshot::LoadError;
use crate::persistence::snapshot_commands::SnapshotCommands;
use crate::server::Server;
use crate::server::persistence_state::{
    BaseFile, Loaded, PLAIN_SLICE_BYTES, Purpose, SLICE_BYTES, SaveThread, Slice, Unwritten,
};
use crate::system::page_cache::AppendWindow;
use crate::system::replace_file;

/// After a failed save, the `save` directive starts no further save for this number of milliseconds.
const RETRY_MS: i64 = 5000;
/// How many serialized slices of the data set may wait for the thread that writes them to the file.
const SLICES_MAX: usize = 16;

impl SaveThread {
    fn begin(
        file: PathBuf,
        purpose: Purpose,
        slices: Receiver<Slice>,
        form: Form,
    ) -> io::Result<Self> {
        let is_cancelled = Arc::new(AtomicBool::new(false));
        let ends = Arc::clone(&is_cancelled);
        let thread = thread::Builder::new()
            .name("save".to_owned())
            .spawn(move || write(&file, slices, form, &ends))?;
        Ok(Self {
            purpose,
            thread,
            is_cancelled,
        })
    }

    /// Waits until the thread that writes the RDB file has ended, and returns its result.
    fn join(self) -> io::Result<()> {
        let panicked = |_| Err(io::Error::other("the thread that wrote it panicked"));
        self.thread.join().unwrap_or_else(panicked)
    }
}

/// What [`Server::continue_save`] has done for the background save.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    /// The next slice of the data set was handed to the thread that writes the file.
    Slice,
    /// No slice was serialized, since the thread that writes the file is behind.
    Wait,
    /// No background save needs further slices.
    Nothing,
}

/// The server cannot start, since it could not load its RDB file or its append-only file.
#[derive(Debug, Error)]
#[error("{path} was not loaded: {source}")]
pub struct RestoreError {
    /// The path of the file, or of the folder of the append-only file.
    pub path: PathBuf,
    /// Why the RDB file was not loaded.
    pub source: FileLoadError,
}

impl RestoreError {
    /// What the user can do.
    pub(crate) fn advice(&self) -> &'static str {
        match self.source {
            FileLoadError::Unreadable(_) => {
                "let the user of the server read and write there, or set `dir` to another folder"
            }
            _ => "move the file away to start empty",
        }
    }
}

/// Why an RDB file or an append-only file was not loaded.
#[derive(Debug, Error)]
pub enum FileLoadError {
    /// The RDB file cannot be read.
    #[error(transparent)]
    Unreadable(#[from] io::Error),
    /// The RDB file is damaged, or its data does not fit into memory.
    #[error(transparent)]
    Unusable(#[from] LoadError),
    /// The append-only file contains something else than a valid command.
    #[error(
        "{reason} at byte {offset}; repair the file with redis-check-aof --fix, which deletes everything from there on"
    )]
    Damaged {
        /// The position of the command in the file, in bytes.
        offset: u64,
        /// What is wrong with the command, in the words of Redis, which scripts look for.
        reason: String,
    },
    /// The last incremental file ends in the middle of a command, after this number of bytes.
    #[error(
        "Unexpected end of file reading the append only file: the command at byte {0} is incomplete; set aof-load-truncated yes \
             to cut it off"
    )]
    Truncated(u64),
    /// A file ends in the middle of a command, after this number of bytes, although other files follow it.
    #[error(
        "the append only file is damaged: the command at byte {0} is incomplete, although another file follows"
    )]
    Incomplete(u64),
}

/// Why a background save cannot start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub(crate) enum AlreadySaving {
    /// A background save is already running.
    #[error("Background save already in progress")]
    Saving,
    /// The append-only file is being rewritten, which is a background save too.
    #[error(
        "Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a BGSAVE whenever possible."
    )]
    Rewriting,
}

impl Server {
    /// The path of the RDB file.
    #[must_use]
    pub(crate) fn data_file(&self) -> PathBuf {
        self.config.path_in_dir("dbfilename")
    }

    /// Saves the data set to the RDB file. No client is served meanwhile.
    ///
    /// # Errors
    /// The error of the operating system. The old file is unchanged in this case.
    pub fn save(&mut self) -> io::Result<()> {
        let snapshot = self.snapshot();
        let written = place(&self.data_file(), |file| file.write_all(&snapshot));
        match &written {
            Ok(()) => {
                self.saving.succeeded(self.saving.changes, self.now_ms);
                self.log(Level::Notice, "DB saved on disk");
            }
            Err(error) => self.log(
                Level::Warning,
                &format!("Error saving {}: {error}", self.data_file().display()),
            ),
        }
        written
    }

    /// Starts to save the data set to the RDB file in the background.
    ///
    /// # Errors
    /// [`AlreadySaving`] if a background save is running.
    pub(crate) fn save_in_background(&mut self) -> Result<(), AlreadySaving> {
        match &self.saving.under_way {
            Some(save) if save.purpose == Purpose::DataFile => return Err(AlreadySaving::Saving),
            Some(_) => return Err(AlreadySaving::Rewriting),
            None => {}
        }
        self.saving.is_scheduled = false;
        self.saving.began_ms = self.now_ms;
        self.saving.changes_under_way = self.saving.changes;
        match self.begin_save_thread(self.data_file(), Purpose::DataFile) {
            Ok(()) => self.log(Level::Notice, "Background saving started"),
            Err(error) => self.saved_in_background(Err(error)),
        }
        Ok(())
    }

    /// Starts to write the present data set to `file` in the background. No other background save may be running.
    pub(crate) fn begin_save_thread(&mut self, file: PathBuf, purpose: Purpose) -> io::Result<()> {
        // The commands in the append-only file are not compressed either, and its base file is soon replaced.
        let compresses = purpose == Purpose::DataFile && self.config.rdb_compression;
        self.saving.background_snapshots += 1;
        let snapshot = self.begin_snapshot(compresses);
        let (slices, received) = mpsc::channel(SLICES_MAX);
        let keys: usize = self
            .keyspace
            .databases()
            .map(|db| self.keyspace.len(db))
            .sum();
        let commands = self.commands_of_base(purpose);
        let delay_us: u64 = self.config.number("rdb-key-save-delay");
        let delay = Duration::from_micros(delay_us.saturating_mul(keys as u64));
        let is_incremental = match purpose {
            Purpose::DataFile => "rdb-save-incremental-fsync",
            Purpose::BaseFile(_) => "aof-rewrite-incremental-fsync",
        };
        let window = self.config.boolean(is_incremental);
        let window = window.then(AppendWindow::default);
        let form = Form {
            delay,
            window,
            commands,
        };
        let writer = SaveThread::begin(file, purpose, received, form);
        let writer = writer.inspect_err(|_| self.keyspace.end_snapshot(snapshot))?;
        self.saving.under_way = Some(writer);
        self.saving.unwritten = Some(Unwritten {
            snapshot,
            slice_bytes: if compresses {
                SLICE_BYTES
            } else {
                PLAIN_SLICE_BYTES
            },
            slices,
        });
        self.saving.begun.notify_one();
        self.configure_append_only_writer();
        Ok(())
    }

    /// The converter for a base file that must contain commands.
    fn commands_of_base(&self, purpose: Purpose) -> Option<SnapshotCommands> {
        let Purpose::BaseFile(BaseFile { has_commands, .. }) = purpose else {
            return None;
        };
        let is_stamped = self.config.aof_timestamp_enabled;
        let stamp_s = is_stamped.then_some(self.now_ms / 1000);
        has_commands.then(|| SnapshotCommands::new(self.config.limits.clone(), stamp_s))
    }

    /// Serializes the next slice of the background save.
    pub(crate) fn continue_save(&mut self) -> Progress {
        let Some(unwritten) = &self.saving.unwritten else {
            return Progress::Nothing;
        };
        let (snapshot, bytes) = (unwritten.snapshot, unwritten.slice_bytes);
        let Ok(place) = unwritten.slices.clone().try_reserve_owned() else {
            // The thread that writes the RDB file has too many slices already, or it has failed, which
            // [`Server::check_saves`] handles.
            return Progress::Wait;
        };
        let slice = self.next_slice(snapshot, bytes);
        if slice.is_last {
            self.saving.unwritten = None;
        }
        place.send(slice);
        Progress::Slice
    }

    /// Finishes a background save when its thread has ended, and starts a new one if `save` requires it.
    pub(crate) fn check_saves(&mut self) {
        let has_ended = |writer: &mut SaveThread| writer.thread.is_finished();
        if let Some(writer) = self.saving.under_way.take_if(has_ended) {
            if let Some(Unwritten { snapshot, .. }) = self.saving.unwritten.take() {
                self.keyspace.end_snapshot(snapshot);
            }
            match writer.purpose {
                Purpose::DataFile => self.saved_in_background(writer.join()),
                Purpose::BaseFile(base) => self.base_file_written(base, writer.join()),
            }
            self.configure_append_only_writer();
        }
        let is_busy = self.saving.under_way.is_some() || self.is_rewriting();
        if !is_busy && self.loading.is_none() && self.is_save_due() {
            // Starting a save cannot fail here, since no other save is running.
            let _ = self.save_in_background();
        }
        if self.loading.is_none() {
            self.check_rewrite();
        }
    }

    /// Cancels the running background save, since its data is no longer wanted.
    pub(crate) fn cancel_save(&mut self) {
        let Some(writer) = self.saving.under_way.take() else {
            return;
        };
        if let Some(Unwritten { snapshot, .. }) = self.saving.unwritten.take() {
            self.keyspace.end_snapshot(snapshot);
        }
        writer.is_cancelled.store(true, Ordering::Relaxed);
        writer.thread.thread().unpark();
        self.configure_append_only_writer();
        let message = match writer.join() {
            Err(_) => "Background saving was cancelled",
            Ok(()) => "Background saving had finished before it was cancelled",
        };
        self.log(Level::Notice, message);
    }

    fn saved_in_background(&mut self, outcome: io::Result<()>) {
        self.saving.took_ms = Some(self.now_ms - self.saving.began_ms);
        match outcome {
            Ok(()) => {
                self.saving
                    .succeeded(self.saving.changes_under_way, self.now_ms);
                self.log(Level::Notice, "Background saving terminated with success");
            }
            Err(error) => {
                self.saving.failed = true;
                let message = format!("Background saving error: {error}");
                self.log(Level::Warning, &message);
            }
        }
    }

    /// Whether BGSAVE SCHEDULE has waited for this moment, or one of the conditions in the `save` directive is met. For example,
    /// `60 1000` is met once the last save is over 60 seconds old and at least 1000 changes have followed it.
    fn is_save_due(&self) -> bool {
        let may_retry = !self.saving.failed || self.now_ms - self.saving.began_ms > RETRY_MS;
        if self.saving.is_scheduled {
            return may_retry;
        }
        if self.saving.changes == 0 || !may_retry {
            return false;
        }
        let text = String::from_utf8_lossy(self.config.text("save"));
        let numbers: Vec<i64> = text
            .split_whitespace()
            .filter_map(|word| word.parse().ok())
            .collect();
        let elapsed_ms = self.now_ms - self.saving.saved_ms;
        numbers.as_chunks().0.iter().any(|&[seconds, changes]| {
            elapsed_ms > seconds.saturating_mul(1000)
                && self.saving.changes >= changes.unsigned_abs()
        })
    }

    /// Records how many keys were loaded from the RDB file when the server started.
    pub(crate) fn restored(&mut self, loaded: Loaded) {
        self.saving.loaded = loaded;
        let message = format!(
            "Done loading RDB, keys loaded: {}, keys expired: {}, empty keys skipped: {}.",
            loaded.keys, loaded.expired, loaded.empty
        );
        self.log(Level::Notice, &message);
    }
}

/// How a background save is written to its file.
struct Form {
    /// The pause before the file is written.
    delay: Duration,
    /// With a window, the file goes to the disk step by step, and not only at the end.
    window: Option<AppendWindow>,
    /// Converts the snapshot to commands, if the file must contain commands.
    commands: Option<SnapshotCommands>,
}

/// Writes the slices of a background save to its file, unless the save is cancelled. This is the main function of the thread.
fn write(
    file: &Path,
    mut slices: Receiver<Slice>,
    mut form: Form,
    is_cancelled: &AtomicBool,
) -> io::Result<()> {
    let abandoned = || is_cancelled.load(Ordering::Relaxed);
    let watch = Stopwatch::start();
    while !abandoned()
        && let Some(rest) = form
            .delay
            .checked_sub(Duration::from_nanos(watch.elapsed_ns()))
        && !rest.is_zero()
    {
        thread::park_timeout(rest);
    }
    place(file, |out| {
        while let Some(slice) = slices.blocking_recv() {
            if abandoned() {
                break;
            }
            let bytes = match &mut form.commands {
                Some(commands) => commands.convert(&slice.bytes, slice.is_last)?,
                None => slice.bytes,
            };
            out.write_all(&bytes)?;
            if let Some(window) = &mut form.window {
                window.appended(out, bytes.len());
            }
            if slice.is_last {
                return Ok(());
            }
        }
        Err(io::Error::other("the node ended before it was complete"))
    })
}

/// Replaces the RDB file with a new one, which `fill` writes.
fn place(file: &Path, fill: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<()> {
    let draft = format!("temp-{}", std::process::id());
    replace_file::replace(file, (&draft, ".rdb"), fill).map(drop)
}
