//! When the requests of a phase are sent, in milliseconds of virtual time since the start of the simulation.

use std::time::Duration;

use crate::runner::traces;
use crate::traffic::{Arrivals, Stream};
use crate::workload::nominal_rate;
use crate::workload::plan::{Action, Load, Phase, PhaseEnd, Plan, Rate, RecordedTrace, Speed, Ttl};

/// Number of requests per virtual second if the plan gives none, because its server has a real clock.
const NOMINAL_RATE: f64 = 10_000.0;

/// Returns the number of requests per virtual second in phases that have no times of their own.
pub(super) fn closed_loop_rate(plan: &Plan) -> f64 {
    // In a phase that ends after a time, a higher rate would also mean more requests.
    let is_counted = |load: &Load| matches!(load.until, PhaseEnd::Count(_));
    match plan.nominal_rate {
        Some(rate) => rate,
        None if plan.loads().all(is_counted) => nominal_rate::assumed(plan).max(NOMINAL_RATE),
        None => NOMINAL_RATE,
    }
}

/// Returns the time from the end of the previous phase until `phase` sends requests, or until it ends if it is a pause.
pub(super) fn wait_ms(plan: &Plan, phase: &Phase) -> u64 {
    milliseconds(match phase.action {
        Action::Pause(length) => plan.settle.saturating_add(length),
        Action::Load(_) => plan.settle,
    })
}

fn milliseconds(length: Duration) -> u64 {
    u64::try_from(length.as_millis()).unwrap_or(u64::MAX)
}

/// The times of the requests in a replay, and its end by `limit` or `for`.
pub(super) struct ReplayClock {
    began_ms: u64,
    /// The time of the last request, or of the end by `for`.
    pub(super) now_ms: u64,
    /// Number of requests that the phase still needs from the trace.
    pub(super) left: u64,
    /// The recorded time from which `for` lets no request be sent.
    end_ns: u64,
    /// The factor by which recorded times and TTLs are shortened.
    speed: f64,
    /// Time between two requests in milliseconds, if the trace has no times.
    interval_ms: Option<f64>,
    read: u64,
    /// The TTL of the phase, for writes whose TTL is not recorded; 0 for none. It is not shortened yet.
    pub(super) ttl_ms: u64,
}

impl ReplayClock {
    pub(super) fn new(plan: &Plan, load: &Load, recorded: &RecordedTrace, began_ms: u64) -> Self {
        let speed = match recorded.speed {
            Speed::Times(speed) => speed,
            Speed::Unpaced => 1.0,
        };
        let end_ns = |length: Duration| (length.as_secs_f64() * 1e9 * speed) as u64;
        Self {
            began_ms,
            now_ms: began_ms,
            left: load.until.count().unwrap_or(u64::MAX),
            end_ns: load.until.elapsed().map_or(u64::MAX, end_ns),
            // A virtual clock follows the recorded times at any speed.
            speed: match plan.target.has_virtual_clock() {
                true => 1.0,
                false => speed,
            },
            interval_ms: (!traces::has_times(recorded)).then(|| 1e3 / closed_loop_rate(plan)),
            read: 0,
            ttl_ms: match load.ttl {
                Ttl::After(time) => milliseconds(time).max(1),
                _ => 0,
            },
        }
    }

    /// Returns the time of the next request, which was recorded at `at_ns`, or `None` if the phase has ended.
    #[inline(always)]
    pub(super) fn next(&mut self, at_ns: u64) -> Option<u64> {
        self.left = self.left.checked_sub(1)?;
        let is_over = at_ns >= self.end_ns && self.end_ns < u64::MAX;
        let at_ns = at_ns.min(self.end_ns);
        let since_ms = match self.interval_ms {
            Some(interval_ms) => (self.read as f64 * interval_ms) as u64,
            None if self.speed == 1.0 => at_ns / 1_000_000,
            None => (at_ns as f64 / 1e6 / self.speed) as u64,
        };
        self.read += 1;
        self.now_ms = self.began_ms.saturating_add(since_ms);
        if is_over {
            self.left = 0;
            return None;
        }
        Some(self.now_ms)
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
}

/// The times of generated requests, and the end of their phase.
pub(super) struct GeneratedClock {
    began_ms: u64,
    /// The time of the last request, or of the end by `for`.
    pub(super) now_ms: u64,
    /// The phase has at most this many requests.
    pub(super) count: u64,
    read: u64,
    interval_ms: f64,
    /// The scheduled times of a rate that changes, and the time at which the phase ends, in nanoseconds since its start.
    profile: Option<(Arrivals, u64)>,
}

impl GeneratedClock {
    /// `closed_rate` is the rate of a closed loop, and `arrivals` the random generator for scheduled times.
    pub(super) fn new(load: &Load, closed_rate: f64, arrivals: Stream, began_ms: u64) -> Self {
        let end_ns = |length: Duration| u64::try_from(length.as_nanos()).unwrap_or(u64::MAX);
        let end_ns = load.until.elapsed().map_or(u64::MAX, end_ns);
        let (rate, profile) = match &load.pace {
            Rate::Closed => (closed_rate, None),
            Rate::Constant(rate) | Rate::Poisson(rate) => (*rate, None),
            Rate::Profile(_) => (f64::INFINITY, Arrivals::new(&load.pace, arrivals, 0, 1)),
        };
        let timed = |length: Duration| (length.as_secs_f64() * rate) as u64;
        Self {
            began_ms,
            now_ms: began_ms,
            count: match load.until {
                PhaseEnd::Count(count) => count,
                PhaseEnd::Elapsed(length) => timed(length),
                PhaseEnd::Either { count, elapsed } => count.min(timed(elapsed)),
            },
            read: 0,
            interval_ms: 1e3 / rate,
            profile: profile.map(|arrivals| (arrivals, end_ns)),
        }
    }

    /// Returns the time of the next request, or `None` if the phase has ended.
    #[inline(always)]
    pub(super) fn next(&mut self) -> Option<u64> {
        if self.read == self.count {
            return None;
        }
        self.read += 1;
        let since_ms = match &mut self.profile {
            None => (self.read as f64 * self.interval_ms) as u64,
            Some((arrivals, end_ns)) => match arrivals.draw() {
                due_ns if due_ns < *end_ns => due_ns / 1_000_000,
                _ => {
                    self.count = self.read;
                    self.now_ms = self.began_ms.saturating_add(*end_ns / 1_000_000);
                    return None;
                }
            },
        };
        self.now_ms = self.began_ms.saturating_add(since_ms);
        Some(self.now_ms)
    }
}
