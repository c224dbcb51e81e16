//! The connection that reads INFO before, during and after a log.

use std::time::{Duration, Instant};

use super::harm::Observation;
use crate::CaptureError;
use crate::info::refused_writes;
use crate::topology::Server;
use cachebench_targets::{Control, Info};

/// The time between two readings. Redis 7.0 logs less than 1 MB of values in that time.
pub(super) const READING_INTERVAL: Duration = Duration::from_millis(50);

/// A reply to INFO.
pub(super) struct Reading {
    pub(super) info: Info,
    pub(super) seen: Observation,
    /// How far the server's clock is ahead of [`Observation::at_s`], at least and at most.
    pub(super) clock_s: Option<[f64; 2]>,
}

pub(super) struct Gauge<'a> {
    pub(super) server: &'a Server,
    pub(super) control: Control,
    pub(super) epoch: Instant,
}

impl Gauge<'_> {
    /// Asks for the default sections, because Redis 6 rejects a list of sections.
    pub(super) fn read(&mut self) -> Result<Reading, CaptureError> {
        let (sent_s, stopwatch) = (self.epoch.elapsed().as_secs_f64(), Stopwatch::start());
        let info = self.control.info()?;
        let count = |name| info.count(name) as f64;
        let seen = Observation {
            at_s: self.epoch.elapsed().as_secs_f64(),
            round_trip_s: stopwatch.seconds(),
            commands: count("total_commands_processed") - self.server.count_own(1) as f64,
            cpu_s: info.cpu_s().unwrap_or(0.0),
            input_bytes: count("total_net_input_bytes"),
            keys: info.keys() as f64,
            evicted_keys: count("evicted_keys"),
            refused_writes: refused_writes(&info).unwrap_or(0) as f64,
        };
        let clock_s = (info.has_field("server_time_usec"))
            .then(|| [seen.at_s, sent_s].map(|own_s| count("server_time_usec") / 1e6 - own_s));
        Ok(Reading {
            info,
            seen,
            clock_s,
        })
    }
}

/// Reads the kernel's clock. That of the C library jumps in the middle of a round trip if it is
/// replaced by a virtual one, as in `tests/applications/`.
#[derive(Clone, Copy)]
pub(super) struct Stopwatch(f64);

impl Stopwatch {
    pub(super) fn start() -> Self {
        let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
        Self(now.tv_sec as f64 + now.tv_nsec as f64 / 1e9)
    }

    pub(super) fn seconds(self) -> f64 {
        Self::start().0 - self.0
    }
}
