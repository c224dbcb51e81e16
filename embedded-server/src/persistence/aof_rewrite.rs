//! Rewrites the append-only file: BGREWRITEAOF, `auto-aof-rewrite-percentage`, and the first base file.
//!
//! A rewrite is a background save into a new base file; see `rdb_save`. Commands go to a new incremental file from its beginning
//! on. The older files are deleted when the manifest lists the new base file.

use std::io;

use thiserror::Error;

use crate::log::Level;
use crate::persistence::manifest::Location;
use crate::server::Server;
use crate::server::append_only_state::Order;
use crate::server::persistence_state::{BaseFile, Purpose};

/// After the start of a rewrite, no further one starts by itself for this number of milliseconds. Otherwise a small data set under a
/// heavy load would be written several times a second, and a full disk would be tried again and again.
const PAUSE_MS: i64 = 5000;

/// A rewrite of the append-only file is already running.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("Background append only file rewriting already in progress")]
pub(crate) struct AlreadyRewriting;

impl Server {
    /// Whether the append-only file is being rewritten.
    #[must_use]
    pub(crate) fn is_rewriting(&self) -> bool {
        let running = self.saving.under_way.as_ref();
        let is_rewrite = |purpose| matches!(purpose, Purpose::BaseFile(_));
        self.append_only.is_adopting || running.is_some_and(|save| is_rewrite(save.purpose))
    }

    /// Starts a rewrite of the append-only file, or schedules it for the end of a background save or a transaction.
    /// Returns whether it has started.
    ///
    /// # Errors
    /// [`AlreadyRewriting`].
    pub(crate) fn rewrite_append_only(&mut self) -> Result<bool, AlreadyRewriting> {
        if self.is_rewriting() {
            return Err(AlreadyRewriting);
        }
        self.append_only.is_scheduled = true;
        self.check_rewrite();
        let is_in_transaction = !self.replication.is_between_commands();
        Ok(!self.append_only.is_scheduled && !is_in_transaction)
    }

    /// Starts a rewrite of the append-only file if one is due and possible.
    pub(crate) fn check_rewrite(&mut self) {
        let state = &self.append_only;
        let is_possible = (state.is_on || state.is_scheduled)
            && self.saving.under_way.is_none()
            && !state.is_adopting
            && self.replication.is_between_commands();
        if !is_possible {
            return;
        }
        let has_paused = self.now_ms - state.began_ms > PAUSE_MS;
        let needs_base = state.needs_base && (has_paused || state.failures == 0);
        if (state.is_scheduled || needs_base || has_paused && self.has_grown())
            && let Err(error) = self.begin_rewrite()
        {
            self.rewrite_ended(Err(error));
        }
    }

    /// Whether the append-only file has grown by `auto-aof-rewrite-percentage` since the last rewrite, and beyond
    /// `auto-aof-rewrite-min-size`.
    fn has_grown(&self) -> bool {
        let percentage: u64 = self.config.number("auto-aof-rewrite-percentage");
        let bytes_min: u64 = self.config.number("auto-aof-rewrite-min-size");
        let (bytes, base) = (self.append_only.bytes, self.append_only.base_bytes.max(1));
        let growth = bytes.saturating_sub(base).saturating_mul(100) / base;
        percentage > 0 && bytes > bytes_min && growth >= percentage
    }

    fn begin_rewrite(&mut self) -> io::Result<()> {
        let continues = !self.append_only.needs_base;
        self.append_only.is_scheduled = false;
        self.append_only.began_ms = self.now_ms;
        self.open_append_only_writer()?;
        self.append_only.base_seq += 1;
        if self.append_only.is_on {
            self.append_only.order(Order::Begin { continues });
            self.feed_append_only();
            self.select_in_append_only_file();
        }
        let base = BaseFile {
            seq: self.append_only.base_seq,
            has_commands: !self.config.boolean("aof-use-rdb-preamble"),
        };
        let location = Location::of(&self.config);
        let path = location.path(&location.base(base));
        self.begin_save_thread(path, Purpose::BaseFile(base))?;
        let message = "Background append only file rewriting started";
        self.log(Level::Notice, message);
        Ok(())
    }

    /// Replaces the older files by the base file that a background save has written.
    pub(crate) fn base_file_written(&mut self, base: BaseFile, outcome: io::Result<()>) {
        match outcome {
            Ok(()) => {
                self.append_only.is_adopting = true;
                self.append_only.order(Order::Adopt(base));
            }
            Err(error) => self.rewrite_ended(Err(error)),
        }
    }

    /// Finishes a rewrite, successful or not.
    pub(crate) fn rewrite_ended(&mut self, outcome: io::Result<()>) {
        self.append_only.is_adopting = false;
        self.append_only.took_ms = Some(self.now_ms - self.append_only.began_ms);
        match outcome {
            Ok(()) => {
                // Data that was loaded meanwhile needs another base file.
                self.append_only.needs_base &= !self.append_only.is_fed;
                self.append_only.base_bytes = self.append_only.bytes;
                self.append_only.rewrites += 1;
                self.append_only.failures = 0;
                self.append_only.failure = None;
                let message = "Background AOF rewrite finished successfully";
                self.log(Level::Notice, message);
            }
            Err(error) => {
                let message = format!("Background AOF rewrite failed: {error}");
                self.log(Level::Warning, &message);
                self.append_only.failures += 1;
                self.append_only.failure = Some(error);
            }
        }
    }
}
