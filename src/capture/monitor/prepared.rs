//! Observes the servers before their logs begin, and says what the logs can cost.

use std::time::{Duration, Instant};

use super::gauge::{Gauge, READING_INTERVAL};
use super::large_values::{self, LOGGED_BYTES_PER_BYTE};
use super::lines::Lines;
use super::watch::Watch;
use crate::CaptureError;
use crate::node::Reads;
use crate::topology::{Server, without_advice};
use cachebench_loadgen::StopFlag;
use cachebench_model::stats::format;
use cachebench_targets::BufferAllowance;

/// A server whose usual traffic is known, so that its log can begin.
pub struct Prepared<'a> {
    pub(super) gauge: Gauge<'a>,
    pub(super) watch: Watch,
    pub(super) lines: Lines,
    serves_reads: bool,
    /// The most bytes that clients were seen to send at once.
    write_bytes: u64,
}

/// For how long the usual traffic is observed before a log of this `length`.
fn usual_length(length: Duration) -> Duration {
    let tenth = (length / 10).clamp(Duration::from_secs(1), Duration::from_secs(10));
    tenth.min(length / 2)
}

impl<'a> Prepared<'a> {
    /// Observes all `servers` at the same time. Replicas that serve no reads need no log, and are
    /// left out. So are those that fail, for each of which a remark is returned.
    pub fn all(
        servers: &'a [Server],
        length: Duration,
        interrupt: &StopFlag,
    ) -> Result<(Vec<Self>, Vec<String>), CaptureError> {
        let (epoch, length) = (Instant::now(), usual_length(length));
        let observed: Vec<_> = std::thread::scope(|scope| {
            let observe = |server| scope.spawn(move || Self::new(server, epoch, length, interrupt));
            let threads: Vec<_> = servers.iter().map(observe).collect();
            threads.into_iter().map(|thread| thread.join()).collect()
        });
        let (mut all, mut remarks) = (Vec::<Self>::new(), Vec::new());
        for (server, log) in servers.iter().zip(observed) {
            let master = server.master.and_then(|index| all.get(index));
            match (log.unwrap_or(Err(CaptureError::Nothing)), master) {
                (log, None) => all.push(log?),
                (Ok(log), Some(master)) if log.serves_reads => all.push(log.following(master)),
                (Ok(_), Some(_)) => {}
                (Err(error), Some(_)) => remarks.push(format!(
                    "The capture lacks the log of the replica {}: {}.",
                    server.name(),
                    without_advice(&error)
                )),
            }
        }
        Ok((all, remarks))
    }

    fn new(
        server: &'a Server,
        epoch: Instant,
        length: Duration,
        interrupt: &StopFlag,
    ) -> Result<Self, CaptureError> {
        let mut control = server.connect()?;
        let start = control.info()?;
        let limit = BufferAllowance::limit(&mut control, &start)?;
        let mut gauge = Gauge {
            server,
            control,
            epoch,
        };
        let (mut usual, mut command_bytes, began) = (Vec::new(), 0, Instant::now());
        let last = loop {
            let reading = gauge.read()?;
            usual.push(reading.seen);
            command_bytes = command_bytes.max(large_values::recent_command_bytes(&reading.info));
            if usual.len() > 1 && began.elapsed() >= length || interrupt.wait(READING_INTERVAL) {
                break reading;
            }
        };
        let mut lines = Lines::default();
        lines.has_extra_digit = last.info.has_field("dragonfly_version");
        Ok(Self {
            gauge,
            lines,
            serves_reads: Reads::of(&last.info) != Reads::of(&start),
            write_bytes: command_bytes.max(large_values::burst_bytes(&usual)),
            watch: Watch::new(epoch, limit, &usual, last),
        })
    }

    /// Makes this the log of a replica, with the times of its `master` if their clocks differ.
    fn following(mut self, master: &Self) -> Self {
        let clocks = master.watch.first.clock_s.zip(self.watch.first.clock_s);
        let shift_s = clocks.and_then(|(master, own)| {
            let (least, most) = (master[0] - own[1], master[1] - own[0]);
            Some(least.midpoint(most)).filter(|shift_s| shift_s.abs() > most - least)
        });
        let port = self.watch.first.info.text("master_port");
        self.lines = self.lines.on_replica(port, shift_s.unwrap_or(0.0));
        self
    }

    /// For a replica, the index of its master.
    pub fn master(&self) -> Option<usize> {
        self.gauge.server.master
    }

    /// Describes a write that was just seen and that the server has no room to log.
    pub fn large_write(&self) -> Option<String> {
        self.too_large(
            "has just received a single write or a burst of about",
            self.write_bytes,
        )
    }

    fn too_large(&self, finding: &str, bytes: u64) -> Option<String> {
        let (logged, room) = (
            bytes.saturating_mul(LOGGED_BYTES_PER_BYTE),
            self.watch.allowance.bytes(),
        );
        // A replica evicts nothing, and a server without any room gets no log anyway.
        (self.master().is_none() && room > 0 && logged > room).then(|| {
            format!(
                "{} {finding} {}. Logging such a write can take {} of its memory at once, for \
                 which it would evict keys or refuse writes.",
                self.gauge.server.name(),
                format::bytes(bytes as f64),
                format::bytes(logged as f64),
            )
        })
    }

    /// States when the `logs` end early, and what that cannot prevent.
    pub fn risks(logs: &[Self]) -> String {
        let mut sentences = vec![
            "The first second is a trial. The log ends then or later if throughput, round-trip \
             time, evictions or refused writes become worse than before."
                .to_owned(),
        ];
        let infos = || logs.iter().map(|log| &log.watch.first.info);
        for (field, what) in [
            ("total_commands_processed", "throughput"),
            ("evicted_keys", "evictions"),
            ("total_error_replies", "refused writes"),
        ] {
            if infos().any(|info| !info.has_field(field)) {
                sentences.push(format!("This server's INFO does not show {what}."));
            }
        }
        let is_full = |log: &Self| matches!(log.watch.allowance, BufferAllowance::Displacing(_));
        let found = logs.iter().zip(infos()).find_map(|(log, info)| {
            log.too_large(
                "holds a large value of at least",
                large_values::stored_bytes(info),
            )
        });
        sentences.extend(found.or_else(|| {
            logs.iter().any(is_full).then(|| {
                "A server is full or hides its limit, so the log can make it evict keys. A single \
                 large write can evict up to four times its size before the log ends."
                    .to_owned()
            })
        }));
        sentences.join(" ")
    }
}
