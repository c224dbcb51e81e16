//! Records the commands of all clients with MONITOR into a trace file for `format: monitor`.
//!
//! MONITOR takes the server's time, and what it has not sent yet counts against `maxmemory`. So the server is [watched](watch), and
//! the log ends at the first sign of harm. Receiving, asking for INFO and writing have a thread each, so that neither a slow reply nor a slow
//! disk delays that.

mod backlog;
mod gauge;
mod harm;
mod large_values;
mod lines;
mod listener;
mod prepared;
mod reduction;
mod watch;

use std::io::Write;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use super::CaptureError;
use super::topology::Server;
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::Endpoint;
use cachebench_model::stats::format;
use cachebench_sizing::sample::capture::LogCost;
use cachebench_support::words::counted;
use cachebench_targets::{TargetError, external};
pub use harm::USUAL_SHARE_MIN;
pub(crate) use listener::SUSPENDED;
use listener::{EarlyEnd, Listener};
pub use prepared::Prepared;
pub use reduction::Reduction;

/// Maximum size of the trace file in bytes.
const FILE_BYTES_MAX: u64 = 16 << 30;
/// The advice for a server that cannot bear a log.
pub const OTHER_WAYS: &str = "Capture at a quieter time, or use the proxy `cachebench record`";

/// The result of a recording.
#[derive(Debug, Default)]
pub struct Recorded {
    /// Number of recorded commands.
    pub commands: u64,
    /// Number of bytes in the file.
    pub bytes: u64,
    /// Whether the log has ended because a write to its file has failed.
    pub has_failed_write: bool,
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
/// `announce` gets its risks before it begins.
///
/// # Errors
///
/// When the server cannot be reached or does not allow MONITOR, when it has no room to log its writes, when no client sends a command, and when the file cannot be written.
pub fn record(
    endpoint: &Endpoint,
    length: Duration,
    interrupt: &StopFlag,
    file: &mut dyn Write,
    reduction: &mut Reduction,
    announce: fn(&str),
) -> Result<(Recorded, LogCost), CaptureError> {
    let (server, remarks) = single_server(endpoint)?;
    let (mut logs, _) = Prepared::all(&server, length, interrupt)?;
    if let Some(write) = logs.iter().find_map(Prepared::large_write) {
        let why = format!("there is no log, because {write} {OTHER_WAYS}");
        return Err(TargetError::NotAllowed(why).into());
    }
    announce(&Prepared::risks(&logs));
    let log = logs.pop().ok_or(CaptureError::Nothing)?;
    let (mut recorded, cost) = log.record(length, &interrupt.for_one_run(), file, reduction)?;
    recorded.remarks.extend(remarks);
    if cost.slowed_to.is_some() {
        let remark =
            "The log shows the slowed traffic, so do not take its rates for the usual ones.";
        recorded.remarks.push(remark.to_owned());
    }
    Ok((recorded, cost))
}

impl Prepared<'_> {
    /// Writes the log to `file`. If it ends early, it ends the run of `stop`, because the logs of a cache must cover the same time.
    /// A replica that has failed serves no more reads, so the other logs go on without it.
    /// After a failed write, only the first [`Recorded::bytes`] of the file are whole lines.
    pub fn record(
        self,
        length: Duration,
        stop: &StopFlag,
        file: &mut dyn Write,
        reduction: &mut Reduction,
    ) -> Result<(Recorded, LogCost), CaptureError> {
        let (mut gauge, mut watch) = (self.gauge, self.watch);
        let (server, queued_bytes, mut recorded) =
            (gauge.server, AtomicUsize::new(0), Recorded::default());
        let ((ask, asked), (answer, readings), (send, texts)) =
            (mpsc::channel(), mpsc::channel(), mpsc::channel());
        let listener = Listener {
            server,
            watch: &mut watch,
            lines: self.lines,
            ask,
            readings,
            awaited: None,
            batch: Vec::new(),
            send,
            queued_bytes: &queued_bytes,
        };
        let (received, written, last) = std::thread::scope(|scope| {
            let last = scope.spawn(move || {
                // The listener may have ended meanwhile.
                asked.iter().for_each(|()| drop(answer.send(gauge.read())));
                gauge.read().ok()
            });
            let received = scope.spawn(|| {
                let received = listener.run(length, stop);
                if let Ok(Some(end)) = &received
                    && server.master.is_none()
                {
                    end_all(end, server, stop);
                }
                received
            });
            let written = write(&texts, &queued_bytes, file, reduction, &mut recorded)
                .inspect_err(|_| stop.end_run());
            (
                received.join().unwrap_or(Err(CaptureError::Nothing)),
                written,
                last.join().ok().flatten(),
            )
        });
        let objection = received?.map(|end| match (server.master, &last) {
            (_, None) => "the server no longer answers".to_owned(),
            (None, Some(_)) => end.why,
            (Some(_), Some(_)) => {
                end_all(&end, server, stop);
                end.why
            }
        });
        let (cost, name) = (watch.cost(last.as_ref()), server.name());
        let objection = match (objection, written) {
            (_, Err(error)) if recorded.commands == 0 => return Err(CaptureError::File(error)),
            (_, Err(error)) => Some(format!(
                "its file could not be written any further: {error}"
            )),
            (objection, Ok(())) => objection,
        };
        let recorded = concluded(recorded, reduction.unreadable_lines, objection, name, &cost)?;
        Ok((recorded, cost))
    }
}

/// Names a drop in throughput that did not end the log, because we cannot be sure of its cause.
fn unexplained_drop(cost: &LogCost) -> Option<String> {
    let share = cost
        .throughput_share
        .filter(|share| *share < USUAL_SHARE_MIN)?;
    Some(format!(
        "During the log, the clients sent only {:.0}% of their earlier commands per second. The \
         server was not seen to hold them up; to be sure of the rates, also capture without a log.",
        100.0 * share
    ))
}

/// Ends the other logs, and tells the sampler if its rates are no longer the usual ones.
fn end_all(end: &EarlyEnd, server: &Server, stop: &StopFlag) {
    stop.end_run();
    server.is_disturbed.store(end.is_harm, Ordering::Relaxed);
}

/// Says why the log of the server `name` has ended early, lacks lines, or is empty.
fn concluded(
    mut recorded: Recorded,
    unreadable_lines: u64,
    mut objection: Option<String>,
    name: String,
    cost: &LogCost,
) -> Result<Recorded, CaptureError> {
    if unreadable_lines > 0 {
        let lines = counted(unreadable_lines, "line");
        let why = format!("{lines} of MONITOR could not be read");
        if recorded.commands == 0 {
            objection.get_or_insert(why);
        } else {
            let remark = format!("The log of {name} is incomplete, because {why}.");
            recorded.remarks.push(remark);
        }
    }
    match (recorded.commands, objection) {
        (0, None) => Err(CaptureError::NoCommands(name)),
        (0, Some(why)) => {
            Err(TargetError::NotAllowed(format!("there is no log of {name}, because {why}")).into())
        }
        (_, why) => {
            let seconds = format::seconds(cost.seconds);
            let ended =
                |why| format!("The log of {name} ended early, after {seconds}, because {why}.");
            recorded
                .remarks
                .extend(why.map(ended).or(unexplained_drop(cost)));
            Ok(recorded)
        }
    }
}

fn write(
    texts: &Receiver<Vec<u8>>,
    queued_bytes: &AtomicUsize,
    file: &mut dyn Write,
    reduction: &mut Reduction,
    recorded: &mut Recorded,
) -> std::io::Result<()> {
    for text in texts {
        if recorded.bytes > FILE_BYTES_MAX {
            return Err(std::io::Error::other(
                "it has reached the maximum size of 16 GiB",
            ));
        }
        let received_bytes = text.len();
        let text = reduction.apply(&text);
        file.write_all(&text)
            .inspect_err(|_| recorded.has_failed_write = true)?;
        queued_bytes.fetch_sub(received_bytes, Ordering::Relaxed);
        recorded.commands += memchr::memchr_iter(b'\n', &text).count() as u64;
        recorded.bytes += text.len() as u64;
    }
    file.flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_user_is_told_of_unreadable_lines() {
        let conclude = |commands| {
            let recorded = Recorded {
                commands,
                ..Recorded::default()
            };
            concluded(recorded, 2, None, "cache".to_owned(), &LogCost::default())
        };
        assert_eq!(
            conclude(5).unwrap().remarks,
            ["The log of cache is incomplete, because 2 lines of MONITOR could not be read."]
        );
        let error = conclude(0).unwrap_err().to_string();
        assert!(
            error.contains("no log of cache, because 2 lines"),
            "{error}"
        );
    }
}
