//! Runs an interleaved A/B test. A candidate server and two instances of the baseline server run at the same time and
//! get the load in alternating time slices.
//!
//! Every launch starts new servers and runs the phases before the measured one on each. After a warm-up, pairs are
//! measured: periods in which the baseline and the candidate get the same amount of time.

mod replay;

use std::time::{Duration, Instant};

use super::repetition::{SERVER_DRAWS, replaying};
use super::{RunError, StopFlag, detect_cluster, free_memory, host, maxmemory};
use crate::gate::ab_decision::{Decision, Figures, Pair, decide, next_checkpoint};
use crate::gate::{Contested, Replayed};
use crate::loadgen::{
    Access, InterleavedLoad, Job, KeyHistory, Limits, LoadError, PhaseTraffic, SliceResult, drive,
};
use crate::recording::model::{Outcome, Server};
use crate::stats::percentile_s;
use crate::targets;
use crate::targets::calibrate_maxmemory::directives;
use crate::targets::{Reservation, RunningTarget, TargetError};
use crate::traffic::Stream;
use crate::traffic::rng::derive;
use crate::workload::plan::{
    Action, Capacity, Directive, Load, PhaseEnd, Plan, Rate, Speed, Target,
};

/// Number of pairs of measurements after which the test starts new servers. It makes its first decision after three
/// such launches.
const PAIRS_A_LAUNCH: usize = 10;
/// Minimum length of a time slice, as a multiple of the median latency. Shorter slices would mostly measure their own
/// start and end.
const SLICE_IN_MEDIANS: u64 = 10;
/// Combined with the seed of the workload to get the seed for the order of the servers. So this order does not depend
/// on the random choices of the load.
const ORDER_DRAWS: u64 = 0x0a_0b;

/// The definition of an A/B test: what is compared, and for how long.
#[derive(Debug, Clone, Copy)]
pub struct AbTest<'a> {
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
    /// Measuring time for one pair of measurements. The baseline and the candidate each get half of it.
    pub pair: Duration,
    /// Duration of the load that is sent after every start of the servers without being recorded.
    pub warm_up: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            slice: Duration::from_millis(5),
            pair: Duration::from_secs(1),
            warm_up: Duration::from_secs(2),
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

/// Runs an A/B test until there is a decision or the maximum number of pairs is reached.
///
/// # Errors
///
/// When a target is not allowed, cannot be started or fails, or when the user stops the test, before the first pair is
/// measured. After that, the result is returned and says that the test is incomplete.
pub fn contest(
    contest: &AbTest<'_>,
    observer: &mut dyn FnMut(AbProgress<'_>),
    interrupt: &StopFlag,
) -> Result<Contested, RunError> {
    let baseline = &*detect_cluster::resolve(contest.baseline, interrupt)?;
    let candidate = &*detect_cluster::resolve(contest.candidate, interrupt)?;
    let contest = &AbTest {
        baseline,
        candidate,
        ..*contest
    };
    let mut arena = AbRun::new(contest, observer, interrupt)?;
    let stopped = arena.measure().err();
    arena.close(stopped)
}

struct AbRun<'a> {
    contest: &'a AbTest<'a>,
    observer: &'a mut dyn FnMut(AbProgress<'_>),
    interrupt: &'a StopFlag,
    /// The load of the measured phase, without its rate and its end.
    load: Load,
    maxmemory_bytes: Option<u64>,
    slice: Duration,
    launches: usize,
    servers: Option<(Server, Server)>,
    pairs: Vec<Pair>,
    /// The hit ratio, memory and evictions of the caches in each replay of a trace.
    replays: Vec<Replayed>,
    /// The leases that keep other runs away from the keys of this test on external servers.
    _reservation: Reservation,
}

/// The servers that run at the same time and get the load in alternating time slices.
struct AbServers {
    baseline: RunningTarget,
    /// The second instance of the baseline. `None` for an external server, which gets a second set of connections
    /// instead.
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

    fn accesses(&self) -> [Access; 3] {
        let again = self.again.as_ref().unwrap_or(&self.baseline);
        [&self.baseline, again, &self.candidate].map(|side| side.access().clone())
    }
}

impl<'a> AbRun<'a> {
    fn new(
        contest: &'a AbTest<'a>,
        observer: &'a mut dyn FnMut(AbProgress<'_>),
        interrupt: &'a StopFlag,
    ) -> Result<Self, RunError> {
        for plan in [contest.baseline, contest.candidate] {
            targets::permit(plan).map_err(failed)?;
            free_memory::check_hidden_limit(plan, None, interrupt).map_err(failed)?;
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
            observer,
            interrupt,
            load,
            maxmemory_bytes: None,
            slice: contest.timing.slice,
            launches: 0,
            servers: None,
            pairs: Vec::new(),
            replays: Vec::new(),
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
            let decision = decide(&self.pairs);
            (self.observer)(AbProgress::Looked(&decision));
            if !decision.wants_more() || !self.has_launches() {
                break;
            }
        }
        Ok(())
    }

    /// Starts new servers and measures a number of pairs on them.
    fn launch(&mut self, wanted: usize) -> Result<(), RunError> {
        (self.observer)(AbProgress::Launching {
            launch: self.launches,
        });
        let mut sides = self.start()?;
        let measured = match self.load.recorded {
            Some(_) => self.replay(&mut sides, wanted),
            None => self.measure_pairs(&mut sides, wanted),
        };
        measured.map_err(|error| match error {
            RunError::Target(why) => RunError::Target(why + &sides.post_mortem()),
            other => other,
        })
    }

    /// Measures a number of pairs on new servers. Stops early when the whole test has `wanted` pairs.
    fn measure_pairs(&mut self, sides: &mut AbServers, wanted: usize) -> Result<(), RunError> {
        self.prepare(sides)?;
        let accesses = sides.accesses();
        let jobs: Vec<Job<'_>> = accesses
            .iter()
            .map(|access| self.job(access, self.contest.phase, &self.load))
            .collect();
        let mut turns =
            InterleavedLoad::open(&jobs, self.order()).map_err(|fault| self.fault(&fault))?;
        drop(jobs);
        self.warm_up(&mut turns)?;
        let last = wanted.min(self.pairs.len() + PAIRS_A_LAUNCH);
        while self.pairs.len() < last {
            let pair = self.pair(&mut turns, sides)?;
            self.pairs.push(pair);
            (self.observer)(AbProgress::Measured {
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
                .describe(&contest.baseline.target)
                .map_err(failed)?;
            let other = sides
                .candidate
                .describe(&contest.candidate.target)
                .map_err(failed)?;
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
        free_memory::check_before_flush(plan, None, self.interrupt)
            .map_err(|error| self.stop(error))?;
        let mut server = RunningTarget::start(plan, &target, &directives, seed, self.interrupt)
            .map_err(|error| self.stop(error))?;
        free_memory::check_free_memory(plan, None, &mut server)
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
        job.virtual_time = side.virtual_time(self.contest.baseline);
        let replay = replaying(&job).map_err(|fault| self.fault(&fault))?;
        job.replay = replay.as_ref();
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

    /// Runs the load without recording it, and determines the length of a time slice from the latencies.
    fn warm_up(&mut self, turns: &mut InterleavedLoad) -> Result<(), RunError> {
        let rounds = rounds(self.contest.timing.warm_up / 3, self.slice);
        let warm = turns
            .play(self.slice, rounds, self.interrupt)
            .map_err(|fault| self.fault(&fault))?;
        let medians = warm.iter().map(|turn| turn.latency.value_at_quantile(0.5));
        let least = medians.max().unwrap_or(0).saturating_mul(SLICE_IN_MEDIANS);
        self.slice = self.slice.max(Duration::from_nanos(least));
        Ok(())
    }

    fn pair(&self, turns: &mut InterleavedLoad, sides: &mut AbServers) -> Result<Pair, RunError> {
        let rounds = rounds(self.contest.timing.pair / 2, self.slice);
        let played = turns
            .play(self.slice, rounds, self.interrupt)
            .map_err(|fault| self.fault(&fault))?;
        let memory = sides
            .each()
            .map(|side| Some(side?.control().sampled_info().ok()?.count("used_memory")));
        match (played.as_slice(), memory) {
            ([baseline, again, candidate], [of_baseline, of_again, of_candidate]) => Ok(Pair {
                baseline: figures(baseline, of_baseline),
                again: Some(figures(again, of_again.or(of_baseline))),
                candidate: figures(candidate, of_candidate),
            }),
            _ => Err(self.fault(&LoadError::Panicked)),
        }
    }

    fn job<'b>(&'b self, access: &'b Access, phase: usize, load: &'b Load) -> Job<'b> {
        let plan = self.contest.baseline;
        Job {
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
    fn close(self, stopped: Option<RunError>) -> Result<Contested, RunError> {
        let plan = self.contest.baseline;
        let outcome = match stopped {
            None => Outcome::Complete,
            Some(error) if self.pairs.is_empty() => return Err(error),
            Some(RunError::Interrupted) => Outcome::Interrupted,
            Some(error) => Outcome::Failed(error.to_string()),
        };
        let (baseline, candidate) = self.servers.ok_or(RunError::Interrupted)?;
        Ok(Contested {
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
            decision: decide(&self.pairs),
            pairs: self.pairs,
            replays: self.replays,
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

/// Returns how many time slices of length `slice` fit into `length`, rounded up.
fn rounds(length: Duration, slice: Duration) -> u32 {
    let rounds = (length.as_secs_f64() / slice.as_secs_f64().max(1e-6)).ceil();
    (rounds as u32).max(1)
}

fn figures(turn: &SliceResult, used_memory_bytes: Option<u64>) -> Figures {
    let at = |percentile| percentile_s(&turn.latency, percentile);
    let reads = turn.counts.hits + turn.counts.misses;
    Figures {
        throughput: turn.counts.operations as f64 / (turn.active_ns as f64 * 1e-9).max(1e-9),
        mean_s: turn.latency.mean() * 1e-9,
        p50_s: at(50.0),
        p99_s: at(99.0),
        used_memory_bytes: used_memory_bytes.filter(|bytes| *bytes > 0),
        hit_ratio: (reads > 0).then(|| turn.counts.hits as f64 / reads as f64),
        requests: turn.counts.operations,
        errors: turn.counts.errors,
        damaged_values: turn.damaged_values,
    }
}
