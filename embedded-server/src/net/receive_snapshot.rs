//! Receives a snapshot from the master. Depending on `repl-diskless-load`, it is first stored in a file, while clients still
//! see the old data set, or loaded at once in place of the old data set.
//!
//! In both cases the snapshot itself is never in memory as a whole.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Seek, Write};

use super::execute_batch::SharedExecutor;
use super::follow_error::FollowError;
use super::load_rdb;
use super::load_rdb::{Complete, Loader};
use super::outbound::{OutboundConnection, OutboundError};
use crate::clock::Stopwatch;
use crate::log::Level;
use crate::server::Server;
use crate::server::replication_state::Sync;

/// The number of bytes that are read from the connection at a time.
const CHUNK_BYTES: usize = 256 * 1024;
/// The length in bytes of the end mark that follows a snapshot whose size the master did not know in advance.
const END_MARK_BYTES: usize = 40;
/// Maximum size of a snapshot in bytes.
const SNAPSHOT_BYTES_MAX: u64 = 64 << 30;
/// The interval at which the replica sends an empty line to the master while it loads the snapshot, so that the master
/// does not time out.
const KEEPALIVE_INTERVAL_NS: u64 = 1_000_000_000;

/// The ways to recognize the end of a snapshot.
enum End {
    /// The snapshot ends after this number of further bytes.
    After(u64),
    /// The snapshot ends with this end mark. The master sends nothing after the mark until the snapshot is loaded.
    Mark(Vec<u8>),
    /// The replica has reached the end of the snapshot.
    Here,
}

/// A snapshot that is being received from the master.
struct Incoming<'a> {
    shared: &'a SharedExecutor,
    connection: &'a mut OutboundConnection,
    end: End,
    /// The size of the snapshot in bytes, or 0 if it is unknown.
    bytes: u64,
    read: u64,
    last_keepalive: Stopwatch,
}

/// The progress of a full synchronization before the snapshot arrives.
pub(super) fn begun(server: &Server) -> Sync {
    Sync {
        bytes: 0,
        read: 0,
        heard_ms: server.now_ms,
    }
}

/// Receives a snapshot from the master and loads it.
pub(super) async fn snapshot(
    shared: &SharedExecutor,
    connection: &mut OutboundConnection,
) -> Result<Complete, FollowError> {
    let incoming = Incoming::begin(shared, connection).await?;
    if keeps_data(shared) {
        match create_temp_file(shared) {
            Ok(file) => return incoming.load_via_file(file).await,
            Err(error) => {
                let message = format!(
                    "Cannot write the master's snapshot to a file in dir: {error}. The data set is replaced while the snapshot arrives"
                );
                shared.borrow().server.log(Level::Warning, &message);
            }
        }
    }
    incoming.load_directly().await
}

/// Returns whether clients see the old data set until the snapshot has been received.
fn keeps_data(shared: &SharedExecutor) -> bool {
    let server = &shared.borrow().server;
    let keyspace = &server.keyspace;
    let is_empty = keyspace.databases().all(|db| keyspace.is_empty(db));
    !(is_empty && server.config.get("repl-diskless-load").as_deref() == Some("on-empty-db"))
}

/// Creates a temporary file and removes its name at once, so that it disappears when it is closed.
fn create_temp_file(shared: &SharedExecutor) -> io::Result<File> {
    let server = &shared.borrow().server;
    let name = format!(
        "temp-sync-{}-{}.rdb",
        std::process::id(),
        server.identity.port
    );
    let path = server.data_file().with_file_name(name);
    let mut options = OpenOptions::new();
    let file = options
        .read(true)
        .write(true)
        .create_new(true)
        .open(&path)?;
    fs::remove_file(&path)?;
    Ok(file)
}

impl<'a> Incoming<'a> {
    async fn begin(
        shared: &'a SharedExecutor,
        connection: &'a mut OutboundConnection,
    ) -> Result<Self, OutboundError> {
        let header = connection.line().await?;
        let mark = header.strip_prefix("$EOF:");
        let mark = mark.filter(|mark| mark.len() == END_MARK_BYTES);
        let length = header.strip_prefix('$').and_then(|text| text.parse().ok());
        let (end, bytes) = match (mark, length) {
            (Some(mark), _) => (End::Mark(mark.as_bytes().to_vec()), 0),
            (_, Some(bytes @ ..=SNAPSHOT_BYTES_MAX)) => (End::After(bytes), bytes),
            _ => return Err(OutboundError::Refused(header)),
        };
        let incoming = Self {
            shared,
            connection,
            end,
            bytes,
            read: 0,
            last_keepalive: Stopwatch::start(),
        };
        incoming.tell();
        Ok(incoming)
    }

    /// Updates the progress of the full synchronization that INFO shows.
    fn tell(&self) {
        let held = match self.end {
            End::Mark(_) => self.connection.input.len() as u64,
            End::After(_) | End::Here => 0,
        };
        let server = &mut self.shared.borrow_mut().server;
        server.replication.sync = Some(Sync {
            bytes: self.bytes,
            read: self.read + held,
            heard_ms: server.now_ms,
        });
    }

    /// Returns the next bytes of the snapshot, or `None` at its end.
    async fn next(&mut self) -> Result<Option<Vec<u8>>, OutboundError> {
        loop {
            let taken = self.taken();
            if !taken.is_empty() {
                self.read += taken.len() as u64;
                self.shared
                    .borrow_mut()
                    .server
                    .stats
                    .replication_input
                    .bytes += taken.len() as u64;
                self.tell();
                return Ok(Some(taken));
            }
            if matches!(self.end, End::Here) {
                return Ok(None);
            }
            if self.read > SNAPSHOT_BYTES_MAX {
                return Err(OutboundError::Overlong);
            }
            self.connection.input.reserve(CHUNK_BYTES);
            self.connection.read().await?;
        }
    }

    /// Removes the received bytes that certainly belong to the snapshot, and returns them.
    fn taken(&mut self) -> Vec<u8> {
        let input = &mut self.connection.input;
        let count = match &mut self.end {
            End::Here => 0,
            End::After(left) => {
                let count = input
                    .len()
                    .min(usize::try_from(*left).unwrap_or(usize::MAX));
                *left -= count as u64;
                if *left == 0 {
                    self.end = End::Here;
                }
                count
            }
            End::Mark(mark) if input.ends_with(mark) => {
                input.truncate(input.len() - END_MARK_BYTES);
                self.end = End::Here;
                input.len()
            }
            // The received bytes may end with a part of the end mark.
            End::Mark(_) => input.len().saturating_sub(END_MARK_BYTES),
        };
        let rest = input.split_off(count);
        std::mem::replace(input, rest)
    }

    async fn load_directly(mut self) -> Result<Complete, FollowError> {
        let mut loader = Loader::of_master(self.shared, self.bytes);
        while let Some(bytes) = self.next().await? {
            loader.take(&bytes).await?;
            send_keepalive(self.connection, &mut self.last_keepalive).await?;
        }
        Ok(loader.finish().await?)
    }

    async fn load_via_file(mut self, mut file: File) -> Result<Complete, FollowError> {
        while let Some(bytes) = self.next().await? {
            file.write_all(&bytes).map_err(FollowError::Draft)?;
        }
        file.rewind().map_err(FollowError::Draft)?;
        let loader = Loader::of_master(self.shared, self.read);
        let Self {
            connection,
            mut last_keepalive,
            ..
        } = self;
        let keep_alive = async || {
            send_keepalive(connection, &mut last_keepalive)
                .await
                .map_err(io::Error::other)
        };
        Ok(load_rdb::file(loader, file, keep_alive).await?)
    }
}

/// Sends an empty line to the master if the last one was sent [`KEEPALIVE_INTERVAL_NS`] ago.
async fn send_keepalive(
    connection: &mut OutboundConnection,
    last_keepalive: &mut Stopwatch,
) -> Result<(), OutboundError> {
    if last_keepalive.elapsed_ns() < KEEPALIVE_INTERVAL_NS {
        return Ok(());
    }
    *last_keepalive = Stopwatch::start();
    connection.send(b"\n").await
}
