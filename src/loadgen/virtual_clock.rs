//! Advances the virtual clock of the embedded server with the requests.
//!
//! If the clock stood still during a phase, LRU could not distinguish keys and nothing would expire. The server must
//! see the same time at the same request in every run, no matter how requests are grouped. So the time is sent between
//! the requests, with a command that has no reply.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::server_address::LoginCommand;
use cachebench_model::plan::Load;
use cachebench_traffic::phase::encode::{append_command, append_number};

/// The command `CLIENT REPLY SKIP`, which suppresses the reply to the next command. That is `DEBUG ADVANCE-TO`, which
/// sets the clock to a time in microseconds with 16 digits (until the year 2286).
const TELL: &[&[u8]] = &[b"CLIENT", b"REPLY", b"SKIP"];
const TIME_DIGITS: u64 = 16;
/// Step in which the virtual time advances if requests have no scheduled times. Sending the time more often would cost
/// more than the requests.
const STEP_US: u64 = 10_000;
/// Step in which the virtual time advances if requests have scheduled or recorded times. It equals the resolution of
/// expire times.
const KNOWN_STEP_US: u64 = 1_000;

/// How the server's virtual clock advances during a phase.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct VirtualTime {
    /// Virtual time at the start of the phase, in microseconds since the Unix epoch.
    pub began_us: u64,
    /// Requests per second of virtual time, if requests have no scheduled times.
    pub nominal_rate: f64,
}

/// Tells the server for how many requests of a connection a real one would hold the replies, since what arrives together differs from
/// run to run. Requests with times of their own come one by one, and their pipeline only makes the run faster.
pub(super) fn declared_pipeline(load: &Load) -> LoginCommand {
    let requests = match load.is_open_loop() || load.recorded.is_some() {
        true => 0,
        false => load.pipeline.max(1),
    };
    LoginCommand::optional(&["DEBUG", "PIPELINE", &requests.to_string()])
}

/// Makes a closed loop wait for all replies to the requests that it has sent together, before it sends more.
///
/// Otherwise the order of refills and new requests would depend on how the socket has split the replies, and so would the evictions.
#[derive(Debug, Default)]
pub(super) struct Round {
    /// When the requests of this round were encoded.
    began_ns: u64,
    /// The requests that follow the replies so far, such as refills.
    held: Vec<u8>,
}

impl Round {
    pub(super) fn begin(&mut self, now_ns: u64) {
        self.began_ns = now_ns;
    }

    /// Keeps the requests in `out` until the round has ended, then returns all of them there and begins the next round. `oldest_ns` is the
    /// time at which the oldest request without a reply was encoded. Returns whether the round has ended.
    pub(super) fn end(&mut self, oldest_ns: Option<u64>, now_ns: u64, out: &mut Vec<u8>) -> bool {
        if oldest_ns.is_some_and(|sent_ns| sent_ns <= self.began_ns) {
            self.held.append(out);
            return false;
        }
        if !self.held.is_empty() {
            out.splice(..0, self.held.drain(..));
        }
        self.begin(now_ns);
        true
    }
}

/// Advances the server's virtual clock with the requests of one worker.
#[derive(Debug, Clone)]
pub(super) struct TimeTeller {
    began_us: u64,
    told_us: u64,
    /// Number of requests that have been sent so far. `interval_us` is the virtual time between two of them.
    requests: Arc<AtomicU64>,
    interval_us: f64,
    command: Vec<u8>,
    /// The length of all commands so far, which are no part of the workload.
    pub(super) sent_bytes: u64,
}

impl TimeTeller {
    /// All workers of a phase count their `requests` together. With a count of its own, a fast worker would take the clock to the end
    /// of the phase, and it would stand still for the others.
    pub(super) fn new(time: VirtualTime, requests: Arc<AtomicU64>) -> Self {
        let mut command = Vec::new();
        append_command(TELL, &mut command);
        command.extend_from_slice(b"*3\r\n$5\r\nDEBUG\r\n$10\r\nADVANCE-TO\r\n$");
        append_number(TIME_DIGITS, &mut command);
        command.extend_from_slice(b"\r\n");
        Self {
            began_us: time.began_us,
            told_us: 0,
            requests,
            interval_us: 1e6 / time.nominal_rate,
            command,
            sent_bytes: 0,
        }
    }

    /// Sets the server's virtual clock for a request that is scheduled `since_ns` nanoseconds after the start of the
    /// phase.
    pub(super) fn pass_to(&mut self, since_ns: u64, out: &mut Vec<u8>) {
        self.tell(since_ns / 1000 / KNOWN_STEP_US * KNOWN_STEP_US, out);
    }

    /// Sets the server's virtual clock for the next request, if requests are sent at the nominal rate.
    pub(super) fn pass(&mut self, out: &mut Vec<u8>) {
        let before = self.requests.fetch_add(1, Ordering::Relaxed);
        let since_us = (before as f64 * self.interval_us) as u64;
        self.tell(since_us / STEP_US * STEP_US, out);
    }

    /// The milliseconds of virtual time since the start of the phase.
    pub(super) fn told_ms(&self) -> u64 {
        self.told_us / 1000
    }

    /// Appends the command that sets the server's virtual clock to `out`, unless the server already has that time.
    fn tell(&mut self, since_us: u64, out: &mut Vec<u8>) {
        if since_us <= self.told_us {
            return;
        }
        self.told_us = since_us;
        self.sent_bytes += self.command.len() as u64 + TIME_DIGITS + 2;
        out.extend_from_slice(&self.command);
        append_number(self.began_us.saturating_add(since_us), out);
        out.extend_from_slice(b"\r\n");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOME_TIME: VirtualTime = VirtualTime {
        began_us: 1_767_225_600_000_000,
        nominal_rate: 1000.0,
    };

    #[test]
    fn the_virtual_time_is_sent_without_expecting_a_reply() {
        let (mut teller, mut out) = (TimeTeller::new(SOME_TIME, Arc::default()), Vec::new());
        teller.pass_to(999_999, &mut out);
        assert!(out.is_empty(), "less than a millisecond");
        teller.pass_to(2_500_000_000, &mut out);
        let told = "*3\r\n$6\r\nCLIENT\r\n$5\r\nREPLY\r\n$4\r\nSKIP\r\n\
                    *3\r\n$5\r\nDEBUG\r\n$10\r\nADVANCE-TO\r\n$16\r\n1767225602500000\r\n";
        assert_eq!(String::from_utf8_lossy(&out), told);
        out.clear();
        teller.pass_to(1_000_000_000, &mut out);
        assert!(out.is_empty(), "time does not run backwards");
    }

    #[test]
    fn refills_wait_for_the_last_reply_of_their_round() {
        let mut round = Round::default();
        round.begin(10);
        let mut out = b"first ".to_vec();
        assert!(!round.end(Some(10), 20, &mut out) && out.is_empty());
        out.extend(b"second");
        assert!(round.end(Some(20), 30, &mut out));
        assert_eq!(out, b"first second");
        assert!(!round.end(Some(30), 40, &mut out));
    }

    #[test]
    fn the_clock_follows_the_requests_of_all_workers_however_fast_each_is() {
        let requests = Arc::default();
        let mut fast = TimeTeller::new(SOME_TIME, Arc::clone(&requests));
        let mut slow = TimeTeller::new(SOME_TIME, requests);
        let mut out = Vec::new();
        (0..500).for_each(|_| fast.pass(&mut out));
        assert_eq!(fast.told_us, 490_000);
        (0..501).for_each(|_| slow.pass(&mut out));
        assert_eq!(slow.told_us, 1_000_000);
    }
}
