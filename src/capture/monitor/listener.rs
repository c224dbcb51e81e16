//! Receives the lines of MONITOR until the time is over or the [`Watch`] objects.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender};
use std::time::{Duration, Instant};

use rustix::thread::{Timespec, nanosleep};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::runtime::Builder;
use tokio::time::timeout;

use super::gauge::{READING_INTERVAL, Reading, Stopwatch};
use super::lines::Lines;
use super::watch::Watch;
use crate::CaptureError;
use crate::topology::{Server, without_advice};
use cachebench_loadgen::{StopFlag, guard_socket, open_connection};
use cachebench_support::system::socket_guard::SocketGuard;
use cachebench_targets::TargetError;

/// Maximum number of received bytes that wait for the disk.
const QUEUED_BYTES_MAX: usize = 256 << 20;
/// Maximum number of received bytes without the end of a line. Only a server with another protocol sends more.
const LINE_BYTES_MAX: usize = 1 << 30;
/// How long the recording waits for data before it checks whether it should stop.
const TICK: Duration = Duration::from_millis(25);
/// Waking up costs more than reading a line, so lines may collect in the socket for this long.
/// Like a [`Stopwatch`], the pause bypasses the C library.
const PAUSE: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 5_000_000,
};
/// A batch that is worth waking a thread for. The default buffer of a socket holds twice as much.
const BATCH_BYTES: usize = 64 << 10;

/// Why a log ends at Ctrl-Z or SIGSTOP.
pub(crate) const SUSPENDED: &str = "cachebench was suspended, and could not read it";

/// Why a log has ended early.
pub(super) struct EarlyEnd {
    pub(super) why: String,
    /// Whether the server or its clients may have felt the log.
    pub(super) is_harm: bool,
}

impl EarlyEnd {
    fn harmless(why: String) -> Self {
        Self {
            why,
            is_harm: false,
        }
    }
}

/// Owns the connection of MONITOR.
pub(super) struct Listener<'a> {
    pub(super) server: &'a Server,
    pub(super) watch: &'a mut Watch,
    pub(super) lines: Lines,
    pub(super) ask: Sender<()>,
    pub(super) readings: Receiver<Result<Reading, CaptureError>>,
    /// Runs while a reading is awaited.
    pub(super) awaited: Option<Stopwatch>,
    /// The lines that the writing thread has not got yet.
    pub(super) batch: Vec<u8>,
    pub(super) send: Sender<Vec<u8>>,
    pub(super) queued_bytes: &'a AtomicUsize,
}

impl Listener<'_> {
    pub(super) fn run(
        mut self,
        length: Duration,
        stop: &StopFlag,
    ) -> Result<Option<EarlyEnd>, CaptureError> {
        if let Some(why) = self.watch.objection(0.0, 0) {
            return Ok(Some(EarlyEnd::harmless(why)));
        }
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|source| TargetError::System {
            doing: "starting a thread",
            source,
        })?;
        let end = runtime.block_on(self.receive(length, stop));
        self.send_batch();
        end
    }

    async fn receive(
        &mut self,
        length: Duration,
        stop: &StopFlag,
    ) -> Result<Option<EarlyEnd>, CaptureError> {
        let lost = |source| TargetError::Gone {
            command: "MONITOR".to_owned(),
            source,
        };
        let mut stream = open_connection(&self.server.access)
            .await
            .map_err(TargetError::from)?;
        let guard = guard_socket(&stream).map_err(|source| TargetError::System {
            doing: "preparing MONITOR",
            source,
        })?;
        stream
            .write_all(b"*1\r\n$7\r\nMONITOR\r\n")
            .await
            .map_err(lost)?;
        stream.flush().await.map_err(lost)?;
        let end = self.read_lines(&mut stream, &guard, length, stop).await?;
        // After a suspension, the server only seems to have been slow, or to have closed the connection.
        if guard.was_suspended() {
            self.watch.note_suspension();
            return Ok(Some(EarlyEnd::harmless(SUSPENDED.to_owned())));
        }
        Ok(end)
    }

    async fn read_lines(
        &mut self,
        stream: &mut (impl AsyncRead + Unpin),
        guard: &SocketGuard,
        length: Duration,
        stop: &StopFlag,
    ) -> Result<Option<EarlyEnd>, CaptureError> {
        let ended = |why: &str| Ok(Some(EarlyEnd::harmless(why.to_owned())));
        let (mut received, began) = (Vec::with_capacity(1 << 20), Instant::now());
        let (mut answered, mut bytes_since_wait) = (began, 0);
        while began.elapsed() < length && !stop.is_stopped() {
            let old = received.len();
            let mut read = tokio::select! {
                biased;
                read = stream.read_buf(&mut received) => Some(read),
                () = std::future::ready(()) => None,
            };
            if read.is_none() {
                // The rest of an unfinished line is waiting in the server's memory.
                if (1..BATCH_BYTES).contains(&std::mem::take(&mut bytes_since_wait)) && old == 0 {
                    let _ = nanosleep(&PAUSE);
                }
                read = timeout(TICK, stream.read_buf(&mut received)).await.ok();
            }
            if guard.was_suspended() {
                break;
            }
            match read {
                Some(Ok(0)) => return ended("the server closed the connection of MONITOR"),
                Some(Ok(bytes)) => bytes_since_wait += bytes,
                Some(Err(error)) => {
                    return ended(&format!("the connection of MONITOR was lost: {error}"));
                }
                None => {}
            }
            if let Some(end) = memchr::memrchr(b'\n', &received[old..]) {
                self.accept(received.drain(..=old + end).as_slice())?;
            }
            if received.len() > LINE_BYTES_MAX {
                return ended(
                    "the server has sent 1 GiB without the end of a line, so this is not the output of MONITOR",
                );
            }
            if self.awaited.is_some() {
                // A request right after a late reply would always find a throttled server awake.
                answered = Instant::now();
            } else if answered.elapsed() >= READING_INTERVAL && self.ask.send(()).is_ok() {
                self.awaited = Some(Stopwatch::start());
                answered = Instant::now();
            }
            if let Some(end) = self.objection(received.len()) {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }

    fn accept(&mut self, replies: &[u8]) -> Result<(), CaptureError> {
        if let Some(reply) = replies.strip_prefix(b"-") {
            return Err(CaptureError::Rejected {
                server: self.server.name(),
                command: "MONITOR",
                reply: String::from_utf8_lossy(reply).trim_end().to_owned(),
            });
        }
        if let Some(time_s) = self.lines.last_time_s(replies) {
            self.watch.receive(time_s, replies.len());
        }
        self.server.count_own_bytes(replies.len());
        self.batch.append(&mut self.lines.text(replies));
        if self.batch.len() >= BATCH_BYTES {
            self.send_batch();
        }
        Ok(())
    }

    fn send_batch(&mut self) {
        self.queued_bytes
            .fetch_add(self.batch.len(), Ordering::Relaxed);
        // The receiver outlives this thread.
        let _ = self.send.send(std::mem::take(&mut self.batch));
    }

    fn objection(&mut self, line_bytes: usize) -> Option<EarlyEnd> {
        match self.readings.try_recv() {
            Ok(Ok(reading)) => {
                self.awaited = None;
                self.watch.add(&reading);
            }
            Ok(Err(error)) => {
                return Some(EarlyEnd::harmless(format!(
                    "the server could no longer be watched: {}",
                    without_advice(&error)
                )));
            }
            Err(_) => {}
        }
        if self.queued_bytes.load(Ordering::Relaxed) > QUEUED_BYTES_MAX {
            let why = "the disk is too slow for it. Choose another one with --out";
            return Some(EarlyEnd::harmless(why.to_owned()));
        }
        let waited_s = self.awaited.map_or(0.0, Stopwatch::seconds);
        let why = self.watch.objection(waited_s, line_bytes as u64);
        why.map(|why| EarlyEnd { why, is_harm: true })
    }
}
