//! Records the commands of all clients with MONITOR into a trace file for `format: monitor`.
//!
//! MONITOR takes the server's time, and what it has not sent yet counts against `maxmemory`. So the server is [watched](watch), and
//! the log ends before it does harm. Receiving, asking for INFO and writing have a thread each, so that neither a slow reply nor a slow
//! disk delays that.

mod backlog;
mod lines;
mod slowdown;
mod watch;

use std::io::Write;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, Sender, SyncSender};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::runtime::Builder;
use tokio::time::timeout;

use super::CaptureError;
use super::topology::{Server, without_advice};
use crate::load::loadgen::{StopFlag, open_connection};
use crate::load::targets::{TargetError, external};
use crate::model::plan::Endpoint;
use crate::model::stats::format;
use crate::prediction::sizing::capture::LogCost;
use lines::Lines;
pub(crate) use slowdown::USUAL_SHARE_MIN;
pub(crate) use watch::Prepared;
use watch::{Reading, Watch};

/// Maximum size of the trace file in bytes.
const FILE_BYTES_MAX: u64 = 16 << 30;
/// Maximum number of received bytes that wait for the disk.
const QUEUED_BYTES_MAX: usize = 256 << 20;
/// Maximum number of received bytes without the end of a line. Only a server with another protocol sends more.
const LINE_BYTES_MAX: usize = 1 << 30;
/// The time between two readings of INFO. Redis 7.0 logs less than 1 MB of values in that time.
const READING_INTERVAL: Duration = Duration::from_millis(50);
/// How long the recording waits for data before it checks whether it should stop.
const TICK: Duration = Duration::from_millis(10);

/// The result of a recording.
#[derive(Debug, Default)]
pub struct Recorded {
    /// Number of recorded commands.
    pub commands: u64,
    /// Number of bytes in the file.
    pub bytes: u64,
    /// What the user should know about the recording, as complete sentences.
    pub remarks: Vec<String>,
}

/// Returns the one server at `endpoint`, and remarks on the traffic that its log lacks.
fn single_server(endpoint: &Endpoint) -> Result<([Server; 1], Vec<String>), CaptureError> {
    let (access, mut control) = external::connect_to_redis(endpoint, "`cachebench capture`")?;
    let info = control.info()?;
    let remarks = [
        info.is_cluster_node().then_some("MONITOR shows only the commands that this node of the cluster executes. `--with-log` records all masters."),
        (endpoint.each_server().len() > 1).then_some("MONITOR shows only the commands of the first server. `--with-log` records all servers."),
        (info.count("connected_slaves") > 0).then_some("MONITOR does not show the reads that replicas serve. `--with-log` records the replicas too."),
    ];
    Ok((
        [Server::new(access, None)],
        remarks.into_iter().flatten().map(str::to_owned).collect(),
    ))
}

/// Writes the commands that all clients send to the server at `endpoint` to `file`, for `length` or until `interrupt` is set.
/// `announce` gets the bound on its cost before it begins.
///
/// # Errors
///
/// When the server cannot be reached or does not allow MONITOR, when no client sends a command, and when the file cannot be written.
pub(crate) fn record(
    endpoint: &Endpoint,
    length: Duration,
    interrupt: &StopFlag,
    file: &mut dyn Write,
    announce: fn(&str),
) -> Result<(Recorded, LogCost), CaptureError> {
    let (server, remarks) = single_server(endpoint)?;
    let mut logs = Prepared::all(&server, length, interrupt)?;
    announce(&Prepared::bound(&logs));
    let log = logs.pop().ok_or(CaptureError::Nothing)?;
    let (mut recorded, cost) = log.record(length, &interrupt.for_one_run(), file)?;
    recorded.remarks.extend(remarks);
    Ok((recorded, cost))
}

impl Prepared<'_> {
    /// Writes the log to `file`. If it ends early, it ends the run of `stop`, because the logs of a cache must cover the same time.
    /// After a failed write, only the first [`Recorded::bytes`] of the file are whole lines.
    pub(crate) fn record(
        self,
        length: Duration,
        stop: &StopFlag,
        file: &mut dyn Write,
    ) -> Result<(Recorded, LogCost), CaptureError> {
        let Self {
            mut gauge,
            mut watch,
            lines,
            ..
        } = self;
        let (server, queued_bytes, mut recorded) =
            (gauge.server, AtomicUsize::new(0), Recorded::default());
        let ((ask, asked), (answer, readings), (send, texts)) =
            (mpsc::sync_channel(0), mpsc::channel(), mpsc::channel());
        let listener = Listener {
            server,
            watch: &mut watch,
            lines,
            ask,
            readings,
            send,
            queued_bytes: &queued_bytes,
        };
        let (received, written, last) = std::thread::scope(|scope| {
            let last = scope.spawn(move || {
                // The listener may have ended meanwhile.
                asked
                    .iter()
                    .for_each(|()| drop(answer.send(gauge.read(true))));
                gauge.read(false).ok()
            });
            let received = scope.spawn(|| {
                let received = listener.run(length, stop);
                if matches!(received, Ok(Some(_))) {
                    stop.end_run();
                }
                received
            });
            let written =
                write(&texts, &queued_bytes, file, &mut recorded).inspect_err(|_| stop.end_run());
            (
                received.join().unwrap_or(Err(CaptureError::Nothing)),
                written,
                last.join().ok().flatten(),
            )
        });
        let (cost, name) = (watch.cost(last.as_ref()), server.name());
        let objection = match (received?, written) {
            (_, Err(error)) if recorded.commands == 0 => return Err(CaptureError::File(error)),
            (_, Err(error)) => Some(format!(
                "its file could not be written any further: {error}"
            )),
            (objection, Ok(())) => objection,
        };
        Ok((concluded(recorded, objection, name, cost.seconds)?, cost))
    }
}

/// Says why the log of the server `name` has ended early or is empty.
fn concluded(
    mut recorded: Recorded,
    objection: Option<String>,
    name: String,
    seconds: f64,
) -> Result<Recorded, CaptureError> {
    match (recorded.commands, objection) {
        (0, None) => Err(CaptureError::NoCommands(name)),
        (0, Some(why)) => {
            Err(TargetError::NotAllowed(format!("there is no log of {name}, because {why}")).into())
        }
        (_, why) => {
            let seconds = format::seconds(seconds);
            recorded.remarks.extend(why.map(|why| {
                format!("The log of {name} ended early, after {seconds}, because {why}.")
            }));
            Ok(recorded)
        }
    }
}

fn write(
    texts: &Receiver<Vec<u8>>,
    queued_bytes: &AtomicUsize,
    file: &mut dyn Write,
    recorded: &mut Recorded,
) -> std::io::Result<()> {
    for text in texts {
        if recorded.bytes > FILE_BYTES_MAX {
            return Err(std::io::Error::other(
                "it has reached the maximum size of 16 GiB",
            ));
        }
        file.write_all(&text)?;
        queued_bytes.fetch_sub(text.len(), Ordering::Relaxed);
        recorded.commands += memchr::memchr_iter(b'\n', &text).count() as u64;
        recorded.bytes += text.len() as u64;
    }
    file.flush()
}

/// Owns the connection of MONITOR.
struct Listener<'a> {
    server: &'a Server,
    watch: &'a mut Watch,
    lines: Lines,
    ask: SyncSender<()>,
    readings: Receiver<Result<Reading, CaptureError>>,
    send: Sender<Vec<u8>>,
    queued_bytes: &'a AtomicUsize,
}

impl Listener<'_> {
    /// Returns why the log has ended early, if it has.
    fn run(mut self, length: Duration, stop: &StopFlag) -> Result<Option<String>, CaptureError> {
        if let Some(why) = self.watch.objection() {
            return Ok(Some(why));
        }
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|source| TargetError::System {
            doing: "starting a thread",
            source,
        })?;
        runtime.block_on(self.receive(length, stop))
    }

    async fn receive(
        &mut self,
        length: Duration,
        stop: &StopFlag,
    ) -> Result<Option<String>, CaptureError> {
        let lost = |source| TargetError::Gone {
            command: "MONITOR".to_owned(),
            source,
        };
        let mut stream = open_connection(&self.server.access)
            .await
            .map_err(TargetError::from)?;
        stream
            .write_all(b"*1\r\n$7\r\nMONITOR\r\n")
            .await
            .map_err(lost)?;
        stream.flush().await.map_err(lost)?;
        let (mut received, began) = (Vec::with_capacity(1 << 20), Instant::now());
        let mut asked = began;
        while began.elapsed() < length && !stop.is_stopped() {
            let old = received.len();
            match timeout(TICK, stream.read_buf(&mut received)).await {
                Ok(Ok(0)) => {
                    return Ok(Some(
                        "the server closed the connection of MONITOR".to_owned(),
                    ));
                }
                Ok(Err(error)) => {
                    return Ok(Some(format!("the connection of MONITOR was lost: {error}")));
                }
                Ok(Ok(_)) | Err(_) => {}
            }
            if let Some(end) = memchr::memrchr(b'\n', &received[old..]) {
                self.accept(received.drain(..=old + end).as_slice())?;
            }
            if received.len() > LINE_BYTES_MAX {
                return Ok(Some("the server has sent 1 GiB without the end of a line, so this is not the output of MONITOR".to_owned()));
            }
            if asked.elapsed() >= READING_INTERVAL && self.ask.try_send(()).is_ok() {
                asked = Instant::now();
            }
            if let Some(why) = self.objection() {
                return Ok(Some(why));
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
        let text = self.lines.text(replies);
        self.queued_bytes.fetch_add(text.len(), Ordering::Relaxed);
        // The receiver outlives this thread.
        let _ = self.send.send(text);
        Ok(())
    }

    fn objection(&mut self) -> Option<String> {
        match self.readings.try_recv() {
            Ok(Ok(reading)) => self.watch.add(&reading),
            Ok(Err(error)) => {
                return Some(format!(
                    "the server could no longer be watched: {}",
                    without_advice(&error)
                ));
            }
            Err(_) => {}
        }
        if self.queued_bytes.load(Ordering::Relaxed) > QUEUED_BYTES_MAX {
            return Some("the disk is too slow for it. Choose another one with --out".to_owned());
        }
        self.watch.objection()
    }
}
