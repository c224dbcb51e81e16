//! Records the commands of all clients with MONITOR into a trace file for `format: monitor`.
//!
//! MONITOR costs the server about half of its throughput, and the file contains key names and values. If cachebench reads too
//! slowly, the server keeps the unsent lines in memory, so a recording that falls behind is stopped.

use std::io::Write;
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::runtime::Builder;
use tokio::time::timeout;

use super::CaptureError;
use crate::load::loadgen::{Access, StopFlag, open_connection};
use crate::load::targets::{TargetError, external};
use crate::model::plan::Endpoint;

/// Maximum size of the trace file in bytes.
const FILE_BYTES_MAX: u64 = 16 << 30;
/// Delay of the received lines after which the recording stops, so that the server does not need more and more memory.
const DELAY_MAX_S: f64 = 2.0;
/// How long the recording waits for data before it checks whether it should stop.
const TICK: Duration = Duration::from_millis(100);
/// Maximum number of received bytes without the end of a line. Only a server with another protocol sends more.
const LINE_BYTES_MAX: usize = 1 << 30;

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

/// Writes the commands that all clients send to the server at `endpoint` to `file`, for `length` or until `interrupt` is set.
///
/// # Errors
///
/// When the server cannot be reached or does not allow MONITOR, when no client sends a command, and when the file cannot be written.
pub(crate) fn record(
    endpoint: &Endpoint,
    length: Duration,
    interrupt: &StopFlag,
    file: &mut dyn Write,
) -> Result<Recorded, CaptureError> {
    let (access, mut control) = external::connect_to_redis(endpoint, "`cachebench capture`")?;
    let mut recorded = Recorded::default();
    if control.info()?.is_cluster_node() {
        let remark = "MONITOR shows only the commands that this node of the cluster executes. `--with-log` records all masters.";
        recorded.remarks.push(remark.to_owned());
    }
    if endpoint.each_server().len() > 1 {
        let remark = "MONITOR shows only the commands of the first server. `--with-log` records all servers.";
        recorded.remarks.push(remark.to_owned());
    }
    record_node(&access, length, interrupt, file, recorded)
}

/// Returns how the server at `endpoint` is reached, or each of several sharded servers, or each master of a cluster.
pub(crate) fn masters(endpoint: &Endpoint) -> Result<Vec<Access>, CaptureError> {
    let (access, mut control) = external::connect_to_redis(endpoint, "`cachebench capture`")?;
    if !control.info()?.is_cluster_node() {
        let connect = |server: &Endpoint| Ok(external::connect(server)?.0);
        let others = endpoint.each_server().into_iter().skip(1);
        return std::iter::once(Ok(access))
            .chain(others.map(|server| connect(&server)))
            .collect();
    }
    let masters = external::connect_to_masters(&access, &mut control)?;
    Ok(masters.into_iter().map(|(access, _)| access).collect())
}

/// Like [`record`] for one of the [`masters`]. Adds to `recorded`.
pub(crate) fn record_node(
    access: &Access,
    length: Duration,
    interrupt: &StopFlag,
    file: &mut dyn Write,
    mut recorded: Recorded,
) -> Result<Recorded, CaptureError> {
    let runtime = Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|source| TargetError::System {
        doing: "starting a thread",
        source,
    })?;
    let received = runtime.block_on(receive(access, length, interrupt, file, &mut recorded));
    match received {
        // The commands from before the connection was lost are worth keeping.
        Err(CaptureError::Target(error)) if recorded.commands > 0 => {
            let remark = format!("The recording ended early: {error}.");
            recorded.remarks.push(remark);
        }
        received => received?,
    }
    if recorded.commands == 0 {
        return Err(CaptureError::NoCommands(access.peer.to_string()));
    }
    file.flush().map_err(CaptureError::File)?;
    Ok(recorded)
}

async fn receive(
    access: &Access,
    length: Duration,
    interrupt: &StopFlag,
    file: &mut dyn Write,
    recorded: &mut Recorded,
) -> Result<(), CaptureError> {
    let lost = |source| TargetError::Gone {
        command: "MONITOR".to_owned(),
        source,
    };
    let mut stream = open_connection(access).await.map_err(TargetError::from)?;
    stream.write_all(b"MONITOR\r\n").await.map_err(lost)?;
    stream.flush().await.map_err(lost)?;
    let (mut received, mut delay) = (Vec::with_capacity(1 << 20), Delay::default());
    let began = Instant::now();
    while began.elapsed() < length && !interrupt.is_stopped() {
        match timeout(TICK, stream.read_buf(&mut received)).await {
            Err(_) => continue,
            Ok(Ok(0)) => return Err(lost(std::io::ErrorKind::UnexpectedEof.into()).into()),
            Ok(read) => read.map_err(lost)?,
        };
        let end = received
            .iter()
            .rposition(|byte| *byte == b'\n')
            .map_or(0, |at| at + 1);
        let lines = received.get(..end).unwrap_or_default();
        if let Some(reply) = lines.strip_prefix(b"-") {
            return Err(CaptureError::Rejected {
                server: access.peer.to_string(),
                command: "MONITOR",
                reply: String::from_utf8_lossy(reply).trim_end().to_owned(),
            });
        }
        write(lines, file, recorded).map_err(CaptureError::File)?;
        let is_late = delay
            .seconds(lines)
            .is_some_and(|delay_s| delay_s > DELAY_MAX_S);
        received.drain(..end);
        if is_late || recorded.bytes > FILE_BYTES_MAX || received.len() > LINE_BYTES_MAX {
            let why = if is_late {
                "the server sends commands faster than cachebench can write them, and the memory of the server would grow"
            } else if recorded.bytes > FILE_BYTES_MAX {
                "the file has reached its maximum size of 16 GiB"
            } else {
                "the server has sent 1 GiB without the end of a line, so this is not the output of MONITOR"
            };
            let remark = format!(
                "The recording ended after {:.1?}, because {why}.",
                began.elapsed()
            );
            recorded.remarks.push(remark);
            break;
        }
    }
    Ok(())
}

/// Writes the lines of commands like `redis-cli MONITOR`, without the `+` of the protocol.
fn write(lines: &[u8], file: &mut dyn Write, recorded: &mut Recorded) -> std::io::Result<()> {
    for line in lines.split_inclusive(|byte| *byte == b'\n') {
        let line = line.trim_ascii_end();
        let line = line.strip_prefix(b"+").unwrap_or(line);
        if line != b"OK" && !line.is_empty() {
            file.write_all(line)?;
            file.write_all(b"\n")?;
            recorded.commands += 1;
            recorded.bytes += line.len() as u64 + 1;
        }
    }
    Ok(())
}

/// Measures how late lines arrive, compared with the first line.
#[derive(Debug, Default)]
struct Delay(Option<(Instant, f64)>);

impl Delay {
    /// Returns by how many seconds the last of `lines` arrived later than expected, or `None` if it does not start with a
    /// time.
    fn seconds(&mut self, lines: &[u8]) -> Option<f64> {
        let last = lines
            .trim_ascii_end()
            .rsplit(|byte| *byte == b'\n')
            .next()?;
        let time = last
            .strip_prefix(b"+")?
            .split(|byte| *byte == b' ')
            .next()?;
        let time_s: f64 = std::str::from_utf8(time).ok()?.parse().ok()?;
        let (first, first_s) = self.0.get_or_insert((Instant::now(), time_s));
        Some(first.elapsed().as_secs_f64() - (time_s - *first_s))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_written_like_those_of_redis_cli() {
        let (mut file, mut recorded) = (Vec::new(), Recorded::default());
        let lines = b"+OK\r\n+1339518083.107412 [0 127.0.0.1:60866] \"get\" \"a\"\r\n";
        write(lines, &mut file, &mut recorded).unwrap();
        assert_eq!(
            file,
            b"1339518083.107412 [0 127.0.0.1:60866] \"get\" \"a\"\n"
        );
        assert_eq!((recorded.commands, recorded.bytes), (1, file.len() as u64));
    }

    #[test]
    fn the_delay_grows_if_the_times_in_the_lines_stand_still() {
        let mut delay = Delay::default();
        assert!(delay.seconds(b"+OK\r\n").is_none());
        let first = delay.seconds(b"+100.5 [0 x] \"get\" \"a\"\r\n").unwrap();
        let before = delay.seconds(b"+95.5 [0 x] \"get\" \"a\"\r\n").unwrap();
        assert!(first < 1.0 && before >= 5.0, "{first} {before}");
    }
}
