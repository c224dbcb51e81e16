//! Reads INFO before, during and after a log, to say when it must end and what it has cost.

use std::time::{Duration, Instant};

use super::backlog::{Backlog, DELAY_MAX_S};
use super::lines::Lines;
use super::slowdown::{Counters, Slowdown, USUAL_SHARE_MIN};
use crate::load::loadgen::StopFlag;
use crate::load::targets::{BufferAllowance, Control, Info};
use crate::model::stats::format;
use crate::prediction::capture::CaptureError;
use crate::prediction::capture::info::refused_writes;
use crate::prediction::capture::node::Reads;
use crate::prediction::capture::topology::Server;
use crate::prediction::sizing::capture::LogCost;

/// The usual traffic is measured for the length of the capture divided by this.
const USUAL_LENGTH: u32 = 10;
const USUAL_MAX: Duration = Duration::from_secs(10);

/// A reply to INFO.
pub(super) struct Reading {
    info: Info,
    arrived: Instant,
    round_trip_s: f64,
    own_commands: u64,
}

/// The connection that asks for readings.
pub(super) struct Gauge<'a> {
    pub(super) server: &'a Server,
    control: Control,
}

impl Gauge<'_> {
    pub(super) fn read(&mut self, is_brief: bool) -> Result<Reading, CaptureError> {
        let sent = Instant::now();
        let info = match is_brief {
            true => self.control.sampled_info()?,
            false => self.control.info()?,
        };
        Ok(Reading {
            info,
            arrived: Instant::now(),
            round_trip_s: sent.elapsed().as_secs_f64(),
            own_commands: self.server.count_own(1),
        })
    }
}

impl Reading {
    fn counters(&self, epoch: Instant, log_bytes: u64) -> Counters {
        Counters {
            at_s: self.arrived.duration_since(epoch).as_secs_f64(),
            commands: self.info.count("total_commands_processed") as f64 - self.own_commands as f64,
            cpu_s: self.info.cpu_s().unwrap_or(0.0),
            evicted_keys: self.info.count("evicted_keys") as f64,
            log_bytes: log_bytes as f64,
        }
    }

    /// How far the server's clock is ahead of one that started at `epoch`, give or take half of the round trip.
    fn clock_s(&self, epoch: Instant) -> Option<f64> {
        let own_s = self.arrived.duration_since(epoch).as_secs_f64() - self.round_trip_s / 2.0;
        Some(self.info.text("server_time_usec").parse::<u64>().ok()? as f64 / 1e6 - own_s)
    }
}

/// A server whose usual traffic is known, so that its log can begin.
pub(crate) struct Prepared<'a> {
    pub(super) gauge: Gauge<'a>,
    pub(super) watch: Watch,
    pub(super) lines: Lines,
    serves_reads: bool,
}

impl<'a> Prepared<'a> {
    /// Measures the usual traffic for a part of the `length` of the capture. Replicas that serve no reads need no log, and are left out.
    pub(crate) fn all(
        servers: &'a [Server],
        length: Duration,
        interrupt: &StopFlag,
    ) -> Result<Vec<Self>, CaptureError> {
        let (epoch, mut opened) = (Instant::now(), Vec::new());
        for server in servers {
            let control = server.connect()?;
            let mut gauge = Gauge { server, control };
            opened.push((gauge.read(false)?, gauge));
        }
        let _ = interrupt.wait((length / USUAL_LENGTH).min(USUAL_MAX));
        let mut all: Vec<Self> = Vec::new();
        for (before, mut gauge) in opened {
            let limit = BufferAllowance::limit(&mut gauge.control, &before.info)?;
            let first = gauge.read(false)?;
            let master = gauge.server.master.and_then(|index| all.get(index));
            let of_replica = |master: &Self| {
                let master = &master.watch.first;
                let shift_s = master
                    .clock_s(epoch)
                    .zip(first.clock_s(epoch))
                    .map(|(master, own)| master - own);
                let shift_s = shift_s
                    .filter(|shift_s| shift_s.abs() > master.round_trip_s + first.round_trip_s);
                Lines::of_replica(first.info.text("master_port"), shift_s.unwrap_or(0.0))
            };
            let mut lines = master.map(of_replica).unwrap_or_default();
            lines.has_extra_digit = first.info.has_field("dragonfly_version");
            all.push(Self {
                lines,
                serves_reads: Reads::of(&first.info) != Reads::of(&before.info),
                watch: Watch::new(epoch, limit, &before, first),
                gauge,
            });
        }
        all.retain(|log| log.serves_reads || log.gauge.server.master.is_none());
        Ok(all)
    }

    /// For a replica, the index of its master.
    pub(crate) fn master(&self) -> Option<usize> {
        self.gauge.server.master
    }

    /// States what the `logs` may cost.
    pub(crate) fn bound(logs: &[Self]) -> String {
        let displacing = logs.iter().filter_map(|log| match log.watch.allowance {
            BufferAllowance::Displacing(bytes) => Some(bytes),
            BufferAllowance::Unlimited | BufferAllowance::Free(_) => None,
        });
        let memory = match displacing.max() {
            Some(bytes) => format!(
                "A server is full or hides its limit, so the log can make it evict keys. The log ends early before the evicted keys \
                 exceed {}",
                format::bytes(bytes as f64)
            ),
            None => "The log ends early before it uses up a server's free memory".to_owned(),
        };
        match logs
            .iter()
            .all(|log| log.watch.first.info.has_field("total_commands_processed"))
        {
            true => format!(
                "{memory}, or if it slows the clients down by more than {:.0}%.",
                100.0 * (1.0 - USUAL_SHARE_MIN)
            ),
            false => format!(
                "{memory}. INFO does not count commands here, so a slowdown of the clients cannot be noticed."
            ),
        }
    }
}

pub(super) struct Watch {
    epoch: Instant,
    limit: Option<u64>,
    /// The last reading before the log, and the counters in the latest one.
    first: Reading,
    latest: Counters,
    allowance: BufferAllowance,
    backlog: Backlog,
    backlog_bytes_max: u64,
    slowdown: Slowdown,
    slowed_to: Option<f64>,
}

impl Watch {
    fn new(epoch: Instant, limit: Option<u64>, before: &Reading, first: Reading) -> Self {
        let (latest, mut backlog) = (first.counters(epoch, 0), Backlog::default());
        backlog.note_input(latest.at_s, 0);
        Self {
            epoch,
            limit,
            latest,
            allowance: BufferAllowance::of(&first.info, limit),
            backlog,
            backlog_bytes_max: 0,
            slowdown: Slowdown {
                usual: latest.per_s_since(before.counters(epoch, 0)),
                even: latest,
            },
            slowed_to: None,
            first,
        }
    }

    pub(super) fn receive(&mut self, server_s: f64, bytes: usize) {
        self.backlog
            .receive(self.epoch.elapsed().as_secs_f64(), server_s, bytes as u64);
    }

    pub(super) fn add(&mut self, reading: &Reading) {
        self.latest = reading.counters(self.epoch, self.backlog.received_bytes);
        self.slowed_to = self.slowed_to.or(self.slowdown.check(self.latest));
        let [first, now] =
            [&self.first, reading].map(|reading| reading.info.count("total_net_input_bytes"));
        self.backlog
            .note_input(self.latest.at_s, now.saturating_sub(first));
        // A brief reading lacks the role, and the free memory of a replica decides nothing.
        if self.first.info.text("role") == "slave" {
            return;
        }
        // A server that the backlog itself has filled must not count as one that evicts anyway.
        let allowance = BufferAllowance::of(&reading.info, self.limit);
        if self.backlog.bytes() == 0 || allowance.bytes() < self.allowance.bytes() {
            self.allowance = allowance;
        }
    }

    /// Returns why the log must end now, with advice.
    pub(super) fn objection(&mut self) -> Option<String> {
        const NEARER: &str = "Capture from a machine with a faster link to the server";
        let backlog = self.backlog.bytes();
        self.backlog_bytes_max = self.backlog_bytes_max.max(backlog);
        if self.allowance.bytes() == 0 {
            Some("the server has no free memory for it and cannot evict, so it would refuse writes. Raise its `maxmemory` first".to_owned())
        // The other half is for what the server writes until it sees the connection close.
        } else if backlog > self.allowance.bytes() / 2 {
            let backlog = format::bytes(backlog as f64);
            Some(format!(
                "about {backlog} of it had not arrived yet, which takes memory from the server's keys. {NEARER}"
            ))
        } else if self.backlog.delay_s > DELAY_MAX_S {
            Some(format!(
                "it arrived over {DELAY_MAX_S} s late, and the server keeps unsent lines in its memory. {NEARER}"
            ))
        } else {
            Some(format!(
                "the clients slowed down to {:.0}% of their usual commands. Capture at a quieter time, or use the proxy `cachebench record`",
                100.0 * self.slowed_to?
            ))
        }
    }

    /// `last` is a whole reading from after the log, if the server still answers.
    pub(super) fn cost(&self, last: Option<&Reading>) -> LogCost {
        let (first, usual) = (self.first.counters(self.epoch, 0), self.slowdown.usual);
        let end = last.map_or(self.latest, |last| last.counters(self.epoch, 0));
        let seconds = end.at_s - first.at_s;
        let refused = |reading: &Reading| refused_writes(&reading.info);
        LogCost {
            seconds,
            backlog_bytes: self.backlog_bytes_max,
            evicted_keys: self
                .first
                .info
                .has_field("evicted_keys")
                .then_some((end.evicted_keys - first.evicted_keys) as u64),
            usually_evicted_keys: (usual.evicted_keys * seconds).round() as u64,
            refused_writes: last
                .and_then(refused)
                .map(|count| count.saturating_sub(refused(&self.first).unwrap_or(0))),
            slowed_to: self
                .slowed_to
                .map(|_| end.per_s_since(first).commands / usual.commands),
        }
    }
}
