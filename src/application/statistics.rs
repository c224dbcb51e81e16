//! Counts what the application servers, their caches and the database do in a phase.
//!
//! Queries go on when their requests have given up, so they are counted here and not with the requests.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use hdrhistogram::errors::CreationError;

use super::staleness::{Commit, RowVersions};
use crate::origin::Answer;
use cachebench_loadgen::PhaseResult;
use cachebench_loadgen::schedule::nanoseconds;
use cachebench_loadgen::seconds::BySecond;
use cachebench_model::recording::application::{
    ApplicationRecord, ApplicationServer, OriginInterval,
};
use cachebench_model::recording::records::Latency;
use cachebench_support::threads::locked;

/// Maximum time in the histograms. Longer times count as 100 s.
const TIME_MAX_NS: u64 = 100_000_000_000;
/// Length of the first intervals.
const FIRST_WIDTH: Duration = Duration::from_millis(100);
/// Maximum number of intervals. When it is reached, adjacent intervals are merged.
const INTERVALS_MAX: usize = 1024;

/// Where the answer to a page view came from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tier {
    /// The application server's own cache.
    Local,
    /// The cache server.
    Shared,
    /// The database, also if it failed.
    Database,
}

/// The counters of the current phase, and the versions of the rows, which all phases share.
#[derive(Debug)]
pub(super) struct Statistics {
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    rows: RowVersions,
    phase: PhaseStatistics,
}

/// The counters of one phase.
#[derive(Debug)]
struct PhaseStatistics {
    servers: Vec<ApplicationServer>,
    queries: u64,
    asked_queries: u64,
    queries_by_second: BySecond,
    duplicate_queries: u64,
    updates: u64,
    cache_errors: u64,
    reconnects: u64,
    stale_reads: u64,
    /// Whether the database returned a row without a version, so that stale pages cannot be recognized.
    lacks_versions: bool,
    query_time: Histogram<u64>,
    connection_wait: Histogram<u64>,
    stale_age: Histogram<u64>,
    timeline: Timeline,
}

impl Statistics {
    /// Creates the counters for this number of application servers. A second query for an unchanged row within `ttl` is
    /// a duplicate.
    pub(super) fn new(servers: usize, ttl: Duration) -> Result<Self, CreationError> {
        let state = Mutex::new(State {
            rows: RowVersions::new(ttl),
            phase: PhaseStatistics::new(servers, Instant::now())?,
        });
        Ok(Self { state })
    }

    /// Starts a phase at `now`.
    pub(super) fn begin(&self, now: Instant) -> Result<(), CreationError> {
        let mut state = self.lock();
        state.phase = PhaseStatistics::new(state.phase.servers.len(), now)?;
        Ok(())
    }

    /// Returns the results of the phase, which ends at `now`, and the number of connections to the cache server that were
    /// lost and established again. All times of the timeline count from `origin`.
    pub(super) fn record(&self, origin: Instant, now: Instant) -> (ApplicationRecord, u64) {
        let state = self.lock();
        let phase = &state.phase;
        let record = ApplicationRecord {
            servers: phase.servers.clone(),
            queries: phase.queries,
            asked_queries: Some(phase.asked_queries),
            slow_requests: None,
            duplicate_queries: phase.duplicate_queries,
            updates: phase.updates,
            cache_errors: phase.cache_errors,
            query_time: Latency::of(&phase.query_time),
            connection_wait: Latency::of(&phase.connection_wait),
            stale_reads: (!phase.lacks_versions).then_some(phase.stale_reads),
            stale_age: Latency::of(&phase.stale_age),
            memory: Default::default(),
            timeline: phase.timeline.intervals(origin, now),
        };
        (record, phase.reconnects)
    }

    /// Completes the `result` of the users, of whose requests so many were `slow`.
    pub(super) fn added_to(
        &self,
        result: PhaseResult,
        slow: u64,
        origin: Instant,
        now: Instant,
    ) -> PhaseResult {
        let (record, reconnects) = self.record(origin, now);
        PhaseResult {
            application: Some(ApplicationRecord {
                slow_requests: Some(slow),
                ..record
            }),
            reconnects,
            measured: result
                .measured
                .with_queries(self.lock().phase.queries_by_second.clone()),
            ..result
        }
    }

    pub(super) fn asked(&self, now: Instant) {
        let phase = &mut self.lock().phase;
        phase.asked_queries += 1;
        phase
            .timeline
            .change(now, |interval| interval.asked_queries += 1);
    }

    /// Counts the answer of the database to a query for the page `key`. Its result is the version of the row.
    pub(super) fn queried(&self, key: u64, answer: Answer<Option<u64>>, now: Instant) {
        let mut state = self.lock();
        let State { rows, phase } = &mut *state;
        let is_answered = answer.result.is_ok();
        let version = answer.result.ok().flatten();
        let is_duplicate = is_answered && rows.answered(key, version, now);
        phase.timeline.change(now, |interval| {
            interval.queries += u64::from(is_answered);
            interval.duplicate_queries += u64::from(is_duplicate);
            let waited_s = answer.waited.as_secs_f64();
            interval.connection_wait_max_s = interval.connection_wait_max_s.max(waited_s);
        });
        phase
            .connection_wait
            .saturating_record(nanoseconds(answer.waited));
        if is_answered {
            phase.queries += 1;
            let since = now.saturating_duration_since(phase.timeline.began);
            phase.queries_by_second.add(since.as_secs(), 1);
            phase.duplicate_queries += u64::from(is_duplicate);
            phase.lacks_versions |= version.is_none();
            phase.query_time.saturating_record(nanoseconds(answer.took));
        }
    }

    /// Counts a change of the row `key`, which was committed at `now`.
    pub(super) fn updated(&self, key: u64, version: Option<u64>, now: Instant) {
        let mut state = self.lock();
        state.rows.changed(key, version, now);
        state.phase.updates += 1;
    }

    /// Returns the newest version of the row `key` that is known to be committed.
    pub(super) fn newest(&self, key: u64) -> Option<Commit> {
        self.lock().rows.newest(key)
    }

    /// Counts a page view on the application server `server`. `stale` has the age of the change that the page lacks,
    /// and the time of the view.
    pub(super) fn viewed(&self, server: usize, tier: Tier, stale: Option<(Duration, Instant)>) {
        self.lock().phase.viewed(server, tier, stale);
    }

    /// Like [`Self::viewed`] without a lock, for a simulation.
    #[inline]
    pub(super) fn viewed_alone(
        &mut self,
        server: usize,
        tier: Tier,
        stale: Option<(Duration, Instant)>,
    ) {
        self.state
            .get_mut()
            .unwrap_or_else(PoisonError::into_inner)
            .phase
            .viewed(server, tier, stale);
    }

    /// Counts a command that the cache server did not answer in time or rejected.
    pub(super) fn cache_failed(&self) {
        self.lock().phase.cache_errors += 1;
    }

    /// Counts a connection to the cache server that was lost and established again.
    pub(super) fn reconnected(&self) {
        self.lock().phase.reconnects += 1;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // Code that holds the lock only counts, so the state is valid even after a panic.
        locked(&self.state)
    }
}

impl PhaseStatistics {
    #[inline]
    fn viewed(&mut self, server: usize, tier: Tier, stale: Option<(Duration, Instant)>) {
        if let Some(server) = self.servers.get_mut(server) {
            server.views += 1;
            match tier {
                Tier::Local => server.local_hits += 1,
                Tier::Shared => server.shared_hits += 1,
                Tier::Database => server.misses += 1,
            }
        }
        if let Some((age, now)) = stale {
            self.stale_reads += 1;
            self.timeline
                .change(now, |interval| interval.stale_reads += 1);
            self.stale_age.saturating_record(nanoseconds(age));
        }
    }

    fn new(servers: usize, now: Instant) -> Result<Self, CreationError> {
        let histogram = || Histogram::new_with_bounds(1, TIME_MAX_NS, 3);
        Ok(Self {
            servers: vec![ApplicationServer::default(); servers],
            queries: 0,
            asked_queries: 0,
            queries_by_second: BySecond::default(),
            duplicate_queries: 0,
            updates: 0,
            cache_errors: 0,
            reconnects: 0,
            stale_reads: 0,
            lacks_versions: false,
            query_time: histogram()?,
            connection_wait: histogram()?,
            stale_age: histogram()?,
            timeline: Timeline::new(now),
        })
    }
}

/// The load of the database over time, with constant memory.
#[derive(Debug)]
struct Timeline {
    began: Instant,
    width: Duration,
    list: Vec<OriginInterval>,
}

impl Timeline {
    fn new(began: Instant) -> Self {
        Self {
            began,
            width: FIRST_WIDTH,
            list: vec![OriginInterval::default()],
        }
    }

    /// Changes the counters of the interval that contains `now`.
    fn change(&mut self, now: Instant, change: impl FnOnce(&mut OriginInterval)) {
        let since = now.saturating_duration_since(self.began);
        while since >= self.width * INTERVALS_MAX as u32 {
            self.list = self.list.chunks(2).map(merged).collect();
            self.width *= 2;
        }
        let index = (since.as_nanos() / self.width.as_nanos()) as usize;
        if self.list.len() <= index {
            self.list.resize(index + 1, OriginInterval::default());
        }
        if let Some(interval) = self.list.get_mut(index) {
            change(interval);
        }
    }

    /// Returns the intervals of a phase that ends at `end`, with times since `origin`.
    fn intervals(&self, origin: Instant, end: Instant) -> Vec<OriginInterval> {
        let began_s = self.began.saturating_duration_since(origin).as_secs_f64();
        let (width_s, length_s) = (self.width.as_secs_f64(), (end - self.began).as_secs_f64());
        let count = ((length_s / width_s).ceil() as usize).max(self.list.len());
        let placed = (0..count).map(|index| {
            let start_s = index as f64 * width_s;
            OriginInterval {
                at_s: began_s + start_s,
                length_s: width_s.min(length_s - start_s),
                ..self.list.get(index).copied().unwrap_or_default()
            }
        });
        placed.collect()
    }
}

fn merged(pair: &[OriginInterval]) -> OriginInterval {
    let sum = |mut sum: OriginInterval, next: &OriginInterval| {
        sum.queries += next.queries;
        sum.asked_queries += next.asked_queries;
        sum.duplicate_queries += next.duplicate_queries;
        sum.stale_reads += next.stale_reads;
        sum.connection_wait_max_s = sum.connection_wait_max_s.max(next.connection_wait_max_s);
        sum
    };
    pair.iter().fold(OriginInterval::default(), sum)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_phase_has_no_more_intervals_than_a_short_one() {
        let origin = Instant::now();
        let began = origin + Duration::from_secs(5);
        let mut timeline = Timeline::new(began);
        for second in 0..1000 {
            timeline.change(began + Duration::from_secs(second), |interval| {
                interval.queries += 1;
                interval.connection_wait_max_s = second as f64;
            });
        }
        let end = began + Duration::from_millis(1_000_100);
        let intervals = timeline.intervals(origin, end);
        assert!(intervals.len() <= INTERVALS_MAX, "{}", intervals.len());
        assert_eq!(intervals.iter().map(|one| one.queries).sum::<u64>(), 1000);
        assert_eq!(intervals[0].at_s, 5.0);
        let longest_s = |max: f64, one: &OriginInterval| max.max(one.connection_wait_max_s);
        assert_eq!(intervals.iter().fold(0.0, longest_s), 999.0);
        let length_s: f64 = intervals.iter().map(|one| one.length_s).sum();
        assert!((length_s - 1000.1).abs() < 1e-6, "{length_s}");
    }
}
