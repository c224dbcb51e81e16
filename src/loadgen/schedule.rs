//! Schedules requests and waits for their scheduled times.
//!
//! In an open loop, the arrival process determines the scheduled times, independent of the server. Requests that are
//! waiting to be sent need no queue, because their scheduled times can be generated again.

use std::io;
use std::time::Duration;

use super::polling::Polling;
use super::replay::Replay;
use cachebench_model::plan::Load;
use cachebench_support::system::Timer;
use cachebench_traffic::{Arrivals, Stream, worker_share};

/// Maximum time between two checks for new requests of a trace.
const READING_NS: u64 = 1_000_000;

/// The schedule of the requests that one worker sends in a phase.
#[derive(Debug)]
pub struct Schedule {
    /// The arrival process. `None` for a closed loop, in which requests are sent as soon as a pipeline has a free
    /// place.
    open: Option<Open>,
    /// The trace, if the phase replays recorded requests.
    replay: Option<Box<Replay>>,
    taken: u64,
    /// Maximum number of requests that this worker may send in the phase.
    count: u64,
    /// Time in nanoseconds from which no more requests are scheduled.
    end_ns: u64,
}

/// The arrival process of an open loop at two positions: `behind` is at the next request to send, and `ahead` at the
/// next scheduled time that has not passed yet. The requests between them are waiting to be sent.
#[derive(Debug, Clone)]
struct Open {
    ahead: Cursor,
    behind: Cursor,
    /// Number of requests whose scheduled time has passed, including those that were sent.
    fallen: u64,
}

#[derive(Debug, Clone)]
struct Cursor {
    arrivals: Arrivals,
    began_ns: u64,
    next_ns: u64,
}

impl Cursor {
    fn new(mut arrivals: Arrivals, began_ns: u64) -> Self {
        let next_ns = began_ns.saturating_add(arrivals.draw());
        Self {
            arrivals,
            began_ns,
            next_ns,
        }
    }

    /// Returns the next scheduled time, and moves to the one after it.
    #[inline]
    fn pass(&mut self) -> u64 {
        let due_ns = self.next_ns;
        self.next_ns = self.began_ns.saturating_add(self.arrivals.draw());
        due_ns
    }

    /// Skips up to `limit` scheduled times before `end_ns`. Returns the number of skipped times.
    fn pass_until(&mut self, end_ns: u64, limit: u64) -> u64 {
        if limit == 0 || self.next_ns >= end_ns {
            return 0;
        }
        let mut passed = 1 + self
            .arrivals
            .skip(end_ns.saturating_sub(self.began_ns), limit - 1);
        self.pass();
        while passed < limit && self.next_ns < end_ns {
            self.pass();
            passed += 1;
        }
        passed
    }
}

impl Schedule {
    /// Creates the schedule for the recorded requests of a trace.
    #[must_use]
    pub(super) fn of_replay(load: &Load, mut replay: Replay, began_ns: u64) -> Self {
        replay.begin(began_ns);
        Self {
            open: None,
            replay: Some(Box::new(replay)),
            taken: 0,
            // The thread that reads the trace limits the number of requests for all workers together.
            count: u64::MAX,
            end_ns: end_ns(load, began_ns),
        }
    }

    /// Returns the trace, if the phase replays recorded requests.
    #[inline]
    pub(super) fn replay(&mut self) -> Option<&mut Replay> {
        self.replay.as_deref_mut()
    }

    /// Returns the error that ended the trace early, if there was one.
    #[must_use]
    pub(crate) fn trace_error(&self) -> Option<String> {
        self.replay.as_ref().and_then(|replay| replay.trace_error())
    }

    /// Whether requests must also be sent while no reply arrives. A separate task of each worker, the pacer, does this.
    #[must_use]
    pub(crate) fn needs_pacing(&self) -> bool {
        self.open.is_some() || self.replay.is_some()
    }

    /// Whether the scheduled times of requests do not depend on replies.
    #[must_use]
    pub fn is_open_loop(&self) -> bool {
        match &self.replay {
            Some(replay) => replay.is_paced(),
            None => self.open.is_some(),
        }
    }

    /// Takes the next request from the schedule if its scheduled time is not after `now_ns`. Returns the scheduled
    /// time.
    #[inline]
    pub fn take(&mut self, now_ns: u64) -> Option<u64> {
        let due_ns = if let Some(replay) = &mut self.replay {
            replay
                .due_ns(now_ns)
                .filter(|due_ns| *due_ns <= now_ns && *due_ns < self.end_ns)?
        } else if let Some(open) = &mut self.open {
            let next_ns = open.behind.next_ns;
            if next_ns > now_ns || next_ns >= self.end_ns || self.taken >= self.count {
                return None;
            }
            open.behind.pass()
        } else if now_ns < self.end_ns && self.taken < self.count {
            now_ns
        } else {
            return None;
        };
        self.taken += 1;
        Some(due_ns)
    }

    /// When the generated request that [`take`](Self::take) returns next is due; `None` after the last one.
    #[inline]
    pub fn next_due_ns(&self, now_ns: u64) -> Option<u64> {
        let due_ns = self
            .open
            .as_ref()
            .map_or(now_ns, |open| open.behind.next_ns);
        (due_ns < self.end_ns && self.taken < self.count).then_some(due_ns)
    }

    /// In a closed loop of generated requests, takes up to `limit` of them and returns their number. All are due now.
    #[inline]
    pub(super) fn take_at_once(&mut self, limit: u64, now_ns: u64) -> Option<u64> {
        if self.needs_pacing() || now_ns >= self.end_ns {
            return None;
        }
        let taken = limit.min(self.count.saturating_sub(self.taken));
        self.taken += taken;
        Some(taken)
    }

    /// Like [`take`](Self::take), for a request that will not be sent. This method also moves to the next request of a
    /// trace, which otherwise happens when the request is encoded.
    pub(super) fn take_unsent(&mut self, now_ns: u64) -> Option<u64> {
        let due_ns = self.take(now_ns)?;
        if let Some(replay) = &mut self.replay {
            replay.skip();
        }
        Some(due_ns)
    }

    /// Returns the number of requests that are scheduled up to `now_ns` and not taken yet; 0 in a closed loop.
    #[inline]
    pub fn owed(&mut self, now_ns: u64) -> u64 {
        if let Some(replay) = &mut self.replay {
            let until_ns = now_ns.min(self.end_ns.saturating_sub(1));
            return if replay.is_paced() {
                replay.available(until_ns)
            } else {
                0
            };
        }
        let Some(open) = &mut self.open else {
            return 0;
        };
        let end_ns = now_ns.saturating_add(1).min(self.end_ns);
        open.fallen += open.ahead.pass_until(end_ns, self.count - open.fallen);
        open.fallen.saturating_sub(self.taken)
    }

    /// Returns the number of requests that can be sent at `now_ns`. If a trace is replayed as fast as possible, these
    /// are all that have been read.
    pub(crate) fn sendable(&mut self, now_ns: u64) -> u64 {
        let end_ns = self.end_ns;
        match &mut self.replay {
            Some(replay) if !replay.is_paced() && now_ns < end_ns => replay.available(now_ns),
            _ => self.owed(now_ns),
        }
    }

    /// Returns the first scheduled time after `now_ns`, or `None` after the last one.
    #[must_use]
    pub fn next_after(&mut self, now_ns: u64) -> Option<u64> {
        if let Some(replay) = &mut self.replay {
            let look_ns = now_ns.saturating_add(READING_NS);
            let next_ns = replay
                .next_after(now_ns)
                .map_or(look_ns, |due_ns| due_ns.min(look_ns));
            return (!replay.is_exhausted() && next_ns < self.end_ns).then_some(next_ns);
        }
        self.owed(now_ns);
        let open = self.open.as_ref()?;
        let due_ns = open.ahead.next_ns.max(now_ns);
        (open.fallen < self.count && due_ns < self.end_ns).then_some(due_ns)
    }

    /// Whether the load has a fixed number of requests, and all of them have been taken from the schedule.
    #[inline]
    #[must_use]
    pub fn is_spent(&mut self) -> bool {
        match &mut self.replay {
            Some(replay) => replay.is_exhausted(),
            None => self.taken >= self.count,
        }
    }

    /// The most requests that can still be taken.
    #[inline]
    pub(super) fn left(&self) -> u64 {
        self.count.saturating_sub(self.taken)
    }

    /// Lets a closed loop send this many further requests, and no more.
    pub(super) fn allow(&mut self, requests: u64) {
        self.count = self.taken.saturating_add(requests);
    }

    /// Ends the schedule at `now_ns`. Requests with earlier scheduled times are still sent.
    pub fn end(&mut self, now_ns: u64) {
        self.end_ns = self.end_ns.min(now_ns);
    }

    /// Returns the time in nanoseconds from which no more requests are scheduled, or the maximum if the number of
    /// requests is fixed.
    #[must_use]
    pub fn end_ns(&self) -> u64 {
        self.end_ns
    }

    /// Returns the time between the start of the phase and `due_ns`. `None` in a closed loop, where it would depend on
    /// the server's speed.
    #[must_use]
    pub(crate) fn since_began_ns(&self, due_ns: u64) -> Option<u64> {
        let open = self.open.as_ref()?;
        Some(due_ns.saturating_sub(open.behind.began_ns))
    }

    /// Returns the number of requests that were taken from the schedule so far.
    #[must_use]
    pub fn taken(&self) -> u64 {
        self.taken
    }
}

impl Schedule {
    /// Creates the schedule of worker `worker` of `workers` for a phase that starts at `began_ns`. All workers need the
    /// same random `stream`.
    pub fn of_load(load: &Load, stream: Stream, began_ns: u64, worker: u64, workers: u64) -> Self {
        let count = load.until.count();
        let open = |arrivals| {
            let cursor = Cursor::new(arrivals, began_ns);
            Open {
                ahead: cursor.clone(),
                behind: cursor,
                fallen: 0,
            }
        };
        Self {
            open: Arrivals::new(&load.pace, stream, worker, workers).map(open),
            replay: None,
            taken: 0,
            count: count.map_or(u64::MAX, |count| worker_share(count, worker, workers)),
            end_ns: end_ns(load, began_ns),
        }
    }
}

/// Returns the time in nanoseconds from which no more requests are scheduled, for a phase that starts at `began_ns`.
/// Returns the maximum if the phase has no time limit.
fn end_ns(load: &Load, began_ns: u64) -> u64 {
    let elapsed = load.until.elapsed();
    elapsed.map_or(u64::MAX, |length| {
        began_ns.saturating_add(nanoseconds(length))
    })
}

/// Waits for the scheduled times of requests, with a timer or by polling the clock.
#[derive(Debug)]
pub struct PreciseSleep {
    timer: Timer,
    polling: Polling,
}

impl PreciseSleep {
    /// Creates the timer for waiting. Must be called within the runtime that will use the timer.
    ///
    /// # Errors
    ///
    /// When the system cannot create a timer.
    pub fn new() -> io::Result<Self> {
        Self::with(Polling::beside(1, 1))
    }

    pub(super) fn with(polling: Polling) -> io::Result<Self> {
        Ok(Self {
            timer: Timer::new()?,
            polling,
        })
    }

    /// Creates a timer that never polls the clock, so that it takes no time from other threads. It wakes up some
    /// microseconds late.
    ///
    /// # Errors
    ///
    /// When the system cannot create a timer.
    pub fn without_polling() -> io::Result<Self> {
        Self::with(Polling::NEVER)
    }

    /// Waits for a little less than `gap_ns` nanoseconds, so that the caller can poll the clock for the rest. If this
    /// time is too short for the timer, only lets other tasks run and returns true.
    ///
    /// # Errors
    ///
    /// When the timer fails.
    pub async fn wait(&mut self, gap_ns: u64) -> io::Result<bool> {
        if gap_ns <= self.polling.gap_ns {
            tokio::task::yield_now().await;
            return Ok(true);
        }
        self.timer
            .sleep(Duration::from_nanos(gap_ns - self.polling.early_ns))
            .await?;
        Ok(false)
    }
}

/// Converts a duration to nanoseconds. The maximum is 584 years.
#[must_use]
pub fn nanoseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::{Operation, PhaseEnd, Rate};

    fn load(pace: Rate, until: PhaseEnd) -> Load {
        Load {
            until,
            pace,
            ..Load::of(vec![Operation::get()], 0..10)
        }
    }

    fn of(load: &Load, began_ns: u64, worker: u64, workers: u64) -> Schedule {
        let stream = Stream::of_arrivals(1, 0, 0);
        Schedule::of_load(load, stream, began_ns, worker, workers)
    }

    #[test]
    fn due_times_are_even_over_all_workers_and_end_with_the_phase() {
        let load = load(
            Rate::Constant(1000.0),
            PhaseEnd::Elapsed(Duration::from_millis(10)),
        );
        let mut due = Vec::new();
        for worker in 0..3 {
            let mut schedule = of(&load, 5_000_000, worker, 3);
            due.extend(std::iter::from_fn(|| schedule.take(1_000_000_000)));
            assert_eq!(schedule.next_after(1_000_000_000), None);
        }
        due.sort_unstable();
        let expected: Vec<u64> = (5..15).map(|ms| ms * 1_000_000).collect();
        assert_eq!(due, expected);
    }

    #[test]
    fn the_number_of_overdue_requests_equals_what_can_be_taken() {
        for pace in [Rate::Constant(3e6), Rate::Poisson(3e6)] {
            let mut schedule = of(&load(pace, PhaseEnd::Count(1000)), 17, 0, 1);
            for now in (0..600_000).step_by(777) {
                let owed = schedule.owed(now);
                let taken = std::iter::from_fn(|| schedule.take(now)).count() as u64;
                assert_eq!(owed, taken, "at {now}");
            }
            assert!(schedule.is_spent());
            assert_eq!(
                (schedule.taken(), schedule.next_after(600_000)),
                (1000, None)
            );
        }
    }

    #[test]
    fn a_closed_loop_always_has_requests_to_send() {
        let mut counted = of(&load(Rate::Closed, PhaseEnd::Count(2)), 0, 0, 1);
        assert_eq!(
            [counted.take(7), counted.take(9), counted.take(9)],
            [Some(7), Some(9), None]
        );
        let mut timed = of(
            &load(Rate::Closed, PhaseEnd::Elapsed(Duration::from_nanos(10))),
            5,
            0,
            1,
        );
        assert_eq!([timed.take(7), timed.take(15)], [Some(7), None]);
    }

    #[test]
    fn of_a_count_and_a_time_the_first_ends_the_phase() {
        let either = |count| PhaseEnd::Either {
            count,
            elapsed: Duration::from_nanos(10),
        };
        let mut counted = of(&load(Rate::Closed, either(2)), 0, 0, 1);
        assert_eq!(
            [1, 2, 3].map(|now| counted.take(now)),
            [Some(1), Some(2), None]
        );
        let mut timed = of(&load(Rate::Closed, either(9)), 0, 0, 1);
        assert_eq!(
            [1, 9, 10].map(|now| timed.take(now)),
            [Some(1), Some(9), None]
        );
    }

    #[test]
    fn an_interrupted_phase_counts_scheduled_but_unsent_requests() {
        let mut schedule = of(&load(Rate::Constant(1000.0), PhaseEnd::Count(100)), 0, 0, 1);
        schedule.end(5_500_000);
        assert_eq!(schedule.owed(1_000_000_000), 6);
        assert!(!schedule.is_spent());
    }
}
