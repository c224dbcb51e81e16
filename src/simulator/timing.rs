//! When the requests of a phase are sent, in milliseconds of virtual time since the start of the simulation.

use std::time::Duration;

use cachebench_model::plan::{Load, PhaseEnd, Plan, Rate, RecordedTrace, Speed, Ttl};
use cachebench_traces::Traces;
use cachebench_traces::new_ttls::NewTtls;
use cachebench_traces::trace::{self, Access};
use cachebench_traffic::{Arrivals, Stream};
use cachebench_workload::nominal_rate;

/// Number of requests per virtual second if the plan gives none, because its server has a real clock.
const NOMINAL_RATE: f64 = 10_000.0;

/// Returns the number of requests per virtual second in phases that have no times of their own.
pub fn closed_loop_rate(plan: &Plan) -> f64 {
    // In a phase that ends after a time, a higher rate would also mean more requests.
    let is_counted = |load: &Load| matches!(load.until, PhaseEnd::Count(_));
    match plan.nominal_rate {
        Some(rate) => rate,
        None if plan.loads().all(is_counted) => nominal_rate::assumed(plan).max(NOMINAL_RATE),
        None => NOMINAL_RATE,
    }
}

/// The [`closed_loop_rate`] of the phase with this index. Key spaces with traffic of their own have their rates.
pub(super) fn closed_loop_rate_of(plan: &Plan, phase: usize) -> f64 {
    match (plan.key_fill(phase), &plan.key_traffic) {
        (Some(fill), _) => fill.nominal_rate,
        (None, Some(traffic)) if plan.is_traffic_phase(phase) && !plan.has_given_rate() => {
            traffic.rate()
        }
        _ => closed_loop_rate(plan),
    }
}

/// Returns the number of requests of `load`. It is unknown for a trace and for a rate that changes.
pub(super) fn planned_requests(plan: &Plan, load: &Load) -> Option<u64> {
    let rate = match load.pace {
        Rate::Closed => closed_loop_rate(plan),
        Rate::Constant(rate) | Rate::Poisson(rate) => rate,
        Rate::Profile(_) => return None,
    };
    load.recorded
        .is_none()
        .then(|| requests_until(load.until, rate))
}

fn requests_until(end: PhaseEnd, rate: f64) -> u64 {
    let timed = |length: Duration| (length.as_secs_f64() * rate) as u64;
    match end {
        PhaseEnd::Count(count) => count,
        PhaseEnd::Elapsed(length) => timed(length),
        PhaseEnd::Either { count, elapsed } => count.min(timed(elapsed)),
    }
}

pub(super) fn milliseconds(length: Duration) -> u64 {
    u64::try_from(length.as_millis()).unwrap_or(u64::MAX)
}

/// How far a phase has come.
#[derive(Debug, Clone, Copy)]
pub(super) struct Progress {
    /// The time of the last request, or of the end by `for`. It never goes back, although parallel phases take turns.
    pub(super) now_ms: u64,
    /// The earliest time for which the next request can be scheduled.
    pub(super) next_ms: u64,
    pub(super) turn_ends_ms: u64,
    /// The phase has at most this many more requests.
    pub(super) left: u64,
    pub(super) sent: u64,
    /// The number of requests that are in flight together.
    in_flight: u64,
}

impl Progress {
    /// The time and the batch of the current request.
    #[inline]
    pub(super) fn when(&self) -> (u64, u8) {
        (self.now_ms, self.batch())
    }

    pub(super) fn new(began_ms: u64, left: u64, in_flight: u64) -> Self {
        Self {
            now_ms: began_ms,
            next_ms: began_ms,
            turn_ends_ms: u64::MAX,
            left,
            sent: 0,
            in_flight,
        }
    }

    /// Whether the phase may send another request in its turn.
    #[inline(always)]
    pub(super) fn has_turn(&self) -> bool {
        self.left > 0 && self.next_ms <= self.turn_ends_ms
    }

    /// Returns the [`batch`](super::request::Request::batch) of the last request.
    #[inline(always)]
    pub(super) fn batch(&self) -> u8 {
        match self.in_flight {
            1 => self.sent as u8,
            in_flight => (self.sent / in_flight) as u8,
        }
    }

    /// Counts requests that are sent at the time of the last one.
    #[inline(always)]
    pub(super) fn send(&mut self, requests: u64) {
        (self.left, self.sent) = (self.left - requests, self.sent + requests);
    }

    #[inline(always)]
    fn pass_to(&mut self, at_ms: u64) -> u64 {
        self.next_ms = at_ms;
        self.now_ms = self.now_ms.max(at_ms);
        self.now_ms
    }
}

/// Returns how many requests of `load` a server executes before the write that follows a miss of the first one. This is an estimate
/// for a closed loop. In an open loop it depends on the latency, and is mostly 1. The replay of a log waits for such a write.
pub(super) fn in_flight(load: &Load) -> u64 {
    let is_log = (load.recorded.as_deref()).is_some_and(|one| one.is_log());
    match load.is_open_loop() || is_log {
        true => 1,
        false => {
            let all = f64::from(load.clients) * f64::from(load.pipeline);
            ((all * load.options.key_share.unwrap_or(1.0)) as u64).max(1)
        }
    }
}

/// The times of the requests in a replay, and its end by `limit` or `for`.
pub(super) struct ReplayClock {
    began_ms: u64,
    pub(super) progress: Progress,
    /// The recorded time from which `for` lets no request be sent.
    end_ns: u64,
    /// The factor by which recorded times and TTLs are shortened.
    speed: f64,
    /// Time between two requests in milliseconds, if the trace has no times.
    interval_ms: Option<f64>,
    /// The TTL of the phase, for writes whose TTL is not recorded; 0 for none. It is not shortened yet.
    pub(super) ttl_ms: u64,
    new_ttls: NewTtls,
}

impl ReplayClock {
    pub(super) fn new(
        plan: &Plan,
        traces: &Traces,
        load: &Load,
        recorded: &RecordedTrace,
        began_ms: u64,
    ) -> Self {
        let speed = match recorded.speed {
            Speed::Times(speed) => speed,
            Speed::Unpaced => 1.0,
        };
        let end_ns = |length: Duration| (length.as_secs_f64() * 1e9 * speed) as u64;
        Self {
            began_ms,
            progress: Progress::new(
                began_ms,
                load.until.count().unwrap_or(u64::MAX),
                in_flight(load),
            ),
            end_ns: load.until.elapsed().map_or(u64::MAX, end_ns),
            // A virtual clock follows the recorded times at any speed.
            speed: match plan.target.has_virtual_clock() {
                true => 1.0,
                false => speed,
            },
            interval_ms: (!traces.has_times(recorded)).then(|| 1e3 / closed_loop_rate(plan)),
            ttl_ms: match load.ttl {
                Ttl::After(time) => milliseconds(time).max(1),
                _ => 0,
            },
            new_ttls: NewTtls::new(recorded),
        }
    }

    /// Returns the time of the next request, which was recorded at `at_ns`, or `None` if the phase has ended.
    #[inline(always)]
    pub(super) fn next(&mut self, at_ns: u64) -> Option<u64> {
        let progress = &mut self.progress;
        progress.left = progress.left.checked_sub(1)?;
        let is_over = at_ns >= self.end_ns && self.end_ns < u64::MAX;
        let at_ns = at_ns.min(self.end_ns);
        let since_ms = match self.interval_ms {
            Some(interval_ms) => (progress.sent as f64 * interval_ms) as u64,
            None if self.speed == 1.0 => at_ns / 1_000_000,
            None => (at_ns as f64 / 1e6 / self.speed) as u64,
        };
        progress.sent += 1;
        let at_ms = progress.pass_to(self.began_ms.saturating_add(since_ms));
        if is_over {
            progress.left = 0;
            return None;
        }
        Some(at_ms)
    }

    /// The same for a request that does not count, because the trace does not have it.
    pub(super) fn added(&mut self, at_ns: u64) -> Option<u64> {
        let Progress { left, sent, .. } = self.progress;
        (self.progress.left, self.progress.sent) = (1, sent.saturating_sub(1));
        let at_ms = self.next(at_ns);
        (self.progress.left, self.progress.sent) = (left, sent);
        at_ms
    }

    /// Returns how many more requests may be sent at the time of the last one, if they were recorded at that time.
    #[inline(always)]
    pub(super) fn left_at_once(&self) -> u64 {
        match self.interval_ms {
            Some(_) => 0,
            None => self.progress.left,
        }
    }

    pub(super) fn shortens_ttls(&self) -> bool {
        self.speed != 1.0
    }

    /// Shortens a TTL according to the speed of the replay. 0 stays 0.
    #[inline(always)]
    pub(super) fn shortened(&self, ttl_ms: u64) -> u64 {
        match ttl_ms {
            0 => 0,
            _ if !self.shortens_ttls() => ttl_ms,
            _ => ((ttl_ms as f64 / self.speed).round() as u64).max(1),
        }
    }

    /// The TTL that a row with this time gives its key if it sets one, or 0 for none.
    #[inline(always)]
    pub(super) fn ttl_of(&self, at_ns: u64, row: &mut Access<'_>) -> u64 {
        let ttl_ms = self
            .new_ttls
            .apply_to_row(row)
            .or(trace::ttl_ms(at_ns, *row));
        self.shortened(ttl_ms.unwrap_or(self.ttl_ms))
    }
}

/// The times of generated requests, and the end of their phase.
pub(super) struct GeneratedClock {
    began_ms: u64,
    pub(super) progress: Progress,
    interval_ms: f64,
    /// Present unless the requests are evenly spaced.
    schedule: Option<Schedule>,
}

/// Random arrivals, or those of a rate that changes. Times are in nanoseconds since the start of the phase.
struct Schedule {
    arrivals: Arrivals,
    /// It is drawn ahead, because parallel phases take turns in the order of their next requests.
    next_ns: u64,
    end_ns: u64,
}

impl GeneratedClock {
    /// `closed_rate` is the rate of a closed loop, and `arrivals` the random generator for scheduled times.
    pub(super) fn new(load: &Load, closed_rate: f64, arrivals: Stream, began_ms: u64) -> Self {
        let end_ns = |length: Duration| u64::try_from(length.as_nanos()).unwrap_or(u64::MAX);
        let end_ns = load.until.elapsed().map_or(u64::MAX, end_ns);
        let rate = match &load.pace {
            Rate::Closed => closed_rate,
            Rate::Constant(rate) => *rate,
            Rate::Poisson(_) | Rate::Profile(_) => f64::INFINITY,
        };
        let arrivals = if rate.is_finite() {
            None
        } else {
            Arrivals::new(&load.pace, arrivals, 0, 1)
        };
        let schedule = arrivals.map(|mut arrivals| Schedule {
            next_ns: arrivals.draw().min(end_ns),
            arrivals,
            end_ns,
        });
        let count = requests_until(load.until, rate);
        let mut progress = Progress::new(began_ms, count, in_flight(load));
        if let Some(schedule) = &schedule {
            progress.next_ms = began_ms.saturating_add(schedule.next_ns / 1_000_000);
        }
        Self {
            began_ms,
            progress,
            interval_ms: 1e3 / rate,
            schedule,
        }
    }

    /// Returns the time of the next request, or `None` if the phase or its turn has ended.
    #[inline(always)]
    pub(super) fn next(&mut self) -> Option<u64> {
        let progress = &mut self.progress;
        if !progress.has_turn() {
            return None;
        }
        (progress.left, progress.sent) = (progress.left - 1, progress.sent + 1);
        let Some(schedule) = &mut self.schedule else {
            let at_ms =
                |sent: u64| (self.began_ms).saturating_add((sent as f64 * self.interval_ms) as u64);
            let now_ms = progress.pass_to(at_ms(progress.sent));
            if progress.turn_ends_ms < u64::MAX {
                progress.next_ms = at_ms(progress.sent + 1);
            }
            return Some(now_ms);
        };
        let now_ms = progress.pass_to(progress.next_ms);
        if schedule.next_ns == schedule.end_ns {
            progress.left = 0;
            return None;
        }
        schedule.next_ns = schedule.arrivals.draw().min(schedule.end_ns);
        progress.next_ms = self.began_ms.saturating_add(schedule.next_ns / 1_000_000);
        Some(now_ms)
    }
}
