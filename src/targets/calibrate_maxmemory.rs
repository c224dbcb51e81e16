//! Finds the `maxmemory` setting with which a given number of the workload's keys fits.
//!
//! The memory for keys, connections and hash tables differs between servers, so it is measured. First, `n` keys are
//! written without a limit, and `used_memory` gives a first estimate. Then a new server gets this limit and twice as
//! many keys, and the remaining keys are counted. The limit is corrected by the missing or surplus keys until the count
//! is right. Trials use as many connections as the workload, because connection buffers count as memory too. If the keys
//! come from a trace, the start of the trace is replayed. For other values than plain strings, see [`own_phases`].

mod own_phases;
mod pages;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::key_polls::Poller;
use super::memory_overhead::{MemoryOverhead, counted_memory};
use super::{Info, RunningTarget, TargetError};
use cachebench_loadgen::{
    Job, KeyHistory, Limits, LoadError, StopFlag, TraceReplay, VirtualTime, drive,
};
use cachebench_model::plan::{
    Capacity, Directive, Effect, KeyChoice, KeySpace, Load, Operation, PhaseEnd, PhaseOptions,
    Plan, Speed, Ttl,
};
use cachebench_traffic::ValueGenerator;
use cachebench_traffic::phase::own_data::OwnData;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;

/// Maximum number of trials in the search for a `maxmemory` setting.
const TRIALS: u32 = 12;
/// Accepted deviation from the wanted number of keys, per thousand.
const TOLERANCE_PER_MILLE: u64 = 2;
/// Number of trials after which a deviation of one percent is accepted.
const PATIENT_TRIALS: u32 = 5;
const TOLERANCE_LATE_PER_MILLE: u64 = 10;
/// Reserve that is added to `maxmemory` if all keys of the workload are to fit, as a share of the memory for these
/// keys.
const SPARE: f64 = 0.05;
/// Minimum pipeline depth in trials with many requests. In trials with few requests, the buffers for such a pipeline
/// would distort the measured memory.
const PIPELINE: u32 = 16;
const MANY: u64 = 100_000;
/// With this many bytes in flight, a deeper pipeline makes a trial no faster.
const BATCH_BYTES: u64 = 64 << 10;
/// TTL of keys during a trial. The keys must not expire before the end, but need a TTL because it takes memory too.
const LASTING: Duration = Duration::from_secs(3600);

/// Minimum number of writes in a trial with a limit. Servers shrink the buffers of new connections only after some
/// tenths of a second. With few writes these buffers would distort the result, so a small number of keys is written
/// repeatedly.
const LEAST: u64 = 20_000;
/// Across a network, fewer writes take as long as those.
const LEAST_TIME: Duration = Duration::from_secs(1);

/// Redis 7 frees the buffer of a connection that has been idle for two seconds.
const KEEP_ALIVE: Duration = Duration::from_secs(1);
/// Two runs of a server's cron at the default `hz`, and time to connect.
const BUFFER_SHRINK_TIME: Duration = Duration::from_millis(250);
/// With a larger `maxmemory`, the buffer of a connection takes the room of less than 1% of the keys.
pub const SMALL_MAXMEMORY: u64 = 3 << 20;

/// How trials save round trips to a distant server.
#[derive(Clone, Copy)]
pub struct Batching<'a> {
    pub round_trip: Duration,
    /// Returns the pipeline depth for a load on a server with this `maxmemory`, if that is deeper than its own.
    pub depth: &'a dyn Fn(&Load, u64) -> Option<u32>,
}

/// The `maxmemory` setting that a calibration has found, with the number of keys that fit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Calibration {
    /// The found `maxmemory` setting in bytes.
    pub maxmemory_bytes: u64,
    /// Number of keys that fit with this setting.
    pub fitting_keys: u64,
    /// Whether the server evicted keys or rejected writes during the calibration. If not, there was room for more keys.
    pub is_full: bool,
    /// The memory that counts towards `maxmemory` but contains no keys, such as connection buffers.
    pub besides: MemoryOverhead,
}

impl Calibration {
    /// Returns by how many keys the calibration misses the `wanted` number.
    #[must_use]
    pub fn off(&self, wanted: u64) -> u64 {
        // Keys can also be missing because the trace deletes them, and not because the limit is too low.
        if self.is_full || self.fitting_keys > wanted {
            self.fitting_keys.abs_diff(wanted)
        } else {
            0
        }
    }
}

/// The keys that the start of a trace writes.
#[derive(Clone, Copy)]
pub struct TraceKeys<'a> {
    /// The phase of the workload that replays the trace.
    pub load: &'a Load,
    /// Number of different keys that a trial writes: all keys of the trace, or twice the wanted number.
    pub count: u64,
    /// Number of requests from the start of the trace until the wanted number of keys is stored (or all keys, if there
    /// are fewer), and number of requests until `count` keys are stored.
    pub requests: (u64, u64),
    /// Opens the trace for replay by the load generator.
    pub open: &'a dyn Fn(&Job<'_>) -> Result<Option<TraceReplay>, LoadError>,
}

/// Finds the `maxmemory` setting with which `wanted` keys fit. The keys are those of `trace` if there is one, and
/// otherwise those of `plan`. The `shared` limit of another variant is kept if it fits as well.
///
/// # Errors
///
/// When a server cannot be started or written to, or when the user stops the run.
pub fn calibrate(
    plan: &Plan,
    shared: Option<u64>,
    wanted: u64,
    trace: Option<TraceKeys<'_>>,
    batching: Option<Batching<'_>>,
    interrupt: &StopFlag,
) -> Result<Calibration, TargetError> {
    let trial = Trial {
        batching,
        maxmemory_bytes: Cell::new(0),
        poller: RefCell::new(None),
        plan,
        keys: &plan.keys,
        trace,
        interrupt,
    };
    let count = trace.map_or(plan.keys.count, |trace| trace.count);
    if plan.is_on_memcached() {
        return trial.calibrate_pages(wanted, count);
    }
    if trace.is_none() && own_phases::are_needed(plan) {
        return trial.calibrate_with_phases(wanted);
    }
    if let Some(limit) = shared.filter(|_| wanted < count && !own_phases::may_be_needed(plan)) {
        let found = trial.count_remaining_keys(limit, wanted)?;
        // A server checks its limit before a write, so one that does not evict ends with one key more.
        let mut off_max = 1;
        if !plan.target.is_embedded() {
            // The counts of a real server vary between trials, so a new search would end no closer than this.
            off_max = off_max.max(wanted * TOLERANCE_PER_MILLE / 1000);
        }
        if found.is_full
            && found.off(wanted) <= off_max.min((plan.capacity_tolerance * wanted as f64) as u64)
        {
            return Ok(found);
        }
    }
    let present = wanted.min(count);
    let (limit, key_bytes) = trial.guess(present)?;
    let search = Search::new(present, key_bytes);
    let mut best = search.run(limit, |limit| trial.count_remaining_keys(limit, wanted))?;
    if wanted >= count {
        // All keys of the workload fit. The limit is raised for the keys that the workload lacks up to the wanted
        // number, and by a small reserve.
        let lacking = wanted - present;
        let room = lacking as f64 + SPARE * wanted as f64;
        best.maxmemory_bytes += (room * key_bytes) as u64;
        best.fitting_keys += lacking;
    } else if trace.is_none() && own_phases::may_be_needed(plan) {
        return trial.correct_with_phases(best, wanted);
    }
    Ok(best)
}

/// The search for a `maxmemory` setting. More memory holds more keys, but their number grows in steps, for example when
/// a hash table doubles, and varies a little. So a trial without improvement does not end the search.
#[derive(Debug, Default)]
struct Search {
    wanted: u64,
    key_bytes: f64,
    trials: u32,
    /// Factor for the next change of `maxmemory`. It doubles after each trial without improvement, and is used as long
    /// as all trials had too few keys or all had too many.
    reach: f64,
    /// The largest `maxmemory` setting that was too low and the smallest one that was high enough, each with its number
    /// of keys.
    low: Option<(u64, u64)>,
    high: Option<(u64, u64)>,
    best: Option<Calibration>,
}

impl Search {
    fn new(wanted: u64, key_bytes: f64) -> Self {
        Self {
            wanted,
            key_bytes: key_bytes.max(1.0),
            reach: 1.0,
            ..Self::default()
        }
    }

    /// Makes trials, the first one with the limit `guess`, and returns the best.
    fn run(
        mut self,
        guess: u64,
        trial: impl Fn(u64) -> Result<Calibration, TargetError>,
    ) -> Result<Calibration, TargetError> {
        let mut next = Some(guess);
        while let Some(limit) = next {
            self.note(trial(limit)?);
            next = self.next_limit();
        }
        Ok(self.best.ok_or(LoadError::Cancelled)?)
    }

    /// Updates the search for a `maxmemory` setting with the result of a trial.
    fn note(&mut self, found: Calibration) {
        let trial = (found.maxmemory_bytes, found.fitting_keys);
        let off = found.off(self.wanted);
        if self.best.is_none_or(|best| off < best.off(self.wanted)) {
            self.best = Some(found);
        } else {
            self.reach *= 2.0;
        }
        self.trials += 1;
        if found.fitting_keys < self.wanted {
            self.low = self.low.max(Some(trial));
        } else {
            self.high = Some(self.high.map_or(trial, |high| high.min(trial)));
        }
    }

    /// Returns the next `maxmemory` setting to try, or `None` if the best one is good enough or cannot be improved.
    fn next_limit(&self) -> Option<u64> {
        let tolerated = match self.trials {
            PATIENT_TRIALS.. => TOLERANCE_LATE_PER_MILLE,
            _ => TOLERANCE_PER_MILLE,
        };
        let off = self.best?.off(self.wanted);
        if self.trials >= TRIALS || off * 1000 <= tolerated * self.wanted {
            return None;
        }
        match (self.low, self.high) {
            (Some((low, few)), Some((high, many))) => {
                let span = high.checked_sub(low)? as f64;
                let share = (self.wanted - few) as f64 / (many - few) as f64;
                // After many trials, the number of keys probably jumps somewhere between the two limits. Bisection
                // finds the limit at which it jumps.
                let share = if self.trials > PATIENT_TRIALS {
                    0.5
                } else {
                    share.clamp(0.1, 0.9)
                };
                (span > self.key_bytes).then(|| low + (span * share) as u64)
            }
            (Some((limit, keys)), None) | (None, Some((limit, keys))) => {
                let missing = self.wanted as f64 - keys as f64;
                let step = missing * self.key_bytes * self.reach;
                Some((limit as f64 + step).max(1.0) as u64)
            }
            (None, None) => None,
        }
    }
}

struct Trial<'a> {
    plan: &'a Plan,
    keys: &'a KeySpace,
    trace: Option<TraceKeys<'a>>,
    batching: Option<Batching<'a>>,
    /// The limit of the server that was started last.
    maxmemory_bytes: Cell<u64>,
    /// The connection that would poll keys in the run.
    poller: RefCell<Option<Poller>>,
    interrupt: &'a StopFlag,
}

impl Trial<'_> {
    /// Writes `wanted` keys without a limit. Returns the used memory and the memory per key, both in bytes.
    fn guess(&self, wanted: u64) -> Result<(u64, f64), TargetError> {
        let mut server = self.start(0)?;
        let before = counted_memory(&server.idle_memory_info()?);
        self.write(&mut server, wanted, false)?;
        let info = server.idle_memory_info()?;
        let after = counted_memory(&info);
        let key_bytes = after.saturating_sub(before) as f64 / info.keys().max(1) as f64;
        let missing = wanted.saturating_sub(info.keys()) as f64;
        Ok((after + (missing * key_bytes) as u64, key_bytes))
    }

    /// Writes twice the wanted number of keys with the given `maxmemory` setting. Returns how many keys remain.
    fn count_remaining_keys(&self, limit: u64, wanted: u64) -> Result<Calibration, TargetError> {
        let mut server = self.start(limit)?;
        // The run will have a connection for sampling INFO, which needs memory, so the trial has one too.
        let watch = server.watch(Instant::now(), Duration::ZERO)?;
        let has_polls = self.plan.survival.probe
            && self.plan.obstacle_to_polls().is_none()
            && !server.reports_keys();
        if has_polls {
            // A server that rejects polls gets none in the run either.
            self.poller
                .replace(Poller::open(server.access(), &self.plan.keys).ok());
        }
        let requests = self.least_writes().max(2 * wanted);
        let evicted_before = server.control().info()?.count("evicted_keys");
        let written = self.write(&mut server, requests, true);
        drop((watch.stop(), self.poller.take()));
        let is_refused = written?;
        let info = server.idle_memory_info()?;
        let is_full = is_refused || info.count("evicted_keys") > evicted_before;
        Ok(Calibration {
            maxmemory_bytes: limit,
            fitting_keys: info.keys(),
            is_full,
            besides: overhead(&info, limit, is_full),
        })
    }

    /// See [`LEAST`].
    fn least_writes(&self) -> u64 {
        let Some(batching) = self.batching else {
            return LEAST;
        };
        let load = self.load(LEAST);
        let in_flight =
            u64::from(load.clients) * u64::from(self.batch(&load).unwrap_or(load.pipeline));
        let round_trips = LEAST_TIME.div_duration_f64(batching.round_trip) as u64;
        LEAST.min(in_flight.saturating_mul(round_trips.max(1)))
    }

    fn batch(&self, load: &Load) -> Option<u32> {
        (self.batching?.depth)(load, self.maxmemory_bytes.get())
    }

    /// Whether the buffers of connections and the histograms of commands count towards `maxmemory`.
    fn counts_overhead(&self) -> bool {
        !self.plan.cache_target().is_embedded() || super::has_memory_like(self.plan)
    }

    /// Starts a server with the directives of the variant and the given `maxmemory` setting.
    fn start(&self, maxmemory_bytes: u64) -> Result<RunningTarget, TargetError> {
        self.maxmemory_bytes.set(maxmemory_bytes);
        let limit = Directive::new("maxmemory", maxmemory_bytes.to_string());
        let mut directives = self.plan.directives.clone();
        directives.push(limit);
        let target = self.plan.cache_target();
        let seed = self.plan.seed;
        let mut server =
            RunningTarget::launch(self.plan, &target, &directives, seed, self.interrupt)?;
        if self.counts_overhead() {
            self.send_each_command(&mut server)?;
        }
        Ok(server)
    }

    /// Sends each command of the plan once that neither writes nor waits. Redis and Valkey allocate a latency histogram at the
    /// first use of a command, which takes the room of hundreds of small keys.
    fn send_each_command(&self, server: &mut RunningTarget) -> Result<(), TargetError> {
        let mut sent = BTreeSet::new();
        for operation in self.plan.operations() {
            let is_harmless = operation.only_reads() || operation.effect == Effect::Delete;
            if is_harmless && sent.insert(operation.command()) {
                let alone = Operation {
                    share: 1.0,
                    key: KeyChoice::Drawn,
                    follow: None,
                    ..operation.clone()
                };
                let load = Load::of(vec![alone], 0..1);
                self.send(server, self.traffic(&load), None)?;
            }
        }
        Ok(())
    }

    /// Writes the first `count` keys of the key space. If there is a trace, replays its start instead: the requests for
    /// the wanted number of keys, or for all counted keys if `all` is set. Returns whether writes were rejected.
    fn write(
        &self,
        server: &mut RunningTarget,
        count: u64,
        all: bool,
    ) -> Result<bool, TargetError> {
        let load = match self.trace {
            Some(trace) => self.replay(trace, all),
            None => self.load(count),
        };
        // A virtual clock does not advance during this trial, so that no key expires. The memory per key does not depend on time.
        self.send(server, self.traffic(&load), None)
    }

    fn traffic<'b>(&'b self, load: &'b Load) -> PhaseTraffic<'b> {
        PhaseTraffic::of(self.plan, load, 0, 0, 1)
    }

    /// Sends the requests of `traffic`. Returns whether the server rejected any for lack of memory.
    fn send(
        &self,
        server: &mut RunningTarget,
        traffic: PhaseTraffic<'_>,
        virtual_time: Option<VirtualTime>,
    ) -> Result<bool, TargetError> {
        // A trial only fills the server, so it draws plain keys, unless commands belong together in their phase.
        let plain = Load {
            options: Default::default(),
            cycle: None,
            ..traffic.load.clone()
        };
        let (traffic, data) = match traffic.load.has_sequences() {
            true => (traffic, OwnData::of(self.plan).map_err(LoadError::Trace)?),
            false => (
                PhaseTraffic {
                    load: &plain,
                    key_traffic: None,
                    ..traffic
                },
                Default::default(),
            ),
        };
        let access = server.access().clone();
        let mut job = Job {
            access: &access,
            batch: self.batch(traffic.load),
            fewer_clients: None,
            round_trip: Duration::ZERO,
            traffic,
            data,
            replay: None,
            library: None,
            limits: Limits::of(&self.plan.timeouts),
            origin: Instant::now(),
            subscribers: None,
            virtual_time,
            timed_requests: Default::default(),
            follower: None,
            outages: Default::default(),
            run_id: Default::default(),
        };
        let replaying = match self.trace {
            Some(trace) => (trace.open)(&job)?,
            None => None,
        };
        job.replay = replaying.as_ref();
        let mut used = Instant::now();
        let driven = drive(&job, KeyHistory::default(), self.interrupt, &mut |_| {
            if used.elapsed() >= KEEP_ALIVE {
                self.keep_buffers(server);
                used = Instant::now();
            }
        })?;
        match driven.fault {
            Some(fault) => Err(fault.into()),
            None if driven.interrupted => Err(LoadError::Cancelled.into()),
            None => Ok(driven.measured.errors().contains_key("OOM")),
        }
    }

    /// Uses the connections that the run keeps busy. Otherwise a long trial would have their buffers' room for keys.
    fn keep_buffers(&self, server: &mut RunningTarget) {
        if self.plan.cache_target().is_embedded() {
            return;
        }
        // The load reports a server that does not answer.
        let _ = server.control().ask::<()>(&["PING"]);
        if let Some(poller) = self.poller.borrow_mut().as_mut() {
            poller.keep_buffers();
        }
    }

    /// Returns a load that replays the start of the trace as fast as possible.
    fn replay(&self, trace: TraceKeys<'_>, all: bool) -> Load {
        let mut load = trace.load.clone();
        let (some, every) = trace.requests;
        let count = if all { every } else { some };
        load.until = PhaseEnd::Count(count);
        load.ttl = lasting(load.ttl);
        load.options = lasting_options(&load.options);
        load.pipeline = pipeline(load.pipeline, count);
        if let Some(recorded) = &mut load.recorded {
            recorded.speed = Speed::Unpaced;
        }
        load
    }

    /// The pipeline for a server whose memory does not depend on it. Large values would gain nothing, and fill the load generator.
    fn unnoticed_pipeline(&self) -> u32 {
        let values = ValueGenerator::of(self.keys, &self.plan.values, self.plan.seed);
        let bytes = self.plan.max_clients().max(1) * (values.length(0) as u64).max(1);
        (BATCH_BYTES / bytes).clamp(1, 4 * u64::from(PIPELINE)) as u32
    }

    /// Returns a load that writes `count` keys, with as many connections as the largest phase of the plan.
    fn load(&self, count: u64) -> Load {
        let ttl = self
            .plan
            .loads()
            .map(|load| load.ttl)
            .find(|ttl| *ttl != Ttl::None)
            .map_or(Ttl::None, lasting);
        let least = if self.counts_overhead() {
            1
        } else {
            self.unnoticed_pipeline()
        };
        let own = self
            .plan
            .loads()
            .map(|load| load.pipeline)
            .fold(least, u32::max);
        let operations = vec![Operation::set(ttl != Ttl::None)];
        Load {
            // If there are several key spaces, the load writes keys from all of them.
            scattered: !self.keys.spaces.is_empty(),
            until: PhaseEnd::Count(count),
            clients: self
                .plan
                .loads()
                .map(|load| load.clients)
                .max()
                .unwrap_or(1),
            pipeline: pipeline(own, count),
            ttl,
            ..Load::of(operations, 0..self.keys.count)
        }
    }
}

/// Returns when a phase that connects now must start, so that the server has as much room as in the trials; `None` for at once.
///
/// Redis and Valkey give a new connection a reply buffer of 16 KiB, the room of 300 small keys, and shrink it at the second run of
/// their cron. The trials of a single client without a pipeline last longer than that, but a phase may not.
pub fn calibrated_start(plan: &Plan, maxmemory_bytes: u64) -> Option<Instant> {
    let is_calibrated = matches!(plan.capacity, Capacity::Keys(_)) && !plan.target.is_embedded();
    let has_long_trials = plan
        .loads()
        .all(|load| load.clients == 1 && load.pipeline == 1);
    (is_calibrated && has_long_trials && maxmemory_bytes < SMALL_MAXMEMORY)
        .then(|| Instant::now() + BUFFER_SHRINK_TIME)
}

/// Returns the memory without keys of a server with the given `limit`. `info` was read after the connections were closed.
fn overhead(info: &Info, limit: u64, was_full: bool) -> MemoryOverhead {
    let mut besides = MemoryOverhead::of(info);
    if was_full {
        // The memory was full while the connections were open. Memory that has been freed since then belonged to
        // the buffers of these connections.
        besides.clients += limit.saturating_sub(counted_memory(info));
    }
    besides
}

/// Returns the pipeline depth for a trial with this number of requests. `own` is the depth in the workload.
fn pipeline(own: u32, requests: u64) -> u32 {
    if requests > MANY {
        own.max(PIPELINE)
    } else {
        own
    }
}

fn lasting_options(options: &PhaseOptions) -> PhaseOptions {
    let mut options = options.clone();
    options
        .space_ttls
        .iter_mut()
        .for_each(|ttl| *ttl = lasting(*ttl));
    options
}

/// Returns a TTL that is longer than a trial, so that no key expires during the trial. Keys without a TTL stay without
/// one.
fn lasting(ttl: Ttl) -> Ttl {
    match ttl {
        Ttl::None => Ttl::None,
        Ttl::After(length) => Ttl::After(length.max(LASTING)),
        Ttl::Uniform { .. } | Ttl::Lognormal { .. } | Ttl::Exponential { .. } => {
            Ttl::After(LASTING)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs the search on a simulated server that has room for `fits(limit)` keys. Returns the found limit and the
    /// number of trials.
    fn found(wanted: u64, guess: u64, key_bytes: f64, fits: impl Fn(u64) -> u64) -> (u64, u32) {
        let mut search = Search::new(wanted, key_bytes);
        let mut next = Some(guess);
        while let Some(limit) = next {
            search.note(Calibration {
                maxmemory_bytes: limit,
                fitting_keys: fits(limit),
                is_full: true,
                besides: MemoryOverhead::default(),
            });
            next = search.next_limit();
        }
        (search.best.unwrap().fitting_keys, search.trials)
    }

    #[test]
    fn a_limit_is_found_if_the_estimate_is_right() {
        assert_eq!(
            found(10_000, 900_000, 100.0, |limit| limit / 100),
            (10_000, 2)
        );
    }

    #[test]
    fn the_search_continues_after_a_trial_without_improvement() {
        // The simulated hash table grows at 8,192 keys and then needs another 131,072 bytes at once, so the first
        // increase of the limit has no effect.
        let fits = |limit: u64| {
            let with_small_table = limit.saturating_sub(65_536) / 100;
            let with_large_table = limit.saturating_sub(65_536 + 131_072) / 100;
            with_large_table.max(with_small_table.min(8_192))
        };
        let (keys, trials) = found(10_000, 900_000, 100.0, fits);
        assert!(keys.abs_diff(10_000) <= 100, "{keys} after {trials}");
        assert!(trials <= TRIALS);
    }

    #[test]
    fn the_search_ends_if_no_limit_gives_the_wanted_number() {
        let (keys, trials) = found(1_000, 50_000, 100.0, |limit| {
            if limit < 120_000 { 800 } else { 1_300 }
        });
        assert_eq!(keys, 800);
        assert!(trials <= TRIALS);
    }
}
