//! Runs an interleaved A/B test. A candidate server and two instances of the baseline server run at the same time and
//! get the load in alternating time slices.
//!
//! Every launch starts new servers and runs the phases before the measured one on each. After a warm-up, pairs are
//! measured: short periods in which all servers get the same requests. With equal times instead, a faster server would
//! hold more keys, and so have more hits, more memory and more evictions.

mod gauges;
mod replay;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use self::gauges::{Gauges, Usage};
use super::repetition::SERVER_DRAWS;
use super::repetition::jobs::replaying;
use super::{RunError, StopFlag, detect_cluster, free_memory, maxmemory};
use crate::load::loadgen::{
    Access, InterleavedLoad, Job, KeyHistory, Limits, LoadError, SliceResult, ThreadUsage, drive,
};
use crate::load::targets;
use crate::load::targets::calibrate_maxmemory::directives;
use crate::load::targets::{Reservation, RunningTarget, TargetError};
use crate::model::host;
use crate::model::plan::{Action, Capacity, Directive, Load, PhaseEnd, Plan, Rate, Speed, Target};
use crate::model::recording::records::{Outcome, Server};
use crate::model::stats::percentile_s;
use crate::requests::phase::own_data::OwnData;
use crate::requests::phase::phase_traffic::PhaseTraffic;
use crate::requests::traffic::Stream;
use crate::requests::traffic::rng::derive;
use crate::verdicts::gate::ab::{Judgement, Latencies, Rules, Sample, Samples, judge};
use crate::verdicts::gate::ab_decision::{
    Decision, Figures, PAIRS_A_LAUNCH, Pair, next_checkpoint,
};
use crate::verdicts::gate::{AbResult, Contested, Replayed};

/// Largest factor by which a time slice may have more or fewer requests than the one before.
const CHANGE_MAX: f64 = 4.0;
/// The machine counts as busy if the load generator waits for a core for more than this share of a warm-up.
const DELAYED_MAX: f64 = 0.1;
/// By this much the memory of two equal servers can differ if they had other clients and commands before.
const MEMORY_NOISE_BYTES: f64 = 128.0 * 1024.0;
/// Minimum length of a time slice, as a multiple of the median latency. Shorter slices would mostly measure their own
/// start and end.
const SLICE_IN_MEDIANS: u64 = 10;
/// Combined with the seed of the workload to get the seed for the order of the servers. So this order does not depend
/// on the random choices of the load.
const ORDER_DRAWS: u64 = 0x0a_0b;

/// The definition of an A/B test: what is compared, and for how long.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AbTest<'a> {
    /// The workload with the baseline's target.
    pub baseline: &'a Plan,
    /// The same workload with the candidate's target.
    pub candidate: &'a Plan,
    /// Index of the variant whose directives both servers get.
    pub variant: usize,
    /// Index of the measured phase. The phases before it run once on each server.
    pub phase: usize,
    /// Durations of the time slices, of the pairs of measurements and of the warm-up.
    pub timing: Timing,
}

/// The durations in an A/B test.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// Minimum length of a time slice, during which only one server gets the load.
    pub slice: Duration,
    /// Measuring time for one pair of measurements. A second instance of the baseline adds half of it.
    pub pair: Duration,
    /// Duration of the load that is sent after every start of the servers without being recorded.
    pub warm_up: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            slice: Duration::from_millis(5),
            pair: Duration::from_millis(250),
            warm_up: Duration::from_millis(500),
        }
    }
}

impl Timing {
    /// The durations with which all pairs of a test fit into `limit`, if the servers start quickly.
    pub(crate) fn within(limit: Duration) -> Self {
        Self {
            pair: limit / 240,
            warm_up: limit / 120,
            ..Self::default()
        }
    }
}

/// Progress of an A/B test, for the progress display.
#[derive(Debug, Clone, Copy)]
pub enum AbProgress<'a> {
    /// The test starts new servers. This happens several times, and each time is called a launch.
    Launching {
        /// Number of times that the test has started new servers before.
        launch: usize,
    },
    /// A trace is being replayed.
    Replaying {
        /// Number of requests sent to each server since the start of the trace.
        requests: u64,
    },
    /// A pair of measurements, of the baseline and the candidate, is complete.
    Measured {
        /// Number of pairs of measurements so far.
        pairs: usize,
        /// Number of pairs of measurements after which the test makes its next decision.
        wanted: usize,
    },
    /// The test has evaluated all pairs of measurements so far. It may need more of them.
    Looked(&'a Decision),
}

/// Runs an A/B test with the default tolerances until there is a decision or the maximum number of pairs is reached. The result
/// lacks the verdicts on stalls and CPU time, which [`measure`] returns too.
///
/// # Errors
///
/// When a target is not allowed, cannot be started or fails, or when the user stops the test, before the first pair is
/// measured. After that, the result is returned and says that the test is incomplete.
pub(crate) fn contest(
    contest: &AbTest<'_>,
    observer: &mut dyn FnMut(AbProgress<'_>),
    interrupt: &StopFlag,
) -> Result<Contested, RunError> {
    let observer = &mut |progress: AbProgress<'_>, _: Option<&Judgement>| observer(progress);
    Ok(measure(contest, &Rules::default(), None, observer, interrupt)?.contested)
}

/// Is told the progress of an A/B test and, with [`AbProgress::Looked`], the verdicts so far on all metrics.
pub type Observer<'a> = dyn FnMut(AbProgress<'_>, Option<&Judgement>) + 'a;

/// Runs an A/B test until there is a decision, or the maximum number of pairs or the `time_limit` is reached.
///
/// # Errors
///
/// As for [`contest`], and if the time limit ends the test before the first pair is measured.
pub(crate) fn measure(
    contest: &AbTest<'_>,
    rules: &Rules,
    time_limit: Option<Duration>,
    observer: &mut Observer<'_>,
    interrupt: &StopFlag,
) -> Result<AbResult, RunError> {
    let limited = &interrupt.for_one_run().with_time_limit(time_limit);
    let measured = contest
        .baseline
        .phases
        .get(contest.phase)
        .and_then(|phase| phase.load());
    if measured.is_some_and(|load| load.options.reconnect_every.is_some()) {
        return Err(RunError::NotAllowed(
            "an A/B test keeps its connections open between time slices; remove `reconnect_every` from the measured phase, or run the \
             workload on each server and use `cachebench compare`"
                .to_owned(),
        ));
    }
    let resolve =
        |plan| super::own_data::resolve(detect_cluster::resolve(plan, interrupt)?, interrupt);
    let (baseline, candidate) = (&*resolve(contest.baseline)?, &*resolve(contest.candidate)?);
    let contest = &AbTest {
        baseline,
        candidate,
        ..*contest
    };
    let is_out_of_time =
        |error: &RunError| matches!(error, RunError::Interrupted) && !interrupt.is_stopped();
    let result = AbRun::new(contest, rules, observer, limited).and_then(|mut arena| {
        let stopped = arena.measure().err();
        let is_out_of_time = stopped.as_ref().is_some_and(is_out_of_time);
        arena.close(stopped, is_out_of_time)
    });
    result.map_err(|error| match is_out_of_time(&error) {
        true => RunError::Target(
            "the time limit ended the A/B test before its first measurement; raise --time-limit, or shorten --warm-up and the \
             phases before the measured one"
                .to_owned(),
        ),
        false => error,
    })
}

struct AbRun<'a> {
    contest: &'a AbTest<'a>,
    rules: Rules,
    observer: &'a mut Observer<'a>,
    /// Set by the user or by the time limit.
    interrupt: &'a StopFlag,
    /// The load of the measured phase, without its rate and its end.
    load: Load,
    maxmemory_bytes: Option<u64>,
    slice: Duration,
    /// Number of requests in the next time slice of a generated load.
    slice_requests: f64,
    launches: usize,
    servers: Option<(Server, Server)>,
    gauges: Gauges,
    pairs: Vec<Samples>,
    /// The hit ratio, memory and evictions of the caches in each replay of a trace.
    replays: Vec<Replayed>,
    /// The latest warnings about each side, by its name.
    evictions: BTreeMap<&'static str, String>,
    held_back: BTreeMap<&'static str, String>,
    /// The leases that keep other runs away from the keys of this test on external servers.
    _reservation: Reservation,
}

/// The servers that run at the same time and get the load in alternating time slices.
struct AbServers {
    baseline: RunningTarget,
    /// The second instance of the baseline. `None` for an external server: more connections to it would share its keys, memory and
    /// CPU time with the baseline.
    again: Option<RunningTarget>,
    candidate: RunningTarget,
}

impl AbServers {
    fn each(&mut self) -> [Option<&mut RunningTarget>; 3] {
        [
            Some(&mut self.baseline),
            self.again.as_mut(),
            Some(&mut self.candidate),
        ]
    }

    /// Returns all servers, with the baseline first and the candidate last.
    fn present(&mut self) -> impl Iterator<Item = &mut RunningTarget> {
        self.each().into_iter().flatten()
    }

    /// Returns how servers have ended, with the last lines of their logs. The text is empty if all servers are running.
    fn post_mortem(&mut self) -> String {
        let names = ["baseline", "second instance of the baseline", "candidate"];
        let ends = names.into_iter().zip(self.each());
        let ends = ends.filter_map(|(name, side)| Some((name, side?.post_mortem()?)));
        ends.map(|(name, end)| format!("\n{name}: {end}")).collect()
    }
}

impl<'a> AbRun<'a> {
    fn new(
        contest: &'a AbTest<'a>,
        rules: &Rules,
        observer: &'a mut Observer<'a>,
        interrupt: &'a StopFlag,
    ) -> Result<Self, RunError> {
        for plan in [contest.baseline, contest.candidate] {
            targets::permit(plan).map_err(failed)?;
            refuse_shared_files(plan, contest.variant)?;
            super::scale::refuse(plan, "an A/B test")?;
            free_memory::check(plan, interrupt).map_err(failed)?;
        }
        let load = measured_load(contest).ok_or_else(|| {
            let phase = contest.baseline.phases.get(contest.phase);
            RunError::NotAllowed(format!(
                "an A/B test cannot measure phase `{}`, because it is a pause, publishes messages (`fan_out`) or uses an \
                 `application`; choose another phase with --phase NAME, or another workload",
                phase.map_or("", |phase| phase.name.as_str())
            ))
        })?;
        let reservation = targets::reserve(&[contest.baseline, contest.candidate], interrupt);
        let reservation = reservation.map_err(|error| match interrupt.is_stopped() {
            true => RunError::Interrupted,
            false => failed(error),
        })?;
        let mut arena = Self {
            contest,
            rules: rules.clone(),
            observer,
            interrupt,
            load,
            maxmemory_bytes: None,
            slice: contest.timing.slice,
            slice_requests: 0.0,
            gauges: Gauges::default(),
            launches: 0,
            servers: None,
            pairs: Vec::new(),
            replays: Vec::new(),
            evictions: BTreeMap::new(),
            held_back: BTreeMap::new(),
            _reservation: reservation,
        };
        arena.maxmemory_bytes = arena.limit()?;
        Ok(arena)
    }

    /// Returns the `maxmemory` setting for all servers in bytes. If it must be calibrated, the baseline server is used.
    fn limit(&self) -> Result<Option<u64>, RunError> {
        let baseline = self.contest.baseline;
        match baseline.capacity {
            Capacity::AsConfigured => Ok(None),
            Capacity::Bytes(bytes) => Ok(Some(bytes)),
            Capacity::Keys(keys) => maxmemory::calibrate(baseline, keys, self.interrupt)
                .map(|found| Some(found.maxmemory_bytes))
                .map_err(|error| self.stop(error)),
        }
    }

    /// Measures pairs until there is a decision or the maximum number of pairs is reached.
    fn measure(&mut self) -> Result<(), RunError> {
        while let Some(wanted) = next_checkpoint(self.pairs.len()) {
            while self.pairs.len() < wanted && self.has_launches() {
                self.launch(wanted)?;
            }
            let judgement = judge(&self.pairs, &self.rules);
            (self.observer)(
                AbProgress::Looked(&Decision::from(&judgement)),
                Some(&judgement),
            );
            if !judgement.wants_more() || !self.has_launches() {
                break;
            }
        }
        Ok(())
    }

    fn tell(&mut self, progress: AbProgress<'_>) {
        (self.observer)(progress, None);
    }

    /// Starts new servers and measures a number of pairs on them.
    fn launch(&mut self, wanted: usize) -> Result<(), RunError> {
        self.tell(AbProgress::Launching {
            launch: self.launches,
        });
        let mut sides = self.start()?;
        let began = Instant::now();
        let measured = match self.load.recorded {
            Some(_) => self.replay(&mut sides, wanted),
            None => self.measure_pairs(&mut sides, wanted),
        };
        self.look_at_allowances(&mut sides, began.elapsed())?;
        measured.map_err(|error| match error {
            RunError::Target(why) => RunError::Target(why + &sides.post_mortem()),
            other => other,
        })
    }

    /// Notes what protecting the keys of others has done to a launch that `took` so long. Returns an error if it has stopped the test.
    fn look_at_allowances(
        &mut self,
        sides: &mut AbServers,
        took: Duration,
    ) -> Result<(), RunError> {
        let sides = [
            ("baseline", &mut sides.baseline),
            ("candidate", &mut sides.candidate),
        ];
        let mut stopped = None;
        for (name, server) in sides {
            let shortage = free_memory::shortage(server, &format!("on the {name} of the A/B test"));
            let waited = server
                .watched()
                .filter(|_| shortage.is_none())
                .unwrap_or_default()
                .waited;
            // Each server has the load for about half of the time.
            let slowed = free_memory::slowed_down(waited.as_secs_f64(), took.as_secs_f64() / 2.0);
            let of_side = |text| (name, format!("{name}: {text}"));
            (self.evictions).extend(free_memory::evictions(server).pop().map(of_side));
            self.held_back.extend(slowed.map(of_side));
            stopped = stopped.or(shortage);
        }
        stopped.map_or(Ok(()), Err)
    }

    /// Measures a number of pairs on new servers. Stops early when the whole test has `wanted` pairs.
    fn measure_pairs(&mut self, sides: &mut AbServers, wanted: usize) -> Result<(), RunError> {
        self.prepare(sides)?;
        let plan = self.contest.baseline;
        // Telling the time costs commands, which would slow down only the servers that have a virtual clock.
        let is_virtual = sides.present().all(|side| side.has_virtual_clock());
        let way = |side: &mut RunningTarget| {
            (
                side.access().clone(),
                side.virtual_time_of(plan).filter(|_| is_virtual),
            )
        };
        let ways: Vec<_> = sides.present().map(way).collect();
        let data = OwnData::of(plan).map_err(RunError::Trace)?;
        let jobs = ways.iter().map(|(access, virtual_time)| Job {
            data: data.clone(),
            virtual_time: *virtual_time,
            ..self.job(access, self.contest.phase, &self.load)
        });
        let jobs: Vec<Job<'_>> = jobs.collect();
        let mut turns =
            InterleavedLoad::connect(&jobs, self.order()).map_err(|fault| self.fault(&fault))?;
        drop(jobs);
        self.warm_up(&mut turns)?;
        let last = wanted.min(self.pairs.len() + PAIRS_A_LAUNCH);
        while self.pairs.len() < last {
            let pair = self.pair(&mut turns, sides)?;
            self.pairs.push(pair);
            self.tell(AbProgress::Measured {
                pairs: self.pairs.len(),
                wanted,
            });
        }
        self.launches += 1;
        Ok(())
    }

    /// Returns the random number generator for the order in which the servers get their time slices.
    fn order(&self) -> Stream {
        let seed = derive(self.contest.baseline.seed, &[ORDER_DRAWS]);
        Stream::new(seed, self.launches as u64, 0, 0)
    }

    fn start(&mut self) -> Result<AbServers, RunError> {
        let contest = self.contest;
        let baseline = self.start_one(contest.baseline)?;
        let again = match contest.baseline.target {
            Target::Endpoint(_) => None,
            _ => Some(self.start_one(contest.baseline)?),
        };
        let candidate = self.start_one(contest.candidate)?;
        let mut sides = AbServers {
            baseline,
            again,
            candidate,
        };
        if self.servers.is_none() {
            let one = sides
                .baseline
                .identify(&contest.baseline.target)
                .map_err(failed)?;
            let other = sides
                .candidate
                .identify(&contest.candidate.target)
                .map_err(failed)?;
            if contest.baseline.target.is_external() || contest.candidate.target.is_external() {
                self.gauges = Gauges::of_external(&mut sides, self.interrupt);
                self.rules.memory_noise_bytes = MEMORY_NOISE_BYTES;
            }
            self.servers = Some((one, other));
        }
        Ok(sides)
    }

    fn start_one(&self, plan: &Plan) -> Result<RunningTarget, RunError> {
        let variant = plan.variants.get(self.contest.variant);
        let (target, mut directives) = (plan.target_of(variant), directives(plan, variant));
        directives.extend(self.maxmemory_bytes.map(|bytes| Directive {
            name: "maxmemory".to_owned(),
            value: bytes.to_string(),
        }));
        let seed = derive(plan.seed, &[SERVER_DRAWS, self.launches as u64]);
        let mut server = RunningTarget::launch(plan, &target, &directives, seed, self.interrupt)
            .map_err(|error| self.stop(error))?;
        (server.list_keys(super::key_names::of(plan), self.interrupt))
            .and_then(|()| free_memory::guard(plan, &mut server, 1, self.interrupt))
            .map_err(|error| self.stop(error))?;
        Ok(server)
    }

    /// Runs the phases before the measured one on each server.
    fn prepare(&self, sides: &mut AbServers) -> Result<(), RunError> {
        let plan = self.contest.baseline;
        for (index, phase) in plan.phases.iter().enumerate().take(self.contest.phase) {
            match &phase.action {
                Action::Pause(length) => self.wait(sides, *length)?,
                Action::Load(load) => {
                    for side in sides.each().into_iter().flatten() {
                        self.play(side, index, load)?;
                    }
                }
            }
            self.wait(sides, plan.settle)?;
        }
        Ok(())
    }

    fn play(&self, side: &RunningTarget, index: usize, load: &Load) -> Result<(), RunError> {
        let mut job = self.job(side.access(), index, load);
        job.virtual_time = side.virtual_time_of(self.contest.baseline);
        let replay = replaying(&job).map_err(|fault| self.fault(&fault))?;
        job.replay = replay.as_ref();
        job.data = OwnData::of(self.contest.baseline).map_err(RunError::Trace)?;
        let driven = drive(&job, KeyHistory::default(), self.interrupt, &mut |_| ())
            .map_err(|fault| self.fault(&fault))?;
        match driven.fault {
            Some(fault) => Err(self.fault(&fault)),
            None if driven.interrupted => Err(RunError::Interrupted),
            None => Ok(()),
        }
    }

    fn wait(&self, sides: &mut AbServers, length: Duration) -> Result<(), RunError> {
        let mut real = false;
        for side in sides.each().into_iter().flatten() {
            real |= !length.is_zero() && !side.advance(length);
        }
        if real && self.interrupt.wait(length) {
            return Err(RunError::Interrupted);
        }
        Ok(())
    }

    /// Runs the load without recording it. Determines the length of a time slice from the latencies, and whether the machine is busy.
    fn warm_up(&mut self, turns: &mut InterleavedLoad) -> Result<(), RunError> {
        let (began, before) = (Instant::now(), ThreadUsage::now());
        let warm = self.play_for(turns, self.contest.timing.warm_up)?;
        let delayed_s = (ThreadUsage::now() - before).delayed_s;
        if delayed_s > DELAYED_MAX * began.elapsed().as_secs_f64() {
            turns.share_the_machine();
        }
        turns.take_stalls();
        let medians = warm.iter().map(|turn| turn.latency.value_at_quantile(0.5));
        let least = medians.max().unwrap_or(0).saturating_mul(SLICE_IN_MEDIANS);
        self.slice = self.contest.timing.slice.max(Duration::from_nanos(least));
        Ok(())
    }

    /// Gives all servers the same requests for `length`, in time slices that take the slowest about the wanted time.
    fn play_for(
        &mut self,
        turns: &mut InterleavedLoad,
        length: Duration,
    ) -> Result<Vec<SliceResult>, RunError> {
        // With a full pipeline, this many requests take as many latencies as a slice needs.
        let in_flight = f64::from(self.load.clients.max(1)) * f64::from(self.load.pipeline.max(1));
        let least = SLICE_IN_MEDIANS as f64 * in_flight;
        let wanted_ns = self.contest.timing.slice.as_nanos() as f64;
        let began = Instant::now();
        loop {
            let requests = self.slice_requests.max(least);
            let took_ns = turns.play_requests(requests as u64, self.interrupt);
            let took_ns = took_ns.map_err(|fault| self.fault(&fault))?;
            self.slice_requests = resized(requests, wanted_ns, took_ns);
            if began.elapsed() >= length {
                return turns.take_results().map_err(|fault| self.fault(&fault));
            }
        }
    }

    fn pair(
        &mut self,
        turns: &mut InterleavedLoad,
        sides: &mut AbServers,
    ) -> Result<Samples, RunError> {
        let before = Gauges::cpu_times(sides);
        let length = self.contest.timing.pair / 2 * sides.present().count() as u32;
        let played = self.play_for(turns, length)?;
        let usage = self.gauges.read(sides, &before, &turns.take_stalls());
        self.samples(&played, &usage)
            .ok_or_else(|| self.fault(&LoadError::Panicked))
    }

    /// Both lists have the baseline first and the candidate last.
    fn samples(&self, turns: &[SliceResult], usage: &[Usage]) -> Option<Samples> {
        let sides = turns.iter().zip(usage);
        let mut sides = sides.map(|(turn, usage)| sample(turn, usage, self.gauges.is_one_server));
        Some(Samples {
            baseline: sides.next()?,
            candidate: sides.next_back()?,
            again: sides.next(),
        })
    }

    fn job<'b>(&'b self, access: &'b Access, phase: usize, load: &'b Load) -> Job<'b> {
        let plan = self.contest.baseline;
        Job {
            data: Default::default(),
            access,
            traffic: PhaseTraffic::of(plan, load, phase, self.launches as u64, 1),
            replay: None,
            library: None,
            limits: Limits::of(&plan.timeouts),
            origin: Instant::now(),
            subscribers: None,
            virtual_time: None,
        }
    }

    /// Returns the result of the test. `stopped` is the reason if the test ended early.
    fn close(self, stopped: Option<RunError>, is_out_of_time: bool) -> Result<AbResult, RunError> {
        let plan = self.contest.baseline;
        let outcome = match stopped {
            None => Outcome::Complete,
            Some(error) if self.pairs.is_empty() => return Err(error),
            Some(_) if is_out_of_time => Outcome::Complete,
            Some(RunError::Interrupted) => Outcome::Interrupted,
            Some(error) => Outcome::Failed(error.to_string()),
        };
        let (baseline, candidate) = self.servers.ok_or(RunError::Interrupted)?;
        let judgement = judge(&self.pairs, &self.rules);
        let contested = Contested {
            outcome,
            baseline,
            candidate,
            machine: host::machine(),
            phase: plan
                .phases
                .get(self.contest.phase)
                .map_or_else(String::new, |phase| phase.name.clone()),
            variant: plan
                .variants
                .get(self.contest.variant)
                .map_or_else(String::new, |variant| variant.label.clone()),
            slice_s: self.slice.as_secs_f64(),
            decision: Decision::from(&judgement),
            pairs: self.pairs.iter().map(Pair::from).collect(),
            replays: self.replays,
        };
        Ok(AbResult {
            contested,
            rules: self.rules,
            judgement,
            samples: self.pairs,
            is_out_of_time,
            is_one_server: self.gauges.is_one_server,
            evictions: self.evictions.into_values().collect(),
            held_back: self.held_back.into_values().collect(),
        })
    }

    /// Converts an error of a server. If the user has stopped the test, the error is only a consequence of that.
    fn stop(&self, error: TargetError) -> RunError {
        if self.interrupt.is_stopped() {
            RunError::Interrupted
        } else {
            failed(error)
        }
    }

    fn fault(&self, fault: &LoadError) -> RunError {
        if self.interrupt.is_stopped() {
            RunError::Interrupted
        } else {
            RunError::Target(fault.to_string())
        }
    }
}

fn failed(error: TargetError) -> RunError {
    match error {
        TargetError::NotAllowed(why) => RunError::NotAllowed(why),
        other => RunError::Target(other.to_string()),
    }
}

fn measured_load(contest: &AbTest<'_>) -> Option<Load> {
    let Action::Load(load) = &contest.baseline.phases.get(contest.phase)?.action else {
        return None;
    };
    // Messages sent with PUBLISH are measured together with their subscribers, which an A/B test does not support.
    if load.fan_out.is_some() || contest.baseline.application.is_some() {
        return None;
    }
    let mut load = load.clone();
    load.pace = Rate::Closed;
    match &mut load.recorded {
        Some(recorded) => {
            recorded.speed = Speed::Unpaced;
            load.until = PhaseEnd::Count(load.until.count().unwrap_or(u64::MAX));
        }
        None => load.until = PhaseEnd::Count(u64::MAX),
    }
    Some(load)
}

/// All instances of a server would append to the same files, and each launch would begin with the keys of those before.
fn refuse_shared_files(plan: &Plan, variant: usize) -> Result<(), RunError> {
    let directives = directives(plan, plan.variants.get(variant));
    let value = |name: &str| directives.iter().rfind(|one| one.name == name);
    let appends = value("appendonly").is_some_and(|one| one.value == "yes");
    // A spawned server has a working directory of its own.
    let is_shared = |dir: &Directive| plan.target.is_embedded() || dir.value.starts_with('/');
    match appends && !plan.target.is_external() && value("dir").is_some_and(is_shared) {
        true => Err(RunError::NotAllowed(
            "the servers of an A/B test would share the append-only file in `dir`; remove `dir`, and each gets a temporary folder"
                .to_owned(),
        )),
        false => Ok(()),
    }
}

/// Returns the number of requests that take `wanted_ns`, given that `requests` took `took_ns`.
fn resized(requests: f64, wanted_ns: f64, took_ns: u64) -> f64 {
    requests * (wanted_ns / took_ns.max(1) as f64).clamp(1.0 / CHANGE_MAX, CHANGE_MAX)
}

/// If baseline and candidate are one server, each finds the keys that the other has written, so hits say nothing.
fn sample(turn: &SliceResult, usage: &Usage, is_one_server: bool) -> Sample {
    let at = |percentile| percentile_s(&turn.latency, percentile);
    let reads = turn.counts.hits + turn.counts.misses;
    let figures = Figures {
        throughput: turn.counts.operations as f64 / (turn.active_ns as f64 * 1e-9).max(1e-9),
        mean_s: turn.latency.mean() * 1e-9,
        p50_s: at(50.0),
        p99_s: at(99.0),
        used_memory_bytes: usage.memory_bytes,
        hit_ratio: (reads > 0 && !is_one_server).then(|| turn.counts.hits as f64 / reads as f64),
        requests: turn.counts.operations,
        errors: turn.counts.errors,
        damaged_values: turn.damaged_values,
    };
    Sample {
        figures,
        reads,
        cpu_s: usage.cpu_s,
        // The silence is measured in steps that may span several fast replies.
        stall_s: Some(usage.stall_ns.min(turn.latency.max()) as f64 * 1e-9),
        latencies: Latencies::of(&turn.latency),
    }
}
