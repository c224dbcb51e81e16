//! Waits for the scheduled times of requests.
//!
//! A timer wakes a thread late, by the time that its core needs to leave a sleep state. So the timer is set early, by the lead, and the
//! thread polls the clock for the rest of the wait. That delay depends on the machine and its load, so the lead follows what is observed.

use std::io;
use std::thread::available_parallelism;
use std::time::{Duration, Instant};

use super::schedule::nanoseconds;
use cachebench_support::system::Timer;

/// The lead always leaves this much time to get from the timer to the socket.
const LEAD_MIN_NS: u64 = 3_000;
/// The factor by which a late timer lengthens the lead.
const GROWTH: f64 = 1.5;

/// How much a thread may poll the clock. Polling occupies a core, which must not be the server's.
#[derive(Debug, Clone, Copy)]
struct Limits {
    /// A wait of up to this length may be spent polling altogether.
    short_wait_ns: u64,
    /// The first lead, and the longest one for waits that are not short.
    lead_ns: u64,
    /// The share of timers that may be late.
    late_share: f64,
}

const WITH_A_CORE: Limits = Limits {
    short_wait_ns: 1_000_000,
    lead_ns: 200_000,
    late_share: 0.001,
};
const WITHOUT_A_CORE: Limits = Limits {
    short_wait_ns: 60_000,
    lead_ns: 40_000,
    late_share: 0.02,
};
const NO_POLLING: Limits = Limits {
    short_wait_ns: 0,
    lead_ns: 0,
    late_share: 0.0,
};

/// Decides how long to sleep. The lead grows with each late timer and shrinks a little with each wait, so it settles where the
/// allowed share of timers is late.
#[derive(Debug)]
struct Lead {
    limits: Limits,
    ns: f64,
    /// The rest of a wait gets shorter from call to call, so a longer one is a new wait.
    last_gap_ns: u64,
}

impl Lead {
    fn new(limits: Limits) -> Self {
        Self {
            limits,
            ns: limits.lead_ns as f64,
            last_gap_ns: 0,
        }
    }

    /// Returns how much of `gap_ns` to sleep, or `None` to poll.
    fn sleep_ns(&mut self, gap_ns: u64, is_idle: bool) -> Option<u64> {
        let is_short = gap_ns <= self.limits.short_wait_ns;
        if is_short && !is_idle {
            return None;
        }
        // It also shrinks if it is too long for any sleep. Otherwise no timer would ever be tried again.
        if gap_ns > std::mem::replace(&mut self.last_gap_ns, gap_ns).max(self.limits.lead_ns) {
            self.scale(1.0 - self.limits.late_share * GROWTH.ln());
        }
        match is_short {
            // A very short sleep saves little, and makes the next request less punctual all the same.
            true => gap_ns
                .checked_sub(self.ns as u64)
                .filter(|ns| *ns >= self.limits.lead_ns),
            false => Some(gap_ns - self.limits.lead_ns.min(self.ns as u64)),
        }
    }

    /// Notes that a sleep has ended `left_ns` before the end of its wait.
    fn note_waking(&mut self, left_ns: u64) {
        self.last_gap_ns = left_ns;
        if left_ns < LEAD_MIN_NS {
            self.scale(GROWTH);
        }
    }

    fn scale(&mut self, factor: f64) {
        self.ns = (self.ns * factor)
            .max(LEAD_MIN_NS as f64)
            .min(self.limits.short_wait_ns as f64);
    }
}

/// Whether there is a spare CPU core for a thread that polls the clock.
pub(super) fn has_a_core() -> bool {
    available_parallelism().is_ok_and(|cores| cores.get() > 1)
}

/// Waits for the scheduled times of requests, with a timer or by polling the clock.
#[derive(Debug)]
pub struct PreciseSleep {
    timer: Timer,
    lead: Lead,
}

impl PreciseSleep {
    /// Creates the timer for waiting. Must be called within the runtime that will use the timer.
    ///
    /// # Errors
    ///
    /// When the system cannot create a timer.
    pub fn new() -> io::Result<Self> {
        Self::within(if has_a_core() {
            WITH_A_CORE
        } else {
            WITHOUT_A_CORE
        })
    }

    /// Creates a timer that never polls the clock, so that it takes no time from other threads. It wakes up some
    /// microseconds late.
    ///
    /// # Errors
    ///
    /// When the system cannot create a timer.
    pub fn without_polling() -> io::Result<Self> {
        Self::within(NO_POLLING)
    }

    fn within(limits: Limits) -> io::Result<Self> {
        Ok(Self {
            timer: Timer::new()?,
            lead: Lead::new(limits),
        })
    }

    /// Waits for a little less than `gap_ns` nanoseconds, so that the caller can poll the clock for the rest. If this
    /// time is too short for the timer, only lets other tasks run and returns true.
    ///
    /// # Errors
    ///
    /// When the timer fails.
    pub async fn wait(&mut self, gap_ns: u64) -> io::Result<bool> {
        self.wait_or_idle(gap_ns, false).await
    }

    /// Like [`wait`](Self::wait), but a thread that `is_idle` also sleeps through short waits. One that expects a reply is not idle,
    /// because the time that it needs to wake up would count as latency.
    pub(super) async fn wait_or_idle(&mut self, gap_ns: u64, is_idle: bool) -> io::Result<bool> {
        let Some(sleep_ns) = self.lead.sleep_ns(gap_ns, is_idle) else {
            tokio::task::yield_now().await;
            return Ok(true);
        };
        let began = Instant::now();
        self.timer.sleep(Duration::from_nanos(sleep_ns)).await?;
        self.lead
            .note_waking(gap_ns.saturating_sub(nanoseconds(began.elapsed())));
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    /// Waits 1 ms for each of the timer's delays. Returns how many waits ended late, and the mean time spent polling.
    fn wait_with(lead: &mut Lead, delays_ns: impl ExactSizeIterator<Item = u64>) -> (u64, u64) {
        let (count, mut late, mut polled_ns) = (delays_ns.len() as u64, 0, 0);
        for delay_ns in delays_ns {
            let mut left_ns = MS;
            if let Some(sleep_ns) = lead.sleep_ns(MS, true) {
                left_ns = MS.saturating_sub(sleep_ns + delay_ns);
                lead.note_waking(left_ns);
            }
            late += u64::from(left_ns == 0);
            polled_ns += left_ns;
            assert_eq!(
                [left_ns, left_ns / 2, 0].map(|ns| lead.sleep_ns(ns, true)),
                [None; 3]
            );
        }
        (late, polled_ns / count)
    }

    #[test]
    fn the_lead_settles_just_above_the_delays_of_the_timer() {
        let mut lead = Lead::new(WITH_A_CORE);
        let (late, polled_ns) = wait_with(
            &mut lead,
            (0..100_000_u32).map(|wait| 20_000 + u64::from(wait % 11) * 1000),
        );
        assert_eq!(late, 0);
        assert!((10_000..25_000).contains(&polled_ns), "{polled_ns}");
    }

    #[test]
    fn a_slow_timer_is_replaced_by_polling_until_it_recovers() {
        let mut lead = Lead::new(WITH_A_CORE);
        let (late, _) = wait_with(&mut lead, std::iter::repeat_n(2 * MS, 100_000));
        assert!(late < 200, "{late}");
        assert_eq!(lead.sleep_ns(5 * MS, true), Some(5 * MS - 200_000));
        let (late, polled_ns) = wait_with(&mut lead, std::iter::repeat_n(20_000, 100_000));
        assert_eq!(late, 0);
        assert!(polled_ns < 40_000, "{polled_ns}");
    }

    #[test]
    fn a_thread_that_expects_a_reply_sleeps_only_through_long_waits() {
        let sleeps = |gap_ns, is_idle| Lead::new(WITH_A_CORE).sleep_ns(gap_ns, is_idle).is_some();
        assert_eq!(
            [sleeps(MS, true), sleeps(MS, false), sleeps(2 * MS, false)],
            [true, false, true]
        );
    }

    #[test]
    fn without_polling_the_whole_wait_is_a_sleep() {
        let mut lead = Lead::new(NO_POLLING);
        lead.note_waking(0);
        assert_eq!(
            [1, MS].map(|ns| lead.sleep_ns(ns, false)),
            [Some(1), Some(MS)]
        );
    }
}
