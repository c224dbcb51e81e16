//! Relates this machine's monotonic clock to the clock of the meeting server, so that all parts can name the same moment.
//!
//! Source: F. Cristian, "Probabilistic clock synchronization" (1989). Of several readings, the one with the shortest
//! round trip counts, and the server's time belongs to its middle. The error is at most half of that round trip.

use std::time::{Duration, Instant};

use super::PartsError;
use super::meeting_server::MeetingServer;

/// Number of readings of the server's clock.
const READINGS: u32 = 16;

/// The server's time at one moment of this machine.
#[derive(Debug, Clone, Copy)]
pub(super) struct ServerClock {
    at: Instant,
    /// The time of the server at that moment in microseconds since 1970.
    server_us: u64,
    round_trip: Duration,
}

impl ServerClock {
    /// Reads the clock of the meeting server several times.
    pub(super) fn read(server: &mut MeetingServer) -> Result<Self, PartsError> {
        let mut best = Self::read_once(server)?;
        for _ in 1..READINGS {
            let next = Self::read_once(server)?;
            if next.round_trip < best.round_trip {
                best = next;
            }
        }
        Ok(best)
    }

    fn read_once(server: &mut MeetingServer) -> Result<Self, PartsError> {
        let before = Instant::now();
        let server_us = server.time_us()?;
        let round_trip = before.elapsed();
        Ok(Self {
            at: before + round_trip / 2,
            server_us,
            round_trip,
        })
    }

    /// Returns the shortest time in microseconds that a command to the server and its reply took.
    pub(super) fn round_trip_us(&self) -> u64 {
        u64::try_from(self.round_trip.as_micros()).unwrap_or(u64::MAX)
    }

    /// Returns the time of the server now, in microseconds since 1970.
    pub(super) fn now_us(&self) -> u64 {
        self.time_us(Instant::now())
    }

    fn time_us(&self, moment: Instant) -> u64 {
        let since = moment.saturating_duration_since(self.at).as_micros();
        let since_us = u64::try_from(since).unwrap_or(u64::MAX);
        self.server_us.saturating_add(since_us)
    }

    /// Returns the largest error of this clock until `later`, a new reading. The clocks of both machines run at slightly different
    /// speeds, so the error is largest at the beginning or at the end.
    pub(super) fn error_until(&self, later: &Self) -> Duration {
        let drift_us = self.time_us(later.at).abs_diff(later.server_us);
        let at_end = Duration::from_micros(drift_us) + later.round_trip / 2;
        at_end.max(self.round_trip / 2)
    }

    /// Returns the moment on this machine at which the server's clock shows `server_us`.
    pub(super) fn moment(&self, server_us: u64) -> Instant {
        let later = Duration::from_micros(server_us.saturating_sub(self.server_us));
        let earlier = Duration::from_micros(self.server_us.saturating_sub(server_us));
        let moment = self.at.checked_add(later).unwrap_or(self.at);
        moment.checked_sub(earlier).unwrap_or(moment)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_grows_with_the_drift_of_the_clock() {
        let reading = |at, server_us, round_trip_us| ServerClock {
            at,
            server_us,
            round_trip: Duration::from_micros(round_trip_us),
        };
        let began = Instant::now();
        let clock = reading(began, 5_000_000, 80);
        let ended = began + Duration::from_secs(1);
        for (server_us, round_trip_us, error_us) in [
            (6_000_000, 60, 40),
            (6_000_300, 60, 330),
            (5_999_700, 100, 350),
        ] {
            let later = reading(ended, server_us, round_trip_us);
            assert_eq!(clock.error_until(&later), Duration::from_micros(error_us));
        }
    }
}
